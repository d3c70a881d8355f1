//! The names under which this node knows the guests with which it has had mail or a gate.
//!
//! A guest chooses its own name, so another key can claim it at any time. A node therefore keeps each guest under the name
//! that it had at first, and gives a known name to another key only when the owner confirms that.
//!
//! The records show who knows whom, so the node's key seals them on the disk.

use std::collections::{BTreeMap, BTreeSet};

use jurat_codec as codec;
use rand::{RngExt as _, rngs::StdRng};
use serde::{Deserialize, Serialize};

use super::MailExchange;
use crate::secrets::SecretSeal;

/// Maximum number of guests whose names a node remembers.
pub(crate) const MAX_KNOWN_GUESTS: usize = 1_024;

type Key = [u8; 32];
/// The name in the card of each present guest, as `NAME@FEDERATION`.
pub(crate) type Claims = BTreeMap<Key, String>;

/// The reason why a name leads to no guest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NotNamed {
    /// No present guest has this name.
    Unknown,
    /// No present guest has this name, and the last key that had it is reported stolen.
    Stolen,
    /// The guest that claims the name has this other one here.
    KnownAs(String),
    /// These keys claim the name, and the owner has to choose: there are several, or another key has had it.
    Unconfirmed(Vec<Key>),
}

/// A guest's right to its name at this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Title {
    /// Another key has or claimed the name, so the guest goes by its address.
    None,
    /// The guest was the only one with this name when this node met it.
    First,
    /// The owner has given it the name.
    Confirmed,
}

#[derive(Debug, Serialize, Deserialize)]
struct KnownGuest {
    key: Key,
    name: String,
    title: Title,
    /// The second in which the record was made.
    since: u32,
}

/// The guests that this node has met.
#[derive(Debug, Default)]
pub(crate) struct Names {
    known: BTreeMap<Key, KnownGuest>,
    /// The authors and recipients of the letters that were stored or restored since the last wake.
    pub(super) correspondents: BTreeSet<Key>,
}

impl Names {
    /// Returns the name of a guest that this node has met, even if it is gone.
    pub(crate) fn remembered(&self, key: &Key) -> Option<&str> {
        self.known.get(key).filter(|guest| guest.title != Title::None).map(|guest| guest.name.as_str())
    }

    /// Returns the name to show for a present guest, unless it goes by its address.
    pub(crate) fn shown<'a>(&'a self, key: &Key, claims: &'a Claims) -> Option<&'a str> {
        if self.known.contains_key(key) {
            return self.remembered(key);
        }
        claims.get(key).map(String::as_str).filter(|name| self.is_free(name, claims))
    }

    /// Returns the present guests that could have a name. A known guest can have no other than its first.
    fn candidates(&self, name: &str, claims: &Claims) -> Vec<Key> {
        let has_name = |(key, claim): &(&Key, &String)| {
            self.known.get(*key).map_or(claim.as_str(), |guest| guest.name.as_str()) == name
        };
        claims.iter().filter(has_name).map(|(key, _)| *key).collect()
    }

    /// Returns true if one guest claims a name, and no other key can have had it here, in any case of its letters. A full
    /// table may lack that key.
    fn is_free(&self, name: &str, claims: &Claims) -> bool {
        let unknown = claims.iter().filter(|(key, _)| !self.known.contains_key(*key));
        self.known.len() < MAX_KNOWN_GUESTS
            && !self.known.values().any(|guest| guest.name.eq_ignore_ascii_case(name))
            && unknown.filter(|(_, claim)| claim.eq_ignore_ascii_case(name)).count() == 1
    }

    fn holder(&self, name: &str) -> Option<&KnownGuest> {
        self.known.values().find(|guest| guest.name == name && guest.title != Title::None)
    }
}

