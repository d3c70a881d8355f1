//! Requests of a node to its surroundings: to write, to send, to check and to wake it.

use jurat_engine::{Job, Released};
use jurat_member::{Effects, Event, Sealed};
use jurat_pbft::Epoch;

use super::{
    invariants::{Stepped, refused_to_start, stopped},
    plan::Crash,
    plant::Plant,
    process::{Ack, Done},
    schedule::{Happening, Inner},
    world::World,
};

impl World {
    pub(super) fn carry_out(&mut self, p: usize, mut effects: Effects, acks: Vec<Ack>) {
        let member = self.processes[p].member;
        let plant = self.setting.plan.plant.filter(|plant| plant.is_in(member));
        Plant::tamper_with_evidence(plant, &self.setting, &mut effects.evidence);
        let is_honest = self.setting.is_honest(member);
        if plant == Some(Plant::FormerCosigner) && effects.certified.is_some() {
            self.let_former_cosign(p);
        }
        if is_honest {
            self.observe(p, &effects);
        }
        self.note_view(p);
        let Effects { records, frames, sealed, check, executed, refused, certified, evidence, halt, .. } =
            effects;
        for proof in &evidence {
            let culprit = proof.culprit();
            self.seen.note("pieces of evidence");
            if proof.epoch() > Epoch(0) {
                self.seen.note("pieces of evidence of later epochs");
            }
            self.trace.note(self.now, || format!("member {member} has evidence against {culprit}"));
        }
        if is_honest {
            for (leaf, reason) in &refused {
                self.trace.note(self.now, || format!("member {member} refuses {leaf}: {reason}"));
            }
        }
        for (leaves, size) in &executed {
            self.trace
                .note(self.now, || format!("member {member} executes {} entries: {size}", leaves.len()));
        }
        if let Some(halt) = halt {
            self.trace.note(self.now, || format!("member {member} stops: {halt}"));
            if is_honest && let Err(violation) = stopped(&self.facts(), member, &halt) {
                let mut revival = std::mem::take(&mut self.revival);
                let verdict = revival.stopped(&self.facts(), member, violation);
                self.revival = revival;
                self.judge(verdict);
            }
            self.end(p, Crash::Kill);
            self.after(1_000, Happening::Start(p));
            return;
        }
        let (hasty, sealed): (Vec<_>, Vec<_>) =
            sealed.into_iter().partition(|sealed| Plant::is_hasty(plant, sealed));
        for sealed in hasty {
            if let Sealed::Send(to, frame) = sealed {
                self.send(p, to, &frame);
            }
        }
        if (!records.is_empty() || !sealed.is_empty() || !acks.is_empty())
            && let Some(running) = &mut self.processes[p].running
        {
            running.queue(Job::Write { records, sealed, acks });
        }
        self.begin_writing(p);
        for (to, frame) in frames {
            self.send(p, to, &frame);
        }
        self.dispatch_checks(p, check, !executed.is_empty());
        if certified.is_some() {
            self.hand_out_receipts(p);
        }
        self.wake_in_time(p);
    }

    fn observe(&mut self, p: usize, effects: &Effects) {
        self.ask(|invariants, world| {
            let process = &world.processes[p];
            let Some(core) = process.core() else { return Ok(()) };
            invariants.stepped(&world.facts(), &Stepped { member: process.member, core, effects })
        });
    }

    fn note_view(&mut self, p: usize) {
        let process = &mut self.processes[p];
        let Some(replica) = process.core().map(jurat_member::Core::replica) else { return };
        let (member, view) = (replica.id(), (replica.view(), replica.is_changing_view()));
        if process.view != view {
            process.view = view;
            let does = if view.1 { "calls for" } else { "begins" };
            self.trace.note(self.now, || format!("member {member} {does} view {}", view.0));
        }
    }

    fn wake_in_time(&mut self, p: usize) {
        let (now, life) = (self.now, self.processes[p].life);
        let Some(running) = &mut self.processes[p].running else { return };
        let due = running.deadline().min(running.checker.deadline().unwrap_or(u64::MAX)).max(now + 1);
        if running.wake_at.is_none_or(|at| due < at) {
            running.wake_at = Some(due);
            self.at(due, Happening::Node(p, life, Inner::Wake));
        }
    }

    pub(super) fn begin_writing(&mut self, p: usize) {
        let Some(running) = &mut self.processes[p].running else { return };
        if running.begin_writing() {
            let sync = self.setting.plan.sync.clone();
            let takes = self.processes[p].slow_sync.unwrap_or_else(|| self.dice.within(&sync));
            self.after(takes, Happening::Node(p, self.processes[p].life, Inner::JournalDone));
        }
    }

    pub(super) fn on_journal_done(&mut self, p: usize) {
        let Some(running) = &mut self.processes[p].running else { return };
        let Done::Released(released) = running.finish_writing() else { return self.disk_failed(p) };
        let life = self.processes[p].life;
        for released in released {
            match released {
                Released::Sealed(sealed, acks) => {
                    for sealed in sealed {
                        match sealed {
                            Sealed::Send(to, frame) => self.send(p, to, &frame),
                            Sealed::Back(event) => self.step(p, event, Vec::new()),
                        }
                    }
                    for ack in acks {
                        self.acknowledged(p, ack);
                    }
                }
                Released::Flush(plan) => {
                    if let Some(running) = &mut self.processes[p].running {
                        running.begin_flush(plan);
                        let at = self.soon(1..=50);
                        self.at(at, Happening::Node(p, life, Inner::FlushDone));
                    }
                }
            }
            if self.processes[p].life != life || self.processes[p].running.is_none() {
                return;
            }
        }
        self.begin_writing(p);
    }

    pub(super) fn on_flush_done(&mut self, p: usize) {
        let Some(running) = &mut self.processes[p].running else { return };
        let Some(sequence) = running.finish_flush() else { return self.disk_failed(p) };
        let life = self.processes[p].life;
        self.step(p, Event::Stored(sequence), Vec::new());
        if self.processes[p].life == life {
            self.shorten_journal(p);
        }
    }

    /// Replaces a journal that has grown enough. Nodes do this after a flush, or if there is nothing to flush.
    pub(super) fn shorten_journal(&mut self, p: usize) {
        let plant = self.setting.plan.plant.filter(|plant| plant.is_in(self.processes[p].member));
        let Some(running) = &mut self.processes[p].running else { return };
        if !running.is_storing() && running.journal_bytes() > self.setting.plan.rotate_bytes {
            let records = running.core.live_records();
            let records = if plant == Some(Plant::EmptyRotation) { Vec::new() } else { records };
            running.queue(Job::Rotate(records));
            self.begin_writing(p);
        }
    }

    /// Stops a node whose disk has failed, by itself or with its machine.
    pub(super) fn disk_failed(&mut self, p: usize) {
        let crash = self.processes[p].armed.unwrap_or(Crash::Kill);
        if self.processes[p].armed.is_none() {
            let member = self.processes[p].member;
            self.judge(Err(refused_to_start(member, "its disk works, and it can't write")));
        }
        let twice = matches!(crash, Crash::PowerCutAfter(steps, _) if steps % 3 == 0);
        self.end(p, crash);
        // The power may fail again while the node starts.
        if let Crash::PowerCutAfter(steps, survivors) = crash
            && twice
        {
            self.processes[p].arm(Crash::PowerCutAfter(steps / 3, survivors));
        }
    }
}
