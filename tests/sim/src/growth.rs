//! A solo log that grows into a council.
//!
//! It needs the [ticked](crate::ticked) world, because a log of one may execute what a crash then undoes. The traitors are:
//!
//! - [`Treason::Twins`]: a founder that keeps three logs, and shows each newcomer any of them;
//! - [`Treason::Garbage`]: a founder that logs forged attestations;
//! - [`Treason::Silence`]: a newcomer that reports a whole copy, and says nothing else.

mod people;
mod rules;

use jurat_member::{Copied, Effects, Frame, Neighbour, Record};
use jurat_pbft::{ReplicaId, Sequence};

use self::{people::People, rules::Rules};
use crate::{
    Outcome, Plan,
    dice::Dice,
    plan::Treason,
    process::Ack,
    ticked::{self, Script},
};

/// Number of logs that a founder with twins keeps.
const STORIES: usize = 3;
/// The member that joins the council afterwards.
const LATECOMER: usize = 4;

type World = ticked::World<Growth>;

struct Growth {
    /// For each process, the log that it keeps, or that twins show to it.
    stories: Vec<usize>,
    people: People,
    rules: Rules,
}

pub(super) fn play(plan: Plan, trace: bool) -> Outcome {
    let setting = crate::world::setting(plan);
    let plan = &setting.plan;
    let mut dice = Dice::new(plan.seed, "growth", 0);
    let mut places: Vec<(usize, usize)> = (0..=LATECOMER).map(|member| (member, 0)).collect();
    if plan.traitors.get(&0) == Some(&Treason::Twins) {
        // Even with one story for its three newcomers, the founder shows the latecomer another.
        let shown = if plan.seed.is_multiple_of(2) {
            [0, 0, 0]
        } else {
            dice.pick(&[[0, 1, 2], [0, 1, 0], [1, 0, 0]])
        };
        for (place, story) in places[1..].iter_mut().zip(shown.into_iter().chain([1])) {
            place.1 = story;
        }
    }
    for (twin, _) in plan.traitors.iter().filter(|(_, treason)| **treason == Treason::Twins) {
        places[*twin].1 = 0;
        places.extend((1..STORIES).map(|story| (*twin, story)));
    }

    let start = |(member, _): &(usize, usize)| match plan.changes.get(member.wrapping_sub(1)) {
        _ if *member == LATECOMER => None,
        Some(wanted) => Some(wanted.at + wanted.starts_after),
        None => Some(0),
    };
    let members: Vec<_> = places.iter().map(|place| (place.0, start(place))).collect();
    let script = Growth {
        stories: places.iter().map(|(_, story)| *story).collect(),
        people: People::new(plan, &mut dice),
        rules: Rules::default(),
    };
    World::new(setting, &members, script, dice, trace).play()
}

/// Returns the report of a newcomer that has everything.
fn whole_copy() -> Frame {
    Frame::Copied(Copied { sequence: Sequence(u64::MAX), dated: u64::MAX })
}

impl Script for World {
    fn act(&mut self) {
        self.let_people_act();
    }

    fn observe(&mut self, p: usize, effects: &Effects) {
        if self.treason_of(p).is_none() {
            self.check_step(p, effects);
        }
    }

    fn remaining_work(&mut self) -> Option<String> {
        self.lacks()
    }

    fn neighbour(&self, p: usize, other: usize) -> Option<Neighbour> {
        let (process, id) = (&self.processes[p], self.processes[other].member);
        let history = process.known_history()?;
        if history.council().contains(id) {
            return Some(Neighbour::Member);
        }
        // A twin serves whoever is shown its story.
        let is_learner = self.treason_of(p) == Some(Treason::Twins) && process.member.0 == 0
            || process.core()?.learners().iter().any(|learner| learner.id == id);
        is_learner.then_some(Neighbour::Learner)
    }

    fn can_reach(&self, a: usize, b: usize) -> bool {
        let has_twin = [a, b].into_iter().any(|p| self.treason_of(p) == Some(Treason::Twins));
        !has_twin || self.script.stories[a] == self.script.stories[b]
    }

    fn id_at(&self, _: usize, other: usize) -> ReplicaId {
        self.processes[other].member
    }

    fn transmit(&mut self, from: usize, _: usize, frame: &Frame) -> Option<Frame> {
        let is_liar = matches!(self.treason_of(from), Some(Treason::Silence(_)));
        Some(if is_liar { whole_copy() } else { frame.clone() })
    }

    fn kill_risk(&self, p: usize, effects: &Effects) -> Option<u64> {
        let is_at_risk = self.now < self.setting.plan.calm_from && self.treason_of(p).is_none();
        is_at_risk.then(|| risk_after(effects))
    }

    fn on_start(&mut self, p: usize) {
        // A node gets this from a file beside its data.
        if let (Some(running), Some(time)) = (&mut self.processes[p].running, self.script.people.called_off) {
            running.core.call_off(time);
        }
    }

    fn on_kill(&mut self) {
        self.seen.note("kills while a solo log grew");
    }

    fn on_accepted(&mut self, p: usize, acks: &[Ack]) {
        self.note_accepted(p, acks);
    }
}

/// Returns the chance that a process is killed after a step, in thousandths. It is high where the growth turns.
fn risk_after(effects: &Effects) -> u64 {
    let ends_epoch =
        |record: &Record| matches!(record, Record::Consensus(jurat_pbft::Record::Checkpoint(_, Some(_))));
    if effects.council.is_some() || effects.records.iter().any(ends_epoch) {
        300
    } else if effects.learner_changed {
        100
    } else if effects.certified.is_some() || !effects.executed.is_empty() {
        15
    } else {
        1
    }
}
