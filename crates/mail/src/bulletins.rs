//! Bulletins among members: a board, and the messages that keep all members' boards the same.
//!
//! New bulletins spread at once (`jurat_gossip::Spreader`); a member that was away asks the others for those
//! that it lacks (`jurat_gossip::Initiator`), one after the other. Every bulletin passes the board's one check,
//! and only those that pass it are kept and passed on.
//!
//! Apply [`BulletinEffects`] in the order of their fields: an accepted bulletin is durable before anybody hears
//! of it.

mod catching_up;
mod delivery;
mod file_handle;
mod gap_handle;
mod gate_handle;
pub(crate) mod guests;
mod item;
mod mail_handle;
mod message;
mod offers;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use jurat_bulletin::{
    Accepted, Board, BoardLimits, BulletinKey, Origin, Refusal, Rules, Subscriber, UnixSeconds,
};
use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_gossip::{
    CatchUp, Quota, QuotaLimits, SpreadCounts, SpreadMessage, SpreadOutput, Spreader, ViewSize,
};
use jurat_log::PrivateCommitment;
use jurat_pbft::{Now, ReplicaId};
use rand::{Rng, rngs::StdRng};

use super::{EntryBytes, GateChange, GateExchange, MailChange, MailExchange};
use guests::Guests;
use item::{GATE_ITEM, Item, NotTaken, POSTING};
pub use message::BulletinMessage;
use offers::Offers;

/// Maximum time until the next wake, in milliseconds: bulletins expire by the second.
const TICK_MILLIS: u64 = 1_000;

/// The quota of one member for messages about bulletins. Honest members pass nothing bad on; 32 bad items at
/// once, and one a second, are forgiven.
const LIMITS: QuotaLimits = QuotaLimits {
    bytes: (8 << 20, 32 << 20),
    messages: (2_000, 8_000),
    score: (32, 1_024),
    bad: 32,
    cut_off: 60_000,
};

/// Work for the caller, to be done in this order.
#[derive(Debug, Default)]
pub struct BulletinEffects {
    /// Postings to store.
    pub persist: Vec<PersistedPosting>,
    /// Bulletins to remove from the store.
    pub forget: Vec<BulletinKey>,
    /// Rows of mail to store or remove.
    pub mail: Vec<MailChange>,
    /// Rows of gates to store or remove.
    pub gates: Vec<GateChange>,
    /// Commitments to have ordered, once everything above is durable.
    pub order: Vec<PrivateCommitment>,
    /// Subscribers to notify, once everything above is durable. The first number is an index into `persist`.
    pub deliver: Vec<(usize, Vec<Subscriber>)>,
    /// Messages to send, once everything above is durable.
    pub send: Vec<(ReplicaId, BulletinMessage)>,
}

/// An accepted posting.
#[derive(Debug, Clone)]
pub struct PersistedPosting {
    /// Its place on the board.
    pub key: BulletinKey,
    /// The posting, encoded.
    pub bytes: Arc<[u8]>,
}

/// Counters since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ExchangeCounts {
    /// Accepted bulletins, from anybody.
    pub accepted: u64,
    /// Accepted bulletins that came from members.
    pub from_members: u64,
    /// Messages from senders that are not members now.
    pub strangers: u64,
    /// Messages dropped because a member sent too much, or too many bad ones before.
    pub over_quota: u64,
    /// Number of times that a member was cut off for bad bulletins, or for repeatedly sending too much.
    pub cut_offs: u64,
    /// Reconciliations after which this board has everything of another's that it accepts.
    pub reconciled: u64,
    /// Reconciliations that were abandoned or refused.
    pub unreconciled: u64,
}

#[derive(Debug)]
struct Neighbour {
    key: VerifyingKey,
    is_up: bool,
    quota: Quota,
}

/// The bulletins of a node, and the node's part in spreading them.
#[derive(Debug)]
pub struct BulletinExchange {
    board: Board,
    /// Bulletins on the board and items kept for gates, by their names in reconciliation.
    items: BTreeMap<Digest, Item>,
    me: Option<ReplicaId>,
    neighbours: BTreeMap<ReplicaId, Neighbour>,
    /// The nodes with a link, including one that has yet to join.
    links: BTreeSet<ReplicaId>,
    spreader: Option<Spreader<ReplicaId>>,
    /// Counters of the spreaders of earlier councils.
    spread_before: SpreadCounts,
    /// The part of these counters that is about gates and answers.
    spread_private: SpreadCounts,
    catching_up: CatchUp<ReplicaId>,
    mail: MailExchange,
    gates: GateExchange,
    guests: Guests,
    /// Latest time at which new gate messages are given to their gates.
    feed_by: u64,
    /// The last second in which the gates were checked for outages.
    outages_tracked: UnixSeconds,
    /// Letters on their way to other members.
    offers: Offers,
    /// Time at which letters that are not in the log yet are submitted again.
    order_at: u64,
    /// The time at which the prekeys are sent again.
    prekeys_at: u64,
    tells_when_read: bool,
    entropy: StdRng,
    counts: ExchangeCounts,
    effects: BulletinEffects,
}

