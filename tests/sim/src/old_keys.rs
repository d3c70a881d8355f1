//! A council whose past is attacked with every retired key, and with the keys of f present members.
//!
//! All members serve honestly until the council has made its changes. Then the adversary starts a twin for each of its
//! keys, from a disk of an earlier epoch. The twins are ordinary nodes that continue that epoch with other entries. During the
//! siege, the [victims](Victim) reach only them. Afterwards the victims reach the honest members too, and must catch up.
//! [Readers](readers) get checkpoints that the adversary has signed.

mod adversary;
mod operators;
mod readers;
mod rules;

use std::{collections::BTreeMap, sync::Arc};

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_member::{Effects, Frame, Neighbour};
use jurat_pbft::{Epoch, ReplicaId};

use crate::{
    Outcome, Plan,
    dice::Dice,
    ticked::{self, Script, id},
};

/// Interval at which clients, operators and the adversary act, in milliseconds.
const BEAT: u64 = 500;

type World = ticked::World<OldKeys>;

/// The reason why an honest member lacks the end of an epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Victim {
    /// It was cut off in that epoch.
    Laggard,
    /// It is the last newcomer, and starts after its change has passed.
    Latecomer,
    LostDisk,
    /// Its disk is put back to that epoch.
    Rollback,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// The council makes its changes. The present epoch has lasted for this number of beats.
    Service(u64),
    /// The twins have run since this time.
    Siege(u64),
    Calm,
}

struct OldKeys {
    phase: Phase,
    /// The true history as of each epoch.
    histories: Vec<Arc<CouncilHistory>>,
    /// The true log, by leaf hashes as submitted.
    log: Vec<Digest>,
    /// The epoch that the twins continue.
    fork: Epoch,
    victims: BTreeMap<usize, Victim>,
    /// True once the disks of the fork are saved, and the laggards cut off.
    has_forked: bool,
    /// The last epoch whose beginning each victim was told of.
    told: BTreeMap<usize, Epoch>,
    /// The id under which the victims see each twin. A present member lends its link to a key that has none.
    faces: BTreeMap<usize, ReplicaId>,
    /// Number of entries that clients and the adversary have submitted.
    submitted: u64,
    /// The entry that a client submits once all is calm.
    last_entry: Option<Digest>,
}

pub(super) fn play(plan: Plan, trace: bool) -> Outcome {
    let setting = crate::world::setting(plan);
    let plan = &setting.plan;
    let mut dice = Dice::new(plan.seed, "old keys", 0);

    let mut councils = plan.councils();
    if plan.members == 1 {
        councils.drain(1..3);
    }
    let fork = if plan.seed / 6 % 3 < 2 { 0 } else { dice.below(councils.len() - 1) };
    let script = OldKeys {
        phase: Phase::Service(0),
        histories: vec![Arc::new(CouncilHistory::new(setting.genesis.clone()).expect("a council"))],
        log: Vec::new(),
        fork: Epoch(fork as u64),
        victims: draw_victims(plan, &councils[fork]),
        has_forked: false,
        told: BTreeMap::new(),
        faces: BTreeMap::new(),
        submitted: 0,
        last_entry: None,
    };

    let members = (0..plan.all_members()).map(|member| (member, (member < plan.members).then_some(0)));
    let twins = councils[fork].iter().filter(|member| plan.traitors.contains_key(member));
    let members: Vec<_> = members.chain(twins.map(|member| (*member, None))).collect();
    World::new(setting, &members, script, dice, trace).play()
}

