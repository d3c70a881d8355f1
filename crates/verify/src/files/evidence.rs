//! The one way from a path to its receipts and manifests, for verifying, attesting, packing and withdrawing.
//!
//! Evidence lies beside its file, or in a *store*: a directory that mirrors the attested folders. Nothing here is
//! verified.

mod claimed;
pub(crate) mod pool;
pub(crate) mod privacy;
pub mod sidecar;

use std::{
    collections::{BTreeSet, HashMap},
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_os::files::{self, affixed, located};

pub(crate) use self::claimed::Claimed;
use self::{
    pool::Pool,
    sidecar::{Sidecar, SidecarKind, Sidecars, further_manifest, is_aside, with_own_name},
};
use crate::{
    Failure,
    files::{evidence::sidecar::receipt_path, folder::Folder},
    rules::{
        manifest::{self, LoadedManifest, exclusions::Exclusions, paths},
        statement::EntryPosition,
    },
};

/// Maximum number of receipts and manifests under other names that are tried for one file. A folder may have
/// thousands of empty files.
pub(crate) const MAX_CANDIDATES: usize = 64;

/// Finds evidence. It lists each directory and reads each manifest once.
#[derive(Default)]
pub struct Evidence {
    store: Option<PathBuf>,
    listings: HashMap<PathBuf, Rc<Sidecars>>,
    /// The receipts of single directories, for manifests whose receipts have other names.
    receipts: HashMap<PathBuf, Pool>,
    manifests: HashMap<PathBuf, Result<Rc<LoadedManifest>, Failure>>,
    /// The manifests of the folders above files.
    folders: HashMap<PathBuf, BTreeSet<PathBuf>>,
    /// The attested folders that are checked as a whole, so that no walk lists their subfolders.
    whole_folders: BTreeSet<PathBuf>,
    /// The private manifests that list each digest, once one was asked for.
    private: Option<HashMap<Digest, Vec<Rc<Path>>>>,
}

/// The evidence that is named after a file or folder, including what was set aside.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct NamedEvidence {
    /// The paths of its receipts.
    pub receipts: BTreeSet<PathBuf>,
    /// The paths of its manifests.
    pub manifests: BTreeSet<PathBuf>,
}

/// An attested folder above a file.
#[non_exhaustive]
pub struct EnclosingFolder {
    /// The folder's path.
    pub folder: PathBuf,
    /// The paths of the folder's manifests.
    pub manifests: BTreeSet<PathBuf>,
    /// The file's path in the folder, as a manifest spells it.
    pub name: String,
}

impl NamedEvidence {
    pub(crate) fn is_empty(&self) -> bool {
        self.receipts.is_empty() && self.manifests.is_empty()
    }

    pub(crate) fn one(kind: SidecarKind, path: PathBuf) -> Self {
        match kind {
            SidecarKind::Receipt => Self { receipts: [path].into(), ..Self::default() },
            SidecarKind::Manifest => Self { manifests: [path].into(), ..Self::default() },
        }
    }

    pub(crate) fn extend(&mut self, other: Self) {
        self.receipts.extend(other.receipts);
        self.manifests.extend(other.manifests);
    }
}

impl Evidence {
    /// Looks beside the files, and also in `store` if the evidence is kept in a directory of its own.
    pub fn new(store: Option<&Path>) -> Self {
        Self { store: store.map(Into::into), ..Self::default() }
    }

    /// The directory in which evidence is kept apart from its files.
    pub fn store(&self) -> Option<&Path> {
        self.store.as_deref()
    }

    /// Returns true if a directory is the [store](Self::store).
    pub fn is_store(&self, dir: &Path) -> bool {
        self.store.as_ref().is_some_and(|store| store.canonicalize().ok() == dir.canonicalize().ok())
    }

    /// Returns the evidence that is named after a file or folder. `below` is its directory, relative to the one
    /// that the user named.
    ///
    /// A store has it under some end of its path, depending on which folder was named when it was attested.
    pub fn named(&mut self, file: &Path, below: &Path) -> NamedEvidence {
        let file = &with_own_name(file);
        match self.store.clone() {
            Some(store) => self.named_in_store(&store, file, below),
            None => self.named_in(parent(file), file),
        }
    }

