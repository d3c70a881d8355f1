//! Generated attacks on the writers of a synchronous copy: clones, crashes, a faulty network, damage and redactions.
//!
//! The invariants are:
//!
//! - No index gets receipts for two entries, or with two dates.
//! - At any moment, the copy restores every acknowledged entry with its date. Damage and a late write without a condition
//!   suspend this, until the node has had time to scrub. It must then hold again, unless the node reports a problem.
//! - A withheld or erased entry leaves the copy, and a node that scrubs takes it out again after any late write.
//! - Once the faults end, the log takes entries.
//!
//! `JURAT_COPY_SEEDS=7..8` plays other seeds.

#![expect(clippy::print_stderr, reason = "a failure prints its steps")]

mod node;
mod restore;
mod situations;
mod store;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    thread,
    time::Duration,
};

use jurat_crypto::Digest;
use jurat_log::{
    Entry, LeafIndex, PrivateCommitment, TileCoord,
    internal::{Erasure, Tombstone},
    leaf_hash,
};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IteratorRandom as _};

use self::{
    node::{Batch, Bug, Identity, Node},
    restore::restore,
    store::{Cloud, Provider},
};
use super::{
    CHECKPOINT,
    place::{PublishError, tile_at},
    redactions::{LIST, rows_in},
};

/// Number of operations for one seed.
const STEPS: usize = 24;
/// Maximum number of nodes that run at once.
const MAX_WRITERS: usize = 3;
/// Maximum number of the scrubber's steps until a copy must be sound. Looking for a bundle at every width takes most.
const MAX_SCRUB_STEPS: usize = 600;

/// Returns the index of the entry that an entry erases.
fn erased_by(entry: &[u8]) -> Option<u64> {
    Some(Erasure::decode(entry)?.tombstone.index.value())
}

struct World {
    cloud: Cloud,
    rng: StdRng,
    bug: Option<Bug>,
    /// The nodes that have not stopped.
    nodes: Vec<Node>,
    /// The batches up to each checkpoint that was ever signed, by its root and time. A restore continues one of them.
    branches: BTreeMap<String, Vec<Arc<Batch>>>,
    /// The leaf hash and the time that the receipt for each index has.
    receipts: Vec<(Digest, u64)>,
    /// The entries that must stay out of the copy, and those that an operator has ever released.
    redacted: BTreeSet<u64>,
    released: BTreeSet<u64>,
    /// A source of unique numbers, for nodes, entries and times.
    counter: u64,
    /// A node that never runs, from which restored ones are made.
    blank: Node,
}

impl World {
    /// Starts a log with some batches of `width` entries, and its copy.
    fn new(provider: Provider, seed: u64, bug: Option<Bug>, batches: usize, width: usize) -> Self {
        let (cloud, identity) = (Cloud::new(provider, seed), Identity::new());
        cloud.state().trace.push(format!("JURAT_COPY_SEEDS={seed}..{}: {provider:?}", seed + 1));
        let mut world = Self {
            rng: StdRng::seed_from_u64(!seed),
            bug,
            nodes: vec![Node::new(0, &identity, &cloud, bug)],
            branches: BTreeMap::new(),
            receipts: Vec::new(),
            redacted: BTreeSet::new(),
            released: BTreeSet::new(),
            counter: 0,
            blank: Node::new(0, &identity, &cloud, bug),
            cloud,
        };
        (0..batches).for_each(|_| world.attest(0, width));
        world.run(|_, _| true);
        world
    }

    fn note(&self, text: String) {
        self.cloud.state().trace.push(text);
    }

