//! State transfer: if missing decisions are no longer available, the application fetches a certified state
//! instead (section 5.3 of the TOCS paper, "State transfer").
//!
//! The replica only names the state and continues from it. The application decides how to fetch it, from how
//! many members and with which method of resuming: any data that matches the certified digest is correct,
//! whatever its source.

use alloc::vec::Vec;

use super::{Executed, Refusal, Replica};
use crate::{CheckpointCertificate, EpochLink, Sequence};

/// Number of status intervals without new decisions after which the missing ones count as unavailable.
const STALLED_INTERVALS: u32 = 3;
/// Number of status intervals for which a requested state is kept, however far the council advances. A later
/// state then replaces it, because other members may have deleted the old one.
const TARGET_INTERVALS: u64 = 50;

/// A certified state ahead of this replica, which the application should fetch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Transfer {
    /// Certificate of the state. If the state belongs to a later epoch, the certificate is by the council
    /// that the last of `links` leads to, or is the certificate of that link itself.
    pub certificate: CheckpointCertificate,
    /// Verified links from the replica's epoch to that of the state.
    pub links: Vec<EpochLink>,
}

impl Replica {
    /// Returns the latest certified state that this replica knows and has not reached.
    fn transferable(&self) -> Option<Transfer> {
        let links: Vec<EpochLink> = self.lag.links.iter().map(|(link, _)| link.clone()).collect();
        // The certificate alone does not determine the next epoch, but its link does.
        let ahead = self.lag.ahead.clone().filter(|ahead| ahead.checkpoint.next.is_none());
        let certificate = ahead.or_else(|| links.last().map(|link| link.certificate.clone()))?;
        (certificate.sequence() > self.executed).then_some(Transfer { certificate, links })
    }

    /// Counts the status intervals without new decisions, and requests a state after a few.
    pub(super) fn watch_stall(&mut self) {
        let waits_for_others =
            self.delivered == self.executed && self.delivered == self.lag.delivered_at_status;
        let Some(transfer) = self.transferable().filter(|_| waits_for_others && !self.is_following()) else {
            self.lag.stalled = 0;
            return;
        };
        self.lag.stalled = self.lag.stalled.saturating_add(1);
        if self.lag.stalled < STALLED_INTERVALS {
            return;
        }
        if !self.furthest_council().contains(self.voter.id) {
            // The other members don't keep the decisions up to this replica's removal, and it needs no state
            // to leave the council.
            return self.pass(self.lag.links.len());
        }
        let sequence = transfer.certificate.sequence();
        let patience = TARGET_INTERVALS * self.config.status_interval;
        let stays = self.lag.target.is_some_and(|(target, since)| {
            target > self.executed && (target >= sequence || self.now.elapsed < since + patience)
        });
        if !stays {
            self.lag.target = Some((sequence, self.now.elapsed));
            self.ready.transfer = Some(transfer);
        }
    }

    pub(super) fn on_installed(&mut self, executed: Executed, certificate: &CheckpointCertificate) {
        let sequence = executed.sequence;
        if certificate.sequence() != sequence || sequence <= self.executed {
            return self.refuse(Refusal::Unasked);
        }
        let passed = self.lag.links.partition_point(|(link, _)| link.sequence() <= sequence);
        let begins_epoch =
            self.lag.links[..passed].last().is_some_and(|(link, _)| link.certificate == *certificate);
        if !begins_epoch {
            let council = self.lag.links[..passed].last().map_or(&self.council, |(_, council)| council);
            let goes_on = certificate.checkpoint.next.is_none() && council.contains(self.voter.id);
            if !goes_on || certificate.verify(council).is_err() {
                return self.refuse(Refusal::BadCertificate);
            }
        }
        (self.executed, self.delivered) = (sequence, sequence);
        self.delivered_time = executed.time;
        // The application knows which requests are included in the state, and passes the others in again.
        self.requests.clear();
        self.pass(passed);
        if !begins_epoch {
            self.make_stable(certificate.clone());
        }
        self.next_proposal = self.next_proposal.max(sequence.next());
        self.progress.stop();
        self.progress.timeout.reset();
        self.lag.stalled = 0;
        self.lag.fetching = None;
        self.next_status = self.now.elapsed;
    }

    /// Skips epochs without executing their decisions.
    fn pass(&mut self, links: usize) {
        for (link, council) in self.lag.links.drain(..links).collect::<Vec<_>>() {
            self.begin_epoch(link, council);
        }
    }

    /// Sequence of the requested state that the application has not yet installed.
    #[must_use]
    pub fn transfer_target(&self) -> Option<Sequence> {
        self.lag.target.map(|(target, _)| target).filter(|target| *target > self.executed)
    }
}
