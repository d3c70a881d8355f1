//! The block tree of `hotstuff_rs`: a map in memory, whose changes are journaled.
//!
//! The library writes several times in a view. All these writes share one sync, before the replica's vote.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard},
};

use borsh::BorshSerialize as _;
use hotstuff_rs::{
    block_tree::pluggables::{KVGet, KVStore, WriteBatch},
    types::data_types::BlockHeight,
};

use crate::{
    node::Node,
    or_exit,
    pool::{self, Client},
};

/// Stores the block tree of one replica, and executes its committed blocks.
#[derive(Clone)]
pub struct Store {
    node: Arc<Node>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    map: HashMap<Vec<u8>, Vec<u8>>,
    unsynced: Vec<Vec<u8>>,
    /// Clients whose requests were committed by the unsynced changes.
    clients: Vec<Client>,
    /// Height of the next block to execute.
    height: u64,
}

impl Store {
    pub fn new(node: Arc<Node>) -> Self {
        Self { node, state: Arc::default() }
    }

    /// Calls `then` once all changes so far are durable.
    pub fn sync(&self, then: impl FnOnce() + Send + 'static) {
        let Snapshot(mut state) = self.snapshot();
        let clients = std::mem::take(&mut state.clients);
        self.node.disk.store(std::mem::take(&mut state.unsynced), || {
            then();
            pool::answer(clients);
        });
    }
}

impl KVStore for Store {
    type WriteBatch = Changes;
    type Snapshot<'a> = Snapshot<'a>;

    fn write(&mut self, Changes(changes): Changes) {
        let mut tree = self.snapshot();
        tree.0.unsynced.push(or_exit(changes.try_to_vec()));
        for (key, value) in changes {
            match value {
                Some(value) => tree.0.map.insert(key, value),
                None => tree.0.map.remove(&key),
            };
        }
        // Only committed blocks are listed by height.
        while let Some(block) = or_exit(tree.block_at_height(BlockHeight::new(tree.0.height))) {
            let datum = or_exit(tree.block_datum(&block, 0).ok_or("a committed block has no data"));
            tree.0.clients.extend(self.node.execute(super::batch_of(&datum).ids().iter()));
            tree.0.height += 1;
        }
    }

    fn clear(&mut self) {
        let deletions = self.snapshot().0.map.keys().map(|key| (key.clone(), None)).collect();
        self.write(Changes(deletions));
    }

    fn snapshot(&self) -> Snapshot<'_> {
        Snapshot(or_exit(self.state.lock()))
    }
}

impl KVGet for Store {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.snapshot().get(key)
    }
}

/// A view of the store that keeps writers out.
pub struct Snapshot<'a>(MutexGuard<'a, State>);

impl KVGet for Snapshot<'_> {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.0.map.get(key).cloned()
    }
}

/// Keys with their new values. A key without a value is deleted.
pub struct Changes(Vec<(Vec<u8>, Option<Vec<u8>>)>);

impl WriteBatch for Changes {
    fn new() -> Self {
        Self(Vec::new())
    }

    fn set(&mut self, key: &[u8], value: &[u8]) {
        self.0.push((key.into(), Some(value.into())));
    }

    fn delete(&mut self, key: &[u8]) {
        self.0.push((key.into(), None));
    }
}
