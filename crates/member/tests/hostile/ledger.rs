//! A log in memory.

use std::{cell::RefCell, collections::BTreeMap};

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_log::{Entry, InclusionProof, LeafIndex, SearchTerm, SubjectRoot, Tree, TreeSize, UnixMillis};
use jurat_member::LedgerError;
use jurat_member::{Appended, CheckedEntry, Ledger};
use jurat_trust::{KeyBytes, OrderedTime, RevocationNotice, SignedOperation};

#[derive(Clone, Debug)]
pub(crate) struct MemoryLedger {
    tree: Tree,
    entries: BTreeMap<Digest, (LeafIndex, EntryBytes)>,
    records: Vec<Vec<u8>>,
    /// Each entry with the time of its batch, by index.
    items: BTreeMap<LeafIndex, (EntryBytes, UnixMillis)>,
    /// The last entry about each subject.
    latest: BTreeMap<Digest, EntryBytes>,
    /// The number of times that each subject's last entry was read.
    pub(crate) reads: RefCell<BTreeMap<Digest, usize>>,
    pub(crate) notes: BTreeMap<TreeSize, String>,
    pub(crate) refreshed: Option<String>,
    /// Number of sequences at which the log has no room until it is stored.
    pub(crate) room: usize,
    pub(crate) finds_revocations: bool,
}

impl MemoryLedger {
    pub(crate) fn new() -> Self {
        let (entries, notes) = (BTreeMap::new(), BTreeMap::new());
        Self {
            tree: Tree::new(),
            entries,
            records: Vec::new(),
            items: BTreeMap::new(),
            latest: BTreeMap::new(),
            reads: RefCell::default(),
            notes,
            refreshed: None,
            room: usize::MAX,
            finds_revocations: true,
        }
    }
}

impl Ledger for MemoryLedger {
    fn head(&self) -> (TreeSize, Digest) {
        (self.tree.size(), self.tree.root())
    }

    fn root_at(&self, size: TreeSize) -> Option<Digest> {
        self.tree.root_at(size).ok()
    }

    fn subjects(&self) -> SubjectRoot {
        SubjectRoot::EMPTY
    }

    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError> {
        Ok(self.entries.get(leaf).map(|(index, _)| *index))
    }

    fn entry(&self, leaf: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        Ok(self
            .entries
            .get(leaf)
            .map(|(_, bytes)| EntryBytes(jurat_log::submitted_form(&bytes.0).to_vec().into())))
    }

    fn entries_with(&self, term: SearchTerm, limit: usize) -> Vec<EntryBytes> {
        let found = self.entries.values().filter(|(_, bytes)| SearchTerm::of_entry(&bytes.0).contains(&term));
        found.cloned().collect::<BTreeMap<_, _>>().into_values().take(limit).collect()
    }

    fn last_about(&self, subject: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        *self.reads.borrow_mut().entry(*subject).or_default() += 1;
        Ok(self.latest.get(subject).cloned())
    }

    fn item(&self, index: LeafIndex) -> Result<EntryBytes, LedgerError> {
        self.items
            .get(&index)
            .map(|(item, _)| item.clone())
            .ok_or_else(|| LedgerError("no such entry".into()))
    }

    fn time_of(&self, index: LeafIndex) -> Option<UnixMillis> {
        self.items.get(&index).map(|(_, time)| *time)
    }

    fn inclusion_proof(&self, index: LeafIndex, size: TreeSize) -> Option<InclusionProof> {
        InclusionProof::generate(&self.tree, index, size).ok()
    }

    fn finds_revocations(&self) -> bool {
        self.finds_revocations
    }

    fn self_revocation(&self, key: &KeyBytes) -> Result<Option<RevocationNotice>, LedgerError> {
        assert!(self.finds_revocations);
        let mut with_key =
            self.items.values().rev().filter(|(bytes, _)| memchr::memmem::find(&bytes.0, &key.0).is_some());
        Ok(with_key.find_map(|(bytes, _)| {
            let Ok(Entry::RegistryOperation(operation)) = Entry::decode(&bytes.0) else { return None };
            RevocationNotice::of(
                SignedOperation::decode(operation.as_bytes()).ok()?.operation(),
                OrderedTime(crate::hostile::net::START),
            )
        }))
    }

    fn append(
        &mut self,
        sequence: u64,
        time: UnixMillis,
        record: Vec<u8>,
        entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError> {
        self.records.push(record);
        assert_eq!(self.records.len() as u64, sequence);
        for (leaf, bytes, terms) in entries.into_iter().map(CheckedEntry::into_parts) {
            for term in terms.iter() {
                if let SearchTerm::Subject(subject) = term {
                    self.latest.insert(*subject, bytes.clone());
                }
            }
            let index = LeafIndex::new(self.tree.size().value()).unwrap();
            self.items.insert(index, (bytes.clone(), time));
            self.tree.append(jurat_log::redaction::item_hash(&bytes.0));
            assert!(self.entries.insert(leaf, (index, bytes)).is_none(), "logged twice");
        }
        Ok(Appended { size: self.tree.size(), root: self.tree.root() })
    }

    fn has_room(&self) -> bool {
        self.records.len() < self.room
    }

    fn record(&self, sequence: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        Ok(self.records.get(sequence as usize - 1).cloned())
    }

    fn certify(&mut self, size: TreeSize, note: &str) -> Result<(), LedgerError> {
        self.notes.insert(size, note.into());
        Ok(())
    }
    fn refresh(&mut self, _: TreeSize, note: &str) {
        self.refreshed = Some(note.into());
    }

    fn certified(&self) -> TreeSize {
        self.notes.keys().next_back().copied().unwrap_or(TreeSize::EMPTY)
    }

    fn certified_from(&self, size: TreeSize) -> Result<Option<String>, LedgerError> {
        Ok(self.notes.range(size..).next().map(|(_, note)| note.clone()))
    }
}
