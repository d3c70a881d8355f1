//! A node that copies the log asks the members to keep their new entries to themselves.
//!
//! It would drop most of them and copy them again later, so it would never catch up on a line that is half full. Only
//! the node itself can ask, and nobody waits for its vote meanwhile: if the council needs it, the log stands still until
//! it has caught up.
//!
//! A pause or a broken link leaves a *gap*: batches whose entries the node has not been sent. Each member reports where
//! that gap ends, so that the node copies the entries of those batches and of no later ones.

use std::collections::BTreeMap;

use jurat_pbft::{Recipient, ReplicaId, Sequence};
use serde::{Deserialize, Serialize};

use super::{Core, MembershipState, copying::FAR};
use crate::{Frame, Ledger};
use jurat_codec::EntryBytes;

/// Number of sequences by which a voting member is behind at least when it asks for a pause. The pause ends at [`FAR`], and
/// the lag then grows for a while, because new entries take most of the line.
const VERY_FAR: u64 = 4 * FAR;
/// Number of intervals of housekeeping after which a request expires. Its end may have been lost.
const LEASE: u64 = 6;

/// A frame about the entries that members send without a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Pause {
    /// The sender wants new entries again.
    End,
    /// The sender wants no new entries. It repeats that with each housekeeping.
    Begin,
    /// The sender has sent, or will send, all entries of its clients that are ordered after this sequence.
    SentAfter(Sequence),
}

/// The pauses that this node and the others have asked for.
#[derive(Debug, Default)]
pub(super) struct Pauses {
    /// True while this node asks for a pause.
    is_asking: bool,
    /// Number of entries that had found no room in the pool at the last review.
    overflowed: u64,
    /// The first batch whose entries this node's last pause has probably kept from it, until it has crossed that gap.
    pub(super) skipped_from: Option<Sequence>,
    /// Each member's report since this node's last pause, on their present link.
    sent_after: BTreeMap<ReplicaId, Sequence>,
    /// The other nodes that have asked, each with the time at which its request expires.
    granted: BTreeMap<ReplicaId, u64>,
}

impl Pauses {
    pub(super) fn is_granted_to(&self, member: ReplicaId) -> bool {
        self.granted.contains_key(&member)
    }

    /// Forgets the request and the report of a node whose link has ended, or was replaced.
    pub(super) fn forget(&mut self, member: ReplicaId) {
        self.granted.remove(&member);
        self.sent_after.remove(&member);
    }
}

impl<L: Ledger> Core<L> {
    /// Sends the entries of this node's clients to all members that want them.
    pub(super) fn spread_new(&mut self, entries: Vec<EntryBytes>) {
        let council = self.history.council();
        if !self.pauses.granted.keys().any(|member| council.contains(*member)) {
            return self.spread(Recipient::All, entries);
        }
        let wants = |id: &ReplicaId| *id != self.replica.id() && !self.pauses.is_granted_to(*id);
        for member in council.members().filter(wants).collect::<Vec<_>>() {
            self.spread(Recipient::One(member), entries.clone());
        }
    }

    pub(super) fn on_pause(&mut self, from: ReplicaId, pause: Pause) {
        match pause {
            Pause::Begin => {
                self.pauses.granted.insert(from, self.now.elapsed + LEASE * self.limits.housekeeping);
            }
            Pause::End if self.pauses.granted.remove(&from).is_some() => self.resume_entries(from),
            // The pause has expired, and the node has ignored the report of that.
            Pause::End => self.report_gap(from),
            Pause::SentAfter(sequence) => {
                self.pauses.sent_after.insert(from, sequence);
            }
        }
    }

    /// Sends this node's waiting entries to a member that has got none for a while.
    pub(super) fn resume_entries(&mut self, to: ReplicaId) {
        self.send_waiting(to);
        self.report_gap(to);
    }

    fn report_gap(&mut self, to: ReplicaId) {
        self.tell_pause(Recipient::One(to), Pause::SentAfter(self.replica.executed()));
    }

    /// Returns the last batch whose entries more than f members have not sent to this node. Returns `None` during a pause.
    pub(super) fn end_of_gap(&self) -> Option<Sequence> {
        if self.pauses.is_asking {
            return None;
        }
        // The gap is open until the reports have arrived.
        let end = |id| self.pauses.sent_after.get(&id).copied().unwrap_or(Sequence(u64::MAX));
        let council = self.history.council();
        let mut ends: Vec<_> =
            council.members().filter(|id| self.replica.is_connected(*id)).map(end).collect();
        ends.sort_unstable_by(|one, other| other.cmp(one));
        ends.get(council.max_faulty()).copied()
    }

    /// Begins or ends this node's pause.
    pub(super) fn review_pause(&mut self) {
        if self.pauses.skipped_from.is_some()
            && !self.pauses.is_asking
            && self.end_of_gap().is_none_or(|end| end <= self.replica.executed())
        {
            self.pauses.skipped_from = None;
        }

        let overflowed = self.counters.overflowed_entries;
        let has_dropped = std::mem::replace(&mut self.pauses.overflowed, overflowed) < overflowed;
        let is_wanted = match self.membership() {
            // Without a vote, a node keeps only the entries of decided batches.
            MembershipState::Newcomer => true,
            MembershipState::Former => false,
            // Entries that fit into the pool needn't be copied.
            MembershipState::Member if !self.pauses.is_asking && !has_dropped => false,
            MembershipState::Member => {
                let lag = if self.pauses.is_asking { FAR } else { VERY_FAR };
                self.replica.is_behind() && self.replica.reached() > self.replica.executed().plus(lag)
            }
        };
        if is_wanted == self.pauses.is_asking {
            return;
        }

        self.pauses.is_asking = is_wanted;
        self.pauses.sent_after.clear();
        self.tell_pause(Recipient::All, if is_wanted { Pause::Begin } else { Pause::End });
        if is_wanted {
            // The members have sent the entries up to about this sequence by the time that they hear of the pause.
            let heard_at = self.replica.reached().plus(self.limits.consensus.max_in_flight);
            self.pauses.skipped_from.get_or_insert(heard_at);
        }
    }

    /// Asks for a pause again, if this node has one.
    pub(super) fn repeat_pause(&mut self, to: Recipient) {
        if self.pauses.is_asking {
            self.tell_pause(to, Pause::Begin);
        }
    }

    fn tell_pause(&mut self, to: Recipient, pause: Pause) {
        self.effects.frames.push((to, Frame::Pause(pause)));
    }

    /// Ends the pauses that were not asked for again.
    pub(super) fn expire_pauses(&mut self) {
        let now = self.now.elapsed;
        for (member, _) in self.pauses.granted.extract_if(.., |_, until| *until <= now).collect::<Vec<_>>() {
            self.resume_entries(member);
        }
    }
}
