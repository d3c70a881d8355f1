//! Councils: the voting members and the size of a quorum.

use alloc::vec::Vec;

use jurat_crypto::{Digest, NetworkId, VerifyingKey};

use crate::{Change, ChangeError, Epoch, ReplicaId, Sequence, View, epoch::RENEWAL};

/// Maximum number of members in a council. Each batch costs n² messages, and a larger council has no benefit.
pub const MAX_MEMBERS: usize = 100;

/// Number of faulty replicas that `n` replicas tolerate: the largest f with n >= 3f + 1.
#[must_use]
pub const fn max_faulty(n: usize) -> usize {
    n.saturating_sub(1) / 3
}

/// Size of a quorum among `n` replicas: the smallest q for which any two groups of q replicas have a
/// non-faulty one in common, which means 2q - n >= f + 1.
///
/// For n = 3f + 1 this equals the paper's 2f + 1; for other n, 2f + 1 is too small.
#[must_use]
pub const fn quorum(n: usize) -> usize {
    (n + max_faulty(n) + 1).div_ceil(2)
}

/// An error creating a council.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum CouncilError {
    /// A council of two or three members tolerates no fault, but stops if one member fails, which is worse
    /// than a single member.
    #[error(
        "insufficient peers: a council needs {needed} members to survive a fault, {actual} given; or 1, for a log kept alone"
    )]
    InsufficientPeers {
        /// Smallest number of members that tolerates a fault.
        needed: usize,
        /// Actual number of members.
        actual: usize,
    },
    /// The council has more than [`MAX_MEMBERS`] members.
    #[error("a council has at most {MAX_MEMBERS} members, {0} given")]
    TooMany(usize),
    /// Two members have the same key, which would vote twice.
    #[error("members {0} and {1} have the same key")]
    SameKey(ReplicaId, ReplicaId),
}

/// The members of a network in one epoch, with their voting keys.
///
/// A member keeps its id while it belongs to the council, and an id is never reused. The first council has
/// ids from 0 on, and each later member gets the next one.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Council {
    network: NetworkId,
    epoch: Epoch,
    /// Last sequence of the previous epoch.
    base: Sequence,
    /// Members, ordered by id.
    members: Vec<(ReplicaId, VerifyingKey)>,
    /// Id of the next member to join.
    next_id: u16,
    digest: Digest,
}

impl Council {
    /// Creates a network's first council, with distinct keys and 1 or 4 to [`MAX_MEMBERS`] members. Later
    /// councils are derived from it with [`Council::successor`].
    pub fn new(network: NetworkId, epoch: Epoch, members: Vec<VerifyingKey>) -> Result<Self, CouncilError> {
        if members.len() > MAX_MEMBERS {
            return Err(CouncilError::TooMany(members.len()));
        }
        let members: Vec<_> = (0..).map(ReplicaId).zip(members).collect();
        let next_id = members.last().map_or(0, |(id, _)| id.0 + 1);
        Self::of(network, epoch, Sequence(0), members, next_id)
    }

    /// Applies a change to this council and returns the next one, which decides the sequences after `base`.
    /// There is no other way from one epoch to the next.
    ///
    /// A new member gets the next id, which no other member has or had.
    pub fn successor(&self, change: &Change, base: Sequence) -> Result<Self, ChangeError> {
        self.successor_with(change, &[], base)
    }

