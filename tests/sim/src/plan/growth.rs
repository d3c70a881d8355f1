//! Drawing of a solo log that grows. Successive seeds take the traitors in turn.

use super::{Membership, Plan, Submission, Treason, Wanted};
use crate::dice::Dice;

/// Number of entries that clients submit.
const ENTRIES: u64 = 40;

impl Plan {
    pub(super) fn draw_growth(&mut self, dice: &mut Dice) {
        self.members = 1;
        self.skews = vec![0; 5];
        self.consensus.view_change_timeout = 1_000;
        self.consensus.max_view_change_timeout = 8_000;
        self.calm_from = 8_000;

        // Members 1 to 3 are invited together, and member 4 joins their council.
        let at = dice.within(&(1_000..=3_000));
        let wanted = |member| Wanted {
            starts_after: dice.pick(&[0, 0, 500, 3_000]),
            ..Wanted::new(at, Membership::Joins(member))
        };
        self.changes = (1..=4).map(wanted).collect();

        let interval = self.calm_from / ENTRIES;
        let submission = |entry| Submission { at: (1 + entry) * interval, entry, via: 0, leaves: true };
        self.submissions = (0..ENTRIES).map(submission).collect();

        self.traitors = match self.seed % 6 {
            0 | 1 => [].into(),
            2 | 3 => [(0, Treason::Twins)].into(),
            4 => [(0, Treason::Garbage)].into(),
            _ => [(1 + dice.below(3), Treason::Silence(0))].into(),
        };
    }
}
