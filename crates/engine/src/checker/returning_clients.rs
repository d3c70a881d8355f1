//! Waiting for clients that submit again as soon as they have a receipt.
//!
//! Such clients fall into two groups, whose batches alternate, and each batch has its own votes, cosignatures and syncs.
//! If the members wait a moment for the group that was just served, both groups share one batch from then on. For any
//! other clients the wait is only a delay. So members try it only if the sizes of batches repeat as those of two groups
//! do, and ever more rarely if it fails.

use std::time::{Duration, Instant};

use super::BATCH;

/// Sizes of batches whose clients are awaited. Smaller ones look like chance, and larger ones gain little.
const SIZES: std::ops::RangeInclusive<usize> = 3..=BATCH * 3 / 4;
/// Maximum wait after a small batch.
const PATIENCE: Duration = Duration::from_millis(10);
/// Additional time for each entry: for its receipt, the client's next request, and the first check of that.
const PATIENCE_PER_ENTRY: Duration = Duration::from_micros(250);
/// Maximum wait after any batch.
const MAX_PATIENCE: Duration = Duration::from_millis(75);
/// A group's size may change by one in this many clients.
const CLIENTS_PER_STRAGGLER: usize = 32;
/// Number of waits in a row that may fail. Merging two groups takes two.
const TRIES: u32 = 2;
/// Highest level of doubt. At level n, members begin to try only after one in 2^n batches. A failed wait
/// makes a large batch, from which a busy council recovers only after several more.
const MAX_DOUBT: u32 = 8;
/// Time without batches after which the clients are probably different ones.
const PAUSE: Duration = Duration::from_secs(1);

/// Numbers of entries.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Count {
    /// Entries of all members' clients.
    pub(crate) all: usize,
    /// Entries of this member's clients.
    pub(crate) own: usize,
}

/// The effect of a wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// The clients returned in time, and hardly any entries followed theirs.
    Useful,
    Failed,
}

/// Decides whether queued entries wait for more.
#[derive(Debug, Default)]
pub(super) struct Returns {
    state: State,
    last_batch: Option<Instant>,
    /// Sizes of the last batches, the newest first.
    sizes: [usize; 4],
    /// Number of waits that may still fail before the members pause.
    tries: u32,
    doubt: u32,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Idle,
    Waiting(Wait),
    /// All awaited entries have arrived.
    Complete {
        at: Instant,
        waited: Duration,
        /// Number of further entries.
        late: usize,
    },
    Missed,
}

#[derive(Debug)]
struct Wait {
    since: Instant,
    until: Instant,
    awaited: Count,
    /// True if entries of this member's clients are queued.
    has_own: bool,
}

impl Returns {
    /// Expects as many new entries as a batch has executed. Returns the outcome of the previous wait, once it is known.
    pub(super) fn expect(&mut self, now: Instant, sequence: u64, executed: Count) -> Option<Outcome> {
        self.expire(now);
        let outcome = self.judge(now, executed.all);
        if self.last_batch.replace(now).is_none_or(|last| now - last > PAUSE) {
            self.doubt = 0;
        }
        self.sizes = [executed.all, self.sizes[0], self.sizes[1], self.sizes[2]];
        // Members choose by the batches, so that they all try at the same time.
        if self.tries == 0 && self.sizes_repeat() && sequence.trailing_zeros() >= self.doubt {
            self.tries = TRIES;
        }
        if matches!(self.state, State::Idle) && self.tries > 0 && SIZES.contains(&executed.all) {
            let (until, awaited) = (now + PATIENCE, Count::default());
            self.state = State::Waiting(Wait { since: now, until, awaited, has_own: false });
        }
        if let State::Waiting(Wait { since, until, awaited, .. }) = &mut self.state {
            let more = PATIENCE_PER_ENTRY * u32::try_from(executed.all).unwrap_or(u32::MAX);
            *until = (*until + more).min(*since + MAX_PATIENCE);
            *awaited = Count { all: awaited.all + executed.all, own: awaited.own + executed.own };
        }
        outcome
    }

    /// Returns true if each of the last two batches is about as large as the one two batches earlier, and one of them is
    /// worth a wait.
    fn sizes_repeat(&self) -> bool {
        let [a, b, earlier_a, earlier_b] = self.sizes;
        (SIZES.contains(&a) || SIZES.contains(&b))
            && a.abs_diff(earlier_a).max(b.abs_diff(earlier_b)) <= a.saturating_add(b) / CLIENTS_PER_STRAGGLER
    }