impl BulletinExchange {
    /// Creates an empty board without neighbours.
    #[must_use]
    pub fn new(rules: Rules, limits: BoardLimits, key: SigningKey, entropy: StdRng) -> Self {
        Self {
            board: Board::new(rules, limits),
            items: BTreeMap::new(),
            me: None,
            neighbours: BTreeMap::new(),
            links: BTreeSet::new(),
            spreader: None,
            spread_before: SpreadCounts::default(),
            spread_private: SpreadCounts::default(),
            catching_up: CatchUp::default(),
            mail: MailExchange::new(rules, key.clone()),
            guests: Guests::new(rules, key.clone()),
            gates: GateExchange::new(rules.network, key),
            feed_by: 0,
            outages_tracked: UnixSeconds(0),
            offers: Offers::default(),
            order_at: 0,
            prekeys_at: mail_handle::PREKEYS_MILLIS,
            tells_when_read: false,
            entropy,
            counts: ExchangeCounts::default(),
            effects: BulletinEffects::default(),
        }
    }

    /// Replaces the source of entropy, so that letters and keys of one time reveal nothing about those of
    /// another.
    pub fn renew_entropy(&mut self, entropy: StdRng) {
        self.entropy = entropy;
    }

    /// Restores a stored posting. Returns the reason if it has expired, or was never a bulletin.
    pub fn restore(&mut self, now: Now, posting: &[u8]) -> Result<(), Refusal> {
        let accepted = self.board.receive(unix_seconds(now), posting, Origin::Disk)?;
        self.items.insert(item::name(&accepted.key), Item::Bulletin(accepted.key));
        Ok(())
    }

    /// Sets the council: this node's place in it, and the other members.
    pub fn set_council(
        &mut self,
        me: Option<ReplicaId>,
        others: &BTreeMap<ReplicaId, VerifyingKey>,
        now: Now,
    ) {
        let has_joined = self.me.is_none() && me.is_some();
        self.me = me;
        self.neighbours.retain(|id, _| others.contains_key(id));
        for (id, key) in others {
            let quota = Quota::new(LIMITS, now.elapsed);
            self.neighbours.entry(*id).or_insert(Neighbour { key: *key, is_up: false, quota });
        }
        self.catching_up.retain(|id| others.contains_key(id));
        self.offers.retain(|id| others.contains_key(&id));
        self.admit_guests();

        // A newcomer keeps the links over which it copied the log, but nobody has heard its greetings there.
        for member in self.links.clone() {
            if has_joined || !self.is_up(member) {
                self.up(member, now);
            }
        }

        let before = self.spreader.take();
        let seed = self.entropy.next_u64();
        let anchored = |me| {
            let others: Vec<ReplicaId> = others.keys().copied().collect();
            Spreader::new(me, ViewSize::of(1 + others.len()), &others, seed, now.elapsed)
        };
        self.spreader = me.filter(|_| !others.is_empty()).map(anchored);

        let Some(before) = before else { return };
        self.spread_before = combine(self.spread_before, before.counts(), u64::saturating_add);
        if let Some(spreader) = &mut self.spreader {
            spreader.inherit(before);
        }
    }

    /// Reports a link to a member.
    pub fn up(&mut self, member: ReplicaId, now: Now) {
        self.links.insert(member);
        if let Some(neighbour) = self.neighbours.get_mut(&member) {
            neighbour.is_up = true;
            let key = neighbour.key;
            self.catching_up.due(member, now.elapsed);
            self.guests.relink(member);
            self.greet(member, &key, now);
        }
    }

    /// Reports that the link to a member is gone.
    pub fn down(&mut self, member: ReplicaId, now: Now) {
        self.links.remove(&member);
        if let Some(neighbour) = self.neighbours.get_mut(&member) {
            neighbour.is_up = false;
        }
        self.catching_up.lost(member);
        self.offers.close(member);
        let outputs = self.spreader.as_mut().map(|spreader| spreader.lost(member));
        self.carry_out(outputs.unwrap_or_default(), now);
    }

