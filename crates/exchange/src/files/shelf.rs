//! The sealed files of a node: why each is kept, until when, and whose room it takes.
//!
//! A file takes all of its room from the moment it is admitted, so transfers in parallel gain nothing.

mod guests;

use std::{cmp::Reverse, collections::BTreeMap};

use jurat_bulletin::{Effort, EffortRule, Load, price};
use jurat_crypto::{Digest, VerifyingKey};
use serde::{Deserialize, Serialize};

use super::{FileId, MAX_FILE_BYTES, NotPaid, Payment, payment::PAYMENT_LIFE};
use crate::ITEM_LIFE;

/// Room for the files that a node sends, in files of the largest size. Its guests together have as much, and so do
/// the files that its reader has saved.
const SENDING_ROOM: u64 = 10;
/// Room of an account, in files of the largest size. It has to hold unsaved files beside those on their way.
const ACCOUNT_ROOM: u64 = 2 * SENDING_ROOM;
/// Time without progress after which an upload counts as abandoned, in seconds.
pub(super) const IDLE_LIFE: u32 = 24 * 3600;
/// Maximum time for which a file is awaited, or kept for others, in seconds.
pub(super) const LONGEST_LIFE: u32 = ITEM_LIFE + IDLE_LIFE;
/// Time for which a reader's node waits for an offer, in seconds. Asking without one shows that it is a reader.
const OFFER_WAIT: u32 = 10;

/// The party whose room a file takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Account {
    /// A node, by its link key.
    Node([u8; 32]),
    /// The nodes outside the council that hand their files to the member with this link key.
    Guests([u8; 32]),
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
    /// The letter that it belongs to. The file is dropped once that is delivered.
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
    /// A guest hands the file in. This is the digest of its federation's id.
    Guest([u8; 32]),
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
}

