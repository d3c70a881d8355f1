//! Keys that are reported stolen. Nothing is sealed to them, and no letter waits for them, even while they have a seat.

use std::collections::BTreeSet;

use jurat_crypto::Digest;

use super::MailExchange;

/// Maximum number of thefts that a node stores.
pub(crate) const MAX_THEFTS: usize = 1_024;

impl MailExchange {
    pub(crate) fn is_stolen(&self, key: &[u8; 32]) -> bool {
        self.has_stored_theft(key) || self.listed_thefts.contains(key)
    }

    pub(crate) fn has_stored_theft(&self, key: &[u8; 32]) -> bool {
        self.records.thefts.contains_key(&Digest::from_bytes(*key))
    }

    pub(crate) fn stolen_keys(&self) -> BTreeSet<[u8; 32]> {
        let stored = self.records.thefts.keys().map(|key| *key.as_bytes());
        stored.chain(self.listed_thefts.iter().copied()).collect()
    }

    /// Stores a proven theft, so that it outlasts a restart with an older log. If there are too many, this forgets a key
    /// that is not `in_use`: nothing can be sealed to such a key anyway.
    pub(crate) fn store_theft(&mut self, key: [u8; 32], in_use: &BTreeSet<[u8; 32]>) {
        if self.has_stored_theft(&key) {
            return;
        }
        let thefts = &mut self.records.thefts;
        if thefts.len() >= MAX_THEFTS
            && let Some(unused) = thefts.keys().copied().find(|known| !in_use.contains(known.as_bytes()))
        {
            thefts.remove(&unused);
        }
        thefts.insert(Digest::from_bytes(key), ());
        self.drop_letters_to_stolen_keys();
    }

    /// Sets the thefts that the members' current lists report to this guest.
    pub(crate) fn set_listed_thefts(&mut self, keys: BTreeSet<[u8; 32]>) {
        self.listed_thefts = keys;
        self.drop_letters_to_stolen_keys();
    }
}
