//! Replay of a stored log's entries into a registry.

use std::sync::Arc;

use jurat_council::{CouncilHistory, judge_evidence};
use jurat_log::{Entry, Redaction};
use jurat_pbft::Sequence;
use jurat_trust::{OrderedTime, Registry, SignedOperation};

/// Applies an entry of the log to the registry.
pub fn fold(
    registry: &mut Registry,
    history: &CouncilHistory,
    sequence: &mut Sequence,
    entry: &[u8],
) -> Option<()> {
    if Redaction::decode(entry).is_some() {
        return Some(());
    }
    match Entry::decode(entry).ok()? {
        Entry::OrderedTime(ordered) => {
            *sequence = Sequence(ordered.sequence);
            registry.advance(OrderedTime(ordered.time.0)).ok()?;
        }
        Entry::RegistryOperation(operation) => {
            // The signatures were verified before the entry was logged.
            let operation = SignedOperation::decode(operation.as_bytes()).ok()?;
            let operation = Arc::new(operation.assume_checked(registry.network()));
            let operation = judge_evidence(&operation, history, *sequence);
            registry.apply(&operation, registry.time()).ok()?;
        }
        _ => {}
    }
    Some(())
}
