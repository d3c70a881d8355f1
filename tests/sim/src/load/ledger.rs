//! A log in memory, whose root is a chain of hashes.

use std::collections::{BTreeMap, HashMap};

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_log::{LeafIndex, SubjectRoot, TreeSize, UnixMillis};
use jurat_member::LedgerError;
use jurat_member::{Appended, CheckedEntry, Ledger};

pub(super) struct ChainLedger {
    root: Digest,
    /// The root after each batch.
    roots: BTreeMap<TreeSize, Digest>,
    entries: HashMap<Digest, (LeafIndex, EntryBytes)>,
    records: BTreeMap<u64, Vec<u8>>,
    notes: BTreeMap<TreeSize, String>,
}

impl ChainLedger {
    pub(super) fn new() -> Self {
        Self {
            root: Digest::of(b""),
            roots: BTreeMap::new(),
            entries: HashMap::new(),
            records: BTreeMap::new(),
            notes: BTreeMap::new(),
        }
    }
}

impl Ledger for ChainLedger {
    fn head(&self) -> (TreeSize, Digest) {
        (TreeSize::new(self.entries.len() as u64).expect("a small log"), self.root)
    }

    fn root_at(&self, size: TreeSize) -> Option<Digest> {
        self.roots.get(&size).copied()
    }

    fn subjects(&self) -> SubjectRoot {
        SubjectRoot::EMPTY
    }

    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError> {
        Ok(self.entries.get(leaf).map(|(index, _)| *index))
    }

    fn entry(&self, leaf: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        Ok(self.entries.get(leaf).map(|(_, bytes)| bytes.clone()))
    }

    fn holds_unstored(&self) -> bool {
        true
    }

    fn append(
        &mut self,
        sequence: u64,
        _: UnixMillis,
        record: Vec<u8>,
        entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError> {
        self.records.insert(sequence, record);
        for (leaf, bytes, _) in entries.into_iter().map(CheckedEntry::into_parts) {
            let index = LeafIndex::new(self.entries.len() as u64).expect("a small log");
            assert!(self.entries.insert(leaf, (index, bytes)).is_none(), "{leaf} is logged twice");
            self.root = Digest::of_parts(&[self.root.as_bytes(), leaf.as_bytes()]);
        }
        self.roots.insert(self.head().0, self.root);
        Ok(Appended { size: self.head().0, root: self.root })
    }

    fn has_room(&self) -> bool {
        true
    }

    fn record(&self, sequence: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        Ok(self.records.get(&sequence).cloned())
    }

    fn certify(&mut self, size: TreeSize, note: &str) -> Result<(), LedgerError> {
        self.notes.insert(size, note.into());
        Ok(())
    }

    fn certified(&self) -> TreeSize {
        self.notes.keys().next_back().copied().unwrap_or(TreeSize::EMPTY)
    }

    fn certified_from(&self, size: TreeSize) -> Result<Option<String>, LedgerError> {
        Ok(self.notes.range(size..).next().map(|(_, note)| note.clone()))
    }
}
