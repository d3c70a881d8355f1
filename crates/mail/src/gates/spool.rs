//! Items kept for all members of the council, whoever their recipients are: messages of gates, and invitations.
//!
//! ```text
//! item = until (u32) || kind (1) || body
//! kind = 1 a gate's message, 2 an invitation sealed for those invited
//! ```
//!
//! Nobody here can tell who reads an item, or whether anybody does. So each member has a share of the room, for
//! the items that it was the first to pass on. An item is removed at the end of its time, which its author has
//! set: passing it on does not lengthen its life.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    sync::Arc,
};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, MAX_SEALED_BYTES, has_sealed_shape, recipients_of};
use jurat_gates::{GateId, MessageHead};

use super::{GateRow, ItemRefusal, PlainRow};

/// Time for which an item is kept, in seconds.
pub const ITEM_LIFE: u32 = 7 * 24 * 3600;
/// Number of posts that all versions keep for one member. This one keeps half as many items again.
pub const MAX_ITEMS_OF_ONE: usize = 4_096;
/// Size of the posts that all versions keep for one member, in bytes. This one keeps half as much again.
pub const MAX_ITEM_BYTES_OF_ONE: usize = 8 << 20;
/// Size of a share, in sixteenths of these two limits.
pub(super) const SHARE: usize = 24;
/// Maximum time by which another member's clock may be ahead, in seconds.
const AHEAD: u32 = 120;

pub(super) const MESSAGE: u8 = 1;
pub(super) const INVITATION: u8 = 2;
/// Size of an item's fields before its body, in bytes.
const HEADER: usize = 4 + 1;
/// Size of a row's fields before the item, in bytes: the member that was first to pass it on, and whether the
/// item is done.
const ROW_HEADER: usize = 32 + 1;

/// The kind of an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Message(MessageHead),
    Invitation,
}

#[derive(Debug)]
struct SpooledItem {
    introducer: [u8; 32],
    until: UnixSeconds,
    kind: Kind,
    /// True if the item is only kept for others now.
    is_done: bool,
    bytes: Arc<[u8]>,
}

/// The kept items.
#[derive(Debug, Default)]
pub(super) struct GateSpool {
    items: BTreeMap<Digest, SpooledItem>,
    /// Messages by gate, epoch and time, which is close to the order in which they were made.
    messages: BTreeSet<(GateId, u64, UnixSeconds, Digest)>,
    /// Number of items and bytes of each member that was the first to pass them on.
    shares: BTreeMap<[u8; 32], (usize, usize)>,
    /// Number of times that an item was added or removed.
    version: u64,
    /// The kind and the second of making of each item that has expired before it was done.
    undelivered: Vec<(Kind, u32)>,
}

impl GateSpool {
    /// Checks that a member has room for one more item of any size.
    pub(super) fn has_room(&self, introducer: &[u8; 32]) -> Result<(), ItemRefusal> {
        if self.is_below_share(introducer) { Ok(()) } else { Err(ItemRefusal::Full) }
    }

    /// Returns true if one more item of any size keeps a member within so many sixteenths of the limits.
    fn is_below_share(&self, introducer: &[u8; 32]) -> bool {
        let (items, bytes) = self.shares.get(introducer).copied().unwrap_or_default();
        items < MAX_ITEMS_OF_ONE / 16 * SHARE
            && bytes + HEADER + MAX_SEALED_BYTES <= MAX_ITEM_BYTES_OF_ONE / 16 * SHARE
    }

    /// Returns the number and the bytes of the items of some kinds that a member was the first to pass on.
    pub(super) fn usage(&self, introducer: &[u8; 32], counts: impl Fn(Kind) -> bool) -> (usize, usize) {
        let items = self.items.values().filter(|item| item.introducer == *introducer && counts(item.kind));
        items.fold((0, 0), |(count, bytes), item| (count + 1, bytes + item.bytes.len()))
    }

