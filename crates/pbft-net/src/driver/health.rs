//! Finds the problems that the status lists, and logs each when it begins.

use std::mem::{Discriminant, discriminant};

use jurat_pbft::{BatchTime, Config, ReplicaId};

use super::{Driver, rollback::Rollback};
use crate::{Counter, Problem, Role, VerifyingKey};

/// Time for which a refused, cancelled or disputed bundle stays in the status, in milliseconds.
const REFUSAL_LIFETIME: u64 = 60_000;
/// Time without progress after which a node that is behind counts as stalled, in milliseconds.
const STALLED_AFTER: u64 = 5_000;

#[derive(Default)]
pub(super) struct Health {
    clock_skew: Option<Problem>,
    /// The origin of the last refused bundle, and the time of its arrival.
    refusal: Option<(VerifyingKey, u64)>,
    /// The member that has last signed other outputs, and the time of that.
    pub(super) dispute: Option<(VerifyingKey, u64)>,
    /// The last time at which the node cancelled a bundle with callers.
    pub(super) cancelled_at: Option<u64>,
    /// The last time at which the node was not behind, or got a batch or a chunk.
    pub(super) advanced_at: u64,
    /// The kinds of the problems at the last review.
    logged: Vec<Discriminant<Problem>>,
}

impl Driver {
    pub(super) fn compare_clocks(&mut self, primary: ReplicaId, proposed: BatchTime) {
        if let Some(ahead_millis) = self.excessive_skew(proposed)
            && let Some(&primary) = self.replica.council().key(primary)
        {
            self.health.clock_skew = Some(Problem::ClockSkew { primary, ahead_millis });
        }
    }

    pub(super) fn note_execution(&mut self, time: BatchTime) {
        self.health.advanced_at = self.elapsed();
        // A quorum has accepted this time, so a clock that is close to it is good enough.
        if self.health.clock_skew.is_some() && self.excessive_skew(time).is_none() {
            self.health.clock_skew = None;
        }
    }

    /// Returns the milliseconds by which a time is ahead of this node's clock, if they exceed the limit either way.
    fn excessive_skew(&self, time: BatchTime) -> Option<i64> {
        let ahead = time.0.checked_signed_diff(self.now().wall.0).unwrap_or(i64::MAX);
        (ahead.unsigned_abs() > Config::default().max_clock_skew).then_some(ahead)
    }

    pub(super) fn note_refusal(&mut self, origin: VerifyingKey) {
        self.counters.add(Counter::RefusedBundles);
        self.health.refusal = Some((origin, self.elapsed()));
    }

    fn is_behind(&self) -> bool {
        match self.role() {
            Role::Member => self.replica.reached() > self.replica.executed() || self.is_epoch_over(),
            // Members accept links only from nodes that they have admitted.
            Role::Joining => self.snapshots.lost.is_some() || !self.peers.linked.is_empty(),
            Role::Replaced => false,
        }
    }

    pub(super) fn problems(&self) -> Vec<Problem> {
        let now = self.elapsed();
        let mut problems = Vec::from_iter(self.health.clock_skew.clone());
        if let Some((origin, at)) = self.health.refusal
            && now < at + REFUSAL_LIFETIME
        {
            problems.push(Problem::RefusedBundle { origin });
        }
        if let Some((signer, at)) = self.health.dispute
            && now < at + REFUSAL_LIFETIME
        {
            problems.push(Problem::DisputedOutput { signer });
        }
        if self.health.cancelled_at.is_some_and(|at| now < at + REFUSAL_LIFETIME) {
            problems.push(Problem::CancelledBundle);
        }
        if self.is_behind() && now > self.health.advanced_at + STALLED_AFTER {
            problems.push(Problem::StalledTransfer);
        }
        if self.snapshots.lost.is_some() {
            problems.push(Problem::LostSnapshot);
        }
        if let Some(batches) = self.snapshots.rollback().and_then(Rollback::at_risk) {
            problems.push(Problem::ReceiptsAtRisk { first: *batches.start(), last: *batches.end() });
        }
        if let Some(sequence) = self.promises.first_withheld() {
            problems.push(Problem::WithheldCheckpoint { sequence: sequence.0 });
        }
        problems
    }

    pub(super) fn review_health(&mut self) {
        if !self.is_behind() {
            self.health.advanced_at = self.elapsed();
        }
        let problems = self.problems();
        for problem in problems.iter().filter(|problem| !self.health.logged.contains(&discriminant(problem)))
        {
            tracing::warn!(details = ?problem, "{problem}");
        }
        self.health.logged = problems.iter().map(discriminant).collect();
    }
}
