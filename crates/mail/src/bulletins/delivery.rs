//! The fate of mail, as the node stores it and its owner sees it. This is for this workspace only.

use std::mem;

use jurat_crypto::Digest;
use jurat_pbft::Now;

use super::{BulletinExchange, unix_seconds};
use crate::{
    files::FileId,
    mail::{GapCause, RecordChange, RecordName},
};

impl BulletinExchange {
    /// Restores a stored record, and ignores rows of other kinds. Call this before restoring mail.
    pub fn restore_record(&mut self, name: RecordName, row: &[u8]) {
        self.mail.records.restore(name, row);
    }

    /// Returns the records to store or remove together with the effects, and clears them.
    pub fn take_record_changes(&mut self) -> Vec<RecordChange> {
        self.mail.records.take_changes()
    }

    /// Records that the reader has seen a loss or a gap in the inbox.
    pub fn has_seen_loss(&mut self, id: &Digest, now: Now) {
        self.mail.has_seen_loss(id, unix_seconds(now));
        self.mail.update_gap(id, |gap| _ = gap.seen_in_inbox.get_or_insert(unix_seconds(now).0));
    }

    /// Records that the reader has seen a gap in the gates.
    pub fn has_seen_gap_in_gates(&mut self, id: &Digest, now: Now) {
        self.mail.update_gap(id, |gap| {
            let seen = *gap.seen_in_gates.get_or_insert(unix_seconds(now).0);
            // Any other gap also concerns messages, and stays until the inbox has shown it.
            if matches!(gap.cause, GapCause::PostsExpired | GapCause::CutOff | GapCause::InvitedLate) {
                gap.seen_in_inbox.get_or_insert(seen);
            }
        });
    }

    /// Records that this run began with an earlier state of its store.
    pub fn note_restored(&mut self, now: Now) {
        self.mail.note_own_gap(self.mail.reached_before_start(), GapCause::Restored, unix_seconds(now));
    }

    /// Records that this run began with a store that may lack mail of any age. Its last contact proves nothing, since
    /// an old snapshot may have run for a moment before its operator restored the node.
    pub fn note_lost_store(&mut self, now: Now) {
        self.mail.note_own_gap(None, GapCause::Restored, unix_seconds(now));
    }

    /// Records that this node has replaced a log's only member, unless it had its seat in an earlier run.
    pub fn note_sole_successor(&mut self, now: Now) {
        if self.mail.reached_before_start().is_none() {
            self.mail.note_own_gap(None, GapCause::Replaced, unix_seconds(now));
        }
    }

    /// Sets whether this node has left the council. It then accepts no messages from sources.
    pub const fn set_left(&mut self, has_left: bool) {
        self.mail.contact.has_left = has_left;
    }

    /// Returns the number of this node's letters that no other member has yet.
    #[must_use]
    pub fn unsent_letters(&self) -> usize {
        self.mail.unsent().filter(|id| self.mail.waits(id)).count()
    }

    /// Returns the number of this node's posts, changes and answers that no other member has yet.
    #[must_use]
    pub fn unsent_items(&self) -> usize {
        self.mail.unsent().filter(|id| self.gates.item(id).is_some()).count()
    }

    /// Records that a member has all of this guest's file.
    pub fn has_uploaded(&mut self, file: &FileId) {
        self.mail.note_handed_over(&file.mark());
    }

    /// Notes a new letter, item or file of this node, unless a link takes it at once.
    pub(super) fn note_outgoing(&mut self, name: Digest, now: Now) {
        if self.is_cut_off() {
            self.mail.note_unsent(name, unix_seconds(now));
        }
    }

    /// Tells the mail how well this node is connected.
    pub(super) fn note_contact(&mut self, now: Now) {
        if self.mail.contact.is_guest {
            self.mail.contact.is_complete = self.has_visited_enough(now);
            return;
        }

        self.mail.contact.is_complete = self.neighbours.values().all(|member| member.is_up);
        if self.me.is_some() && !self.is_cut_off() {
            self.mail.note_reached(unix_seconds(now));
        }
        // Nobody sends a prekey back to a node that has left, or that is the whole council.
        if self.me.is_none() || self.neighbours.is_empty() {
            self.mail.note_published(unix_seconds(now));
        }
    }

    /// Tells sources what became of their messages, and the members which files they can drop.
    pub(super) fn report_tips(&mut self, now: Now) {
        for tip in mem::take(&mut self.mail.tip_outcomes) {
            self.gates.report(&tip, unix_seconds(now), &mut self.entropy);
            if let Some(file) = tip.file {
                self.guests.confirm_file(&file, now);
            }
        }
    }
}
