//! Proofs that members joined a council by a proposal, for histories that were stored without them.
//!
//! Others accept a step of a council's history only with such a proof. Version 0.1.0 did not store proofs, so
//! a node creates the missing ones from its log. This happens once, since the history is then stored with
//! them.

use std::sync::Arc;

use jurat_council::{CouncilHistory, Genesis, judge_evidence};
use jurat_log::{Entry, LeafIndex, Redaction};
use jurat_member::Position;
use jurat_pbft::Sequence;
use jurat_store::LogReader;
use jurat_trust::{OrderedTime, Registry, SignedOperation};

/// Adds the missing proofs to a stored position. Fails with a message if the log doesn't have the required
/// entries.
pub fn add_council_proofs(genesis: &Genesis, position: &mut Position, log: &LogReader) -> Result<(), String> {
    let mut history = CouncilHistory::decode_executed(genesis.clone(), &position.council)
        .map_err(|error| error.to_string())?;
    let ends = history.unproven();
    if ends.is_empty() {
        return Ok(());
    }
    let mut registry = genesis.registry().map_err(|error| error.to_string())?;
    let (mut next, mut sequence) = (0, Sequence(0));
    for end in ends {
        while next < end.value() {
            let entries = log.entries(next..end.value()).map_err(|error| error.to_string())?;
            if entries.is_empty() {
                return Err(format!("the log ends before {end} entries"));
            }
            for entry in &entries {
                fold(&mut registry, &history, &mut sequence, entry)
                    .ok_or_else(|| format!("entry {next} does not follow from those before"))?;
                next += 1;
            }
        }
        let last = LeafIndex::new(next.saturating_sub(1)).map_err(|error| error.to_string())?;
        let batch = log.batch_of(last).map_err(|error| error.to_string())?;
        registry.advance(OrderedTime(batch.time.0)).map_err(|error| error.to_string())?;
        registry.settle();
        history.prove(&registry);
    }
    position.council = history.encode();
    if history.unproven().is_empty() { Ok(()) } else { Err("the registry was another then".into()) }
}

/// Applies an entry of the log to the registry.
pub(crate) fn fold(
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