    /// Like [`successor`](Self::successor), with the keys of members that join together with that of the change. A
    /// council of one can only grow by three at once.
    pub fn successor_with(
        &self,
        change: &Change,
        companions: &[VerifyingKey],
        base: Sequence,
    ) -> Result<Self, ChangeError> {
        let mut members = self.members.clone();
        let mut next_id = self.next_id;
        for join in change.joins().into_iter().chain(companions) {
            // The leaving member's key is compared too: a member can't replace itself under another id.
            if let Some(holder) = self.id_of(join) {
                return Err(CouncilError::SameKey(holder, ReplicaId(next_id)).into());
            }
            members.push((ReplicaId(next_id), *join));
            next_id = next_id.checked_add(1).filter(|id| *id < RENEWAL).ok_or(ChangeError::NoMoreIds)?;
        }
        if let Some(leave) = change.leaves() {
            let place = self.members.binary_search_by_key(&leave, |(id, _)| *id);
            members.remove(place.map_err(|_| ChangeError::NoSuchMember(leave))?);
        }
        if let Some((member, key)) = change.renews() {
            if let Some(holder) = self.id_of(key) {
                return Err(CouncilError::SameKey(holder, member).into());
            }
            let seat = members.iter_mut().find(|(id, _)| *id == member);
            seat.ok_or(ChangeError::NoSuchMember(member))?.1 = *key;
        }
        if base <= self.base {
            return Err(ChangeError::Backwards { base, previous: self.base });
        }
        let epoch = Epoch(self.epoch.0.saturating_add(1));
        Ok(Self::of(self.network, epoch, base, members, next_id)?)
    }

    fn of(
        network: NetworkId,
        epoch: Epoch,
        base: Sequence,
        members: Vec<(ReplicaId, VerifyingKey)>,
        next_id: u16,
    ) -> Result<Self, CouncilError> {
        match members.len() {
            actual @ (0 | 2 | 3) => return Err(CouncilError::InsufficientPeers { needed: 4, actual }),
            n if n > MAX_MEMBERS => return Err(CouncilError::TooMany(n)),
            _ => {}
        }
        for (i, (id, key)) in members.iter().enumerate() {
            if let Some((other, _)) = members[..i].iter().find(|(_, earlier)| earlier == key) {
                return Err(CouncilError::SameKey(*other, *id));
            }
        }
        let mut parts: Vec<&[u8]> = alloc::vec![b"jurat/v1/council\n".as_slice()];
        parts.extend(members.iter().map(|(_, key)| key.as_bytes().as_slice()));
        let digest = Digest::of_parts(&parts);
        Ok(Self { network, epoch, base, members, next_id, digest })
    }

    /// Network of the council.
    #[must_use]
    pub const fn network(&self) -> NetworkId {
        self.network
    }

    /// Epoch of the council.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Last sequence of the previous epoch; 0 for the first council. This council decides the sequences after
    /// it.
    #[must_use]
    pub const fn base(&self) -> Sequence {
        self.base
    }

    /// SHA-256 over the members' keys, ordered by id. Every signed vote includes it, so that the vote is
    /// invalid in any other council.
    #[must_use]
    pub const fn digest(&self) -> &Digest {
        &self.digest
    }

    /// Number of members.
    #[must_use]
    pub fn size(&self) -> usize {
        self.members.len()
    }

    /// Ids of all members, in ascending order.
    pub fn members(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        self.members.iter().map(|(id, _)| *id).collect::<Vec<_>>().into_iter()
    }

    /// Returns a member's voting key.
    #[must_use]
    pub fn key(&self, id: ReplicaId) -> Option<&VerifyingKey> {
        let place = self.members.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        Some(&self.members[place].1)
    }

    /// Returns true if this is the id of a member.
    #[must_use]
    pub fn contains(&self, id: ReplicaId) -> bool {
        self.key(id).is_some()
    }

    /// Returns true if this is the id of a current or former member.
    #[must_use]
    pub const fn knew(&self, id: ReplicaId) -> bool {
        id.0 < self.next_id
    }

    /// Returns true if the next new member gets this id.
    #[must_use]
    pub const fn is_next(&self, id: ReplicaId) -> bool {
        id.0 == self.next_id
    }

    /// Returns true if the next change may give a new member this id.
    pub(crate) fn may_seat(&self, id: ReplicaId) -> bool {
        let seats = if self.size() == 1 { 3 } else { 1 };
        id.0.checked_sub(self.next_id).is_some_and(|place| place < seats)
    }