    /// Accepts a posting of a non-member and passes it on. `trust` is this node's trust in the sender, 0 to
    /// 10 000. A refusal is counted and changes nothing else.
    pub fn post(&mut self, posting: &[u8], trust: u16, now: Now) -> Result<BulletinKey, Refusal> {
        let accepted = self.board.receive(unix_seconds(now), posting, Origin::Sender { trust })?;
        self.keep_posting(&accepted, posting);
        if let Some(spreader) = &mut self.spreader {
            // The board accepts nothing longer than a body that can be spread.
            let body = item::body(POSTING, posting);
            let outputs = spreader.broadcast(body.into(), now.elapsed).map(|(_, outputs)| outputs);
            self.carry_out(outputs.unwrap_or_default(), now);
        }
        Ok(accepted.key)
    }

    /// Handles a message from a member; `bytes` is its size on the link.
    pub fn receive(&mut self, from: ReplicaId, message: BulletinMessage, bytes: usize, now: Now) {
        let Some(neighbour) = self.neighbours.get_mut(&from) else {
            self.counts.strangers += 1;
            return;
        };
        // Requested postings come at our own pace, so they don't count.
        let asked_for =
            matches!(message, BulletinMessage::Postings { .. }) && self.catching_up.is_awaiting(from);
        let was_cut_off = neighbour.quota.is_cut_off(now.elapsed);
        if !asked_for && neighbour.quota.take(bytes, now.elapsed).is_err() {
            self.counts.over_quota += 1;
            self.counts.cut_offs += u64::from(!was_cut_off && neighbour.quota.is_cut_off(now.elapsed));
            return;
        }
        match message {
            BulletinMessage::Guests(EntryBytes(bytes)) => self.hear_of_guests(from, &bytes, now),
            BulletinMessage::Spread(message) => self.hear_spread(from, message, now),
            BulletinMessage::Ask(EntryBytes(bytes)) => self.asked(from, &bytes, now),
            BulletinMessage::Answer(EntryBytes(bytes)) => self.answered(from, &bytes, now),
            BulletinMessage::Postings { covered, postings } => self.fetched(from, covered, &postings, now),
            BulletinMessage::Prekeys(prekeys) => self.hear_prekeys(from, &prekeys, now),
            BulletinMessage::Packages(packages) => self.hear_packages(from, &packages, now),
            BulletinMessage::Mail(EntryBytes(letter)) => {
                let key = neighbour.key;
                self.mail_arrives(&key, &letter, now);
            }
            BulletinMessage::Filed(letter) => {
                let key = neighbour.key;
                self.letter_was_filed(from, &key, &letter, now);
            }
        }
    }

    fn hear_spread(&mut self, from: ReplicaId, message: SpreadMessage<ReplicaId>, now: Now) {
        let is_private =
            matches!(&message, SpreadMessage::Body { body, .. } if body.first() == Some(&GATE_ITEM));
        let before = is_private.then(|| self.spread_counts());
        let outputs = self.spreader.as_mut().map(|spreader| spreader.receive(from, message, now.elapsed));
        self.carry_out(outputs.unwrap_or_default(), now);
        if let Some(before) = before {
            let added = combine(self.spread_counts(), before, u64::saturating_sub);
            self.spread_private = combine(self.spread_private, added, u64::saturating_add);
        }
    }

    /// Does the work that is due.
    pub fn wake(&mut self, now: Now) {
        for key in self.board.expire(unix_seconds(now)) {
            self.items.remove(&item::name(&key));
            self.effects.forget.push(key);
        }
        let outputs = self
            .spreader
            .as_mut()
            .filter(|spreader| spreader.next_wake() <= now.elapsed)
            .map(|spreader| spreader.wake(now.elapsed));
        self.carry_out(outputs.unwrap_or_default(), now);
        self.catch_up(now);
        self.wake_mail(now);
        self.wake_gates(now);
        self.wake_guests(now);
    }

    /// Latest time of the next wake, on the clock of [`Now::elapsed`].
    #[must_use]
    pub fn next_wake(&self, now: Now) -> u64 {
        let tick =
            self.next_gates(now).min(self.offers.next_turn(now.elapsed)).min(now.elapsed + TICK_MILLIS);
        self.spreader.as_ref().map_or(tick, |spreader| spreader.next_wake().min(tick))
    }

    /// Returns the work for the caller, and clears it.
    pub fn take_effects(&mut self) -> BulletinEffects {
        self.effects.mail.extend(self.mail.take_sealed_changes(&mut self.entropy));
        self.effects.gates.extend(self.gates.take_changes(&mut self.entropy));
        self.effects.order.extend(self.gates.take_order());
        std::mem::take(&mut self.effects)
    }

    /// The board.
    #[must_use]
    pub const fn board(&self) -> &Board {
        &self.board
    }

    /// The mail.
    #[must_use]
    pub const fn mail(&self) -> &MailExchange {
        &self.mail
    }

    /// The board, for subscriptions.
    pub const fn board_mut(&mut self) -> &mut Board {
        &mut self.board
    }

