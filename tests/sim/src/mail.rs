//! Delivery of frames between processes: from an outbox over a link to a node, which may not be able to read
//! them.

use std::{hash::Hash as _, ops::RangeInclusive};

use jurat_member::{Core, Event, Frame, Ledger as _, Neighbour, former_members};
use jurat_pbft::{Epoch, Recipient, ReplicaId};

use super::{
    bytes::Bytes,
    links::{Lane, LinkId},
    plan::{Crash, Plan, Treason},
    plant::Plant,
    schedule::Happening,
    treason::cosign,
    world::{TREASON_INTERVAL, World},
};

impl World {
    /// Sends a frame in the way that suits its sender's character.
    pub(super) fn send(&mut self, p: usize, to: Recipient, frame: &Frame) {
        let member = self.processes[p].member;
        let plant = self.setting.plan.plant.filter(|plant| plant.is_in(member));
        if Plant::swallows(plant, frame) {
            return;
        }
        let planted = self.second_root(plant, p, frame);
        let frame = planted.as_ref().unwrap_or(frame);
        if self.setting.is_honest(member) {
            self.ask(|invariants, world| invariants.sent(&world.facts(), member, frame));
        }
        self.overhear(member, frame);
        if matches!(frame, Frame::Batches(batches) if batches.iter().any(|batch| !batch.entries.is_empty())) {
            self.seen.note("batches copied with entries");
        }
        for traitor in self.traitors.iter_mut().flatten() {
            traitor.learn(frame);
        }
        let lane = Lane::of(frame);
        let to: Vec<ReplicaId> = match to {
            Recipient::All => {
                let meant = self.neighbours(p).into_iter().filter(|(_, kind)| frame.is_for(*kind));
                meant.map(|(id, _)| id).collect()
            }
            Recipient::One(to) => vec![to],
        };
        // Conspirators without a plot send what their nodes do.
        if self.conspiracy.is_some()
            && self.setting.plan.traitors.get(&usize::from(member.0)) == Some(&Treason::Conspiracy)
        {
            return self.conspire_about(p, &to, frame);
        }
        if let Some(traitor) = &mut self.traitors[p] {
            if let Some(core) = self.processes[p].running.as_ref().map(|running| &running.core) {
                (traitor.view, traitor.sequence) = (core.replica().view(), core.replica().executed());
                traitor.stamp = core.position().stamp.map(Into::into);
                traitor.council = core.replica().council().clone();
            }
            let mut twisted = Vec::new();
            let truth: Bytes = frame.encode().into();
            for to in to {
                let frames = traitor.twist(&self.setting, self.now, to, frame);
                if traitor.council.epoch() > Epoch(0) && *frames != [truth.clone()] {
                    self.seen.note("lies in later epochs");
                }
                if matches!(frame, Frame::Batches(_)) && *frames != [truth.clone()] {
                    self.seen.note("copies with a lie");
                }
                twisted.extend(frames.into_iter().map(|bytes| (to, bytes)));
            }
            for (to, bytes) in twisted {
                self.transmit(p, to, lane, &bytes);
            }
            return;
        }
        let bytes: Bytes = frame.encode().into();
        for to in to {
            self.transmit(p, to, lane, &bytes);
        }
    }

    fn second_root(&self, plant: Option<Plant>, p: usize, frame: &Frame) -> Option<Frame> {
        let (Some(Plant::SecondRoot), Frame::Signatures(signatures)) = (plant, frame) else { return None };
        if self.now.is_multiple_of(2) {
            return None;
        }
        let core = self.processes[p].core()?;
        let stamp = core.position().stamp?.into();
        let (size, root) = (core.ledger().head().0, jurat_crypto::Digest::of(b"another"));
        Some(Frame::Signatures(cosign(
            &self.setting,
            self.processes[p].member,
            size,
            root,
            stamp,
            signatures.time,
        )))
    }

    /// Returns the process of a member with which another process communicates.
    fn process_of(&self, from: usize, member: ReplicaId) -> usize {
        let turned = self.turned.contains(&(from, member));
        let mut processes = (0..self.processes.len()).filter(|p| self.processes[*p].member == member);
        let first = processes.next().expect("each member has a process");
        if turned { processes.next().unwrap_or(first) } else { first }
    }

