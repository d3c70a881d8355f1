//! Guests: nodes outside the council that use its mail and gates.
//!
//! A guest runs the same exchange as a member, and its letters and posts wait in the same spools. It has no links, so
//! whatever a link would vouch for is a signed [`notice`] instead. A guest [`visit`]s members to hand over and collect
//! letters, posts and notices, and members pass them on to each other in the same way. No single member is believed.

mod admission;
mod backlog;
mod contact;
mod feed;
mod gaps;
mod intake;
mod names;
mod notice;
mod notices;
mod orders;
mod sources;
mod thefts;
mod ticket;
mod visit;

use std::collections::{BTreeMap, BTreeSet};

use jurat_bulletin::Rules;
use jurat_codec as codec;
use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_gossip::Budget;
use jurat_pbft::{Now, ReplicaId};

use super::{BulletinExchange, unix_seconds};
use crate::{EntryBytes, INBOX_LIFE, mail::GapStart};
pub use admission::GuestStanding;
use feed::Feed;
use notice::{Card, Content, Notice, NoticeKind, Slot};
use notices::Notices;
pub use sources::Custody;
pub use ticket::{GuestRequest, Ticket, TicketError};
pub use visit::{MailPoll, NotHosted, Reply, Session};

/// A link key, as it is stored and sent.
type Key = [u8; 32];

/// The addressee of a confirmation that concerns only the members.
const NOBODY: Key = [0; 32];

/// A guest's stand-in for a seat. It never leaves the node.
const NO_SEAT: ReplicaId = ReplicaId(u16::MAX);

/// The part that a node plays.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Part {
    Member,
    Guest { name: String, has_log: bool },
}

/// Everything that a node knows about guests, or as a guest.
#[derive(Debug)]
pub(super) struct Guests {
    rules: Rules,
    key: SigningKey,
    own: Key,
    part: Part,
    notices: Notices,
    /// The standing of each guest: by the registry on a member, and by the members' lists on a guest.
    standings: BTreeMap<Key, GuestStanding>,
    /// Authors of cards that wait until the registry was asked about them.
    applicants: BTreeSet<Key>,
    /// The other guests that have a card and a federation.
    admitted: BTreeSet<VerifyingKey>,
    /// Time of each card whose keys the mail and the gates have.
    adopted: BTreeMap<Key, u64>,
    feed: Feed,
    /// A member's visits to the others, and their pace.
    sessions: BTreeMap<ReplicaId, (Session, Budget)>,
    /// The limits of each guest on visits, and on entries for the log.
    budgets: BTreeMap<Key, (Budget, Budget)>,
    /// The commitments and tags that a guest last asked to have ordered, and the time of that.
    orders: (Vec<(Digest, Digest)>, u64),
    /// Time at which a guest next looks for letters whose commitments the log lacks.
    repeat_orders_at: u64,
    /// Time until which a guest expects more items of gates.
    fetching_until: u64,
    /// The link keys of former members.
    former_members: BTreeSet<Key>,
    /// The calendar time at which each member last had nothing more for this guest, in milliseconds.
    emptied: BTreeMap<Key, u64>,
    /// The time of the latest notice of this node that was on its disk at the start, in milliseconds.
    restored_through: u64,
    /// The earliest time in a notice that this run has signed, in milliseconds.
    signing_since: u64,
    refused: BTreeMap<&'static str, u64>,
}

impl Guests {
    pub(super) fn new(rules: Rules, key: SigningKey) -> Self {
        Self {
            rules,
            own: *key.verifying_key().as_bytes(),
            key,
            part: Part::Member,
            notices: Notices::default(),
            standings: BTreeMap::new(),
            applicants: BTreeSet::new(),
            admitted: BTreeSet::new(),
            adopted: BTreeMap::new(),
            feed: Feed::default(),
            sessions: BTreeMap::new(),
            budgets: BTreeMap::new(),
            orders: (Vec::new(), 0),
            repeat_orders_at: 0,
            fetching_until: 0,
            former_members: BTreeSet::new(),
            emptied: BTreeMap::new(),
            restored_through: 0,
            signing_since: u64::MAX,
            refused: BTreeMap::new(),
        }
    }

    fn is_visitor(&self) -> bool {
        self.part != Part::Member
    }

    /// Returns true if another node with this key is a guest.
    pub(super) fn is_guest(&self, key: &Key) -> bool {
        self.admitted.iter().any(|guest| guest.as_bytes() == key)
    }

    /// Returns true if a guest is in the middle of collecting items.
    pub(super) const fn is_fetching(&self, now: Now) -> bool {
        now.elapsed < self.fetching_until
    }

    /// Begins anew with a member whose link has come up, since it may have lost its data.
    pub(super) fn relink(&mut self, member: ReplicaId) {
        self.sessions.remove(&member);
    }

    /// Confirms a letter to its author, unless a link can do that.
    pub(super) fn confirm(&mut self, to: &Key, of: Digest, now: Now) {
        if (self.is_visitor() || self.is_guest(to)) && !self.notices.is_confirmed(&self.own, of) {
            self.publish(Content::Confirmation { to: *to, of }, now);
        }
    }

