//! Plans in which members lose their disks.

use jurat_pbft::max_faulty;

use super::{Plan, Planned, Trouble};
use crate::dice::Dice;

impl Plan {
    /// Draws, in turn by seed: single losses; single losses while members change; a disaster; a rollback.
    pub(super) fn draw_losses(&mut self, dice: &mut Dice) {
        // Only a receipt promises that an entry outlasts a disk.
        self.submissions.iter_mut().for_each(|submission| submission.leaves = false);
        match self.seed % 4 {
            0 => (0..3).for_each(|_| self.draw_loss(dice, 1)),
            1 => {
                self.draw_changes(dice);
                self.draw_loss(dice, 1);
            }
            2 => self.draw_loss(dice, max_faulty(self.members) + 1),
            _ => return self.draw_rollback(dice),
        }

        for _ in 0..dice.within(&(0..=8)) {
            let trouble = self.draw_trouble(dice);
            self.troubles.push(Planned { at: dice.within(&(0..=self.calm_from)), trouble });
        }
    }

    fn draw_loss(&mut self, dice: &mut Dice, count: usize) {
        let leaves =
            |member: &usize| self.changes.iter().any(|wanted| wanted.change.leaves() == Some(*member));
        let mut members: Vec<usize> = (0..self.members).filter(|member| !leaves(member)).collect();
        while members.len() > count {
            members.remove(dice.below(members.len()));
        }
        let trouble = Trouble::Loss { members, down_for: dice.pick(&[1, 300, 2_000]) };
        self.troubles.push(Planned { at: dice.within(&(100..=self.calm_from / 2)), trouble });
    }

    /// Draws a rollback in fair weather: a member learns only of votes that have arrived.
    fn draw_rollback(&mut self, dice: &mut Dice) {
        self.loss = 0;
        self.consensus.max_in_flight = 1;
        let trouble = Trouble::Rollback { member: dice.below(self.members), after: self.calm_from / 3 };
        self.troubles.push(Planned { at: dice.within(&(100..=self.calm_from / 6)), trouble });
    }
}
