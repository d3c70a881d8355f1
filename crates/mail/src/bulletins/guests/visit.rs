//! Visits. The visitor names its new parcels, hands over those that the member lacked, and asks for the member's. Only the
//! visitor keeps track, so a visit can be lost or repeated at any point.

use jurat_codec as codec;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_gossip::{Budget, Verdict};
use jurat_log::PrivateCommitment;
use jurat_pbft::{Now, ReplicaId};
use serde::{Deserialize, Serialize};

use super::{
    BulletinExchange, GuestStanding,
    admission::{MAX_GUESTS, MAX_GUESTS_OF_ONE},
    backlog::Backlog,
    feed::{Feed, MAX_NAMES, Parcel, Peer},
};
use crate::EntryBytes;
use crate::{BulletinMessage, MAX_GATES};

/// Maximum number of parcels in a visit or a reply.
const MAX_PARCELS: usize = 64;
/// Size from which no further parcel is added, in bytes.
const FULL_BYTES: usize = 64 << 10;
/// Visits of one node to another, per second and at once.
const PACE: (u64, u64) = (10, 50);
/// Time in which a guest earns one entry in the log, in seconds. It can save one for each gate.
const ORDER_SECONDS: u64 = 10;
/// Time after which a member gives up waiting for another's reply, in milliseconds.
const PATIENCE_MILLIS: u64 = 60_000;
/// Time for which new posts wait for those of the next visit, in milliseconds.
const FETCHING_MILLIS: u64 = 3_000;

/// A request to a member.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MailPoll {
    number: u64,
    /// The member's run, and the last number of its feed that the visitor has seen.
    seen: (u64, u64),
    pub(super) wanted: Vec<Digest>,
    offered: Vec<Digest>,
    pub(super) parcels: Vec<Parcel>,
    /// Commitments and tags for the log.
    orders: Vec<(Digest, Digest)>,
}

/// A member's reply to a visit.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Reply {
    number: u64,
    seen: (u64, u64),
    pub(super) listed: Vec<Digest>,
    /// The first of the wanted parcels; `None` for one that is gone.
    pub(super) parcels: Vec<Option<Parcel>>,
    /// The offered parcels that the member lacks.
    lacking: Vec<Digest>,
    /// For each parcel of the visit, false if it should come again later.
    settled: Vec<bool>,
}

/// A visit or a reply on the link between two members.
#[derive(Debug, Serialize, Deserialize)]
enum GuestFrame {
    Visit(MailPoll),
    Reply(Reply),
}

impl GuestFrame {
    fn to_message(&self) -> BulletinMessage {
        BulletinMessage::Guests(EntryBytes(codec::encode(self).into()))
    }
}

/// The reason for turning a guest away.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotHosted {
    /// The visited node has no seat, or the visitor has one.
    #[error("only members take visits, and only from nodes without a seat")]
    Seat,
    /// There is no room for another guest.
    #[error(
        "the council takes {MAX_GUESTS} guests, {MAX_GUESTS_OF_ONE} of one federation: revoke the key of one"
    )]
    Full,
    /// The guest visits too often.
    #[error("too many visits")]
    Hasty,
}

/// A visitor's progress with one member.
#[derive(Debug)]
pub struct Session {
    member: VerifyingKey,
    seen: (u64, u64),
    /// The last number of this node's feed that the member has seen.
    offered: u64,
    /// Time of the last orders that the member got.
    ordered: u64,
    wanted: Backlog,
    owed: Backlog,
    /// True if the member's last list was cut off.
    has_more: bool,
    visits: u64,
    pending: Option<Pending>,
}

/// A visit whose reply has not come.
#[derive(Debug)]
struct Pending {
    since: u64,
    offered: u64,
    ordered: u64,
    wanted: Vec<Digest>,
    /// The names that the visit offered.
    named: Vec<Digest>,
    given: Vec<Digest>,
}

impl Session {
    /// Creates the session with a member.
    #[must_use]
    pub fn new(member: VerifyingKey) -> Self {
        Self {
            member,
            seen: (0, 0),
            offered: 0,
            ordered: 0,
            wanted: Backlog::default(),
            owed: Backlog::default(),
            has_more: false,
            visits: 0,
            pending: None,
        }
    }

    /// Returns true if the member has said that it has a parcel.
    pub(super) fn has_given(&self, name: &Digest, feed: &Feed) -> bool {
        feed.is_among(name, self.offered) && !self.owed.contains(name)
    }
}

