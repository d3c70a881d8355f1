//! A member whose journal is lost or old: how it notices that, stops voting, and votes again.
//!
//! `docs/internals/membership.md`, "Rejoining" and "Disasters", argues why these steps are safe.

use alloc::vec;

use jurat_crypto::{Digest, SigningKey};

use super::{Mode, NOBODY, Replica, ViewChangeReason};
use crate::{
    Checkpoint, CheckpointCertificate, Epoch, Now, Phase, Record, Signed, StateDigest, Statement as _, View,
    Vote,
    statement::{Voter, body_in},
};

/// # Guarding against a lost journal
///
/// See [the guards](crate#guards) for when and how to call these.
impl Replica {
    /// Casts no new votes until [`release_votes`](Self::release_votes). Proven decisions are still executed.
    pub fn hold_votes(&mut self) {
        self.is_held = !self.is_following() && !self.is_retired() && self.council.size() > 1;
    }

    /// Returns true while votes are [held](Self::hold_votes).
    #[must_use]
    pub const fn holds_votes(&self) -> bool {
        self.is_held
    }

    /// Votes again, beginning with the proposals that have arrived meanwhile.
    pub fn release_votes(&mut self, now: Now) {
        self.begin_step(now);
        self.is_held = false;
        // The others answer a status with the calls and views that were ignored.
        self.next_status = self.next_status.min(self.now.elapsed + self.config.status_interval);
        for (from, messages) in core::mem::take(&mut self.early) {
            for message in messages {
                self.on_message(from, message);
            }
        }
        self.end_step();
    }

    /// Returns true if this replica's key signed a vote, in the council with this epoch and digest, that the journal
    /// should have and lacks. That never holds for a complete journal, since a vote is journaled before it is sent.
    #[must_use]
    pub fn has_forgotten(&self, epoch: Epoch, council: &Digest, vote: &Signed<Vote>) -> bool {
        let here = (self.council.epoch(), self.view);
        let there = (epoch, vote.statement.view);
        if self.is_retired() || there < here || (there == here && self.may_have_cast(&vote.statement)) {
            return false;
        }

        let body = body_in(epoch, council, vote.signer, &vote.statement);
        let key = self.voter.verifying_key();
        vote.statement.domain().verify(&key, self.council.network(), &body, &vote.signature).is_ok()
    }

    /// Returns true if a vote of the current view agrees with its slot, or if a checkpoint has replaced the slot.
    fn may_have_cast(&self, vote: &Vote) -> bool {
        if vote.sequence <= self.low() {
            return true;
        }
        let Some(slot) = self.slots.get(&vote.sequence) else { return false };
        let known = if vote.phase == Phase::Commit {
            slot.prepared.as_ref().map(|prepared| (prepared.view, prepared.batch))
        } else {
            slot.proposal
                .as_ref()
                .map(|proposal| (proposal.vote.statement.view, proposal.vote.statement.batch))
        };
        known == Some((vote.view, vote.batch))
    }

    /// Gives up the voting key with all its promises, and [follows](Self::follow) until a council has `key`.
    pub fn stand_down(&mut self, key: SigningKey) {
        self.voter = Voter::new(NOBODY, key);
        self.next_voter = None;
        self.mode = Mode::Following;
        self.is_held = false;

        self.view = View(0);
        self.new_view = None;
        self.view_changes.clear();
        self.early.clear();
        self.progress.complaint = None;
        self.peers.complainers.clear();

        let decided =
            core::mem::take(&mut self.slots).into_iter().filter(|(_, slot)| slot.deliverable().is_some());
        self.slots = decided.filter_map(|(sequence, slot)| Some((sequence, slot.into_decision()?))).collect();
        self.stable = None;
        self.lag.ahead = None;
        self.sign_ending();
    }

    /// Makes a follower vote with a member's key whose journal is lost, from `view` on. It returns to its own key once
    /// the seat gets a new one.
    ///
    /// This is safe only if `view` is above those of all members that have their journals, and if no quorum can form
    /// without all of them.
    pub fn stand_in(&mut self, now: Now, key: SigningKey, view: View) {
        let Some(id) = self.council.id_of(&key.verifying_key()).filter(|_| self.is_following()) else {
            return;
        };
        self.begin_step(now);
        self.voter.id = id;
        self.next_voter = Some(core::mem::replace(&mut self.voter, Voter::new(id, key)));
        self.sign_ending();
        self.call_for(view, ViewChangeReason::Joined);
        self.end_step();
    }

    /// Restores the own key of a replica that [stands in](Self::stand_in), after a restart.
    pub fn expect_key(&mut self, key: SigningKey) {
        self.next_voter = Some(Voter::new(self.voter.id, key));
    }

    /// Forgets all Checkpoints. If the epoch is ending, signs its last one again with the present key.
    fn sign_ending(&mut self) {
        self.checkpoints.clear();
        self.states.retain(|_, state| state.next.is_some());
        if let Some(ending) = &self.epoch.ending
            && let Some(state) = self.states.get(&ending.sequence)
        {
            let signed = self.voter.sign(&self.council, *state);
            self.ready.records.push(Record::Checkpoint(signed.clone(), Some(ending.change)));
            self.checkpoints.entry(ending.sequence).or_default().insert(self.voter.id, signed);
        }
    }

    /// Makes the executed state stable in a council of one, whose application was restored beyond its journal.
    pub fn stabilise_alone(&mut self, state: StateDigest) {
        if self.council.size() == 1 && self.is_active() && self.executed > self.low() {
            let checkpoint = Checkpoint { sequence: self.executed, state, next: None };
            let signatures = vec![(self.voter.id, self.voter.sign(&self.council, checkpoint).signature)];
            self.make_stable(CheckpointCertificate { checkpoint, signatures });
        }
    }
}
