//! Conversion of data that only earlier releases wrote: histories without the proofs that members joined by a proposal.
//!
//! Others accept a step of a council's history only with such a proof. Version 0.1.0 did not store proofs, so
//! a node creates the missing ones from its log. This happens once, since the history is then stored with
//! them.

use jurat_council::{CouncilHistory, Genesis};
use jurat_log::LeafIndex;
use jurat_member::Position;
use jurat_pbft::Sequence;
use jurat_store::LogReader;
use jurat_trust::OrderedTime;

use crate::replay::fold;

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
