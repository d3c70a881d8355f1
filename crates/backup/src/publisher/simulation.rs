//! Generated attacks on the writers of a synchronous copy: clones, crashes, a faulty network, damage and redactions.
//!
//! The invariants are:
//!
//! - No index gets receipts for two entries, or with two dates.
//! - At any moment, the copy restores every acknowledged entry with its date. Damage and a late write without a condition
//!   suspend this for a pass of the scrubber. It must then hold again, or the node must report a problem.
//! - A withheld or erased entry leaves the copy, and a node that scrubs takes it out again after any late write, or
//!   reports a problem.
//! - A backup from any earlier time changes nothing about the restored log, and supplies the withheld entries that it has.
//! - A node withholds no entry unless an operator has ordered that.
//! - The last node stops only for a whole copy, or for another writer's commit that has arrived after the copy was hurt.
//! - Once the faults end and the operator has followed the advice, the log takes entries and has no problem.
//!
//! `JURAT_COPY_SEEDS=7..8` plays other seeds.

#![expect(clippy::print_stderr, reason = "a failure prints its steps")]

mod actions;
mod backup;
mod disk;
mod node;
mod reader;
mod restore;
mod situations;
mod store;

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    panic::catch_unwind,
    sync::Arc,
    thread,
    time::Duration,
};

use jurat_crypto::Digest;
use jurat_log::{Entry, Erasure, LeafIndex, PrivateCommitment, TileKind, leaf_hash};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

pub(super) use self::store::Client;
use self::{
    backup::NodeBackup,
    node::{Batch, Bug, Identity, Node},
    reader::{CloudTiles, ReferenceLog},
    restore::Restored,
    store::{Cloud, Files, Provider},
};
use super::{
    CHECKPOINT,
    destination::{PublishError, tile_at},
    redaction_list::{LIST, rows_in},
};

/// Number of operations for one seed.
const STEPS: usize = 24;
/// Number of failed seeds after which the test ends.
const MAX_FAILURES: usize = 8;
/// Time within which a node must repair or report a loss in these small logs.
const PASS: Duration = Duration::from_mins(5);
/// Time within which it must remove or report a redacted entry: the rest of one sweep, and another, over two bundles.
const SWEEPS: Duration = Duration::from_mins(140);

