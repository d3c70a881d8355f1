//! Proofs from the subject map, with a limit on their work.
//!
//! A proof hashes again all regions of the map that have changed since its size, which can be the whole map. A client that
//! checks many files names the same size again and again while the log grows, so the top of its map is kept.

use std::{
    cell::Cell,
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use jurat_crypto::Digest;
use jurat_log::{
    LeafIndex, SubjectProof, SubjectRoot, TreeSize,
    subject::{SubjectRow, SubjectRows, SubjectTop, TrieNode, prove_subject},
};

use super::{LogError, LogReader, shared::Shared};

/// Work for a node of the trie, in rows. It may bring a few rows with it.
const NODE_WORK: u64 = 3;
/// Work for a look-up in the tables, besides the rows that it finds.
const LOOK_UP_WORK: u64 = 32;
/// Maximum number of sizes whose tops are kept.
const MAX_TOPS: usize = 32;

/// The tops of the map at some sizes, the most recently used last.
#[derive(Default)]
pub(super) struct KeptTops(Mutex<Vec<(TreeSize, Arc<SubjectTop>)>>);

impl KeptTops {
    fn find(&self, size: TreeSize) -> Option<Arc<SubjectTop>> {
        let mut tops = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let place = tops.iter().position(|(kept, _)| *kept == size)?;
        tops[place..].rotate_left(1);
        tops.last().map(|(_, top)| Arc::clone(top))
    }

    fn keep(&self, size: TreeSize, top: SubjectTop) {
        let mut tops = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        tops.retain(|(kept, _)| *kept != size);
        if tops.len() == MAX_TOPS {
            tops.remove(0);
        }
        tops.push((size, Arc::new(top)));
    }
}

/// # Proofs about subjects
impl LogReader {
    /// Keeps the proofs at this size cheap while the log grows. Returns false after about the work of hashing `rows` rows,
    /// or once `is_wanted` returns false.
    pub fn prepare_subject_proofs(
        &self,
        size: TreeSize,
        rows: u64,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<bool, LogError> {
        self.check_size(size)?;
        if self.0.tops.find(size).is_some() {
            return Ok(true);
        }

        let map = Metered {
            shared: &self.0,
            is_wanted,
            left: Cell::new(rows),
            free_nodes: Cell::new(SubjectTop::NODES),
        };
        let top = SubjectTop::at(&|place| map.node(place), &map, size)?;
        if !map.is_spent() {
            self.0.tops.keep(size, top);
        }
        Ok(!map.is_spent())
    }

    /// Returns the proof of the entries about a subject, or of their absence, from the subject map at this
    /// size of the log. `size` must be the end of a batch. The older it is, the longer the proof takes.
    pub fn subject_proof(&self, subject: &Digest, size: TreeSize) -> Result<SubjectProof, LogError> {
        self.subject_proof_within(subject, size, u64::MAX, &|| true)?
            .ok_or(LogError::NoSubjectMap { asked: size })
    }

    /// Like [`subject_proof`](Self::subject_proof), but returns `None` after about the work of hashing `rows` rows,
    /// or once `is_wanted` returns false.
    pub fn subject_proof_within(
        &self,
        subject: &Digest,
        size: TreeSize,
        rows: u64,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<Option<SubjectProof>, LogError> {
        let root = self.subject_root_at(size)?;
        let map = Metered { shared: &self.0, is_wanted, left: Cell::new(rows), free_nodes: Cell::new(0) };
        let top = self.0.tops.find(size).unwrap_or_default();
        let proof = prove_subject(&|place| map.node(place), &map, &top, subject, size)?;
        if map.is_spent() {
            return Ok(None);
        }

        proof.verify(&root).map_err(|_| map.damaged())?;
        Ok(Some(proof))
    }

    /// Returns the root of the subject map at this size of the log, which must be the end of a batch.
    pub fn subject_root_at(&self, size: TreeSize) -> Result<SubjectRoot, LogError> {
        self.check_size(size)?;
        // The next leaf must begin a new batch, unless there is no next leaf.
        if let Ok(next) = LeafIndex::new(size.value())
            && size != self.head().size
            && self.batch_of(next)?.first != next
        {
            return Err(LogError::NoSubjectMap { asked: size });
        }

        let last =
            |roots: &BTreeMap<TreeSize, SubjectRoot>| roots.range(..=size).next_back().map(|(_, root)| *root);
        let in_memory = self.0.memory().generations().find_map(|g| last(&g.subject_roots));
        in_memory.map_or_else(|| self.0.index.subject_root(size), Ok)
    }
}

/// A view of the map that looks empty once its work is spent. That ends a search at once, with a worthless result.
struct Metered<'a> {
    shared: &'a Shared,
    is_wanted: &'a dyn Fn() -> bool,
    left: Cell<u64>,
    /// Number of further nodes that count as no work.
    free_nodes: Cell<u64>,
}

impl Metered<'_> {
    fn spend(&self, work: u64) {
        self.left.set(if (self.is_wanted)() { self.left.get().saturating_sub(work) } else { 0 });
    }

    fn is_spent(&self) -> bool {
        self.left.get() == 0
    }

    /// Locks the trie for one node only, so that a long proof doesn't hold up the log.
    fn node(&self, place: usize) -> TrieNode {
        match self.free_nodes.get() {
            0 => self.spend(NODE_WORK),
            free => self.free_nodes.set(free - 1),
        }
        // A place outside the trie is an empty region.
        self.shared.subjects().node(if self.is_spent() { usize::MAX } else { place })
    }
}

impl SubjectRows for Metered<'_> {
    type Error = LogError;

    fn rows(&self, first: SubjectRow, last: &Digest, limit: usize) -> Result<Vec<SubjectRow>, LogError> {
        if self.is_spent() {
            return Ok(Vec::new());
        }
        let rows = self.shared.rows(first, last, limit)?;
        self.spend(LOOK_UP_WORK + rows.len() as u64);
        Ok(rows)
    }

    fn damaged(&self) -> LogError {
        self.shared.damaged()
    }
}
