//! A proof about a subject, with what proves the standing of a key or a federation.

use serde::{Deserialize, Serialize};

use crate::log_json::ProvenSubject;

/// A proof with details for programs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SubjectAnswer {
    /// The proof from the subject map.
    #[serde(flatten)]
    pub proven: ProvenSubject,
    /// The last entry; only for a subject that is reserved for records of standing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<LastEntry>,
    /// The input of the checkpoint's registry digest, in base64; only for the start of the records, while the log has
    /// accepted no operation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry: Option<String>,
    /// Only for a federation that is not active: its earlier records, the latest first, down to an active one; at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub before: Vec<LastEntry>,
}

impl SubjectAnswer {
    /// Maximum number of a federation's earlier records that are served or read to find its end.
    pub const MAX_BEFORE: usize = 16;
}

/// The last entry about a reserved subject.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LastEntry {
    /// Index of the entry.
    pub index: u64,
    /// The subject map's chain over the earlier entries, as 64 hex digits.
    pub earlier: String,
    /// The entry, in base64; null if it is withheld, or not a record of standing.
    pub entry: Option<String>,
    /// The hashes of its inclusion proof, in hex.
    pub hashes: Vec<String>,
}
