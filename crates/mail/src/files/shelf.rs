//! The sealed files of a node: why each is kept, until when, and whose room it takes.
//!
//! A file takes all of its room from the moment it is admitted, so transfers in parallel gain nothing.
//!
//! A file that is kept only for this node's reader would show who is in a gate. So the node acts as if it lacked that
//! file: whoever offers it or hands it in has to send every chunk again.

mod guests;
mod offers;
mod sales;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use jurat_crypto::{Digest, VerifyingKey};
use serde::{Deserialize, Serialize};

use super::{FileId, MAX_FILE_BYTES, payment::PAYMENT_LIFE};
use crate::{INBOX_LIFE, ITEM_LIFE};
pub use sales::Addressee;

/// Room for the files that a node sends, in files of the largest size. Its guests together have as much, and so do
/// the files that its reader has saved.
const SENDING_ROOM: u64 = 10;
/// Room of an account, in files of the largest size. It has to hold unsaved files beside those on their way.
const ACCOUNT_ROOM: u64 = 2 * SENDING_ROOM;
/// Time without progress after which an upload counts as abandoned, in seconds.
pub(super) const IDLE_LIFE: u32 = 24 * 3600;
/// Maximum time for which a file is awaited, or kept for others, in seconds.
pub(super) const LONGEST_LIFE: u32 = INBOX_LIFE + IDLE_LIFE;
/// Time for which the recipient of a letter waits for an offer of its file, in seconds.
const OFFER_WAIT: u32 = 10;

/// The party whose room a file takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Account {
    /// A node, by its link key.
    Node([u8; 32]),
    /// The nodes outside the council that hand their files to the member with this link key.
    Guests([u8; 32]),
    /// The files of others that the member with this link key passes on.
    Copies([u8; 32]),
    /// All who pay with work.
    Sources,
}

/// A node's request that the members keep a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    /// The file.
    pub id: FileId,
    /// The last second in which it is kept.
    pub until: u32,
    /// The letter that it belongs to or, for a source's file, the address of the guest. The file is dropped once the
    /// recipient has confirmed it.
    pub letter: Option<Digest>,
    /// True if it comes from a node outside the council, or goes from a source to one.
    pub for_guest: bool,
}

/// The claim of a letter or post of this node's reader to its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Need {
    /// The author.
    pub account: Account,
    /// The second in which the letter or post arrived.
    pub since: u32,
    /// True if the reader has saved the file, which may then make room for others.
    pub is_read: bool,
    /// True if the members must not learn of it. The file is then asked for only after a day without any offer.
    pub is_secret: bool,
}

/// The state of a file, as its reader sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileState {
    /// All chunks are here.
    Whole,
    /// This many chunks are here, and the others can still come.
    Arriving(u32),
    /// The file never arrived, or has made room after it was saved.
    Lost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Origin {
    /// This node has sealed the file, and not sent it yet.
    Staged,
    Sent,
    /// A guest hands the file in. Its federation is given by the digest of its id.
    Guest {
        key: [u8; 32],
        federation: [u8; 32],
    },
    /// The file is fetched from members.
    Fetched,
    /// A source hands the file in, with a payment of this second.
    Upload {
        paid: u32,
        for_guest: bool,
    },
}

/// The stored facts about a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileRecord {
    origin: Origin,
    account: Account,
    /// The last second in which the file is kept, unless this node's reader needs it.
    until: u32,
    letter: Option<Digest>,
    /// Number of chunks that have come again, while that is less than the number that are here.
    repeated: Option<u32>,
}

impl FileRecord {
    /// The record of a file whose own is lost: it stays only while the reader needs it.
    pub const UNKNOWN: Self = Self::new(Origin::Fetched, Account::Sources, 0);

    const fn new(origin: Origin, account: Account, until: u32) -> Self {
        Self { origin, account, until, letter: None, repeated: None }
    }

    /// Returns true if a source has sent the file to this node's reader.
    const fn is_own_upload(&self) -> bool {
        matches!(self.origin, Origin::Upload { for_guest: false, .. })
    }

    /// Stops keeping the file for others.
    const fn end(&mut self) {
        self.until = 0;
        self.repeated = None;
    }
}

