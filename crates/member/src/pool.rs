//! Pool of checked entries that wait to be ordered.
//!
//! Each entry is charged to an [`Account`]. Every member has a reserved share, which nobody else can use up.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::BuildHasher as _,
};

use foldhash::fast::FixedState;
use hashbrown::{HashTable, hash_table::Entry};
use jurat_crypto::Digest;
use jurat_pbft::{ReplicaId, RequestDigest, Source};

use super::{CheckedEntry, Limits, window::Load};
use jurat_codec::EntryBytes;

/// The account that a waiting entry is charged to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Account {
    /// The share of the member that sent the entry first.
    Share(ReplicaId),
    /// The room for entries that this member has passed on for others.
    Relay(ReplicaId),
    /// Room that is lent for a batch, under this primary. The replica limits the number and size of open batches.
    Loan(ReplicaId),
}

impl Account {
    pub(super) const fn member(self) -> ReplicaId {
        let (Self::Share(member) | Self::Relay(member) | Self::Loan(member)) = self;
        member
    }

    /// Returns the lane in which the account's entries wait.
    pub(super) const fn source(self) -> Source {
        match self {
            Self::Share(member) | Self::Loan(member) => Source::Member(member),
            Self::Relay(member) => Source::Relay(member),
        }
    }

    /// Returns the part of a limit that is reserved. All shares have a half, and all relays an eighth.
    pub(super) const fn reserved(self, limit: usize, members: usize) -> usize {
        limit / (members * if matches!(self, Self::Relay(_)) { 8 } else { 2 })
    }
}

/// The free room that a member may use beyond its reserved share.
#[derive(Clone, Copy)]
pub(super) enum Extra {
    /// As much as it leaves free.
    Half,
    All,
}

/// The room that entries take, by account.
#[derive(Debug, Default)]
struct Accounts {
    shares: BTreeMap<Account, Load>,
    lent: Load,
    costly_operations: BTreeMap<Account, usize>,
}

impl Accounts {
    fn of(&mut self, account: Account) -> &mut Load {
        match account {
            Account::Share(_) | Account::Relay(_) => self.shares.entry(account).or_default(),
            Account::Loan(_) => &mut self.lent,
        }
    }

    fn charge(&mut self, account: Account, entry: &CheckedEntry) {
        let usage = self.of(account);
        usage.entries += 1;
        usage.bytes += entry.bytes().0.len();
        if entry.is_costly() {
            *self.costly_operations.entry(account).or_default() += 1;
        }
    }

    fn release(&mut self, account: Account, entry: &CheckedEntry) {
        let usage = self.of(account);
        usage.entries -= 1;
        usage.bytes -= entry.bytes().0.len();
        if entry.is_costly() {
            self.costly_operations.entry(account).and_modify(|count| *count -= 1);
        }
    }
}

/// Waiting entries, by leaf hash as submitted.
#[derive(Debug)]
pub(super) struct Pool {
    /// The order of this table depends on its secret seed, so it must never show.
    entries: HashTable<Waiting>,
    hasher: FixedState,
    bytes: usize,
    /// Number and size of the private commitments among the entries.
    private: Load,
    accounts: Accounts,
}

#[derive(Debug)]
struct Waiting {
    entry: CheckedEntry,
    account: Account,
    /// Time at which the entry arrived, or was last repeated.
    since: u64,
}

impl Waiting {
    #[inline]
    fn is(&self, leaf: &Digest) -> bool {
        self.entry.leaf() == leaf
    }
}

impl Pool {
    /// Creates an empty pool. Clients choose leaf hashes, so the seed of its table must be secret.
    pub(super) fn new(seed: u64) -> Self {
        Self {
            entries: HashTable::new(),
            hasher: FixedState::with_seed(seed),
            bytes: 0,
            private: Load::default(),
            accounts: Accounts::default(),
        }
    }

    /// Adds an entry; returns true if it is new.
    pub(super) fn insert(&mut self, entry: CheckedEntry, account: Account, now: u64) -> bool {
        let hash = |leaf: &Digest| self.hasher.hash_one(leaf.halves());
        let place = self.entries.entry(
            hash(entry.leaf()),
            |waiting| waiting.is(entry.leaf()),
            |waiting| hash(waiting.entry.leaf()),
        );
        let Entry::Vacant(vacant) = place else { return false };
        self.bytes += entry.bytes().0.len();
        if entry.is_commitment() {
            self.private.entries += 1;
            self.private.bytes += entry.bytes().0.len();
        }
        self.accounts.charge(account, &entry);
        vacant.insert(Waiting { entry, account, since: now });
        true
    }

