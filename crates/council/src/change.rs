//! Changes of the council: a member joins, leaves or is replaced. A quorum of the members must have signed
//! the change, or proposals must have been approved for it.

mod authority;
mod invitation;
mod layout;
pub(crate) mod rejoin;
mod renewal;

use jurat_crypto::{Domain, NetworkId, Signature, SigningKey};
use jurat_log::{Entry, EntryError, OpaqueChange};
use jurat_pbft::{ChangeError, Epoch, ReplicaId};
use jurat_trust::{ActionProof, ProposalId};

use self::invitation::Invitation;
use super::{MemberName, Newcomer, NewcomerError};

/// Domain label of members' signatures on a change, made with their voting keys.
const CHANGE: Domain = Domain::new("jurat/v1/council-change");

/// The joining and the leaving member of a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MembershipChange {
    /// A node joins, with the next id.
    Add(Newcomer),
    /// A member leaves.
    Remove(ReplicaId),
    /// A member leaves, and a node joins in its place with the next id.
    Replace {
        /// Id of the leaving member.
        leave: ReplicaId,
        /// The joining node.
        join: Newcomer,
    },
}

impl MembershipChange {
    /// The joining node.
    #[must_use]
    pub const fn joins(&self) -> Option<&Newcomer> {
        match self {
            Self::Add(join) | Self::Replace { join, .. } => Some(join),
            Self::Remove(_) => None,
        }
    }

    /// Id of the leaving member.
    #[must_use]
    pub const fn leaves(&self) -> Option<ReplicaId> {
        match self {
            Self::Add(_) => None,
            Self::Remove(leave) | Self::Replace { leave, .. } => Some(*leave),
        }
    }
}

/// The authority for a change.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Authority {
    /// Signatures of members, by strictly ascending ids.
    Members(Vec<(ReplicaId, Signature)>),
    /// Approved proposals.
    Proposals(Approved),
    /// The keys of the member that rejoins.
    Own(Box<rejoin::Rejoin>),
}

/// The proposals that authorise a change. If one suffices, both ids are the same.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Approved {
    /// Proposal to add the joining node.
    add: ProposalId,
    /// Proposal to remove the leaving member.
    remove: ProposalId,
    /// Proof that the registry has executed the first proposal. It is included in the steps of a council's
    /// history, but not in log entries.
    proof: Option<Box<ActionProof>>,
}

/// A change of the council, with the signatures of the members that support it or with the proposals approved
/// for it.
///
/// It names the epoch that it ends, so it can be executed at most once, and only by the intended council.
///
/// [Create](Self::new) one, have a quorum [`sign`](Self::sign) it, and submit [its entry](Self::to_entry).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CouncilChange {
    epoch: Epoch,
    change: MembershipChange,
    authority: Authority,
    /// Present if a solo log grows. `change` then adds the first of its three newcomers.
    invitation: Option<Box<Invitation>>,
}

