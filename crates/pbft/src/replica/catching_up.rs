//! Status messages, and help for members that are behind.
//!
//! Messages in flight are lost when a link breaks, and a member may be down for days. Nothing is
//! retransmitted blindly: members exchange their [`Status`], and each sends the messages that the other
//! lacks.

use alloc::vec::Vec;

use super::{Refusal, Replica, fetching::Fetching};
use crate::{
    Batch, CheckpointCertificate, CommitProof, Council, EpochLink, Message, Phase, Recipient, ReplicaId,
    Sequence, Status, slot::ProposalState,
};

/// Factor by which an idle replica sends its status less often.
const IDLE_FACTOR: u64 = 10;
/// Maximum number of slots whose votes are sent again in answer to one status.
const RESENT_SLOTS: usize = 16;

/// Progress of the others that this replica has not made yet.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Lag {
    /// Certificate for a state that this replica has not reached. It is by the current epoch's council, or by
    /// the one that `links` lead to.
    pub(super) ahead: Option<CheckpointCertificate>,
    /// Verified links from the current epoch on, each with its next council. Other members can add them up to
    /// [`MAX_LINKS_AHEAD`](super::MAX_LINKS_AHEAD).
    pub(super) links: Vec<(EpochLink, Council)>,
    /// Requests for decisions, while other members are ahead.
    pub(super) fetching: Option<Fetching>,
    /// Time that the application grants each answer at least, in milliseconds.
    pub(super) min_patience: u64,
    /// Value of `delivered` at the last status. It distinguishes a lasting delay from a momentary one.
    pub(super) delivered_at_status: Sequence,
    /// Number of status intervals without new decisions while others are ahead.
    pub(super) stalled: u32,
    /// Sequence of the state that the application was asked to fetch, and the time of the request.
    pub(super) target: Option<(Sequence, u64)>,
}

impl Replica {
    fn status(&self) -> Status {
        Status {
            epoch: self.council.epoch(),
            view: self.view,
            changing: self.is_changing_view(),
            executed: self.executed,
            stable: self.low(),
            council: self.config.bound_to(self.council.digest()),
        }
    }

    pub(super) fn on_connected(&mut self, peer: ReplicaId) {
        // The member that joins with the next epoch may connect before the epoch begins.
        if peer == self.voter.id {
            return;
        }
        self.peers.connected.insert(peer);
        // A new link may replace one whose end was not noticed, to a member that has restarted.
        self.peers.complainers.remove(&peer);
        self.peers.next_repeat.remove(&peer);
        let status = Message::Status(self.status());
        self.send(Recipient::One(peer), status);
    }

    pub(super) fn on_disconnected(&mut self, peer: ReplicaId) {
        self.peers.connected.remove(&peer);
        self.peers.complainers.remove(&peer);
        self.ask_others_instead_of(peer);
    }

    pub(super) fn tell_status(&mut self) {
        if self.now.elapsed < self.next_status {
            return;
        }
        let busy = self.is_changing_view()
            || self.is_ending_epoch()
            || self.is_epoch_over()
            || !self.requests.is_empty()
            || self.members_ahead().next().is_some()
            || self.slots.range(self.delivered.next()..).next().is_some();
        let factor = if busy { 1 } else { IDLE_FACTOR };
        self.next_status = self.now.elapsed + (self.config.status_interval * factor).max(1);
        if self.is_retired() {
            return;
        }
        let status = Message::Status(self.status());
        self.send(Recipient::All, status);
        self.repeat_complaint();
        self.ask_again();
        if self.delivered == self.lag.delivered_at_status {
            self.fetch_decisions();
        }
        self.watch_stall();
        self.lag.delivered_at_status = self.delivered;
    }

