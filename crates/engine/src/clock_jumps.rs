//! Jumps of a node's clock.
//!
//! A log's time never goes back, so one signature under a wrong clock misdates all later ones. Members of a council
//! compare their clocks, but may all have the same time server. So each node also compares its calendar with the time that
//! has passed.

use std::{
    fmt,
    sync::{Mutex, PoisonError},
};

use jurat_log::UnixMillis;
use jurat_pbft::Now;

use crate::Clock;

/// Largest step ahead that is believed at once, in milliseconds. Readers accept answers that are this far ahead.
const MAX_STEP: u64 = 24 * 60 * 60 * 1_000;
/// Time for which a new setting of the clock must hold to be believed, in milliseconds.
const HOLD: u64 = 10 * 60 * 1_000;
/// Difference up to which two settings count as the same, in milliseconds.
const TOLERANCE: u128 = 60 * 1_000;

/// The clock is too far ahead to be believed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockJump {
    /// The size of the jump, in milliseconds.
    pub ahead: u64,
    /// The time until the clock is believed, in milliseconds.
    left: u64,
}

impl fmt::Display for ClockJump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "this node's clock has jumped {} hours ahead: it signs nothing until the clock is back, has held for another \
             {} s, or the node is restarted",
            self.ahead.saturating_add(1_800_000) / 3_600_000,
            self.left.div_ceil(1_000)
        )
    }
}

/// A node's clock, with the watch on its jumps.
pub(crate) struct WatchedClock {
    clock: Clock,
    jumps: Mutex<JumpWatch>,
}

impl WatchedClock {
    /// Believes the setting at the clock's start. The recovery since may have taken long, and the clock may have jumped.
    pub(crate) fn new(clock: Clock) -> Self {
        Self { clock, jumps: JumpWatch::new(Now { wall: clock.steady(), ..clock.now() }, uptime()).into() }
    }

    pub(crate) fn read(&self) -> (Now, Option<ClockJump>) {
        // Reading under the lock keeps the readings of all threads in order.
        let mut jumps = self.jumps.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.clock.now();
        (now, jumps.check(now, uptime).err())
    }

    /// Returns the calendar time without a jump.
    pub(crate) fn believed(&self) -> UnixMillis {
        let (now, jump) = self.read();
        UnixMillis(now.wall.0.saturating_sub(jump.map_or(0, |jump| jump.ahead)))
    }
}

/// Compares settings of the clock. A *setting* is the calendar time less the time that has passed, asleep or awake. So
/// it changes only if somebody sets the clock.
#[derive(Debug)]
struct JumpWatch {
    believed: i128,
    latest: i128,
    /// The elapsed time at which the latest setting was first seen.
    since: u64,
    /// The part of the machine's uptime that the elapsed time lacks. It grows while the machine sleeps.
    uncounted: Option<i128>,
}

impl JumpWatch {
    /// Begins by believing the clock.
    fn new(now: Now, uptime: Option<u64>) -> Self {
        let uncounted = uncounted(now, uptime);
        let setting = setting(now, uncounted);
        Self { believed: setting, latest: setting, since: now.elapsed, uncounted }
    }

    /// Judges a reading of the clocks. It asks for the machine's uptime only if they have moved apart.
    fn check(&mut self, now: Now, uptime: impl FnOnce() -> Option<u64>) -> Result<(), ClockJump> {
        if self.has_moved(now) {
            self.uncounted = self.uncounted.map(|known| uncounted(now, uptime()).unwrap_or(known));
        }
        if self.has_moved(now) {
            self.latest = setting(now, self.uncounted);
            self.since = now.elapsed;
        }

        // Small steps have to hold too. They could otherwise add up, or make a correction look like a jump.
        let left = HOLD.saturating_sub(now.elapsed.saturating_sub(self.since));
        if left == 0 {
            self.believed = self.latest;
        }
        match u64::try_from(self.latest - self.believed) {
            Ok(ahead) if ahead > MAX_STEP => Err(ClockJump { ahead, left }),
            _ => Ok(()),
        }
    }

    fn has_moved(&self, now: Now) -> bool {
        setting(now, self.uncounted).abs_diff(self.latest) > TOLERANCE
    }
}

fn uncounted(now: Now, uptime: Option<u64>) -> Option<i128> {
    Some(i128::from(uptime?) - i128::from(now.elapsed))
}

fn setting(now: Now, uncounted: Option<i128>) -> i128 {
    i128::from(now.wall.0) - i128::from(now.elapsed) - uncounted.unwrap_or(0)
}

/// Returns the time since the machine started, including its sleep, in milliseconds.
#[cfg(not(target_os = "macos"))]
fn uptime() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/uptime").ok()?;
    text.split('.').next()?.parse::<u64>().ok()?.checked_mul(1_000)
}

/// Returns the time since the machine started, including its sleep, in milliseconds.
#[cfg(target_os = "macos")]
fn uptime() -> Option<u64> {
    // Unlike the clock behind `Instant`, this one goes on while a Mac sleeps.
    let time = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    u64::try_from(time.tv_sec).ok()?.checked_mul(1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;
    const HOUR: u64 = 60 * MINUTE;
    const YEAR: i64 = 365 * 24;

    /// Plays readings of (minutes awake, hours asleep, hours by which the clock is wrong). Returns which are believed.
    fn believed<const N: usize>(readings: [(u64, u64, i64); N]) -> [bool; N] {
        let start = 1_800_000_000_000;
        let mut watch = JumpWatch::new(Now { elapsed: 0, wall: UnixMillis(start) }, Some(100 * HOUR));
        readings.map(|(awake, asleep, wrong)| {
            let passed = awake * MINUTE + asleep * HOUR;
            let wall = UnixMillis((start + passed).saturating_add_signed(wrong * HOUR.cast_signed()));
            watch.check(Now { elapsed: awake * MINUTE, wall }, || Some(100 * HOUR + passed)).is_ok()
        })
    }

    #[test]
    fn a_jump_ends_when_the_clock_is_back_or_has_held() {
        assert_eq!(believed([(60, 0, 25), (61, 0, 0), (62, 0, 24)]), [false, true, true]);
        assert_eq!(believed([(1, 0, YEAR), (10, 0, YEAR), (11, 0, YEAR)]), [false, false, true]);
    }

    #[test]
    fn each_jump_has_to_hold_by_itself() {
        assert_eq!(believed([(1, 0, YEAR), (9, 0, 2 * YEAR), (12, 0, 2 * YEAR)]), [false; 3]);
        assert_eq!(believed([(1, 0, YEAR), (2, 0, 0), (11, 0, YEAR)]), [false, true, false]);
    }

    #[test]
    fn small_steps_add_up_and_a_return_from_the_past_is_no_jump() {
        assert_eq!(believed([(1, 0, 20), (2, 0, 40)]), [true, false]);
        assert_eq!(believed([(1, 0, -YEAR), (2, 0, 0)]), [true, true]);
    }

    #[test]
    fn sleep_is_no_jump_and_hides_none() {
        assert_eq!(
            believed([(1, 72, 0), (2, 144, 25), (3, 200, 25), (4, 200, 0)]),
            [true, false, false, true]
        );
        assert!(uptime().is_some());
    }
}
