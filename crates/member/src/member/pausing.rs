//! A node that copies the log asks the members to keep their new entries to themselves.
//!
//! It would drop most of them and copy them again later, so it would never catch up on a line that is half full. Only
//! the node itself can ask, and nobody waits for its vote meanwhile: if the council needs it, the log stands still until
//! it has caught up.

use std::{collections::BTreeMap, ops::RangeInclusive};

use jurat_pbft::{Recipient, ReplicaId, Sequence};
use serde::{Deserialize, Serialize};

use super::{Core, Standing, copying::FAR};
use crate::{EntryBytes, Frame, Ledger, ProtocolVersion, internal::Extension};

/// Number of sequences by which a voting member is behind at least when it asks for a pause. The pause ends at [`FAR`], and
/// the lag then grows for a while, because new entries take most of the line.
const VERY_FAR: u64 = 4 * FAR;
/// Number of intervals of housekeeping after which a request expires. Its end may have been lost.
const LEASE: u64 = 6;

/// True while the sender wants no new entries. It repeats that with each housekeeping.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Pause(pub bool);

impl Extension for Pause {
    const KIND: u8 = 3;
}

/// The pauses that this node and the others have asked for.
#[derive(Debug, Default)]
pub(super) struct Pauses {
    /// True while this node asks for a pause.
    is_asking: bool,
    /// Number of entries that had found no room in the pool at the last review.
    overflowed: u64,
    /// The batches whose entries this node's last pause has probably kept from it.
    pub(super) skipped: Option<RangeInclusive<Sequence>>,
    /// The other nodes that have asked, each with the time at which its request expires.
    granted: BTreeMap<ReplicaId, u64>,
}

impl Pauses {
    /// Forgets the request of a node whose link has ended, or was replaced.
    pub(super) fn forget(&mut self, member: ReplicaId) {
        self.granted.remove(&member);
    }
}

impl<L: Ledger> Core<L> {
    /// Sends the entries of this node's clients to all members that want them.
    pub(super) fn spread_new(&mut self, entries: Vec<EntryBytes>) {
        let council = self.history.council();
        if !self.pauses.granted.keys().any(|member| council.contains(*member)) {
            return self.spread(Recipient::All, entries);
        }
        let wants = |id: &ReplicaId| *id != self.replica.id() && !self.pauses.granted.contains_key(id);
        for member in council.members().filter(wants).collect::<Vec<_>>() {
            self.spread(Recipient::One(member), entries.clone());
        }
    }

    pub(super) fn on_pause(&mut self, from: ReplicaId, Pause(is_wanted): Pause) {
        if is_wanted {
            self.pauses.granted.insert(from, self.now.elapsed + LEASE * self.limits.housekeeping);
        } else if self.pauses.granted.remove(&from).is_some() {
            self.send_waiting(from);
        }
    }

    /// Begins or ends this node's pause.
    pub(super) fn review_pause(&mut self) {
        let overflowed = self.counters.overflowed_entries;
        let has_dropped = std::mem::replace(&mut self.pauses.overflowed, overflowed) < overflowed;
        let is_wanted = match self.standing() {
            // Without a vote, a node keeps only the entries of decided batches.
            Standing::Newcomer => true,
            Standing::Former => false,
            // Entries that fit into the pool needn't be copied.
            Standing::Member if !self.pauses.is_asking && !has_dropped => false,
            Standing::Member => {
                let lag = if self.pauses.is_asking { FAR } else { VERY_FAR };
                self.replica.is_behind()
                    && self.replica.reached() > self.replica.executed().plus(lag)
                    && self.all_can_pause()
            }
        };
        if is_wanted == self.pauses.is_asking {
            return;
        }

        self.pauses.is_asking = is_wanted;
        self.tell_pause(Recipient::All);
        // The members have sent or skipped the entries of about this sequence by the time that they hear of it.
        let heard_at = self.replica.reached().plus(self.limits.consensus.max_in_flight);
        if is_wanted {
            self.pauses.skipped = Some(heard_at..=Sequence(u64::MAX));
        } else {
            self.pauses.skipped = self.pauses.skipped.take().map(|skipped| *skipped.start()..=heard_at);
            self.pooled_from = Some(heard_at.next());
        }
    }

    /// Returns false if a member would send its entries anyway. They are then better kept than copied with the others'.
    fn all_can_pause(&self) -> bool {
        let mut connected = self.history.council().members().filter(|id| self.replica.is_connected(*id));
        connected.all(|id| self.version_of(id) >= ProtocolVersion::PAUSES)
    }

    /// Asks for a pause again, if this node has one.
    pub(super) fn repeat_pause(&mut self, to: Recipient) {
        if self.pauses.is_asking {
            self.tell_pause(to);
        }
    }

    fn tell_pause(&mut self, to: Recipient) {
        self.effects.frames.push((to, Frame::Bulletins(Pause(self.pauses.is_asking).wrap())));
    }

    /// Ends the pauses that were not asked for again.
    pub(super) fn expire_pauses(&mut self) {
        let now = self.now.elapsed;
        for (member, _) in self.pauses.granted.extract_if(.., |_, until| *until <= now).collect::<Vec<_>>() {
            self.send_waiting(member);
        }
    }
}
