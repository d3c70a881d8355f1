//! How a node learns that a key is reported stolen: from its own registry or log, or as a guest from the members' lists.
//!
//! A list names a stolen key twice: without a federation, and with an empty one. A guest of an earlier release takes the
//! first entry for a dismissal, and so removes the key from its gates too.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::VerifyingKey;

use super::{BulletinExchange, Content, Key, NoticeKind};
use crate::{EntryBytes, GateState};

/// Maximum number of stolen keys in a member's list.
const MAX_LISTED_THEFTS: usize = 256;

impl BulletinExchange {
    /// Asks about each key in use that is not known to be stolen. A theft is never taken back.
    pub fn judge_thefts(&mut self, mut is_stolen: impl FnMut(&VerifyingKey) -> bool) {
        let mut keys = self.keys_in_use();
        keys.retain(|key| {
            !self.mail.has_stored_theft(key)
                && VerifyingKey::from_bytes(*key).is_ok_and(|key| is_stolen(&key))
        });
        if !keys.is_empty() {
            self.store_thefts(keys);
            self.admit_guests();
        }
    }

    /// Returns all keys that this node knows to be reported stolen.
    #[must_use]
    pub fn stolen_keys(&self) -> BTreeSet<[u8; 32]> {
        self.mail.stolen_keys()
    }

    /// Returns the stolen keys and dismissed guests that all members know of, each with true if it is stolen.
    #[must_use]
    pub fn departures(&self) -> BTreeMap<[u8; 32], bool> {
        let dismissed = self.dismissed_guests();
        let keys = self.public_keys().into_iter().map(|key| (key, self.mail.is_stolen(&key)));
        keys.filter(|(key, is_stolen)| *is_stolen || dismissed.contains(key)).collect()
    }

    /// Returns the keys of this node, the members, the guests and the former members, in this order.
    fn public_keys(&self) -> Vec<Key> {
        let members = self.neighbours.values().map(|member| *member.key.as_bytes());
        let guests = self.guests.standings.keys().copied().filter(|key| self.guests.card_of(key).is_some());
        let former = self.guests.former_members.iter().copied();
        [self.guests.own].into_iter().chain(members).chain(guests).chain(former).collect()
    }

    /// Returns the keys to which this node might encrypt something. A gate can have a guest whose card has expired. No
    /// other node may hear of such a key, since that would show who is in the gate.
    fn keys_in_use(&self) -> BTreeSet<Key> {
        self.public_keys().into_iter().chain(self.gate_members()).collect()
    }

    /// Returns the members of all of this node's gates.
    pub(super) fn gate_members(&self) -> Vec<Key> {
        let mut keys = Vec::new();
        for gate in self.gates.views() {
            if let GateState::Open { members, .. } = gate.state {
                keys.extend(members.iter().map(|member| *member.as_bytes()));
            }
        }
        keys
    }

    fn store_thefts(&mut self, keys: BTreeSet<Key>) {
        if keys.is_empty() {
            return;
        }
        let in_use = self.keys_in_use();
        for key in keys {
            self.mail.store_theft(key, &in_use);
        }
    }

    /// Returns the entries with which a member's list reports the stolen keys.
    pub(super) fn theft_entries(&self) -> impl Iterator<Item = (Key, Option<EntryBytes>)> {
        let stolen = self.public_keys().into_iter().filter(|key| self.mail.is_stolen(key));
        stolen.take(MAX_LISTED_THEFTS).flat_map(|key| [(key, None), (key, Some(EntryBytes([].into())))])
    }

    /// Updates a guest's view of the thefts from the members' lists.
    pub(super) fn count_listed_thefts(&mut self) {
        let mut reporters: BTreeMap<Key, BTreeSet<Key>> = BTreeMap::new();
        for list in self.guests.notices.of_kind(NoticeKind::List).filter(|list| self.has_seat(&list.author)) {
            let Content::List(listed) = &list.content else { continue };
            for (key, federation) in listed {
                if federation.as_ref().is_some_and(|id| id.0.is_empty()) {
                    reporters.entry(*key).or_default().insert(list.author);
                }
            }
        }

        // A member's word about its own key is stored, since its thief can sign the next list. Its word about other keys
        // is not: the thief of a solo log's key could otherwise bar the successor for good.
        let own_reports = reporters.iter().filter(|(key, members)| members.contains(*key));
        self.store_thefts(own_reports.map(|(key, _)| *key).collect());
        let is_credible = |member: &&Key| !self.mail.has_stored_theft(member);
        reporters.retain(|_, members| members.iter().filter(is_credible).count() > self.faulty_hosts());
        self.mail.set_listed_thefts(reporters.into_keys().collect());
    }
}