impl BulletinExchange {
    /// Returns the next visit, if there is something to hand over or collect, or if `polls` is set.
    pub fn begin_visit(&self, session: &mut Session, polls: bool, now: Now) -> Option<MailPoll> {
        let feed = &self.guests.feed;
        session.owed.retain(|name| feed.contains(name));
        session.wanted.retain(|name| self.lacks(name));
        let (offered, through) = feed.after(session.offered, Peer::Member);
        let wanted: Vec<_> = session.wanted.due(now.elapsed).into_iter().take(MAX_PARCELS).collect();

        let mut given = Vec::new();
        let mut parcels = Vec::new();
        let due = session.owed.due(now.elapsed);
        for (name, parcel) in due.iter().zip(self.pack(Peer::Member, &due)) {
            match parcel {
                Some(parcel) => {
                    given.push(*name);
                    parcels.push(parcel);
                }
                None => session.owed.settle(name, true, now.elapsed),
            }
        }

        // A change must be at the member before the log decides for it.
        let is_handed_over = offered.is_empty() && !session.owed.names().any(|name| feed.is_item(name));
        let has_orders = is_handed_over && session.ordered != self.guests.orders.1;
        let (orders, ordered) =
            if has_orders { self.guests.orders.clone() } else { (Vec::new(), session.ordered) };
        if !(polls || has_orders || session.has_more)
            && offered.is_empty()
            && wanted.is_empty()
            && given.is_empty()
        {
            return None;
        }

        session.visits += 1;
        session.pending = Some(Pending {
            since: now.elapsed,
            offered: through,
            ordered,
            wanted: wanted.clone(),
            named: offered.clone(),
            given,
        });
        Some(MailPoll { number: session.visits, seen: session.seen, wanted, offered, parcels, orders })
    }

    /// Handles the reply to the last visit.
    pub fn end_visit(&mut self, session: &mut Session, reply: Reply, now: Now) {
        let Some(pending) = session.pending.take_if(|_| reply.number == session.visits) else { return };
        session.ordered = pending.ordered;
        for (place, name) in pending.given.iter().enumerate() {
            session.owed.settle(name, reply.settled.get(place) == Some(&true), now.elapsed);
        }
        for name in reply.lacking.into_iter().take(MAX_NAMES).filter(|name| self.guests.feed.contains(name)) {
            session.owed.add(name);
        }
        // A member that has restarted may have lost its data.
        let has_restarted = session.seen.0 != 0 && session.seen.0 != reply.seen.0;
        session.offered = if has_restarted { 0 } else { pending.offered };
        self.guests.drop_postdated(now);
        if !self.guests.is_visitor() {
            return;
        }
        for name in pending.named.iter().chain(&pending.given).filter(|name| !session.owed.contains(name)) {
            self.note_taken(name, now);
        }

        session.has_more = session.wanted.has_room() && reply.listed.len() >= MAX_NAMES;
        if session.wanted.has_room() {
            session.seen = reply.seen;
            reply.listed.into_iter().take(MAX_NAMES).for_each(|name| session.wanted.add(name));
        }
        // A member that lists parcels and never sends one must not keep the guest busy.
        for name in pending.wanted.iter().filter(|_| reply.parcels.is_empty()) {
            session.wanted.settle(name, false, now.elapsed);
        }
        for (name, parcel) in pending.wanted.iter().zip(reply.parcels) {
            let is_done = parcel.is_none_or(|parcel| self.take_parcel(&session.member, parcel, now));
            session.wanted.settle(name, is_done, now.elapsed);
        }

        session.wanted.retain(|name| self.lacks(name));
        let has_tried_all = session.wanted.due(0).is_empty();
        if !pending.wanted.is_empty() && !has_tried_all {
            self.guests.fetching_until = now.elapsed + FETCHING_MILLIS;
        }
        // A member lists nothing until it has this guest's card.
        if has_tried_all && !session.has_more && session.seen.1 > 0 {
            self.note_caught_up(*session.member.as_bytes(), session.wanted.names().next().is_none(), now);
        }
    }

    /// Answers the visit of a guest, for which the registry names this federation.
    pub fn host(
        &mut self,
        guest: &VerifyingKey,
        federation: String,
        visit: MailPoll,
        now: Now,
    ) -> Result<Reply, NotHosted> {
        let key = *guest.as_bytes();
        // A guest would take the silence of a former member for an empty inbox.
        if self.me.is_none() || self.mail.contact.has_left || self.has_seat(&key) {
            return Err(NotHosted::Seat);
        }
        let guests = &mut self.guests;
        guests.standings.insert(key, GuestStanding::Vouched(federation));
        if !guests.has_place_for(&key) {
            guests.count_refusal("too_many_guests");
            return Err(NotHosted::Full);
        }

        guests.budgets.retain(|key, _| guests.standings.contains_key(key));
        let is_guest = guests.is_guest(&key);
        let fresh = || (pace(now), Budget::new(1, ORDER_SECONDS * MAX_GATES as u64, now.elapsed));
        let (visits, entries) = guests.budgets.entry(key).or_insert_with(fresh);
        if visits.spend(1, now.elapsed) != Verdict::Take {
            guests.count_refusal("hasty");
            return Err(NotHosted::Hasty);
        }
        // A gate repeats its order until the log has it.
        let paid = visit
            .orders
            .iter()
            .take_while(|_| is_guest && entries.spend(ORDER_SECONDS, now.elapsed) == Verdict::Take);
        self.effects.order.extend(paid.map(|&(commitment, tag)| PrivateCommitment { commitment, tag }));

        let peer = guests.card_of(&key).map(|card| Peer::Guest { key, has_log: !card.packages.is_empty() });
        Ok(self.reply(guest, peer, visit, now))
    }