impl FileRecord {
    /// The record of a file whose own is lost: it stays only while the reader needs it.
    pub const UNKNOWN: Self =
        Self { origin: Origin::Fetched, account: Account::Sources, until: 0, letter: None };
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
pub struct Shelf {
    own: [u8; 32],
    max_file: u64,
    is_guest: bool,
    /// Each file with the number of its chunks that are here.
    files: BTreeMap<FileId, (FileRecord, u32)>,
    /// Units in use.
    used: BTreeMap<Account, u64>,
    /// The times of the payments for removed files, for as long as they could be handed in again.
    spent: BTreeMap<FileId, u32>,
}

impl Shelf {
    /// Creates the empty shelf of a node whose files have at most `max_file` bytes.
    #[must_use]
    pub fn new(own: &VerifyingKey, max_file: u64) -> Self {
        Self {
            own: *own.as_bytes(),
            max_file: max_file.min(MAX_FILE_BYTES),
            is_guest: false,
            files: BTreeMap::new(),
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
                self.insert(id, FileRecord { until, ..record });
                self.advance(&id, have, now);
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

    /// Records the number of chunks that are here.
    pub fn advance(&mut self, id: &FileId, chunks: u32, now: u32) {
        let Some((record, have)) = self.files.get_mut(id) else { return };
        *have = chunks;
        if let Origin::Upload { paid, for_guest } = record.origin {
            let life = if for_guest && chunks == id.chunks { ITEM_LIFE } else { IDLE_LIFE };
            record.until = now.saturating_add(life).min(paid.saturating_add(LONGEST_LIFE));
        }
    }

    /// Returns true if a fetched file is here only for this node's reader. Admitting to it would show who is in a gate.
    #[must_use]
    pub fn hides(&self, id: &FileId) -> bool {
        self.record(id).is_some_and(|record| record.origin == Origin::Fetched && record.until == 0)
    }

    /// Returns true if others may fetch a file. What a source has sent to this node goes no further.
    #[must_use]
    pub fn serves(&self, id: &FileId) -> bool {
        self.files.get(id).is_some_and(|(record, have)| {
            *have == id.chunks
                && !self.hides(id)
                && !matches!(record.origin, Origin::Upload { for_guest: false, .. })
        })
    }

    /// Returns the state of a file that the reader needs.
    #[must_use]
    pub fn state(&self, id: &FileId, need: &Need, now: u32) -> FileState {
        match self.files.get(id) {
            Some((_, have)) if *have == id.chunks => FileState::Whole,
            Some((record, have)) if record.account != Account::Sources || self.is_guest => {
                FileState::Arriving(*have)
            }
            None if self.awaits(need, now) => FileState::Arriving(0),
            _ => FileState::Lost,
        }
    }

    /// Returns the files to fetch, with the number of chunks that are here. The one nearest to its end comes first.
    #[must_use]
    pub fn missing(&self) -> Vec<(FileId, u32)> {
        let fetched = self
            .files
            .iter()
            .filter(|(id, (record, have))| record.origin == Origin::Fetched && *have < id.chunks);
        let has_room = self.has_room_for_unproven();
        let fetched = fetched.filter(|(_, (record, _))| has_room || !self.is_unproven(record));
        let mut missing: Vec<_> = fetched.map(|(id, (_, have))| (*id, *have)).collect();
        missing.sort_by_key(|(id, have)| id.chunks - have);
        missing
    }

    /// Returns the files that the members should fetch from this node.
    #[must_use]
    pub fn offers(&self) -> Vec<Offer> {
        let whole = self.files.iter().filter(|(id, (record, have))| *have == id.chunks && record.until > 0);
        let offer = |(id, (record, _)): (&FileId, &(FileRecord, u32))| {
            let for_guest =
                matches!(record.origin, Origin::Guest(_) | Origin::Upload { for_guest: true, .. });
            let offer = Offer { id: *id, until: record.until, letter: record.letter, for_guest };
            (for_guest || record.origin == Origin::Sent).then_some(offer)
        };
        whole.filter_map(offer).collect()
    }

    /// Returns the number of chunks of all files that are here.
    #[must_use]
    pub fn stored_chunks(&self) -> u64 {
        self.files.values().map(|(_, have)| u64::from(*have)).sum()
    }

    /// Admits a whole file that this node is about to send. Returns false if there is no room.
    pub fn stage(&mut self, id: FileId) -> bool {
        let account = Account::Node(self.own);
        let is_admitted = self.admit(
            id,
            FileRecord { origin: Origin::Staged, account, until: u32::MAX, letter: None },
            SENDING_ROOM,
        );
        self.advance(&id, id.chunks, 0);
        is_admitted
    }

    /// Offers a staged file for a week, or until its letter is delivered.
    pub fn send(&mut self, id: &FileId, letter: Option<Digest>, now: u32) {
        if let Some((record, _)) = self.files.get_mut(id) {
            *record =
                FileRecord { origin: Origin::Sent, until: now.saturating_add(ITEM_LIFE), letter, ..*record };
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

    /// Admits a file that a member offers. Returns false if its account has no room.
    pub fn accept(&mut self, member: &VerifyingKey, offer: &Offer, now: u32) -> bool {
        let account = if offer.for_guest { Account::Guests } else { Account::Node }(*member.as_bytes());
        let record = offered(Origin::Fetched, account, offer, now);

        // A reader that asked before the offer came would otherwise be the one member that doesn't serve the file.
        let used = self.used_with(account, &offer.id);
        if self.hides(&offer.id) && offer.letter.is_none() && used <= self.units_of(ACCOUNT_ROOM) {
            self.files.entry(offer.id).and_modify(|(kept, _)| *kept = record);
            self.used.insert(account, used);
        }
        self.admit(offer.id, record, ACCOUNT_ROOM)
    }

    /// Returns the effort that each stamp for a source's file must show. It rises with the room that the files of
    /// sources take, this one included.
    pub fn price(&self, id: &FileId, least: Effort, rule: EffortRule) -> Result<Effort, NotPaid> {
        if FileId::new(id.signer, self.max_file).is_none_or(|largest| id.chunks > largest.chunks) {
            return Err(NotPaid::TooLong(self.max_file));
        }
        let used = usize::try_from(self.used_with(Account::Sources, id)).map_err(|_| NotPaid::Full)?;
        let quota = usize::try_from(self.units_of(ACCOUNT_ROOM)).map_err(|_| NotPaid::Full)?;
        if used > quota {
            return Err(NotPaid::Full);
        }
        Ok(price(least, rule, &[Load { used, quota }], 0))
    }

    /// Admits a source's file whose payment was [checked](Payment::check), unless the price has risen since.
    pub fn sell(
        &mut self,
        payment: &Payment,
        least: Effort,
        rule: EffortRule,
        for_guest: bool,
        now: u32,
    ) -> Result<(), NotPaid> {
        let id = payment.id;
        if self.files.contains_key(&id) {
            return Ok(());
        }
        if self.spent.get(&id).is_some_and(|spent| payment.time.0 <= *spent) {
            return Err(NotPaid::NotNow);
        }
        let price = self.price(&id, least, rule)?;
        if payment.effort < price {
            return Err(NotPaid::Cheap(price.amount()));
        }

        let origin = Origin::Upload { paid: payment.time.0, for_guest };
        let until = now.saturating_add(IDLE_LIFE);
        self.insert(id, FileRecord { origin, account: Account::Sources, until, letter: None });
        Ok(())
    }

    /// Removes the files that nobody needs any more, and admits those that the reader waits for. `waits` tells whether
    /// a letter is still on its way.
    pub fn settle(
        &mut self,
        needs: &BTreeMap<FileId, Need>,
        waits: impl Fn(&Digest) -> bool,
        now: u32,
    ) -> Sweep {
        let mut over = Vec::new();
        let mut saved = Vec::new();
        self.used.clear();
        for (id, (mut record, have)) in std::mem::take(&mut self.files) {
            let need = needs.get(&id).filter(|need| have == id.chunks || self.awaits(need, now));
            let has_arrived =
                need.is_some() && matches!(record.origin, Origin::Upload { for_guest: false, .. });
            if has_arrived || record.until < now || record.letter.is_some_and(|letter| !waits(&letter)) {
                record.until = 0;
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
            if self.awaits(need, now) && (self.is_guest || need.since.saturating_add(OFFER_WAIT) <= now) {
                self.admit(
                    *id,
                    FileRecord { origin: Origin::Fetched, account: need.account, until: 0, letter: None },
                    ACCOUNT_ROOM,
                );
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
        can_come && !need.is_read && now <= need.since.saturating_add(LONGEST_LIFE)
    }

    /// Admits a file if it fits into a room of so many files of the largest size. Returns true if it is on the shelf.
    fn admit(&mut self, id: FileId, record: FileRecord, room: u64) -> bool {
        if !self.files.contains_key(&id)
            && id.chunks > 0
            && self.used_with(record.account, &id) <= self.units_of(room)
        {
            self.insert(id, record);
        }
        self.files.contains_key(&id)
    }

    fn insert(&mut self, id: FileId, record: FileRecord) {
        self.used.insert(record.account, self.used_with(record.account, &id));
        self.spent.remove(&id);
        self.files.insert(id, (record, 0));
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
    }
}