/// Reasons for which a change does not take effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeRefusal {
    /// The change ends a different epoch from the council's current one.
    #[error(
        "the change ends epoch {change}, and the council is in epoch {council}: make a new request with the command that made this one"
    )]
    OtherEpoch {
        /// Epoch that the change ends.
        change: Epoch,
        /// Current epoch of the council.
        council: Epoch,
    },
    /// Too few members have signed.
    #[error(
        "{have} of {of} members signed the change, {need} must: ask more of them to run 'jurat council sign'"
    )]
    TooFew {
        /// Number of members that have signed.
        have: usize,
        /// Number of signatures needed.
        need: usize,
        /// Number of members.
        of: usize,
    },
    /// The proposal was not approved, or was for a different change.
    #[error(
        "proposal {0} is not approved, or is for another change: see 'jurat proposal check', and make a new request if the keys differ"
    )]
    NotProposed(ProposalId),
    /// A signer is not a member of the council.
    #[error("replica {0} signed the change, but is not a member in epoch {1}")]
    NotAMember(ReplicaId, Epoch),
    /// A signature is invalid.
    #[error("the signature of member {0} on the change is not valid")]
    Signature(MemberName),
    /// The description of the joining node is invalid.
    #[error(transparent)]
    Newcomer(#[from] NewcomerError),
    /// The name belongs to a current or former member.
    #[error("a current or former member has the name {0}: choose another for the newcomer")]
    NameTaken(MemberName),
    /// The policy that verifies receipts can't contain a member of this name.
    #[error("{name} can't be a member's name, as nobody could verify receipts ({reason}): choose another")]
    Unnameable {
        /// Name of the joining node.
        name: MemberName,
        /// The policy's error.
        reason: String,
    },
    /// A key belongs to a current or former member.
    #[error("a key of {newcomer} belongs or belonged to member {holder}: create a new seed for the newcomer")]
    KeyTaken {
        /// Name of the joining node.
        newcomer: MemberName,
        /// Name of the member that has the key.
        holder: MemberName,
    },
    /// The result would not be a valid council.
    #[error(transparent)]
    Change(#[from] ChangeError),
}

impl CouncilChange {
    /// Creates a change without signatures.
    #[must_use]
    pub const fn new(epoch: Epoch, change: MembershipChange) -> Self {
        Self { epoch, change, authority: Authority::Members(Vec::new()), invitation: None }
    }

    /// Replaces the authority of the change with an approved proposal. It then needs no signatures of
    /// members.
    #[must_use]
    pub fn by_proposal(self, proposal: ProposalId) -> Self {
        self.by_proposals(proposal, proposal)
    }

    /// Replaces the authority of the change with two approved proposals: one to add the joining node, and one
    /// to remove the leaving member. It then needs no signatures of members.
    #[must_use]
    pub fn by_proposals(self, add: ProposalId, remove: ProposalId) -> Self {
        // No proposal can make a solo log grow.
        Self {
            authority: Authority::Proposals(Approved { add, remove, proof: None }),
            invitation: None,
            ..self
        }
    }

    /// Returns the proposal that authorises the change, if it is based on proposals. For a replacement, this
    /// is the one that adds the node.
    #[must_use]
    pub const fn proposal(&self) -> Option<ProposalId> {
        match self.authority {
            Authority::Proposals(Approved { add, .. }) => Some(add),
            Authority::Members(_) | Authority::Own(_) => None,
        }
    }

    /// Epoch that the change ends.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The joining and the leaving member. If a solo log grows, this has only the first of its
    /// [newcomers](Self::newcomers).
    #[must_use]
    pub const fn change(&self) -> &MembershipChange {
        &self.change
    }

    /// Ids of the signers, in ascending order. Their signatures are not verified;
    /// [`authorise`](Self::authorise) does that.
    pub fn signers(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        self.signatures().iter().map(|(id, _)| *id)
    }

    fn signatures(&self) -> &[(ReplicaId, Signature)] {
        match &self.authority {
            Authority::Members(signatures) => signatures,
            Authority::Proposals(_) | Authority::Own(_) => &[],
        }
    }

    /// Adds a member's signature, made with its [voting key](crate::CouncilHistory::voting_key). It replaces an earlier one by the same member, and any proposals.
    pub fn sign(&mut self, id: ReplicaId, vote: &SigningKey, network: NetworkId) {
        let signature = CHANGE.sign(vote, network, &self.body());
        self.insert(id, signature);
    }

    /// Returns true if two changes differ at most in their authority.
    #[must_use]
    pub fn is_copy_of(&self, other: &Self) -> bool {
        (self.epoch, &self.change, &self.invitation) == (other.epoch, &other.change, &other.invitation)
    }

    /// Adds the signatures of another copy of this change. Returns false if the other change is different.
    pub fn merge(&mut self, other: &Self) -> bool {
        let same = self.is_copy_of(other);
        if same {
            for (id, signature) in other.signatures() {
                self.insert(*id, *signature);
            }
        }
        same
    }

    fn insert(&mut self, id: ReplicaId, signature: Signature) {
        let mut signatures = self.signatures().to_vec();
        match signatures.binary_search_by_key(&id, |(id, _)| *id) {
            Ok(place) => signatures[place].1 = signature,
            Err(place) => signatures.insert(place, (id, signature)),
        }
        self.authority = Authority::Members(signatures);
    }

    /// Creates the log entry that submits the change.
    pub fn to_entry(&self) -> Result<Entry, EntryError> {
        OpaqueChange::new(self.encode()).map(Entry::CouncilChange)
    }
}