    /// Returns the member with this voting key.
    #[must_use]
    pub fn id_of(&self, key: &VerifyingKey) -> Option<ReplicaId> {
        self.members.iter().find(|(_, member)| member == key).map(|(id, _)| *id)
    }

    /// Number of members that may be faulty (f).
    #[must_use]
    pub fn max_faulty(&self) -> usize {
        max_faulty(self.size())
    }

    /// Number of members in a quorum.
    #[must_use]
    pub fn quorum(&self) -> usize {
        quorum(self.size())
    }

    /// Returns the primary of a view. The members take turns (section 4.1 of the TOCS paper).
    #[must_use]
    pub fn primary(&self, view: View) -> ReplicaId {
        // A council has at least one member, and the remainder is below the number of members.
        let place = usize::try_from(view.0 % self.members.len() as u64).unwrap_or(0);
        self.members[place].0
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::SigningKey;
    use proptest::prelude::*;

    use super::*;

    fn council(n: u8) -> Result<Council, CouncilError> {
        let keys = (0..n).map(|i| SigningKey::from_seed(&[i; 32]).verifying_key()).collect();
        Council::new(NetworkId(Digest::of(b"test")), Epoch(0), keys)
    }

    #[test]
    fn sizes_that_survive_nothing_are_refused() {
        for n in [0, 2, 3] {
            let actual = usize::from(n);
            assert_eq!(council(n), Err(CouncilError::InsufficientPeers { needed: 4, actual }));
        }
        assert_eq!(council(101), Err(CouncilError::TooMany(101)));
        assert_eq!(council(1).unwrap().quorum(), 1);
    }

    #[test]
    fn a_key_votes_once() {
        let key = |i: u8| SigningKey::from_seed(&[i; 32]).verifying_key();
        let keys = alloc::vec![key(1), key(2), key(3), key(2)];
        let refused = Council::new(NetworkId(Digest::of(b"test")), Epoch(0), keys);
        assert_eq!(refused, Err(CouncilError::SameKey(ReplicaId(1), ReplicaId(3))));
    }

    #[test]
    fn each_key_counts_in_the_digest() {
        let keys = |other: u8| (0..4).map(|i| if i == other { i + 100 } else { i }).collect::<Vec<u8>>();
        let digests = (0..5).map(|other| {
            let keys = keys(other).iter().map(|i| SigningKey::from_seed(&[*i; 32]).verifying_key()).collect();
            *Council::new(NetworkId(Digest::of(b"test")), Epoch(0), keys).unwrap().digest()
        });
        assert_eq!(digests.collect::<alloc::collections::BTreeSet<_>>().len(), 5);
    }

    #[test]
    fn quorums_of_the_design_page() {
        let table = [(1, 1), (4, 3), (5, 4), (6, 4), (7, 5), (8, 6), (9, 6), (10, 7), (31, 21)];
        for (n, expected) in table {
            assert_eq!(quorum(n), expected, "n = {n}");
        }
    }

    /// Checks both safety and liveness for every possible size of a council.
    #[test]
    fn quorums_intersect_in_an_honest_replica_and_can_be_reached() {
        for n in (1..=1).chain(4..=MAX_MEMBERS) {
            let (f, q) = (max_faulty(n), quorum(n));
            assert!(n > 3 * f, "n = {n}");
            assert!(2 * q > n + f, "safety at n = {n}");
            assert!(2 * (q - 1) < n + f + 1, "no smaller quorum is safe at n = {n}");
            assert!(q <= n - f, "liveness at n = {n}");
        }
    }

    proptest! {
        #[test]
        fn every_member_gets_its_turn(n in 4_u8..32, view in 0..u64::MAX - 32) {
            let council = council(n).unwrap();
            let mut primaries: Vec<_> =
                (0..u64::from(n)).map(|i| council.primary(View(view + i))).collect();
            primaries.sort_unstable();
            prop_assert_eq!(primaries, council.members().collect::<Vec<_>>());
        }
    }
}
