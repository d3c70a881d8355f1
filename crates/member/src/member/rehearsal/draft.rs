//! A log in memory that continues the real one, and leaves it unchanged. It keeps digests in the place of most entries.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::Digest;
use jurat_log::{
    Erasure, Frontier, LeafIndex, SearchTerm, StandingEntry, SubjectRoot, TreeSize, UnixMillis, leaf_hash,
    redaction::item_hash,
};
use jurat_trust::{KeyBytes, RevocationNotice};

use crate::LedgerError;
use crate::{Appended, CheckedEntry, Ledger, ledger::digest_of_tombstone};
use jurat_codec::EntryBytes;

/// The parts of further entries that execution reads.
#[derive(Debug)]
pub(super) struct Draft {
    frontier: Frontier,
    /// The index of each entry, by its leaf hash as submitted.
    indexes: BTreeMap<Digest, LeafIndex>,
    /// The digest of each entry's tombstone, in order.
    tombstones: Vec<Option<Digest>>,
    /// The leaf hashes of the decisions to erase entries.
    decisions: BTreeMap<LeafIndex, Digest>,
    /// The last record of standing about each subject.
    records: BTreeMap<Digest, EntryBytes>,
    record_bytes: usize,
    /// The keys whose revocations the trial's registry has got from the real log.
    recalled: BTreeSet<KeyBytes>,
}

impl Draft {
    /// Returns `None` if the ledger can't show the right edge of its tree.
    pub(super) fn after(base: &dyn Ledger) -> Option<Self> {
        Some(Self {
            frontier: frontier_of(base)?,
            indexes: BTreeMap::new(),
            tombstones: Vec::new(),
            decisions: BTreeMap::new(),
            records: BTreeMap::new(),
            record_bytes: 0,
            recalled: BTreeSet::new(),
        })
    }

    pub(super) fn head(&self) -> (TreeSize, Digest) {
        (self.frontier.size(), self.frontier.root())
    }

    /// Size of the records of standing, in bytes.
    pub(super) const fn record_bytes(&self) -> usize {
        self.record_bytes
    }

    /// Returns true if the decision to erase an entry has this index and leaf hash.
    pub(super) fn has_decision(&self, index: LeafIndex, hash: &Digest) -> bool {
        self.decisions.get(&index) == Some(hash)
    }

    fn append(&mut self, entry: CheckedEntry) -> Result<(), LedgerError> {
        let (name, item, terms) = entry.into_parts();
        let index =
            LeafIndex::new(self.frontier.size().value()).map_err(|error| LedgerError(error.to_string()))?;
        if Erasure::decode(&item.0).is_some() {
            self.decisions.insert(index, leaf_hash(&item.0));
        }
        if StandingEntry::decode(&item.0).is_some() {
            for term in terms.iter() {
                if let SearchTerm::Subject(subject) = term {
                    let replaced = self.records.insert(*subject, item.clone());
                    self.record_bytes += item.0.len();
                    self.record_bytes -= replaced.map_or(0, |record| record.0.len());
                }
            }
        }
        self.frontier.append(item_hash(&item.0));
        self.indexes.insert(name, index);
        self.tombstones.push(digest_of_tombstone(index, &item.0));
        Ok(())
    }
}

fn frontier_of(ledger: &dyn Ledger) -> Option<Frontier> {
    let (size, _) = ledger.head();
    let Some(before) = size.value().checked_sub(1) else { return Some(Frontier::new()) };
    let last = LeafIndex::new(before).ok()?;
    // The path of the last leaf consists of the perfect subtrees before it, from the smallest on.
    let roots = ledger.inclusion_proof(last, size)?.hashes().iter().rev().copied().collect();
    let mut frontier = Frontier::from_roots(TreeSize::new(before).ok()?, roots).ok()?;
    frontier.append(item_hash(&ledger.item(last).ok()?.0));
    Some(frontier)
}

/// The real log with a draft on top. The real log must not have grown since the draft began.
pub(super) struct Overlay<'a> {
    pub(super) base: &'a dyn Ledger,
    pub(super) draft: Draft,
}

impl Overlay<'_> {
    /// Returns a key's revocation of itself from the real log, unless the registry keeps all of those. It is returned only
    /// once, because a revocation in the draft may correct it afterwards.
    pub(super) fn earlier_revocation(
        &mut self,
        key: &KeyBytes,
    ) -> Result<Option<RevocationNotice>, LedgerError> {
        let notice = if self.base.finds_revocations() { self.base.self_revocation(key)? } else { None };
        Ok(notice.filter(|_| self.draft.recalled.insert(*key)))
    }
}

fn unsupported() -> LedgerError {
    LedgerError("a draft has only what execution reads".into())
}

impl Ledger for Overlay<'_> {
    fn head(&self) -> (TreeSize, Digest) {
        self.draft.head()
    }

    fn subjects(&self) -> SubjectRoot {
        SubjectRoot::EMPTY
    }

    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError> {
        self.draft.indexes.get(leaf).map_or_else(|| self.base.index_of(leaf), |index| Ok(Some(*index)))
    }

    fn last_about(&self, subject: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        let drafted = self.draft.records.get(subject);
        drafted.map_or_else(|| self.base.last_about(subject), |record| Ok(Some(record.clone())))
    }

    fn tombstone_digest(&self, index: LeafIndex) -> Result<Option<Digest>, LedgerError> {
        let Some(place) = index.value().checked_sub(self.base.head().0.value()) else {
            return self.base.tombstone_digest(index);
        };
        let drafted = usize::try_from(place).ok().and_then(|place| self.draft.tombstones.get(place));
        drafted.copied().ok_or_else(unsupported)
    }

    fn append(
        &mut self,
        _: u64,
        _: UnixMillis,
        _: Vec<u8>,
        entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError> {
        entries.into_iter().try_for_each(|entry| self.draft.append(entry))?;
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
