//! The share of the driver's time that each member's requests may take.
//!
//! The core limits the number and size of requests, but can't know what they cost: an entry may be in memory, or in
//! a large file on a slow disk. Honest members repeat frames that are dropped here.

use std::{collections::BTreeMap, time::Duration};

use jurat_member::{Event, Frame};
use jurat_pbft::{Message, ReplicaId};

/// Each member may use `1 / SHARES` of the driver's time.
const SHARES: u32 = 4;
/// Time for which a member may use its share in advance.
const ADVANCE: Duration = Duration::from_secs(2);

/// For each member, the time until which it has used up its share.
#[derive(Debug, Default)]
pub(crate) struct TimeShares(BTreeMap<ReplicaId, Duration>);

impl TimeShares {
    /// Returns the member that is charged for an event: the sender of a frame that makes the core read the log.
    pub(crate) const fn payer(event: &Event) -> Option<ReplicaId> {
        match event {
            Event::Frame(
                member,
                Frame::Entries(_)
                | Frame::FetchEntries(_)
                | Frame::FetchBatches(..)
                | Frame::Consensus(Message::FetchDecided(..)),
            ) => Some(*member),
            _ => None,
        }
    }

    pub(crate) fn is_used_up(&self, member: ReplicaId, now: Duration) -> bool {
        self.0.get(&member).is_some_and(|until| *until > now + ADVANCE)
    }

    /// Charges a member for the time from `began` to `now`.
    pub(crate) fn charge(&mut self, member: ReplicaId, began: Duration, now: Duration) {
        let until = self.0.entry(member).or_default();
        // The debt is limited, because the machine may have been paused meanwhile.
        *until = (began.max(*until) + now.saturating_sub(began) * SHARES).min(now + 2 * ADVANCE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_that_never_stops_asking_gets_a_quarter_of_the_time() {
        let (mut shares, step) = (TimeShares::default(), Duration::from_millis(10));
        let mut served = 0;
        for now in (0..10_000).map(|steps| step * steps) {
            if !shares.is_used_up(ReplicaId(1), now) {
                shares.charge(ReplicaId(1), now, now + step);
                served += 1;
            }
            assert!(!shares.is_used_up(ReplicaId(2), now));
        }
        assert!((2_500..2_600).contains(&served), "{served}");
        let after_pause = Duration::from_hours(1);
        shares.charge(ReplicaId(2), Duration::ZERO, after_pause);
        assert!(!shares.is_used_up(ReplicaId(2), after_pause + ADVANCE));
    }
}
