//! The files that members offer each other.

use jurat_crypto::{Digest, VerifyingKey};

use super::{ACCOUNT_ROOM, Account, BlobStore, FileId, FileRecord, Offer, Origin, offered};

impl BlobStore {
    /// Returns the files to fetch, each with its next chunk. The one nearest to its end comes first.
    #[must_use]
    pub fn missing(&self) -> Vec<(FileId, u32)> {
        let has_room = self.has_room_for_unproven();
        let is_fetched = |id: &FileId, record: &FileRecord| {
            let is_wanted = self.wanted.contains(id) || record.origin == Origin::Fetched && record.until > 0;
            is_wanted && (has_room || !self.is_unproven(record))
        };
        let fetched = self.files.iter().filter(|(id, (record, have))| {
            record.repeated.unwrap_or(*have) < id.chunks && is_fetched(id, record)
        });

        let mut missing: Vec<_> = fetched.filter_map(|(id, _)| Some((*id, self.next_chunk(id)?))).collect();
        missing.sort_by_key(|(id, next)| id.chunks - next);
        missing
    }

    /// Returns the files that the members should fetch from this node.
    #[must_use]
    pub fn offers(&self) -> Vec<Offer> {
        self.served(|record| !matches!(record.origin, Origin::Staged | Origin::Fetched))
    }

    /// Returns the files of others' posts and answers, and those of sources for guests. A member that has missed the first
    /// offer fetches them all, so its requests don't show which it reads.
    #[must_use]
    pub fn copies(&self, is_letter: impl Fn(&Digest) -> bool) -> Vec<Offer> {
        self.served(|record| {
            record.origin == Origin::Fetched && !record.letter.as_ref().is_some_and(&is_letter)
        })
    }

    fn served(&self, is_listed: impl Fn(&FileRecord) -> bool) -> Vec<Offer> {
        let listed = self.files.iter().filter(|(id, (record, _))| is_listed(record) && self.serves(id));
        listed
            .map(|(id, (record, _))| Offer {
                id: *id,
                until: record.until,
                letter: record.letter,
                for_guest: matches!(record.origin, Origin::Guest { .. } | Origin::Upload { .. }),
            })
            .collect()
    }

    /// Admits a file that a member offers. Returns false if its account has no room.
    pub fn accept(&mut self, member: &VerifyingKey, offer: &Offer, now: u32) -> bool {
        let account = if offer.for_guest { Account::Guests } else { Account::Node };
        self.fetch(account(*member.as_bytes()), offer, now)
    }

    /// Like [`accept`](Self::accept), for one of a member's [copies](Self::copies).
    pub fn accept_copy(&mut self, member: &VerifyingKey, offer: &Offer, now: u32) -> bool {
        self.fetch(Account::Copies(*member.as_bytes()), offer, now)
    }

    fn fetch(&mut self, account: Account, offer: &Offer, now: u32) -> bool {
        let fits = self.admit(offer.id, offered(Origin::Fetched, account, offer, now), ACCOUNT_ROOM);
        self.wanted.extend(fits.then_some(offer.id));
        fits
    }
}
