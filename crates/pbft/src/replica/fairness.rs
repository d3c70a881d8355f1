//! Fair ordering, for an application that knows which member submitted each request.
//!
//! Each member has a lane. The primary fills batches from all lanes alike, and backups [time](super::progress) each
//! lane. A faulty member may give a request to one backup alone, so its timer starts only once that backup has
//! forwarded it. None of this affects safety: it at most withholds a Prepare, or leads to a complaint.
//!
//! The public methods are for `jurat-member`, and are not a stable interface.
//!
//! # The rules
//!
//! Times are for the default timeout of 1 s.
//!
//! - The primary divides each batch equally among the lanes, by number and by size. This prevents one member's flood
//!   delaying the others.
//! - With f = 1, the oldest backlog that a slow primary left gets half of each batch, until it is 5 s old. A member's
//!   own slow turn puts its lane last. This prevents a backlog losing its share to clients that move to other members.
//! - An entry that several members send keeps its place in all their lanes, up to their reserved shares. This
//!   prevents a flooder burying others' entries by sending or proposing them too.
//! - Entries that a member passes on for others have a lane and room of their own. They stay apart after a restart.
//!   All such lanes share a quarter of a member's part of a batch. This prevents a flood at a backup delaying that
//!   backup's clients.
//! - A backup forwards the first 512 entries of a lane after 400 ms, and the rest after 1.25 s, 2048 or 1 MiB every
//!   100 ms. An entry's timer starts then, or at once for the backup's own clients. This prevents a member deposing a
//!   primary with entries that it never saw.
//! - A member's lane is *late* if a forwarded entry waits for 2 s, or for the current timeout if that is longer. This
//!   prevents a primary staying in place on filler, or by serving a lane just enough.
//! - A late lane ends a view only if its member [appeals](super::appeals) and a quorum follows. All members then
//!   [charge](super::charges) the lane. This prevents a flooder starting afresh at each backup.
//! - After 3f - 1 charges in 10 minutes, only the head of the lane is timed: 512 entries or 1 MiB of all lanes in 8 s,
//!   and in four times as long after each further charge. This prevents endless view changes, whatever their cause.
//! - A member is passed over as primary while f + 1 others have fewer charges, unless its heir was slow in the last 5 s.
//!   It then answers for lanes without credit too. This prevents a flooder appealing its way to the lead, or gaining by it.
//! - A member with whose lane f other primaries were late in the last 10 minutes is [*overloaded*](super::overload). It
//!   then appeals only for as many of its oldest entries as they executed in a second. Misses by f other primaries
//!   halve that number. This prevents a lasting load using up its credit, and censorship under that cover.
//! - Up to 1.5 s of the wait for a `NewView` count towards those 2 s. This prevents a primary doubling its turn by
//!   beginning late.
//! - In a new epoch, the members pass over primaries until the same one leads, and up to 1.5 s of each wait still count.
//!   A change of membership ends a slow turn. This prevents a member gaining the lead or time from the return to view 0.
//! - Only every fth view change doubles the timeout. This prevents hostile primaries in a row doubling each other's
//!   time.
//! - If a backup has to ask for a member's entries, the primary sends them with its proposals for 0.3 s, or for 3 to
//!   48 s if that recurs. This prevents a round trip for each batch.
//! - While the primary and f others speak a protocol below 4, any lane's progress counts for all. This prevents view
//!   changes during an upgrade; a hostile primary gains nothing by feigning age alone.
//! - A node whose own lane is a second behind, although it has a quorum, answers 503 beyond its reserved share. It
//!   answers 503 beyond one batch if the lane is X seconds behind (see below), or 2/(f + 2) s while it shares full
//!   batches or has more entries than are timed. Beside a lane that is X seconds behind, it accepts 1.5 s of its share.
//!   This prevents promises that it can't keep in time.
//! - A primary is also late with a lane that is [congested](super::congestion) for 10 s within a minute. If the lane is
//!   overloaded, the primary stays at 2/(f + 2) of its pace. A member that is congested because it lags fetches
//!   decisions. This prevents a primary keeping waits short by making a node refuse its clients.
//!
//! # The longest wait
//!
//! Links take 50 ms, and clients submit at half of the council's rate R. R is at least 2f + 1 batches a second, so the
//! one batch that a node always accepts is less than X seconds of submissions.
//!
//! 1. A hostile primary is replaced 3.7 s after the first entry that it leaves out, and each further one within 2.9 s:
//!    all honest backups forward and time that entry. With an honest primary's first batch, that makes 1 + 2.9f s.
//! 2. An overload is no excuse. An excused hostile primary has the pace of an honest one, and the lane's member
//!    times that much and stops accepting more. It keeps its credit unless the pace of honest primaries falls.
//! 3. An honest primary gives the lane 1/k of each batch, whatever the other lanes hold. So it clears x seconds of
//!    submissions in xk/2 seconds.
//! 4. An entry that came x ≤ X seconds after the first one thus waits at most 1 + 2.9f - x + xk/2 seconds.
//!
//! | council | k | X | wait |
//! |---|---|---|---|
//! | f = 1 | 2.25, for the 2 s that the next primary is sure to stay | 1.5 | 4.1 s |
//! | f ≥ 2, n members | n + 0.25, under any honest primary | 3f/(n - 1) | below 1 + 4.4f s |
//!
//! The rest of the 5f s is for round trips, of which a rejoin, or replacing or passing over a primary, takes a few.
//! Backups forward at most 20 480 entries or 10 MiB of a lane a second. Only congestion shows throttling above that.