    /// Accepts an item that a member passed on. Returns its id.
    pub(super) fn take(
        &mut self,
        bytes: &[u8],
        introducer: [u8; 32],
        now: UnixSeconds,
    ) -> Result<Digest, ItemRefusal> {
        let (until, kind, _) = decode(bytes).ok_or(ItemRefusal::Shape)?;
        if until < now {
            return Err(ItemRefusal::Expired);
        }
        if until.0 > now.0.saturating_add(ITEM_LIFE + AHEAD) {
            return Err(ItemRefusal::TooLong);
        }
        let id = Digest::of(bytes);
        if self.items.contains_key(&id) {
            return Err(ItemRefusal::Again);
        }
        self.has_room(&introducer)?;
        self.insert(id, SpooledItem { introducer, until, kind, is_done: false, bytes: bytes.into() });
        Ok(id)
    }

    fn insert(&mut self, id: Digest, item: SpooledItem) {
        let share = self.shares.entry(item.introducer).or_default();
        *share = (share.0 + 1, share.1 + item.bytes.len());
        if let Kind::Message(head) = item.kind {
            self.messages.insert((head.gate, head.epoch, item.until, id));
        }
        self.items.insert(id, item);
        self.version += 1;
    }

    /// Restores a stored item. Returns false if it should no longer be kept.
    pub(super) fn restore(&mut self, id: Digest, row: &[u8], now: UnixSeconds) -> bool {
        self.try_restore(id, row, now).is_some()
    }

    fn try_restore(&mut self, id: Digest, row: &[u8], now: UnixSeconds) -> Option<()> {
        let (header, bytes) = row.split_first_chunk::<ROW_HEADER>()?;
        let (introducer, done) = header.split_first_chunk::<32>()?;
        let (until, kind, _) = decode(bytes).filter(|_| Digest::of(bytes) == id)?;
        let is_done = done == [1];
        let item = SpooledItem { introducer: *introducer, until, kind, is_done, bytes: bytes.into() };
        if until < now {
            self.note_expiry(&item);
            return None;
        }
        self.insert(id, item);
        Some(())
    }

    fn note_expiry(&mut self, item: &SpooledItem) {
        if !item.is_done {
            self.undelivered.push((item.kind, made(item.until)));
        }
    }

    /// Returns the kind and the second of making of each item that has expired before it was done, and clears them.
    pub(super) fn take_undelivered(&mut self) -> Vec<(Kind, u32)> {
        std::mem::take(&mut self.undelivered)
    }

    /// Returns the row to store for an item.
    pub(super) fn row(&self, id: &Digest) -> Option<PlainRow> {
        let item = self.items.get(id)?;
        let header = [&item.introducer[..], &[item.is_done.into()]].concat();
        Some(PlainRow::open(GateRow::Item(*id), [&header, &*item.bytes].concat()))
    }

    /// Returns the bytes of an item, as they are passed on.
    pub(super) fn bytes(&self, id: &Digest) -> Option<Arc<[u8]>> {
        self.items.get(id).map(|item| item.bytes.clone())
    }

    /// Returns the kind of an item and its bytes, with the header that [`body`] removes, unless the item is
    /// done.
    pub(super) fn undone(&self, id: &Digest) -> Option<(Kind, Arc<[u8]>)> {
        let item = self.items.get(id).filter(|item| !item.is_done)?;
        Some((item.kind, item.bytes.clone()))
    }

    /// Returns the last second in which an item is kept.
    pub(super) fn until(&self, id: &Digest) -> Option<UnixSeconds> {
        self.items.get(id).map(|item| item.until)
    }

    pub(super) fn set_done(&mut self, id: &Digest) {
        if let Some(item) = self.items.get_mut(id) {
            item.is_done = true;
        }
    }