/// The files that have left the shelf.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Sweep {
    /// Files whose chunks are to be removed.
    pub chunks: Vec<FileId>,
    /// Files whose records are to be removed.
    pub records: Vec<FileId>,
}

/// The accounts of a node's sealed files. Times are seconds since the Unix epoch.
#[derive(Debug)]
pub struct BlobStore {
    own: [u8; 32],
    max_file: u64,
    is_guest: bool,
    /// Each file with the number of its chunks that are here.
    files: BTreeMap<FileId, (FileRecord, u32)>,
    /// The files that members are asked for: offered ones, and those that the reader has long waited for.
    wanted: BTreeSet<FileId>,
    /// Units in use.
    used: BTreeMap<Account, u64>,
    /// The times of the payments for removed files, for as long as they could be handed in again.
    spent: BTreeMap<FileId, u32>,
}

impl BlobStore {
    /// Creates the empty shelf of a node whose files have at most `max_file` bytes.
    #[must_use]
    pub fn new(own: &VerifyingKey, max_file: u64) -> Self {
        Self {
            own: *own.as_bytes(),
            max_file: max_file.min(MAX_FILE_BYTES),
            is_guest: false,
            files: BTreeMap::new(),
            wanted: BTreeSet::new(),
            used: BTreeMap::new(),
            spent: BTreeMap::new(),
        }
    }

    /// Makes this the shelf of a node outside the council, for which members hold the files of sources.
    pub const fn work_as_guest(&mut self) {
        self.is_guest = true;
    }

    /// Maximum size of a file, in bytes.
    #[must_use]
    pub const fn max_file(&self) -> u64 {
        self.max_file
    }

    /// Restores a record with the number of stored chunks, or with `None` if the file was removed.
    pub fn restore(&mut self, id: FileId, record: FileRecord, have: Option<u32>, now: u32) {
        match have {
            Some(have) => {
                let until = if record.origin == Origin::Staged { 0 } else { record.until };
                self.used.insert(record.account, self.used_with(record.account, &id));
                self.files.insert(id, (FileRecord { until, ..record }, have));
                self.advance(&id, record.repeated.unwrap_or(have).min(have), now);
            }
            None => self.remove(id, &record),
        }
    }

    /// Returns the record to store for a file.
    #[must_use]
    pub fn record(&self, id: &FileId) -> Option<FileRecord> {
        self.files.get(id).map(|(record, _)| *record)
    }

    /// Returns the number of chunks that are here, if the file is admitted.
    #[must_use]
    pub fn have(&self, id: &FileId) -> Option<u32> {
        self.files.get(id).map(|(_, have)| *have)
    }

    /// Returns the index of the chunk that has to come next, if the file is admitted.
    #[must_use]
    pub fn next_chunk(&self, id: &FileId) -> Option<u32> {
        self.files.get(id).map(|(record, have)| record.repeated.unwrap_or(*have))
    }

    /// Records that the first so many chunks have come.
    pub fn advance(&mut self, id: &FileId, chunks: u32, now: u32) {
        let Some((record, have)) = self.files.get_mut(id) else { return };
        record.repeated = (chunks < *have).then_some(chunks);
        *have = chunks.max(*have);
        if let Origin::Upload { paid, for_guest } = record.origin {
            let life = if for_guest && chunks == id.chunks { INBOX_LIFE } else { IDLE_LIFE };
            record.until = now.saturating_add(life).min(paid.saturating_add(LONGEST_LIFE));
        }
    }

    /// Returns true if a file is here only for this node's reader, and others could know its id.
    #[must_use]
    pub fn hides(&self, id: &FileId) -> bool {
        self.record(id).is_some_and(|record| record.until == 0 && !record.is_own_upload())
    }

    /// Returns true if others may fetch a file. What a source has sent to this node goes no further.
    #[must_use]
    pub fn serves(&self, id: &FileId) -> bool {
        self.next_chunk(id) == Some(id.chunks)
            && self.record(id).is_some_and(|record| record.until > 0 && !record.is_own_upload())
    }

