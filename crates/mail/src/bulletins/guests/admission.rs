//! Who is a guest. A member asks its registry, and signs the result as a list. A guest has no registry, and believes
//! what more members list than can be faulty.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::VerifyingKey;
use jurat_pbft::Now;

use super::{BulletinExchange, Content, Guests, Key, NoticeKind, Slot};
use crate::EntryBytes;

/// Maximum number of guests, and of those of one federation.
pub(super) const MAX_GUESTS: usize = 128;
pub(super) const MAX_GUESTS_OF_ONE: usize = 16;
/// Maximum number of dismissed guests that a member goes on listing.
const MAX_DISMISSED: usize = 128;
/// Time after which a member signs its list again, in milliseconds. The list is its sign of life for guests.
const LIST_MILLIS: u64 = 3_600_000;

/// The standing of a key that the registry knows.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum GuestStanding {
    /// This federation vouches for the key, and has a seat or was admitted.
    Vouched(String),
    /// The key is revoked, or its federation does not count.
    Dismissed,
}

impl Guests {
    /// Returns true if a key has a federation, and is a guest or has room to become one.
    pub(super) fn has_place_for(&self, key: &Key) -> bool {
        let Some(standing @ GuestStanding::Vouched(_)) = self.standings.get(key) else { return false };
        let alike =
            self.admitted.iter().filter(|guest| self.standings.get(guest.as_bytes()) == Some(standing));
        self.is_guest(key) || self.admitted.len() < MAX_GUESTS && alike.count() < MAX_GUESTS_OF_ONE
    }

    pub(super) fn name_of(&self, key: &Key) -> Option<String> {
        let GuestStanding::Vouched(federation) = self.standings.get(key)? else { return None };
        Some(format!("{}@{federation}", self.card_of(key)?.name()?))
    }

    fn forget_oldest_dismissed(&mut self) {
        let cards = self.notices.of_kind(NoticeKind::Card);
        let dismissed =
            cards.filter(|card| self.standings.get(&card.author) == Some(&GuestStanding::Dismissed));
        let dismissed: BTreeSet<_> = dismissed.map(|card| (card.time, card.slot())).collect();
        for (_, slot) in dismissed.iter().rev().skip(MAX_DISMISSED) {
            self.notices.remove(slot);
        }
    }
}

impl BulletinExchange {
    /// Sets the members that have left. The mail that they wrote or accepted still arrives.
    pub fn set_former_members(&mut self, keys: impl Iterator<Item = VerifyingKey>) {
        self.guests.former_members = keys.map(|key| *key.as_bytes()).collect();
        self.admit_guests();
    }

    /// Updates a member's guests from its registry.
    pub fn judge_guests(&mut self, standing_of: impl Fn(&VerifyingKey) -> Option<GuestStanding>) {
        let applicants = self.guests.applicants.iter().copied();
        let cards = self
            .guests
            .notices
            .of_kind(NoticeKind::Card)
            .filter(|notice| notice.card().is_some_and(|card| card.name().is_some()));
        let keys = cards.map(|card| card.author).chain(applicants).filter(|key| !self.has_seat(key));
        let judge = |key| Some((key, standing_of(&VerifyingKey::from_bytes(key).ok()?)?));
        self.guests.standings = keys.filter_map(judge).collect();

        let Guests { applicants, standings, .. } = &mut self.guests;
        applicants.retain(|key| matches!(standings.get(key), Some(GuestStanding::Vouched(_))));
        self.guests.forget_oldest_dismissed();
        self.admit_guests();
    }

    /// Returns the keys that were guests, and that no federation vouches for any more.
    #[must_use]
    pub fn dismissed_guests(&self) -> BTreeSet<[u8; 32]> {
        self.guests
            .standings
            .iter()
            .filter(|(_, standing)| **standing == GuestStanding::Dismissed)
            .map(|(key, _)| *key)
            .collect()
    }

