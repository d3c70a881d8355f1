//! A numbered index of all that a node can hand to guests, or pass on for them. The other side of a visit needs to
//! remember only one number to learn what is new.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_pbft::Now;
use rand::Rng as _;
use serde::{Deserialize, Serialize};

use super::{BulletinExchange, Content, Key, Notice, NoticeKind, Slot, unix_seconds};
use crate::EntryBytes;

/// Maximum number of names in one list of a visit or a reply.
pub(super) const MAX_NAMES: usize = 256;

/// Something that is handed over in a visit.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Parcel {
    Notice(Notice),
    Letter(EntryBytes),
    /// A post, a change, an invitation or an answer.
    Item(EntryBytes),
}

/// The node on the other side of a visit.
#[derive(Debug, Clone, Copy)]
pub(super) enum Peer {
    Member,
    Guest { key: Key, has_log: bool },
}

#[derive(Debug, Clone, Copy)]
enum FeedSection {
    Notice(Slot),
    Letter,
    Item,
}

/// The guests that may have a parcel.
#[derive(Debug, Clone, Copy)]
enum Audience {
    Nobody,
    One(Key),
    Two([Key; 2]),
    /// Each guest with the log gets the items of all gates, so that members don't learn which gates it is in.
    WithLog,
    All,
}

#[derive(Debug, Clone, Copy)]
struct Entry {
    place: FeedSection,
    audience: Audience,
    is_for_members: bool,
}

impl Entry {
    fn is_for(&self, peer: Peer) -> bool {
        let Peer::Guest { key, has_log } = peer else { return self.is_for_members };
        match self.audience {
            Audience::Nobody => false,
            Audience::One(guest) => guest == key,
            Audience::Two(guests) => guests.contains(&key),
            Audience::WithLog => has_log,
            Audience::All => true,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Feed {
    /// A random number that tells the numbering of this start from that of others; 0 while nothing is numbered.
    pub(super) run: u64,
    last: u64,
    names: BTreeMap<u64, Digest>,
    entries: BTreeMap<Digest, Entry>,
    /// The versions of the notices and the spools that this index reflects.
    reflects: Option<(u64, u64, usize, u64)>,
}

impl Feed {
    pub(super) const fn outdate(&mut self) {
        self.reflects = None;
    }

    pub(super) fn contains(&self, name: &Digest) -> bool {
        self.entries.contains_key(name)
    }

    pub(super) fn is_item(&self, name: &Digest) -> bool {
        self.entries.get(name).is_some_and(|entry| matches!(entry.place, FeedSection::Item))
    }

    /// Returns true if a name has a number up to this one.
    pub(super) fn is_among(&self, name: &Digest, through: u64) -> bool {
        self.contains(name) && self.names.range(through.saturating_add(1)..).all(|(_, later)| later != name)
    }

    /// Returns the next names for a peer, and the number after which to go on.
    pub(super) fn after(&self, number: u64, peer: Peer) -> (Vec<Digest>, u64) {
        let later = self.names.range(number.saturating_add(1)..);
        let theirs =
            later.filter(|(_, name)| self.entries.get(*name).is_some_and(|entry| entry.is_for(peer)));
        let (numbers, names): (Vec<u64>, _) =
            theirs.take(MAX_NAMES).map(|(number, name)| (*number, *name)).unzip();
        (names, numbers.last().copied().unwrap_or(number))
    }

    fn replace(&mut self, entries: Vec<(Digest, Entry)>) {
        for (name, entry) in &entries {
            if self.entries.get(name).is_none_or(|known| known.is_for_members != entry.is_for_members) {
                self.last += 1;
                self.names.insert(self.last, *name);
            }
        }
        self.entries = entries.into_iter().collect();
        self.names.retain(|_, name| self.entries.contains_key(name));
    }
}

impl BulletinExchange {
    pub(super) fn refresh_feed(&mut self, now: Now) {
        let spooled = self.mail.counts().spooled;
        let versions =
            (self.guests.notices.version, spooled, self.mail.spooled(), self.gates.answers_version());
        if self.guests.feed.reflects.replace(versions) == Some(versions) {
            return;
        }
        if self.guests.feed.run == 0 {
            self.guests.feed.run = self.entropy.next_u64() | 1;
        }

        self.drop_confirmed_letters(now);
        let entries = self.notice_entries().chain(self.letter_entries()).chain(self.item_entries()).collect();
        self.guests.feed.replace(entries);
    }

    /// Returns a parcel if it is still here, and the peer may have it.
    pub(super) fn parcel_for(&self, peer: Peer, name: &Digest) -> Option<Parcel> {
        Some(match self.guests.feed.entries.get(name).filter(|entry| entry.is_for(peer))?.place {
            FeedSection::Notice(slot) => Parcel::Notice(self.guests.notices.get(&slot)?.clone()),
            FeedSection::Letter => Parcel::Letter(EntryBytes(self.mail.letter(name)?.into())),
            FeedSection::Item => Parcel::Item(EntryBytes(self.gates.item(name)?)),
        })
    }

    /// Drops the letters that their confirmations have overtaken.
    fn drop_confirmed_letters(&mut self, now: Now) {
        for (id, _, recipient) in self.mail.envelopes() {
            if let Some(mark) = self.guests.notices.acknowledgement(&recipient, id)
                && let Ok(recipient) = VerifyingKey::from_bytes(recipient)
            {
                self.mail.take_notice(&recipient, &mark, unix_seconds(now));
            }
        }
    }

    fn notice_entries(&self) -> impl Iterator<Item = (Digest, Entry)> {
        let guests = &self.guests;
        let takes_part = |key: &Key| *key == guests.own || self.has_seat(key) || guests.is_guest(key);
        // A message stays good if the member that accepted it has left.
        let current = guests.notices.named().filter(move |(_, notice)| {
            takes_part(&notice.author) || notice.slot().kind == NoticeKind::Message
        });
        current.map(move |(name, notice)| {
            let audience = match notice.content {
                Content::List(_) | Content::Card(_) => Audience::All,
                // A guest that was restored from a backup learns from its own confirmations that it has a gap.
                Content::Confirmation { to, .. } => Audience::Two([to, notice.author]),
                Content::Message { to, .. } => Audience::One(to),
                Content::Claim(_) | Content::FormerPrice(_) | Content::Price(_) => Audience::Nobody,
            };
            let is_for_members = notice.author == guests.own || !guests.is_visitor();
            (*name, Entry { place: FeedSection::Notice(notice.slot()), audience, is_for_members })
        })
    }

    fn letter_entries(&self) -> impl Iterator<Item = (Digest, Entry)> {
        self.mail.envelopes().into_iter().map(|(id, author, recipient)| {
            // A member sends its own letters to all others over its links.
            let is_for_members = self.guests.is_visitor() || self.guests.is_guest(&author);
            (id, Entry { place: FeedSection::Letter, audience: Audience::One(recipient), is_for_members })
        })
    }

    fn item_entries(&self) -> impl Iterator<Item = (Digest, Entry)> {
        let claimed: BTreeSet<_> =
            self.guests.notices.of_kind(NoticeKind::Claim).map(|claim| claim.slot().subject).collect();
        self.gates.items_by_age().into_iter().map(move |id| {
            (
                id,
                Entry {
                    place: FeedSection::Item,
                    audience: Audience::WithLog,
                    is_for_members: claimed.contains(&id),
                },
            )
        })
    }
}