    pub(super) fn on_status(&mut self, from: ReplicaId, status: Status) {
        let epoch = self.council.epoch();
        if let Some(link) = self.retired_with() {
            if status.epoch == epoch && status.stable < link.sequence() && !self.was_just_helped(from) {
                self.answer(from, Message::Epoch(link));
                self.answer(from, Message::Status(self.status()));
            }
            return;
        }
        if status.epoch == epoch && status.council != self.config.bound_to(self.council.digest()) {
            return self.refuse(Refusal::OtherCouncil);
        }
        let earlier = self.peers.statuses.get(&from).copied();
        self.peers.statuses.insert(from, status);
        self.catch_up_with(&status);
        let stands_still = earlier.is_some_and(|e| (e.view, e.executed) == (status.view, status.executed));
        // Copying decisions brings a member no closer to a view that it lacks.
        let lacks_view = status.view < self.view || (status.view == self.view && status.changing);
        let is_stuck = stands_still || (lacks_view && earlier.is_some_and(|e| e.view == status.view));
        if !is_stuck && let Some(next) = self.peers.next_repeat.get_mut(&from) {
            *next = self.now.elapsed.saturating_add(self.config.view_change_timeout / 2);
        }
        // A member that has just entered this epoch missed the earlier messages. It receives them once.
        let arrives = status.epoch == epoch && self.peers.welcomed.insert(from);
        if self.was_just_helped(from) && !arrives {
            return;
        }
        if status.epoch < epoch {
            let link =
                self.epoch.began_with.clone().filter(|_| status.epoch.0.checked_add(1) == Some(epoch.0));
            if let Some(link) = link {
                self.answer(from, Message::Epoch(link));
            }
            // Earlier links are sent together with the decisions that the member requests.
            if let Some(certificate) = self.stable.clone() {
                self.answer(from, Message::Stable(certificate));
            }
            if !self.council.contains(from) {
                // Only members of the council receive regular statuses.
                self.answer(from, Message::Status(self.status()));
            }
            return;
        }
        if status.epoch > epoch {
            return;
        }
        if self.is_epoch_over() {
            return self.pass_links_on(from);
        }
        if status.stable < self.low()
            && let Some(certificate) = self.stable.clone()
        {
            self.answer(from, Message::Stable(certificate));
        }
        if stands_still {
            self.resend_checkpoints(from, status.stable);
        }

        // A large message is probably still under way, and a copy would delay the next one. So it is repeated only on a
        // new link or to a member that has stood still for half a timeout, and then once a timeout.
        let may_repeat = self.peers.next_repeat.get(&from).is_none_or(|next| *next <= self.now.elapsed);
        let sent = self.ready.sealed.len();
        if may_repeat && lacks_view {
            self.help_with_view(from);
        }
        // A member that is further behind fetches decisions, and needs its line for them.
        let lacks_votes = stands_still && self.executed <= status.executed.plus(self.config.max_in_flight);
        if (lacks_votes || arrives) && self.is_active() && status.view == self.view && !status.changing {
            self.resend_votes(from, status.executed, may_repeat);
        }
        if may_repeat && self.ready.sealed.len() > sent {
            self.peers
                .next_repeat
                .insert(from, self.now.elapsed.saturating_add(self.config.view_change_timeout));
        }
    }

    /// Sends a message that a member requested or lacks, unless it has received too much recently. Requests
    /// are small, but answers may be large.
    pub(super) fn answer(&mut self, to: ReplicaId, message: Message) {
        if !self.peers.answers.use_up(to, self.now.elapsed, message.weight()) {
            self.refuse(Refusal::Overflow);
        } else if message.is_promise() {
            self.send_sealed(Recipient::One(to), message);
        } else {
            self.send(Recipient::One(to), message);
        }
    }

    /// Returns true if a member asks again too soon, and counts that. Otherwise records the time.
    fn was_just_helped(&mut self, member: ReplicaId) -> bool {
        let now = self.now.elapsed;
        let soon =
            self.peers.helped.get(&member).is_some_and(|at| now < at + self.config.status_interval / 2);
        if soon {
            self.refuse(Refusal::Overflow);
        } else {
            self.peers.helped.insert(member, now);
        }
        soon
    }

    /// Sends a member this replica's Checkpoints above `stable` again. Only the latest extra one is worth that.
    fn resend_checkpoints(&mut self, to: ReplicaId, stable: Sequence) {
        let own: Vec<_> = self
            .checkpoints
            .range(stable.next()..)
            .filter(|(sequence, _)| **sequence >= self.executed || self.is_regular(**sequence))
            .filter_map(|(_, members)| members.get(&self.voter.id).cloned())
            .collect();
        for checkpoint in own {
            self.answer(to, Message::Checkpoint(checkpoint));
        }
    }

    fn catch_up_with(&mut self, status: &Status) {
        if status.executed > self.delivered {
            // An idle replica that learns that it is behind checks again soon.
            self.next_status = self.next_status.min(self.now.elapsed + self.config.status_interval);
        }
        // If the replica is far behind, for example after a restart, it does not wait for the next status.
        if self.lag.fetching.is_none() && status.executed > self.delivered.plus(self.config.max_in_flight) {
            self.fetch_decisions();
        }
    }

    fn help_with_view(&mut self, to: ReplicaId) {
        let message = if self.is_active() {
            self.new_view.clone().map(Message::NewView)
        } else {
            self.view_changes.get(&self.voter.id).map(|call| Message::ViewChange(call.change.clone()))
        };
        if let Some(message) = message {
            self.answer(to, message);
        }
    }

    /// Sends this replica's votes in the current view for the slots after `executed` again.
    fn resend_votes(&mut self, to: ReplicaId, executed: Sequence, with_proposals: bool) {
        let mut messages = Vec::new();
        for slot in self.slots.range(executed.next()..).map(|(_, slot)| slot).take(RESENT_SLOTS) {
            if with_proposals
                && let Some(proposal) = &slot.proposal
                && proposal.vote.signer == self.voter.id
                && proposal.state == ProposalState::Accepted
                && let Some(batch) = slot.accepted_batch()
            {
                messages.push(Message::PrePrepare(proposal.vote.clone(), batch.clone()));
            }
            let votes = [Phase::Prepare, Phase::Commit].map(|phase| slot.vote_of(phase, self.voter.id));
            messages.extend(votes.into_iter().flatten().cloned().map(Message::Vote));
        }
        for message in messages {
            self.answer(to, message);
        }
    }

    pub(super) fn on_decided(&mut self, batch: Batch, proof: CommitProof) {
        if let Some(proven) = self.prove_decision(batch, proof) {
            self.on_proven(proven, &[]);
        }
    }
}
