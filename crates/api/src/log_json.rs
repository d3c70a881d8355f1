//! Receipts, results of searches and proofs about files, as JSON.

use serde::{Deserialize, Serialize};

use crate::RedactedEntry;

/// A receipt with details for programs.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReceiptAnswer {
    /// True if the log has the entry as refused, which makes it void.
    #[serde(skip)]
    pub is_refused: bool,
    /// Index of the entry in the log.
    pub index: u64,
    /// The entry's leaf hash, as 64 hex digits.
    pub leaf_hash: String,
    /// Size of the log in the checkpoint.
    pub log_size: u64,
    /// Time at which the council ordered the batch that the checkpoint names, in RFC 3339; null if it names none.
    pub batch_time: Option<String>,
    /// Names of the cosigners of the checkpoint.
    pub cosigners: Vec<String>,
    /// The receipt itself, a C2SP tlog-proof, as `jurat verify` reads it from a file.
    pub receipt: String,
}

/// The result of a search, in the order of the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Found {
    /// Size of the log that was searched.
    pub log_size: u64,
    /// Root of the log, as 64 hex digits.
    pub root: String,
    /// The matching attestations.
    pub attestations: Vec<FoundAttestation>,
    /// Value of `after` for the next page; null if there are no more matches.
    pub next: Option<u64>,
    /// The matches that are withheld or erased. They count towards the limit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub redacted: Vec<RedactedEntry>,
}

/// An attestation in the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FoundAttestation {
    /// Index of the entry in the log.
    pub index: u64,
    /// The entry's leaf hash, as 64 hex digits, which names its receipt.
    pub leaf_hash: String,
    /// The attestor's vkey.
    pub attestor: String,
    /// Time at which the council ordered the attestation, in RFC 3339.
    pub batch_time: String,
    /// URI of the kind of claim.
    pub predicate_type: String,
    /// The files that the attestation is about.
    pub subjects: Vec<FoundSubject>,
}

/// A file that an attestation is about.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FoundSubject {
    /// The attestor's name for the file.
    pub name: Option<String>,
    /// SHA-256 digest of its content, or null if the statement has only other digests.
    pub sha256: Option<String>,
}

/// A proof with details for programs.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProvenSubject {
    /// SHA-256 digest of the file's content, as 64 hex digits.
    pub sha256: String,
    /// Size of the log in the checkpoint, at least 1. The proof covers this many entries.
    pub log_size: u64,
    /// Time at which the council ordered the last batch covered by the proof, in RFC 3339; null if the checkpoint
    /// names none.
    pub batch_time: Option<String>,
    /// Index of the first entry about the file; null if there is none.
    pub first_index: Option<u64>,
    /// Number of entries about the file.
    pub entries: u64,
    /// The proof itself with its checkpoint, in the format of a proof file.
    pub proof: String,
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

impl ProvenSubject {
    /// Maximum number of a federation's earlier records that are served or read to find its end.
    pub const MAX_BEFORE: usize = 16;
}

/// The last entry about a reserved subject.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