use alloc::{collections::BTreeSet, vec::Vec};

use super::{Refusal, Replica};
use crate::{
    Now, RequestDigest, Sequence,
    requests::{Amount, Lane, Source},
};

/// The head of a lane is a full batch divided by this number.
const HEADS_IN_A_BATCH: usize = 4;
/// Maximum that is forwarded at once from behind the head of a lane. More would crowd out this member's own entries on
/// the link.
const MAX_FORWARDED: Amount = Amount { requests: 2048, bytes: 1 << 20 };

impl Replica {
    /// Makes this replica hold the primary to its own `max_batch_bytes`, and to twice its `max_in_flight`. No honest
    /// member may have larger batches.
    #[doc(hidden)]
    pub const fn limit_proposals(&mut self) {
        self.limits_proposals = true;
    }

    /// Like a step with [`Input::Requests`](super::Input::Requests), with the lane of each request. The
    /// application has sent this replica's own requests to all members.
    #[doc(hidden)]
    pub fn submit(&mut self, now: Now, requests: &[(Source, RequestDigest, usize)]) {
        self.begin_step(now);
        for (source, digest, size) in requests {
            self.requests.insert(*source, *digest, *size, self.now.elapsed, 0);
        }
        self.on_held(&requests.iter().map(|(_, digest, size)| (*digest, *size)).collect::<Vec<_>>());
        self.end_step();
    }

    /// Adds a waiting request to the lane of a member that has sent it too, unless that lane holds `max_len` requests.
    /// It keeps its other places and timers. So a faulty member can neither bury a request by sending it first, nor
    /// take it out of a lane by sending it later.
    #[doc(hidden)]
    pub fn claim(&mut self, source: Source, digest: RequestDigest, max_len: usize) {
        // Only this replica appeals for its clients, so it must time all their requests.
        let max_len = if source == self.own_lane() { usize::MAX } else { max_len };
        // A backup times what it has forwarded, and a flooder may have sent that to the primary in another order.
        if matches!(source, Source::Member(_)) || self.primary() == self.voter.id {
            self.requests.claim(source, digest, max_len, self.now.elapsed);
        }
    }