    /// Returns the state of a file that the reader needs.
    #[must_use]
    pub fn state(&self, id: &FileId, need: &Need, now: u32) -> FileState {
        match self.files.get(id) {
            Some((_, have)) if *have == id.chunks => FileState::Whole,
            Some((_, have)) if need.account != Account::Sources || self.is_guest => {
                FileState::Arriving(*have)
            }
            None if self.awaits(need, now) => FileState::Arriving(0),
            _ => FileState::Lost,
        }
    }

    /// Returns the number of chunks of all files that are here.
    #[must_use]
    pub fn stored_chunks(&self) -> u64 {
        self.files.values().map(|(_, have)| u64::from(*have)).sum()
    }

    /// Admits a whole file that this node is about to send. Returns false if there is no room.
    pub fn stage(&mut self, id: FileId) -> bool {
        let account = Account::Node(self.own);
        let is_admitted = self.admit(id, FileRecord::new(Origin::Staged, account, u32::MAX), SENDING_ROOM);
        self.advance(&id, id.chunks, 0);
        is_admitted
    }

    /// Offers a staged file for as long as its letter, post or answer waits.
    pub fn send(&mut self, id: &FileId, letter: Option<Digest>, now: u32) {
        if let Some((record, _)) = self.files.get_mut(id) {
            let life = if letter.is_some() { INBOX_LIFE } else { ITEM_LIFE };
            *record = FileRecord { origin: Origin::Sent, until: now.saturating_add(life), letter, ..*record };
        }
    }

    /// Gives up a staged file, unless it was sent.
    pub fn unstage(&mut self, id: &FileId) {
        if let Some((record, _)) =
            self.files.get_mut(id).filter(|(record, _)| record.origin == Origin::Staged)
        {
            record.until = 0;
        }
    }

    /// Removes the files that nobody needs any more, and admits those that the reader waits for. `waits` tells whether
    /// a file's [recipient](Offer::letter) has yet to confirm it.
    pub fn settle(
        &mut self,
        needs: &BTreeMap<FileId, Need>,
        waits: impl Fn(&FileId, &Digest) -> bool,
        now: u32,
    ) -> Sweep {
        let mut over = Vec::new();
        let mut saved = Vec::new();
        self.used.clear();
        self.wanted.clear();
        for (id, (mut record, have)) in std::mem::take(&mut self.files) {
            let need = needs.get(&id).filter(|need| have == id.chunks || self.awaits(need, now));
            let author = need.map(|need| need.account);
            let has_arrived = author == Some(Account::Sources) && record.is_own_upload();
            // A guest's own file stays as long as its letter, which a wrong clock doesn't end.
            let is_over = record.until < now && !(self.is_guest && record.letter.is_some());
            if has_arrived || is_over || record.letter.is_some_and(|letter| !waits(&id, &letter)) {
                record.end();
                // Somebody has paid for the file of a node, which must not go on showing as an upload.
                if let Some(author @ Account::Node(_)) = author.filter(|_| record.account == Account::Sources)
                {
                    record = FileRecord::new(Origin::Fetched, author, 0);
                }
            }
            let units = if self.is_unproven(&record) { FileId { chunks: have, ..id } } else { id }.units();
            match need {
                None if record.until == 0 => over.push(id),
                Some(need) if record.until == 0 && need.is_read => saved.push((Reverse(need.since), id)),
                _ => *self.used.entry(record.account).or_default() += u64::from(units),
            }
            self.files.insert(id, (record, have));
        }

        saved.sort_unstable();
        let mut units = 0;
        for (_, id) in saved {
            units += u64::from(id.units());
            over.extend((units > self.units_of(SENDING_ROOM)).then_some(id));
        }

        self.expect(needs, now);
        self.sweep(over, now)
    }

    /// Admits the files of the reader that no member has offered.
    fn expect(&mut self, needs: &BTreeMap<FileId, Need>, now: u32) {
        for (id, need) in needs {
            let wait = if need.is_secret { IDLE_LIFE } else { OFFER_WAIT };
            if self.awaits(need, now) && (self.is_guest || need.since.saturating_add(wait) <= now) {
                if !self.files.contains_key(id) {
                    self.admit(*id, FileRecord::new(Origin::Fetched, need.account, 0), ACCOUNT_ROOM);
                }
                self.wanted.insert(*id);
            }
        }
    }

