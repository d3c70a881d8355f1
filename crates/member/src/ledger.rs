//! The interface to the log that the core appends to.

use jurat_crypto::Digest;
use jurat_log::{
    InclusionProof, LeafIndex, Redaction, SearchTerm, SubjectRoot, Tombstone, TreeSize, UnixMillis,
    redaction::is_erasable,
};
use jurat_trust::{KeyBytes, RevocationNotice};

use super::CheckedEntry;
use jurat_codec::EntryBytes;

/// An error reading or appending to the log. Nothing can go on without it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct LedgerError(pub String);

/// Maximum number of entries that [`Ledger::entries_of`] returns although the batch doesn't name them. Execution has derived
/// these, and a ledger returns them if that saves it single reads. A node that rehearses refuses a batch with more.
pub const MAX_DERIVED_ENTRIES: usize = 4096;

/// A log with synchronous appends and look-ups. Appended entries become durable later; until then, the
/// journal contains them.
///
/// Under the fourth rules, a ledger must also implement `item`, which returns the entry at an index as it is logged.
/// Otherwise the core halts when a member proposes an erasure, since a guess could set its log apart from the others.
///
/// Under the fifth rules, it must implement [`entries_with`](Self::entries_with) or, better,
/// [`last_about`](Self::last_about). Otherwise the core halts at the first operation.
pub trait Ledger {
    /// Size and root of the log.
    fn head(&self) -> (TreeSize, Digest);

    /// Returns the root at an earlier size, if the ledger can tell.
    fn root_at(&self, size: TreeSize) -> Option<Digest> {
        let (last, root) = self.head();
        (last == size).then_some(root)
    }

    /// Root of the subject map over the log's entries.
    fn subjects(&self) -> SubjectRoot;

    /// Returns the index of an entry by its leaf hash as submitted, whether it was refused or not. The result
    /// must be exact for both stored and just appended entries.
    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError>;

    /// Returns a value for each leaf hash: false only if [`index_of`](Self::index_of) would return `None`. A ledger can
    /// often tell that faster for many at once.
    fn may_have(&self, leaves: &[Digest]) -> Vec<bool> {
        vec![true; leaves.len()]
    }

    /// Returns true if [`entry`](Self::entry) returns every appended entry that is not durable yet. Otherwise the
    /// core keeps a copy of such entries, because it needs them to shorten the journal.
    fn holds_unstored(&self) -> bool {
        false
    }

    /// Returns an entry in the form in which it was submitted, by its leaf hash as submitted.
    fn entry(&self, leaf: &Digest) -> Result<Option<EntryBytes>, LedgerError>;

    /// Returns the first entries with a search term, up to a limit. Without this, a member can't tell that an envelope
    /// is in the log under another name, or that the log has seen a key.
    fn entries_with(&self, term: SearchTerm, limit: usize) -> Vec<EntryBytes> {
        let _ = (term, limit);
        Vec::new()
    }

    /// Returns the last entry about a subject, as it is logged. The result must be exact for both stored and just appended
    /// entries.
    fn last_about(&self, subject: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        Ok(self.entries_with(SearchTerm::Subject(*subject), usize::MAX).pop())
    }

    /// Like [`entries_with`](Self::entries_with), but the payloads of attestations may be cut off.
    fn starts_of(&self, term: SearchTerm, limit: usize) -> Vec<EntryBytes> {
        self.entries_with(term, limit)
    }

    /// Appends the entries of an executed sequence; the log must not contain them yet. `time` must never
    /// decrease. `record` is stored, and used to serve members that are behind.
    fn append(
        &mut self,
        sequence: u64,
        time: UnixMillis,
        record: Vec<u8>,
        entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError>;

    /// Returns true if more entries can be appended now. Otherwise the appended ones must be stored first;
    /// the core continues when it is informed.
    fn has_room(&self) -> bool;

    /// Returns the record that was passed to [`append`](Self::append) for a sequence.
    fn record(&self, sequence: u64) -> Result<Option<Vec<u8>>, LedgerError>;

    /// Returns the entries that a sequence added to the log, in order and as they were submitted. `leaves`
    /// are the entries named by the sequence's batch.
    fn entries_of(&self, sequence: u64, leaves: &[Digest]) -> Result<Vec<EntryBytes>, LedgerError> {
        let _ = sequence;
        leaves.iter().filter_map(|leaf| self.entry(leaf).transpose()).collect()
    }

    /// Returns an entry as it is logged, or its stand-in if it is erased. Proposals to erase entries need this.
    fn item(&self, index: LeafIndex) -> Result<EntryBytes, LedgerError> {
        Err(LedgerError(format!("this ledger can't read entry {index}, which a proposal would erase")))
    }

    /// Returns the digest of an entry's tombstone, or `None` if the entry can't be erased.
    fn tombstone_digest(&self, index: LeafIndex) -> Result<Option<Digest>, LedgerError> {
        Ok(digest_of_tombstone(index, &self.item(index)?.0))
    }

    /// Returns the time of the batch that appended an entry, if the ledger can tell.
    fn time_of(&self, index: LeafIndex) -> Option<UnixMillis> {
        let _ = index;
        None
    }

    /// Returns true if the ledger implements [`self_revocation`](Self::self_revocation). Otherwise the core keeps all
    /// revocations in memory and in its stored state.
    fn finds_revocations(&self) -> bool {
        false
    }

    /// Returns a key's revocation of itself, if one took effect. The registry lists only the first of these.
    fn self_revocation(&self, key: &KeyBytes) -> Result<Option<RevocationNotice>, LedgerError> {
        Err(LedgerError(format!("this ledger can't tell whether key {key} has revoked itself")))
    }

    /// Returns the proof that a leaf is in the tree of this size, if the ledger can make it.
    fn inclusion_proof(&self, index: LeafIndex, size: TreeSize) -> Option<InclusionProof> {
        let _ = (index, size);
        None
    }

    /// Stores a checkpoint that a quorum has cosigned. It replaces any other of its size, and need not be the largest.
    fn certify(&mut self, size: TreeSize, note: &str) -> Result<(), LedgerError>;

    /// Offers the largest certified checkpoint with later cosignatures, for readers that ask how fresh the log is.
    /// Receipts must keep the stored one, whose dates are the closer bound.
    fn refresh(&mut self, size: TreeSize, note: &str) {
        let _ = (size, note);
    }

    /// Size of the largest stored checkpoint.
    fn certified(&self) -> TreeSize;

    /// Returns the stored checkpoint with the smallest size that is at least `size`.
    fn certified_from(&self, size: TreeSize) -> Result<Option<String>, LedgerError>;
}

/// Returns the digest of the tombstone for a logged entry or its stand-in, or `None` if the entry can't be erased.
pub(crate) fn digest_of_tombstone(index: LeafIndex, item: &[u8]) -> Option<Digest> {
    let tombstone = match Redaction::decode(item) {
        Some(erased) => erased.tombstone,
        None if is_erasable(item) => Tombstone::of(index, item)?,
        None => return None,
    };
    Some(Digest::of(&tombstone.encode()))
}

/// State of the log after an append.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Appended {
    /// The new size.
    pub size: TreeSize,
    /// The new root.
    pub root: Digest,
}
