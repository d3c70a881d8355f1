//! The notices from which a guest learns of a gap: its own that it has forgotten, and those of a host that has lost mail.

use jurat_crypto::Digest;
use jurat_pbft::Now;

use super::{BulletinExchange, Content, Key, Notice, unix_seconds};
use crate::{INBOX_LIFE, mail::GapStart};

/// Returns the confirmation that a host has lost whatever it held for a guest until the notice's time.
fn gap_confirmation(guest: Key, start: GapStart) -> Content {
    Content::Confirmation {
        to: guest,
        of: Digest::of_parts(&[b"jurat/v1/mail-gap\n", &[start as u8], &guest]),
    }
}

impl BulletinExchange {
    /// Tells each guest of this member's latest gap. A restored member meets its guests again one by one.
    pub(super) fn announce_gap(&mut self, start: GapStart, now: Now) {
        let Some(until) = self.mail.gap_of_guests(start) else { return };
        // A guest that returns even later has a gap for its absence, which covers this one.
        if until.saturating_add(INBOX_LIFE) < unix_seconds(now).0 {
            return;
        }

        let time = u64::from(until) * 1_000;
        let guests = &mut self.guests;
        for guest in &guests.admitted {
            let content = gap_confirmation(*guest.as_bytes(), start);
            if guests.notices.get(&content.slot(guests.own)).is_none_or(|told| told.time < time) {
                guests.notices.keep(Notice::sign(content, time, &guests.key, guests.rules.network));
            }
        }
    }

    /// Records the gap that a new, verified notice announces to this guest.
    pub(super) fn detect_gap_of_host(&mut self, notice: &Notice) {
        let is_announced = |start: &GapStart| notice.content == gap_confirmation(self.guests.own, *start);
        if self.guests.is_visitor()
            && self.has_seat(&notice.author)
            && let Some(start) = GapStart::ALL.into_iter().find(is_announced)
        {
            self.mail.note_gap_of_host(start, u32::try_from(notice.time / 1_000).unwrap_or(u32::MAX));
        }
    }

    /// Records a gap if this guest has signed a notice of which neither its disk nor this run knows.
    pub(super) fn detect_own_gap(&mut self, notice: &Notice, is_superseded: bool, now: Now) {
        let guests = &self.guests;
        let may_be_of_this_run = is_superseded && notice.time >= guests.signing_since;
        if guests.is_visitor()
            && notice.author == guests.own
            && notice.time > guests.restored_through
            && notice.until() >= now.wall.0
            && !may_be_of_this_run
            && notice.verify(guests.rules.network).is_some()
        {
            self.note_restored(now);
        }
    }
}
