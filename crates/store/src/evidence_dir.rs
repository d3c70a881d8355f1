//! Storage of evidence against members in a node's data directory.

use crate::{
    DataDir, DiskError,
    evidence_files::{Kept, files, keep},
};

const EVIDENCE: &str = "evidence";

/// The evidence in a data directory: `evidence/<member>/<slot>.evidence`, at most 16 files per member. The
/// node never reads it back; it is stored to be given to others.
#[derive(Clone, Debug)]
pub struct EvidenceDir(DataDir);

impl EvidenceDir {
    /// Returns the evidence of a data directory, which stays locked until this value is dropped.
    #[must_use]
    pub fn of(dir: &DataDir) -> Self {
        Self(dir.clone())
    }

    /// Stores a piece of evidence durably. One piece per slot of a member is enough. Both names become file
    /// names, so they must not contain a slash, and must not be `.` or `..`.
    pub fn keep(&self, member: &str, slot: &str, evidence: &[u8]) -> Result<Kept, DiskError> {
        keep(&**self.0.vfs(), &self.0.join(EVIDENCE).join(member), slot, evidence)
    }

    /// Returns the number of stored pieces against all members.
    pub fn count(&self) -> Result<usize, DiskError> {
        let (vfs, root) = (&**self.0.vfs(), self.0.join(EVIDENCE));
        match vfs.list(&root) {
            Err(error) if error.is_not_found() => Ok(0),
            members => members?.iter().map(|member| Ok(files(vfs, &root.join(member))?.len())).sum(),
        }
    }
}
