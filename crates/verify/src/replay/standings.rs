//! The records of standing in a replay: each one in the log must be the one that the registry gives.

use std::collections::VecDeque;

use jurat_council::{CouncilHistory, internal::Recorder};
use jurat_pbft::{Epoch, Sequence};
use jurat_trust::{
    KeyBytes, Operation, Registry, RulesVersion,
    internal::{Occasion, Standing, Term, Topic},
};

#[derive(Default)]
pub(super) struct Standings {
    logged: Recorder,
    /// The records that a log under earlier rules lacks.
    unlogged: Recorder,
    /// The entries that have to come next.
    pub(super) due: VecDeque<Vec<u8>>,
    /// The index of the first record.
    pub(super) start: Option<u64>,
    epoch: Option<Epoch>,
}

impl Standings {
    /// A logged term prevails, so that a replay and a node's proof give the same verdict.
    pub(super) fn term(&self, key: &KeyBytes) -> Term {
        let topic = Topic::Key(*key);
        self.logged.last(&topic).or(self.unlogged.last(&topic)).and_then(Standing::term).unwrap_or_default()
    }

    pub(super) fn after_time(
        &mut self,
        registry: &mut Registry,
        history: &CouncilHistory,
        sequence: Sequence,
        index: u64,
    ) {
        let epoch = history.chain().council_at(sequence).epoch();
        if self.epoch.replace(epoch) != Some(epoch) {
            self.due.extend(self.logged.after_change(registry, history.roster(epoch), index, &|_| None));
        }
    }

    pub(super) fn after_operation(&mut self, registry: &Registry, operation: &Operation, occasion: Occasion) {
        if registry.version() < RulesVersion::FIFTH {
            self.unlogged.record(registry, registry.changed_topics(operation), occasion, &|_| None);
        } else {
            self.start.get_or_insert(occasion.index + 1);
        }
        self.due.extend(self.logged.after_operation(registry, operation, occasion, &|_| None));
    }
}
