//! Execution of ordered entries: their effect on the registry, and the refusal of invalid ones.
//!
//! An operation that the registry refuses at execution changes nothing. An attestation has no effect if its
//! key was taken out of use or if it could not be found later. All of them are logged as refused, so that
//! they can't be ordered again and anyone who replays the log can judge them too.

use std::{cell::Cell, collections::BTreeSet, sync::Arc};

use jurat_council::{
    judge_attestation, judge_subjects,
    standing::{Earlier, Recorder, standing_in, standing_subject},
};
use jurat_crypto::Digest;
use jurat_log::UnixMillis;
use jurat_pbft::{Batch, RequestDigest, Sequence};
use jurat_trust::{
    CheckedOperation, KeyBytes, OrderedTime, Registry, RevocationNotice, RulesVersion, standing::Topic,
};

use super::Core;
use crate::LedgerError;
use crate::{CheckedEntry, Halt, Ledger, validation::Content};
use jurat_council::{CouncilHistory, OrderRefusal, judge_evidence};

/// Result of executing a batch's entries.
#[derive(Default)]
pub(super) struct Execution {
    /// Entries to log, in order.
    pub(super) logged: Vec<CheckedEntry>,
    /// Refused entries, by leaf hash as submitted, with the reasons.
    pub(super) refused: Vec<(Digest, OrderRefusal)>,
    /// Operations that the registry accepted.
    pub(super) operations: Vec<Arc<CheckedOperation>>,
    /// The leaf hash of each accepted operation, with the bytes of records of standing that it has cost.
    pub(super) records: Vec<(Digest, usize)>,
}

impl CheckedEntry {
    /// Checks whether this entry would take effect if it were ordered now. Only the actual order decides;
    /// this check saves clients from waiting, and [protects the node](Registry::check_before_ordering).
    pub fn judge(
        &self,
        registry: &Registry,
        history: &CouncilHistory,
        at: OrderedTime,
    ) -> Result<(), OrderRefusal> {
        match self.content() {
            Content::Attestation(key) => self.judge_attestation(registry, *key),
            Content::Operation(operation) => {
                let operation = judge_evidence(operation, history, Sequence(u64::MAX));
                Ok(registry.check_before_ordering(&operation, at)?)
            }
            Content::PrivateCommitment
            | Content::CouncilChange
            | Content::OrderedTime
            | Content::Derived
            | Content::Erased(_) => Ok(()),
        }
    }

    fn judge_attestation(&self, registry: &Registry, key: KeyBytes) -> Result<(), OrderRefusal> {
        judge_attestation(registry, key, || {
            self.check_findable().and_then(|()| judge_subjects(registry, self.terms()))
        })
    }

    /// Returns the keys that signed an attestation or an operation.
    pub fn signers(&self) -> impl Iterator<Item = KeyBytes> {
        let (attestor, operation) = match self.content() {
            Content::Attestation(key) => (Some(*key), None),
            Content::Operation(operation) => (None, Some(operation.signers())),
            _ => (None, None),
        };
        attestor.into_iter().chain(operation.into_iter().flatten())
    }

    /// Returns true if the entry takes the date back from this revocation of its signer.
    #[must_use]
    pub fn takes_date_back(&self, registry: &Registry, known: &RevocationNotice) -> bool {
        matches!(self.content(), Content::Operation(checked) if registry.takes_date_back(checked.operation(), known))
    }

    /// Returns true if the entry is a registry operation, which earlier entries may make valid.
    #[must_use]
    pub const fn is_operation(&self) -> bool {
        matches!(self.content(), Content::Operation(_))
    }
}

impl<L: Ledger> Core<L> {
    /// Removes the batch's entries from the pool, and returns those that are not in the log yet.
    pub(super) fn take_bodies(&mut self, batch: &Batch) -> Result<Vec<CheckedEntry>, Halt> {
        let mut taken = Vec::with_capacity(batch.requests.len());
        for RequestDigest(leaf) in &batch.requests {
            let waiting = self.pool.remove(leaf);
            self.forget_change(leaf);
            match waiting {
                // Logged entries never enter the pool, and entries reach the log only by leaving it here.
                Some(entry) => taken.push(entry),
                None if self.ledger.index_of(leaf)?.is_some() => self.counters.duplicate_entries += 1,
                None => return Err(Halt::MissingEntry(*leaf)),
            }
        }
        Ok(taken)
    }

    /// Gives the registry those revocations of the entries' signers that only the log has.
    fn recall_revocations(&mut self, entries: &[CheckedEntry]) {
        let signers = entries.iter().flat_map(CheckedEntry::signers);
        let unlisted: BTreeSet<_> = signers.filter(|key| self.registry.may_be_unlisted(key)).collect();
        for key in unlisted {
            match self.ledger.self_revocation(&key) {
                Ok(Some(notice)) => self.registry.recall(notice),
                Ok(None) => {}
                Err(error) => return self.halt(error),
            }
        }
    }

