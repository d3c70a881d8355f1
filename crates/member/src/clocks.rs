//! Comparison of this machine's clock with those of the other members and with the time of the log's last
//! batch.

use std::{collections::BTreeMap, fmt};

use jurat_pbft::{Now, ReplicaId};

/// Time for which a clock must differ before it counts, in milliseconds. After a pause or a slow disk write,
/// a node first reads outdated times of the other members.
const PERSISTENCE: u64 = 1_000;

/// Time for which a member continues after the other clocks diverged from its own, in milliseconds. If
/// several clocks were wrong together, they are corrected one after another.
const PATIENCE: u64 = 60_000;

/// A problem with this machine's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClockProblem {
    /// The clock is behind the last batch or cosignature by this many milliseconds. Ordering continues.
    BehindLog(u64),
    /// The clock differs from those of more members than can be faulty.
    OffMembers {
        /// The smallest difference between their clocks and this one, in milliseconds; positive if theirs are
        /// ahead.
        offset: i64,
        /// Number of these members.
        members: usize,
    },
}

impl fmt::Display for ClockProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BehindLog(behind) => write!(
                f,
                "this machine's clock is {} s behind the last batch in the log, or its cosignature: the log's time \
                 stands still until the clock has passed it, and readers take no answer that is over a day ahead for a \
                 fresh one; if the clock is wrong, set it (for example with NTP)",
                behind / 1000
            ),
            Self::OffMembers { offset, members } => write!(
                f,
                "this machine's clock is {} s {} the clocks of {members} other members: set it (for example with NTP), \
                 or this node stops",
                offset.unsigned_abs() / 1000,
                direction(*offset)
            ),
        }
    }
}

/// Describes this machine's clock relative to clocks that differ from it by `offset`.
pub(super) const fn direction(offset: i64) -> &'static str {
    if offset > 0 { "behind" } else { "ahead of" }
}

/// The clocks of connected members.
#[derive(Debug, Default)]
pub(super) struct Clocks {
    heard: BTreeMap<ReplicaId, Heard>,
    /// Time at which enough members last agreed with this clock for one of them to be honest.
    confirmed: Option<u64>,
    /// The [`setting`] of this clock when an honest one was last known to be near it.
    vouched: Option<i128>,
}

#[derive(Debug)]
struct Heard {
    /// Difference between that clock and this one, in milliseconds.
    offset: i64,
    /// The [`setting`] with which this clock would equal that one.
    setting: i128,
    /// Time since which the clock has been outside the limit on the same side, or within it.
    since: u64,
}

/// Returns the calendar time at which the node started, by its present clock. It changes only if the clock is set.
fn setting(now: Now) -> i128 {
    i128::from(now.wall.0) - i128::from(now.elapsed)
}

impl Clocks {
    /// Records the time of a member's clock. `limit` is the maximum allowed difference.
    pub(super) fn hear(&mut self, member: ReplicaId, offset: i64, limit: i64, now: Now) {
        let side = |offset: i64| if offset.saturating_abs() > limit { offset.signum() } else { 0 };
        let before = self.heard.get(&member).filter(|heard| side(heard.offset) == side(offset));
        let since = before.map_or(now.elapsed, |heard| heard.since);
        self.heard.insert(member, Heard { offset, setting: setting(now) + i128::from(offset), since });
    }

    /// Remembers this clock's setting if more members than can be faulty have one that is near it.
    pub(super) fn compare(&mut self, limit: i64, max_faulty: usize, now: Now) {
        let own = setting(now);
        let near = self.heard.values().filter(|heard| (heard.setting - own).abs() <= 2 * i128::from(limit));
        if near.count() > max_faulty {
            self.vouched = Some(own);
        }
    }

    /// Returns true if this clock was near an honest one, and has not been set by more than `limit` since.
    pub(super) fn is_vouched_for(&self, limit: i64, now: Now) -> bool {
        self.vouched.is_some_and(|vouched| (vouched - setting(now)).abs() <= i128::from(limit))
    }

    /// Removes the clocks of all other members.
    pub(super) fn retain(&mut self, is_kept: impl Fn(ReplicaId) -> bool) {
        self.heard.retain(|member, _| is_kept(*member));
    }

    /// Returns true if this clock must be correct by now, because the others have not agreed with it for a
    /// long time, or never since the start.
    pub(super) fn is_past_patience(&mut self, limit: i64, max_faulty: usize, now: u64) -> bool {
        let agreeing = self.heard.values().filter(|heard| heard.offset.saturating_abs() <= limit).count();
        if agreeing > max_faulty {
            self.confirmed = Some(now);
        }
        self.confirmed.is_none_or(|confirmed| confirmed + PATIENCE < now)
    }

    /// Returns the error of this clock and the number of members that report it, if liars can't have caused that.
    ///
    /// Two tolerable clocks may be twice the limit apart. So one honest member proves only a larger error; a smaller
    /// one takes f + 1 honest members.
    pub(super) fn verdict(&self, limit: i64, max_faulty: usize, now: u64) -> Option<(i64, usize)> {
        self.reported(limit, 2 * max_faulty, now)
            .or_else(|| self.reported(limit.saturating_mul(2), max_faulty, now))
    }

    /// Returns an error beyond `limit` and the number of members that report it, if they are more than `doubted`.
    fn reported(&self, limit: i64, doubted: usize, now: u64) -> Option<(i64, usize)> {
        let lasting =
            || self.heard.values().filter(move |heard| now >= heard.since.saturating_add(PERSISTENCE));
        [1, -1].into_iter().find_map(|sign: i64| {
            let agreeing =
                lasting().map(|heard| heard.offset).filter(move |offset| offset.saturating_mul(sign) > limit);
            let members = agreeing.clone().count();
            // At least one of these members is honest, and all of them agree on at least the smallest
            // difference.
            let least = agreeing.min_by_key(|offset| offset.unsigned_abs())?;
            (members > doubted).then_some((least, members))
        })
    }
}
