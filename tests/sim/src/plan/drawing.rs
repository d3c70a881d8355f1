//! Drawing of a plan from a seed: the council, the quality of its network, and its faults.

use std::collections::{BTreeMap, btree_map::Entry};

use jurat_pbft::{Config, max_faulty};
use jurat_store::{Fault, Survivors};

use super::{Crash, Membership, Plan, Planned, Submission, Treason, Trouble, Wanted};
use crate::{Scenario, dice::Dice};

/// Maximum difference between two honest members' calendars, in milliseconds, half of it each way. This is well
/// within the tolerance of members.
const SKEW: u64 = 12_000;

impl Plan {
    /// Draws the plan of a seed.
    #[must_use]
    pub fn draw(seed: u64, scenario: Scenario) -> Self {
        let dice = &mut Dice::new(seed, scenario.name(), 0);
        let members = match scenario {
            Scenario::Large => 8 + dice.below(24),
            _ => dice.pick(&[4, 4, 4, 4, 5, 6, 7]),
        };
        // The cost of a batch grows with the square of the council's size.
        let work = (6_000 / (members * members)).clamp(4, 90) as u64;
        let calm_from = dice.within(&(2_000..=4_000)) + work * dice.within(&(20..=150));
        let timeout = dice.pick(&[300, 1_000, 1_000, 2_000]);
        let interval = dice.pick(&[2, 4, 8, 32]);
        let consensus = Config {
            checkpoint_interval: interval,
            window: interval * dice.pick(&[2, 4]),
            max_in_flight: dice.pick(&[1, 2, 8]),
            max_batch_requests: dice.pick(&[1, 3, 2048]),
            batch_delay: dice.pick(&[0, 5, 50]),
            view_change_timeout: timeout,
            max_view_change_timeout: timeout * 8,
            ..Config::default()
        };
        let rough = matches!(scenario, Scenario::Links | Scenario::Everything) || dice.happens(200);
        let mut plan = Self {
            seed,
            scenario,
            members,
            consensus,
            pool: None,
            latency: dice.pick(&[0..=1, 1..=3, 1..=30, 20..=120]),
            loss: if rough { dice.pick(&[0, 1, 20]) } else { 0 },
            duplication: if rough { dice.pick(&[0, 1, 50]) } else { 0 },
            sync: dice.pick(&[0..=1, 1..=4, 5..=40]),
            store_interval: dice.pick(&[200, 1_000, 3_000]),
            rotate_bytes: dice.pick(&[1, 100_000, 1_000_000]),
            skews: (0..members).map(|_| within_skew(dice)).collect(),
            traitors: BTreeMap::new(),
            plots: Vec::new(),
            submissions: Vec::new(),
            changes: Vec::new(),
            letters: Vec::new(),
            troubles: Vec::new(),
            calm_from,
            plant: None,
        };
        plan.draw_submissions(dice, work);
        if scenario == Scenario::Letters {
            plan.draw_letters(dice);
            return plan;
        }
        if matches!(scenario, Scenario::Censors | Scenario::Usurpers | Scenario::Liars) {
            plan.draw_fairness(dice);
            return plan;
        }
        if scenario == Scenario::Tricks {
            plan.draw_trick();
            return plan;
        }
        if plan.writers().is_some() {
            plan.draw_admission(dice);
            return plan;
        }
        if scenario == Scenario::Erasures {
            plan.draw_erasures(dice);
            return plan;
        }
        if scenario == Scenario::Stragglers {
            plan.draw_straggler(dice);
            return plan;
        }
        if scenario == Scenario::Growth {
            plan.draw_growth(dice);
            return plan;
        }
        if scenario == Scenario::OldKeys {
            plan.draw_old_keys(dice);
            return plan;
        }
        if scenario == Scenario::Rejoins {
            plan.draw_losses(dice);
            return plan;
        }
        if scenario.is_conspiracy() {
            plan.draw_conspiracy(dice);
            return plan;
        }
        let changes =
            scenario == Scenario::Membership || (scenario == Scenario::Everything && dice.happens(300));
        if changes {
            plan.draw_changes(dice);
        }
        if matches!(scenario, Scenario::Traitors | Scenario::Large | Scenario::Everything)
            || (changes && dice.happens(600))
        {
            plan.draw_traitors(dice);
        }
        plan.draw_troubles(dice);
        plan
    }

    pub(super) fn draw_changes(&mut self, dice: &mut Dice) {
        let mut present: Vec<usize> = (0..self.members).collect();
        let mut next = self.members;
        let mut at = 0;
        for _ in 0..dice.within(&(1..=4)) {
            at += dice.within(&(1..=self.calm_from / 3));
            let change = if present.len() == 4 || (present.len() < 7 && dice.happens(500)) {
                present.push(next);
                next += 1;
                self.skews.push(within_skew(dice));
                Membership::Joins(next - 1)
            } else {
                Membership::Leaves(present.remove(dice.below(present.len())))
            };
            self.changes.push(Wanted::new(at.min(self.calm_from), change));
        }
    }

    pub(super) fn draw_submissions(&mut self, dice: &mut Dice, work: u64) {
        let mut at = 50;
        for entry in 0..work {
            // Submissions come in bursts rather than evenly, so that batches differ in size.
            at += if dice.happens(600) { 0 } else { dice.within(&(0..=2 * self.calm_from / work)) };
            let at = at.min(self.calm_from);
            let (via, leaves) = (dice.below(self.members), dice.happens(300));
            self.submissions.push(Submission { at, entry, via, leaves });
            if dice.happens(150) {
                let via = dice.below(self.members);
                self.submissions.push(Submission { at, entry, via, leaves: false });
            }
        }
    }