/// Chooses one or two honest members of the last council. At least one other honest member keeps the whole log.
fn draw_victims(plan: &Plan, at_fork: &[usize]) -> BTreeMap<usize, Victim> {
    let mut honest = plan.councils().pop().unwrap_or_default();
    honest.retain(|member| !plan.traitors.contains_key(member));
    let latecomer =
        plan.changes.last().and_then(|wanted| wanted.change.joins()).filter(|it| honest.contains(it));
    let veteran = honest.iter().copied().rfind(|member| at_fork.contains(member) && at_fork.len() > 1);

    let mut victims = BTreeMap::new();
    match (plan.seed / 6 % 4, veteran) {
        (0 | 2, Some(veteran)) => victims.insert(veteran, Victim::Laggard),
        (1, Some(veteran)) if plan.seed.is_multiple_of(2) => victims.insert(veteran, Victim::Rollback),
        (1, _) => victims.insert(honest[0], Victim::LostDisk),
        _ => None,
    };
    // A member without its journal needs a quorum of the others.
    let is_alone = victims.values().any(|victim| *victim != Victim::Laggard);
    if let Some(latecomer) = latecomer.filter(|_| !is_alone) {
        victims.insert(latecomer, Victim::Latecomer);
    }
    if victims.is_empty() {
        victims.insert(honest[0], Victim::LostDisk);
    }
    victims
}

impl World {
    fn is_twin(&self, p: usize) -> bool {
        p >= self.setting.plan.all_members()
    }

    fn is_victim(&self, p: usize) -> bool {
        self.script.victims.contains_key(&p)
    }

    /// The true history, up to the present epoch.
    fn history(&self) -> Arc<CouncilHistory> {
        self.script.histories.last().expect("the first epoch").clone()
    }

    /// Returns the history up to the first epoch from which on the adversary has at most f keys.
    fn oldest_safe_history(&self) -> Arc<CouncilHistory> {
        let is_safe = |history: &&Arc<CouncilHistory>| {
            let faulty = history.council().members().filter(|member| !self.setting.is_honest(*member));
            faulty.count() <= history.council().max_faulty()
        };
        self.script
            .histories
            .iter()
            .rev()
            .take_while(is_safe)
            .last()
            .map_or_else(|| self.history(), Arc::clone)
    }

    /// Returns the honest members of the present council.
    fn honest_members(&self) -> Vec<usize> {
        let members = self.history().council().members().map(|member| usize::from(member.0));
        members.filter(|member| self.treason_of(*member).is_none()).collect()
    }
}

impl Script for World {
    fn act(&mut self) {
        if !self.now.is_multiple_of(BEAT) {
            return;
        }
        match self.script.phase {
            Phase::Service(beats) => self.serve(beats),
            Phase::Siege(since) => self.besiege(since),
            Phase::Calm => self.recover(),
        }
    }

    fn observe(&mut self, p: usize, effects: &Effects) {
        if !self.is_twin(p) {
            self.check_step(p, effects);
        }
    }

    fn remaining_work(&mut self) -> Option<String> {
        self.lacks()
    }

    fn neighbour(&self, p: usize, other: usize) -> Option<Neighbour> {
        let process = &self.processes[p];
        if self.is_twin(p) {
            return process.core().map(|_| Neighbour::Member);
        }
        process.neighbour(self.id_at(p, other))
    }

    fn can_reach(&self, a: usize, b: usize) -> bool {
        let is_besieged = |p: usize| self.is_twin(p) || self.is_victim(p);
        if self.is_twin(a) || self.is_twin(b) {
            return is_besieged(a) && is_besieged(b);
        }
        !matches!(self.script.phase, Phase::Siege(_)) || is_besieged(a) == is_besieged(b)
    }

    fn id_at(&self, p: usize, other: usize) -> ReplicaId {
        let member = self.processes[other].member;
        if !self.is_twin(p) {
            return self.script.faces.get(&other).copied().unwrap_or(member);
        }
        // A twin serves a victim that it doesn't know as its next newcomer.
        let seats = self.processes[p].core().map(|core| core.history().seats().count());
        seats.map_or(member, |seats| member.min(id(seats)))
    }

    fn transmit(&mut self, from: usize, to: usize, frame: &Frame) -> Option<Frame> {
        if self.is_twin(to) && !self.is_twin(from) {
            return self.pass_to_twin(from, to, frame);
        }
        // The others still take a laggard for connected, and so make changes that need it.
        let is_laggard = |p: usize| self.script.victims.get(&p) == Some(&Victim::Laggard);
        let is_cut = self.script.has_forked && matches!(self.script.phase, Phase::Service(_));
        (!is_cut || !(is_laggard(from) || is_laggard(to))).then(|| frame.clone())
    }
}
