//! Requests that wait to be ordered, in one lane for each member that submitted some.

mod lane;
mod queue;

use alloc::{collections::BTreeMap, vec::Vec};

pub(crate) use self::lane::{Amount, Lane};
use crate::{ReplicaId, RequestDigest};

/// The name of a lane.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Source {
    /// The application does not know who submitted the request.
    Unknown,
    /// A member sent the request for one of its own clients.
    Member(ReplicaId),
    /// A member passed the request on for another.
    Relay(ReplicaId),
}

/// Requests that are held here and not yet executed. One that several members have sent may be in several lanes.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Requests {
    pub(crate) lanes: BTreeMap<Source, Lane>,
    seed: u64,
    /// Number of requests that have arrived.
    arrivals: u64,
    /// Number of places in lanes, beyond the first of each request.
    copies: usize,
    /// The lane of a member and that of a relay which came first in the last batch.
    led: [Source; 2],
    /// Requests that the application is executing, with the number of arrivals at the time it got them.
    executing: Option<(u64, Vec<RequestDigest>)>,
}

impl Requests {
    /// Creates an empty set, with a secret seed for its hash tables.
    pub(crate) const fn new(seed: u64) -> Self {
        Self {
            lanes: BTreeMap::new(),
            seed,
            arrivals: 0,
            copies: 0,
            led: [Source::Unknown; 2],
            executing: None,
        }
    }

    /// Adds a request like [`Lane::insert`], unless any lane has it.
    pub(crate) fn insert(&mut self, source: Source, digest: RequestDigest, size: usize, now: u64) -> bool {
        if self.contains(&digest) {
            return false;
        }
        self.arrivals += 1;
        self.lanes.entry(source).or_insert_with(|| Lane::new(self.seed)).insert(digest, size, now)
    }

    /// Gives a waiting request a place in a further lane, unless that lane holds `max_len` requests.
    pub(crate) fn claim(&mut self, source: Source, digest: RequestDigest, max_len: usize, now: u64) {
        let Some((size, is_proposed)) = self.busy().find_map(|lane| lane.state_of(&digest)) else { return };
        let lane = self.lanes.entry(source).or_insert_with(|| Lane::new(self.seed));
        if lane.len() < max_len && lane.insert(digest, size, now) {
            self.copies += 1;
            if is_proposed {
                lane.mark_proposed(&digest);
            }
        }
    }

    /// The lanes that are not empty.
    pub(crate) fn busy(&self) -> impl Iterator<Item = &Lane> {
        self.lanes.values().filter(|lane| !lane.is_empty())
    }

    /// Returns the size of each request, if it waits here. Neighbours in a batch mostly share a lane, so each search
    /// begins where the last one ended.
    pub(crate) fn sizes_of(&self, requests: &[RequestDigest]) -> impl Iterator<Item = Option<usize>> {
        let lanes: Vec<_> = self.busy().collect();
        let mut last = 0;
        requests.iter().map(move |request| {
            let mut places = (last..lanes.len()).chain(0..last);
            let (at, (size, _)) = places.find_map(|at| Some((at, lanes[at].state_of(request)?)))?;
            last = at;
            Some(size)
        })
    }

    pub(crate) fn contains(&self, digest: &RequestDigest) -> bool {
        self.busy().any(|lane| lane.state_of(digest).is_some())
    }

    pub(crate) fn len(&self) -> usize {
        self.busy().map(Lane::len).sum::<usize>() - self.copies
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.busy().next().is_none()
    }

    pub(crate) fn unproposed(&self) -> usize {
        self.busy().map(Lane::unproposed).sum()
    }

    pub(crate) fn unproposed_bytes(&self) -> usize {
        self.busy().map(Lane::unproposed_bytes).sum()
    }

    /// Returns the requests of the next batch, and marks them as proposed. All members get equal shares of both
    /// limits. All relays together get about a quarter of a share, since a single
    /// flooder can keep each of them busy.
    pub(crate) fn take(&mut self, max_requests: usize, max_bytes: usize) -> Vec<RequestDigest> {
        let members = self.next_turn(false);
        let relays = self.next_turn(true);
        let shares = 4 * members.len() + 1;
        let for_relays = (max_requests / shares).max(1).min(max_requests / 2);

        // A relay that led each batch with a request of over half its size would keep out all such requests of members.
        let mut leading = relays.clone();
        leading.retain(|source| {
            self.lanes.get_mut(source).is_some_and(|lane| lane.next_size() <= max_bytes / 2)
        });

        let mut batch = Vec::new();
        let mut bytes = self.fill(&mut batch, leading, for_relays, max_bytes / shares);
        for lanes in [members, relays] {
            bytes += self.fill(&mut batch, lanes, max_requests, max_bytes.saturating_sub(bytes));
        }
        batch
    }