    fn draw_traitors(&mut self, dice: &mut Dice) {
        for _ in 0..max_faulty(self.members) {
            // The first primaries are the most useful traitors. Others may join later.
            let member = if dice.happens(500) { dice.below(2) } else { dice.below(self.all_members()) };
            let treason = match dice.pick(&Treason::ALL) {
                Treason::Silence(_) => Treason::Silence(dice.within(&(0..=self.calm_from))),
                other => other,
            };
            if let Entry::Vacant(place) = self.traitors.entry(member) {
                place.insert(treason);
                if !self.survives_traitors() {
                    self.traitors.remove(&member);
                }
            }
        }
        for (member, treason) in self.traitors.clone() {
            let count = match treason {
                Treason::Twins => dice.within(&(0..=8)),
                Treason::Amnesia => dice.within(&(1..=4)),
                _ => 0,
            };
            for _ in 0..count {
                let trouble = match treason {
                    Treason::Twins => Trouble::Twist { member },
                    _ => Trouble::Crash { member, crash: Crash::Kill, down_for: dice.within(&(1..=2_000)) },
                };
                self.troubles.push(Planned { at: dice.within(&(100..=self.calm_from)), trouble });
            }
        }
    }

    fn draw_troubles(&mut self, dice: &mut Dice) {
        let count = match self.scenario {
            Scenario::Calm => 0,
            Scenario::Traitors => dice.within(&(0..=3)),
            Scenario::Large => dice.within(&(0..=6)),
            _ => dice.within(&(2..=14)),
        };
        for _ in 0..count {
            let at = dice.within(&(0..=self.calm_from));
            let trouble = self.draw_trouble(dice);
            self.troubles.push(Planned { at, trouble });
        }
        self.troubles.sort_by_key(|planned| planned.at);
    }

    pub(super) fn draw_trouble(&self, dice: &mut Dice) -> Trouble {
        let members = self.all_members();
        let (member, other) = (dice.below(members), dice.below(members - 1));
        let other = if other >= member { other + 1 } else { other };
        let lasts = dice.pick(&[10, 300, 2_000, 6_000, 12_000]);
        let lasts = dice.within(&(lasts / 2..=lasts));
        let kind = match self.scenario {
            Scenario::Links => dice.pick(&[0, 1, 2, 3, 4, 13, 13]),
            Scenario::Crashes => 5 + dice.below(3),
            Scenario::Disks => 7 + dice.below(4),
            Scenario::Clocks => dice.pick(&[6, 11, 11, 11, 12]),
            // A clock that is far off would stop a member that a small council needs for its quorum.
            Scenario::Membership | Scenario::Rejoins => {
                dice.pick(&[0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 13])
            }
            _ => dice.below(14),
        };
        match kind {
            0 => Trouble::Break { a: member, b: other },
            1 | 2 => {
                let group: Vec<usize> =
                    (0..members).filter(|_| dice.happens(if kind == 1 { 500 } else { 250 })).collect();
                Trouble::Partition { group, lasts, silent: dice.happens(500) }
            }
            3 | 4 => Trouble::OneWay { from: member, to: other, lasts },
            5..=8 => Trouble::Crash { member, crash: draw_crash(dice, kind), down_for: lasts },
            9 => Trouble::SlowDisk { member, sync: dice.pick(&[50, 400, 3_000]), lasts },
            10 => Trouble::Pause { member, lasts },
            11 => Trouble::Clock { member, by: within_skew(dice), lasts },
            13 => {
                let halves = dice.happens(300);
                let group =
                    if halves { (0..members).filter(|_| dice.happens(500)).collect() } else { vec![member] };
                Trouble::Flap { group, every: dice.pick(&[20, 150, 700, 1_500]), lasts }
            }
            _ => {
                // Only one clock is wrong at a time: more than f that agree would be believed.
                let member = usize::try_from(self.seed % self.members as u64).unwrap_or(0);
                let by = dice.pick(&[40_000, 3_600_000]);
                Trouble::Clock { member, by: if dice.happens(500) { by } else { -by }, lasts }
            }
        }
    }
}

fn within_skew(dice: &mut Dice) -> i64 {
    let most = dice.pick(&[0, 500, SKEW / 2]);
    let by = i64::try_from(dice.within(&(0..=most))).unwrap_or(0);
    if dice.happens(500) { by } else { -by }
}

fn draw_crash(dice: &mut Dice, kind: usize) -> Crash {
    let seed = dice.number();
    let survivors = dice.pick(&[
        Survivors::Nothing,
        Survivors::Everything,
        Survivors::Prefix { seed },
        Survivors::Scattered { seed },
    ]);
    let steps = dice.pick(&[3, 20, 200]);
    let steps = dice.within(&(0..=steps));
    match kind {
        5 => dice.pick(&[Crash::Stop, Crash::Kill]),
        6 => Crash::PowerCut(survivors),
        7 => Crash::PowerCutAfter(steps, survivors),
        _ => Crash::DiskFault(steps, dice.pick(&[Fault::NoEffect, Fault::Unreported, Fault::DiskFull])),
    }
}
