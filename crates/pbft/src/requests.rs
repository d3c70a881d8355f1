//! Requests that wait to be ordered, in the order in which this replica received them.

use alloc::{
    collections::{BTreeMap, btree_map::Entry},
    vec::Vec,
};

use crate::RequestDigest;

/// Requests that are held here and not yet executed.
#[derive(Clone, Hash, Debug, Default)]
pub(crate) struct Requests {
    by_arrival: BTreeMap<u64, Waiting>,
    arrivals: BTreeMap<RequestDigest, u64>,
    next_arrival: u64,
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
    digest: RequestDigest,
    size: usize,
    /// Time of the request's arrival, or of the beginning of the current view if that was later.
    since: u64,
    /// Number of executed requests above which this one counts as overtaken.
    overtaken_at: u64,
    proposed: bool,
}

impl Requests {
    /// Adds a request; returns true if it is new. `slack` is the number of later requests that may overtake
    /// it before it counts as starved.
    pub(crate) fn insert(&mut self, digest: RequestDigest, size: usize, now: u64, slack: usize) -> bool {
        let Entry::Vacant(vacant) = self.arrivals.entry(digest) else { return false };
        let arrival = self.next_arrival;
        self.next_arrival += 1;
        let overtaken_at = self.executed + (self.by_arrival.len() + slack) as u64;
        vacant.insert(arrival);
        self.by_arrival.insert(arrival, Waiting { digest, size, since: now, overtaken_at, proposed: false });
        self.unproposed += 1;
        self.unproposed_bytes += size;
        true
    }

    pub(crate) fn contains(&self, digest: &RequestDigest) -> bool {
        self.arrivals.contains_key(digest)
    }

    pub(crate) fn len(&self) -> usize {
        self.by_arrival.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_arrival.is_empty()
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
        for (arrival, waiting) in
            self.by_arrival.range_mut(self.proposed_below..).filter(|(_, waiting)| !waiting.proposed)
        {
            if taken.len() == max_requests || (bytes + waiting.size > max_bytes && !taken.is_empty()) {
                break;
            }
            bytes += waiting.size;
            waiting.proposed = true;
            self.proposed_below = arrival + 1;
            taken.push(waiting.digest);
        }
        self.unproposed -= taken.len();
        self.unproposed_bytes -= bytes;
        taken
    }

    /// Marks a request as part of an accepted proposal.
    pub(crate) fn mark_proposed(&mut self, digest: &RequestDigest) {
        if let Some(waiting) = self.arrivals.get(digest).and_then(|arrival| self.by_arrival.get_mut(arrival))
            && !waiting.proposed
        {
            waiting.proposed = true;
            self.unproposed -= 1;
            self.unproposed_bytes -= waiting.size;
        }
    }

    /// Forgets all proposals for a new view, and restarts the waiting time of every request.
    pub(crate) fn begin_view(&mut self, now: u64) {
        self.unproposed = self.by_arrival.len();
        (self.unproposed_bytes, self.proposed_below) = (0, 0);
        for waiting in self.by_arrival.values_mut() {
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
        self.by_arrival.clear();
        self.arrivals.clear();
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
        let waiting = self.arrivals.remove(digest).and_then(|arrival| self.by_arrival.remove(&arrival));
        let Some(waiting) = waiting else { return Removed::default() };
        self.executed += 1;
        if !waiting.proposed {
            self.unproposed -= 1;
            self.unproposed_bytes -= waiting.size;
        }
        Removed { requests: 1, bytes: waiting.size }
    }

    /// Records that the application has received these requests for execution.
    pub(crate) fn begin_execution(&mut self, requests: &[RequestDigest]) {
        self.executing = Some((self.next_arrival, requests.to_vec()));
    }

    /// Removes requests that arrived again during their execution. The application still holds them as waiting
    /// then, and passes them in if a proposal names them. No other member would order them.
    pub(crate) fn end_execution(&mut self) {
        if let Some((arrival, requests)) = self.executing.take()
            && arrival != self.next_arrival
        {
            for request in &requests {
                self.withdraw(request);
            }
        }
    }

    /// Arrival number of the oldest request.
    pub(crate) fn oldest(&self) -> Option<u64> {
        self.by_arrival.first_key_value().map(|(arrival, _)| *arrival)
    }

    /// Arrival number of the next request.
    pub(crate) const fn next_arrival(&self) -> u64 {
        self.next_arrival
    }

    /// Returns the start of the oldest request's wait if many later requests were executed, which means that
    /// the primary leaves it out.
    pub(crate) fn starved_since(&self) -> Option<u64> {
        let (_, oldest) = self.by_arrival.first_key_value()?;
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
        let mut requests = Requests::default();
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
        let mut requests = Requests::default();
        requests.insert(digest(0), 1, 7, 2);
        for i in 1..=3 {
            assert_eq!(requests.starved_since(), None);
            requests.insert(digest(i), 1, 7, 2);
            requests.remove(&digest(i));
        }
        assert_eq!(requests.starved_since(), Some(7));
    }
}
