//! A log in memory that continues the real one, and leaves it unchanged.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_log::{
    Frontier, LeafIndex, SearchTerm, SubjectRoot, TreeSize, UnixMillis, internal::Redaction, leaf_hash,
};
use jurat_trust::{KeyBytes, internal::Notice};

use crate::{Appended, CheckedEntry, EntryBytes, Ledger, LedgerError};

/// The real log with further entries. It has what execution reads, and no checkpoints.
pub(super) struct Draft<'a> {
    base: &'a dyn Ledger,
    frontier: Frontier,
    /// The further entries as they would be logged.
    items: BTreeMap<LeafIndex, EntryBytes>,
    /// Their indexes, by leaf hash as submitted.
    indexes: BTreeMap<Digest, LeafIndex>,
    /// The last of them about each subject.
    latest: BTreeMap<Digest, EntryBytes>,
}

impl<'a> Draft<'a> {
    /// Returns `None` if the ledger can't show the right edge of its tree.
    pub(super) fn on(base: &'a dyn Ledger) -> Option<Self> {
        let frontier = frontier_of(base)?;
        Some(Self {
            base,
            frontier,
            items: BTreeMap::new(),
            indexes: BTreeMap::new(),
            latest: BTreeMap::new(),
        })
    }

    /// Returns a key's revocation of itself from the real log, unless the registry keeps all of those.
    pub(super) fn earlier_revocation(&self, key: &KeyBytes) -> Result<Option<Notice>, LedgerError> {
        if self.base.finds_revocations() { self.base.self_revocation(key) } else { Ok(None) }
    }
}

fn frontier_of(ledger: &dyn Ledger) -> Option<Frontier> {
    let (size, _) = ledger.head();
    let Some(before) = size.value().checked_sub(1) else { return Some(Frontier::new()) };
    let last = LeafIndex::new(before).ok()?;
    // The path of the last leaf consists of the perfect subtrees before it, from the smallest on.
    let roots = ledger.inclusion_proof(last, size)?.hashes().iter().rev().copied().collect();
    let mut frontier = Frontier::from_roots(TreeSize::new(before).ok()?, roots).ok()?;
    frontier.append(hash_in_tree(&ledger.item(last).ok()?));
    Some(frontier)
}

/// Returns the leaf hash of a logged entry, or of the one that a stand-in replaces.
fn hash_in_tree(item: &EntryBytes) -> Digest {
    Redaction::decode(&item.0).map_or_else(|| leaf_hash(&item.0), |erased| erased.tombstone.leaf_hash)
}

fn unsupported() -> LedgerError {
    LedgerError("a draft has only what execution reads".into())
}

impl Ledger for Draft<'_> {
    fn head(&self) -> (TreeSize, Digest) {
        (self.frontier.size(), self.frontier.root())
    }

    fn subjects(&self) -> SubjectRoot {
        SubjectRoot::EMPTY
    }

    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError> {
        self.indexes.get(leaf).map_or_else(|| self.base.index_of(leaf), |index| Ok(Some(*index)))
    }

    fn last_about(&self, subject: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        self.latest.get(subject).map_or_else(|| self.base.last_about(subject), |item| Ok(Some(item.clone())))
    }

    fn item(&self, index: LeafIndex) -> Result<EntryBytes, LedgerError> {
        self.items.get(&index).map_or_else(|| self.base.item(index), |item| Ok(item.clone()))
    }

    fn append(
        &mut self,
        _: u64,
        _: UnixMillis,
        _: Vec<u8>,
        entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError> {
        for (name, item, terms) in entries.into_iter().map(CheckedEntry::into_parts) {
            let index = LeafIndex::new(self.frontier.size().value())
                .map_err(|error| LedgerError(error.to_string()))?;
            for term in terms.iter() {
                if let SearchTerm::Subject(subject) = term {
                    self.latest.insert(*subject, item.clone());
                }
            }
            self.frontier.append(hash_in_tree(&item));
            self.indexes.insert(name, index);
            self.items.insert(index, item);
        }
        let (size, root) = self.head();
        Ok(Appended { size, root })
    }

    fn has_room(&self) -> bool {
        true
    }

    fn entry(&self, _: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        Err(unsupported())
    }

    fn record(&self, _: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        Err(unsupported())
    }

    fn certify(&mut self, _: TreeSize, _: &str) -> Result<(), LedgerError> {
        Err(unsupported())
    }

    fn certified(&self) -> TreeSize {
        TreeSize::EMPTY
    }

    fn certified_from(&self, _: TreeSize) -> Result<Option<String>, LedgerError> {
        Err(unsupported())
    }
}
