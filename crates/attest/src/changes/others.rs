//! The names that have evidence, and that a run doesn't sign: they are gone, or its mode leaves them out. The search starts
//! from the evidence, so no filter of files can hide a loss.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    path::{Path, PathBuf},
};

use jurat_os::{
    files,
    threads::{busy_threads, in_parallel},
};
use jurat_verify::{
    files::{
        Omissions, clutter, parent,
        sidecar::{Sidecar, SidecarKind, is_aside, is_hidden},
    },
    rules::manifest::{LoadedManifest, paths},
};

use super::{Absent, AttestedState, Changes, Deviation, Finder, Line, NameHistory, Neighbour};
use crate::{batch::Selected, manifests, place::Place};

/// A file that has evidence, with its line if that is in a folder's manifest.
type Known = (PathBuf, Option<Line>);

/// The folders of a run, and the files that it signs or leaves private.
pub(crate) struct Scope<'a> {
    /// The folders that the user named, each with the directories whose files were selected, itself first.
    pub(crate) folders: Vec<&'a [PathBuf]>,
    pub(crate) signed: &'a [Selected],
    pub(crate) unsigned: Vec<Selected>,
}

impl Finder<'_> {
    /// Compares every name in the scope that has evidence, and is neither signed nor excluded.
    pub(crate) fn compare_others(&mut self, scope: Scope<'_>, omissions: &mut Omissions) -> Vec<Deviation> {
        let Scope { folders, signed, unsigned } = scope;
        let mut names: BTreeMap<_, _> = unsigned.into_iter().map(|it| (it.file, (it.below, None))).collect();
        if !folders.is_empty() {
            let mut found: Vec<_> = folders.iter().map(|dirs| self.known_in(dirs)).collect();
            let roots: Vec<_> = folders.iter().map(|dirs| dirs[0].as_path()).collect();
            for (root, known) in self.known_in_store(&roots, signed) {
                found[root].push(known);
            }

            // A manifest spells names in one normal form, which the disk may not have.
            let spelt: HashSet<_> = signed.iter().map(|it| paths::spell(&it.file)).collect();
            let signed: HashSet<_> = signed.iter().map(|it| &it.file).collect();
            let is_signed = |(file, line): &Known| {
                signed.contains(file) || (line.is_some() && spelt.contains(&paths::spell(file)))
            };
            for (root, found) in roots.into_iter().zip(found) {
                let top = omissions.enter(root);
                for (file, line) in found.into_iter().filter(|known| !is_signed(known)) {
                    let Ok(name) = file.strip_prefix(root) else { continue };
                    if !omissions.cover(&top, name) {
                        let below = parent(name).to_owned();
                        let (_, known) = names.entry(file).or_insert((below, None));
                        *known = known.take().or(line);
                    }
                }
            }
        }

        let mut pasts = Vec::new();
        for (file, (below, line)) in names {
            let base = self.base_of(&file, &below);
            let past = self.for_receipt(&file, &Place::beside(&base)).with(line);
            if !past.is_empty() {
                pasts.push((file, base, past));
            }
        }
        let inquiry = self.inquiry;
        let compare = |(file, base, past)| Deviation::of(file, base, &past, inquiry);
        in_parallel(busy_threads(), pasts, |some| some.into_iter().filter_map(compare).collect())
    }

    /// Returns the path after which a run over a folder names a file's receipt.
    fn base_of(&self, file: &Path, below: &Path) -> PathBuf {
        self.evidence.store().map_or_else(|| file.into(), |store| store.join(below).join(name_of(file)))
    }

    /// Returns the files that are gone, although these receipts or manifests lie beside them.
    pub(crate) fn absent_beside(&mut self, sidecars: &[Sidecar]) -> Vec<Absent> {
        let mut by_dir: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for sidecar in sidecars {
            by_dir.entry(parent(&sidecar.path)).or_default().push(sidecar);
        }
        let mut absent = Vec::new();
        for (dir, sidecars) in by_dir {
            for (file, line) in self.known_by(sidecars.into_iter(), dir) {
                if file.symlink_metadata().is_err() {
                    let traces = self.at_place(&file, &Place::beside(&file)).with(line).traces(self.inquiry);
                    absent.push(Absent { file, traces });
                }
            }
        }
        absent
    }

    /// Returns the files that a folder lacks if the store's evidence is about it, apart from the manifests of its neighbours.
    pub(crate) fn absent_in_store(&mut self, root: &Path, neighbours: &[Neighbour]) -> Vec<Absent> {
        let gone: Vec<_> = neighbours.iter().filter(|it| it.is_gone).map(|it| root.join(&it.name)).collect();
        let mut known: Vec<_> = self.known_in_store(&[root], &[]).into_iter().map(|(_, it)| it).collect();
        known.retain(|(file, line)| {
            let is_neighbours = line.is_some() && gone.iter().any(|folder| file.starts_with(folder));
            !is_neighbours && file.symlink_metadata().is_err()
        });
        self.with_traces(root, known)
    }

    pub(super) fn with_traces(&mut self, root: &Path, known: Vec<Known>) -> Vec<Absent> {
        let mut absent = Vec::new();
        for (file, line) in known {
            let base = self.base_of(&file, parent(file.strip_prefix(root).unwrap_or(&file)));
            let traces = self.for_receipt(&file, &Place::beside(&base)).with(line).traces(self.inquiry);
            absent.push(Absent { file, traces });
        }
        absent
    }

    /// Reads files, and compares each with its evidence.
    pub(crate) fn compare_files(&self, pasts: Vec<(PathBuf, NameHistory)>) -> Changes {
        let inquiry = self.inquiry;
        let compare = |(file, past): (PathBuf, NameHistory)| (past.compare_file(&file, inquiry), file);
        let mut changes = Changes::default();
        for (status, file) in
            in_parallel(busy_threads(), pasts, |some| some.into_iter().map(compare).collect())
        {
            changes.note(&file, status);
        }
        changes
    }

    /// Returns the files of a folder whose evidence lies in its directories, or is a manifest of it or of a folder above it.
    fn known_in(&mut self, dirs: &[PathBuf]) -> Vec<Known> {
        let root = &dirs[0];
        let mut known = Vec::new();
        for folder in &*self.folders_around(&root.join("any file")) {
            known.extend(listed(root, &folder.states, &folder.prefix));
        }
        // The receipts in a store inside the folder don't lie beside their files.
        let store = dirs[1..].iter().find(|dir| self.evidence.is_store(dir));
        for dir in dirs.iter().filter(|dir| store.is_none_or(|store| !dir.starts_with(store))) {
            let sidecars = self.evidence.listing(dir);
            known.extend(self.known_by(sidecars.all.iter(), dir));
        }
        known
    }

    /// Returns the files whose evidence lies in the store, each with the place of its folder among the `roots`.
    fn known_in_store(&mut self, roots: &[&Path], signed: &[Selected]) -> Vec<(usize, Known)> {
        let Some(store) = self.evidence.store().map(PathBuf::from) else { return Vec::new() };
        let signed: HashSet<_> = signed.iter().map(|it| it.below.join(name_of(&it.file))).collect();
        let mut known = Vec::new();
        for below in subfolders(&store) {
            let dir = store.join(&below);
            let mut by_root: BTreeMap<usize, Vec<&Sidecar>> = BTreeMap::new();
            let sidecars = self.evidence.listing(&dir);
            for sidecar in &sidecars.all {
                let owners = sidecar.owners();
                let names: Vec<_> = owners.iter().map(|owner| below.join(name_of(owner))).collect();
                // A receipt beside its file is that of a manifest, or of one of the store's own files.
                if signed.contains(&names[0]) || owners.iter().any(|owner| owner.is_file()) {
                    continue;
                }
                // Several folders may share the store, which doesn't say whose a receipt is.
                let with_file =
                    roots.iter().position(|root| names.iter().any(|name| root.join(name).exists()));
                let root = with_file.or_else(|| roots.iter().position(|root| root.join(&below).is_dir()));
                by_root.entry(root.unwrap_or(0)).or_default().push(sidecar);
            }
            for (root, sidecars) in by_root {
                let found = self.known_by(sidecars.into_iter(), &roots[root].join(&below));
                known.extend(found.into_iter().map(|file| (root, file)));
            }
        }
        known
    }

    /// Returns the files in `home` to which some sidecars belong, and those in the manifests of its subfolders.
    fn known_by<'s>(&mut self, sidecars: impl Iterator<Item = &'s Sidecar>, home: &Path) -> Vec<Known> {
        let mut files = BTreeSet::new();
        let mut folders: BTreeMap<PathBuf, Vec<_>> = BTreeMap::new();
        for sidecar in sidecars {
            let owner = sidecar.owner(&home.join(name_of(&sidecar.path)));
            // Runs of `attest` replace receipts, and a manifest stands for the files in it.
            if is_aside(&sidecar.path, &owner) || (Sidecar::of(&owner).is_some() && owner.exists()) {
                continue;
            }
            let manifest =
                (sidecar.kind == SidecarKind::Manifest).then(|| self.evidence.manifest(&sidecar.path).ok());
            match manifest.flatten().filter(|manifest| manifest.exclusions().is_some()) {
                Some(manifest) if is_of_other_folder(&manifest, &sidecar.owner(&sidecar.path), &owner) => {}
                Some(manifest) => folders.entry(owner).or_default().push(manifest),
                None => drop(files.insert(owner)),
            }
        }

        let mut known: Vec<_> = files.into_iter().map(|file| (file, None)).collect();
        for (folder, manifests) in folders {
            known.extend(listed(&folder, &self.states(manifests), ""));
        }
        known
    }
}