    fn sweep(&mut self, chunks: Vec<FileId>, now: u32) -> Sweep {
        for id in &chunks {
            if let Some(record) = self.record(id) {
                self.remove(*id, &record);
            }
        }
        let expired = self.spent.extract_if(.., |_, paid| paid.saturating_add(PAYMENT_LIFE) < now);
        Sweep { chunks, records: expired.map(|(id, _)| id).collect() }
    }

    /// Returns true if a missing file is worth fetching. A source sends its file before the letter, to one member.
    fn awaits(&self, need: &Need, now: u32) -> bool {
        let can_come = need.account != Account::Sources || self.is_guest;
        let life = if need.is_secret { ITEM_LIFE + IDLE_LIFE } else { LONGEST_LIFE };
        can_come && !need.is_read && now <= need.since.saturating_add(life)
    }

    /// Admits a file if it fits into a room of so many files of the largest size. Returns true if it is kept for others.
    fn admit(&mut self, id: FileId, record: FileRecord, room: u64) -> bool {
        if !self.shows(&id) && id.chunks > 0 && self.used_with(record.account, &id) <= self.units_of(room) {
            self.insert(id, record);
        }
        self.shows(&id)
    }

    fn shows(&self, id: &FileId) -> bool {
        self.files.contains_key(id) && !self.hides(id)
    }

    /// Gives a file a new record. Its chunks stay.
    fn insert(&mut self, id: FileId, record: FileRecord) {
        let have = self.have(&id).unwrap_or(0);
        let next = self.next_chunk(&id).filter(|_| self.shows(&id)).unwrap_or(0);

        self.used.insert(record.account, self.used_with(record.account, &id));
        self.spent.remove(&id);
        self.files.insert(id, (FileRecord { repeated: (next < have).then_some(next), ..record }, have));
    }

    fn remove(&mut self, id: FileId, record: &FileRecord) {
        self.files.remove(&id);
        self.spent.insert(id, if let Origin::Upload { paid, .. } = record.origin { paid } else { 0 });
    }

    fn used_with(&self, account: Account, id: &FileId) -> u64 {
        self.used.get(&account).copied().unwrap_or_default() + u64::from(id.units())
    }

    /// Returns the units of so many files of the largest size.
    fn units_of(&self, files: u64) -> u64 {
        FileId::new(self.own, self.max_file).map_or(0, |largest| files * u64::from(largest.units()))
    }
}

fn offered(origin: Origin, account: Account, offer: &Offer, now: u32) -> FileRecord {
    FileRecord {
        origin,
        account,
        until: offer.until.min(now.saturating_add(LONGEST_LIFE)),
        letter: offer.letter,
        repeated: None,
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{bytes, check, check_enum, check_with, digest};

    use super::*;
    use crate::files::FileMessage;

    const ID: FileId = FileId { signer: [1; 32], chunks: 2 };

    #[test]
    fn records() {
        check_enum(
            "file account",
            &[Account::Node([1; 32]), Account::Guests([2; 32]), Account::Copies([3; 32]), Account::Sources],
        );
        check_enum(
            "file origin",
            &[
                Origin::Staged,
                Origin::Sent,
                Origin::Guest { key: [1; 32], federation: [2; 32] },
                Origin::Fetched,
                Origin::Upload { paid: 2, for_guest: true },
            ],
        );
        let (letter, repeated) = (Some(digest(4)), Some(5));
        let record =
            FileRecord { origin: Origin::Sent, account: Account::Sources, until: 3, letter, repeated };
        check("file record", &[(ID, record)]);
    }

    #[test]
    fn messages() {
        let offer = || Offer { id: ID, until: 3, letter: Some(digest(4)), for_guest: true };
        check("file offer", &[offer()]);
        let messages = [
            FileMessage::Offers(vec![offer()]),
            FileMessage::Want(ID, 3, 4),
            FileMessage::Chunk(ID, 3, bytes("chunk")),
            FileMessage::Lack(ID),
            FileMessage::Copies(vec![offer()]),
        ];
        check_enum("file message", &messages);
        let encode = |message: &FileMessage| jurat_codec::encode(&message.wrapped());
        check_with("file frame", &messages, encode, |bytes| {
            FileMessage::of(&jurat_codec::decode(bytes).ok()?)
        });
    }
}
