//! Complaints: a replica whose timeout has passed asks the others before it leaves the view.
//!
//! A call for a new view can't be taken back. A member that calls alone, for example because its own link
//! stalled for a second, has no vote until the others change the view too, which may never happen. A complaint
//! promises nothing, so its sender continues to vote. Once f + 1 members want a new view, everyone calls for it.
//! So a primary is replaced by the same timeouts as in the paper, one message later.

use super::{Refusal, Replica, ViewChangeReason};
use crate::{Epoch, Message, Recipient, ReplicaId, View};

impl Replica {
    /// Complains about the primary.
    pub(super) fn give_up_on_primary(&mut self, reason: ViewChangeReason) {
        self.progress.complaint = Some((self.council.epoch(), self.view, reason));
        self.progress.complaints += 1;
        self.repeat_complaint();
    }

    /// Returns the reason for this replica's complaint about the current view. A complaint holds until the view
    /// ends; otherwise a faulty primary could neglect the members in turn, so that f + 1 never agree.
    pub(super) fn own_complaint(&self) -> Option<ViewChangeReason> {
        let (epoch, view, reason) = self.progress.complaint?;
        let is_current = (epoch, view) == (self.council.epoch(), self.view);
        (is_current && !self.is_retired() && !self.is_epoch_over()).then_some(reason)
    }

    /// Sends this replica's complaint, if it has one. Receivers don't journal complaints, and forget them when
    /// the link closes.
    pub(super) fn repeat_complaint(&mut self) {
        if self.own_complaint().is_some() {
            self.send(Recipient::All, Message::Complaint(self.council.epoch(), self.view));
        }
    }

    pub(super) fn on_complaint(&mut self, from: ReplicaId, epoch: Epoch, view: View) {
        // A complaint about a later view need not be kept: its sender repeats it with each status.
        if (epoch, view) != (self.council.epoch(), self.view) {
            return self.refuse(Refusal::NotNeeded);
        }
        self.peers.complainers.insert(from);
    }

    /// Calls for the next view if f + 1 members have complained or left the view. At least one of them is honest.
    pub(super) fn follow_complaints(&mut self) {
        let own = self.own_complaint();
        if (own.is_none() && self.peers.complainers.is_empty()) || self.is_retired() {
            return;
        }
        let callers = self.callers_for_later_views().filter(|id| !self.peers.complainers.contains(id));
        let count = callers.count() + self.peers.complainers.len() + usize::from(own.is_some());
        if count > self.council.max_faulty() {
            self.call_for(self.view.next(), own.unwrap_or(ViewChangeReason::Joined));
        }
    }
}
