//! The files that were attested privately, so that no later command publishes them by accident.
//!
//! A private manifest counts even without a receipt: it shows what its author wanted.

use std::{
    collections::{BTreeSet, HashMap},
    fs,
    path::{Path, PathBuf},
    rc::Rc,
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_os::files::{self, located};

use super::{
    Claimed, Evidence, parent,
    sidecar::{Sidecar, SidecarKind, with_own_name},
};
use crate::{files::folder::MAX_ENTRIES, rules::manifest::Content};

/// Number of bytes at the start of a manifest that hold its salt, after the longest name and all patterns.
const HEAD_BYTES: usize = 256 << 10;

/// The private paths and contents among some files, each with its manifest.
#[derive(Debug, Default)]
pub struct PrivateFiles {
    paths: HashMap<PathBuf, PathBuf>,
    digests: HashMap<Digest, Arc<Path>>,
}

impl PrivateFiles {
    /// Reads the private manifests in the store, in `dirs`, beside the files, and in every folder above these.
    ///
    /// A damaged manifest counts as private, since it may have lost its salt.
    pub fn around(evidence: &mut Evidence, files: &[&Path], dirs: &BTreeSet<PathBuf>) -> Self {
        Self::counting(evidence, files, dirs, |_| true)
    }

    /// Like [`around`](Self::around), for a caller who refuses damaged manifests. One counts only if it still has its salt.
    pub fn salted_around(evidence: &mut Evidence, files: &[&Path], dirs: &BTreeSet<PathBuf>) -> Self {
        Self::counting(evidence, files, dirs, |path| head_of(path).is_none_or(|head| has_salt(&head)))
    }

    fn counting(
        evidence: &mut Evidence,
        files: &[&Path],
        dirs: &BTreeSet<PathBuf>,
        counts: fn(&Path) -> bool,
    ) -> Self {
        let near: BTreeSet<_> =
            files.iter().map(|file| parent(file)).chain(dirs.iter().map(PathBuf::as_path)).collect();
        let mut manifests = private_manifests(evidence, &near);
        manifests.retain(|path| counts(path));

        let mut private = Self::default();
        for loaded in manifests.iter().filter_map(|path| evidence.manifest(path).ok()) {
            let path: Arc<Path> = loaded.path.as_path().into();
            private.digests.extend(loaded.subjects().iter().filter_map(|item| match item.content {
                Content::File(digest) => Some((digest, path.clone())),
                Content::Link(_) => None,
            }));
        }

        let manifests = BTreeSet::from_iter(manifests);
        for file in files.iter().filter(|_| !manifests.is_empty()) {
            let found = manifests_by_name(evidence, file).into_iter().find(|path| manifests.contains(path));
            private.paths.extend(found.map(|manifest| (file.to_path_buf(), manifest)));
        }
        private
    }

    /// Like [`around`](Self::around), for files that the user named. A link leads to the manifests around its target too.
    pub fn of_named(evidence: &mut Evidence, files: &[&Path]) -> Self {
        let targets =
            files.iter().filter(|file| file.is_symlink()).filter_map(|link| link.canonicalize().ok());
        Self::around(evidence, files, &targets.map(|target| parent(&target).into()).collect())
    }

    /// Returns the private manifest that is named after a file, or after a folder above it. The file's name stays
    /// private when its content changes.
    pub fn manifest_of_path(&self, file: &Path) -> Option<&Path> {
        self.paths.get(file).map(PathBuf::as_path)
    }

    /// Returns a private manifest that lists this content, under any name.
    pub fn manifest_of_content(&self, digest: &Digest) -> Option<&Path> {
        self.digests.get(digest).map(Arc::as_ref)
    }

    /// Returns the manifest of a private file, unless one of the file's receipts has published its digest already.
    pub fn manifest_of_secret(&self, evidence: &mut Evidence, file: &Path, digest: &Digest) -> Option<&Path> {
        let manifest = self.manifest_of_path(file).or(self.manifest_of_content(digest))?;
        let is_public = evidence.receipts_of(file).iter().any(|it| Claimed::names_digest(it, digest));
        (!is_public).then_some(manifest)
    }
}

impl Evidence {
    /// Includes a folder and all its subfolders in the search for private manifests.
    pub(crate) fn note_whole_folder(&mut self, dir: &Path) {
        self.whole_folders.insert(dir.into());
    }

    /// Returns the private manifests that list some content under any name. They come from the directories that were listed
    /// or noted before the first call, those above them, and the store.
    pub(crate) fn private_manifests_with(&mut self, content: &Digest) -> Vec<Rc<Path>> {
        if self.private.is_none() {
            let mut listed: Vec<_> = self.listings.keys().cloned().collect();
            listed.extend(self.whole_folders.iter().flat_map(|dir| with_subfolders(dir)));
            let mut index: HashMap<_, Vec<_>> = HashMap::new();
            for path in private_manifests(self, &listed.iter().map(PathBuf::as_path).collect()) {
                let Ok(manifest) = self.manifest(&path) else { continue };
                let path: Rc<Path> = path.into();
                for item in manifest.subjects() {
                    if let Content::File(digest) = item.content {
                        index.entry(digest).or_default().push(path.clone());
                    }
                }
            }
            self.private = Some(index);
        }
        self.private.as_ref().and_then(|index| index.get(content)).cloned().unwrap_or_default()
    }
}

/// Returns a folder and its readable subfolders, the nearest first. That includes those that its manifest excludes.
fn with_subfolders(root: &Path) -> Vec<PathBuf> {
    let mut dirs = vec![root.to_owned()];
    let mut next = 0;
    while let Some(dir) = dirs.get(next).filter(|_| dirs.len() < MAX_ENTRIES) {
        let entries = fs::read_dir(dir).into_iter().flatten().flatten();
        let below = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        dirs.extend(below.map(|entry| entry.path()).take(MAX_ENTRIES));
        next += 1;
    }
    dirs
}

/// Returns the manifests that may be private: in the store, in some folders, and in every folder above these.
fn private_manifests(evidence: &mut Evidence, near: &BTreeSet<&Path>) -> Vec<PathBuf> {
    // A list of checksums may name folders that aren't there.
    let real: Vec<_> = near
        .iter()
        .filter_map(|dir| dir.ancestors().find_map(|dir| dir.join(".").canonicalize().ok()))
        .collect();
    let reached: BTreeSet<_> = real.iter().flat_map(|dir| dir.ancestors()).collect();

    // A subfolder that can't be read, such as `lost+found`, must not hide the manifests at the store's top.
    let store = evidence.store().map(Path::to_owned);
    let mut sidecars = evidence.stored().unwrap_or_default();
    for dir in reached.into_iter().chain(store.as_deref()) {
        sidecars
            .extend(evidence.listing(dir).all.iter().filter(|it| it.kind == SidecarKind::Manifest).cloned());
    }
    sidecars
        .retain(|sidecar| sidecar.kind == SidecarKind::Manifest && may_be_private(evidence, &sidecar.path));
    sidecars.into_iter().map(|sidecar| sidecar.path).collect()
}

/// Returns the manifests of a file and of the folders above it. A sidecar's name would give away that of its file.
fn manifests_by_name(evidence: &mut Evidence, file: &Path) -> Vec<PathBuf> {
    let mut file = located(file).unwrap_or_else(|| with_own_name(file));
    let mut manifests: Vec<_> =
        evidence.enclosing(&file).into_iter().flat_map(|above| above.manifests).collect();
    loop {
        manifests.extend(evidence.manifests_anywhere(&file));
        let Some(sidecar) = Sidecar::of(&file) else { return manifests };
        file = sidecar.owner(&file);
    }
}

/// Returns false only if a manifest is known to have no salt. Only its author may read a private one.
fn may_be_private(evidence: &mut Evidence, path: &Path) -> bool {
    let Some(head) = head_of(path) else { return true };
    (head.len() < HEAD_BYTES || has_salt(&head))
        && !evidence.manifest(path).is_ok_and(|loaded| loaded.parsed.is_ok() && !loaded.is_private())
}

fn head_of(manifest: &Path) -> Option<Vec<u8>> {
    files::read_start(manifest, HEAD_BYTES, "manifest").ok()
}

fn has_salt(head: &[u8]) -> bool {
    String::from_utf8_lossy(head).replace('\0', "").contains("\"salt\"")
}