    /// Returns the messages of a gate from an epoch on, sorted by epoch and time.
    pub(super) fn messages(&self, gate: GateId, from: u64) -> Vec<Digest> {
        let low = (gate, from, UnixSeconds(0), Digest::from_bytes([0; 32]));
        let rest = self.messages.range(low..).take_while(|message| message.0 == gate);
        rest.map(|message| message.3).collect()
    }

    /// Returns the seconds in which a gate's messages of some epochs were made.
    pub(super) fn times(&self, gate: GateId, epochs: RangeInclusive<u64>) -> impl Iterator<Item = u32> {
        let low = (gate, *epochs.start(), UnixSeconds(0), Digest::from_bytes([0; 32]));
        let high = (gate, *epochs.end(), UnixSeconds(u32::MAX), Digest::from_bytes([u8::MAX; 32]));
        self.messages.range(low..=high).map(|message| made(message.2))
    }

    /// Returns the gate of each message.
    pub(super) fn gates(&self) -> impl Iterator<Item = GateId> {
        self.messages.iter().map(|message| message.0)
    }

    /// Marks the messages of a gate from an epoch on as not done. A node that joins needs them, although its
    /// former membership, which ended earlier, did not.
    pub(super) fn set_undone(&mut self, gate: GateId, from: u64) {
        for id in self.messages(gate, from) {
            if let Some(item) = self.items.get_mut(&id) {
                item.is_done = false;
            }
        }
    }

    /// Removes expired items. Returns their ids.
    pub(super) fn expire(&mut self, now: UnixSeconds) -> Vec<Digest> {
        let over = |item: &SpooledItem| item.until < now;
        let over: Vec<Digest> = self.items.iter().filter(|(_, item)| over(item)).map(|(id, _)| *id).collect();
        for id in &over {
            let Some(item) = self.items.remove(id) else { continue };
            self.version += 1;
            self.note_expiry(&item);
            if let Kind::Message(head) = item.kind {
                self.messages.remove(&(head.gate, head.epoch, item.until, *id));
            }
            if let Some(share) = self.shares.get_mut(&item.introducer) {
                *share = (share.0 - 1, share.1 - item.bytes.len());
            }
        }
        over
    }

    /// Returns the items that are sealed to a single key and were made by a second, in the order of their digests.
    pub(super) fn sealed_to_one(&self, made_by: u32) -> impl Iterator<Item = Arc<[u8]>> {
        let is_to_one = move |item: &&SpooledItem| {
            matches!(item.kind, Kind::Invitation)
                && recipients_of(body(&item.bytes)) == Some(1)
                && made(item.until) <= made_by
        };
        self.items.values().filter(is_to_one).map(|item| item.bytes.clone())
    }

    pub(super) const fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn names(&self) -> impl Iterator<Item = Digest> {
        self.items.keys().copied()
    }

    pub(super) fn len(&self) -> usize {
        self.items.len()
    }
}

/// Returns the second in which an item was made.
pub(super) const fn made(until: UnixSeconds) -> u32 {
    until.0.saturating_sub(ITEM_LIFE)
}

/// Encodes a new item, to be kept for the maximum time.
pub(super) fn encode(now: UnixSeconds, kind: u8, body: &[u8]) -> Vec<u8> {
    let until = now.0.saturating_add(ITEM_LIFE);
    [&until.to_be_bytes()[..], &[kind], body].concat()
}

/// Returns the body of an item.
pub(super) fn body(item: &[u8]) -> &[u8] {
    item.get(HEADER..).unwrap_or_default()
}

fn decode(bytes: &[u8]) -> Option<(UnixSeconds, Kind, &[u8])> {
    let (until, rest) = bytes.split_first_chunk()?;
    let (kind, body) = rest.split_first()?;
    let kind = match *kind {
        MESSAGE => Kind::Message(MessageHead::of(body).ok()?),
        INVITATION if body.len() <= MAX_SEALED_BYTES && has_sealed_shape(body) => Kind::Invitation,
        _ => return None,
    };
    Some((UnixSeconds(u32::from_be_bytes(*until)), kind, body))
}
