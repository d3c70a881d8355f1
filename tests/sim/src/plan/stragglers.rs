//! Drawing of a member that falls far behind, and is lied to while it catches up. Chance hardly brings the two together.

use super::{Crash, Plan, Planned, Submission, Treason, Trouble};
use crate::dice::Dice;

/// The member that falls behind. Its id is odd, because equivocators lie to those members.
const STRAGGLER: usize = 3;
/// Number of batches that the straggler misses. A member copies batches with their entries if it lacks more than 32.
const MISSED: u64 = 80;
/// Time between two submissions, in milliseconds.
const INTERVAL: u64 = 150;

impl Plan {
    pub(super) fn draw_straggler(&mut self, dice: &mut Dice) {
        // Seven members keep a quorum without the straggler and the traitor.
        self.members = 7;
        self.skews.resize(self.members, 0);
        self.latency = 1..=30;
        self.consensus.max_batch_requests = 1;
        self.traitors = [(dice.pick(&[1, 2, 4, 5, 6]), Treason::Equivocation)].into();

        let submission = |entry| Submission { at: (1 + entry) * INTERVAL, entry, via: 0, leaves: true };
        self.submissions = (0..MISSED).map(submission).collect();

        let down_for = MISSED * INTERVAL;
        let trouble = Trouble::Crash { member: STRAGGLER, crash: Crash::Kill, down_for };
        self.troubles.push(Planned { at: INTERVAL, trouble });
        self.calm_from = down_for + 1_000;
    }
}
