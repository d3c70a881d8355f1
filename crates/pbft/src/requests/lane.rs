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
    /// Time since which the lane is behind in this view, its front then, and the amount that was executed since.
    behind: Option<(u64, u64, Amount)>,
    /// Time at which the view began, and the lane's span then.
    inherited: (u64, u64),
}

/// A number of requests, with the total size of their bodies in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Amount {
    pub(crate) requests: usize,
    pub(crate) bytes: usize,
}

impl Amount {
    /// Returns the larger number of requests with the larger size.
    pub(crate) fn at_least(self, other: Self) -> Self {
        Self { requests: self.requests.max(other.requests), bytes: self.bytes.max(other.bytes) }
    }

    /// Multiplies both numbers by a fraction.
    pub(crate) fn scaled(self, numerator: u64, denominator: u64) -> Self {
        let scale = |count: usize| {
            usize::try_from((count as u64).saturating_mul(numerator) / denominator.max(1))
                .unwrap_or(usize::MAX)
        };
        Self { requests: scale(self.requests), bytes: scale(self.bytes) }
    }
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
            behind: None,
            inherited: (0, 0),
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

    /// Returns true if a request waits here and was forwarded.
    pub(crate) fn has_forwarded(&self, digest: &RequestDigest) -> bool {
        self.queue.get(digest).is_some_and(|(arrival, _)| arrival < self.forwarded_below)
    }

    /// Returns an upper bound of the number of requests before this one.
    pub(crate) fn place_of(&self, digest: &RequestDigest) -> Option<usize> {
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
        self.behind = None;
        self.inherited = (now, self.span());
        for (.., waiting) in self.queue.since(0) {
            waiting.proposed = false;
            waiting.since = now;
            self.unproposed_bytes += waiting.size;
        }
    }

    /// Counts removed requests as executed. Those of a batch that `was_copied` have overtaken nothing.
    pub(super) fn credit(&mut self, amount: Amount, was_copied: bool) {
        if !was_copied {
            self.executed += amount.requests as u64;
        }
        if let Some((.., executed)) = &mut self.behind {
            *executed += amount;
        }
    }

    /// Measures the [pace](Self::pace) as long as the oldest request has waited for at least `wait`.
    pub(crate) fn measure_after(&mut self, wait: u64, now: u64) {
        self.behind =
            (self.wait(now) >= wait).then(|| self.behind.unwrap_or((now, self.front(), Amount::default())));
    }

    /// Returns the time for which the [pace](Self::pace) has been measured.
    pub(crate) fn measured_for(&self, now: u64) -> u64 {
        self.behind.map_or(0, |(since, ..)| now.saturating_sub(since))
    }

    /// Returns the average amount that was executed in order in a `period` while the lane has been behind.
    pub(crate) fn pace(&self, period: u64, now: u64) -> Amount {
        let (since, front, executed) = self.behind.unwrap_or_default();
        let count = executed.requests as u64;
        let in_order = executed.scaled(count.min(self.front() - front), count);
        in_order.scaled(period, now.saturating_sub(since).max(period))
    }

    /// Arrival number below which no request waits.
    fn front(&self) -> u64 {
        self.queue.oldest().map_or(self.queue.next_arrival(), |(arrival, _)| arrival)
    }

    /// Number of places from the oldest request on, including those of requests that have overtaken it.
    pub(crate) fn span(&self) -> u64 {
        self.queue.next_arrival() - self.front()
    }

    /// Returns true if the lane spans more requests than an amount, or has more bytes to propose.
    pub(crate) fn exceeds(&self, amount: Amount) -> bool {
        self.span() > amount.requests as u64 || self.unproposed_bytes > amount.bytes
    }

    /// Returns true if the view began within a `period`, and the lane has become shorter since.
    pub(crate) fn is_recovering(&self, period: u64, now: u64) -> bool {
        let (began, span) = self.inherited;
        now.saturating_sub(began) < period && self.span() < span
    }

    /// Returns the number of this lane's average requests that fit an amount.
    pub(crate) fn places_in(&self, amount: Amount) -> u64 {
        let size = self.unproposed_bytes / self.unproposed.max(1);
        amount.requests.min(amount.bytes / size.max(1)) as u64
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

    /// Arrival number of the oldest request, if it was forwarded.
    pub(crate) fn oldest_forwarded(&self) -> Option<u64> {
        self.queue.oldest().map(|(arrival, _)| arrival).filter(|arrival| *arrival < self.forwarded_below)
    }

    /// Time for which the oldest request has waited in this view.
    pub(crate) fn wait(&self, now: u64) -> u64 {
        self.queue.oldest().map_or(0, |(_, oldest)| now.saturating_sub(oldest.since))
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
