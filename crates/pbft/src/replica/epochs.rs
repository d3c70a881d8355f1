//! Transition from one epoch to the next.
//!
//! The batch that changes the council is the last of its epoch. Nothing is executed after it until its
//! checkpoint is stable; the next sequence then begins with the new council in view 0. Batches that the old
//! council proposed or even committed after its last batch are void: nobody executed them, and their requests
//! wait again.

use alloc::vec::Vec;

use jurat_crypto::VerifyingKey;

use super::{Halt, Mode, NOBODY, Refusal, Replica};
use crate::{
    Change, CheckpointCertificate, Council, EpochLink, LinkError, Message, Recipient, Record, Sequence, View,
};

/// Maximum number of links that a replica stores beyond its current epoch. Further links are refused for now
/// and requested again later.
pub const MAX_LINKS_AHEAD: usize = 32;

/// The end of the epoch, after its last batch was executed here.
#[derive(Clone, Hash, Debug)]
pub(super) struct Ending {
    pub(super) sequence: Sequence,
    pub(super) change: Change,
    pub(super) next: Council,
}

/// The beginning and the end of this replica's epoch.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct EpochEnds {
    /// Link that began the epoch; `None` for the first epoch.
    pub(super) began_with: Option<EpochLink>,
    /// End of the epoch as executed here, until it is certified.
    pub(super) ending: Option<Ending>,
    /// Keys that join together with the one in a link, if that link makes a council of one grow.
    pub(super) companions: Vec<VerifyingKey>,
}

impl Replica {
    /// Records that the application made this sequence the last of the epoch.
    pub(super) fn note_ending(&mut self, sequence: Sequence, change: Change) {
        // No batch follows this one, so a link with a later end would never be reached and compared.
        if let Some(end) = self.closing_link().map(EpochLink::sequence).filter(|end| *end > sequence) {
            self.ready.halt = Some(Halt::EpochEnd(end));
        }
        match self.council.successor_with(&change, self.companions_in(&self.council, &change), sequence) {
            Ok(next) => self.epoch.ending = Some(Ending { sequence, change, next }),
            Err(error) => self.ready.halt = Some(Halt::Change(error)),
        }
    }

    /// Last sequence of the epoch, if it is known because it was executed here or certified by the others.
    pub(super) fn last_of_epoch(&self) -> Option<Sequence> {
        let executed = self.epoch.ending.as_ref().map(|ending| ending.sequence);
        executed.or_else(|| self.lag.links.first().map(|(link, _)| link.sequence()))
    }

    /// Ends the epoch with a verified certificate for a sequence that was executed here.
    pub(super) fn end_epoch(&mut self, certificate: CheckpointCertificate) {
        let checkpoint = certificate.checkpoint;
        match self.epoch.ending.clone() {
            Some(Ending { sequence, change, next })
                if sequence == checkpoint.sequence && checkpoint.next == Some(*next.digest()) =>
            {
                self.begin_epoch(EpochLink { change, certificate }, next);
            }
            // The journal of a replica that is not yet a member may come from a version that did not record
            // the end of the last executed epoch.
            None if self.is_following() => {
                if let Some((link, next)) = self.lag.links.first().cloned() {
                    self.begin_epoch(link, next);
                }
            }
            _ => self.ready.halt = Some(Halt::EpochEnd(checkpoint.sequence)),
        }
    }

    /// Leaves the epoch with a verified link and enters the next one, or leaves the council.
    pub(super) fn begin_epoch(&mut self, link: EpochLink, next: Council) {
        self.ready.records.push(Record::Epoch(link.clone()));
        if let Some(removed) = link.change.leaves()
            && removed != self.voter.id
            && !self.is_following()
        {
            // The removed member does not belong to the next council, so nobody else would inform it.
            self.send_sealed(Recipient::One(removed), Message::Epoch(link.clone()));
        }
        self.carry_term_over(link.change.renews().map(|(member, _)| member), &next);
        self.slots.clear();
        self.enter_epoch(link, next);
        if self.mode != Mode::Retired {
            self.requests.begin_view();
            self.next_proposal = self.delivered.next();
        }
        // The others may be waiting for this replica's status.
        self.next_status = self.now.elapsed;
    }

