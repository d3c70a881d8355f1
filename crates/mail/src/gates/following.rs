//! Incoming messages of gates, and the log entries that decide between their commits.

use std::mem;

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::{Advance, CommitTag, Decision, Delivery, Gate, GateId, Packages, Refusal};
use jurat_log::PrivateCommitment;
use rand::rngs::StdRng;

use super::{
    Answered, GateChange, GateExchange, GateNews, GateRow, GateView, ITEM_LIFE, ItemRefusal, MemberPackages,
    NotDone, PlainRow, StorageKey, entry_of,
    held::{HeldGate, Unsent, decode_note},
    inviting::Logged,
    spool::{self, Kind},
};
use crate::MailExchange;

/// Time after which changes of this node that wait for the log are submitted again, in seconds.
const ORDER_SECONDS: u32 = 5;
/// Maximum number of steps in which a gate catches up before a post: ranges of the log, and commits that have arrived.
const CATCH_UP_STEPS: usize = 64;

/// A range of the log.
#[derive(Debug, Default)]
pub struct Stretch {
    /// The private commitments in the range, with their indices.
    pub commitments: Vec<(u64, PrivateCommitment)>,
    /// The first index after the range. It equals the first index of the range if the log has no more.
    pub end: u64,
}

impl GateExchange {
    /// Handles an item that a member passed on.
    pub fn arrive(
        &mut self,
        bytes: &[u8],
        from: &VerifyingKey,
        now: UnixSeconds,
    ) -> Result<Digest, ItemRefusal> {
        self.arrive_in(*from.as_bytes(), bytes, now)
    }

    /// Handles an item that counts against a share.
    pub(super) fn arrive_in(
        &mut self,
        share: [u8; 32],
        bytes: &[u8],
        now: UnixSeconds,
    ) -> Result<Digest, ItemRefusal> {
        let id = self.spool.take(bytes, share, now).inspect_err(|refusal| {
            if *refusal != ItemRefusal::Again {
                self.counts.refuse(refusal.reason());
            }
        })?;
        self.counts.kept += 1;
        self.dirty_items.insert(id);
        self.sort(id);
        Ok(id)
    }

    /// Queues an item for later processing, according to its kind.
    fn sort(&mut self, id: Digest) {
        match self.spool.undone(&id) {
            Some((Kind::Invitation, _)) => self.untried.push(id),
            Some((Kind::Message(_), _)) => self.unfed.extend(self.spool.until(&id).map(|until| (until, id))),
            None => {}
        }
    }

    /// Returns the gates that lack an ordered change, although they have taken all items that are here.
    pub fn stranded(&self) -> impl Iterator<Item = GateView> {
        let is_stranded = |held: &HeldGate| held.awaits_commit() && !held.is_full() && !self.has_unfed();
        self.gates.iter().filter(move |(_, held)| is_stranded(held)).map(|(id, held)| held.view(*id))
    }

    /// Returns true if there are messages that their gates have not received yet.
    #[must_use]
    pub fn has_unfed(&self) -> bool {
        !self.unfed.is_empty()
    }

    /// Gives new messages to their gates in the order of their times. After an absence they arrive in any
    /// order, and a gate keeps the keys of a limited number of earlier messages.
    pub fn feed_new(&mut self, now: UnixSeconds) {
        for (_, id) in mem::take(&mut self.unfed) {
            self.feed(&id, now, true);
        }
        self.gates.values_mut().for_each(HeldGate::sort_new);
    }

