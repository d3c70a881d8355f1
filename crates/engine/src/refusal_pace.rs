//! The pace at which a node answers requests of which admission lets nothing pass.
//!
//! Each takes a turn far longer than its work, even on a slow machine. So clients that wait for their answers take
//! little processor time, and more connections only make them wait longer.

use std::time::Duration;

use tokio::time::Instant;

const TURN: Duration = Duration::from_millis(5);
/// Further length of a turn for each KiB of entries.
const TURN_PER_KIB: Duration = Duration::from_millis(1);
const MAX_DELAY: Duration = Duration::from_secs(5);

/// The end of the last turn.
#[derive(Debug)]
pub(crate) struct RefusalPace(pub(crate) Instant);

impl RefusalPace {
    /// Returns the time at which to answer a request with entries of this size.
    pub(crate) fn take_turn(&mut self, bytes: u64, now: Instant) -> Instant {
        let turn = TURN + TURN_PER_KIB * u32::try_from(bytes >> 10).unwrap_or(u32::MAX);
        self.0 = (self.0.max(now) + turn).min(now + MAX_DELAY);
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_queue_up_to_a_limit_and_leave_no_debt() {
        let now = Instant::now();
        let mut pace = RefusalPace(now);
        let delays =
            [500, 500, 100 << 10, 1 << 30].map(|bytes| (pace.take_turn(bytes, now) - now).as_millis());
        assert_eq!(delays, [5, 10, 115, 5_000]);
        assert_eq!(pace.take_turn(0, now + MAX_DELAY), now + MAX_DELAY + TURN);
    }
}