    /// Has a guest's new item counted against its own share at all members.
    pub(super) fn claim(&mut self, item: Digest, now: Now) {
        if self.is_visitor() {
            self.publish(Content::Claim(item), now);
        }
    }

    fn publish(&mut self, content: Content, now: Now) {
        // The notice has to replace the earlier one even if the clock was set back.
        let earlier = self.notices.get(&content.slot(self.own));
        let time = now.wall.0.max(earlier.map_or(0, |notice| notice.time + 1));
        self.signing_since = self.signing_since.min(time);
        self.notices.keep(Notice::sign(content, time, &self.key, self.rules.network));
    }

    /// Publishes a card or a list if it has changed, or is older than `age` milliseconds.
    fn renew(&mut self, content: Content, age: u64, now: Now) {
        let earlier = self.notices.get(&content.slot(self.own));
        if earlier
            .is_none_or(|notice| notice.content != content || now.wall.0.saturating_sub(notice.time) > age)
        {
            self.publish(content, now);
        }
    }

    fn card_of(&self, key: &Key) -> Option<&Card> {
        self.notices.get(&Slot::only(NoticeKind::Card, *key))?.card()
    }

    fn count_refusal(&mut self, reason: &'static str) {
        *self.refused.entry(reason).or_default() += 1;
    }
}

impl BulletinExchange {
    /// Like [`set_council`](Self::set_council), for a guest with this name.
    pub fn set_hosts(
        &mut self,
        members: &BTreeMap<ReplicaId, VerifyingKey>,
        name: &str,
        has_log: bool,
        now: Now,
    ) {
        self.guests.part = Part::Guest { name: name.into(), has_log };
        self.mail.contact.lacks_gates = !has_log;
        self.set_council(Some(NO_SEAT), members, now);
        self.spreader = None;
        self.count_lists();
    }

    /// Restores the stored notices. Call this, and on a member [`judge_guests`](Self::judge_guests), before restoring mail.
    pub fn restore_notices(&mut self, rows: &[Vec<u8>]) {
        for notice in rows.iter().filter_map(|row| codec::decode::<Notice>(row).ok()) {
            if notice.author == self.guests.own {
                self.guests.restored_through = self.guests.restored_through.max(notice.time);
            }
            self.guests.notices.restore(notice);
        }
        self.mail.restore_names();
        self.count_lists();
    }

    /// Returns the notices to store or remove together with the effects, and clears them.
    pub fn take_notice_changes(&mut self) -> Vec<(Digest, Option<Vec<u8>>)> {
        self.guests.notices.take_changes()
    }

    /// Returns the number of refused visits and parcels, by reason.
    pub fn guest_refusals(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.guests.refused.iter().map(|(reason, count)| (*reason, *count))
    }

    pub(super) fn wake_guests(&mut self, now: Now) {
        if self.guests.notices.expire(u64::from(self.mail.agreed_time(unix_seconds(now)).0) * 1_000) {
            self.count_lists();
            self.admit_guests();
        }
        self.remember_names(now);
        // A council without guests neither signs nor sends anything for them.
        if self.me.is_none() || !self.guests.is_visitor() && self.guests.standings.is_empty() {
            return;
        }

        self.renew_card(now);
        self.adopt_cards();
        if self.guests.is_visitor() {
            let price = self.mail.message_price(crate::mail::Cargo::Words);
            self.guests.renew(Content::Price(price.amount()), u64::MAX, now);
            self.collect_orders(now);
        } else {
            self.renew_list(now);
            for start in GapStart::ALL {
                self.announce_gap(start, now);
            }
        }
        self.refresh_feed(now);
        self.visit_members(now);
    }

    fn renew_card(&mut self, now: Now) {
        let Some((prekey, from_anybody)) = self.mail.own_terms() else { return };
        let (name, has_log) = match &self.guests.part {
            Part::Member => ("", true),
            Part::Guest { name, has_log } => (name.as_str(), *has_log),
        };
        let card = Card {
            name: EntryBytes(name.as_bytes().into()),
            prekey: EntryBytes(prekey.encode().into()),
            packages: if has_log { self.gates.published(unix_seconds(now)) } else { Vec::new() },
            from_anybody: u32::try_from(from_anybody).unwrap_or(u32::MAX),
            effort: self.mail.least_price().amount(),
        };
        self.guests.note_price(card.effort, now);
        // Members forget the card of a guest that stays away, and take no expired one.
        self.guests.renew(Content::Card(card), u64::from(INBOX_LIFE) * 1_000, now);
    }

    /// Gives mail and gates the keys of those nodes to which this one has no link.
    fn adopt_cards(&mut self) {
        let hosts =
            self.neighbours.values().map(|member| &member.key).filter(|_| self.guests.part != Part::Member);
        for owner in self.guests.admitted.iter().chain(hosts) {
            let Some(notice) = self.guests.notices.get(&Slot::only(NoticeKind::Card, *owner.as_bytes()))
            else {
                continue;
            };
            if self.guests.adopted.insert(notice.author, notice.time) != Some(notice.time)
                && let Some(card) = notice.card()
            {
                self.mail.adopt(owner, &card.prekey.0);
                // The gates count bad packages, which only keep their owner from being invited.
                let _ = self.gates.accept_packages(owner, &card.packages);
            }
        }
    }
}

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;
