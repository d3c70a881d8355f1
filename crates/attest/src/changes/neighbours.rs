//! The other folders whose manifests lie where a run writes that of its own.
//!
//! A new folder may be a renamed one, a copy, or unrelated. Only the contents can tell.

use std::{
    collections::{BTreeMap, HashSet},
    ffi::{OsStr, OsString},
    path::Path,
};

use jurat_verify::{
    files::sidecar::{SidecarKind, is_aside, with_own_name},
    rules::manifest::Content,
};

use super::{
    Absent, AttestedState, Finder,
    others::{is_of_other_folder, listed, name_of},
};
use crate::{Digest, manifests};

/// A folder that lies, or lay, beside that of a run.
pub(crate) struct Neighbour {
    pub(crate) name: OsString,
    pub(crate) is_gone: bool,
    pub(crate) latest: AttestedState,
}

impl Neighbour {
    /// Returns the number of its contents that another folder has, if those are at least half of either folder's.
    pub(crate) fn likeness(&self, other: &HashSet<Content>) -> Option<usize> {
        let own: HashSet<_> = self.latest.manifest.subjects().iter().map(|item| item.content).collect();
        let empty = Content::File(Digest::of(b""));
        let shared = own.intersection(other).filter(|content| **content != empty).count();
        (shared > 0 && 2 * shared >= own.len().min(other.len())).then_some(shared)
    }
}

impl Finder<'_> {
    /// Returns the neighbours of a folder that have manifests in `dir`, the latest last. One that is still in place counts
    /// only in a store, which is one job's.
    pub(crate) fn neighbours(&mut self, root: &Path, dir: &Path) -> Vec<Neighbour> {
        let root = with_own_name(root);
        let real = root.canonicalize().unwrap_or_default();
        // The manifests of the folders above are found from their files.
        let is_above = |name: &OsStr| real.iter().any(|part| part == name);

        let mut folders: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let listing = self.evidence.listing(dir);
        for sidecar in listing.all.iter().filter(|sidecar| sidecar.kind == SidecarKind::Manifest) {
            let beside = sidecar.owner(&sidecar.path);
            let name = name_of(&beside);
            if name == name_of(&root) || is_aside(&sidecar.path, &beside) {
                continue;
            }
            let manifest = self.evidence.manifest(&sidecar.path).ok();
            let Some(manifest) = manifest.filter(|it| it.exclusions().is_some()) else { continue };
            let sibling = root.with_file_name(name);
            let is_gone =
                !sibling.exists() && (!self.has_store() || manifests::has_source(&manifest, &sibling));
            let is_in_place = || !is_above(name) && is_of_other_folder(&manifest, &beside, &root.join(name));
            if is_gone || (self.has_store() && is_in_place()) {
                folders.entry((name.to_owned(), is_gone)).or_default().push(manifest);
            }
        }

        let mut neighbours = Vec::new();
        for ((name, is_gone), manifests) in folders {
            let latest = self.states(manifests).into_iter().next();
            neighbours.extend(latest.map(|latest| Neighbour { name, is_gone, latest }));
        }
        neighbours.sort_by_key(|it| it.latest.index());
        neighbours
    }

    /// Returns the files that a folder would have if a neighbour had become that folder, or a part of it.
    pub(crate) fn inherited(&mut self, root: &Path, neighbour: &Neighbour) -> Vec<Absent> {
        let inside = root.join(&neighbour.name);
        let home = if inside.is_dir() { &inside } else { root };
        self.with_traces(root, listed(home, std::slice::from_ref(&neighbour.latest), ""))
    }

    pub(crate) fn has_store(&self) -> bool {
        self.evidence.store().is_some()
    }
}
