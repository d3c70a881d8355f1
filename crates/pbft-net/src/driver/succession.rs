//! Keeps replaced keys from misleading a member that is behind, but has learnt of their replacement.
//!
//! The replica trusts its council until it has executed that council's last batch. By then, the replaced keys may be in
//! the hands of a faulty member.

use jurat_pbft::{EpochLink, Message, ReplicaId, Sequence, Signatures};

use super::{Driver, is_former};
use crate::{StopReason, cluster::extend_chain};

impl Driver {
    /// Returns true if the replica's council is known to have a successor.
    pub(super) fn is_epoch_over(&self) -> bool {
        self.known.last().epoch() > self.replica.council().epoch()
    }

    /// Returns true if the replica may act on a message: no signature of a replaced key counts in it.
    ///
    /// Even one such key beside f faulty members could complete a quorum for a batch that honest members once voted for,
    /// and that was never decided. A member that lacks a batch for this reason downloads a later snapshot.
    pub(super) fn admits(&mut self, from: ReplicaId, message: &Message) -> bool {
        let counts = |signer: ReplicaId| !is_former(&self.known, signer);
        let is_quorum = |signatures: &Signatures| {
            signatures.iter().filter(|(signer, _)| counts(*signer)).count() >= self.replica.council().quorum()
        };
        match message {
            Message::Status(_) | Message::FetchDecided(..) | Message::FetchBatch(..) | Message::Batch(..) => {
                true
            }
            Message::PrePrepare(vote, _) | Message::Vote(vote) => counts(vote.signer),
            Message::Checkpoint(checkpoint) => counts(checkpoint.signer),
            Message::Decided(_, proof) => is_quorum(&proof.commits),
            Message::Stable(certificate) => is_quorum(&certificate.signatures),
            // An epoch that is over needs no further view.
            Message::ViewChange(_) | Message::NewView(_) | Message::Complaint(..) => !self.is_epoch_over(),
            Message::Epoch(link) => self.learn(from, link),
        }
    }

    /// Returns true if the council that has certified the latest download is known to have ended since.
    pub(super) fn is_download_outdated(&self) -> bool {
        self.transfer.chain.as_ref().is_some_and(|chain| chain.last().epoch() < self.known.last().epoch())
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

    /// Stores the replacements that the journal has not reached, so that a restart does not trust their old keys again.
    pub(super) fn store_learnt_links(&mut self) {
        let epoch = self.known.last().epoch();
        if epoch > self.stored_epoch.max(self.chain.last().epoch()) {
            self.stored_epoch = epoch;
            self.writer.store_links(self.known.links_from(Sequence(0)).cloned().collect());
        }
    }

    /// Adds the replacements that an earlier start has stored to the known ones.
    pub(super) fn recall_learnt_links(&mut self) -> Result<(), StopReason> {
        let links = self.settings.directory.read_links()?;
        if links.is_none_or(|links| extend_chain(&mut self.known, &links).is_err()) {
            // The member then knows as much as one that was down, and its promises are whole.
            tracing::warn!(
                "the file of replacements is damaged: this node learns of them again from other members"
            );
        }
        Ok(())
    }

    /// Adds the councils whose epochs have begun here to the known ones.
    pub(super) fn learn_own_chain(&mut self) {
        if self.chain.last().epoch() > self.known.last().epoch() {
            self.known = self.chain.clone();
        }
    }
}
