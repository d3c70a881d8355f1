//! The things that a seed does to the nodes and their copy.

use std::time::Duration;

use jurat_crypto::Digest;
use jurat_log::{Erasure, LeafIndex, TileCoord, Tombstone};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IteratorRandom as _};

use super::{
    World, erased_by,
    node::{Bug, Node},
};
use crate::publisher::destination::tile_at;

/// Maximum number of nodes that run at once.
const MAX_WRITERS: usize = 3;

impl World {
    /// Loses or damages a file, and may keep the nodes from writing it.
    fn damage(&mut self) {
        // Most files are partial tiles of earlier sizes, which nobody would miss.
        let size = self.read(|log| Ok(log.checkpoint.size())).unwrap_or_default();
        let is_needed = |tile: TileCoord| TileCoord::in_tree(tile.kind(), tile.index(), size) == Some(tile);
        let mut state = self.cloud.state();
        let names = state
            .files
            .keys()
            .filter(|name| !name.starts_with("probe-") && tile_at(name).is_none_or(is_needed));
        let Some(name) = names.choose(&mut self.rng).cloned() else { return };
        let mut content = state.files[&name].clone();
        let place = self.rng.random_range(0..content.len().max(1));
        match content.get_mut(place) {
            Some(byte) if self.rng.random() => *byte ^= 1,
            _ => content.truncate(place),
        }
        state.set(&name, self.rng.random_bool(0.5).then_some(content));
        if self.rng.random_bool(0.3) {
            state.read_only.insert(name.clone());
        }
        state.is_hurt = true;
        let line = format!("{name} is lost or damaged; read-only: {:?}", state.read_only);
        state.trace.push(line);
    }

    /// Takes the copy back to its snapshot.
    pub(super) fn roll_back(&mut self) {
        let mut state = self.cloud.state();
        state.replace_all(&self.snapshot);
        state.is_hurt = true;
        state.trace.push("the copy goes back".into());
    }

    /// Returns an acknowledged entry that a node has, most likely in its last bundle.
    fn some_entry(&mut self, node: usize) -> (LeafIndex, Vec<u8>) {
        let node = &self.nodes[node];
        let entries: Vec<_> = node.batches[..node.released].iter().flat_map(|batch| &batch.entries).collect();
        let count = entries.len().min(self.receipts.len());
        let first = if self.rng.random_bool(0.7) { count.saturating_sub(4) } else { 0 };
        // No erasure is itself redacted, and the first entry is none.
        let index = self.rng.random_range(first..count);
        let index = if erased_by(entries[index]).is_some() { 0 } else { index };
        (LeafIndex::new(index as u64).unwrap(), entries[index].clone())
    }

    pub(super) fn withhold(&mut self, node: usize, index: LeafIndex) {
        let mut list = self.nodes[node].withheld();
        list.0.insert(index, "order".into());
        self.ordered.insert(index.value());
        self.nodes[node].set_withheld(&list);
        self.note(format!("node {} withholds {index}", self.nodes[node].id));
    }

    /// Does one thing to a node or the copy.
    fn act(&mut self, node: usize) {
        let may_share = self.cloud.state().provider.has_conditions() || self.bug == Some(Bug::SharesAnyStore);
        let may_add = may_share && self.nodes.len() < MAX_WRITERS;
        let is_hurt = self.cloud.state().is_hurt;
        // Once the copy has forgotten a commit altogether, nothing can tell a stale clone from the rightful writer.
        let is_alone = matches!(&self.nodes[..], [node] if node.acknowledged() == self.receipts.len());
        match self.rng.random_range(0..40) {
            0..6 if may_add => {
                let id = usize::try_from(self.unique()).unwrap();
                self.nodes.push(self.nodes[node].cloned(id));
                self.note(format!("node {id} is a clone of node {}", self.nodes[node].id));
            }
            6..8 if may_add && !is_hurt => self.restore_node(),
            8..11 if !is_hurt => {
                // Without conditions, the lost node's requests are those of a second writer.
                if !may_share {
                    self.cloud.state().late.clear();
                }
                self.lose_disk(node);
            }
            11..13 => {
                let index = self.some_entry(node).0;
                self.withhold(node, index);
            }
            13 => {
                let mut list = self.nodes[node].withheld();
                let Some((index, _)) = list.0.pop_last() else { return };
                self.nodes[node].set_withheld(&list);
                let is_erased = self.nodes[node].batches.iter().flat_map(|batch| &batch.entries);
                if !is_erased.filter_map(|entry| erased_by(entry)).any(|erased| erased == index.value()) {
                    self.redacted.remove(&index.value());
                }
                self.released.insert(index.value());
                self.note(format!("node {} releases {index}", self.nodes[node].id));
            }
            14 => {
                let (index, entry) = self.some_entry(node);
                let proposal = Digest::of(&self.unique().to_be_bytes());
                self.note(format!("node {} erases {index}", self.nodes[node].id));
                self.decide(
                    node,
                    vec![Erasure { proposal, tombstone: Tombstone::of(index, &entry).unwrap() }.encode()],
                );
            }
            15..17 | 27 if is_alone => (0..self.rng.random_range(1..4)).for_each(|_| self.damage()),
            15..17 if !is_hurt => self.damage(),
            28 if is_alone => self.roll_back(),
            29 if !is_hurt => self.snapshot = self.cloud.state().files.clone(),
            30..32 => {
                self.note("all nodes lose power".into());
                self.cloud.state().cut_power();
                self.nodes.iter_mut().for_each(Node::crash);
            }
            // A client sends one entry to all nodes.
            17..19 => {
                let entry = self.new_entry();
                (0..self.nodes.len()).for_each(|node| self.decide(node, vec![entry.clone()]));
            }
            19..27 => {
                let trips = self.rng.random_range(1..8);
                self.cloud.state().crashes.insert(self.nodes[node].id, trips);
                self.note(format!("node {} will crash", self.nodes[node].id));
            }
            _ => {}
        }
    }

    /// Acts, gives the nodes entries, and runs them against each other.
    pub(super) fn step(&mut self) {
        if self.nodes.is_empty() || self.rng.random_bool(0.06) {
            self.settle();
        }
        let node = self.rng.random_range(0..self.nodes.len());
        self.act(node);
        let mut rng = StdRng::seed_from_u64(self.rng.random());
        for node in 0..self.nodes.len() {
            for _ in 0..[0, 1, 1, 1, 2, 3][rng.random_range(0..6)] {
                self.attest(node, [1, 1, 1, 2][rng.random_range(0..4)]);
            }
        }
        self.run(|_, _| rng.random_bool(0.8));
        self.check();
        if !self.nodes.is_empty() && self.counter.is_multiple_of(3) {
            self.back_up(node % self.nodes.len());
        }
        self.cloud.state().now += Duration::from_millis([0, 0, 300, 3_000, 20_000][rng.random_range(0..5)]);
    }
}