    /// Derives entries of standing from the registry and the log's last records. Halts if the log can't be read.
    fn standings(
        &mut self,
        derive: impl FnOnce(&mut Registry, Earlier<'_>) -> Vec<Vec<u8>>,
    ) -> Vec<CheckedEntry> {
        let failure = Cell::new(None);
        let entries = derive(&mut self.registry, &|topic| {
            if *topic == Topic::Start && self.start_record.is_some() {
                return self.start_record.clone();
            }
            let last = self.ledger.last_about(&standing_subject(topic));
            let last = last.map_err(|error| failure.set(Some(error))).ok()??;
            standing_in(&last.0)
        });
        if let Some(error) = failure.take() {
            self.halt(error);
        }
        entries.into_iter().map(CheckedEntry::derived).collect()
    }

    /// Checks that the ledger finds the records of standing once they have started. Otherwise they would start again.
    pub(super) fn require_records(&mut self) -> Result<(), LedgerError> {
        if self.registry.version() < RulesVersion::FIFTH || self.start_record.is_some() {
            return Ok(());
        }
        let start = self.ledger.last_about(&standing_subject(&Topic::Start))?;
        self.start_record = start.and_then(|entry| standing_in(&entry.0));
        if self.start_record.is_none() {
            return Err(LedgerError("this ledger can't find entries by subject, which rules 5 need".into()));
        }
        Ok(())
    }

    /// Advances the registry to the time of a batch, then applies the batch's entries in order.
    pub(super) fn fold(
        &mut self,
        sequence: Sequence,
        time: UnixMillis,
        entries: Vec<CheckedEntry>,
    ) -> Execution {
        let at = OrderedTime(time.0);
        // The replica's times never decrease.
        let _ = self.registry.advance(at);
        if self.ledger.finds_revocations() {
            self.recall_revocations(&entries);
        }
        let mut execution = Execution { logged: Vec::with_capacity(entries.len()), ..Execution::default() };

        // Indexes matter only in a batch that begins with its time.
        let (mut recorder, time_index) = (Recorder::default(), self.ledger.head().0.value());
        let epoch = self.history.council().epoch();
        if self.stamp.is_some_and(|last| last.epoch != epoch.0) {
            let roster = self.history.roster(epoch);
            let records = self
                .standings(|registry, earlier| recorder.after_change(registry, roster, time_index, earlier));
            execution.logged.extend(records);
        }

        // Anyone who replays the log must judge these entries at the same time.
        let mut needs_time = !execution.logged.is_empty();
        let mut standings: Vec<CheckedEntry> = Vec::new();
        let mut decisions = Vec::new();
        for entry in entries {
            let verdict = match entry.content() {
                Content::Attestation(key) => entry.judge_attestation(&self.registry, *key),
                Content::Operation(operation) => {
                    let operation = judge_evidence(operation, &self.history, sequence);
                    let occasion = self.registry.occasion(time_index + 1 + execution.logged.len() as u64);
                    self.apply_operation(&operation, at).map_err(OrderRefusal::Operation).map(|made| {
                        decisions.extend(made);
                        standings = self.standings(|registry, earlier| {
                            recorder.after_operation(registry, operation.operation(), occasion, earlier)
                        });
                        let written = standings.iter().map(|record| record.bytes().0.len()).sum();
                        let bytes = self.settle_cost(&operation.operation().act, written);
                        execution.operations.push(operation);
                        execution.records.push((*entry.leaf(), bytes));
                    })
                }
                Content::PrivateCommitment
                | Content::CouncilChange
                | Content::OrderedTime
                | Content::Derived => Ok(()),
                Content::Erased(tombstone) => {
                    needs_time |= tombstone.is_refused();
                    Ok(())
                }
            };
            needs_time |= entry.is_operation() || verdict.is_err();
            execution.logged.push(match verdict {
                Ok(()) => entry,
                Err(reason) => {
                    let is_operation = entry.is_operation();
                    self.counters.refused_operations += u64::from(is_operation);
                    self.counters.refused_attestations += u64::from(!is_operation);
                    execution.refused.push((*entry.leaf(), reason));
                    entry.into_refused()
                }
            });
            execution.logged.append(&mut standings);
        }
        execution.logged.append(&mut decisions);
        if self.ledger.finds_revocations() {
            self.registry.forget_unlisted();
        }
        self.registry.settle();
        self.counters.applied_operations += execution.operations.len() as u64;
        if needs_time {
            execution.logged.insert(0, CheckedEntry::ordered_time(sequence.0, time));
        }
        execution
    }
}