    /// Returns true if another entry fits an account, in a council of this many `members`.
    pub(super) fn has_room_for(
        &self,
        account: Account,
        extra: Extra,
        members: usize,
        limits: &Limits,
    ) -> bool {
        let fits = |share: usize, all: usize, limit: usize| {
            share < account.reserved(limit, members)
                || match extra {
                    Extra::Half => all + share < limit,
                    Extra::All => all < limit,
                }
        };
        let share = self.load_of(account);
        let lent = self.accounts.lent;
        fits(share.entries, self.len() - lent.entries, limits.max_waiting_entries)
            && fits(share.bytes, self.bytes - lent.bytes, limits.max_waiting_bytes)
    }

    pub(super) fn load_of(&self, account: Account) -> Load {
        self.accounts.shares.get(&account).copied().unwrap_or_default()
    }

    pub(super) fn costly_operations_of(&self, account: Account) -> usize {
        self.accounts.costly_operations.get(&account).copied().unwrap_or(0)
    }

    pub(super) fn account_of(&self, leaf: &Digest) -> Option<Account> {
        self.entries.find(self.hash(leaf), |waiting| waiting.is(leaf)).map(|waiting| waiting.account)
    }

    /// Charges a waiting entry to a member's share. Returns true if it was charged otherwise.
    pub(super) fn transfer(&mut self, leaf: &Digest, to: ReplicaId) -> bool {
        let Some(waiting) = self.entries.find_mut(self.hash(leaf), |waiting| waiting.is(leaf)) else {
            return false;
        };
        let before = std::mem::replace(&mut waiting.account, Account::Share(to));
        self.accounts.release(before, &waiting.entry);
        self.accounts.charge(waiting.account, &waiting.entry);
        before != waiting.account
    }

    /// Returns the entries in lent room, each with its primary.
    pub(super) fn loans(&self) -> BTreeMap<Digest, ReplicaId> {
        let lent = self.entries.iter().filter(|waiting| matches!(waiting.account, Account::Loan(_)));
        lent.take(self.accounts.lent.entries)
            .map(|waiting| (*waiting.entry.leaf(), waiting.account.member()))
            .collect()
    }

    /// Returns the [unverified](CheckedEntry::is_unverified) entries, whatever their accounts.
    pub(super) fn unverified(&self) -> BTreeSet<RequestDigest> {
        let unverified = self.entries.iter().filter(|waiting| waiting.entry.is_unverified());
        unverified.map(|waiting| RequestDigest(*waiting.entry.leaf())).collect()
    }

    #[inline]
    fn hash(&self, leaf: &Digest) -> u64 {
        self.hasher.hash_one(leaf.halves())
    }

    #[inline]
    pub(super) fn find(&self, leaf: &Digest) -> Option<&CheckedEntry> {
        self.entries.find(self.hash(leaf), |waiting| waiting.is(leaf)).map(|waiting| &waiting.entry)
    }

    pub(super) fn get(&self, leaf: &Digest) -> Option<&EntryBytes> {
        self.find(leaf).map(CheckedEntry::bytes)
    }

