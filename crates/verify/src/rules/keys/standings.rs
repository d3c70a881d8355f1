//! The records of standing in a replay: each one in the log must be the one that the registry gives.

use std::collections::{BTreeMap, VecDeque};

use jurat_council::{
    CouncilHistory,
    standing::{Recorder, standing_in},
};
use jurat_pbft::{Epoch, Sequence};
use jurat_trust::{
    FederationId, KeyBytes, Operation, Registry, RulesVersion, Status,
    standing::{Occasion, Standing, Term, Topic},
};

use crate::rules::keys::term_of;

#[derive(Default)]
pub(crate) struct Standings {
    logged: Recorder,
    /// The records that a log under earlier rules lacks.
    unlogged: Recorder,
    /// The entries that have to come next.
    pub(crate) due: VecDeque<Vec<u8>>,
    /// The index of the first record.
    pub(crate) start: Option<u64>,
    /// The federations that are not active, each with the entry that ended it.
    ended: BTreeMap<FederationId, u64>,
    epoch: Option<Epoch>,
}

impl Standings {
    /// A logged term prevails, so that a replay and a node's proof give the same verdict.
    pub(crate) fn term(&self, key: &KeyBytes) -> Term {
        let topic = Topic::Key(*key);
        let Some(Standing::Key(record)) = self.logged.last(&topic).or(self.unlogged.last(&topic)) else {
            return Term::default();
        };
        term_of(record, record.holder.as_ref().and_then(|(id, _)| self.ended.get(id).copied()))
    }

    pub(crate) fn after_time(
        &mut self,
        registry: &mut Registry,
        history: &CouncilHistory,
        sequence: Sequence,
        index: u64,
    ) {
        let epoch = history.chain().council_at(sequence).epoch();
        if self.epoch.replace(epoch) != Some(epoch) {
            let records = self.logged.after_change(registry, history.roster(epoch), index, &|_| None);
            self.note_ends(&records, index);
            self.due.extend(records);
        }
    }

    pub(crate) fn after_operation(&mut self, registry: &Registry, operation: &Operation, occasion: Occasion) {
        if registry.version() < RulesVersion::FIFTH {
            let records =
                self.unlogged.record(registry, registry.changed_topics(operation), occasion, &|_| None);
            self.note_ends(&records, occasion.index);
        } else {
            self.start.get_or_insert(occasion.index + 1);
        }
        let records = self.logged.after_operation(registry, operation, occasion, &|_| None);
        self.note_ends(&records, occasion.index);
        self.due.extend(records);
    }

    /// Records directly follow the entry that causes them, so no statement lies between `index` and theirs.
    fn note_ends(&mut self, records: &[Vec<u8>], index: u64) {
        for record in records {
            let Some(Standing::Federation(federation)) = standing_in(record) else { continue };
            if federation.status == Status::Active {
                self.ended.remove(&federation.id);
            } else {
                self.ended.entry(federation.id).or_insert(index);
            }
        }
    }
}
