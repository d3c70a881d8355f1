//! The registry operations that a member has accepted from clients, for the task that reports later refusals.

use std::sync::{Arc, Mutex, PoisonError};

use jurat_codec::EntryBytes;
use jurat_engine::Outcome;
use jurat_log::{Entry, is_attestation};
use tracing::warn;

/// Maximum number of submissions between two calls of [`SubmittedOperations::take`]. Later ones are left out.
const CAPACITY: usize = 256;

/// An operation that a member has accepted.
#[derive(Debug)]
pub struct Submission {
    /// The operation's entry.
    pub entry: EntryBytes,
    /// True if the client knows that it has taken effect.
    pub has_receipt: bool,
}

/// A queue of submissions. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct SubmittedOperations(Arc<Mutex<Queue>>);

#[derive(Debug, Default)]
struct Queue {
    submissions: Vec<Submission>,
    /// Number of submissions that have found the queue full.
    dropped: u64,
}

impl SubmittedOperations {
    /// Empties the queue.
    #[must_use]
    pub fn take(&self) -> Vec<Submission> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner).submissions)
    }

    /// Returns the operations among a request's entries, each with its position.
    pub(crate) fn among(entries: &[EntryBytes]) -> Vec<(usize, EntryBytes)> {
        let is_operation = |entry: &EntryBytes| {
            !is_attestation(&entry.0) && matches!(Entry::decode(&entry.0), Ok(Entry::RegistryOperation(_)))
        };
        let operations = entries.iter().enumerate().filter(|(_, entry)| is_operation(entry));
        operations.map(|(position, entry)| (position, entry.clone())).collect()
    }

    /// Queues an operation, unless its client was told of a refusal.
    pub(crate) fn push(&self, entry: EntryBytes, outcome: &Outcome) {
        let has_receipt = match outcome {
            Outcome::Certified(_, receipt) if !receipt.is_refused() => true,
            Outcome::Accepted(_) | Outcome::Late(..) => false,
            _ => return,
        };
        let mut queue = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if queue.submissions.len() < CAPACITY {
            return queue.submissions.push(Submission { entry, has_receipt });
        }
        queue.dropped += 1;
        // Anyone can cause these, so the lines must become rare.
        if queue.dropped.is_power_of_two() {
            warn!(
                operations = queue.dropped,
                "operations arrived too fast for their refusals to be reported"
            );
        }
    }
}
