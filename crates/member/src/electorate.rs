//! The members of an epoch in their role as signers of checkpoints.

use std::collections::BTreeMap;

use jurat_crypto::Vkey;
use jurat_log::{Note, Policy};
use jurat_pbft::{Epoch, ReplicaId};

use super::cosigning::holds_strictly;
use jurat_council::{CouncilHistory, GenesisError, Member};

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

    /// Returns a copy of a note with only the valid lines of these members, if those certify it. Whoever sends a note
    /// can add lines to it in anyone's name.
    pub(super) fn certified(&self, note: &Note) -> Option<Note> {
        let signed = |key: &Vkey| {
            let line = note.signatures().iter().find(|line| line.is_by(key))?;
            holds_strictly(line, note.text(), key).then(|| line.clone())
        };
        let mut logs = self.members().filter_map(|member| signed(&member.log));
        let mut kept = Note::new(note.text().clone(), logs.next()?);
        let cosignatures = self.members().filter_map(|member| signed(&member.cosign));
        for line in cosignatures.chain(logs) {
            if kept.add(line).is_err() {
                break;
            }
        }
        self.policy().check(&kept).ok()?;
        Some(kept)
    }

    /// The policy that a certified note must satisfy.
    pub(super) const fn policy(&self) -> &Policy {
        &self.policy
    }
}