    pub(super) fn remove(&mut self, leaf: &Digest) -> Option<CheckedEntry> {
        let found = self.entries.find_entry(self.hash(leaf), |waiting| waiting.is(leaf)).ok()?;
        let (Waiting { entry, account, .. }, _) = found.remove();
        self.bytes -= entry.bytes().0.len();
        if entry.is_commitment() {
            self.private.entries -= 1;
            self.private.bytes -= entry.bytes().0.len();
        }
        self.accounts.release(account, &entry);
        Some(entry)
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the number and the bytes of all entries but private commitments.
    pub(super) fn public(&self) -> (usize, usize) {
        (self.len() - self.private.entries, self.bytes - self.private.bytes)
    }

    /// The entries with the results of their checks, by leaf hash.
    pub(super) fn entries(&self) -> impl Iterator<Item = &CheckedEntry> {
        let mut entries: Vec<_> = self.entries.iter().map(|waiting| &waiting.entry).collect();
        entries.sort_unstable_by_key(|entry| entry.leaf());
        entries.into_iter()
    }

    /// Returns the entries of an account and all changes of the council, the oldest first.
    pub(super) fn with_changes(&self, account: Account) -> Vec<(Digest, EntryBytes)> {
        let is_chosen = |waiting: &&Waiting| waiting.account == account || waiting.entry.is_council_change();
        let mut chosen: Vec<_> = self.entries.iter().filter(is_chosen).collect();
        chosen.sort_unstable_by_key(|waiting| (waiting.since, waiting.entry.leaf()));
        chosen.into_iter().map(|waiting| (*waiting.entry.leaf(), waiting.entry.bytes().clone())).collect()
    }

    /// Returns entries that have waited for `age`, until they exceed `bytes`, and restarts their wait. Those of the
    /// account `own` have precedence, and then the oldest. Its entries above `max_own` bytes are left out.
    pub(super) fn overdue(
        &mut self,
        age: u64,
        now: u64,
        bytes: usize,
        own: Account,
        max_own: usize,
    ) -> Vec<(Digest, EntryBytes)> {
        let mut overdue: Vec<_> = self
            .entries
            .iter_mut()
            .filter(|waiting| now.saturating_sub(waiting.since) >= age)
            .filter(|waiting| waiting.account != own || waiting.entry.bytes().0.len() <= max_own)
            .collect();
        overdue
            .sort_unstable_by_key(|waiting| (waiting.account != own, waiting.since, *waiting.entry.leaf()));

        let mut left = Some(bytes);
        overdue
            .into_iter()
            .map_while(|waiting| {
                left = left?.checked_sub(waiting.entry.bytes().0.len());
                waiting.since = now;
                Some((*waiting.entry.leaf(), waiting.entry.bytes().clone()))
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use jurat_log::PrivateCommitment;

    use super::*;

    #[test]
    fn loans_take_no_room_and_a_full_pool_keeps_the_reserved_shares() {
        let limits = Limits { max_waiting_entries: 64, ..Limits::default() };
        let mut entries = (0..=u8::MAX).map(|number| {
            let commitment = Digest::of(&[number]);
            CheckedEntry::commitment(PrivateCommitment { commitment, tag: commitment })
        });
        let mut pool = Pool::new(7);
        for entry in entries.by_ref().take(64) {
            pool.insert(entry, Account::Loan(ReplicaId(0)), 0);
        }

        for (account, extra, room) in [
            (Account::Share(ReplicaId(0)), Extra::Half, 32),
            (Account::Share(ReplicaId(1)), Extra::All, 32),
            (Account::Relay(ReplicaId(2)), Extra::Half, 2),
            (Account::Share(ReplicaId(2)), Extra::Half, 8),
        ] {
            let taken = entries.by_ref().take_while(|entry| {
                pool.has_room_for(account, extra, 4, &limits) && pool.insert(entry.clone(), account, 0)
            });
            assert_eq!(taken.count(), room, "{account:?}");
        }
    }

    #[test]
    fn overdue_entries_take_turns_after_those_of_clients() {
        let entries = [0, 1, 2, 3].map(|number| {
            let commitment = Digest::of(&[number]);
            CheckedEntry::commitment(PrivateCommitment { commitment, tag: commitment })
        });
        let mut pool = Pool::new(7);
        for (now, entry) in (0..).zip(&entries) {
            pool.insert(entry.clone(), Account::Share(ReplicaId((now == 3).into())), now);
        }
        let bytes = entries.map(|entry| (*entry.leaf(), entry.bytes().clone()));
        let (size, own) = (bytes[0].1.0.len(), Account::Share(ReplicaId(1)));
        assert_eq!(pool.overdue(5, 10, 0, own, size), bytes[3..]);
        assert_eq!(pool.overdue(5, 10, size, own, size), bytes[..2]);
        assert_eq!(pool.overdue(5, 10, usize::MAX, own, size), bytes[2..3]);
        assert_eq!(pool.overdue(5, 20, usize::MAX, own, size - 1).len(), 3);
    }
}