    /// Returns the lanes of one kind that have something to propose, starting after the one that led last time.
    fn next_turn(&mut self, of_relays: bool) -> Vec<Source> {
        let waiting = self.lanes.iter().filter(|(_, lane)| lane.unproposed() > 0).map(|(source, _)| *source);
        let mut sources: Vec<_> =
            waiting.filter(|source| matches!(source, Source::Relay(_)) == of_relays).collect();

        let led = &mut self.led[usize::from(of_relays)];
        let turn = sources.partition_point(|source| *source <= *led);
        sources.rotate_left(turn);
        *led = sources.first().copied().unwrap_or(*led);
        sources
    }

    /// Fills a batch equally from some lanes, and divides the `room` that some leave again. Returns the added bytes.
    fn fill(
        &mut self,
        batch: &mut Vec<RequestDigest>,
        mut lanes: Vec<Source>,
        max_requests: usize,
        room: usize,
    ) -> usize {
        let mut added = 0;
        while !lanes.is_empty() {
            let requests = (max_requests - batch.len()).div_ceil(lanes.len());
            let bytes = room.saturating_sub(added) / lanes.len();
            lanes.retain(|source| {
                let Some(lane) = self.lanes.get_mut(source) else { return false };
                let before = batch.len();
                let share = Amount { requests: requests.min(max_requests - before), bytes };
                added += lane.take(batch, share, room.saturating_sub(added));
                let has_more = lane.unproposed() > 0;

                if self.copies > 0 {
                    batch[before..].iter().for_each(|request| self.mark_proposed(request));
                }
                batch.len() > before && has_more
            });
        }
        added
    }

    /// Removes executed requests. Returns true if any of them was waiting here.
    pub(crate) fn remove(&mut self, requests: &[RequestDigest]) -> bool {
        let mut lanes: Vec<_> = self.lanes.values_mut().filter(|lane| !lane.is_empty()).collect();
        let mut last = None;
        for request in requests {
            let mut is_copy = false;
            let first = last.unwrap_or(0);
            for at in (first..lanes.len()).chain(0..first) {
                if lanes[at].remove(request).is_none() {
                    continue;
                }
                last = Some(at);
                self.copies -= usize::from(core::mem::replace(&mut is_copy, true));
                if self.copies == 0 {
                    break;
                }
            }
        }
        last.is_some()
    }

    /// Marks a request as part of an accepted proposal.
    pub(crate) fn mark_proposed(&mut self, digest: &RequestDigest) {
        self.lanes.values_mut().for_each(|lane| lane.mark_proposed(digest));
    }

    /// Forgets what the last primary has proposed.
    pub(crate) fn begin_view(&mut self) {
        self.lanes.values_mut().for_each(Lane::begin_view);
    }

    /// Removes all requests, because it is unknown which of them still wait.
    pub(crate) fn clear(&mut self) {
        self.lanes.values_mut().for_each(Lane::clear);
        self.copies = 0;
    }