    /// Takes a step with bodies that batches lack, each with its size. Their requests don't wait to be ordered.
    #[doc(hidden)]
    pub fn supply_bodies(&mut self, now: Now, bodies: &[(RequestDigest, usize)]) {
        self.begin_step(now);
        self.on_held(bodies);
        self.end_step();
    }

    /// States whether the primary orders requests as they arrive. All lanes then count as one for its progress.
    #[doc(hidden)]
    pub const fn set_primary_lacks_lanes(&mut self, lacks_lanes: bool) {
        self.progress.primary_lacks_lanes = lacks_lanes;
    }

    /// Like [`Input::Withdrawn`](super::Input::Withdrawn) for each request, without steps that could propose some.
    #[doc(hidden)]
    pub fn withdraw_all(&mut self, requests: &[RequestDigest]) {
        for request in requests {
            self.requests.withdraw(request);
        }
    }

    /// Takes a step that starts the timers of overdue requests, and returns those that must be sent to the primary.
    ///
    /// The head of a lane is due after `overdue` milliseconds. A busy primary nearly always has the rest already, so
    /// that follows only after one and a quarter timeouts, a part for each call.
    #[doc(hidden)]
    pub fn forward(&mut self, now: Now, overdue: u64) -> Vec<RequestDigest> {
        self.begin_step(now);
        let mut due = if self.is_active() { self.take_overdue(overdue) } else { Vec::new() };
        if !due.is_empty() {
            let open =
                self.slots.range(self.delivered.next()..).filter_map(|(_, slot)| slot.accepted_batch());
            let proposed: BTreeSet<_> = open.flat_map(|batch| &batch.requests).collect();
            due.retain(|request| !proposed.contains(request));
        }
        self.end_step();
        due
    }

    fn take_overdue(&mut self, overdue: u64) -> Vec<RequestDigest> {
        let head = self.head();
        let rest = self.rest();
        let long_overdue = self.config.view_change_timeout.saturating_mul(5) / 4;

        let timed = self.requests.lanes.keys().map(|source| self.times_rest_of(*source));
        let timed: Vec<bool> = timed.collect();

        let mut due = Vec::new();
        for (lane, is_timed) in self.requests.lanes.values_mut().zip(timed) {
            if let Some(arrived_by) = self.now.elapsed.checked_sub(overdue) {
                due.extend(lane.forward(0, head, arrived_by));
            }
            if let Some(arrived_by) = self.now.elapsed.checked_sub(long_overdue)
                && is_timed
            {
                due.extend(lane.forward(lane.forwarded_below(), rest, arrived_by));
            }
        }
        due
    }

    /// Returns true if more than the head of a lane is needed to judge the primary. Copies would worsen an overload, so
    /// they end with the verdict.
    fn times_rest_of(&self, source: Source) -> bool {
        let is_open = |member| member != self.primary() && !self.appeals.late.contains(&member);
        self.has_credit(source) && matches!(source, Source::Member(member) if is_open(member))
    }

    /// Returns the amount that is forwarded at once from behind the head. A primary can throttle a lane to this rate
    /// unnoticed, so it follows the number of batches in flight.
    fn rest(&self) -> Amount {
        let batch = self.full_batch();
        let Amount { requests, bytes } = batch.scaled(self.config.max_in_flight, 2).at_least(batch);
        Amount { requests: requests.min(MAX_FORWARDED.requests), bytes: bytes.min(MAX_FORWARDED.bytes) }
    }

    pub(super) const fn full_batch(&self) -> Amount {
        Amount { requests: self.config.max_batch_requests, bytes: self.config.max_batch_bytes }
    }

    const fn head(&self) -> Amount {
        Amount {
            requests: self.config.max_batch_requests.div_ceil(HEADS_IN_A_BATCH),
            bytes: self.config.max_batch_bytes / HEADS_IN_A_BATCH,
        }
    }