    /// Learns from a wait that has ended, given the size of the batch that followed it.
    fn judge(&mut self, now: Instant, batch: usize) -> Option<Outcome> {
        let outcome = match self.state {
            State::Idle | State::Waiting(_) => return None,
            // Independent clients also fill a batch, given time. Unlike returning ones, they don't stop then.
            // A slow client must not set the pace of the others.
            State::Complete { at, waited, late } if late <= batch / 8 && waited / 3 <= now - at => {
                Outcome::Useful
            }
            State::Complete { .. } | State::Missed => Outcome::Failed,
        };
        self.state = State::Idle;
        if outcome == Outcome::Useful {
            // Allow one extra failure, since a stall can split the clients again.
            (self.tries, self.doubt) = (TRIES + 1, self.doubt.saturating_sub(1));
        } else {
            self.tries = self.tries.saturating_sub(1);
            self.doubt = MAX_DOUBT.min(self.doubt + u32::from(self.tries == 0));
        }
        Some(outcome)
    }

    /// Counts entries that were queued. Returns true if they end a wait.
    pub(super) fn arrive(&mut self, now: Instant, entries: Count) -> bool {
        self.expire(now);
        match &mut self.state {
            State::Waiting(Wait { since, awaited, .. }) if awaited.all <= entries.all => {
                self.state =
                    State::Complete { at: now, waited: now - *since, late: entries.all - awaited.all };
            }
            State::Waiting(Wait { awaited, has_own, .. }) => {
                *awaited =
                    Count { all: awaited.all - entries.all, own: awaited.own.saturating_sub(entries.own) };
                *has_own |= entries.own > 0;
            }
            State::Complete { late, .. } => {
                *late = late.saturating_add(entries.all);
                return false;
            }
            State::Idle | State::Missed => return false,
        }
        self.deadline(now).is_none()
    }

    /// Records that entries were taken from the queues. If more are expected, returns the time by which those
    /// should be checked too.
    pub(super) fn take(&mut self, now: Instant) -> Option<Instant> {
        self.expire(now);
        let State::Waiting(wait) = &mut self.state else { return None };
        wait.has_own = false;
        Some(wait.until + (wait.until - wait.since) / 2)
    }

    /// Ends the wait, if there is one.
    pub(super) fn give_up(&mut self) {
        if matches!(self.state, State::Waiting(_)) {
            self.state = State::Missed;
        }
    }

    /// Returns the time until which queued entries wait, if they do.
    pub(super) fn deadline(&mut self, now: Instant) -> Option<Instant> {
        self.expire(now);
        let State::Waiting(wait) = &self.state else { return None };
        // The other members wait for the entries of this one's clients, which must be checked to be passed on.
        (!wait.has_own || wait.awaited.own > 0).then_some(wait.until)
    }

