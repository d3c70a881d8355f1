//! The room for the files of guests at a member, and for the files of sources at a guest.

use jurat_crypto::Digest;

use super::{ACCOUNT_ROOM, Account, FileId, FileRecord, Offer, Origin, SENDING_ROOM, Shelf, offered};

impl Shelf {
    /// Admits a file that a guest wants to hand in. A federation can make any number of keys, so its guests share half
    /// of the room of all guests. Returns true if the record of a whole file has changed.
    pub fn host(&mut self, federation: &str, offer: &Offer, now: u32) -> bool {
        let origin = Origin::Guest(*Digest::of(federation.as_bytes()).as_bytes());
        let hosted = self.files.iter().filter(|(_, (record, _))| record.origin == origin);
        let used: u64 = hosted.map(|(id, _)| u64::from(id.units())).sum();
        if used + u64::from(offer.id.units()) > self.units_of(SENDING_ROOM) {
            return false;
        }

        let record = offered(origin, Account::Guests(self.own), offer, now);
        self.admit(offer.id, record, ACCOUNT_ROOM) && self.prolong(offer.id, record)
    }

    /// Takes over a whole file that would go sooner than asked. Otherwise the first member to get a guest's file could
    /// offer it to the others for a minute only, and the guest would believe that they keep it.
    fn prolong(&mut self, id: FileId, asked: FileRecord) -> bool {
        let Some(&(kept, have)) = self.files.get(&id) else { return false };
        let letter = if kept.until == 0 || kept.letter == asked.letter { asked.letter } else { None };
        let is_longer = asked.until > kept.until || letter != kept.letter;
        let is_of_others =
            matches!(kept.origin, Origin::Fetched | Origin::Guest(_)) && kept.origin != asked.origin;
        let used = self.used_with(asked.account, &id);
        if !(is_longer && is_of_others) || have < id.chunks || used > self.units_of(ACCOUNT_ROOM) {
            return false;
        }

        self.used.insert(asked.account, used);
        self.files.insert(id, (FileRecord { until: asked.until.max(kept.until), letter, ..asked }, have));
        true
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