    /// Removes a request that need not be executed, without counting it as executed.
    pub(crate) fn withdraw(&mut self, digest: &RequestDigest) {
        let places = self.lanes.values_mut().filter_map(|lane| lane.remove(digest)).count();
        self.copies -= places.saturating_sub(1);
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
    use proptest::prelude::*;

    use super::*;

    fn digest(i: u64) -> RequestDigest {
        RequestDigest(Digest::of(&i.to_be_bytes()))
    }

    #[test]
    fn requests_leave_in_the_order_they_came_within_both_limits() {
        let mut requests = Requests::new(0);
        for i in 0..10 {
            assert!(requests.insert(Source::Unknown, digest(i), 10, i));
            assert!(!requests.insert(Source::Unknown, digest(i), 10, i));
        }
        assert_eq!(requests.take(3, 1000), (0..3).map(digest).collect::<Vec<_>>());
        assert_eq!(requests.take(9, 25), (3..5).map(digest).collect::<Vec<_>>());
        assert_eq!(requests.take(9, 1), vec![digest(5)], "one that is too large goes alone");
        assert_eq!((requests.unproposed(), requests.unproposed_bytes()), (4, 40));
        requests.withdraw(&digest(0));
        requests.begin_view();
        assert_eq!(requests.take(100, 1000), (1..10).map(digest).collect::<Vec<_>>());
    }

    #[test]
    fn a_flood_of_many_or_large_requests_gets_only_its_share_of_a_batch() {
        for (size, flooded) in [(1, 15), (100, 3)] {
            let mut requests = Requests::new(0);
            for i in 0..105 {
                let (source, size) = if i < 100 { (0, size) } else { (1, 1) };
                requests.insert(Source::Member(ReplicaId(source)), digest(i), size, 0);
            }
            let batch = requests.take(20, 400);
            assert!((100..105).chain(0..flooded).all(|i| batch.contains(&digest(i))));
            assert_eq!(batch.len() as u64, 5 + flooded);
        }
    }

    #[test]
    fn all_relays_share_one_part_of_a_batch_and_the_room_that_members_leave() {
        let mut requests = Requests::new(0);
        for i in 0..90 {
            let source = if i < 18 { Source::Member(ReplicaId(0)) } else { Source::Relay(ReplicaId(i % 3)) };
            requests.insert(source, digest(i.into()), 1, 0);
        }
        for own in [16, 2, 0] {
            let batch = requests.take(20, 400);
            assert_eq!((batch.len(), (0..18).filter(|i| batch.contains(&digest(*i))).count()), (20, own));
        }
    }

    #[test]
    fn the_large_requests_of_a_relay_do_not_keep_out_that_of_a_member() {
        let mut requests = Requests::new(0);
        for i in 0..3 {
            let source = if i < 2 { Source::Relay(ReplicaId(0)) } else { Source::Member(ReplicaId(1)) };
            requests.insert(source, digest(i), 201, 0);
        }
        for i in [2, 0, 1] {
            assert_eq!(requests.take(20, 400), [digest(i)]);
        }
    }

    proptest! {
        #[test]
        fn a_batch_above_the_limit_has_one_request(
            waiting in prop::collection::vec((0..4_u16, prop::sample::select(vec![0, 1, 40, 100, 101, 500])), 1..12),
        ) {
            let mut requests = Requests::new(0);
            let mut sizes = BTreeMap::new();
            for (name, (lane, size)) in (0..).zip(waiting) {
                let source = if lane < 2 { Source::Member(ReplicaId(lane)) } else { Source::Relay(ReplicaId(lane)) };
                requests.insert(source, digest(name), size, 0);
                sizes.insert(digest(name), size);
            }
            while requests.unproposed() > 0 {
                let batch = requests.take(20, 100);
                let bytes: usize = batch.iter().map(|request| sizes[request]).sum();
                prop_assert!(batch.len() == 1 || (!batch.is_empty() && bytes <= 100), "{} with {bytes}", batch.len());
            }
        }

        #[test]
        fn a_request_in_several_lanes_counts_and_is_proposed_once(
            steps in prop::collection::vec((0..8, 0..3_u16, 0..9_u64), 0..80),
        ) {
            let mut requests = Requests::new(0);
            let mut is_proposed = BTreeMap::new();
            for (step, member, name) in steps {
                let request = digest(name);
                match step {
                    0 | 1 => {
                        requests.insert(Source::Member(ReplicaId(member)), request, 1, 0);
                        is_proposed.entry(request).or_insert(false);
                    }
                    2 => requests.claim(Source::Member(ReplicaId(member)), request, 5, 0),
                    3 | 4 => requests.claim(Source::Relay(ReplicaId(member)), request, 5, 0),
                    5 => {
                        let open = is_proposed.values().filter(|is| !**is).count();
                        let batch = requests.take(3, 99);
                        prop_assert_eq!(batch.len(), open.min(3));
                        for request in batch {
                            prop_assert_eq!(is_proposed.insert(request, true), Some(false));
                        }
                    }
                    6 => {
                        requests.withdraw(&request);
                        is_proposed.remove(&request);
                    }
                    _ => {
                        let batch = [request, digest(name + 1)];
                        requests.remove(&batch);
                        is_proposed.retain(|request, _| !batch.contains(request));
                    }
                }
                prop_assert_eq!(requests.len(), is_proposed.len());
                prop_assert_eq!(requests.contains(&request), is_proposed.contains_key(&request));
            }
        }
    }

    #[test]
    fn lanes_take_turns_if_a_batch_has_room_for_one() {
        let mut requests = Requests::new(0);
        for i in 0..6 {
            requests.insert(Source::Member(ReplicaId(i / 2)), digest(i.into()), 1, 0);
        }
        for i in [0, 2, 4, 1, 3, 5] {
            assert_eq!(requests.take(1, 9), [digest(i)]);
        }
    }
}
