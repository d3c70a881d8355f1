//! Pool of checked entries that wait to be ordered.

use std::{collections::BTreeMap, hash::BuildHasher as _, hint::black_box};

use foldhash::fast::FixedState;
use hashbrown::{HashTable, hash_table::Entry};
use jurat_crypto::Digest;
use jurat_pbft::ReplicaId;

use super::{CheckedEntry, EntryBytes};

/// Waiting entries, by leaf hash as submitted.
#[derive(Debug)]
pub(super) struct Pool {
    /// The order of this table depends on its secret seed, so it must never show.
    entries: HashTable<Waiting>,
    hasher: FixedState,
    bytes: usize,
    /// Number and total size of the entries that each member was the first to send.
    shares: BTreeMap<ReplicaId, (usize, usize)>,
}

#[derive(Debug)]
struct Waiting {
    entry: CheckedEntry,
    from: ReplicaId,
    since: u64,
    /// Members to which the entry was sent because it was overdue.
    sent_to: Vec<ReplicaId>,
}

impl Waiting {
    #[inline]
    fn is(&self, leaf: &Digest) -> bool {
        self.entry.leaf() == leaf
    }
}

impl Pool {
    /// Creates an empty pool. Clients choose leaf hashes, so the seed of its table must be secret.
    pub(super) const fn new(seed: u64) -> Self {
        Self {
            entries: HashTable::new(),
            hasher: FixedState::with_seed(seed),
            bytes: 0,
            shares: BTreeMap::new(),
        }
    }

    /// Adds an entry from a member; returns true if it is new.
    pub(super) fn insert(&mut self, entry: CheckedEntry, from: ReplicaId, now: u64) -> bool {
        let hash = |leaf: &Digest| self.hasher.hash_one(leaf.halves());
        let place = self.entries.entry(
            hash(entry.leaf()),
            |waiting| waiting.is(entry.leaf()),
            |waiting| hash(waiting.entry.leaf()),
        );
        let Entry::Vacant(vacant) = place else { return false };
        let bytes = entry.bytes().0.len();
        self.bytes += bytes;
        let share = self.shares.entry(from).or_default();
        *share = (share.0 + 1, share.1 + bytes);
        vacant.insert(Waiting { entry, from, since: now, sent_to: Vec::new() });
        true
    }

    /// Returns true if another entry from this member fits. A member's share may be as large as the remaining
    /// space, so that a flood by one leaves room for all others.
    pub(super) fn has_room_for(&self, from: ReplicaId, max_entries: usize, max_bytes: usize) -> bool {
        let (entries, bytes) = self.shares.get(&from).copied().unwrap_or_default();
        entries < max_entries.saturating_sub(self.len()) && bytes < max_bytes.saturating_sub(self.bytes)
    }

    #[inline]
    fn hash(&self, leaf: &Digest) -> u64 {
        self.hasher.hash_one(leaf.halves())
    }

    #[inline]
    fn find(&self, leaf: &Digest) -> Option<&CheckedEntry> {
        self.entries.find(self.hash(leaf), |waiting| waiting.is(leaf)).map(|waiting| &waiting.entry)
    }

    pub(super) fn get(&self, leaf: &Digest) -> Option<&EntryBytes> {
        self.find(leaf).map(CheckedEntry::bytes)
    }

    /// Brings these entries into the processor's cache, waiting for the memory of many at once.
    pub(super) fn prefetch<'a>(&self, leaves: impl Iterator<Item = &'a Digest>) {
        let found: Vec<_> = leaves.filter_map(|leaf| self.find(leaf)).collect();
        black_box(found.into_iter().fold(0, |read, entry| read ^ entry.touch()));
    }

    pub(super) fn remove(&mut self, leaf: &Digest) -> Option<CheckedEntry> {
        let found = self.entries.find_entry(self.hash(leaf), |waiting| waiting.is(leaf)).ok()?;
        let (Waiting { entry, from, .. }, _) = found.remove();
        let bytes = entry.bytes().0.len();
        self.bytes -= bytes;
        if let Some(share) = self.shares.get_mut(&from) {
            *share = (share.0 - 1, share.1 - bytes);
            if share.0 == 0 {
                self.shares.remove(&from);
            }
        }
        Some(entry)
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Digest, &EntryBytes)> {
        self.entries().map(|entry| (entry.leaf(), entry.bytes()))
    }

    /// The entries with the results of their checks, by leaf hash.
    pub(super) fn entries(&self) -> impl Iterator<Item = &CheckedEntry> {
        let mut entries: Vec<_> = self.entries.iter().map(|waiting| &waiting.entry).collect();
        entries.sort_unstable_by_key(|entry| entry.leaf());
        entries.into_iter()
    }

    /// Returns up to `limit` entries and `bytes` bytes that have been waiting since before `before`, and restarts
    /// their waiting time at `now`. The oldest are chosen, because the primary is judged by them.
    pub(super) fn overdue(
        &mut self,
        before: u64,
        now: u64,
        limit: usize,
        mut bytes: usize,
    ) -> Vec<(Digest, EntryBytes)> {
        let mut overdue: Vec<_> = self.entries.iter_mut().filter(|waiting| waiting.since < before).collect();
        overdue.sort_unstable_by_key(|waiting| (waiting.since, *waiting.entry.leaf()));
        overdue
            .into_iter()
            .take(limit)
            .map_while(|waiting| {
                bytes = bytes.checked_sub(waiting.entry.bytes().0.len())?;
                waiting.since = now;
                Some((*waiting.entry.leaf(), waiting.entry.bytes().clone()))
            })
            .collect()
    }

    /// Records that an overdue entry is sent to a member. Returns true if it has not crossed their link yet. The entries
    /// of this node's clients, whose sender is `own`, went to all members at once.
    pub(super) fn note_sent(&mut self, leaf: &Digest, to: ReplicaId, own: ReplicaId) -> bool {
        let Some(Waiting { from, sent_to, .. }) =
            self.entries.find_mut(self.hash(leaf), |waiting| waiting.is(leaf))
        else {
            return false;
        };
        let is_first = ![own, to].contains(from) && !sent_to.contains(&to);
        if is_first {
            sent_to.push(to);
        }
        is_first
    }
}

#[cfg(test)]
mod tests {
    use jurat_log::PrivateCommitment;

    use super::*;

    #[test]
    fn overdue_entries_take_turns_within_both_limits() {
        let entries = [0, 1, 2, 3].map(|number| {
            let commitment = Digest::of(&[number]);
            CheckedEntry::commitment(PrivateCommitment { commitment, tag: commitment })
        });
        let mut pool = Pool::new(7);
        for (now, entry) in (0..).zip(&entries) {
            pool.insert(entry.clone(), ReplicaId(0), now);
        }
        let bytes = entries.map(|entry| (*entry.leaf(), entry.bytes().clone()));
        assert_eq!(pool.overdue(10, 10, 9, 3 * bytes[0].1.0.len() - 1), bytes[..2]);
        assert_eq!(pool.overdue(10, 10, 1, usize::MAX), bytes[2..3]);
        assert_eq!(pool.overdue(10, 10, 9, usize::MAX), bytes[3..]);
    }
}
