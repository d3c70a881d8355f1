//! Waiting entries that a member passes on for others.
//!
//! They travel apart from those of its own clients. Otherwise a member that flooded a backup would fill that backup's
//! lane and share of the pool at the primary.

use jurat_crypto::Digest;
use jurat_log::internal::Redaction;
use jurat_pbft::{Recipient, ReplicaId};
use serde::{Deserialize, Serialize};

use super::{Core, entries::in_frames};
use crate::{EntryBytes, Frame, Ledger, ProtocolVersion, internal::Extension, pool::Account};

/// Entries that the sender has received from other members.
#[derive(Serialize, Deserialize)]
pub(super) struct Relayed(pub(super) Vec<EntryBytes>);

impl Extension for Relayed {
    const KIND: u8 = 72;
}

/// Returns the waiting entries that a frame carries, whether they are relayed or not.
#[must_use]
pub fn entries_in(frame: &Frame) -> Option<Vec<EntryBytes>> {
    match frame {
        Frame::Entries(entries) => Some(entries.clone()),
        Frame::Bulletins(message) => Some(Relayed::unwrap_from(message)?.0),
        _ => None,
    }
}

impl<L: Ledger> Core<L> {
    /// Sends entries of the pool to a member, those of this node's clients first.
    pub(super) fn pass_on(&mut self, to: ReplicaId, entries: Vec<(Digest, EntryBytes)>) {
        let knows_relays = self.has_lanes(to);
        let own = Some(Account::Share(self.replica.id()));
        let mut plain = Vec::new();
        let mut relayed = Vec::new();
        for (leaf, entry) in entries {
            let is_relayed = knows_relays && self.pool.account_of(&leaf) != own;
            if is_relayed { &mut relayed } else { &mut plain }.push(entry);
        }

        let to = Recipient::One(to);
        self.spread(to, plain);
        self.effects
            .frames
            .extend(in_frames(relayed).map(|part| (to, Frame::Bulletins(Relayed(part).wrap()))));
    }

    /// Answers a request for entries. A backup relays the waiting ones, so that they don't count as its clients'.
    pub(super) fn answer_with(&mut self, to: ReplicaId, mut entries: Vec<(Digest, EntryBytes)>) {
        if self.replica.primary() != self.replica.id() && self.replica.council().contains(to) {
            let waiting = entries.extract_if(.., |(leaf, entry)| {
                self.pool.get(leaf).is_some() && Redaction::decode(&entry.0).is_none()
            });
            let waiting = waiting.collect();
            self.pass_on(to, waiting);
        }
        self.spread(Recipient::One(to), entries.into_iter().map(|(_, entry)| entry).collect());
    }

    pub(super) fn has_lanes(&self, member: ReplicaId) -> bool {
        self.version_of(member) >= ProtocolVersion::EXTENSIONS
    }

    /// Returns true if the primary runs an older program, which orders entries as they arrive. A hostile one may only
    /// pretend to, so this counts only while more than f members say the same.
    pub(super) fn primary_lacks_lanes(&self) -> bool {
        let council = self.replica.council();
        !self.has_lanes(self.replica.primary())
            && council.members().filter(|id| !self.has_lanes(*id)).count() > council.max_faulty()
    }
}
