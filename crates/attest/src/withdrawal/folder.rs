//! The things that a list of files and folders stands for in a withdrawal.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
};

use jurat_os::files;
use jurat_verify::files::{
    Evidence, LeftOut,
    sidecar::{Sidecar, is_hidden},
};

use crate::{Failure, Warning};

/// The files, receipts and folders with manifests that some paths mean. [Withdraw](crate::Attester::withdraw) them in this
/// order: a file is not fully withdrawn while a folder's manifest lists it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Yank {
    /// The paths to withdraw, the folders first.
    pub paths: Vec<PathBuf>,
    /// Names the files in the folders that have no evidence beside them.
    pub left_out: Option<Warning>,
}

#[derive(Default)]
struct Walk {
    evidence: Evidence,
    found: Vec<PathBuf>,
    left_out: LeftOut,
}

impl Yank {
    /// Expands each folder to its manifest, and to the files in it that have receipts. The others may never have been
    /// public, so no node learns their digests. A receipt or manifest is skipped if its file is named too, as by `dist/*`.
    ///
    /// # Errors
    /// Fails if a folder can't be listed.
    pub fn of(paths: &[PathBuf]) -> Result<Self, Failure> {
        let named: HashSet<&Path> = paths.iter().map(PathBuf::as_path).collect();
        let mut walk = Walk::default();
        for path in paths {
            let known = walk.found.len();
            if path.is_dir() {
                walk.folder(path, false)?;
            } else if owner_of(path).is_some_and(|owner| named.contains(owner.as_path())) {
                continue;
            }
            // The withdrawal explains why a folder without any evidence is refused.
            if walk.found.len() == known {
                walk.found.push(path.clone());
            }
        }

        let Walk { mut found, left_out, .. } = walk;
        let mut seen = HashSet::new();
        found.retain(|path| seen.insert(path.clone()));
        found.sort_by_cached_key(|path| !path.is_dir());
        Ok(Self { paths: found, left_out: left_out.describe().map(Warning::LeftOut) })
    }
}

impl Walk {
    /// `is_listed` is true below a folder that has a manifest.
    fn folder(&mut self, dir: &Path, is_listed: bool) -> Result<(), Failure> {
        let is_listed = self.add(dir) || is_listed;
        let unreadable = |error| files::unreadable(dir, &error);
        for (name, kind) in files::sorted_entries(dir).map_err(unreadable)? {
            let (path, kind) = (dir.join(name), kind.map_err(unreadable)?);
            if is_hidden(&path) {
                continue;
            }
            if kind.is_dir() {
                self.folder(&path, is_listed)?;
            } else if let Some(owner) = owner_of(&path) {
                // The file may be gone, as a bad download often is by now.
                self.add(&owner);
            } else if !self.add(&path) && !is_listed {
                self.left_out.add(&path, "no receipt; name it to ask the log");
            }
        }
        Ok(())
    }

    /// Adds a file or folder if it has a receipt, and returns true if it has.
    fn add(&mut self, path: &Path) -> bool {
        let has_receipt = !self.evidence.receipts_of(path).is_empty();
        self.found.extend(has_receipt.then(|| path.to_owned()));
        has_receipt
    }
}

/// Returns the file or folder of a receipt, of a manifest, or of a manifest's receipt.
fn owner_of(path: &Path) -> Option<PathBuf> {
    let owner = Sidecar::of(path)?.owner(path);
    Some(owner_of(&owner).unwrap_or(owner))
}
