//! The roll call: over each new link, a member asks for its own latest votes. One that its journal lacks proves that
//! the journal is an old one.
//!
//! After a start, the member signs nothing new until a quorum has answered. Only its own signature convinces it, so
//! no other member can make it give up its key.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_pbft::{Epoch, Message, Phase, Recipient, ReplicaId, Sequence, Signed, Status, Vote};
use serde::{Deserialize, Serialize};

use super::Core;
use crate::{Frame, Ledger};

/// Number of stored decisions that are searched for a Commit of the asking member.
const SEARCHED: u64 = 32;

/// A frame of the roll call.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "a frame lives only until it is encoded or handled")]
pub enum RollCall {
    /// The question of a member that has executed this sequence.
    Question(Sequence),
    /// The answer to a question.
    Answer {
        /// False while the sender is rejoining itself.
        has_journal: bool,
        /// The latest vote that arrived from the receiver, and one from a stored decision. Each comes with the epoch
        /// and the digest of its council, which the receiver may have forgotten too.
        votes: [Option<(Epoch, Digest, Signed<Vote>)>; 2],
    },
}

/// The state of the roll call.
#[derive(Debug, Default)]
pub(crate) struct Roll {
    /// A random value of this run, for a new voting key. Without one the member only answers.
    pub(crate) entropy: Option<Digest>,
    /// The members that have answered over their present links, and whether they have their journals.
    pub(super) answers: BTreeMap<ReplicaId, bool>,
    /// The members that have announced a rejoin since they last had a journal, and whether they stand in.
    pub(super) rejoining: BTreeMap<ReplicaId, bool>,
    /// The latest vote from each member. It is not verified, since it only goes back to its sender.
    latest: BTreeMap<ReplicaId, Signed<Vote>>,
}

impl Roll {
    /// Remembers a message if it is its sender's latest vote.
    pub(super) fn hear(&mut self, from: ReplicaId, message: &Message) {
        let (Message::PrePrepare(vote, _) | Message::Vote(vote)) = message else { return };
        let rank = |vote: &Signed<Vote>| (vote.statement.sequence, vote.statement.view, vote.statement.phase);
        if self.latest.get(&from).is_none_or(|latest| rank(latest) < rank(vote)) {
            self.latest.insert(from, vote.clone());
        }
    }
}

impl<L: Ledger> Core<L> {
    /// Returns false if another member is known to have no vote: it is rejoining, or has not reached its first epoch.
    pub fn has_vote(&self, id: ReplicaId) -> bool {
        let joined = self.history.seat(id).map(|seat| seat.joined);
        // A removed replica keeps the statuses from before its removal.
        let has_arrived = self.replica.is_retired()
            || self.replica.status_of(id).is_none_or(|status| Some(status.epoch) >= joined);
        has_arrived && self.roll.rejoining.get(&id).or(self.roll.answers.get(&id)) != Some(&false)
    }

    /// Returns true if this member and the connected ones with a vote form a quorum.
    pub(super) fn has_quorum(&self) -> bool {
        let council = self.replica.council();
        let voters = council.members().filter(|id| self.replica.is_connected(*id) && self.has_vote(*id));
        self.replica.has_quorum() && voters.count() + 1 >= council.quorum()
    }

    /// Returns true if a member has a vote, and has answered over its present link.
    pub(super) fn is_known_voter(&self, id: ReplicaId) -> bool {
        self.replica.is_connected(id) && self.roll.answers.contains_key(&id) && self.has_vote(id)
    }

    /// Returns the status of a connected member that has its journal.
    pub(super) fn survivor(&self, id: ReplicaId) -> Option<&Status> {
        let is_here = self.replica.is_connected(id) && self.roll.answers.get(&id) == Some(&true);
        self.replica.status_of(id).filter(|_| is_here)
    }

    /// Asks a member whose link has come up.
    pub(super) fn call_roll(&mut self, member: ReplicaId) {
        self.roll.answers.remove(&member);
        self.roll.rejoining.entry(member).and_modify(|stands_in| *stands_in = false);
        self.ask_for_votes(member);
    }

    /// Asks again where an answer was lost or may change: a member rejoins, or this one waits for survivors.
    pub(super) fn repeat_roll_call(&mut self) {
        for member in self.replica.council().members() {
            let is_due = self.roll.answers.get(&member) != Some(&true)
                || self.roll.rejoining.contains_key(&member)
                || self.awaits_survivors();
            if is_due && self.replica.is_connected(member) {
                self.ask_for_votes(member);
            }
        }
        self.release_if_answered();
    }

    fn ask_for_votes(&mut self, member: ReplicaId) {
        if self.roll.entropy.is_none() {
            return;
        }
        let question = RollCall::Question(self.replica.executed());
        self.effects.frames.push((Recipient::One(member), Frame::RollCall(question)));
    }

    pub(super) fn on_roll_call(&mut self, from: ReplicaId, call: RollCall) {
        let now = self.now.elapsed;
        if !self.allowance(from).may_call_roll(now) {
            self.counters.refused_fetches += 1;
            return;
        }

        match call {
            RollCall::Question(executed) => self.answer_roll_call(from, executed),
            RollCall::Answer { has_journal, votes } => {
                let mut votes = votes.iter().flatten();
                if !self.is_rejoining_with_old_key()
                    && votes.any(|(epoch, council, vote)| self.replica.has_forgotten(*epoch, council, vote))
                {
                    self.give_up_key();
                }
                self.roll.answers.insert(from, has_journal);
                if has_journal {
                    self.roll.rejoining.remove(&from);
                }
                self.release_if_answered();
            }
        }
    }

    fn answer_roll_call(&mut self, member: ReplicaId, executed: Sequence) {
        let stored = self.stored_commit(member, executed);
        let votes = [self.roll.latest.get(&member).cloned(), stored].map(|vote| {
            let council = self.history.chain().council_at(vote.as_ref()?.statement.sequence);
            Some((council.epoch(), *council.digest(), vote?))
        });
        let answer = RollCall::Answer { has_journal: !self.is_rejoining(), votes };
        self.effects.frames.push((Recipient::One(member), Frame::RollCall(answer)));
    }

    /// Returns a member's last Commit in the decisions that follow a sequence. These outlast a restart of this node.
    fn stored_commit(&mut self, member: ReplicaId, after: Sequence) -> Option<Signed<Vote>> {
        let now = self.now.elapsed;
        let last = after.plus(SEARCHED).min(self.replica.executed());
        for sequence in (after.next().0..=last.0).rev().map(Sequence) {
            let (batch, proof) = self.executed_at(sequence).ok()??;
            if let Some((_, signature)) = proof.commits.iter().find(|(signer, _)| *signer == member) {
                let statement = Vote { phase: Phase::Commit, view: proof.view, sequence, batch: proof.batch };
                return Some(Signed { signer: member, statement, signature: *signature });
            }
            if !self.allowance(member).may_look_up(batch.requests.len() as u64, 0, now) {
                self.counters.refused_fetches += 1;
                break;
            }
        }
        None
    }

    fn release_if_answered(&mut self) {
        let council = self.replica.council();
        let answered = self.roll.answers.keys().filter(|member| council.contains(**member)).count();
        if self.replica.holds_votes() && answered + 1 >= council.quorum() {
            self.replica.release_votes(self.now);
            self.apply_output();
        }
    }
}
