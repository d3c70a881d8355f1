//! Quotas of peers: a limit on their traffic, a score that they lose by breaking it, and a cut-off at the end
//! of it.

use crate::{Budget, Verdict};

/// Traffic limits of a peer, each per second and at once, and the cost of breaking them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuotaLimits {
    /// Bytes per second, and at once.
    pub bytes: (u64, u64),
    /// Messages per second, and at once.
    pub messages: (u64, u64),
    /// Points that a score regains per second, and its maximum. Each message over the limits costs one point.
    pub score: (u64, u64),
    /// Points that a bad item costs: one that no peer passes on if it checks what it receives.
    pub bad: u64,
    /// Time for which a peer whose score is spent is cut off, in milliseconds.
    pub cut_off: u64,
}

/// The reason for refusing a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OverQuota {
    /// The peer sends too many messages.
    #[error("it sends more messages than it may")]
    Messages,
    /// The peer sends too many bytes.
    #[error("it sends more bytes than it may")]
    Bytes,
    /// The peer is cut off because it broke its limits too often.
    #[error("it is cut off for breaking its limits")]
    CutOff,
}

/// The remaining quota of one peer. A message over the limits is dropped and costs a point, a bad one costs
/// more. A peer without points is cut off for a while, and begins again with a full score.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quota {
    limits: QuotaLimits,
    bytes: Budget,
    messages: Budget,
    score: Budget,
    cut_off_until: u64,
}

impl Quota {
    /// Creates a full quota at `now`.
    #[must_use]
    pub const fn new(limits: QuotaLimits, now: u64) -> Self {
        Self {
            limits,
            bytes: Budget::new(limits.bytes.0, limits.bytes.1, now),
            messages: Budget::new(limits.messages.0, limits.messages.1, now),
            score: Budget::new(limits.score.0, limits.score.1, now),
            cut_off_until: 0,
        }
    }

    /// Accepts a message of `bytes` bytes, or returns the reason for refusing it.
    pub fn take(&mut self, bytes: usize, now: u64) -> Result<(), OverQuota> {
        if self.is_cut_off(now) {
            return Err(OverQuota::CutOff);
        }
        let over = if self.messages.spend(1, now) != Verdict::Take {
            OverQuota::Messages
        } else if self.bytes.spend(bytes as u64, now) != Verdict::Take {
            OverQuota::Bytes
        } else {
            return Ok(());
        };
        self.lower(1, now);
        Err(over)
    }

    /// Deducts points for something bad. Returns true if the peer is cut off for it from now on.
    pub fn bad(&mut self, now: u64) -> bool {
        !self.is_cut_off(now) && self.lower(self.limits.bad, now)
    }

    /// Number of points left; 0 while the peer is cut off.
    pub fn score(&mut self, now: u64) -> u64 {
        if self.is_cut_off(now) { 0 } else { self.score.left(now) }
    }

    /// Returns true if the peer is cut off.
    #[must_use]
    pub const fn is_cut_off(&self, now: u64) -> bool {
        now < self.cut_off_until
    }

    fn lower(&mut self, points: u64, now: u64) -> bool {
        let spent = self.score.spend(points, now) != Verdict::Take;
        if spent {
            self.cut_off_until = now.saturating_add(self.limits.cut_off);
            let (per_second, most) = self.limits.score;
            self.score = Budget::new(per_second, most, self.cut_off_until);
        }
        spent
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LIMITS: QuotaLimits =
        QuotaLimits { bytes: (1_000, 4_000), messages: (10, 40), score: (1, 20), bad: 5, cut_off: 60_000 };

    #[test]
    fn too_many_messages_and_bytes_are_not_taken_and_cost_points() {
        let mut quota = Quota::new(LIMITS, 0);
        assert!((0..40).all(|_| quota.take(1, 0).is_ok()));
        assert_eq!((quota.take(1, 0), quota.score(0)), (Err(OverQuota::Messages), 19));
        assert_eq!((quota.take(1, 100), quota.score(2_000)), (Ok(()), 20));
        let mut quota = Quota::new(LIMITS, 0);
        assert_eq!(quota.take(4_000, 0), Ok(()));
        assert_eq!((quota.take(1_000, 0), quota.score(0)), (Err(OverQuota::Bytes), 19));
        assert_eq!(quota.take(1_000, 1_000), Ok(()));
    }

    #[test]
    fn who_has_no_points_left_is_cut_off_for_a_while_and_starts_anew() {
        let mut quota = Quota::new(LIMITS, 0);
        assert!((0..4).all(|_| !quota.bad(0)), "four bad ones are forgiven");
        assert_eq!(quota.score(0), 0);
        assert!(quota.bad(0) && quota.is_cut_off(0));
        assert!(!quota.bad(1), "it is cut off once for it");
        assert_eq!((quota.take(1, 59_999), quota.score(59_999)), (Err(OverQuota::CutOff), 0));
        assert_eq!((quota.take(1, 60_000), quota.score(60_000)), (Ok(()), 20));
        // A flood ends there, too.
        let mut quota = Quota::new(LIMITS, 0);
        let refused: Vec<_> = (0..1_000).filter_map(|_| quota.take(1, 0).err()).collect();
        let count = |why| refused.iter().filter(|refused| **refused == why).count();
        assert_eq!((count(OverQuota::Messages), count(OverQuota::CutOff)), (21, 939));
    }

    proptest! {
        /// A peer that keeps to the limits and sends nothing bad is always heard.
        #[test]
        fn who_keeps_to_the_limits_is_always_heard(pauses in prop::collection::vec(100_u64..500, 1..200)) {
            let (mut quota, mut now) = (Quota::new(LIMITS, 0), 0);
            for pause in pauses {
                now += pause;
                prop_assert_eq!(quota.take(100, now), Ok(()));
            }
            prop_assert_eq!(quota.score(now), 20);
        }
    }
}
