//! A node's own standing, as its visits to members show it.

use jurat_crypto::Digest;
use jurat_pbft::Now;

use super::{BulletinExchange, Guests, Key, NoticeKind, Slot, unix_seconds};

/// Time for which a member that had nothing more for this guest counts as visited, in milliseconds.
const VISITED_MILLIS: u64 = 3_600_000;
/// Lead from which no member can have accepted a notice, in milliseconds. It exceeds the life of a ticket.
const FAR_AHEAD_MILLIS: u64 = 1_200_000;

impl Guests {
    /// Drops this node's standing notices if a wrong clock has dated them ahead. All their successors would be dated
    /// later still, and refused. The next wake signs them again.
    pub(super) fn drop_postdated(&mut self, now: Now) {
        for slot in
            [NoticeKind::List, NoticeKind::Card, NoticeKind::Price].map(|kind| Slot::only(kind, self.own))
        {
            if self.notices.get(&slot).is_some_and(|notice| notice.time > now.wall.0 + FAR_AHEAD_MILLIS) {
                self.notices.remove(&slot);
            }
        }
    }
}

impl BulletinExchange {
    /// Records that a member has a parcel of this guest.
    pub(super) fn note_taken(&mut self, name: &Digest, now: Now) {
        self.mail.note_handed_over(name);

        let own = self.guests.own;
        if self.guests.notices.name_at(&Slot::only(NoticeKind::Card, own)) == Some(name)
            && let Some((card, prekey)) = self.guests.card_of(&own).zip(self.mail.own_prekey())
            && *card.prekey.0 == *prekey.encode()
        {
            self.mail.note_published(unix_seconds(now));
            self.mail.note_introduced(unix_seconds(now));
        }
    }

    /// Records that this guest has looked at all that a member holds for it.
    pub(super) fn note_caught_up(&mut self, member: Key, has_taken_all: bool, now: Now) {
        self.mail.note_reached(unix_seconds(now));
        if has_taken_all {
            self.guests.emptied.insert(member, now.wall.0);
        }
    }

    /// Returns true if more members than can be faulty have lately had nothing more for this guest.
    #[must_use]
    pub fn has_visited_enough(&self, now: Now) -> bool {
        let recent = self.guests.emptied.values().filter(|time| time.abs_diff(now.wall.0) < VISITED_MILLIS);
        recent.count() > self.faulty_hosts()
    }
}