    /// Returns the members of which a guest has no recent list, if they are more than can be faulty.
    #[must_use]
    pub fn silent_members(&self, now: Now) -> Vec<VerifyingKey> {
        let is_silent = |key: &VerifyingKey| {
            let list = self.guests.notices.get(&Slot::only(NoticeKind::List, *key.as_bytes()));
            list.is_none_or(|list| now.wall.0.saturating_sub(list.time) > 2 * LIST_MILLIS)
        };
        let silent: Vec<_> = self.neighbours.values().map(|member| member.key).filter(is_silent).collect();
        if silent.len() > self.faulty_hosts() { silent } else { Vec::new() }
    }

    pub(super) fn faulty_hosts(&self) -> usize {
        self.neighbours.len().saturating_sub(1) / 3
    }

    pub(super) fn has_seat(&self, key: &Key) -> bool {
        let is_own = *key == self.guests.own && !self.guests.is_visitor();
        is_own || self.neighbours.values().any(|member| member.key.as_bytes() == key)
    }

    pub(super) fn renew_list(&mut self, now: Now) {
        let known = self.guests.standings.iter().filter(|(key, _)| self.guests.card_of(key).is_some());
        let listed = known.map(|(key, standing)| match standing {
            GuestStanding::Vouched(federation) => (*key, Some(EntryBytes(federation.as_bytes().into()))),
            GuestStanding::Dismissed => (*key, None),
        });
        let list = listed.chain(self.theft_entries()).collect();
        self.guests.renew(Content::List(list), LIST_MILLIS, now);
    }

    /// Updates a guest's view of all guests from the members' lists.
    pub(super) fn count_lists(&mut self) {
        if !self.guests.is_visitor() {
            return;
        }
        self.count_listed_thefts();
        let mut votes: BTreeMap<(Key, GuestStanding), BTreeSet<Key>> = BTreeMap::new();
        for list in self.guests.notices.of_kind(NoticeKind::List).filter(|list| self.has_seat(&list.author)) {
            let Content::List(listed) = &list.content else { continue };
            for (key, federation) in listed {
                let federation = federation.as_ref().map(|id| String::from_utf8_lossy(&id.0).into_owned());
                let standing = federation.map_or(GuestStanding::Dismissed, GuestStanding::Vouched);
                votes.entry((*key, standing)).or_default().insert(list.author);
            }
        }

        // A dismissal sorts last, so it prevails over lists that are out of date.
        votes.retain(|_, members| members.len() > self.faulty_hosts());
        self.guests.standings.clear();
        self.guests.standings.extend(votes.into_keys());
        self.admit_guests();
    }

    /// Tells mail and gates who takes part: the members, and the guests that have a card and a federation.
    pub(in crate::bulletins) fn admit_guests(&mut self) {
        // A guest's own copy of the log may be ahead of the lists.
        for (key, standing) in &mut self.guests.standings {
            if self.mail.is_stolen(key) {
                *standing = GuestStanding::Dismissed;
            }
        }
        let guests = &self.guests;
        let keys = guests.standings.keys().filter(|key| **key != guests.own && !self.has_seat(key));
        let keys = keys.filter(|key| guests.name_of(key).is_some());
        let admitted: BTreeSet<_> = keys.filter_map(|key| VerifyingKey::from_bytes(*key).ok()).collect();
        if admitted != guests.admitted {
            self.guests.adopted.clear();
            self.guests.feed.outdate();
            self.guests.admitted = admitted;
        }

        self.mail.contact.is_guest = self.guests.is_visitor();
        self.mail.contact.holders = self.neighbours.values().map(|member| *member.key.as_bytes()).collect();
        self.mail.contact.departed = &self.dismissed_guests() | &self.guests.former_members;

        let others = || self.neighbours.values().map(|member| &member.key).chain(&self.guests.admitted);
        self.mail.set_members(self.me.is_some(), others());
        self.gates.set_members(self.me.is_some(), others());
    }
}
