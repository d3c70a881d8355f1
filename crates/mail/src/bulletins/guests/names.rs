//! The names of guests, as the node's owner sees and types them.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use jurat_crypto::VerifyingKey;
use jurat_pbft::Now;

use super::{BulletinExchange, Guests, unix_seconds};
use crate::mail::{Claims, NotNamed};

impl Guests {
    /// Returns the names that the guests claim, including this node if it is one.
    fn claims(&self) -> Claims {
        let keys = self.admitted.iter().map(|key| *key.as_bytes()).chain([self.own]);
        keys.filter_map(|key| Some((key, self.name_of(&key)?))).collect()
    }
}

impl BulletinExchange {
    /// Returns the guests, including this node if it is one, as `NAME@FEDERATION`. A guest that could be taken for
    /// another gets its address for a name.
    #[must_use]
    pub fn guest_names(&self) -> BTreeMap<VerifyingKey, String> {
        let claims = self.guests.claims();
        let named = |key: &[u8; 32]| {
            let name = self.mail.names.shown(key, &claims).map_or_else(|| HEXLOWER.encode(key), Into::into);
            Some((VerifyingKey::from_bytes(*key).ok()?, name))
        };
        claims.keys().filter_map(named).collect()
    }

    /// Returns the name under which this node has met a guest, even if the guest is gone.
    #[must_use]
    pub fn remembered_name(&self, key: &[u8; 32]) -> Option<&str> {
        self.mail.names.remembered(key)
    }

    /// Returns the guest that gets the letters and invitations for a name.
    pub fn guest_named(&self, name: &str) -> Result<VerifyingKey, NotNamed> {
        let key = self.mail.guest_named(name, &self.guests.claims())?;
        VerifyingKey::from_bytes(key).map_err(|_| NotNamed::Unknown)
    }

    /// Gives a name to a guest, on the owner's word. Returns false unless the guest has or claims that name.
    pub fn confirm_name(&mut self, name: &str, key: &VerifyingKey, now: Now) -> bool {
        let claims = self.guests.claims();
        self.mail.confirm_name(name, *key.as_bytes(), &claims, unix_seconds(now).0, &mut self.entropy)
    }

    /// Records the names of the guests that this node has met. They are stored together with the letters that made it
    /// meet them.
    pub(super) fn remember_names(&mut self, now: Now) {
        let claims = self.guests.claims();
        let in_gates = if claims.is_empty() { Vec::new() } else { self.gate_members() };
        self.mail.remember_names(in_gates, &claims, unix_seconds(now).0, &mut self.entropy);
    }
}
