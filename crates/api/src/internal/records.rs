//! The log for simple peers.

use serde::{Deserialize, Serialize};

/// Consecutive records.
#[derive(Debug, Serialize, Deserialize)]
pub struct Stretch {
    /// Current size of the log.
    pub log_size: u64,
    /// Index of the first record.
    pub start: u64,
    pub records: Vec<String>,
}

/// A proof that the log only grew between two sizes.
#[derive(Debug, Serialize, Deserialize)]
pub struct Growth {
    pub old_size: u64,
    /// The larger size. Its root is in hex.
    pub log_size: u64,
    pub root: String,
    /// The hashes of an RFC 6962 consistency proof, in hex.
    pub proof: Vec<String>,
}