    /// Looks in a store under each end of a file's path, the longest first.
    fn named_in_store(&mut self, store: &Path, file: &Path, below: &Path) -> NamedEvidence {
        let real = located(file).unwrap_or_else(|| file.into());
        let mut named = NamedEvidence::default();
        // The folder that the store mirrors, once that is known.
        let mut mirrored: Option<&Path> = None;
        let mut has_own_receipts = false;

        for (root, end) in ends(&real) {
            let is_expected = parent(end) == below;
            // In the mirrored folder, a shorter path may be that of another file.
            let is_of_other_file = mirrored.is_some_and(|mirrored| mirrored.join(end).exists());
            if !is_of_other_file {
                let found = self.named_in(parent(&store.join(end)), file);
                if !found.is_empty() && (is_expected || !self.is_of_namesake(store, root, end)) {
                    named.manifests.extend(found.manifests);
                    // Receipts under a shorter path may be those of a file that was moved over this one.
                    if !has_own_receipts {
                        named.receipts.extend(found.receipts);
                    }
                }
            }

            if mirrored.is_none() && (is_expected || !named.is_empty()) {
                mirrored = Some(root);
            }
            if is_expected && !named.receipts.is_empty() {
                has_own_receipts = true;
            }
        }
        named
    }

    /// Returns true if the store's evidence at `end` is that of a deeper file. If the store mirrors `app`, its `app/x`
    /// stands for `app/app/x`.
    fn is_of_namesake(&mut self, store: &Path, root: &Path, end: &Path) -> bool {
        for (folder, _) in ends(end).skip(1) {
            let deeper = folder.join(end);
            let namesake = root.join(&deeper);
            // A namesake with evidence under its own path needs none from here.
            if namesake.exists() && self.named_in(parent(&store.join(&deeper)), &namesake).is_empty() {
                return true;
            }
        }
        false
    }

    /// Returns the subfolder of the store that has a file's receipts, which is empty if none has.
    pub fn stored_below(&mut self, file: &Path) -> PathBuf {
        let receipts = self.named(file, Path::new("")).receipts;
        let dirs = receipts.iter().filter_map(|path| parent(path).strip_prefix(self.store()?).ok());
        dirs.max_by_key(|dir| dir.iter().count()).map_or_default(Into::into)
    }

    /// Returns the evidence in one directory that is named after a file or folder.
    pub fn named_in(&mut self, dir: &Path, file: &Path) -> NamedEvidence {
        let mut named = NamedEvidence::default();
        for sidecar in self.listing(dir).named_after(file) {
            named.extend(NamedEvidence::one(sidecar.kind, sidecar.path.clone()));
        }
        // Files in a directory that can't be listed may still be readable.
        if let Some(name) = file.file_name() {
            let usual = receipt_path(&dir.join(name));
            if !named.receipts.contains(&usual) && usual.is_file() {
                named.receipts.insert(usual);
            }
        }
        named
    }

    /// Returns the attested folders above a file or folder, the nearest first.
    pub fn enclosing(&mut self, path: &Path) -> Vec<EnclosingFolder> {
        let real = located(path).unwrap_or_default();
        let mut enclosing = Vec::new();
        for (folder, name) in ends(&real).rev() {
            let manifests = self.manifests_of_folder(folder);
            if !manifests.is_empty() {
                enclosing.push(EnclosingFolder {
                    folder: folder.into(),
                    manifests,
                    name: paths::spell(name),
                });
            }
        }
        enclosing
    }

    /// Like [`manifests_anywhere`](Self::manifests_anywhere), for a folder that many files ask about.
    fn manifests_of_folder(&mut self, folder: &Path) -> BTreeSet<PathBuf> {
        if let Some(known) = self.folders.get(folder) {
            return known.clone();
        }
        let manifests = self.manifests_anywhere(folder);
        self.folders.insert(folder.into(), manifests.clone());
        manifests
    }

    /// Returns the manifests that are named after a file or folder, both beside it and in the store.
    pub(crate) fn manifests_anywhere(&mut self, path: &Path) -> BTreeSet<PathBuf> {
        let mut manifests = self.named_in(parent(path), path).manifests;
        if self.store.is_some() {
            manifests.extend(self.named(path, Path::new("")).manifests);
        }
        manifests
    }

    /// Returns the receipts of a file and of its own manifests, except those that were set aside.
    pub fn receipts_of(&mut self, file: &Path) -> Vec<PathBuf> {
        let NamedEvidence { mut receipts, manifests } = self.named(file, Path::new(""));
        for path in manifests.iter().filter(|path| !is_aside(path, file)) {
            receipts.extend(self.named_in(parent(path), path).receipts);
        }
        receipts.into_iter().filter(|path| !is_aside(path, file)).collect()
    }

    /// Reads a manifest, without checking its receipts.
    pub fn manifest(&mut self, path: &Path) -> Result<Rc<LoadedManifest>, Failure> {
        let read = || Ok(Rc::new(LoadedManifest::new(path, &read_manifest(path)?)));
        self.manifests.entry(path.into()).or_insert_with(read).clone()
    }