    /// Takes a visitor's parcels. Only a guest with a card is a `reader`, and gets any.
    fn reply(&mut self, from: &VerifyingKey, reader: Option<Peer>, visit: MailPoll, now: Now) -> Reply {
        let feed = &self.guests.feed;
        // The feed of a guest has other entries once it follows the log.
        let run = feed.run ^ u64::from(matches!(reader, Some(Peer::Guest { has_log: true, .. })));
        let after = if visit.seen.0 == run { visit.seen.1 } else { 0 };
        let (listed, through) = reader.map_or_default(|reader| feed.after(after, reader));

        Reply {
            number: visit.number,
            seen: (run, through),
            listed,
            parcels: reader.map_or_default(|reader| self.pack(reader, &visit.wanted)),
            lacking: visit.offered.into_iter().take(MAX_NAMES).filter(|name| self.lacks(name)).collect(),
            settled: visit
                .parcels
                .into_iter()
                .take(MAX_PARCELS)
                .map(|parcel| self.take_parcel(from, parcel, now))
                .collect(),
        }
    }

    fn lacks(&self, name: &Digest) -> bool {
        !self.guests.feed.contains(name) && !self.guests.notices.is_confirmed(&self.guests.own, *name)
    }

    /// Returns as many of the first parcels as fit.
    fn pack(&self, peer: Peer, names: &[Digest]) -> Vec<Option<Parcel>> {
        let mut bytes = 0;
        let fits = |parcel: &Option<Parcel>| {
            let has_room = bytes < FULL_BYTES;
            bytes += codec::encode(parcel).len();
            has_room
        };
        names.iter().take(MAX_PARCELS).map(|name| self.parcel_for(peer, name)).take_while(fits).collect()
    }

    /// Offers the linked members what is new here.
    pub(super) fn visit_members(&mut self, now: Now) {
        let mut sessions = std::mem::take(&mut self.guests.sessions);
        sessions.retain(|member, _| self.is_up(*member));
        for (id, member) in self.neighbours.iter().filter(|(_, member)| member.is_up) {
            let (session, pace) =
                sessions.entry(*id).or_insert_with(|| (Session::new(member.key), pace(now)));
            let is_free =
                session.pending.as_ref().is_none_or(|pending| pending.since + PATIENCE_MILLIS <= now.elapsed);
            if is_free
                && pace.left(now.elapsed) > 0
                && let Some(visit) = self.begin_visit(session, false, now)
                && pace.spend(1, now.elapsed) == Verdict::Take
            {
                self.effects.send.push((*id, GuestFrame::Visit(visit).to_message()));
            }
        }
        self.guests.sessions = sessions;
    }

    pub(in crate::bulletins) fn hear_of_guests(&mut self, from: ReplicaId, bytes: &[u8], now: Now) {
        let Some(key) = self.neighbours.get(&from).map(|member| member.key) else { return };
        match codec::decode(bytes).ok() {
            Some(GuestFrame::Visit(visit)) => {
                let reply = self.reply(&key, None, visit, now);
                self.effects.send.push((from, GuestFrame::Reply(reply).to_message()));
            }
            Some(GuestFrame::Reply(reply)) => {
                let Some((mut session, pace)) = self.guests.sessions.remove(&from) else { return };
                self.end_visit(&mut session, reply, now);
                self.guests.sessions.insert(from, (session, pace));
            }
            None => self.sent_bad(from, now),
        }
    }
}

const fn pace(now: Now) -> Budget {
    Budget::new(PACE.0, PACE.1, now.elapsed)
}

#[cfg(test)]
mod pins {
    use jurat_pins::{bytes, check, check_enum, check_with, digest, pinned};

    use super::*;

    #[test]
    fn visits_and_replies() {
        let notice = codec::decode(&pinned("notice")[0]).unwrap();
        check_enum(
            "parcel",
            &[Parcel::Notice(notice), Parcel::Letter(bytes("letter")), Parcel::Item(bytes("item"))],
        );

        let visit = MailPoll {
            number: 1,
            seen: (2, 3),
            wanted: vec![digest(4)],
            offered: vec![digest(5)],
            parcels: vec![Parcel::Letter(bytes("letter"))],
            orders: vec![(digest(6), digest(7))],
        };
        check("visit", std::slice::from_ref(&visit));
        let reply = Reply {
            number: 1,
            seen: (2, 3),
            listed: vec![digest(4)],
            parcels: vec![Some(Parcel::Item(bytes("item"))), None],
            lacking: vec![digest(5)],
            settled: vec![true, false],
        };
        let frames = [GuestFrame::Visit(visit), GuestFrame::Reply(reply)];
        check_enum("guest message", &frames);
        let encode = |frame: &GuestFrame| codec::encode(&frame.to_message());
        check_with("guest frame", &frames, encode, |bytes| {
            let BulletinMessage::Guests(body) = codec::decode(bytes).ok()? else { return None };
            codec::decode(&body.0).ok()
        });
    }
}
