//! Recovery after a crash, which restores every promise that the replica made.

use alloc::vec::Vec;

use jurat_crypto::{SigningKey, VerifyingKey};

use super::{Halt, Mode, NOBODY, NotAMember, Ready, Replica, view_changing::Call};
use crate::{
    BatchTime, Config, Council, Phase, Record, Sequence, Vote,
    slot::{Proposal, ProposalState},
    statement::Voter,
    view_change::StartingPoint,
};

/// The application's durable progress, which is stored separately from the journal.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Executed {
    /// Last executed sequence; 0 if there is none.
    pub sequence: Sequence,
    /// Time at which this sequence counts as ordered, from its [`Decision`](crate::Decision).
    pub time: BatchTime,
}

/// # Restarting and joining
impl Replica {
    /// Restores a member from the progress of its application and from all records of its journal, in order.
    /// Records of batches that were already executed are harmless.
    ///
    /// `council` is the latest one that the application knows to have begun; the journal may begin in an
    /// earlier epoch and end in a later one. The first [`Ready`] contains the first decision that the
    /// application lacks, and the others follow as they are executed. Bodies of requests that still wait must
    /// be passed in again with [`Input::Requests`](crate::Input::Requests).
    ///
    /// A joining member can be created in the same way, after its [`EpochChain`](crate::EpochChain) up to its
    /// first council was verified and a certified state of that epoch was installed. Its journal then
    /// contains the [`Record::Epoch`] of the last link, and the [`Record::Stable`] of the state's certificate
    /// unless the link already has that certificate. Never do this for a member that lost its journal: it has
    /// already voted.
    pub fn recover(
        config: Config,
        council: Council,
        key: SigningKey,
        executed: Executed,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<Self, NotAMember> {
        Ok(Self::new(config, council, key)?.resume(executed, records))
    }

    /// Like [`recover`](Self::recover), but `key` need not belong to a member of `council` yet. Until the
    /// links lead to a council with this key, the replica executes proven decisions without voting. If the
    /// other members keep all decisions, a new member can join from the first council with an empty state and
    /// an empty journal.
    ///
    /// The replica does not request states ([`Ready::transfer`]) before it is a member.
    pub fn follow(
        config: Config,
        council: Council,
        key: SigningKey,
        executed: Executed,
        records: impl IntoIterator<Item = Record>,
    ) -> Self {
        Self::follow_with(config, council, key, executed, records, Vec::new())
    }

    /// Like [`follow`](Self::follow), with the [companions](Self::set_companions) that the application has stored.
    pub fn follow_with(
        config: Config,
        council: Council,
        key: SigningKey,
        executed: Executed,
        records: impl IntoIterator<Item = Record>,
        companions: Vec<VerifyingKey>,
    ) -> Self {
        let (id, mode) = match council.id_of(&key.verifying_key()) {
            Some(id) => (id, Mode::Active),
            None => (NOBODY, Mode::Following),
        };
        let mut replica = Self::with_voter(config, council, Voter::new(id, key), mode);
        replica.set_companions(companions);
        replica.resume(executed, records)
    }

    fn resume(mut self, executed: Executed, records: impl IntoIterator<Item = Record>) -> Self {
        self.delivered = executed.sequence;
        self.executed = executed.sequence;
        self.delivered_time = executed.time;
        self.next_proposal = executed.sequence.max(self.council.base()).next();
        let mut records: Vec<Record> = records.into_iter().collect();
        if self.council.base() > Sequence(0) {
            self.skip_to_epoch(&mut records);
        }
        for record in records {
            self.restore(record);
        }
        // Restored records are already in the journal, and their messages were sent or will be requested.
        let Ready { links, halt, .. } = core::mem::take(&mut self.ready);
        self.ready = Ready { links, halt, ..Ready::default() };
        self.deliver_restored();
        // A single member is its own quorum, and no other call will arrive.
        self.check_view_changes();
        self
    }

    /// Removes the promises of earlier epochs, which are no longer binding. Only their decisions that the
    /// application lacks are still needed. If the link that began this epoch is missing, nothing was promised
    /// in it.
    fn skip_to_epoch(&mut self, records: &mut Vec<Record>) {
        let base = self.council.base();
        let begins = |record: &Record| matches!(record, Record::Epoch(link) if link.sequence() == base);
        let promises = match records.iter().rposition(begins) {
            Some(place) => records.split_off(place + 1),
            None => Vec::new(),
        };
        if let Some(Record::Epoch(link)) = records.pop_if(|record| begins(record)) {
            self.ready.links.push(link.clone());
            self.epoch.began_with = Some(link);
        }
        records.retain(|record| matches!(record, Record::Decided(..)));
        records.extend(promises);
    }

    fn restore(&mut self, record: Record) {
        // Any promises in a follower's journal are those of an earlier key.
        let is_fact =
            matches!(record, Record::Decided(..) | Record::Epoch(_) | Record::Checkpoint(_, Some(_)));
        if self.is_following() && !is_fact {
            return;
        }
        match record {
            Record::Accepted(vote, batch) => {
                let Vote { view, sequence, batch: digest, .. } = vote.statement;
                if sequence <= self.low() {
                    return;
                }
                self.slots.entry(sequence).or_default().add_batch(digest, batch);
                if view != self.view {
                    return;
                }
                let own = vote.signer == self.voter.id;
                let statement = vote.statement;
                let slot = self.slots.entry(sequence).or_default();
                let inherited = slot.proposal.as_ref().is_some_and(|proposal| proposal.inherited);
                let (since, state) = (self.now.elapsed, ProposalState::Accepted);
                slot.proposal = Some(Proposal { vote, inherited, since, state });
                self.next_proposal = self.next_proposal.max(sequence.next());
                if !own {
                    let _own = self.sign_and_count(Vote { phase: Phase::Prepare, ..statement });
                }
            }
            Record::Batch(sequence, batch) => {
                self.slots.entry(sequence).or_default().add_batch(batch.digest(), batch);
            }
            Record::Prepared(certificate) => {
                let (view, sequence, batch) = (certificate.view, certificate.sequence, certificate.batch);
                if sequence <= self.low() {
                    return;
                }
                self.slots.entry(sequence).or_default().prepared = Some(certificate);
                if view == self.view {
                    let _own = self.sign_and_count(Vote { phase: Phase::Commit, view, sequence, batch });
                }
            }
            Record::Decided(batch, proof) => {
                if proof.sequence > self.low() || proof.sequence > self.executed {
                    let slot = self.slots.entry(proof.sequence).or_default();
                    slot.add_batch(proof.batch, batch);
                    slot.decided = Some(proof);
                }
            }
            Record::Checkpoint(checkpoint, change) => {
                let sequence = checkpoint.statement.sequence;
                if sequence <= self.low() {
                    return;
                }
                if let Some(change) = change {
                    self.note_ending(sequence, change);
                }
                self.states.insert(sequence, checkpoint.statement);
                self.checkpoints.entry(sequence).or_default().insert(self.voter.id, checkpoint);
            }
            Record::Epoch(link) => match self.verify_link(&link, &self.council) {
                Ok(next) => {
                    // Decisions that the application has lost must be executed again.
                    let lost = core::mem::take(&mut self.slots).into_iter();
                    let lost = lost.filter(|(sequence, _)| *sequence > self.executed);
                    self.slots =
                        lost.filter_map(|(sequence, slot)| Some((sequence, slot.into_decision()?))).collect();
                    self.enter_epoch(link, next);
                    self.next_proposal = self.delivered.max(self.low()).next();
                }
                Err(error) => self.ready.halt = Some(Halt::Journal(error)),
            },
            Record::Stable(certificate) => {
                if certificate.sequence() > self.low() {
                    let (sequence, delivered) = (certificate.sequence(), self.delivered);
                    self.stable = Some(certificate);
                    // Decisions below the checkpoint that the application has lost must be executed again.
                    self.slots.retain(|slot, _| *slot > sequence || *slot > delivered);
                    self.states.retain(|checkpoint, _| *checkpoint > sequence);
                    self.checkpoints.retain(|checkpoint, _| *checkpoint > sequence);
                }
            }
            Record::ViewChange(change) => {
                self.view = change.statement.view;
                self.mode = Mode::Changing { deadline: None };
                self.view_changes.insert(self.voter.id, Call::own(change));
            }
            Record::NewView(new_view) => {
                let start = StartingPoint::compute(&self.council, &new_view.statement.view_changes);
                self.enter(new_view, StartingPoint { stable: None, ..start });
            }
        }
    }

    /// Delivers decisions that the journal contains and the application has not executed. Their bodies were
    /// journaled earlier, so none is missing.
    fn deliver_restored(&mut self) {
        self.deliver();
        self.ready.records.retain(|record| !matches!(record, Record::Decided(..)));
    }

    /// Returns the records with which a compacted journal must begin: this replica's promises that are not
    /// yet covered by a stable checkpoint. The caller must put decisions that the application has not stored
    /// durably in front of them.
    #[must_use]
    pub fn live_records(&self) -> Vec<Record> {
        let mut records = Vec::new();
        records.extend(self.epoch.began_with.clone().map(Record::Epoch));
        if let Some(link) = self.retired_with() {
            records.push(Record::Epoch(link));
            return records;
        }
        records.extend(self.stable.clone().map(Record::Stable));
        for sequence in self.states.keys() {
            let own = self.checkpoints.get(sequence).and_then(|members| members.get(&self.voter.id));
            let change = self.epoch.ending.as_ref().filter(|ending| ending.sequence == *sequence);
            let change = change.map(|ending| ending.change);
            records.extend(own.map(|checkpoint| Record::Checkpoint(checkpoint.clone(), change)));
        }
        records.extend(self.new_view.clone().map(Record::NewView));
        for (sequence, slot) in &self.slots {
            if let Some(proposal) = &slot.proposal
                && let Some(batch) = slot.accepted_batch()
            {
                records.push(Record::Accepted(proposal.vote.clone(), batch.clone()));
            }
            if let Some(certificate) = &slot.prepared {
                let batch = slot.batch(&certificate.batch).cloned();
                records.extend(batch.map(|batch| Record::Batch(*sequence, batch)));
                records.push(Record::Prepared(certificate.clone()));
            }
            // Recovery delivers the decisions in this journal, so their bodies must be held. A decision that
            // still waits for bodies is learned from the others again.
            if *sequence <= self.delivered
                && let Some((batch, proof)) = slot.decided_batch()
            {
                records.push(Record::Decided(batch.clone(), proof.clone()));
            }
        }
        if self.is_changing_view() {
            let call = self.view_changes.get(&self.voter.id);
            records.extend(call.map(|call| Record::ViewChange(call.change.clone())));
        }
        records
    }
}
