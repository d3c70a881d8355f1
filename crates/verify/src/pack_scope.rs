//! The extent of a pack. A report can carry it without the feature `pack`.

use jurat_api::internal::RedactedEntry;
use serde::Serialize;

/// The extent of a pack, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
pub struct PackScope {
    /// The number of files in the pack.
    pub files: usize,
    /// The number of statements about them.
    pub statements: usize,
    /// The log's origin.
    pub origin: String,
    /// The size of the log up to which the pack is complete.
    pub log_size: u64,
    /// The time at which the log had this size.
    pub as_of: Option<String>,
    /// The erased and withheld entries, if there are any. A withheld one makes the pack incomplete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub redacted: Vec<RedactedEntry>,
}

impl PackScope {
    /// Returns false if an entry is withheld. Whoever makes a pack can claim that of any entry.
    pub fn is_complete(&self) -> bool {
        self.redacted.iter().all(|entry| entry.decision.is_some())
    }
}
