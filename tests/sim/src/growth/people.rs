//! The operators and the clients of a growing log.

use std::collections::BTreeMap;

use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, CouncilHistory, MembershipChange};
use jurat_crypto::Digest;
use jurat_log::UnixMillis;
use jurat_member::{Event, MembershipState, check_entries};
use jurat_pbft::Epoch;

use super::{LATECOMER, World, whole_copy};
use crate::{
    Plan, Plant,
    dice::Dice,
    invariants::forgery,
    plan::{Crash, Treason},
    plant::Zeros,
    process::{Ack, EPOCH},
    ticked::{TICK, id},
};

/// Interval at which operators submit a change again, in milliseconds.
const REPEAT: u64 = 500;
/// Time between calling an invitation off and signing the next, in milliseconds.
const REFLECTION: u64 = 2_000;

pub(super) struct People {
    /// Time at which the founder signs its present invitation, in milliseconds from the start.
    invites_at: u64,
    /// Time at which the founder calls its first invitation off, if it does.
    calls_off_at: Option<u64>,
    pub(super) called_off: Option<UnixMillis>,
    /// The invitation that somebody keeps submitting after it was called off.
    void: Option<CouncilChange>,
    /// Size of the founder's certified log when it first took an invitation.
    pub(super) size_at_invitation: Option<u64>,
    submitted: Vec<Digest>,
    /// The entries that honest members have accepted, by their place in `submitted`.
    pub(super) promised: BTreeMap<Ack, Digest>,
    /// The entry that a client submits once the founder is gone.
    pub(super) last_entry: Option<Digest>,
}

impl People {
    pub(super) fn new(plan: &Plan, dice: &mut Dice) -> Self {
        let invites_at = plan.changes[0].at;
        let regrets = plan.traitors.is_empty() && !plan.seed.is_multiple_of(2);
        Self {
            invites_at,
            calls_off_at: regrets.then(|| invites_at + dice.within(&(REPEAT..=3 * REPEAT))),
            called_off: None,
            void: None,
            size_at_invitation: None,
            submitted: Vec::new(),
            promised: BTreeMap::new(),
            last_entry: None,
        }
    }
}

/// The attestations that a hostile founder forges. With two, their signatures are verified as a batch.
pub(super) fn forgeries() -> Vec<EntryBytes> {
    vec![forgery("one"), forgery("another")]
}

impl World {
    pub(super) fn let_people_act(&mut self) {
        let is_due = |at: u64| (self.now - TICK..self.now).contains(&at);
        let entries: Vec<_> =
            self.setting.plan.submissions.iter().filter(|it| is_due(it.at)).map(|it| it.entry).collect();
        for entry in entries {
            self.submit(entry);
        }
        if self.now == TICK && self.treason_of(0) == Some(Treason::Garbage) {
            let forged = check_entries(
                forgeries(),
                self.setting.genesis.network(),
                Zeros,
                &mut jurat_crypto::KeyCache::new(),
            );
            self.step(0, Event::Submitted(forged.into_iter().flatten().collect()), Vec::new());
        }
        if self.script.people.calls_off_at.take_if(|at| *at <= self.now).is_some() {
            self.call_off();
        }
        if self.now.is_multiple_of(REPEAT) {
            self.invite();
            self.add_latecomer();
            self.retire_founder();
        }
    }

    /// Returns the processes that take entries, and don't keep them to themselves.
    fn open_processes(&self) -> Vec<usize> {
        let is_open = |p: &usize| {
            !matches!(self.treason_of(*p), Some(Treason::Silence(_)))
                && self.processes[*p].core().is_some_and(|core| core.view().accepts_entries)
        };
        (0..self.processes.len()).filter(is_open).collect()
    }

    /// Submits an entry to any process that is open. So each log of a founder with twins gets other entries.
    fn submit(&mut self, number: u64) -> Option<Digest> {
        let open = self.open_processes();
        let p = *open.get(self.dice.below(open.len().max(1)))?;
        let entry = self.entry(number);
        self.script.people.submitted.push(entry.leaf_hash());
        self.offer(p, &entry, vec![self.script.people.submitted.len() - 1]);
        Some(entry.leaf_hash())
    }