    fn unique(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    fn new_entry(&mut self) -> Vec<u8> {
        let commitment = Digest::of(&self.unique().to_be_bytes());
        Entry::PrivateCommitment(PrivateCommitment { commitment, tag: commitment }).encode()
    }

    fn decide(&mut self, node: usize, entries: Vec<Vec<u8>>) {
        let time = 1_700_000_000_000 + self.unique();
        let node = &mut self.nodes[node];
        node.decide(entries, time);
        let last = &node.batches[node.batches.len() - 1].checkpoint;
        self.branches.insert(last.to_text().as_str().into(), node.batches.clone());
        let line = format!("node {} has batch {}, size {}", node.id, node.batches.len(), last.size());
        self.note(line);
    }

    fn attest(&mut self, node: usize, count: usize) {
        let entries = (0..count).map(|_| self.new_entry()).collect();
        self.decide(node, entries);
    }

    /// Runs the chosen threads of all nodes, given by a node and whether the thread is its upkeep.
    fn run(&mut self, mut is_chosen: impl FnMut(&Node, bool) -> bool) {
        let mut jobs = Vec::new();
        for node in &mut self.nodes {
            let chosen = [false, true].map(|is_upkeep| is_chosen(node, is_upkeep));
            jobs.extend(
                node.jobs().into_iter().zip(chosen).filter(|(_, is_chosen)| *is_chosen).map(|(job, _)| job),
            );
        }
        self.cloud.interleave(jobs);

        let crashes = std::mem::take(&mut self.cloud.state().crashes);
        for mut node in std::mem::take(&mut self.nodes) {
            let outcome = node.take_outcome();
            if let Some(outcome) = &outcome {
                self.note(format!("node {}: {:?}", node.id, outcome.as_ref().map_err(ToString::to_string)));
            }
            match outcome {
                Some(Ok(_)) => self.acknowledge(&mut node),
                // The comparison that follows a foreign checkpoint stops the node.
                Some(Err(error)) if error.is_fatal() || matches!(error, PublishError::OtherHistory(_)) => {
                    continue;
                }
                _ => {}
            }
            if crashes.contains_key(&node.id) {
                node.crash();
            }
            self.nodes.push(node);
        }
        let listed = self.cloud.state().files.get(LIST).map(|list| rows_in(list)).unwrap_or_default();
        self.redacted.extend(listed.keys().filter(|index| !self.released.contains(index)));
    }

    fn acknowledge(&mut self, node: &mut Node) {
        let entries =
            node.batches.iter().flat_map(|batch| batch.entries.iter().map(|entry| (entry, batch.time)));
        for (index, (entry, time)) in entries.enumerate() {
            let receipt = (leaf_hash(entry), time);
            if index == self.receipts.len() {
                self.receipts.push(receipt);
                self.redacted.extend(erased_by(entry));
            }
            assert!(self.receipts[index] == receipt, "index {index} has two receipts");
        }
        node.release(node.batches.len());
    }

    /// Returns the reason why the copy doesn't restore every acknowledged entry with its date.
    fn loss(&self) -> Option<String> {
        match restore(&self.cloud.state().files) {
            Ok(log) => {
                (!log.entries.starts_with(&self.receipts)).then(|| "it has other entries or dates".into())
            }
            Err(reason) => Some(reason),
        }
    }

    /// Returns a file that has a withheld or erased entry.
    fn exposure(&self) -> Option<String> {
        let own = self.nodes.iter().flat_map(|node| node.withheld().0.into_keys()).map(LeafIndex::value);
        let indexes: BTreeSet<u64> = own.chain(self.redacted.iter().copied()).collect();
        let leaves: Vec<_> =
            indexes.iter().map(|index| self.receipts[usize::try_from(*index).unwrap()].0).collect();
        let state = self.cloud.state();
        let is_exposing = |(name, content): &(&String, &Vec<u8>)| {
            let items = tile_at(name).and_then(|coord| jurat_log::split_bundle(coord, content).ok());
            items.into_iter().flatten().any(|item| leaves.contains(&leaf_hash(item)))
        };
        state.files.iter().filter(|_| !leaves.is_empty()).find(is_exposing).map(|(name, _)| name.clone())
    }

    fn check(&self) {
        let is_hurt = self.cloud.state().is_hurt;
        if !is_hurt && let Some(loss) = self.loss() {
            panic!("an acknowledged entry is lost: {loss}");
        }
    }

    /// Adds a node that is restored from the copy.
    fn restore_node(&mut self) {
        let log = restore(&self.cloud.state().files).unwrap();
        let id = usize::try_from(self.unique()).unwrap();
        let batches = &self.branches[log.checkpoint.to_text().as_str()];
        self.nodes.push(self.blank.with_batches(id, batches, batches.len()));
        self.note(format!("node {id} is restored"));
        self.attest(self.nodes.len() - 1, 1);
    }

    /// Runs one node's round and upkeep as its threads would, and lets time pass.
    fn idle(&mut self, seconds: u64) {
        self.run(|node, is_upkeep| !is_upkeep && node.wants_round());
        self.run(|_, is_upkeep| is_upkeep);
        self.cloud.state().now += Duration::from_secs(seconds);
    }

    /// Ends the faults, and checks that the log recovers. Returns false if it can't, and has said so.
    fn settle(&mut self) -> bool {
        self.note("the faults end".into());
        let faults = std::mem::take(&mut self.cloud.state().faults);
        let was_hurt = {
            let mut state = self.cloud.state();
            while !state.late.is_empty() {
                state.deliver();
            }
            state.now += Duration::from_secs(2);
            state.is_hurt
        };
        self.check();

        // Each node gets an entry of its own, so at most one is left.
        for attempt in 0.. {
            if self.nodes.is_empty() && self.loss().is_some() {
                assert!(self.cloud.state().is_hurt, "all nodes have stopped, and the copy is lost");
                return false;
            }
            if self.nodes.is_empty() {
                self.restore_node();
            }
            (0..self.nodes.len()).for_each(|node| self.attest(node, 1));
            self.run(|_, is_upkeep| !is_upkeep);
            if matches!(&self.nodes[..], [node] if node.released == node.batches.len()) {
                break;
            }
            assert!(attempt < 4, "the log takes no entries; hurt: {was_hurt}");
        }

        let is_sound = (0..MAX_SCRUB_STEPS).any(|_| {
            self.idle(16);
            self.exposure().is_none() && self.loss().is_none()
        });
        assert_eq!(self.loss(), None, "the copy stays damaged");
        assert_eq!(self.exposure(), None, "a redacted entry stays in the copy");
        assert!(is_sound && self.nodes.len() == 1);
        let mut state = self.cloud.state();
        state.is_hurt = false;
        state.faults = faults;
        true
    }

    fn damage(&mut self) {
        let mut state = self.cloud.state();
        // Most files are partial tiles of earlier sizes, which nobody would miss.
        let size = restore(&state.files).map(|log| log.checkpoint.size()).unwrap_or_default();
        let is_needed = |tile: TileCoord| TileCoord::in_tree(tile.kind(), tile.index(), size) == Some(tile);
        let names = state
            .files
            .keys()
            .filter(|name| !name.starts_with("probe-") && tile_at(name).is_none_or(is_needed));
        let name = names.choose(&mut self.rng).unwrap().clone();
        let mut content = state.files.remove(&name).unwrap();
        // A checkpoint that can't be read halts writes, since it may be anybody's.
        if name != CHECKPOINT && !content.is_empty() && self.rng.random() {
            let place = self.rng.random_range(0..content.len());
            if self.rng.random() {
                content[place] ^= 1;
            } else {
                content.truncate(place);
            }
            state.files.insert(name.clone(), content);
        }
        state.is_hurt = true;
        state.trace.push(format!("{name} is lost or damaged"));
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

    fn withhold(&mut self, node: usize, index: LeafIndex) {
        let mut list = self.nodes[node].withheld();
        list.0.insert(index, "order".into());
        self.nodes[node].set_withheld(&list);
        self.note(format!("node {} withholds {index}", self.nodes[node].id));
    }

    /// Does one thing to a node or the copy.
    fn act(&mut self, node: usize) {
        let may_share = self.cloud.state().provider.has_conditions() || self.bug == Some(Bug::SharesAnyStore);
        let may_add = may_share && self.nodes.len() < MAX_WRITERS;
        let is_hurt = self.cloud.state().is_hurt;
        match self.rng.random_range(0..40) {
            0..6 if may_add => {
                let id = usize::try_from(self.unique()).unwrap();
                self.nodes.push(self.nodes[node].cloned(id));
                self.note(format!("node {id} is a clone of node {}", self.nodes[node].id));
            }
            6..8 if may_add && !is_hurt => self.restore_node(),
            8..11 if !is_hurt => {
                self.note(format!("node {} loses its disk", self.nodes[node].id));
                self.nodes.remove(node);
                // Without conditions, the lost node's requests are those of a second writer.
                if !may_share {
                    self.cloud.state().late.clear();
                }
                self.restore_node();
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
            15..17 if !is_hurt => self.damage(),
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

    /// Acts, gives the nodes entries, and runs them against each other. Returns false if the log has ended.
    fn step(&mut self) -> bool {
        if (self.nodes.is_empty() || self.rng.random_bool(0.06)) && !self.settle() {
            return false;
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
        self.cloud.state().now += Duration::from_millis([0, 0, 300, 3_000, 20_000][rng.random_range(0..5)]);
        true
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if thread::panicking() && self.bug.is_none() {
            eprintln!("{}", self.cloud.state().trace.join("\n"));
        }
    }
}

fn play(seed: u64, bug: Option<Bug>) {
    let mut rng = StdRng::seed_from_u64(seed);
    // Half of the seeds have clones on a store like S3. Some logs soon fill a bundle, or a file of decisions, or both.
    let provider = Provider::ALL[[0, 3, 0, 1, 0, 2][usize::try_from(seed % 6).unwrap()]];
    let (batches, width) = [(1, 1), (1, 1), (1, 247), (58, 1), (61, 4)][rng.random_range(0..5)];
    let mut world = World::new(provider, seed, bug, batches, width);
    world.cloud.state().faults = [0.0, 0.05, 0.2][rng.random_range(0..3)];
    if (0..STEPS).all(|_| world.step()) {
        world.settle();
    }
}

#[test]
fn generated_attacks_lose_no_receipt() {
    let seeds = std::env::var("JURAT_COPY_SEEDS").unwrap_or_else(|_| "0..6".into());
    let (first, end) = seeds.split_once("..").unwrap();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        play(seed, None);
    }
}
