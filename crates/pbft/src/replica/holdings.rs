//! Limits on the messages and batches that a replica holds.

use super::Replica;
use crate::Config;

impl Replica {
    /// Number of votes, proposals, checkpoints, view changes and early messages held from one signer or
    /// sender. It never exceeds [`Config::max_held`], whatever the member sends.
    #[must_use]
    pub fn held(&self, member: crate::ReplicaId) -> usize {
        let votes: usize = self.slots.values().map(|slot| slot.votes_of(member)).sum();
        let checkpoints = self.checkpoints.values().filter(|members| members.contains_key(&member)).count();
        let early = self.early.get(&member).map_or(0, alloc::collections::VecDeque::len);
        votes + checkpoints + early + usize::from(self.view_changes.contains_key(&member))
    }

    /// Number of batches held: proposed, prepared, or fetched and not yet delivered. It never exceeds
    /// [`Config::max_batches`].
    #[must_use]
    pub fn held_batches(&self) -> usize {
        self.slots.values().map(crate::slot::Slot::batch_count).sum()
    }
}

impl Config {
    /// Maximum number of messages that a replica holds from one member. For each sequence between the
    /// watermarks these are a proposal, a Prepare, a Commit and a Checkpoint; in addition, there are a
    /// Checkpoint beyond the watermarks, a ViewChange and a share of messages for views that have not begun.
    #[must_use]
    pub const fn max_held(&self) -> u64 {
        4 * self.window + 2 + self.max_early()
    }

    /// Maximum number of batches that a replica holds. For each sequence these are one that was prepared or
    /// decided earlier and one that is proposed now. Each batch has at most `max_batch_requests` digests.
    #[must_use]
    pub const fn max_batches(&self) -> u64 {
        // Decisions may arrive for a window after the last delivered sequence, which may itself be a window
        // above h.
        4 * self.window
    }

    /// Maximum number of messages held from one member for views that have not begun here.
    pub(crate) const fn max_early(&self) -> u64 {
        4 * self.max_in_flight
    }
}