    pub(super) fn note_accepted(&mut self, p: usize, acks: &[Ack]) {
        if self.treason_of(p).is_none() {
            self.script
                .people
                .promised
                .extend(acks.iter().map(|ack| (*ack, self.script.people.submitted[*ack])));
        }
    }

    fn invitation(&self) -> CouncilChange {
        let newcomers = [1, 2, 3].map(|member| self.setting.newcomer(member, Epoch(0)));
        let change =
            CouncilChange::invitation(Epoch(0), UnixMillis(EPOCH + self.script.people.invites_at), newcomers);
        self.setting.signed(change, &CouncilHistory::new(self.setting.genesis.clone()).expect("a council"))
    }

    fn invite(&mut self) {
        let is_alone = |p: &usize| {
            self.processes[*p].core().is_some_and(|core| {
                core.membership() == MembershipState::Member && core.history().growth().is_none()
            })
        };
        for p in (0..self.processes.len()).filter(is_alone).collect::<Vec<_>>() {
            let present = (self.now >= self.script.people.invites_at).then(|| self.invitation());
            if present.is_some() && self.script.people.size_at_invitation.is_none() {
                self.script.people.size_at_invitation =
                    self.processes[p].core().map(|core| core.view().certified.value());
            }
            for change in self.script.people.void.clone().into_iter().chain(present) {
                self.offer(p, &change.to_entry().expect("a short change"), Vec::new());
            }

            // A hostile founder waits for nobody.
            if self.treason_of(p).is_some() || self.setting.plan.plant == Some(Plant::ImpatientFounder) {
                for member in 1..LATECOMER {
                    self.step(p, Event::Frame(id(member), whole_copy()), Vec::new());
                }
            }
        }
    }

    /// Calls the invitation off if the founder is seen to be still alone, as the command does.
    fn call_off(&mut self) {
        let (invitation, time) = (self.invitation(), UnixMillis(EPOCH + self.now));
        let Some(running) = &mut self.processes[0].running else { return };
        let is_waiting =
            !running.core.learners().is_empty() && running.core.replica().waiting_requests() == 0;
        if running.core.history().growth().is_some() || !is_waiting {
            return;
        }
        running.core.call_off(time);
        self.trace.note(self.now, || "the founder calls its invitation off".into());
        self.seen.note("invitations called off");
        self.script.people.called_off = Some(time);
        self.script.people.void = Some(invitation);
        self.script.people.invites_at = self.now + REFLECTION;
    }

    /// Lets a further node join a council that has taken over. It gets the history of an honest member.
    fn add_latecomer(&mut self) {
        let Some(p) = self.certifier().filter(|_| self.now >= self.setting.plan.calm_from / 2) else {
            return;
        };
        let Some(history) = self.processes[p].core().map(|core| core.history().clone()) else { return };
        if history.epoch() != Epoch(1) || !self.is_story_shared() {
            return;
        }
        if self.processes[LATECOMER].given.replace(history.clone()).is_none() {
            self.starts[LATECOMER] = Some(self.now);
        }
        let change =
            CouncilChange::new(Epoch(1), MembershipChange::Add(self.setting.newcomer(LATECOMER, Epoch(1))));
        let entry = self.setting.signed(change, &history).to_entry().expect("a short change");
        // The founder hears of it first, so that it can be the first to offer the latecomer a past.
        for p in self.open_processes() {
            self.offer(p, &entry, Vec::new());
        }
    }

    /// Stops an honest founder for good once all is calm, and submits one more entry.
    fn retire_founder(&mut self) {
        let can_spare_it = self.setting.plan.traitors.is_empty() && self.now > self.setting.plan.calm_from;
        if can_spare_it && self.script.people.last_entry.is_none() && self.lacks_progress().is_none() {
            self.trace.note(self.now, || "the founder stops for good".into());
            self.processes[0].end(Crash::Kill);
            self.script.people.last_entry = self.submit(self.setting.plan.submissions.len() as u64 + 1_000);
        }
    }
}
