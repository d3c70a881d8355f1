//! An executed batch without its entries, in the form in which backups and published copies keep it.

use std::io::{self, Write};

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_log::LeafIndex;
use jurat_store::{LogError, LogReader};
use serde::{Deserialize, Serialize};

/// Maximum number of batches that are read at a time.
const PAGE_BATCHES: usize = 1024;
/// Size of the decisions at which a page ends, in bytes.
const PAGE_BYTES: usize = 1 << 20;

/// An executed batch without its entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredBatch {
    /// The batch's sequence, from 1.
    pub sequence: u64,
    /// The size of the log before the batch.
    pub first: u64,
    /// The size of the log after the batch.
    pub end: u64,
    /// The time at which it was ordered, in milliseconds; 0 if it added no entries.
    pub time: u64,
    /// The store's record of the decision, in base64.
    pub record: String,
    /// The certified checkpoint of the log after the batch.
    pub checkpoint: Option<String>,
    /// The council's history as JSON, in a published batch that ends an epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<String>,
}

impl StoredBatch {
    /// Reads the batch with a sequence, unless the log ends before it.
    pub fn of(log: &LogReader, sequence: u64) -> Result<Option<Self>, LogError> {
        let Some(stored) = log.sequence_record(sequence)? else { return Ok(None) };
        let first = stored.first.value();
        let end = first + stored.count;
        let record = BASE64.encode(&stored.record);
        let mut batch = Self { sequence, first, end, time: 0, record, checkpoint: None, history: None };

        if end > first
            && let Ok(last) = LeafIndex::new(end - 1)
        {
            batch.time = log.batch_of(last)?.time.0;
            let own = log.checkpoint_covering(last)?.filter(|(size, _)| size.value() == end);
            batch.checkpoint = own.map(|(_, note)| note.to_string());
        }
        Ok(Some(batch))
    }

    /// Returns true if the batch has entries, but no checkpoint of its own.
    pub const fn is_undated(&self) -> bool {
        self.first < self.end && self.checkpoint.is_none()
    }

    /// Writes the batch as a line: the digest of its JSON, a space, and the JSON.
    pub fn write_line(&self, to: &mut impl Write) -> io::Result<()> {
        to.write_all(self.to_line().as_bytes())
    }

    /// Returns the line that [`write_line`](Self::write_line) writes.
    pub fn to_line(&self) -> String {
        let json = serde_json::json!(self).to_string();
        format!("{} {json}\n", Digest::of(json.as_bytes()))
    }

    /// Parses a line, unless it is damaged.
    pub fn from_line(line: &str) -> Option<Self> {
        let (digest, json) = line.strip_suffix('\n')?.split_once(' ')?;
        if digest.parse() != Ok(Digest::of(json.as_bytes())) {
            return None;
        }
        serde_json::from_str(json).ok().filter(|batch: &Self| batch.first <= batch.end)
    }
}

/// Returns some batches from a sequence on, or none if the log ends before it.
pub fn stored_batches(log: &LogReader, from: u64) -> Result<Vec<StoredBatch>, LogError> {
    let mut page = Vec::new();
    let mut bytes = 0;
    for sequence in (from..u64::MAX).take(PAGE_BATCHES) {
        let Some(batch) = StoredBatch::of(log, sequence)? else { break };
        bytes += batch.record.len();
        page.push(batch);
        if bytes >= PAGE_BYTES {
            break;
        }
    }
    Ok(page)
}
