//! The waiting requests of one source, in the order in which this replica received them.

use alloc::vec::Vec;

use super::queue::Queue;
use crate::RequestDigest;

/// The requests of one source that are held here and not yet executed.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Lane {
    queue: Queue<Waiting>,
    executed: u64,
    /// Size of the request bodies that are not in any proposal, in bytes.
    unproposed_bytes: usize,
    unproposed: usize,
    /// Arrival number below which all requests are in proposals.
    proposed_below: u64,
    /// Arrival number below which the primary was sent all requests, and so answers for them.
    forwarded_below: u64,
    /// Number of views that have ended with this lane behind, since it last caught up.
    pub(crate) late_views: usize,
}

/// A number of requests, with the total size of their bodies in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Amount {
    pub(crate) requests: usize,
    pub(crate) bytes: usize,
}

impl core::ops::AddAssign for Amount {
    fn add_assign(&mut self, other: Self) {
        self.requests += other.requests;
        self.bytes += other.bytes;
    }
}

#[derive(Clone, Hash, Debug)]
struct Waiting {
    size: usize,
    /// Time of the request's arrival.
    arrived: u64,
    /// Time of the request's arrival, or of the beginning of the current view if that was later.
    since: u64,
    /// Number of executed requests above which this one counts as overtaken.
    overtaken_at: u64,
    proposed: bool,
}

impl Lane {
    /// Creates an empty set, with a secret seed for its hash table.
    pub(crate) const fn new(seed: u64) -> Self {
        Self {
            queue: Queue::new(seed),
            executed: 0,
            unproposed_bytes: 0,
            unproposed: 0,
            proposed_below: 0,
            forwarded_below: 0,
            late_views: 0,
        }
    }

    /// Adds a request; returns true if it is new. `slack` is the number of later requests that may overtake
    /// it before it counts as starved.
    pub(crate) fn insert(&mut self, digest: RequestDigest, size: usize, now: u64, slack: usize) -> bool {
        let overtaken_at = self.executed + (self.len() + slack) as u64;
        if !self.queue.push(digest, Waiting { size, arrived: now, since: now, overtaken_at, proposed: false })
        {
            return false;
        }
        self.unproposed += 1;
        self.unproposed_bytes += size;
        true
    }

    pub(crate) fn size_of(&self, digest: &RequestDigest) -> Option<usize> {
        self.queue.get(digest).map(|(_, waiting)| waiting.size)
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

    /// Adds the oldest requests that are not in any proposal to a batch, and returns their size. The first may exceed
    /// the `share`, but only a batch's only request may exceed the `room` in bytes.
    pub(super) fn take(&mut self, batch: &mut Vec<RequestDigest>, share: Amount, room: usize) -> usize {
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

    /// Marks the next requests that arrived by a given time as forwarded, and returns them. The `limit` counts from
    /// the arrival number `from`.
    pub(crate) fn forward(&mut self, from: u64, limit: Amount, arrived_by: u64) -> Vec<RequestDigest> {
        let mut forwarded = Vec::new();
        let mut bytes = 0;
        for (arrival, digest, waiting) in self.queue.since(from).take(limit.requests) {
            if waiting.arrived > arrived_by || bytes > limit.bytes {
                break;
            }
            bytes += waiting.size;
            if arrival >= self.forwarded_below {
                self.forwarded_below = arrival + 1;
                forwarded.push(digest);
            }
        }
        forwarded
    }

    pub(crate) const fn forward_all(&mut self) {
        self.forwarded_below = self.queue.next_arrival();
    }

    pub(crate) const fn forwarded_below(&self) -> u64 {
        self.forwarded_below
    }

    /// Returns true if the request waits here and was not forwarded yet.
    pub(crate) fn holds_back(&self, digest: &RequestDigest) -> bool {
        self.queue.get(digest).is_some_and(|(arrival, _)| arrival >= self.forwarded_below)
    }

    /// Returns an upper bound of the number of requests before this one, unless it is proposed.
    pub(super) fn place_of(&self, digest: &RequestDigest) -> Option<usize> {
        self.queue.get(digest).filter(|(_, waiting)| !waiting.proposed)?;
        Some(self.queue.find(digest)?.min(self.len()))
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

    /// Forgets all proposals for a new view, and restarts the waiting time of every request.
    pub(crate) fn begin_view(&mut self, now: u64) {
        self.unproposed = self.queue.len();
        (self.unproposed_bytes, self.proposed_below) = (0, 0);
        self.forwarded_below = 0;
        for (.., waiting) in self.queue.since(0) {
            waiting.proposed = false;
            waiting.since = now;
            self.unproposed_bytes += waiting.size;
        }
    }

    /// Excludes the last `count` removed requests from those that have overtaken waiting ones.
    pub(crate) const fn excuse_overtaking(&mut self, count: usize) {
        self.executed -= count as u64;
    }

    /// Removes all requests, because it is unknown which of them still wait.
    pub(crate) fn clear(&mut self) {
        self.queue.clear();
        (self.unproposed, self.unproposed_bytes) = (0, 0);
    }

    /// Removes a request that need not be executed, without counting it as executed.
    pub(crate) fn withdraw(&mut self, digest: &RequestDigest) {
        let executed = self.executed;
        self.remove(digest);
        self.executed = executed;
    }

    /// Removes an executed request. If it was not waiting here, it was executed before and does not count.
    pub(crate) fn remove(&mut self, digest: &RequestDigest) -> Amount {
        let Some(waiting) = self.queue.remove(digest) else { return Amount::default() };
        self.executed += 1;
        if !waiting.proposed {
            self.unproposed -= 1;
            self.unproposed_bytes -= waiting.size;
        }
        Amount { requests: 1, bytes: waiting.size }
    }

    /// Arrival number of the oldest request, if it was forwarded.
    pub(crate) fn oldest_forwarded(&self) -> Option<u64> {
        self.queue.oldest().map(|(arrival, _)| arrival).filter(|arrival| *arrival < self.forwarded_below)
    }

    /// Time for which the oldest request has waited, in all views together.
    pub(crate) fn age(&self, now: u64) -> u64 {
        self.queue.oldest().map_or(0, |(_, oldest)| now.saturating_sub(oldest.arrived))
    }

    /// Returns the start of the oldest request's wait if many later requests were executed, which means that
    /// the primary leaves it out.
    pub(crate) fn starved_since(&self) -> Option<u64> {
        let (_, oldest) = self.queue.oldest()?;
        (self.executed > oldest.overtaken_at).then_some(oldest.since)
    }
}
