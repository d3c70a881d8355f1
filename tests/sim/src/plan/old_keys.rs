//! Drawing of a council whose past is attacked. Successive seeds take the kinds of past in turn.

use jurat_pbft::max_faulty;

use super::{Membership, Plan, Treason, Wanted};
use crate::dice::Dice;

/// Time within which the council must have made its changes, in milliseconds. The calm begins earlier if it is faster.
const LATEST_CALM: u64 = 120_000;

impl Plan {
    pub(super) fn draw_old_keys(&mut self, dice: &mut Dice) {
        let replaces = |leaves, joins| Membership::Replaces { leaves, joins };
        let joins = |members: std::ops::Range<usize>| members.map(Membership::Joins);
        let changes: Vec<Membership>;
        (self.members, changes) = match self.seed % 6 {
            0 => (4, vec![replaces(dice.below(4), 4)]),
            1 => (
                4,
                vec![replaces(0, 4), replaces(1, 5), Membership::Joins(6)]
                    .into_iter()
                    .take(2 + dice.below(2))
                    .collect(),
            ),
            // The first three newcomers are invited together.
            2 => (1, joins(1..4).chain([replaces(0, 4)]).chain(joins(5..5 + dice.below(2))).collect()),
            3 => (4, joins(4..dice.pick(&[7, 7, 10])).collect()),
            _ => (self.members, self.draw_turnover(dice)),
        };
        self.changes = changes.into_iter().map(|change| Wanted::new(0, change)).collect();

        self.skews = vec![0; self.all_members()];
        self.consensus.view_change_timeout = 1_000;
        self.consensus.max_view_change_timeout = 8_000;
        self.submissions.clear();
        self.calm_from = LATEST_CALM;

        // The oldest members have keys of the most epochs, and a founder's successor has the founder's key.
        let mut present = self.councils().pop().unwrap_or_default();
        let retired: Vec<usize> =
            (0..self.all_members()).filter(|member| !present.contains(member)).collect();
        if self.members == 1 {
            present.sort_by_key(|member| *member != 4);
        } else if dice.happens(200) {
            present.rotate_left(1);
        }
        let turned = &present[..max_faulty(present.len())];
        self.traitors = retired.iter().chain(turned).map(|member| (*member, Treason::Twins)).collect();
    }

    fn draw_turnover(&self, dice: &mut Dice) -> Vec<Membership> {
        let mut present: Vec<usize> = (0..self.members).collect();
        let mut changes = Vec::new();
        for _ in 0..dice.within(&(1..=4)) {
            let joins =
                self.members + changes.iter().filter_map(|change: &Membership| change.joins()).count();
            let leaves = present[dice.below(present.len())];
            let change = match dice.below(4) {
                0 if present.len() > 4 => Membership::Leaves(leaves),
                1 => Membership::Joins(joins),
                _ => Membership::Replaces { leaves, joins },
            };
            present.retain(|member| Some(*member) != change.leaves());
            present.extend(change.joins());
            changes.push(change);
        }
        changes
    }
}
