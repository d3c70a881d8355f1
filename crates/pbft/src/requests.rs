//! Requests that wait to be ordered, in the order in which this replica received them.

mod queue;

use alloc::vec::Vec;

use self::queue::Queue;
use crate::RequestDigest;

/// Requests that are held here and not yet executed.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Requests {
    queue: Queue<Waiting>,
    executed: u64,
    /// Size of the request bodies that are not in any proposal, in bytes.
    unproposed_bytes: usize,
    unproposed: usize,
    /// Arrival number below which all requests are in proposals.
    proposed_below: u64,
    /// Requests that the application is executing, with the next arrival number at the time it got them.
    executing: Option<(u64, Vec<RequestDigest>)>,
}

/// Executed requests that had been waiting here: their number and the total size of their bodies in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Removed {
    pub(crate) requests: usize,
    pub(crate) bytes: usize,
}

impl core::ops::AddAssign for Removed {
    fn add_assign(&mut self, other: Self) {
        self.requests += other.requests;
        self.bytes += other.bytes;
    }
}

#[derive(Clone, Hash, Debug)]
struct Waiting {
    size: usize,
    /// Time of the request's arrival, or of the beginning of the current view if that was later.
    since: u64,
    /// Number of executed requests above which this one counts as overtaken.
    overtaken_at: u64,
    proposed: bool,
}

impl Requests {
    /// Creates an empty set, with a secret seed for its hash table.
    pub(crate) const fn new(seed: u64) -> Self {
        Self {
            queue: Queue::new(seed),
            executed: 0,
            unproposed_bytes: 0,
            unproposed: 0,
            proposed_below: 0,
            executing: None,
        }
    }

    /// Adds a request; returns true if it is new. `slack` is the number of later requests that may overtake
    /// it before it counts as starved.
    pub(crate) fn insert(&mut self, digest: RequestDigest, size: usize, now: u64, slack: usize) -> bool {
        let overtaken_at = self.executed + (self.len() + slack) as u64;
        if !self.queue.push(digest, Waiting { size, since: now, overtaken_at, proposed: false }) {
            return false;
        }
        self.unproposed += 1;
        self.unproposed_bytes += size;
        true
    }

    pub(crate) fn contains(&self, digest: &RequestDigest) -> bool {
        self.queue.contains(digest)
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

    /// Returns the oldest requests that are not in any proposal, and marks them as proposed.
    pub(crate) fn take(&mut self, max_requests: usize, max_bytes: usize) -> Vec<RequestDigest> {
        let mut taken = Vec::new();
        let mut bytes = 0;
        for (arrival, digest, waiting) in
            self.queue.since(self.proposed_below).filter(|(.., waiting)| !waiting.proposed)
        {
            if taken.len() == max_requests || (bytes + waiting.size > max_bytes && !taken.is_empty()) {
                break;
            }
            bytes += waiting.size;
            waiting.proposed = true;
            self.proposed_below = arrival + 1;
            taken.push(digest);
        }
        self.unproposed -= taken.len();
        self.unproposed_bytes -= bytes;
        taken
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
    pub(crate) fn remove(&mut self, digest: &RequestDigest) -> Removed {
        let Some(waiting) = self.queue.remove(digest) else { return Removed::default() };
        self.executed += 1;
        if !waiting.proposed {
            self.unproposed -= 1;
            self.unproposed_bytes -= waiting.size;
        }
        Removed { requests: 1, bytes: waiting.size }
    }

    /// Records that the application has received these requests for execution.
    pub(crate) fn begin_execution(&mut self, requests: &[RequestDigest]) {
        self.executing = Some((self.queue.next_arrival(), requests.to_vec()));
    }

    /// Removes requests that arrived again during their execution. The application still holds them as waiting
    /// then, and passes them in if a proposal names them. No other member would order them.
    pub(crate) fn end_execution(&mut self) {
        if let Some((arrival, requests)) = self.executing.take()
            && arrival != self.queue.next_arrival()
        {
            for request in &requests {
                self.withdraw(request);
            }
        }
    }

    /// Arrival number of the oldest request.
    pub(crate) fn oldest(&self) -> Option<u64> {
        self.queue.oldest().map(|(arrival, _)| arrival)
    }

    /// Arrival number of the next request.
    pub(crate) const fn next_arrival(&self) -> u64 {
        self.queue.next_arrival()
    }

    /// Returns the start of the oldest request's wait if many later requests were executed, which means that
    /// the primary leaves it out.
    pub(crate) fn starved_since(&self) -> Option<u64> {
        let (_, oldest) = self.queue.oldest()?;
        (self.executed > oldest.overtaken_at).then_some(oldest.since)
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::Digest;

    use super::*;

    fn digest(i: u64) -> RequestDigest {
        RequestDigest(Digest::of(&i.to_be_bytes()))
    }

    #[test]
    fn requests_leave_in_the_order_they_came_within_both_limits() {
        let mut requests = Requests::new(0);
        for i in 0..10 {
            assert!(requests.insert(digest(i), 10, i, 0));
            assert!(!requests.insert(digest(i), 10, i, 0));
        }
        assert_eq!(requests.take(3, 1000), (0..3).map(digest).collect::<Vec<_>>());
        assert_eq!(requests.take(9, 25), (3..5).map(digest).collect::<Vec<_>>());
        assert_eq!(requests.take(9, 1), vec![digest(5)], "one that is too large goes alone");
        assert_eq!((requests.unproposed(), requests.unproposed_bytes()), (4, 40));
        requests.remove(&digest(0));
        requests.begin_view(99);
        assert_eq!(requests.take(100, 1000), (1..10).map(digest).collect::<Vec<_>>());
    }

    #[test]
    fn a_request_is_starved_once_too_many_overtook_it() {
        let mut requests = Requests::new(0);
        requests.insert(digest(0), 1, 7, 2);
        for i in 1..=3 {
            assert_eq!(requests.starved_since(), None);
            requests.insert(digest(i), 1, 7, 2);
            requests.remove(&digest(i));
        }
        assert_eq!(requests.starved_since(), Some(7));
    }
}