    /// Shared part of beginning an epoch and of replaying its beginning: everything except the slots.
    pub(super) fn enter_epoch(&mut self, link: EpochLink, next: Council) {
        let base = next.base();
        self.ready.links.push(link.clone());
        self.checkpoints.clear();
        self.states.clear();
        self.catch_up.confirmed.clear();
        self.view_changes.clear();
        self.early.clear();
        self.peers.welcomed.clear();
        self.peers.complainers.clear();
        self.progress.stop();
        if let Some(fetching) = &mut self.lag.fetching {
            fetching.forget_requests();
        }
        if self.lag.links.first().is_some_and(|(ahead, _)| ahead.sequence() <= base) {
            self.lag.links.remove(0);
        }
        if self.lag.ahead.as_ref().is_some_and(|ahead| ahead.sequence() <= base) {
            self.lag.ahead = None;
        }
        // A stand-in's seat may get the key of a request from before the disaster. The stand-in then follows again.
        let is_renewed = link.change.renews().is_some_and(|(member, _)| member == self.voter.id);
        if let Some(voter) = self.next_voter.take_if(|_| is_renewed) {
            self.voter = voter;
            self.voter.id = NOBODY;
            self.mode = Mode::Following;
        }
        let following = self.mode == Mode::Following;
        if following && let Some(id) = next.id_of(&self.voter.verifying_key()) {
            self.voter.id = id;
        }
        if !following && next.key(self.voter.id) != Some(&self.voter.verifying_key()) {
            self.epoch.ending = Some(Ending { sequence: base, change: link.change, next });
            self.stable = Some(link.certificate);
            self.mode = Mode::Retired;
            self.lag.fetching = None;
            return;
        }
        self.council = next;
        if self.council.contains(self.voter.id) {
            self.mode = Mode::Active;
            self.peers.begin_epoch(&self.council);
        }
        self.peers.accused.retain(|member| self.council.contains(*member));
        self.epoch.began_with = Some(link);
        self.view = View(0);
        self.new_view = None;
        self.stable = None;
        self.epoch.ending = None;
    }

    /// Returns the link that removed this replica from the council.
    pub(super) fn retired_with(&self) -> Option<EpochLink> {
        let ending = self.epoch.ending.as_ref().filter(|_| self.mode == Mode::Retired)?;
        Some(EpochLink { change: ending.change, certificate: self.stable.clone()? })
    }

    /// Returns the council after the last known link.
    pub(super) fn furthest_council(&self) -> &Council {
        self.lag.links.last().map_or(&self.council, |(_, council)| council)
    }

    /// Returns true if this replica needs links beyond `furthest`. A member needs them only up to the end of
    /// its own membership, which has not yet begun for a replica that is not yet a member.
    pub(super) fn goes_beyond(&self, furthest: &Council) -> bool {
        let key = self.voter.verifying_key();
        let begins = |council: &Council| council.id_of(&key).is_some();
        let is_to_begin = self.is_following() && !self.lag.links.iter().any(|(_, next)| begins(next));
        begins(furthest) || is_to_begin
    }

    pub(super) fn on_epoch(&mut self, link: EpochLink) {
        let furthest = self.furthest_council();
        // Links must arrive in order.
        if link.sequence() <= furthest.base() || !self.goes_beyond(furthest) {
            return self.refuse(Refusal::NotNeeded);
        }
        if self.lag.links.len() >= MAX_LINKS_AHEAD {
            return self.refuse(Refusal::Overflow);
        }
        let next = match self.verify_link(&link, furthest) {
            Ok(next) => next,
            // Before the last batch of a council of one has named the companions, honest members' links don't fit.
            Err(LinkError::Change(_) | LinkError::OtherCouncil(_)) if furthest.size() == 1 => {
                return self.refuse(Refusal::NotNeeded);
            }
            Err(_) => return self.refuse_certificate(link.certificate.signatures.len()),
        };
        self.add_link(link, next);
    }

    /// Stores the next verified link, and follows it if this replica has executed its last batch.
    pub(super) fn add_link(&mut self, link: EpochLink, next: Council) {
        let certificate = link.certificate.clone();
        // The council that ends here has signed that certificate, so it is outdated, or else false.
        self.lag.ahead = None;
        let relied_on = self.needs_confirmations().then(|| self.newest_council().epoch());
        self.lag.links.push((link, next));
        if self.needs_confirmations() && relied_on != Some(self.newest_council().epoch()) {
            self.forget_undelivered();
        }
        if self.lag.links.len() == 1 {
            // The others answer a status with their progress, without which this replica can't ask for the last batches.
            self.next_status = self.now.elapsed;
            self.progress.stop();
            let ends_elsewhere = self.last_of_epoch() != Some(certificate.sequence());
            if ends_elsewhere || certificate.sequence() <= self.low() {
                self.ready.halt = Some(Halt::EpochEnd(certificate.sequence()));
            } else if certificate.sequence() <= self.executed {
                self.adopt(certificate);
            }
        }
    }
}
