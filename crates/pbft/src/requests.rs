//! Requests that wait to be ordered, in one lane for each member that submitted some.

mod lane;
mod queue;

use alloc::{collections::BTreeMap, vec::Vec};

pub(crate) use self::lane::{Amount, Lane};
use crate::{ReplicaId, RequestDigest};

/// The member that submitted a request, if the application names it.
pub(crate) type Source = Option<ReplicaId>;

/// Requests that are held here and not yet executed. Each is in exactly one lane.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Requests {
    pub(crate) lanes: BTreeMap<Source, Lane>,
    seed: u64,
    /// Number of requests that have arrived.
    arrivals: u64,
    /// The lane that came first in the last batch.
    led: Source,
    /// Requests that the application is executing, with the number of arrivals at the time it got them.
    executing: Option<(u64, Vec<RequestDigest>)>,
}

impl Requests {
    /// Creates an empty set, with a secret seed for its hash tables.
    pub(crate) const fn new(seed: u64) -> Self {
        Self { lanes: BTreeMap::new(), seed, arrivals: 0, led: None, executing: None }
    }

    /// Adds a request like [`Lane::insert`], unless any lane has it.
    pub(crate) fn insert(
        &mut self,
        source: Source,
        digest: RequestDigest,
        size: usize,
        now: u64,
        slack: usize,
    ) -> bool {
        if self.contains(&digest) {
            return false;
        }
        self.arrivals += 1;
        self.lanes.entry(source).or_insert_with(|| Lane::new(self.seed)).insert(digest, size, now, slack)
    }

    /// The lanes that are not empty.
    pub(crate) fn busy(&self) -> impl Iterator<Item = &Lane> {
        self.lanes.values().filter(|lane| !lane.is_empty())
    }

    pub(crate) fn size_of(&self, digest: &RequestDigest) -> Option<usize> {
        self.busy().find_map(|lane| lane.size_of(digest))
    }

    /// Returns a request's [place](Lane::place_of) in its lane.
    pub(crate) fn place_of(&self, digest: &RequestDigest) -> Option<usize> {
        self.busy().find_map(|lane| lane.place_of(digest))
    }

    pub(crate) fn contains(&self, digest: &RequestDigest) -> bool {
        self.size_of(digest).is_some()
    }

    pub(crate) fn len(&self) -> usize {
        self.busy().map(Lane::len).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.busy().next().is_none()
    }

    /// Returns true if the primary answers for any waiting request.
    pub(crate) fn any_forwarded(&self) -> bool {
        self.busy().any(|lane| lane.oldest_forwarded().is_some())
    }

    pub(crate) fn unproposed(&self) -> usize {
        self.busy().map(Lane::unproposed).sum()
    }

    pub(crate) fn unproposed_bytes(&self) -> usize {
        self.busy().map(Lane::unproposed_bytes).sum()
    }

    /// Returns the requests of the next batch, and marks them as proposed. All lanes get equal shares of both limits,
    /// and the room that some leave is divided again.
    pub(crate) fn take(&mut self, max_requests: usize, mut room: usize) -> Vec<RequestDigest> {
        let mut lanes: Vec<_> = self.lanes.iter_mut().filter(|(_, lane)| lane.unproposed() > 0).collect();
        let turn = lanes.partition_point(|(source, _)| **source <= self.led);
        lanes.rotate_left(turn);
        self.led = lanes.first().and_then(|(source, _)| **source);

        let mut batch = Vec::new();
        while !lanes.is_empty() {
            let requests = (max_requests - batch.len()).div_ceil(lanes.len());
            let bytes = room / lanes.len();
            lanes.retain_mut(|(_, lane)| {
                let before = batch.len();
                let share = Amount { requests: requests.min(max_requests - before), bytes };
                room = room.saturating_sub(lane.take(&mut batch, share, room));
                batch.len() > before && lane.unproposed() > 0
            });
        }
        batch
    }

    /// Marks a request as part of an accepted proposal.
    pub(crate) fn mark_proposed(&mut self, digest: &RequestDigest) {
        self.lanes.values_mut().for_each(|lane| lane.mark_proposed(digest));
    }

    /// Forgets what the last primary was sent and has proposed.
    pub(crate) fn begin_view(&mut self, now: u64) {
        self.lanes.values_mut().for_each(|lane| lane.begin_view(now));
    }

    /// Removes all requests, because it is unknown which of them still wait.
    pub(crate) fn clear(&mut self) {
        self.lanes.values_mut().for_each(Lane::clear);
    }

    /// Removes a request that need not be executed, without counting it as executed.
    pub(crate) fn withdraw(&mut self, digest: &RequestDigest) {
        self.lanes.values_mut().for_each(|lane| lane.withdraw(digest));
    }

    /// Records that the application has received these requests for execution.
    pub(crate) fn begin_execution(&mut self, requests: &[RequestDigest]) {
        self.executing = Some((self.arrivals, requests.to_vec()));
    }

    /// Removes requests that arrived again during their execution. The application still holds them as waiting
    /// then, and passes them in if a proposal names them. No other member would order them.
    pub(crate) fn end_execution(&mut self) {
        if let Some((arrival, requests)) = self.executing.take()
            && arrival != self.arrivals
        {
            for request in &requests {
                self.withdraw(request);
            }
        }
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
            assert!(requests.insert(None, digest(i), 10, i, 0));
            assert!(!requests.insert(None, digest(i), 10, i, 0));
        }
        assert_eq!(requests.take(3, 1000), (0..3).map(digest).collect::<Vec<_>>());
        assert_eq!(requests.take(9, 25), (3..5).map(digest).collect::<Vec<_>>());
        assert_eq!(requests.take(9, 1), vec![digest(5)], "one that is too large goes alone");
        assert_eq!((requests.unproposed(), requests.unproposed_bytes()), (4, 40));
        requests.withdraw(&digest(0));
        requests.begin_view(99);
        assert_eq!(requests.take(100, 1000), (1..10).map(digest).collect::<Vec<_>>());
    }

    #[test]
    fn a_flood_of_many_or_large_requests_gets_only_its_share_of_a_batch() {
        for (size, flooded) in [(1, 15), (100, 3)] {
            let mut requests = Requests::new(0);
            for i in 0..105 {
                let (source, size) = if i < 100 { (0, size) } else { (1, 1) };
                requests.insert(Some(ReplicaId(source)), digest(i), size, 0, 0);
            }
            let batch = requests.take(20, 400);
            assert!((100..105).chain(0..flooded).all(|i| batch.contains(&digest(i))));
            assert_eq!(batch.len() as u64, 5 + flooded);
        }
    }

    #[test]
    fn lanes_take_turns_if_a_batch_has_room_for_one() {
        let mut requests = Requests::new(0);
        for i in 0..6 {
            requests.insert(Some(ReplicaId(i / 2)), digest(i.into()), 1, 0, 0);
        }
        for i in [0, 2, 4, 1, 3, 5] {
            assert_eq!(requests.take(1, 9), [digest(i)]);
        }
    }

    #[test]
    fn a_request_is_starved_once_too_many_overtook_it() {
        let mut requests = Lane::new(0);
        requests.insert(digest(0), 1, 7, 2);
        for i in 1..=3 {
            assert_eq!(requests.starved_since(), None);
            requests.insert(digest(i), 1, 7, 2);
            requests.remove(&digest(i));
        }
        assert_eq!(requests.starved_since(), Some(7));
    }
}
