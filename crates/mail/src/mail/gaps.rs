//! Periods for which this node can't account.
//!
//! A node accounts for all mail up to its last contact with the council. Whenever later mail may have vanished, here or
//! at the nodes that held it, the time from that contact on is a gap. The inbox and the gates each show it.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;
use jurat_gates::GateId;
use serde::{Deserialize, Serialize};

use super::{EARLY, MailExchange, SENT_LIFE};
use crate::ITEM_LIFE;

/// Maximum number of gaps with one cause. A further one absorbs the oldest.
const MAX_GAPS_ALIKE: usize = 16;
/// Time after its end for which a gap explains a missing change of a gate, in seconds. The gap of an absence ends a week
/// before the node's return, and the log may need another hour to arrive.
const RECENT: u32 = ITEM_LIFE + 3_600;
/// Maximum time between two periods of missed posts that are shown as one gap, in seconds.
const MAX_PAUSE: u32 = 24 * 3_600;

/// The cause of a gap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum GapCause {
    /// This node's stored mail is missing or out of date.
    Restored,
    /// This node has replaced a log's only member, whose mail stays behind.
    Replaced,
    /// This guest's only host was restored or replaced.
    HostRestored,
    /// This node was away for longer than messages are kept.
    MessagesExpired,
    /// This node was away for longer than posts are kept.
    PostsExpired,
    /// This node could not follow one of its gates.
    CutOff,
    /// This node has joined a gate after another gap, in which it may have lost that gate or its invitation.
    InvitedLate,
}

/// The beginning of the gap that a host's loss makes for its guests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum GapStart {
    /// Each guest's last contact, because the host began with an empty store.
    LastContact = 0,
    /// Any time, because the host may have served its guests from an old store before that was noticed.
    Unknown = 1,
}

impl GapStart {
    pub(crate) const ALL: [Self; 2] = [Self::LastContact, Self::Unknown];
}

/// A period whose mail may be missing. Times are seconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// The first second; `None` if mail of any age may be missing.
    pub from: Option<u32>,
    /// The last second.
    pub until: u32,
    /// The cause.
    pub cause: GapCause,
    /// The second in which the reader saw the gap in the inbox.
    pub seen_in_inbox: Option<u32>,
    /// The second in which the reader saw the gap in the gates.
    pub seen_in_gates: Option<u32>,
    /// The gap of the guests, if no other member had the mail that this node held for them.
    of_guests: Option<GapStart>,
}

impl Gap {
    /// Returns true if this node's guests and their sources have the gap too.
    pub(super) const fn is_shared(&self) -> bool {
        self.of_guests.is_some()
    }

    /// Returns true while sources and gates are still told of the gap.
    pub(super) const fn is_remembered(&self, now: UnixSeconds) -> bool {
        now.0 <= self.until.saturating_add(SENT_LIFE)
    }

    /// Returns the gap's id. That of a gate which was forgotten depends on the gate, so that the node recognises the gate
    /// on its return. Whoever knows the gate can recognise it too, so such an id lasts no longer than it is needed.
    pub(crate) fn id(&self, forgotten: Option<&GateId>) -> Digest {
        let from = self.from.unwrap_or(0).to_be_bytes();
        let gate = forgotten.map_or(&[][..], |gate| gate.0.as_bytes());
        Digest::of_parts(&[&[self.cause as u8], &from, &self.until.to_be_bytes(), gate])
    }

    const fn concerns_posts(&self) -> bool {
        !matches!(self.cause, GapCause::MessagesExpired | GapCause::Replaced | GapCause::InvitedLate)
    }
}

impl MailExchange {
    /// Returns the gaps, in the order of their ends.
    #[must_use]
    pub fn gaps(&self) -> Vec<(Digest, Gap)> {
        let mut gaps: Vec<_> = self.records.gaps.iter().map(|(id, gap)| (*id, *gap)).collect();
        gaps.sort_by_key(|(_, gap)| gap.until);
        gaps
    }

    /// Records a gap that begins with a contact with the council.
    pub(super) fn note_gap(&mut self, contact: Option<u32>, until: u32, cause: GapCause) {
        let gap = self.new_gap(contact, until, cause);
        self.records.gaps.insert(gap.id(None), gap);
    }

    /// Returns a gap, and makes room for its record.
    fn new_gap(&mut self, contact: Option<u32>, until: u32, cause: GapCause) -> Gap {
        // Clocks differ, and mail may have reached a member while its last reply was under way.
        let mut from = contact.map(|contact| contact.min(until).saturating_sub(EARLY));
        let mut until = until;
        let alike: Vec<_> = self.gaps().into_iter().filter(|(_, gap)| gap.cause == cause).collect();
        if alike.len() >= MAX_GAPS_ALIKE
            && let Some((id, oldest)) = alike.first()
        {
            if oldest.seen_in_inbox.is_none() {
                from = from.min(oldest.from);
                until = until.max(oldest.until);
            }
            self.records.gaps.remove(id);
            *self.counts.refused.entry("too_many_losses").or_default() += 1;
        }

        let affects_guests =
            cause == GapCause::Replaced || cause == GapCause::Restored && self.contact.holders.is_empty();
        let start =
            if self.reached_before_start().is_some() { GapStart::Unknown } else { GapStart::LastContact };
        let of_guests = affects_guests.then_some(start);
        Gap { from, until, cause, seen_in_inbox: None, seen_in_gates: None, of_guests }
    }

    /// Records that this run began without the mail since a contact. One restore leaves several signs, and makes one gap.
    pub(crate) fn note_own_gap(&mut self, contact: Option<u32>, cause: GapCause, now: UnixSeconds) {
        if !std::mem::replace(&mut self.contact.has_own_gap, true) {
            self.note_gap(contact, now.0, cause);
        }
    }

