//! The records of [notices](GapNotice): when this node's are due, and those that other nodes have spread.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, VerifyingKey};

use super::{EARLY, Gap, GapCause, MailExchange, PREKEY_LIFE, SENT_LIFE};
use crate::{
    ITEM_LIFE,
    gates::{GapNotice, GapScope},
};

/// Interval at which a notice is spread again, in seconds. The next one is out a day before the last expires.
const REPEAT: u32 = ITEM_LIFE - PREKEY_LIFE;
/// Maximum number of one node's notices that are kept. The oldest makes room.
const MAX_OF_ONE: usize = 32;

impl MailExchange {
    /// Returns the notices that this node should spread, each with the id of its gap.
    pub(crate) fn due_gap_notices(&self, now: UnixSeconds) -> Vec<(Digest, GapNotice)> {
        let is_due = |id: &Digest| {
            self.records.announced.get(id).is_none_or(|time| time.saturating_add(REPEAT) < now.0)
        };
        let due = self.records.gaps.iter().filter(|(id, gap)| gap.is_remembered(now) && is_due(id));
        due.filter_map(|(id, gap)| Some((*id, self.notice_of(gap)?))).collect()
    }

    fn notice_of(&self, gap: &Gap) -> Option<GapNotice> {
        let (scope, from) = match gap.cause {
            GapCause::Restored | GapCause::Replaced if gap.is_shared() => (GapScope::Everybody, 0),
            GapCause::Restored | GapCause::Replaced => (GapScope::Own, 0),
            // Whatever was made before the last contact has arrived, so the margin of the gap is left out.
            GapCause::PostsExpired | GapCause::HostRestored => {
                let contact = gap.from.map(|from| from.saturating_add(EARLY));
                (GapScope::Absence, contact.unwrap_or(gap.until.saturating_sub(ITEM_LIFE)))
            }
            // Expired messages are told to their authors, and the other gaps would show that this node is in a gate.
            GapCause::MessagesExpired | GapCause::CutOff | GapCause::InvitedLate => return None,
        };
        Some(GapNotice { author: *self.key.verifying_key().as_bytes(), scope, from, until: gap.until })
    }

    pub(crate) fn note_announced(&mut self, gap: Digest, now: UnixSeconds) {
        self.records.announced.insert(gap, now.0);
    }

    /// Returns the notices of another node, the latest first.
    pub(crate) fn gap_notices_of(&self, author: &VerifyingKey) -> &[GapNotice] {
        self.records.notices.get(&Digest::from_bytes(*author.as_bytes())).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn keep_gap_notice(&mut self, notice: GapNotice) {
        let author = Digest::from_bytes(notice.author);
        let mut notices = self.records.notices.get(&author).cloned().unwrap_or_default();
        if !notices.contains(&notice) {
            notices.push(notice);
            notices.sort_by_key(|notice| std::cmp::Reverse(notice.until));
            notices.truncate(MAX_OF_ONE);
            self.records.notices.insert(author, notices);
        }
    }

    /// Forgets the notices of nodes that have left, and the times of this node's that are over.
    pub(super) fn expire_gap_notices(&mut self, now: UnixSeconds) {
        self.records.announced.expire(|time| time.saturating_add(SENT_LIFE) < now.0);
        let departed = &self.contact.departed;
        self.records.notices.expire(|notices| notices.iter().any(|notice| departed.contains(&notice.author)));
    }
}
