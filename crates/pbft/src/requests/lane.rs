//! The waiting requests of one source, in the order in which this replica received them.

use alloc::vec::Vec;

use super::queue::Queue;
use crate::RequestDigest;

/// The requests of one source that are held here and not yet executed.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Lane {
    queue: Queue<Waiting>,
    /// Size of the request bodies that are not in any proposal, in bytes.
    unproposed_bytes: usize,
    unproposed: usize,
    /// Arrival number below which all requests are in proposals.
    proposed_below: u64,
}

/// A number of requests, with the total size of their bodies in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Amount {
    pub(crate) requests: usize,
    pub(crate) bytes: usize,
}

impl core::ops::AddAssign for Amount {
    fn add_assign(&mut self, other: Self) {
        self.requests = self.requests.saturating_add(other.requests);
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

#[derive(Clone, Hash, Debug)]
struct Waiting {
    size: usize,
    /// Time of the request's arrival.
    arrived: u64,
    proposed: bool,
}

impl Lane {
    /// Creates an empty set, with a secret seed for its hash table.
    pub(crate) const fn new(seed: u64) -> Self {
        Self { queue: Queue::new(seed), unproposed_bytes: 0, unproposed: 0, proposed_below: 0 }
    }

    /// Adds a request; returns true if it is new.
    pub(crate) fn insert(&mut self, digest: RequestDigest, size: usize, now: u64) -> bool {
        if !self.queue.push(digest, Waiting { size, arrived: now, proposed: false }) {
            return false;
        }
        self.unproposed += 1;
        self.unproposed_bytes += size;
        true
    }

    /// Returns the size of a waiting request, and true if it is in a proposal.
    pub(super) fn state_of(&self, digest: &RequestDigest) -> Option<(usize, bool)> {
        self.queue.get(digest).map(|(_, waiting)| (waiting.size, waiting.proposed))
    }

    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) fn unproposed(&self) -> usize {
        self.unproposed
    }

    pub(crate) fn unproposed_bytes(&self) -> usize {
        self.unproposed_bytes
    }

    /// Returns the size of the oldest request that is not in any proposal, or 0 if there is none.
    pub(super) fn next_size(&mut self) -> usize {
        let next = self.queue.since(self.proposed_below).find(|(.., waiting)| !waiting.proposed);
        next.map_or(0, |(.., waiting)| waiting.size)
    }

    /// Adds the oldest requests that are not in any proposal to a batch, and returns their size. The first may exceed
    /// the `share`, but only a batch's only request may exceed the `room` in bytes.
    pub(super) fn take(&mut self, batch: &mut Vec<RequestDigest>, share: Amount, room: usize) -> usize {
        // Even an empty request must not join one that exceeds the limit, or the backups would refuse the batch.
        if room == 0 && !batch.is_empty() {
            return 0;
        }
        let mut taken = Amount::default();
        for (arrival, digest, waiting) in
            self.queue.since(self.proposed_below).filter(|(.., waiting)| !waiting.proposed)
        {
            let limit = if taken.requests == 0 { room } else { share.bytes.min(room) };
            if taken.requests == share.requests || (taken.bytes + waiting.size > limit && !batch.is_empty()) {
                break;
            }
            taken += Amount { requests: 1, bytes: waiting.size };
            waiting.proposed = true;
            self.proposed_below = arrival + 1;
            batch.push(digest);
        }

        self.unproposed -= taken.requests;
        self.unproposed_bytes -= taken.bytes;
        taken.bytes
    }

    /// Marks a request as part of an accepted proposal.
    pub(crate) fn mark_proposed(&mut self, digest: &RequestDigest) {
        if let Some(waiting) = self.queue.get_mut(digest)
            && !waiting.proposed
        {
            waiting.proposed = true;
            self.unproposed -= 1;
            self.unproposed_bytes -= waiting.size;
        }
    }

    /// Forgets all proposals for a new view.
    pub(crate) fn begin_view(&mut self) {
        self.unproposed = self.queue.len();
        (self.unproposed_bytes, self.proposed_below) = (0, 0);
        for (.., waiting) in self.queue.since(0) {
            waiting.proposed = false;
            self.unproposed_bytes += waiting.size;
        }
    }

    /// Removes all requests, because it is unknown which of them still wait.
    pub(crate) fn clear(&mut self) {
        self.queue.clear();
        (self.unproposed, self.unproposed_bytes) = (0, 0);
    }

    /// Removes a request, and returns its size if it was waiting here.
    pub(super) fn remove(&mut self, digest: &RequestDigest) -> Option<usize> {
        let waiting = self.queue.remove(digest)?;
        if !waiting.proposed {
            self.unproposed -= 1;
            self.unproposed_bytes -= waiting.size;
        }
        Some(waiting.size)
    }

    /// Time at which the oldest request arrived.
    pub(crate) fn oldest_arrival(&self) -> Option<u64> {
        self.queue.oldest().map(|(_, oldest)| oldest.arrived)
    }
}
