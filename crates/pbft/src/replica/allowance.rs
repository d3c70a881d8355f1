//! Allowances, which limit the cost that each member can cause.

use alloc::collections::BTreeMap;

use crate::ReplicaId;

/// A rate limit per member: a burst of `at_once`, refilled by `per_ms` each millisecond.
#[derive(Clone, Hash, Debug)]
pub(super) struct Allowance {
    per_ms: u64,
    at_once: u64,
    /// Consumption of each member, on a scale on which the refill of each millisecond also counts.
    used: BTreeMap<ReplicaId, u64>,
}

impl Allowance {
    pub(super) const fn new(per_ms: u64, at_once: u64) -> Self {
        Self { per_ms, at_once, used: BTreeMap::new() }
    }

    /// Returns true if a member has no allowance left.
    pub(super) fn is_used_up(&self, member: ReplicaId, now: u64) -> bool {
        let now = now.saturating_mul(self.per_ms);
        self.used.get(&member).is_some_and(|used| *used > now.saturating_add(self.at_once))
    }

    /// Consumes allowance and returns true, unless none is left. A cost above the remaining allowance is
    /// granted once, so that no single cost is too large; the member then has to wait until it is refilled.
    pub(super) fn use_up(&mut self, member: ReplicaId, now: u64, cost: u64) -> bool {
        if self.is_used_up(member, now) {
            return false;
        }
        let used = self.used.entry(member).or_default();
        *used = now.saturating_mul(self.per_ms).max(*used).saturating_add(cost);
        true
    }

    pub(super) fn retain(&mut self, is_member: impl Fn(ReplicaId) -> bool) {
        self.used.retain(|member, _| is_member(*member));
    }
}
