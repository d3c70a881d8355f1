//! Sealed files on the links between members: each offers its own, and fetches those that it lacks.
//!
//! The receiver sets the pace. It has one request under way at each member, and asks for fewer chunks when they come
//! slowly, so that files don't hold up the votes on a slow line.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use jurat_codec as codec;
use jurat_crypto::VerifyingKey;
use jurat_gossip::{Budget, Verdict};
use jurat_pbft::ReplicaId;
use serde::{Deserialize, Serialize};

use super::{FileId, Offer};
use crate::{BulletinMessage, EntryBytes};

/// The mark that tells a message about files from a letter.
const MARK: &[u8] = b"\0files\0";
/// Maximum number of chunks in one request.
const MAX_WINDOW: u32 = 16;
/// Chunks that one member may ask for: per second, and at once.
const PACE: (u64, u64) = (512, 1_024);
/// Maximum number of one member's offers.
const MAX_OFFERS: usize = 16_384;
/// Time within which an answer must be complete for the next request to be larger, in milliseconds.
const QUICK_MILLIS: u64 = 1_000;
/// Time after which a request has failed, in milliseconds.
pub(super) const TIMEOUT_MILLIS: u64 = 30_000;
/// Time until a member is asked again for a file that it did not give, in milliseconds. It doubles each time.
const FIRST_PAUSE_MILLIS: u64 = 1_000;
/// Longest of these pauses, and the time after which offers are repeated, in milliseconds.
const LONGEST_PAUSE_MILLIS: u64 = 120_000;

/// A message between members about sealed files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileMessage {
    /// All files that the sender wants the members to keep.
    Offers(Vec<Offer>),
    /// A request for chunks of a file: the first index, and their number.
    Want(FileId, u32, u32),
    /// A chunk of a file, with its index.
    Chunk(FileId, u32, EntryBytes),
    /// The sender can't give this file now.
    Lack(FileId),
    /// All files of others' posts and answers that the sender keeps.
    Copies(Vec<Offer>),
}

impl FileMessage {
    /// Returns the message as it travels, in the place of a letter.
    #[must_use]
    pub fn wrapped(&self) -> BulletinMessage {
        BulletinMessage::Mail(EntryBytes([MARK, &codec::encode(self)].concat().into()))
    }

    /// Returns the message about files that a member's message carries, if it does.
    #[must_use]
    pub fn of(message: &BulletinMessage) -> Option<Self> {
        let BulletinMessage::Mail(EntryBytes(bytes)) = message else { return None };
        codec::decode(bytes.strip_prefix(MARK)?).ok()
    }
}

#[derive(Debug, Clone, Copy)]
struct Request {
    id: FileId,
    /// Index of the chunk that must come next.
    next: u32,
    end: u32,
    sent: u64,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    length: u64,
    end: u64,
}

#[derive(Debug)]
struct Link {
    key: VerifyingKey,
    offers: BTreeMap<FileId, Offer>,
    copies: Vec<Offer>,
    /// Time at which the member is told this node's offers.
    tell_at: u64,
    budget: Budget,
    request: Option<Request>,
    window: u32,
    /// Missing files that the member has failed to give.
    pauses: BTreeMap<FileId, Pause>,
}

impl Link {
    fn new(key: VerifyingKey, now: u64) -> Self {
        let budget = Budget::new(PACE.0, PACE.1, now);
        Self {
            key,
            offers: BTreeMap::new(),
            copies: Vec::new(),
            tell_at: now,
            budget,
            request: None,
            window: 1,
            pauses: BTreeMap::new(),
        }
    }

    fn fail(&mut self, now: u64) {
        let Some(Request { id, sent, .. }) = self.request.take() else { return };
        let doubled = self.pauses.get(&id).map_or(FIRST_PAUSE_MILLIS, |pause| 2 * pause.length);
        let length = doubled.max(now.saturating_sub(sent)).min(LONGEST_PAUSE_MILLIS);
        self.pauses.insert(id, Pause { length, end: now + length });
        self.window = 1;
    }

    /// Returns the rank of the member as a source of a file, the best lowest: first by its failures, and then by
    /// whether it offers the file. Returns `None` during a pause.
    fn rank(&self, id: &FileId, now: u64) -> Option<(u64, bool)> {
        let end = self.pauses.get(id).map_or(0, |pause| pause.end);
        (end <= now).then(|| (end, !self.offers.contains_key(id)))
    }
}

/// The transfers between this node and the other members. Times are in milliseconds.
#[derive(Debug, Default)]
pub struct BlobTransfer {
    links: BTreeMap<ReplicaId, Link>,
    offers: Vec<Offer>,
    outbox: Vec<(ReplicaId, FileMessage)>,
}

impl BlobTransfer {
    /// Sets the linked members that take files.
    pub fn set_links(&mut self, members: &BTreeMap<ReplicaId, VerifyingKey>, now: u64) {
        self.links.retain(|member, _| members.contains_key(member));
        for (member, key) in members {
            self.links.entry(*member).or_insert_with(|| Link::new(*key, now));
        }
    }

    /// Forgets what was under way on a link that has ended or was replaced.
    pub fn reset(&mut self, member: ReplicaId) {
        self.links.remove(&member);
    }