    /// Gives a message to its gate, if that is a gate of this node and has room. With `is_new` false, the gate
    /// may have had the message before, so a refusal is not counted.
    fn feed(&mut self, id: &Digest, now: UnixSeconds, is_new: bool) {
        let Some((Kind::Message(head), bytes)) = self.spool.undone(id) else { return };
        let Some(held) = self.gates.get_mut(&head.gate) else { return };
        let is_full = held.is_full();
        let Some(gate) = held.gate.as_mut().filter(|_| !is_full) else { return };
        let is_early = head.epoch > gate.epoch();
        match gate.receive(spool::body(&bytes)) {
            // The message is given to the gate again when that has moved on.
            Err(Refusal::Full) => {
                self.counts.refuse(Refusal::Full.reason());
                return;
            }
            Err(refusal) => {
                // A commit that stops the gate also changes it.
                held.is_dirty |= matches!(refusal, Refusal::Stopped(_));
                // An author that was rolled back uses a key again, which its readers have erased.
                if is_new && refusal == Refusal::Doubled {
                    let made = self.spool.until(id).map_or(now.0, spool::made);
                    self.news.push(GateNews::Missed { from: made, until: made });
                }
                if is_new || matches!(refusal, Refusal::Stopped(_)) {
                    self.counts.refuse(refusal.reason());
                }
            }
            Ok(delivery) => {
                held.is_dirty = true;
                match delivery {
                    // The gate may drop it in favour of a message of a nearer epoch.
                    Delivery::Waiting if is_early => return,
                    Delivery::Waiting => {}
                    Delivery::Post(post) => {
                        held.note_post(post, now.0);
                        self.counts.posts += 1;
                    }
                    Delivery::Advanced(advance) => {
                        self.set_done(id);
                        self.has_advanced(head.gate, *advance, now);
                    }
                }
            }
        }
        self.set_done(id);
    }

    /// Gives a gate the kept messages that it could not accept before.
    pub(super) fn feed_again(&mut self, gate: GateId, now: UnixSeconds) {
        // Messages of later epochs are kept both here and in the gate.
        for id in self.spool.messages(gate, 0) {
            self.feed(&id, now, false);
        }
        if let Some(held) = self.gates.get_mut(&gate) {
            held.sort_new();
        }
    }

    fn has_advanced(&mut self, id: GateId, advance: Advance, now: UnixSeconds) {
        let Some(held) = self.gates.get_mut(&id) else { return };
        self.counts.epochs += 1;
        self.counts.posts += advance.posts.len() as u64;
        if let Some(invitation) = &advance.invitation {
            let to = advance.added.iter().map(|key| *key.as_bytes()).collect();
            held.unsent.push(Unsent { to, invitation: invitation.encode() });
        }
        // The commit is about the last message of the former epoch. It may be days older than its arrival here.
        let former = advance.epoch.saturating_sub(1);
        let made = self.spool.times(id, former..=former).max().unwrap_or(now.0);
        let index = held.gate.as_ref().map_or(0, Gate::next_place).saturating_sub(1);
        held.readers.note_change(&advance, index, made.min(now.0));
        held.note_advance(advance, &self.key.verifying_key(), now.0);
        held.is_dirty = true;
        held.cursor = held.gate.as_ref().map_or(0, Gate::next_place).max(held.cursor);
        if held.gate.take_if(|gate| gate.is_closed()).is_none() {
            self.feed_again(id, now);
        } else {
            held.sort_new();
        }
    }

    /// Reads the log where it may concern a gate of this node, and joins the gates to which this node was
    /// invited. Returns true if there is more to read.
    pub fn follow_log<E>(
        &mut self,
        read: impl Fn(u64) -> Result<Stretch, E>,
        now: UnixSeconds,
    ) -> Result<bool, E> {
        let logged = |index| {
            let stretch = read(index)?;
            let first = stretch.commitments.first().filter(|(at, _)| *at == index);
            Ok(match first {
                _ if stretch.end <= index => Logged::NotYet,
                Some((_, entry)) => Logged::Commitment(*entry),
                None => Logged::Other,
            })
        };
        self.join(logged, now)?;
        let following = self.gates.values().filter(|held| held.follows_log());
        let Some(from) = following.map(|held| held.cursor).min() else { return Ok(false) };
        let stretch = read(from)?;
        let ids: Vec<GateId> = self.gates.keys().copied().collect();
        for id in ids {
            self.hear(id, from, &stretch, now);
        }
        Ok(stretch.end > from)
    }

    /// Applies to a gate all changes in the first `log_size` entries of the log. Call this before posting: one of them may
    /// remove a member.
    pub fn catch_up<E>(
        &mut self,
        id: &GateId,
        log_size: u64,
        read: impl Fn(u64) -> Result<Stretch, E>,
        now: UnixSeconds,
    ) -> Result<(), NotDone> {
        for _ in 0..CATCH_UP_STEPS {
            let held = self.gates.get(id).ok_or(NotDone::NoSuchGate)?;
            let from = held.cursor;
            if held.awaits_commit() {
                // The commit may have arrived, and wait for the end of a reconciliation.
                self.feed_new(now);
            } else if held.follows_log() && from < log_size {
                self.hear(*id, from, &read(from).map_err(|_| NotDone::Behind)?, now);
            } else {
                return Ok(());
            }
        }
        Err(NotDone::Behind)
    }

