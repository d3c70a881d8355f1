//! The log for simple peers.

use serde::{Deserialize, Serialize};

/// Consecutive records.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Stretch {
    /// Current size of the log.
    pub log_size: u64,
    /// Index of the first record.
    pub start: u64,
    /// The entries, byte for byte, in base64; at most 1024.
    pub records: Vec<String>,
    /// Only with `order=newest`, where records descend and need not be consecutive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest: Option<NewestRecords>,
}

/// The details of records that were read backwards.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct NewestRecords {
    /// The position of each record, in the same order.
    pub positions: Vec<RecordPosition>,
    /// Value of `start` for the next page; null on the last page.
    pub next: Option<u64>,
    /// The log's recent growth; null without `interval`.
    pub growth: Option<SizeSeries>,
}

/// A record's position in the log.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RecordPosition {
    /// Index of the entry.
    pub index: u64,
    /// Time at which the entry was ordered, in RFC 3339. A follower may know only a later time.
    pub batch_time: String,
}

/// The log's size at regular times.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SizeSeries {
    /// End of the current interval, in RFC 3339.
    pub until: String,
    /// The size at each bound of the last 60 intervals, the oldest first.
    pub sizes: Vec<u64>,
}

/// A proof that the log only grew between two sizes.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
