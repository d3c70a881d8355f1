//! Entries of other members that wait for their check.
//!
//! A busy member is slow to check entries, so they are sent and requested again. If it checked every copy, it would
//! become slower still.

use std::collections::BTreeMap;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use jurat_crypto::Digest;
use jurat_pbft::ReplicaId;

use crate::pool::Account;

/// Maximum number of remembered entries of one member. Further ones are checked as often as they arrive.
const MAX_ENTRIES: usize = 50_000;
/// Time for which an entry is remembered, in milliseconds. Invalid entries leave only by age, because a
/// check returns only the valid ones.
const MAX_AGE: u64 = 5_000;

/// The leaf hashes of each member's waiting entries, as [halves](Digest::halves), with the times of their arrival. Members
/// are kept apart, because a faulty one can make its own entries wait.
#[derive(Debug)]
pub(super) struct Checks {
    /// The order of these tables depends on the secret seed, so it must never show.
    members: BTreeMap<ReplicaId, HashMap<(u128, u128), PendingCheck, FixedState>>,
    seed: u64,
}

#[derive(Debug)]
struct PendingCheck {
    time: u64,
    account: Account,
}

impl Checks {
    pub(super) const fn new(seed: u64) -> Self {
        Self { members: BTreeMap::new(), seed }
    }

    /// Returns true if a member's copy of an entry waits for its check.
    pub(super) fn has(&self, member: ReplicaId, leaf: &Digest) -> bool {
        self.members.get(&member).is_some_and(|waiting| waiting.contains_key(&leaf.halves()))
    }

    pub(super) fn begin(&mut self, account: Account, leaf: Digest, now: u64) {
        let new = || HashMap::with_hasher(FixedState::with_seed(self.seed));
        let waiting = self.members.entry(account.member()).or_insert_with(new);
        if waiting.len() < MAX_ENTRIES {
            waiting.insert(leaf.halves(), PendingCheck { time: now, account });
        }
    }

    /// Ends a check, and returns the account for which the entry was sent.
    pub(super) fn end(&mut self, member: ReplicaId, leaf: &Digest) -> Option<Account> {
        Some(self.members.get_mut(&member)?.remove(&leaf.halves())?.account)
    }

    /// Forgets all entries of a member.
    pub(super) fn forget(&mut self, member: ReplicaId) {
        self.members.remove(&member);
    }

    /// Forgets old entries.
    pub(super) fn sweep(&mut self, now: u64) {
        self.members.retain(|_, waiting| {
            waiting.retain(|_, arrival| now.saturating_sub(arrival.time) < MAX_AGE);
            !waiting.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_remembered_within_both_limits() {
        let (mut checks, member) = (Checks::new(7), ReplicaId(1));
        let leaf = |number: usize| Digest::of(&number.to_be_bytes());
        (0..=MAX_ENTRIES).for_each(|number| checks.begin(Account::Share(member), leaf(number), 10));
        checks.sweep(9 + MAX_AGE);
        assert_eq!([0, MAX_ENTRIES].map(|number| checks.has(member, &leaf(number))), [true, false]);
        assert!(!checks.has(ReplicaId(2), &leaf(0)));
        checks.sweep(10 + MAX_AGE);
        assert!(checks.members.is_empty());
    }
}
