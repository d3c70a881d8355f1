//! The check that keeps private files out of the log. Every file passes it just before it is signed, however it was
//! selected.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

use jurat_crypto::Digest;
use jurat_os::files;
use jurat_text::names;
use jurat_verify::files::{Evidence, LeftOut, PrivateFiles};

use super::{
    Files,
    selection::{Selected, Selection},
};
use crate::{Claim, Failure, Warning, event::Reporter};

/// Decides which files may become public. By default all may, which suits the digests of manifests, and a claim that
/// publishes private files.
#[derive(Default)]
pub(crate) struct Guard {
    private: PrivateFiles,
    /// The private files that were met since the last report, with their manifests.
    met: Mutex<BTreeMap<PathBuf, PathBuf>>,
}

impl Guard {
    pub(super) fn new(request: &Files, selection: &Selection, claim: &Claim) -> Self {
        let renditions = claim.photo.as_ref().map_or(&[][..], |photo| &photo.renditions);
        let files = selection.files.iter().map(|selected| &selected.file).chain(renditions);
        let files: Vec<_> = files.map(PathBuf::as_path).collect();
        let linked = request.paths.iter().chain(renditions).filter_map(|path| files::directory_behind(path));
        let mut dirs: BTreeSet<_> = linked.chain(selection.walked.clone()).collect();
        dirs.extend(request.checksums.iter().flat_map(|list| homes_of_listed(list, &selection.files)));
        // A new manifest is compared with the last one, so damage to that one is reported as such.
        let around = if claim.has_manifest() { PrivateFiles::salted_around } else { PrivateFiles::around };
        Self {
            private: around(&mut Evidence::new(request.out.as_deref()), &files, &dirs),
            met: Mutex::default(),
        }
    }

    /// Returns the digest to sign for a file, or `None` if the file stays private.
    pub(crate) fn admit(&self, Selected { file, digest, .. }: &Selected) -> Result<Option<Digest>, Failure> {
        if !self.admits_path(file) {
            return Ok(None);
        }
        let digest = digest.map_or_else(|| files::digest(file), Ok)?;
        Ok(self.passes(file, self.private.manifest_of_content(&digest)).then_some(digest))
    }

    /// Returns false if a file or folder stays private, whatever content it has.
    pub(super) fn admits_path(&self, path: &Path) -> bool {
        self.passes(path, self.private.manifest_of_path(path))
    }

    fn passes(&self, file: &Path, manifest: Option<&Path>) -> bool {
        let Some(manifest) = manifest else { return true };
        self.met
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(file.into())
            .or_insert_with(|| manifest.into());
        false
    }

    /// Names the private files that were met.
    pub(super) fn report(&self, reporter: &Reporter<'_>) {
        let met = std::mem::take(&mut *self.met.lock().unwrap_or_else(PoisonError::into_inner));
        let mut left_out = LeftOut::default();
        for (file, manifest) in met {
            left_out.add(&file, &format!("attested privately in {}", names::shown(&manifest)));
        }
        reporter.warn_of(left_out.describe().map(Warning::KeptPrivate));
    }
}

/// Returns the directories that may have the listed files which aren't beside their list.
fn homes_of_listed(list: &Path, listed: &[Selected]) -> Vec<PathBuf> {
    let absent: BTreeSet<_> = listed.iter().filter(|one| !one.file.exists()).map(|one| &one.below).collect();
    let roots = if absent.is_empty() { Vec::new() } else { origins(list) };
    roots
        .iter()
        .flat_map(|root| absent.iter().map(|below| root.join(below)))
        .filter(|dir| dir.is_dir())
        .collect()
}

/// Returns the directories in which a list may have been made, as by `(cd dist && sha256sum *) > SHA256SUMS`: its own, the
/// working directory, and their subfolders.
fn origins(list: &Path) -> Vec<PathBuf> {
    let near = BTreeSet::from([Path::new("."), files::directory_of(list)]);
    let inner = near.iter().flat_map(|dir| dir.read_dir()).flatten().flatten().map(|entry| entry.path());
    near.iter().map(PathBuf::from).chain(inner).filter(|dir| dir.is_dir()).collect()
}