/// Returns true if a manifest was not made from `folder`, but from one that is still in its place: the one `beside` it, one
/// above `folder`, or a neighbour of those. The evidence of the folders above is found from their files.
pub(super) fn is_of_other_folder(manifest: &LoadedManifest, beside: &Path, folder: &Path) -> bool {
    let fits = |folder: &Path| folder.is_dir() && manifests::was_made_from(manifest, folder);
    if beside == folder || fits(beside) {
        return beside != folder;
    }
    let name = name_of(folder);
    let home = files::directory_of(folder).canonicalize().unwrap_or_default();
    !fits(folder) && home.ancestors().any(|above| name_of(above) == name || fits(&above.with_file_name(name)))
}

/// Returns the files in a directory that the latest state lists, except receipts. `prefix` is the start of their names.
pub(super) fn listed(dir: &Path, states: &[AttestedState], prefix: &str) -> Vec<Known> {
    let Some(latest) = states.first() else { return Vec::new() };
    let items = latest.manifest.below(prefix).iter();
    let known = items.map(|item| (dir.join(&item.name()[prefix.len()..]), Some(latest.line(item.content))));
    known.filter(|(file, _)| Sidecar::of(file).is_none()).collect()
}

pub(super) fn name_of(path: &Path) -> &std::ffi::OsStr {
    path.file_name().unwrap_or_default()
}

/// Returns the relative paths of a store, and of the folders in it that a run may have made.
fn subfolders(store: &Path) -> Vec<PathBuf> {
    let mut all = vec![PathBuf::new()];
    let mut next = 0;
    while let Some(below) = all.get(next).cloned() {
        for (name, kind) in files::sorted_entries(&store.join(&below)).unwrap_or_default() {
            if kind.is_ok_and(|kind| kind.is_dir()) && !is_hidden(name.as_ref()) && clutter(&name).is_none() {
                all.push(below.join(name));
            }
        }
        next += 1;
    }
    all
}