impl MailExchange {
    /// Returns the present guest to which a name leads.
    pub(crate) fn guest_named(&self, name: &str, claims: &Claims) -> Result<Key, NotNamed> {
        let names = &self.names;
        let candidates = names.candidates(name, claims);
        let holder = names.holder(name);
        // A rival may be the holder's new laptop, and the old one lost. Only the owner can tell.
        if let Some(holder) = holder
            && candidates.contains(&holder.key)
            && (candidates.len() == 1 || holder.title == Title::Confirmed)
        {
            return Ok(holder.key);
        }
        match candidates[..] {
            [] if holder.is_some_and(|holder| self.is_stolen(&holder.key)) => Err(NotNamed::Stolen),
            [] => {
                let mut claimants = claims.iter().filter(|(_, claim)| *claim == name);
                let renamed = claimants.find_map(|(key, _)| names.known.get(key));
                Err(renamed.map_or(NotNamed::Unknown, |guest| NotNamed::KnownAs(guest.name.clone())))
            }
            [only] if names.is_free(name, claims) => Ok(only),
            _ => Err(NotNamed::Unconfirmed(candidates)),
        }
    }

    /// Gives a name to one of its candidates, on the owner's word. Returns false if the key is not among them.
    pub(crate) fn confirm_name(
        &mut self,
        name: &str,
        key: Key,
        claims: &Claims,
        now: u32,
        entropy: &mut StdRng,
    ) -> bool {
        if !self.names.candidates(name, claims).contains(&key) {
            return false;
        }
        let known = &mut self.names.known;
        if known.len() >= MAX_KNOWN_GUESTS && !known.contains_key(&key) {
            let oldest = known.values().min_by_key(|guest| (claims.contains_key(&guest.key), guest.since));
            if let Some(oldest) = oldest.map(|guest| guest.key) {
                known.remove(&oldest);
                self.records.names.remove(&SecretSeal::new(&self.key).name(&oldest));
            }
        }

        let former = self.names.holder(name).map(|guest| guest.key);
        if let Some(former) = former.and_then(|former| self.names.known.remove(&former)) {
            self.store_guest(KnownGuest { title: Title::None, ..former }, entropy);
        }
        self.store_guest(KnownGuest { key, name: name.into(), title: Title::Confirmed, since: now }, entropy);
        true
    }

    /// Records the names of new correspondents, and of the guests among `in_gates`. A full table forgets nobody, or
    /// enough new guests could free any name.
    pub(crate) fn remember_names(
        &mut self,
        in_gates: Vec<Key>,
        claims: &Claims,
        now: u32,
        entropy: &mut StdRng,
    ) {
        let own = *self.key.verifying_key().as_bytes();
        for key in std::mem::take(&mut self.names.correspondents).into_iter().chain(in_gates) {
            let is_new = key != own && !self.names.known.contains_key(&key);
            if let Some(name) = claims.get(&key)
                && is_new
                && self.names.known.len() < MAX_KNOWN_GUESTS
            {
                let title = if self.names.is_free(name, claims) { Title::First } else { Title::None };
                self.store_guest(KnownGuest { key, name: name.clone(), title, since: now }, entropy);
            }
        }
    }

    fn store_guest(&mut self, guest: KnownGuest, entropy: &mut StdRng) {
        let seal = SecretSeal::new(&self.key);
        if let Some(row) = seal.seal(&codec::encode(&guest), entropy.random()) {
            self.records.names.insert(seal.name(&guest.key), row);
        }
        self.names.known.insert(guest.key, guest);
    }

    /// Opens the restored records.
    pub(crate) fn restore_names(&mut self) {
        let seal = SecretSeal::new(&self.key);
        let open = |row: &Vec<u8>| codec::decode::<KnownGuest>(&seal.open_bytes(row)?).ok();
        self.names.known =
            self.records.names.values().filter_map(open).map(|guest| (guest.key, guest)).collect();
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, check_enum};

    use super::*;

    #[test]
    fn known_guest() {
        check_enum("guest title", &[Title::None, Title::First, Title::Confirmed]);
        check(
            "known guest",
            &[KnownGuest { key: [1; 32], name: "name".into(), title: Title::Confirmed, since: 3 }],
        );
    }
}