    fn hear(&mut self, id: GateId, from: u64, stretch: &Stretch, now: UnixSeconds) {
        for (index, entry) in &stretch.commitments {
            let Some(held) = self.gates.get_mut(&id).filter(|held| held.follows_log()) else { return };
            let Some(gate) = held.gate.as_mut().filter(|_| *index >= held.cursor) else { continue };
            let tag = CommitTag(*entry.tag.as_bytes());
            match gate.decide(*index, tag, entry.commitment) {
                Ok(Decision::Ignored) => continue,
                // The log means nothing to the gate until the commit arrives.
                Ok(Decision::Waiting) => {}
                Ok(Decision::Advanced(advance)) => {
                    if advance.by == self.key.verifying_key() {
                        held.has_won(&entry.commitment);
                    }
                    self.has_advanced(id, *advance, now);
                }
                Err(_) => self.counts.refuse("stopped"),
            }
            if let Some(held) = self.gates.get_mut(&id) {
                held.is_dirty = true;
            }
        }
        if let Some(held) = self.gates.get_mut(&id).filter(|held| held.follows_log() && held.cursor >= from) {
            held.move_to(stretch.end);
        }
    }

    /// Does the work that is due.
    pub fn wake(&mut self, mail: &MailExchange, now: UnixSeconds, entropy: &mut StdRng) {
        self.woken = now;
        let over = self.spool.expire(now);
        self.note_expired();
        self.changes.extend(over.iter().map(|id| PlainRow::removed(GateRow::Item(*id))));
        self.gone.extend(over);
        self.expire_read(now);
        // A notice that nobody fetches from this node would use up one of its weeks.
        if !mail.is_out_of_touch(now) {
            self.spread_notices(now);
        }
        self.refill(now, entropy);
        self.settle_invitations(mail, now, entropy);
        self.repeat_removals(now, entropy);
        if self.is_member && now.0 >= self.order_at {
            self.order_at = now.0.saturating_add(ORDER_SECONDS);
            self.submit_again(now);
        }
    }

    /// Submits the commits again that wait for the log. One that expires soon is also sent again, since the log could
    /// otherwise decide for a commit that other members can't get.
    fn submit_again(&mut self, now: UnixSeconds) {
        let gates =
            self.gates.values().filter(|held| held.follows_log()).filter_map(|held| held.gate.as_ref());
        let waiting: Vec<_> =
            gates.filter_map(|gate| Some((gate.id(), gate.epoch(), gate.proposed()?))).collect();
        for (id, epoch, proposed) in waiting {
            let lasts = |item: &Digest| {
                self.spool.until(item).is_some_and(|until| until.0.saturating_sub(now.0) > ITEM_LIFE / 2)
                    && self.spool.bytes(item).is_some_and(|bytes| spool::body(&bytes) == proposed.message)
            };
            if !self.spool.messages(id, epoch).iter().any(lasts) {
                if self.spool.has_room(self.key.verifying_key().as_bytes()).is_err() {
                    continue;
                }
                self.keep_own(spool::MESSAGE, &proposed.message, now);
            }
            self.order.push(entry_of(&proposed));
        }
    }

    /// Erases posts that were read long enough ago.
    fn expire_read(&mut self, now: UnixSeconds) {
        let life = self.read_life;
        let over = self.gates.iter().map(|(id, held)| (*id, held.to_erase(now.0, life)));
        for (id, through) in over.collect::<Vec<_>>() {
            self.drop_notes(&id, through);
            self.erase_own(&id, now.0.saturating_sub(life));
        }
    }

