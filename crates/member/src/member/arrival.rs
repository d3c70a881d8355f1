//! The wait for a joining node. A member that lacks the log counts as a fault, so a node that runs copies the log
//! first. A node that doesn't run is not waited for, since its operator may start it afterwards.

use jurat_pbft::Sequence;

/// Time for a node to get its first link, in milliseconds. A node behind NAT calls every two seconds.
const FIRST_LINK: u64 = 5_000;
/// Time for a node that had a link to report progress, in milliseconds. It covers a restart.
const NEXT_PROGRESS: u64 = 30_000;
/// Interval at which a node that catches up gets a new goal, in milliseconds.
const ROUND: u64 = 5_000;

/// One member's record of a joining node. Times are milliseconds since that member's start.
#[derive(Debug)]
pub(super) struct Arrival {
    /// Time until which the node is waited for.
    expected_until: u64,
    /// The highest sequence that the node has reported; `None` before its first link.
    furthest: Option<Sequence>,
    /// The last executed sequence at the start of this round. Under load, the node's reports never show the latest one.
    goal: Sequence,
    round_ends: u64,
}

impl Arrival {
    pub(super) const fn begin(now: u64, executed: Sequence) -> Self {
        Self { expected_until: now + FIRST_LINK, furthest: None, goal: executed, round_ends: now + ROUND }
    }

    /// `reported` is the node's sequence if it has a link. A link alone must not keep a change waiting for ever.
    pub(super) fn observe(&mut self, now: u64, executed: Sequence, reported: Option<Sequence>) {
        if reported > self.furthest {
            self.furthest = reported;
            self.expected_until = now + NEXT_PROGRESS;
        }
        if now >= self.round_ends {
            self.goal = executed;
            self.round_ends = now + ROUND;
        }
    }

    /// Returns true if a node at this sequence lacks at most the batches of the present round.
    pub(super) fn is_reached(&self, sequence: Sequence) -> bool {
        sequence >= self.goal
    }

    /// Returns true if the node is absent or stuck. Backups wait longer, so that they don't blame a primary that waits.
    pub(super) const fn is_given_up(&self, now: u64, is_primary: bool) -> bool {
        now >= self.expected_until + if is_primary { 0 } else { FIRST_LINK }
    }
}