/// The leaf hash and the time for each index.
type Receipts = Vec<(Digest, u64)>;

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
    /// The last node, with its error, if a stray commit has stopped it.
    stopped: Option<(Node, String)>,
    /// The batches up to each checkpoint that was ever signed, by its root and time. A restore continues one of them.
    branches: BTreeMap<String, Vec<Arc<Batch>>>,
    /// The receipts that any node has issued.
    receipts: Receipts,
    /// The entries that must stay out of the copy, and those that an operator has ever released.
    redacted: BTreeSet<u64>,
    released: BTreeSet<u64>,
    /// The entries that an operator has ever withheld or erased.
    ordered: BTreeSet<u64>,
    /// A source of unique numbers, for nodes, entries and times.
    counter: u64,
    /// A node that never runs, from which restored ones are made.
    blank: Node,
    /// The copy at an earlier time.
    snapshot: Files,
    /// The operator's latest backup.
    backup: Option<NodeBackup>,
    restores_from_backups: Cell<usize>,
    /// The last log that was read from the copy, with the number of changes that the copy had by then.
    restored: RefCell<(u64, Result<Receipts, String>)>,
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
            stopped: None,
            branches: BTreeMap::new(),
            receipts: Vec::new(),
            redacted: BTreeSet::new(),
            released: BTreeSet::new(),
            ordered: BTreeSet::new(),
            counter: 0,
            blank: Node::new(0, &identity, &cloud, bug),
            snapshot: Files::new(),
            backup: None,
            restores_from_backups: Cell::new(0),
            restored: RefCell::new((0, Ok(Vec::new()))),
            cloud,
        };
        world.nodes[0].start();
        (0..batches).for_each(|_| world.attest(0, width));
        world.run(|_, _| true);
        world.snapshot = world.cloud.state().files.clone();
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
        self.ordered.extend(entries.iter().filter_map(|entry| erased_by(entry)));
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
            let failure = node.take_outcome().and_then(Result::err);
            if let Some(error) = &failure {
                self.note(format!("node {}: {error}", node.id));
            }
            self.acknowledge(&mut node);
            for index in node.withheld().0.keys() {
                assert!(self.ordered.contains(&index.value()), "entry {index} is withheld without an order");
            }
            if let Some(error) = failure.filter(PublishError::is_fatal) {
                let is_rightful = node.acknowledged() == self.receipts.len();
                assert!(
                    is_rightful || !matches!(error, PublishError::Forked),
                    "a clone is told to start a new copy"
                );
                if is_rightful && self.has_stray_commit() {
                    self.stopped = Some((node, error.to_string()));
                }
                continue;
            }
            if crashes.contains_key(&node.id) {
                node.crash();
            }
            self.nodes.push(node);
        }
        self.stopped.take_if(|_| !self.nodes.is_empty());
        let listed = self.cloud.state().files.get(LIST).map_or_default(|list| rows_in(list));
        self.redacted.extend(listed.keys().filter(|index| !self.released.contains(index)));
    }

    /// Returns true if another writer's commit has met a copy that was hurt: a late one, or a clone's in the place of a lost
    /// file, which leaves decisions of two branches.
    fn has_stray_commit(&self) -> bool {
        let (is_late, is_hurt) = {
            let state = self.cloud.state();
            (state.has_stray_commit, state.is_hurt)
        };
        let has_two_branches = |log: &ReferenceLog<'_>| {
            let branch = &self.branches[log.checkpoint.to_text().as_str()];
            Ok(log.decided().iter().any(|decided| branch.iter().all(|batch| batch.checkpoint != *decided)))
        };
        is_late || (is_hurt && self.read(has_two_branches) == Ok(true))
    }

    fn acknowledge(&mut self, node: &mut Node) {
        let count = node.offer();
        if count <= node.released {
            return;
        }
        self.note(format!("node {} acknowledges batch {count}", node.id));
        let batches = node.batches[..count].iter();
        let entries = batches.flat_map(|batch| batch.entries.iter().map(|entry| (entry, batch.time)));
        for (index, (entry, time)) in entries.enumerate() {
            let receipt = (leaf_hash(entry), time);
            if index == self.receipts.len() {
                self.receipts.push(receipt);
                self.redacted.extend(erased_by(entry));
            }
            assert!(self.receipts[index] == receipt, "index {index} has two receipts");
        }
        node.release(count);
    }

    /// Reads the copy without the code of the restore.
    fn read<T>(&self, read: impl FnOnce(&ReferenceLog<'_>) -> Result<T, String>) -> Result<T, String> {
        let state = self.cloud.state();
        let tiles = CloudTiles { files: &state.files, is_bucket: state.disk.is_none() };
        read(&ReferenceLog::open(tiles, &self.blank.identity.history)?)
    }

    /// Restores the log, and compares the result with what the independent reader finds in the copy. The restore gets a copy
    /// in which half of the tiles of hashes are missing or damaged, which must make no difference. Neither must
    /// the backup, which half of the restores get.
    fn checked_restore(&self) -> Restored {
        let mut rng = StdRng::seed_from_u64(self.counter);
        let mut files = self.cloud.state().files.clone();
        files.retain(|name, content| {
            let is_hashes = tile_at(name).is_some_and(|tile| tile.kind() != TileKind::Entries);
            if !is_hashes || content.is_empty() {
                return true;
            }
            let place = rng.random_range(0..content.len());
            match rng.random_range(0..6) {
                0 => return false,
                1 => content[place] ^= 1,
                2 => content.truncate(place),
                _ => {}
            }
            true
        });
        let restored = self.restore(files, self.backup.as_ref().filter(|_| rng.random()));
        let found = self.read(|log| Ok((log.checkpoint.clone(), log.receipts()?))).unwrap();
        assert!(
            found.0 == restored.checkpoint && found.1 == restored.receipts,
            "a restore differs from the copy"
        );
        restored
    }

    /// Returns the reason why the copy doesn't restore every acknowledged entry with its date.
    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method is bound to one lifetime")]
    fn loss(&self) -> Option<String> {
        let (changes, mut restored) = (self.cloud.state().changes, self.restored.borrow_mut());
        if restored.0 != changes {
            *restored = (changes, self.read(|log| log.receipts()));
        }
        match &restored.1 {
            Ok(log) => (!log.starts_with(&self.receipts)).then(|| "it has other entries or dates".into()),
            Err(reason) => Some(reason.clone()),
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
        let Restored { checkpoint, withheld, .. } = self.checked_restore();
        let id = usize::try_from(self.unique()).unwrap();
        let batches = &self.branches[checkpoint.to_text().as_str()];
        let node = self.blank.with_batches(id, batches, batches.len());
        node.set_withheld(&withheld);
        self.nodes.push(node);
        self.note(format!("node {id} is restored"));
        // This entry stands for the record of the restoration.
        self.attest(self.nodes.len() - 1, 1);
    }

    /// Replaces a node with a restored one, to which clients send the entries that got no receipt.
    fn lose_disk(&mut self, node: usize) {
        let lost = self.nodes.remove(node);
        self.note(format!("node {} loses its disk", lost.id));
        self.restore_node();
        let node = self.nodes.len() - 1;
        for batch in &lost.batches[lost.released..] {
            let is_logged = self.nodes[node].batches.iter().any(|own| own.entries == batch.entries);
            if !is_logged && erased_by(&batch.entries[0]).is_none() {
                self.decide(node, batch.entries.clone());
            }
        }
    }

    /// Runs each node's round and upkeep as its threads would, and lets time pass.
    fn idle(&mut self, seconds: u64) {
        self.run(|_, is_upkeep| !is_upkeep);
        self.run(|_, is_upkeep| is_upkeep);
        self.cloud.state().now += Duration::from_secs(seconds);
    }

    /// Lets the nodes idle until `fault` finds nothing, or the time is over. Returns what it has found last.
    fn wait(&mut self, time: Duration, fault: impl Fn(&Self) -> Option<String>) -> Option<String> {
        let deadline = self.cloud.state().now + time;
        let mut seen = None;
        let mut found = None;
        loop {
            // A clone that stops changes no file, but takes along the withholdings that it has not published.
            let state = Some((self.problem(), self.nodes.len(), self.cloud.state().changes));
            if state != seen {
                (seen, found) = (state, fault(self));
            }
            if found.is_none() || self.cloud.state().now > deadline {
                return found;
            }
            self.idle(8);
        }
    }

    fn problem(&self) -> Option<String> {
        self.nodes.iter().find_map(Node::problem).or_else(|| Some(self.stopped.as_ref()?.1.clone()))
    }

    /// Ends the network's faults, and checks that the nodes repair the copy or report that they can't.
    fn await_report(&mut self) {
        self.note("the faults end".into());
        {
            let mut state = self.cloud.state();
            state.faults = 0.0;
            while !state.late.is_empty() {
                state.deliver();
            }
            state.now += Duration::from_secs(2);
        }
        self.check();
        if self.nodes.is_empty() {
            return;
        }
        if let Some(loss) = self.wait(PASS, Self::loss) {
            assert!(self.problem().is_some(), "a loss is not reported: {loss}");
            self.note(format!("a loss is reported: {:?}", self.problem()));
        }
        let unreported =
            |world: &Self| world.exposure().filter(|_| world.problem().is_none() && !world.nodes.is_empty());
        assert_eq!(
            self.wait(SWEEPS, unreported),
            None,
            "a redacted entry stays in the copy, and is not reported"
        );
    }

    /// Does what the problems ask of an operator.
    fn follow_advice(&mut self) {
        self.cloud.state().read_only.clear();
        self.idle(2);
        if let Some((mut node, advice)) = self.stopped.take()
            && (advice.contains("new-copy") || self.needs_new_copy(&node))
        {
            self.note("the operator moves the copy aside, and starts a new one".into());
            self.cloud.state().replace_all(&Files::new());
            node.crash();
            node.allow_new_copy();
            self.nodes.push(node);
            self.idle(2);
        }
        if self
            .problem()
            .is_some_and(|problem| problem.contains("name another place") || problem.contains("not signed"))
        {
            self.note("the operator deletes the checkpoint".into());
            self.cloud.state().set(CHECKPOINT, None);
            self.idle(2);
        }
        if self.problem().is_some_and(|problem| problem.contains("new-copy")) {
            self.note("the operator allows a new copy".into());
            self.nodes[0].allow_new_copy();
            self.idle(2);
        }
    }

    /// Ends the faults, and checks that the log recovers.
    fn settle(&mut self) {
        let faults = self.cloud.state().faults;
        self.await_report();
        self.follow_advice();

        // Each node gets an entry of its own, so at most one is left.
        for attempt in 0.. {
            if self.nodes.is_empty() {
                assert_eq!(self.loss(), None, "all nodes have stopped, and the copy is lost");
                self.restore_node();
            }
            (0..self.nodes.len()).for_each(|node| self.attest(node, 1));
            self.run(|_, is_upkeep| !is_upkeep);
            if matches!(&self.nodes[..], [node] if node.released == node.batches.len()) {
                break;
            }
            assert!(attempt < 4, "the log takes no entries");
            self.follow_advice();
        }

        self.idle(8);
        let fault = |world: &Self| world.loss().or_else(|| world.exposure()).or_else(|| world.problem());
        assert_eq!(self.wait(SWEEPS, fault), None, "the copy stays damaged");
        assert_eq!(self.nodes.len(), 1);
        let mut state = self.cloud.state();
        state.is_hurt = false;
        state.has_stray_commit = false;
        state.faults = faults;
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if thread::panicking() && self.bug.is_none() {
            eprintln!("{}", self.cloud.state().trace.join("\n"));
        }
    }
}

/// Plays a seed. Returns the number of its restores that had a backup.
fn play(seed: u64, bug: Option<Bug>) -> usize {
    let mut rng = StdRng::seed_from_u64(seed);
    // Most seeds have clones. Some logs soon fill a bundle, or a file of decisions, or both.
    let provider = [
        Provider::Conditional,
        Provider::Refusing,
        Provider::Directory,
        Provider::Throttled,
        Provider::Conditional,
        Provider::Ignoring,
    ][usize::try_from(seed % 6).unwrap()];
    let (batches, width) = [(1, 1), (1, 1), (1, 247), (58, 1), (61, 4)][rng.random_range(0..5)];
    let mut world = World::new(provider, seed, bug, batches, width);
    world.cloud.state().faults = [0.0, 0.05, 0.2][rng.random_range(0..3)];
    (0..STEPS).for_each(|_| world.step());
    world.settle();
    world.checked_restore();
    world.restores_from_backups.get()
}

#[test]
fn generated_attacks_lose_no_receipt() {
    let seeds = std::env::var("JURAT_COPY_SEEDS").unwrap_or_else(|_| "0..6".into());
    let (first, end) = seeds.split_once("..").unwrap();
    let seeds = first.parse().unwrap()..end.parse().unwrap();
    let (mut played, mut from_backups) = (0, 0);
    let fails = |seed: &u64| {
        played += 1;
        catch_unwind(|| play(*seed, None)).map(|count| from_backups += count).is_err()
    };
    let failed: Vec<u64> = seeds.filter(fails).take(MAX_FAILURES).collect();
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
    eprintln!("{from_backups} restores in {played} seeds had a backup");
    assert!(from_backups >= played / 6, "too few restores have a backup");
}