    /// Restores the keys that seal rows, and the rows. Unreadable rows stay on the disk. Returns their number.
    pub fn restore(
        &mut self,
        keys: Vec<StorageKey>,
        rows: Vec<(GateRow, Vec<u8>)>,
        now: UnixSeconds,
    ) -> usize {
        for key in keys {
            self.rows.restore(key);
        }
        let (mut notes, mut marks, mut unreadable) = (Vec::new(), Vec::new(), 0);
        for (row, value) in rows {
            let Some(value) = self.rows.open(&row, &value) else {
                unreadable += 1;
                continue;
            };
            let is_read = match row {
                GateRow::Item(id) => {
                    if self.spool.restore(id, &value, now) {
                        self.sort(id);
                    } else {
                        self.changes.push(PlainRow::removed(row));
                    }
                    true
                }
                GateRow::Gate(id) => {
                    HeldGate::decode(&value).is_some_and(|held| self.gates.insert(id, held).is_none())
                }
                GateRow::Note(name) => match Answered::decode(&value) {
                    Some(answered) => self.answered.insert(name, answered).is_none(),
                    None => decode_note(&value).map(|note| notes.push(note)).is_some(),
                },
                GateRow::Read(id) => {
                    marks.push((id, value));
                    true
                }
                GateRow::OwnPackages => Packages::from_bytes(&value).map(|own| self.packages = own).is_ok(),
                GateRow::MemberPackages(owner) => MemberPackages::decode(&value, &owner, self.network)
                    .is_some_and(|known| self.known.insert(owner, known).is_none()),
            };
            unreadable += usize::from(!is_read);
        }
        for (gate, number, note) in notes {
            match self.gates.get_mut(&gate) {
                Some(held) => held.restore_note(number, note),
                // A gate is restored before its notes, so it was the gate's own row that could not be read.
                None => unreadable += 1,
            }
        }
        for (gate, marks) in marks {
            let held = self.gates.get_mut(&gate);
            unreadable += usize::from(!held.is_some_and(|held| held.restore_read(&marks, now.0)));
        }
        self.packages_to_publish = true;
        unreadable
    }

    /// Returns the number of the next storage key if rows should be sealed with a new one.
    #[must_use]
    pub fn wants_storage_key(&self, now: UnixSeconds) -> Option<u32> {
        self.rows.wants_new(now.0)
    }

    /// Seals all rows with a new key, which the caller has already stored. Erase the former keys once the next
    /// changes are durable.
    pub fn use_storage_key(&mut self, key: StorageKey) {
        self.rows.add(key);
        self.packages_dirty = true;
        for (id, held) in &mut self.gates {
            self.changes.extend(held.rows(id, true));
        }
        self.changes.extend(self.answered.iter().map(|(source, answered)| answered.row(*source)));
        self.rows.keep_last();
    }

    /// Returns the changes to store, and clears them.
    pub fn take_changes(&mut self, entropy: &mut StdRng) -> Vec<GateChange> {
        for (id, held) in &mut self.gates {
            self.changes.extend(held.rows(id, false));
        }
        let items = mem::take(&mut self.dirty_items);
        self.changes.extend(items.iter().filter_map(|id| self.spool.row(id)));
        if mem::take(&mut self.packages_dirty) {
            let own = self.packages.to_bytes().to_vec();
            self.changes.push(PlainRow::open(GateRow::OwnPackages, own));
        }
        let changes = mem::take(&mut self.changes);
        changes.into_iter().filter_map(|change| self.rows.seal(change, entropy)).collect()
    }

    /// Returns the commitments to order, and clears them.
    pub fn take_order(&mut self) -> Vec<PrivateCommitment> {
        mem::take(&mut self.order)
    }

    /// Returns the new items of this node, which are to be spread, and clears them.
    pub fn take_fresh(&mut self) -> Vec<Digest> {
        mem::take(&mut self.fresh)
    }

    /// Returns the removed items, and clears them.
    pub fn take_gone(&mut self) -> Vec<Digest> {
        mem::take(&mut self.gone)
    }

    /// Returns true if this node's packages should be sent to all members, and clears the flag.
    pub fn take_publish(&mut self) -> bool {
        mem::take(&mut self.packages_to_publish)
    }

    /// The kept items.
    pub fn items(&self) -> impl Iterator<Item = Digest> {
        self.spool.names()
    }

    /// Returns one kept item.
    #[must_use]
    pub fn item(&self, id: &Digest) -> Option<std::sync::Arc<[u8]>> {
        self.spool.bytes(id)
    }
}