    /// Returns the receipts of a manifest. If none has its digest, those under its name show that it was altered.
    pub fn receipts_of_manifest(&mut self, manifest: &LoadedManifest) -> Vec<PathBuf> {
        let path = &manifest.path;
        let mut matching = Vec::new();
        let mut mismatched = Vec::new();
        let mut damaged = Vec::new();
        for receipt in self.named_in(parent(path), path).receipts {
            if is_aside(&receipt, path) {
                continue;
            }
            let Some(Claimed { digests, .. }) = Claimed::by(&receipt) else {
                damaged.push(receipt);
                continue;
            };
            if digests.iter().any(|digest| manifest.has_digest(digest)) {
                matching.push(receipt);
            } else if !digests.iter().any(|digest| has_hidden_twin(path, digest)) {
                mismatched.push(receipt);
            }
        }

        if matching.is_empty() {
            matching = self.receipts_by_content(parent(path), &manifest.trimmed_digest);
        }
        let mut receipts = if matching.is_empty() { mismatched } else { matching };
        receipts.extend(damaged);
        receipts
    }

    /// Returns the receipts in a directory that claim to be about a digest, whatever their names.
    fn receipts_by_content(&mut self, dir: &Path, digest: &Digest) -> Vec<PathBuf> {
        let listing = self.listing(dir);
        let pool = self.receipts.entry(dir.into()).or_insert_with(|| {
            let receipts = listing.all.iter().filter(|sidecar| sidecar.kind == SidecarKind::Receipt);
            Pool::new(receipts.cloned().collect())
        });
        pool.about(digest).into_iter().take(MAX_CANDIDATES).map(|sidecar| sidecar.path.clone()).collect()
    }

    /// Returns the entries that the receipts of a manifest claim.
    pub fn positions_of(&mut self, manifest: &LoadedManifest) -> Vec<EntryPosition> {
        self.receipts_of_manifest(manifest)
            .iter()
            .filter_map(|path| Some(Claimed::by(path)?.position))
            .collect()
    }

    /// Returns a folder's manifests that are gone from a directory, with the entries that their receipts claim.
    pub fn lost_manifests(&mut self, dir: &Path, folder: &Path) -> Vec<(PathBuf, EntryPosition)> {
        let mut lost = Vec::new();
        for manifest in &self.listing(dir).lost {
            if manifest.owner(folder) == folder
                && let Some(claimed) = Claimed::by(&receipt_path(&manifest.path))
            {
                lost.push((manifest.path.clone(), claimed.position));
            }
        }
        lost
    }

    /// Returns the sidecars in the store, at any depth.
    pub(crate) fn stored(&mut self) -> Result<Vec<Sidecar>, Failure> {
        let Some(store) = &self.store else { return Ok(Vec::new()) };
        let entries = Folder::list(store, &Exclusions::default())?.entries;
        let dirs: BTreeSet<_> = entries.iter().map(|entry| parent(&entry.path)).collect();
        Ok(dirs.into_iter().flat_map(|dir| self.listing(dir).all.clone()).collect())
    }

    /// Returns the sidecars of all directories that were searched so far, for a search by content.
    pub(crate) fn pool(&self) -> Pool {
        let mut all: Vec<_> = self.listings.values().flat_map(|listing| &listing.all).cloned().collect();
        all.sort_by(|one, other| one.path.as_os_str().cmp(other.path.as_os_str()));
        Pool::new(all)
    }

    /// Lists the receipts and manifests in a directory.
    pub fn listing(&mut self, dir: &Path) -> Rc<Sidecars> {
        self.listings.entry(dir.into()).or_insert_with(|| Sidecars::of(dir).into()).clone()
    }
}

/// Returns true if a manifest with this digest once had this path. Early releases hid it, and left its receipt.
fn has_hidden_twin(manifest: &Path, digest: &Digest) -> bool {
    let Some(sidecar) = Sidecar::of(manifest) else { return false };
    sidecar.owners().iter().any(|owner| further_manifest(&affixed(".", owner, ""), digest).is_file())
}

/// Returns the ways to divide a path into a folder and a path inside it, the longest inner path first.
pub(crate) fn ends(path: &Path) -> impl DoubleEndedIterator<Item = (&Path, &Path)> {
    let mut ends = Vec::new();
    for folder in path.ancestors().skip(1) {
        if let Ok(end) = path.strip_prefix(folder)
            && end.iter().all(|part| part != "..")
        {
            ends.push((folder, end));
        }
    }
    ends.into_iter().rev()
}

/// Returns the directory of a path as it is spelled there, which is empty for a bare name.
pub fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

/// Reads the bytes of a manifest.
pub fn read_manifest(path: &Path) -> Result<Vec<u8>, Failure> {
    Ok(files::read_content(path, manifest::MAX_BYTES, "manifest")?)
}
