//! The log for simple peers.

use serde::{Deserialize, Serialize};

/// Consecutive records.
#[derive(Debug, Serialize, Deserialize)]
pub struct Stretch {
    /// Current size of the log.
    pub log_size: u64,
    /// Index of the first record.
    pub start: u64,
    /// The entries, byte for byte, in base64; at most 1024.
    pub records: Vec<String>,
}

/// A proof that the log only grew between two sizes.
#[derive(Debug, Serialize, Deserialize)]
pub struct Growth {
    /// The smaller size, at least 1.
    pub old_size: u64,
    /// The larger size, at least 1.
    pub log_size: u64,
    /// The root at the larger size, as 64 hex digits.
    pub root: String,
    /// The hashes of an RFC 6962 consistency proof, as 64 hex digits.
    pub proof: Vec<String>,
}
