//! Keeps replaced keys from misleading a member that is behind, but has learnt of their replacement.
//!
//! The replica trusts its council until it has executed that council's last batch. By then, the replaced keys may be in
//! the hands of a faulty member.

use jurat_pbft::{EpochLink, Message, ReplicaId};

use super::Driver;

impl Driver {
    /// Returns true if the replica's council is known to have a successor.
    pub(super) fn is_epoch_over(&self) -> bool {
        self.known.last().epoch() > self.replica.council().epoch()
    }

    /// Returns true if replaced keys and f faulty members make up a quorum of the replica's council. Only a later
    /// council's snapshot can then be trusted.
    pub(super) fn is_council_forgeable(&self) -> bool {
        let council = self.replica.council();
        let replaced = council.members().filter(|id| !self.known.last().contains(*id)).count();
        self.is_epoch_over() && replaced + council.max_faulty() >= council.quorum()
    }

    /// Returns true if the replica may act on a message.
    pub(super) fn admits(&mut self, from: ReplicaId, message: &Message) -> bool {
        match message {
            Message::Status(_) | Message::FetchDecided(..) | Message::FetchBatch(..) => true,
            Message::Epoch(link) => self.learn(from, link),
            Message::Decided(..) | Message::Batch(..) | Message::Checkpoint(_) | Message::Stable(_) => {
                !self.is_council_forgeable()
            }
            // Nothing is left to decide, and this member's own vote could complete a forged quorum.
            Message::PrePrepare(..)
            | Message::Vote(_)
            | Message::ViewChange(_)
            | Message::NewView(_)
            | Message::Complaint(..) => !self.is_epoch_over(),
        }
    }

    /// Adds a link to the known ones if it is the next. Returns true if it is among them.
    fn learn(&mut self, from: ReplicaId, link: &EpochLink) -> bool {
        let is_new = link.sequence() > self.known.last().base();
        if is_new && !self.is_penalised(from) && self.known.push(link.clone()).is_err() {
            self.penalise(from);
        }
        let known = self.known.links_from(link.sequence()).next();
        known.is_some_and(|known| known.certificate.checkpoint == link.certificate.checkpoint)
    }

    /// Adds the councils whose epochs have begun here to the known ones.
    pub(super) fn learn_own_chain(&mut self) {
        if self.chain.last().epoch() > self.known.last().epoch() {
            self.known = self.chain.clone();
        }
    }
}