    /// Records that this guest's only host has lost what it held up to a second.
    pub(crate) fn note_gap_of_host(&mut self, start: GapStart, until: u32) {
        // A guest without an earlier contact came later, and has missed nothing.
        let mut contacts = self.last_reached().into_iter().chain(self.reached_before_start());
        let last = contacts.find(|contact| *contact <= until.saturating_add(EARLY));
        if let Some(contact) = last.or(self.introduced().filter(|introduced| *introduced < until)) {
            self.note_gap((start == GapStart::LastContact).then_some(contact), until, GapCause::HostRestored);
        }
    }

    /// Records that a gate may lack the posts of a period. They expire one by one, so a gap grows until it is seen.
    pub(crate) fn note_missed_posts(&mut self, mut from: u32, mut until: u32) {
        for (id, gap) in self.gaps() {
            let start = gap.from.unwrap_or(0).saturating_add(EARLY);
            let is_near =
                start <= until.saturating_add(MAX_PAUSE) && from <= gap.until.saturating_add(MAX_PAUSE);
            if gap.cause == GapCause::CutOff && gap.seen_in_gates.is_none() && is_near && id == gap.id(None) {
                self.records.gaps.remove(&id);
                from = from.min(start);
                until = until.max(gap.until);
            }
        }
        self.note_gap(Some(from), until, GapCause::CutOff);
    }

    /// Records that this node has forgotten a gate which it could not follow since a second.
    pub(crate) fn note_forgotten(&mut self, gate: &GateId, from: u32, until: u32) {
        let gap = self.new_gap(Some(from), until, GapCause::CutOff);
        self.records.gaps.insert(gap.id(Some(gate)), gap);
    }

    /// Records that this node has joined a gate. If it may have been a member without knowing, `unaware_since` is the
    /// earliest second of that.
    pub(crate) fn note_joined(&mut self, gate: &GateId, unaware_since: Option<u32>, now: UnixSeconds) {
        // The notice of a later absence must not seem to cover the invitation.
        self.contact.must_store = true;
        let forgotten = self.detach_from_gates(|id, gap| *id == gap.id(Some(gate)));
        let Some(unaware_since) = unaware_since else { return };

        // A gap that ended while this node still had the gate can't have cost it the gate or an invitation.
        let since = unaware_since.max(forgotten.unwrap_or(0));
        let earlier = self.records.gaps.values().filter(|gap| gap.concerns_posts() && gap.is_remembered(now));
        if let Some(from) = earlier.map(|gap| gap.until).filter(|until| *until >= since).min() {
            self.note_gap(Some(from), now.0, GapCause::InvitedLate);
        }
    }

    /// Gives some gaps ids that don't depend on a gate. Returns the latest end of those whose id has changed.
    fn detach_from_gates(&mut self, is_due: impl Fn(&Digest, &Gap) -> bool) -> Option<u32> {
        let mut latest = None;
        for (id, gap) in self.gaps() {
            if is_due(&id, &gap) && id != gap.id(None) {
                self.records.gaps.remove(&id);
                self.records.gaps.insert(gap.id(None), gap);
                latest = Some(gap.until);
            }
        }
        latest
    }

    /// Returns the earliest second of the gaps in which this node may have missed a change that it has just heard of.
    pub(crate) fn start_of_recent_gaps(&self, now: UnixSeconds) -> Option<u32> {
        let is_recent = |gap: &&Gap| {
            gap.concerns_posts() && gap.cause != GapCause::CutOff && now.0 <= gap.until.saturating_add(RECENT)
        };
        self.records.gaps.values().filter(is_recent).map(|gap| gap.from.unwrap_or(gap.until)).min()
    }

    /// Returns the second of this node's last restore, unless that was long ago.
    pub(crate) fn last_restore(&self, now: UnixSeconds) -> Option<u32> {
        let is_restore = |gap: &&Gap| gap.cause == GapCause::Restored && gap.is_remembered(now);
        self.records.gaps.values().filter(is_restore).map(|gap| gap.until).max()
    }

    /// Returns the end of the latest gap that this member's guests share.
    pub(crate) fn gap_of_guests(&self, start: GapStart) -> Option<u32> {
        self.records.gaps.values().filter(|gap| gap.of_guests == Some(start)).map(|gap| gap.until).max()
    }

    /// Changes a gap, if there is one with this id.
    pub(crate) fn update_gap(&mut self, id: &Digest, change: impl FnOnce(&mut Gap)) {
        if let Some(mut gap) = self.records.gaps.get(id).copied() {
            change(&mut gap);
            self.records.gaps.insert(*id, gap);
        }
    }

    /// Forgets the gaps that the reader saw long ago, and the gates of all old ones.
    pub(super) fn expire_gaps(&mut self, now: UnixSeconds) {
        self.detach_from_gates(|_, gap| gap.cause == GapCause::CutOff && !gap.is_remembered(now));
        self.records
            .gaps
            .expire(|gap| gap.seen_in_inbox.is_some_and(|seen| seen.saturating_add(SENT_LIFE) < now.0));
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, check_enum};

    use super::*;

    #[test]
    fn gap() {
        check_enum(
            "gap cause",
            &[
                GapCause::Restored,
                GapCause::Replaced,
                GapCause::HostRestored,
                GapCause::MessagesExpired,
                GapCause::PostsExpired,
                GapCause::CutOff,
                GapCause::InvitedLate,
            ],
        );
        check_enum("gap start", &[GapStart::LastContact, GapStart::Unknown]);
        let gap = Gap {
            from: Some(1),
            until: 2,
            cause: GapCause::CutOff,
            seen_in_inbox: Some(3),
            seen_in_gates: Some(4),
            of_guests: Some(GapStart::Unknown),
        };
        check("gap", &[gap]);
    }
}
