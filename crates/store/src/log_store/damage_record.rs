//! The damage that reads have found since the log was opened. A failed request alone would tell only its client.

use std::sync::{
    OnceLock,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use super::{LogError, LogReader};

/// `ENOMEM`, `ENFILE` and `EMFILE`, which say nothing about the file.
const SHORTAGES: [i32; 3] = [12, 23, 24];

#[derive(Default)]
pub(super) struct DamageRecord {
    first: OnceLock<String>,
    reads: AtomicU64,
}

impl DamageRecord {
    /// Records an error if it shows damage, and returns it.
    pub(super) fn note(&self, error: LogError) -> LogError {
        let is_damage = match &error {
            LogError::Damaged { .. } | LogError::Missing { .. } | LogError::Index { .. } => true,
            LogError::Disk(error) => {
                error.source.raw_os_error().is_none_or(|code| !SHORTAGES.contains(&code))
            }
            _ => false,
        };
        if is_damage {
            self.first.get_or_init(|| error.to_string());
            self.reads.fetch_add(1, Relaxed);
        }
        error
    }

    /// Like [`note`](Self::note), for the result of a read.
    pub(super) fn watch<T>(&self, read: Result<T, LogError>) -> Result<T, LogError> {
        read.map_err(|error| self.note(error))
    }
}

/// # Damage
impl LogReader {
    /// Describes the first damage that a read has found.
    #[must_use]
    pub fn first_damage(&self) -> Option<&str> {
        self.0.damage.first.get().map(String::as_str)
    }

    /// Returns the number of times that reads have found damage.
    #[must_use]
    pub fn damaged_reads(&self) -> u64 {
        self.0.damage.reads.load(Relaxed)
    }
}