    fn expire(&mut self, now: Instant) {
        if matches!(&self.state, State::Waiting(wait) if now >= wait.until) {
            self.state = State::Missed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    const fn count(all: usize, own: usize) -> Count {
        Count { all, own }
    }

    impl Returns {
        /// Returns the state after batches that looked like two groups of clients.
        pub(in crate::checker) fn trying() -> Self {
            Self { tries: TRIES, ..Self::default() }
        }
    }

    /// Plays batches of 40 entries, whose clients return or not, followed by `late` entries. Returns the number of waits.
    fn waits(returns: &mut Returns, sequences: std::ops::Range<u32>, do_return: bool, late: usize) -> usize {
        let start = returns.last_batch.unwrap_or_else(Instant::now);
        let waited = sequences.zip(1..).filter(|&(sequence, turn)| {
            let now = start + 30 * MS * turn;
            returns.expect(now, sequence.into(), count(40, 10));
            let is_waiting = returns.deadline(now).is_some();
            if do_return {
                returns.arrive(now + 5 * MS, count(40, 10));
                returns.arrive(now + 9 * MS, count(late, 0));
            }
            is_waiting
        });
        waited.count()
    }

    #[test]
    fn own_entries_are_passed_on_once_all_are_back_and_the_others_wait_for_the_rest() {
        let (mut returns, now) = (Returns::trying(), Instant::now());
        assert_eq!(returns.expect(now, 1, count(40, 10)), None);
        let until = Some(now + 20 * MS);
        assert!(!returns.arrive(now, count(9, 9)) && !returns.arrive(now, count(10, 0)));
        assert_eq!(returns.deadline(now), until);
        assert!(returns.arrive(now, count(1, 1)));
        assert_eq!(
            (returns.deadline(now), returns.take(now), returns.deadline(now)),
            (None, Some(now + 30 * MS), until)
        );
        assert!(!returns.arrive(now, count(19, 0)) && returns.arrive(now, count(1, 0)));
        assert_eq!((returns.deadline(now), returns.take(now)), (None, None));
        assert_eq!(returns.expect(now, 2, count(40, 10)), Some(Outcome::Useful));
    }

    #[test]
    fn no_series_of_batches_lengthens_a_wait_beyond_its_limit() {
        let (mut returns, now) = (Returns::trying(), Instant::now());
        for sequence in 0..70 {
            assert_eq!(returns.expect(now + MS * sequence, sequence.into(), count(300, 0)), None);
        }
        assert_eq!(returns.deadline(now + 74 * MS), Some(now + MAX_PATIENCE));
        assert_eq!(returns.deadline(now + MAX_PATIENCE), None);
        assert_eq!(returns.expect(now + MAX_PATIENCE, 70, count(1, 0)), Some(Outcome::Failed));
    }

    #[test]
    fn nobody_waits_after_a_tiny_or_a_large_batch() {
        for size in [0, 2, BATCH, usize::MAX] {
            let (mut returns, now) = (Returns::trying(), Instant::now());
            returns.expect(now, 0, count(size, 0));
            assert_eq!(returns.deadline(now), None, "{size}");
        }
    }

    #[test]
    fn only_returning_clients_are_awaited_after_every_batch() {
        for (do_return, late, expected) in [(true, 0, 640), (true, 5, 640), (true, 6, 4), (false, 0, 4)] {
            let mut returns = Returns::default();
            waits(&mut returns, 0..640, do_return, late);
            assert_eq!(waits(&mut returns, 640..1_280, do_return, late), expected, "{do_return}, {late}");
        }
    }

    #[test]
    fn a_wait_fails_if_more_entries_come_or_if_it_takes_far_longer_than_the_batch() {
        for (entries, after, outcome) in
            [(300, 45, Outcome::Useful), (300, 46, Outcome::Failed), (400, 1, Outcome::Failed)]
        {
            let (mut returns, now) = (Returns::trying(), Instant::now());
            returns.expect(now, 1, count(300, 0));
            assert!(returns.arrive(now + MS * after, count(entries, 0)));
            assert_eq!(returns.expect(now + MS * 61, 2, count(entries, 0)), Some(outcome), "{after} ms");
        }
    }

    /// The sizes are from real councils: with 256 returning clients, and with 5 000 independent requests a second.
    #[test]
    fn members_try_only_once_batches_look_like_two_groups() {
        let first_wait = |sizes: &[usize]| {
            let (mut returns, now) = (Returns::default(), Instant::now());
            (0..).zip(sizes).position(|(sequence, size)| {
                returns.expect(now, sequence, count(*size, 0));
                returns.deadline(now).is_some()
            })
        };
        assert_eq!(first_wait(&[12, 42, 190, 66, 139, 131, 125, 131, 143, 113, 142, 118]), Some(11));
        assert_eq!(first_wait(&[1, 1, 1, 1, 10, 14, 64]), None);
        assert_eq!(
            first_wait(&[1, 10, 14, 64, 78, 67, 51, 47, 44, 63, 65, 68, 68, 88, 56, 79, 40, 43]),
            None
        );
    }

    #[test]
    fn new_clients_get_their_chance() {
        let mut returns = Returns::default();
        waits(&mut returns, 0..650, false, 0);
        assert_eq!(waits(&mut returns, 650..800, true, 0), 800 - 768);
        waits(&mut returns, 800..1_290, false, 0);
        returns.expect(returns.last_batch.unwrap() + 2 * PAUSE, 1_290, count(40, 0));
        assert_eq!(waits(&mut returns, 1_291..1_300, true, 0), 9);
    }
}
