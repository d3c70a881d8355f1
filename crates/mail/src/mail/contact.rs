//! This node's contact with the council: when it last caught up, and what it still has to hand over.

use std::collections::BTreeSet;

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;

use super::{GapCause, MailExchange};
use crate::ITEM_LIFE;

/// Time for which this node's knowledge of the others counts as current, in seconds.
const CURRENT: u32 = 3_600;
/// Precision of the stored time of the last contact, in seconds.
const STORED_EVERY: u32 = 600;
/// The subject of the row with that time.
const ONLY: Digest = Digest::from_bytes([0; 32]);

/// This node's view of the council.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct Contact {
    /// The other members, which keep mail for absent nodes.
    pub(crate) holders: BTreeSet<[u8; 32]>,
    /// Former members and dismissed guests. Their waiting letters are still delivered.
    pub(crate) departed: BTreeSet<[u8; 32]>,
    pub(crate) is_guest: bool,
    /// True while enough members are at hand that no waiting mail can be overlooked.
    pub(crate) is_complete: bool,
    /// The last second of this run in which the node caught up.
    reached: Option<u32>,
    /// The stored contact that the first one of this run has replaced.
    reached_before: Option<u32>,
    /// True if the next contact is to be stored, however recent the stored one is.
    pub(super) must_store: bool,
    /// True if this run is known to have begun without some of its mail.
    pub(super) has_own_gap: bool,
    /// True if this node has left the council, so that it could answer no source.
    pub(crate) has_left: bool,
    /// True for a guest without the log.
    pub(crate) lacks_gates: bool,
}

impl MailExchange {
    /// Returns the last second in which this node was linked to a member, or had looked at all that one held for it.
    #[must_use]
    pub fn last_reached(&self) -> Option<u32> {
        self.contact.reached.or_else(|| self.records.reached.get(&ONLY).copied())
    }

    /// Returns the second from which members accepted mail for this guest. It may have left before it first caught up.
    pub(super) fn introduced(&self) -> Option<u32> {
        self.records.introduced.get(&ONLY).copied()
    }

    /// Records that a member has this guest's card.
    pub(crate) fn note_introduced(&mut self, now: UnixSeconds) {
        if self.introduced().is_none() {
            self.records.introduced.insert(ONLY, now.0);
        }
    }

    /// Returns the last contact that was on the disk when this run began.
    pub(crate) fn reached_before_start(&self) -> Option<u32> {
        if self.contact.reached.is_some() { self.contact.reached_before } else { self.last_reached() }
    }

    /// Returns true if no other member has this letter, item or file yet.
    #[must_use]
    pub fn is_unsent(&self, name: &Digest) -> bool {
        self.records.unsent.contains_key(name)
    }

    pub(crate) fn unsent(&self) -> impl Iterator<Item = &Digest> {
        self.records.unsent.keys()
    }

    pub(crate) fn note_unsent(&mut self, name: Digest, now: UnixSeconds) {
        self.records.unsent.insert(name, now.0);
    }

    pub(crate) fn note_handed_over(&mut self, name: &Digest) {
        self.records.unsent.remove(name);
    }

    /// Records that this node has caught up with the council.
    pub(crate) fn note_reached(&mut self, now: UnixSeconds) {
        self.note_absence(self.holding_time(), GapCause::MessagesExpired, now);
        if !self.contact.lacks_gates {
            self.note_absence(ITEM_LIFE, GapCause::PostsExpired, now);
        }

        self.contact.reached_before = self.reached_before_start();
        self.contact.reached = Some(now.0);
        let is_old =
            self.records.reached.get(&ONLY).is_none_or(|stored| stored.abs_diff(now.0) >= STORED_EVERY);
        if std::mem::take(&mut self.contact.must_store) || is_old {
            self.records.reached.insert(ONLY, now.0);
        }
        // A member sends all that it has over each new link.
        if !self.contact.is_guest {
            self.records.unsent.expire(|_| true);
        }
    }

    /// Records a gap if other nodes keep something for fewer seconds than this one was away.
    fn note_absence(&mut self, life: u32, cause: GapCause, now: UnixSeconds) {
        let kept_from = now.0.saturating_sub(life);
        let left = self.last_reached().or(self.introduced());
        if self.members.len() > 1 && left.is_some_and(|left| left < kept_from) {
            self.note_gap(left, kept_from, cause);
        }
    }

    /// Returns true if this node may have missed news, or if its clock has jumped.
    pub(crate) fn is_out_of_touch(&self, now: UnixSeconds) -> bool {
        self.last_reached().is_some_and(|reached| reached.abs_diff(now.0) > CURRENT)
    }

    /// Returns the time by which mail under way expires. A laptop's clock counts only once a member has agreed with it.
    pub(crate) fn agreed_time(&self, now: UnixSeconds) -> UnixSeconds {
        if self.contact.is_guest { now.min(UnixSeconds(self.last_reached().unwrap_or(0))) } else { now }
    }
}
