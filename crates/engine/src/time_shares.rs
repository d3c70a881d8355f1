//! The share of the driver's time that each member's requests may take.
//!
//! The core limits the number and size of requests, but can't know what they cost: an entry may be in memory, or in
//! a large file on a slow disk. Honest members repeat frames that are dropped here.

use std::{collections::BTreeMap, time::Duration};

use jurat_member::{Event, Frame};
use jurat_pbft::{Message, ReplicaId};

/// Each member may use `1 / SHARES` of the driver's time.
/// All members together may take about half.
const SHARES: u32 = 4;
/// Time for which a member may use its share in advance.
const ADVANCE: Duration = Duration::from_secs(2);

/// For each member, the time until which it has used up its share.
#[derive(Debug, Default)]
pub(crate) struct TimeShares(BTreeMap<ReplicaId, Duration>);

impl TimeShares {
    /// Returns the member that is charged for an event: the sender of a frame that makes the core read the log or
    /// verify decisions.
    pub(crate) const fn payer(event: &Event) -> Option<ReplicaId> {
        match event {
            Event::Frame(
                member,
                Frame::Entries(_)
                | Frame::Relayed(_)
                | Frame::ProvenErasures(_)
                | Frame::Checkpoints(_)
                | Frame::FetchEntries(_)
                | Frame::FetchBatches(..)
                | Frame::Batches(_)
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
        let others = self.0.iter().filter(|(other, until)| **other != member && **until > began).count();
        let shares = u32::try_from(2 * (others + 1)).unwrap_or(u32::MAX).max(SHARES);
        // The charge is limited, because the machine may have been paused meanwhile.
        let took = now.saturating_sub(began).min(ADVANCE / SHARES);
        let until = self.0.entry(member).or_default();
        *until = began.max(*until) + took * shares;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the percentage of the time that members get who never stop asking.
    fn taken_by(members: u16) -> u32 {
        let (mut shares, step) = (TimeShares::default(), Duration::from_millis(10));
        let (mut served, mut askers) = (0, (0..members).map(ReplicaId).cycle());
        for now in (0..10_000).map(|steps| step * steps) {
            if let Some(member) =
                askers.by_ref().take(members.into()).find(|member| !shares.is_used_up(*member, now))
            {
                shares.charge(member, now, now + step);
                served += 1;
            }
            assert!(!shares.is_used_up(ReplicaId(members), now));
        }
        served / 100
    }

    #[test]
    fn one_member_gets_a_quarter_of_the_time_and_many_get_half() {
        assert_eq!(taken_by(1), 25);
        for members in [2, 5, 33] {
            assert!((45..55).contains(&taken_by(members)), "{members} members");
        }
    }

    #[test]
    fn copied_batches_are_charged_to_their_sender_and_clocks_to_nobody() {
        let payer = |frame| TimeShares::payer(&Event::Frame(ReplicaId(2), frame));
        assert_eq!(payer(Frame::Batches(Vec::new())), Some(ReplicaId(2)));
        assert_eq!(payer(Frame::Clock(0)), None);
    }

    #[test]
    fn a_pause_of_the_machine_locks_nobody_out() {
        let (mut shares, later) = (TimeShares::default(), Duration::from_hours(1));
        shares.charge(ReplicaId(2), Duration::ZERO, later);
        assert!(!shares.is_used_up(ReplicaId(2), later));
    }
}
