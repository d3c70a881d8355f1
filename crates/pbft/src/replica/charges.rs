//! Limits the views that one member's lane can cost, and keeps that member from gaining the lead by them.
//!
//! A view that ends by [appeals](super::appeals) is charged to their lanes in equal parts, for ten minutes. A lane has
//! credit for 3f - 1 views. An honest member needs f to learn that it is overloaded, and f for the faulty primaries. The
//! rest is for those that come round again, which takes an accomplice that gives up its own turn.

use alloc::collections::{BTreeMap, BTreeSet};

use super::{Appeal, Replica};
use crate::{Epoch, ReplicaId, View, requests::Source};

/// Number of initial timeouts for which lateness is remembered. Its cause may have been a passing one.
const MEMORY_TIMEOUTS: u64 = 600;
/// Factor by which each charge lengthens the timers of a lane without credit.
const PATIENCE: u64 = 4;
/// Number of parts in which the charge for a view is counted.
const PARTS: usize = 720;

/// The lanes that pay for one view.
#[derive(Clone, Hash, Debug)]
pub(super) struct Charge {
    lanes: BTreeSet<ReplicaId>,
    /// Time at which the charge lapses.
    until: u64,
}

pub(super) type Charges = BTreeMap<(Epoch, View), Charge>;

impl Replica {
    /// Number of whole views that were charged to a member's lane in the last 600 timeouts.
    #[doc(hidden)]
    #[must_use]
    pub fn charges(&self, lane: ReplicaId) -> usize {
        let current = self
            .charges
            .values()
            .filter(|charge| self.now.elapsed < charge.until && charge.lanes.contains(&lane));
        current.map(|charge| PARTS.div_ceil(charge.lanes.len())).sum::<usize>() / PARTS
    }

    /// Returns the time at which present lateness is forgotten.
    pub(super) const fn end_of_memory(&self) -> u64 {
        self.now.elapsed.saturating_add(self.config.view_change_timeout.saturating_mul(MEMORY_TIMEOUTS))
    }

    /// Charges an appeal to its lane, once for each view.
    pub(super) fn charge(&mut self, appeal: Appeal) {
        let until = self.end_of_memory();
        self.charges.retain(|_, charge| self.now.elapsed < charge.until);
        let charge = self.charges.entry((appeal.epoch, appeal.view));
        charge.or_insert(Charge { lanes: BTreeSet::new(), until }).lanes.insert(appeal.lane);
    }

    fn credit(&self) -> usize {
        (3 * self.council.max_faulty()).saturating_sub(1)
    }

    /// Returns true if the primary answers for every request of a lane, and not just for the movement of its head.
    /// One that should have yielded always does, since it may have used up the lane's credit in an earlier turn.
    pub(super) fn has_credit(&self, source: Source) -> bool {
        let Source::Member(lane) = source else { return false };
        (self.charges(lane) < self.credit() || self.must_yield(self.primary()))
            && !self.progress.primary_lacks_lanes
    }

    /// Returns the timeout for the movement of a lane. It grows once the credit is used up, so that appeals end however
    /// slow the council is.
    pub(super) fn lane_timeout(&self, source: Source) -> u64 {
        let Source::Member(lane) = source else { return self.timeout() };
        let excess = self.charges(lane).saturating_sub(self.credit().saturating_sub(1));
        let patience = PATIENCE.saturating_pow(u32::try_from(excess).unwrap_or(u32::MAX));
        self.config.view_change_timeout.saturating_mul(patience).max(self.timeout())
    }

    /// Returns true if a member must leave its turn to those with fewer charges. An honest one is always among them.
    pub(super) fn must_yield(&self, member: ReplicaId) -> bool {
        let charges = self.charges(member);
        let with_fewer = self.council.members().filter(|other| self.charges(*other) < charges);
        with_fewer.count() > self.council.size() - self.council.quorum()
    }
}
