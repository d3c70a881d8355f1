//! The room for the files of guests at a member, and for the files of sources at a guest.

use std::collections::BTreeSet;

use jurat_crypto::{Digest, VerifyingKey};

use super::{ACCOUNT_ROOM, Account, BlobStore, FileId, FileRecord, Offer, Origin, SENDING_ROOM, offered};

impl BlobStore {
    /// Admits a file that a guest wants to hand in. A federation can make any number of keys, so its guests share half
    /// of the room of all guests. Returns true if the record of a whole file has changed.
    pub fn host(&mut self, guest: &VerifyingKey, federation: &str, offer: &Offer, now: u32) -> bool {
        let federation = *Digest::of(federation.as_bytes()).as_bytes();
        let origin = Origin::Guest { key: *guest.as_bytes(), federation };
        let hosted = self.files.iter().filter(|(_, (record, _))| {
            record.until > 0
                && matches!(record.origin, Origin::Guest { federation: other, .. } if other == federation)
        });
        let used: u64 = hosted.map(|(id, _)| u64::from(id.units())).sum();
        if offer.until < now || used + u64::from(offer.id.units()) > self.units_of(SENDING_ROOM) {
            return false;
        }

        let record = offered(origin, Account::Guests(self.own), offer, now);
        self.admit(offer.id, record, ACCOUNT_ROOM) && self.prolong(offer.id, record)
    }

    /// Takes over a whole file that could go sooner than asked. Otherwise the first member to get a guest's file could
    /// offer it to the others for a minute only, and the guest would believe that they keep it.
    fn prolong(&mut self, id: FileId, asked: FileRecord) -> bool {
        let Some(kept) = self.record(&id).filter(|_| self.serves(&id)) else { return false };
        let letter = asked.letter.filter(|_| kept.letter == asked.letter);
        let is_longer = asked.until > kept.until || letter != kept.letter;
        let could_go = match kept.origin {
            Origin::Fetched => is_longer || matches!(kept.account, Account::Guests(_)),
            Origin::Guest { .. } => is_longer && kept.origin != asked.origin,
            Origin::Staged | Origin::Sent | Origin::Upload { .. } => false,
        };
        if !could_go || self.used_with(asked.account, &id) > self.units_of(ACCOUNT_ROOM) {
            return false;
        }

        self.insert(id, FileRecord { until: asked.until.max(kept.until), letter, ..asked });
        true
    }

    /// Frees the room of dismissed guests.
    pub fn dismiss(&mut self, guests: &BTreeSet<[u8; 32]>) {
        for (record, _) in self.files.values_mut() {
            if matches!(record.origin, Origin::Guest { key, .. } if guests.contains(&key)) {
                record.end();
            }
        }
    }

    /// Makes room for a member's guests, by ending the files that it has stopped offering for them.
    pub fn withdraw(&mut self, member: &VerifyingKey, is_offered: impl Fn(&FileId) -> bool) {
        for (id, (record, _)) in &mut self.files {
            if record.account == Account::Guests(*member.as_bytes()) && !is_offered(id) {
                record.end();
            }
        }
    }

    /// Returns true if only the chunks that are here take room. A guest never sees a source's payment, so a single
    /// message could otherwise reserve all room for a file that does not exist.
    pub(super) fn is_unproven(&self, record: &FileRecord) -> bool {
        self.is_guest && record.account == Account::Sources
    }

    /// Returns true if more chunks of such files may be fetched.
    pub(super) fn has_room_for_unproven(&self) -> bool {
        self.used.get(&Account::Sources).is_none_or(|used| *used <= self.units_of(ACCOUNT_ROOM))
    }
}