    /// Sets this node's offers, and tells the members that don't know them. Its copies go out only on a new link and at
    /// intervals, since the members mostly have them.
    pub fn offer(&mut self, mut offers: Vec<Offer>, mut copies: Vec<Offer>, now: u64) {
        offers.truncate(MAX_OFFERS);
        copies.truncate(MAX_OFFERS);
        let has_changed = offers != self.offers;
        for (member, link) in &mut self.links {
            let is_due = link.tell_at <= now;
            if has_changed || (is_due && !offers.is_empty()) {
                self.outbox.push((*member, FileMessage::Offers(offers.clone())));
            }
            if is_due && !copies.is_empty() {
                self.outbox.push((*member, FileMessage::Copies(copies.clone())));
            }
            if is_due && !(offers.is_empty() && copies.is_empty()) {
                link.tell_at = now + LONGEST_PAUSE_MILLIS;
            }
        }
        self.offers = offers;
    }

    /// Returns the offers of the linked members.
    pub fn offered(&self) -> impl Iterator<Item = (&VerifyingKey, &Offer)> {
        self.links.values().flat_map(|link| link.offers.values().map(|offer| (&link.key, offer)))
    }

    /// Returns the copies of the linked members.
    pub fn copied(&self) -> impl Iterator<Item = (&VerifyingKey, &Offer)> {
        self.links.values().flat_map(|link| link.copies.iter().map(|offer| (&link.key, offer)))
    }

    /// Returns true if a linked member offers a file.
    #[must_use]
    pub fn is_offered_by(&self, member: &VerifyingKey, id: &FileId) -> bool {
        self.links.values().any(|link| link.key == *member && link.offers.contains_key(id))
    }

    /// Handles a member's message. `read` returns a chunk to give, and `store` checks and keeps one that was asked for.
    /// Returns false if the message was refused.
    pub fn hear(
        &mut self,
        from: ReplicaId,
        message: FileMessage,
        read: impl Fn(&FileId, u32) -> Option<Vec<u8>>,
        store: impl FnOnce(&FileId, u32, &[u8]) -> bool,
        now: u64,
    ) -> bool {
        let Some(link) = self.links.get_mut(&from) else { return false };
        match message {
            FileMessage::Offers(offers) | FileMessage::Copies(offers) if offers.len() > MAX_OFFERS => {
                return false;
            }
            FileMessage::Copies(copies) => link.copies = copies,
            FileMessage::Offers(offers) => {
                link.offers = offers.into_iter().map(|offer| (offer.id, offer)).collect();
            }
            FileMessage::Want(id, first, count) => {
                let is_allowed = count <= MAX_WINDOW && link.budget.spend(count.into(), now) == Verdict::Take;
                let chunk =
                    |index| Some((from, FileMessage::Chunk(id, index, EntryBytes(read(&id, index)?.into()))));
                let chunks = is_allowed.then(|| (first..first.saturating_add(count)).map(chunk).collect());
                self.outbox.extend(chunks.flatten().unwrap_or_else(|| vec![(from, FileMessage::Lack(id))]));
                return is_allowed;
            }
            FileMessage::Chunk(id, index, EntryBytes(bytes)) => {
                let Some(request) = link.request.filter(|request| request.id == id && request.next == index)
                else {
                    return false;
                };
                if !store(&id, index, &bytes) {
                    link.fail(now);
                    return false;
                }
                link.request = (index + 1 < request.end).then_some(Request { next: index + 1, ..request });
                if link.request.is_none() {
                    let is_quick = now <= request.sent + QUICK_MILLIS;
                    link.window =
                        if is_quick { link.window * 2 } else { link.window / 2 }.clamp(1, MAX_WINDOW);
                    link.pauses.remove(&id);
                }
            }
            FileMessage::Lack(id) if link.request.is_some_and(|request| request.id == id) => link.fail(now),
            FileMessage::Lack(_) => return false,
        }
        true
    }

    /// Asks for the next chunks of the [missing](super::BlobStore::missing) files. Returns all messages to send.
    pub fn poll(&mut self, missing: &[(FileId, u32)], now: u64) -> Vec<(ReplicaId, FileMessage)> {
        let ids: BTreeSet<_> = missing.iter().map(|(id, _)| id).collect();
        for link in self.links.values_mut() {
            if link.request.is_some_and(|request| request.sent + TIMEOUT_MILLIS <= now) {
                link.fail(now);
            }
            link.pauses.retain(|id, _| ids.contains(id));
        }

        for (id, have) in missing {
            self.ask(*id, *have, now);
        }
        mem::take(&mut self.outbox)
    }

    /// Asks the best member for a file. If that one offers the file and is busy, the file waits for its turn.
    fn ask(&mut self, id: FileId, have: u32, now: u64) {
        if self.links.values().any(|link| link.request.is_some_and(|request| request.id == id)) {
            return;
        }
        let is_candidate =
            |link: &Link| link.request.is_none() || (link.offers.contains_key(&id) && link.window > 1);
        let candidates = self.links.iter_mut().filter(|(_, link)| is_candidate(link));
        let ranked = candidates.filter_map(|(member, link)| Some((link.rank(&id, now)?, *member, link)));
        if let Some((_, member, link)) = ranked.min_by_key(|(rank, ..)| *rank)
            && link.request.is_none()
        {
            let count = link.window.min(id.chunks.saturating_sub(have));
            link.request = Some(Request { id, next: have, end: have + count, sent: now });
            self.outbox.push((member, FileMessage::Want(id, have, count)));
        }
    }
}
