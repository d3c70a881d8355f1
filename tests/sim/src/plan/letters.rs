//! Drawing of letters, and of faults that delay them for hours and days.

use std::collections::BTreeMap;

use super::{Crash, Plan, Planned, Treason, Trouble};
use crate::dice::Dice;

const SECOND: u64 = 1_000;
pub(crate) const HOUR: u64 = 3_600 * SECOND;
pub(crate) const DAY: u64 = 24 * HOUR;

/// A letter from one member to another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PlannedLetter {
    /// Time of writing, in milliseconds from the start. A member that is down then writes nothing.
    pub(crate) at: u64,
    /// The letter's number. Those of one member ascend.
    pub(crate) number: u64,
    pub(crate) from: usize,
    pub(crate) to: usize,
    /// Size of the content, in bytes.
    pub(crate) length: usize,
}

impl Plan {
    /// Redraws the parts of the plan that differ for letters: days instead of seconds, and no consensus.
    pub(super) fn draw_letters(&mut self, dice: &mut Dice) {
        self.submissions.clear();
        self.calm_from = dice.pick(&[12 * HOUR, 3 * DAY, 10 * DAY, 12 * DAY]);
        self.latency = dice.pick(&[1..=3, 20..=200]);
        (self.loss, self.duplication) = dice.pick(&[(0, 0), (0, 0), (20, 50)]);
        let is_wrong = dice.happens(400);
        let skew = |dice: &mut Dice| if is_wrong { off_by(dice, HOUR) } else { off_by(dice, SECOND) };
        self.skews = (0..self.members).map(|_| skew(dice)).collect();
        if dice.happens(600) {
            let treasons = [Treason::Withholding, Treason::Reordering, Treason::FalseFiling];
            self.traitors = BTreeMap::from([(dice.below(self.members), dice.pick(&treasons))]);
        }
        let honest: Vec<usize> = (0..self.members).filter(|m| !self.traitors.contains_key(m)).collect();
        let mut at = 10 * SECOND;
        for number in 0..dice.within(&(5..=40)) {
            // Members often write several letters at once.
            at += if dice.happens(500) {
                dice.within(&(0..=SECOND))
            } else {
                dice.within(&(0..=self.calm_from / 10))
            };
            let from = dice.below(honest.len());
            let to = (from + 1 + dice.below(honest.len() - 1)) % honest.len();
            let length = dice.pick(&[8, 8, 100, 3_000, 120_000]);
            let at = at.min(self.calm_from);
            self.letters.push(PlannedLetter { at, number, from: honest[from], to: honest[to], length });
        }
        for _ in 0..dice.within(&(1..=10)) {
            let (mut at, mut member) = (dice.within(&(0..=self.calm_from)), dice.below(self.members));
            let trouble = if is_wrong && dice.happens(300) {
                Trouble::Clock { member, by: off_by(dice, HOUR), lasts: dice.within(&(HOUR..=DAY)) }
            } else {
                let down_for = dice.pick(&[SECOND, HOUR, DAY, 6 * DAY, 9 * DAY]);
                let crash = if dice.happens(400) {
                    // The fault strikes while a letter is being stored, if that arrives at once.
                    let letter = dice.pick(&self.letters);
                    (at, member) = (letter.at.saturating_sub(1), letter.to);
                    Crash::PowerCutAfter(dice.within(&(0..=2)), jurat_store::Survivors::Nothing)
                } else {
                    Crash::Kill
                };
                Trouble::Crash { member, crash, down_for: dice.within(&(down_for / 2..=down_for)) }
            };
            self.troubles.push(Planned { at, trouble });
        }
        self.troubles.sort_by_key(|planned| planned.at);
    }

    /// Keeps a member down for longer than a letter waits, which is rare in drawn plans.
    #[must_use]
    pub fn with_long_absence(mut self) -> Self {
        let trouble = Trouble::Crash { member: 0, crash: Crash::Kill, down_for: 33 * DAY };
        self.calm_from = 34 * DAY;
        self.troubles.insert(0, Planned { at: SECOND, trouble });
        self
    }
}

/// Draws a clock error of up to this many milliseconds.
fn off_by(dice: &mut Dice, most: u64) -> i64 {
    let by = i64::try_from(dice.within(&(0..=most))).unwrap_or(0);
    if dice.happens(500) { by } else { -by }
}
