//! The gaps that mail and gates share: those that gates find, and the notices from which other nodes and sources learn.

use jurat_pbft::Now;

use super::{BulletinExchange, unix_seconds};
use crate::gates::{GapScope, GateNews};

/// Maximum time between two checks of the gates after which this node counts as having stayed online, in seconds.
const SETTLED_WITHIN: u32 = 60;

impl BulletinExchange {
    /// Sets whether this guest's copy of the log has stopped at a withheld entry.
    pub const fn set_log_stalled(&mut self, is_stalled: bool) {
        self.gates.is_log_stalled = is_stalled;
    }

    /// Returns the second of this node's last restore, as long as it may not be back in all of its gates.
    #[must_use]
    pub fn lacks_gates_since(&self, now: Now) -> Option<u32> {
        let now = unix_seconds(now);
        self.mail.last_restore(now).filter(|restored| self.gates.may_lack_gates(*restored, now))
    }

    /// Records the gaps that the gates have found, and tells others of this node's own.
    pub(super) fn wake_gaps(&mut self, now: Now) {
        let second = unix_seconds(now);
        let is_in_touch = !self.mail.is_out_of_touch(second);
        let is_collecting =
            self.catching_up.is_under_way() || self.guests.is_fetching(now) || self.gates.has_unfed();
        // A guest has no links.
        let is_linked = self.mail.contact.is_guest || !self.is_cut_off();
        let mut is_settled = false;
        if is_in_touch && is_linked && !is_collecting && self.outages_tracked != second {
            let last = std::mem::replace(&mut self.outages_tracked, second);
            is_settled = second.0.abs_diff(last.0) <= SETTLED_WITHIN;
            self.gates.track_outages(&self.mail, second, &mut self.entropy);
        }

        for news in std::mem::take(&mut self.gates.news) {
            match news {
                GateNews::Missed { from, until } => self.mail.note_missed_posts(from, until),
                GateNews::Forgotten { gate, from, until } => self.mail.note_forgotten(&gate, from, until),
                GateNews::Joined { gate, unaware_since } => {
                    self.mail.note_joined(&gate, unaware_since, second);
                }
                GateNews::Notice(notice) => self.mail.keep_gap_notice(notice),
            }
        }

        for (id, notice) in self.mail.due_gap_notices(second) {
            // The notice of an absence is sealed to prekeys, and those of a node that has just returned are out of date.
            let is_ready = if notice.scope == GapScope::Absence { is_settled } else { is_in_touch };
            if is_ready && self.gates.announce_gap(&notice, &self.mail, second, &mut self.entropy) {
                self.mail.note_announced(id, second);
            }
        }
    }
}