    /// Counters since the start.
    #[must_use]
    pub const fn counts(&self) -> ExchangeCounts {
        self.counts
    }

    /// Counters of spreading since the start. They are public, so bodies for gates and answers don't count.
    #[must_use]
    pub fn spread_counts(&self) -> SpreadCounts {
        let present = self.spreader.as_ref().map_or_default(Spreader::counts);
        let all = combine(self.spread_before, present, u64::saturating_add);
        combine(all, self.spread_private, u64::saturating_sub)
    }

    /// Stores and delivers a posting that the board has accepted.
    fn keep_posting(&mut self, accepted: &Accepted, posting: &[u8]) {
        self.counts.accepted += 1;
        self.items.insert(item::name(&accepted.key), Item::Bulletin(accepted.key));
        if !accepted.subscribers.is_empty() {
            self.effects.deliver.push((self.effects.persist.len(), accepted.subscribers.clone()));
        }
        self.effects.persist.push(PersistedPosting { key: accepted.key, bytes: posting.into() });
    }

    /// Accepts a body that a member passed on: a posting or an item for gates.
    fn take_from(&mut self, from: ReplicaId, body: &[u8], now: Now) -> Result<(), NotTaken> {
        let taken = match body.split_first() {
            Some((&POSTING, posting)) => {
                let taken = self.board.receive_relayed(unix_seconds(now), posting);
                self.counts.from_members += u64::from(taken.is_ok());
                taken.map(|accepted| self.keep_posting(&accepted, posting)).map_err(NotTaken::Posting)
            }
            Some((&GATE_ITEM, item)) => self.take_gate_item(from, item, now),
            _ => Err(NotTaken::Kind),
        };
        if taken.as_ref().is_err_and(NotTaken::is_bad) {
            self.sent_bad(from, now);
        }
        taken
    }

    fn take_gate_item(&mut self, from: ReplicaId, item: &[u8], now: Now) -> Result<(), NotTaken> {
        let Some(introducer) = self.neighbours.get(&from).map(|neighbour| neighbour.key) else {
            return Err(NotTaken::Kind);
        };
        let taken = self.gates.arrive(item, &introducer, unix_seconds(now));
        let id = taken.map_err(NotTaken::Gate)?;
        self.items.insert(id, Item::Gate(id));
        Ok(())
    }

    fn sent_bad(&mut self, from: ReplicaId, now: Now) {
        if let Some(neighbour) = self.neighbours.get_mut(&from)
            && neighbour.quota.bad(now.elapsed)
        {
            self.counts.cut_offs += 1;
        }
    }

    fn carry_out(&mut self, outputs: Vec<SpreadOutput<ReplicaId>>, now: Now) {
        let mut outputs = VecDeque::from(outputs);
        while let Some(output) = outputs.pop_front() {
            let more = match output {
                SpreadOutput::Send { to, message } if self.is_up(to) => {
                    self.effects.send.push((to, BulletinMessage::Spread(message)));
                    None
                }
                SpreadOutput::Send { to, .. } => self.spreader.as_mut().map(|spreader| spreader.lost(to)),
                SpreadOutput::Check { id, from, body } => {
                    let good = self.take_from(from, &body, now).is_ok();
                    self.spreader.as_mut().map(|spreader| spreader.checked(id, good, now.elapsed))
                }
            };
            outputs.extend(more.unwrap_or_default());
        }
    }

    fn is_up(&self, member: ReplicaId) -> bool {
        self.neighbours.get(&member).is_some_and(|neighbour| neighbour.is_up)
    }
}

/// Returns the calendar time in seconds.
fn unix_seconds(now: Now) -> UnixSeconds {
    UnixSeconds(u32::try_from(now.wall.0 / 1000).unwrap_or(u32::MAX))
}

/// Applies an operation to each pair of counters.
fn combine(a: SpreadCounts, b: SpreadCounts, operation: fn(u64, u64) -> u64) -> SpreadCounts {
    SpreadCounts {
        bodies: operation(a.bodies, b.bodies),
        checks: operation(a.checks, b.checks),
        duplicates: operation(a.duplicates, b.duplicates),
        refused: operation(a.refused, b.refused),
        oversized: operation(a.oversized, b.oversized),
        unchecked_full: operation(a.unchecked_full, b.unchecked_full),
        missing_full: operation(a.missing_full, b.missing_full),
        given_up: operation(a.given_up, b.given_up),
        unknown_grafts: operation(a.unknown_grafts, b.unknown_grafts),
        hasty_summaries: operation(a.hasty_summaries, b.hasty_summaries),
        own_name: operation(a.own_name, b.own_name),
    }
}

#[cfg(test)]
mod tests;
