//! The timers of one lane. Each lane has its own, so a primary gains nothing by serving others, or itself.

use alloc::collections::VecDeque;

use crate::requests::{Amount, Lane};

/// Number of timeouts for which the oldest request may wait, however many others are executed meanwhile.
/// Members receive requests in different orders, so it need not be the primary's oldest.
const OLDEST_TIMEOUTS: u64 = 8;
/// Time within which forwarded requests share a mark, in milliseconds.
const MARK_INTERVAL: u64 = 20;

/// A place in a lane, and the time at which a timer for it started.
#[derive(Clone, Copy, Hash, Debug)]
struct Mark {
    arrival: u64,
    since: u64,
}

/// The timers of a lane in which forwarded requests wait.
#[derive(Clone, Hash, Debug)]
pub(super) struct Watch {
    /// The oldest request, since it became the oldest.
    oldest: Mark,
    /// The requests before this mark, or a fair share, must be executed within two timeouts.
    goal: Mark,
    /// The lane's requests that were executed since the goal was set.
    pub(super) executed: Amount,
    /// The requests before each mark were forwarded by its time.
    forwarded: VecDeque<Mark>,
}

impl Watch {
    pub(super) fn new(now: u64) -> Self {
        let start = Mark { arrival: 0, since: now };
        Self { oldest: start, goal: start, executed: Amount::default(), forwarded: VecDeque::new() }
    }

    /// Stops the timers of executed requests, and starts those of the next ones. Only the first `timed` places of
    /// the lane have a maximum wait.
    pub(super) fn update(&mut self, lane: &Lane, oldest: u64, share: Amount, timed: u64, now: u64) {
        if self.oldest.arrival != oldest {
            self.oldest = Mark { arrival: oldest, since: now };
        }

        let end = Mark { arrival: lane.forwarded_below(), since: now };
        let Amount { requests, bytes } = self.executed;
        let has_share = requests > 0 && (requests >= share.requests || bytes >= share.bytes);
        if has_share || oldest >= self.goal.arrival {
            self.goal = end;
            self.executed = Amount::default();
        }

        let end = Mark { arrival: end.arrival.min(oldest.saturating_add(timed)), ..end };
        while self.forwarded.pop_front_if(|mark| mark.arrival <= oldest).is_some() {}
        match self.forwarded.back_mut() {
            Some(last) if last.arrival >= end.arrival || now < last.since + MARK_INTERVAL => {
                last.arrival = last.arrival.max(end.arrival);
            }
            None if timed == 0 => {}
            _ => self.forwarded.push_back(end),
        }
    }

    /// Returns the time at which the lane will have moved too little, or a request will have waited for `max_wait`.
    pub(super) fn deadline(&self, timeout: u64, max_wait: u64) -> u64 {
        let goal = self.goal.since.saturating_add(timeout.saturating_mul(2));
        let late = self.forwarded.front().map_or(u64::MAX, |mark| mark.since.saturating_add(max_wait));
        goal.min(self.stuck_at(timeout)).min(late)
    }

    /// Returns the time at which the oldest request will have been the oldest for too long.
    pub(super) const fn stuck_at(&self, timeout: u64) -> u64 {
        self.oldest.since.saturating_add(timeout.saturating_mul(OLDEST_TIMEOUTS))
    }

    /// The starting times of the timers for the lane's movement.
    pub(super) fn starts(&mut self) -> impl Iterator<Item = &mut u64> {
        [&mut self.oldest, &mut self.goal].into_iter().map(|mark| &mut mark.since)
    }

    /// The starting times of the maximum waits.
    pub(super) fn starts_of_waits(&mut self) -> impl Iterator<Item = &mut u64> {
        self.forwarded.iter_mut().map(|mark| &mut mark.since)
    }
}