    /// Returns true if two processes communicate: a twin has two processes, and both ends must know each other
    /// as neighbours.
    pub(super) fn is_route(&self, link: LinkId) -> bool {
        let LinkId(a, b) = link;
        let knows = |a: usize, b: usize| {
            let other = self.processes[b].member;
            self.process_of(a, other) == b && self.neighbours(a).iter().any(|(id, _)| *id == other)
        };
        knows(a, b) && knows(b, a)
    }

    /// Returns the neighbours known to a process: the members, those that left last, and a newcomer that is
    /// catching up before it joins.
    fn neighbours(&self, p: usize) -> Vec<(ReplicaId, Neighbour)> {
        let process = &self.processes[p];
        let Some(history) = process.known_history() else { return Vec::new() };
        let members = history.council().members().map(|id| (id, Neighbour::Member));
        let former = former_members(history).into_iter().map(|id| (id, Neighbour::Former));
        let learner = process.core().and_then(Core::learner).map(|learner| learner.id);
        let learner = learner.filter(|id| history.seat(*id).is_none()).map(|id| (id, Neighbour::Learner));
        members.chain(former).chain(learner).filter(|(id, _)| *id != process.member).collect()
    }

    /// Sends a frame of a conspirator's process unchanged, if the process is running, and as fast as the link
    /// allows.
    pub(super) fn say(&mut self, from: usize, to: ReplicaId, frame: &Frame) {
        if self.processes[from].running.is_some() {
            let fastest = *self.setting.plan.latency.start();
            self.transmit_within(from, to, Lane::of(frame), &frame.encode().into(), &(fastest..=fastest));
        }
    }

    fn transmit(&mut self, from: usize, to: ReplicaId, lane: Lane, bytes: &Bytes) {
        let latency = self.setting.plan.latency.clone();
        self.transmit_within(from, to, lane, bytes, &latency);
    }

    fn transmit_within(
        &mut self,
        from: usize,
        to: ReplicaId,
        lane: Lane,
        bytes: &Bytes,
        latency: &RangeInclusive<u64>,
    ) {
        let member = self.processes[from].member;
        let is_answer = self.setting.is_honest(member) && !self.setting.is_honest(to);
        let echoes = Plant::echoes(self.setting.plan.plant.filter(|_| is_answer));
        if is_answer {
            let sent = (bytes.len() * (1 + echoes)) as u64;
            self.ask(|invariants, world| invariants.answered(&world.facts(), member, to, sent));
        }
        let to = self.process_of(from, to);
        let link = LinkId::between(from, to);
        let Plan { loss, duplication, .. } = self.setting.plan;
        let Some((at, epoch)) = self.links.send(from, to, lane, bytes, self.now, (latency, loss)) else {
            return;
        };
        let twice = self.links.link(link).is_some_and(|link| link.dice.happens(duplication));
        for _ in 0..=usize::from(twice) + echoes {
            self.at(at, Happening::Frame { link, epoch, to, bytes: bytes.clone() });
        }
    }

    pub(super) fn on_frame(&mut self, link: LinkId, epoch: u64, to: usize, bytes: &Bytes) {
        if !self.links.knows(link, to) || self.links.link(link).is_none_or(|link| link.epoch != epoch) {
            return;
        }
        (self.now, to, jurat_crypto::Digest::of(bytes)).hash(&mut self.arrivals);
        if let Some(traitor) = &mut self.traitors[to] {
            traitor.hear(bytes);
        }
        let from = self.processes[link.other(to)].member;
        match bytes.decode() {
            Some(frame) => self.step(to, Event::Frame(from, frame), Vec::new()),
            // A link also breaks if it can't read a frame.
            None => self.break_link(link),
        }
    }

    pub(super) fn act(&mut self, p: usize) {
        if self.is_gone(p) {
            return self.end(p, Crash::Kill);
        }
        self.after(TREASON_INTERVAL, Happening::Treason(p));
        if self.processes[p].running.is_none() {
            return;
        }
        let Some(traitor) = &mut self.traitors[p] else { return };
        if traitor.treason == crate::plan::Treason::FalseTombstones {
            return self.offer_false_tombstones();
        }
        let frames = traitor.act(&self.setting);
        if traitor.council.epoch() > Epoch(0) && !frames.is_empty() {
            self.seen.note("lies in later epochs");
        }
        for bytes in frames {
            let members = self.setting.plan.all_members();
            let to = ReplicaId(u16::try_from(self.dice.below(members)).expect("few members"));
            if to != self.processes[p].member {
                self.transmit(p, to, Lane::Urgent, &bytes);
            }
        }
    }
}