    /// Counts requests as forwarded if the primary was sent them already, or if there is no link to send them on.
    pub(super) fn skip_needless_forwarding(&mut self) {
        let has_link = self.is_connected(self.primary());
        for (source, lane) in &mut self.requests.lanes {
            if !has_link || [Source::Unknown, Source::Member(self.voter.id)].contains(source) {
                lane.forward_all();
            }
        }
    }

    /// Returns true if another member's request is worth sending again: it was forwarded and is in the head of a lane,
    /// or it is in no lane.
    #[doc(hidden)]
    #[must_use]
    pub fn may_repeat(&self, digest: &RequestDigest) -> bool {
        let is_due = |lane: &Lane| {
            lane.place_of(digest).is_some_and(|place| place < self.head().requests)
                && (!self.is_active() || lane.has_forwarded(digest))
        };
        self.requests.busy().any(is_due) || !self.requests.contains(digest)
    }

    /// Returns true if one of this replica's own requests has waited for a timeout, although there is a quorum.
    #[doc(hidden)]
    #[must_use]
    pub fn is_backed_up(&self) -> bool {
        let own = self.requests.lanes.get(&Source::Member(self.voter.id));
        own.is_some_and(|lane| lane.age(self.now.elapsed) >= self.config.view_change_timeout)
            && self.has_quorum()
    }

    /// Like [`is_wanted`](Self::is_wanted), but only for batches that a quorum has prepared or committed. The
    /// application must accept such a body, whatever it thinks of it.
    #[doc(hidden)]
    #[must_use]
    pub fn is_wanted_by_quorum(&self, digest: &RequestDigest) -> bool {
        let inherited = self.slots.values().filter_map(|slot| slot.proposal.as_ref()).filter(|p| p.inherited);
        let inherited = inherited.map(|p| (p.vote.statement.sequence, p.vote.statement.batch));
        let called = self.valid_calls().flat_map(|call| &call.statement.prepared);
        let prepared = inherited.chain(called.map(|certificate| (certificate.sequence, certificate.batch)));
        let mut missing =
            prepared.filter_map(|(sequence, batch)| self.slots.get(&sequence)?.missing.get(&batch));
        self.is_wanted_for_decision(digest) || missing.any(|missing| missing.contains(digest))
    }

    /// Returns the requests whose bodies must be kept for undelivered batches. A proposal that is too large, or whose
    /// size is still unchecked, keeps none: a primary could fill the whole window with such proposals.
    #[doc(hidden)]
    pub fn named_requests(&self) -> impl Iterator<Item = &RequestDigest> {
        self.slots.range(self.delivered.next()..).flat_map(|(_, slot)| slot.needed_requests())
    }

    /// Returns the highest sequence that this replica has executed, or that f + 1 members report. Liars can't raise it.
    #[doc(hidden)]
    #[must_use]
    pub fn reached(&self) -> Sequence {
        let mut reported: Vec<_> =
            self.council.members().filter_map(|id| Some(self.status_of(id)?.executed)).collect();
        reported.sort_unstable_by(|a, b| b.cmp(a));
        reported.get(self.council.max_faulty()).map_or(self.executed, |reported| self.executed.max(*reported))
    }

    /// Returns the last sequence whose new proposal may bring in bodies now. A backup may be behind the primary, so it
    /// allows twice the batches in flight.
    pub(super) fn last_open(&self) -> Option<Sequence> {
        self.limits_proposals.then(|| self.delivered.plus(self.config.max_in_flight.saturating_mul(2)))
    }

    /// Refuses a new proposal if the bodies that have arrived exceed a batch. Returns true if it did.
    pub(super) fn refuse_oversized(&mut self, sequence: Sequence) -> bool {
        let limit = self.config.max_batch_bytes;
        let is_refused = self.limits_proposals
            && self.slots.get_mut(&sequence).is_some_and(|slot| slot.refuse_above(limit));
        if is_refused {
            self.refuse(Refusal::BadBatch);
        }
        is_refused
    }
}
