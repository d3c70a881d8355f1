//! The links of a ticked world. Two processes have one while both run, and each knows the other.

use std::{
    collections::{BTreeMap, VecDeque, btree_map::Entry},
    hash::Hash as _,
};

use jurat_member::{Event, Frame};
use jurat_pbft::Recipient;

use super::{Script, World};

/// The frames under way from one process to another, each with its time of arrival.
#[derive(Default)]
pub(super) struct Network(BTreeMap<(usize, usize), VecDeque<(u64, Frame)>>);

impl<S> World<S>
where
    Self: Script,
{
    fn is_route(&self, a: usize, b: usize) -> bool {
        self.processes[a].member != self.processes[b].member
            && self.can_reach(a, b)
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
                self.step(p, Event::Down(self.id_at(p, other)), Vec::new());
            }
        }
        for (p, other) in wanted.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
            if let Entry::Vacant(link) = self.network.0.entry((p, other)) {
                link.insert(VecDeque::new());
                self.step(p, Event::Up(self.id_at(p, other)), Vec::new());
            }
        }
    }

    pub(crate) fn send(&mut self, p: usize, to: Recipient, frame: &Frame) {
        for other in 0..self.processes.len() {
            let is_meant = match to {
                Recipient::One(id) => self.id_at(p, other) == id,
                Recipient::All => self.neighbour(p, other).is_some_and(|kind| frame.is_for(kind)),
            };
            if is_meant
                && self.network.0.contains_key(&(p, other))
                && let Some(frame) = self.transmit(p, other, frame)
                && let Some(queue) = self.network.0.get_mut(&(p, other))
            {
                queue.push_back((self.now + self.dice.within(&self.setting.plan.latency), frame));
            }
        }
    }

    pub(super) fn deliver(&mut self) {
        for (from, to) in self.network.0.keys().copied().collect::<Vec<_>>() {
            while let Some(queue) = self.network.0.get_mut(&(from, to))
                && let Some((_, frame)) = queue.pop_front_if(|(at, _)| *at <= self.now)
            {
                (self.now, to, frame.encode()).hash(&mut self.arrivals);
                self.step(to, Event::Frame(self.id_at(to, from), frame), Vec::new());
            }
        }
    }
}
