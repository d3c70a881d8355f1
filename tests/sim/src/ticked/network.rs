//! The links of a growing log. Two processes have one while both run, and each knows the other.

use std::{
    collections::{BTreeMap, VecDeque, btree_map::Entry},
    hash::Hash as _,
};

use jurat_codec as codec;
use jurat_member::{
    Event, Frame, Neighbour,
    internal::{Copied, Extension as _},
};
use jurat_pbft::{Recipient, Sequence};

use super::World;
use crate::plan::Treason;

/// The frames under way from one process to another, each with its time of arrival.
#[derive(Default)]
pub(super) struct Network(BTreeMap<(usize, usize), VecDeque<(u64, Frame)>>);

/// Returns the report of a newcomer that has everything.
pub(super) fn whole_copy() -> Frame {
    Frame::Bulletins(Copied { sequence: Sequence(u64::MAX), dated: u64::MAX }.wrap())
}

impl World {
    /// Returns the relation of one process to another, as the first one knows it.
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

    fn is_route(&self, a: usize, b: usize) -> bool {
        let has_twin = [a, b].into_iter().any(|p| self.treason_of(p) == Some(Treason::Twins));
        self.processes[a].member != self.processes[b].member
            && (!has_twin || self.stories[a] == self.stories[b])
            && self.neighbour(a, b).is_some()
            && self.neighbour(b, a).is_some()
    }

    /// Opens and closes links.
    pub(super) fn connect(&mut self) {
        let count = self.processes.len();
        let pairs: Vec<_> = (0..count).flat_map(|a| (a + 1..count).map(move |b| (a, b))).collect();
        let (wanted, unwanted): (Vec<_>, Vec<_>) =
            pairs.into_iter().partition(|(a, b)| self.is_route(*a, *b));
        for (p, other) in unwanted.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
            if self.network.0.remove(&(p, other)).is_some() {
                self.step(p, Event::Down(self.processes[other].member), Vec::new());
            }
        }
        for (p, other) in wanted.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
            if let Entry::Vacant(link) = self.network.0.entry((p, other)) {
                link.insert(VecDeque::new());
                self.step(p, Event::Up(self.processes[other].member), Vec::new());
            }
        }
    }

    pub(super) fn send(&mut self, p: usize, to: Recipient, frame: &Frame) {
        let is_liar = matches!(self.treason_of(p), Some(Treason::Silence(_)));
        let frame = if is_liar { &whole_copy() } else { frame };
        for other in 0..self.processes.len() {
            let is_meant = match to {
                Recipient::One(id) => self.processes[other].member == id,
                Recipient::All => self.neighbour(p, other).is_some_and(|kind| frame.is_for(kind)),
            };
            if is_meant && let Some(queue) = self.network.0.get_mut(&(p, other)) {
                queue.push_back((self.now + self.dice.within(&self.setting.plan.latency), frame.clone()));
            }
        }
    }

    pub(super) fn deliver(&mut self) {
        for (from, to) in self.network.0.keys().copied().collect::<Vec<_>>() {
            while let Some(queue) = self.network.0.get_mut(&(from, to))
                && let Some((_, frame)) = queue.pop_front_if(|(at, _)| *at <= self.now)
            {
                (self.now, to, codec::encode(&frame)).hash(&mut self.arrivals);
                self.step(to, Event::Frame(self.processes[from].member, frame), Vec::new());
            }
        }
    }
}
