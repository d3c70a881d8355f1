//! The members of an epoch in their role as signers of checkpoints.

use std::collections::BTreeMap;

use jurat_log::Policy;
use jurat_pbft::{Epoch, ReplicaId};

use super::{CouncilHistory, GenesisError, Member};

/// The members that certify the checkpoints of an epoch.
#[derive(Debug)]
pub(super) struct Electorate {
    members: BTreeMap<ReplicaId, Member>,
    quorum: usize,
    policy: Policy,
}

impl Electorate {
    /// Returns the members of an epoch, or `None` if the history does not reach it.
    pub(super) fn of(history: &CouncilHistory, epoch: Epoch) -> Option<Result<Self, GenesisError>> {
        let quorum = history.chain().council_of(epoch)?.quorum();
        let members = history.members_of(epoch).map(|seat| (seat.id, seat.member.clone())).collect();
        let policy = history.policy_of(epoch).transpose()?;
        Some(policy.map(|policy| Self { members, quorum, policy }))
    }

    /// Returns a member with its keys.
    pub(super) fn member(&self, id: ReplicaId) -> Option<&Member> {
        self.members.get(&id)
    }

    /// All members with their keys, ordered by id.
    pub(super) fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.values()
    }

    /// Ids of all members.
    pub(super) fn ids(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        self.members.keys().copied()
    }

    /// Number of members that must sign to certify a checkpoint.
    pub(super) const fn quorum(&self) -> usize {
        self.quorum
    }

    /// The policy that a certified note must satisfy.
    pub(super) const fn policy(&self) -> &Policy {
        &self.policy
    }
}
