//! Events: the effects of an operation, for code that reacts to them and for people.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    Action, ActionError, FederationId, KeyBytes, KeyGroup, ProposalId, ProposalStatus, Revocation, Score,
    TeamId,
};

/// An effect of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A federation was registered.
    FederationRegistered(FederationId),
    /// A federation changed its settings.
    FederationConfigured(FederationId),
    /// A federation was dissolved.
    FederationDissolved(FederationId),
    /// A federation was quarantined.
    FederationQuarantined {
        /// The federation.
        federation: FederationId,
        /// The digest of the evidence.
        evidence: Digest,
    },
    /// A team was added, activated or deactivated.
    TeamSet {
        /// The federation.
        federation: FederationId,
        /// The team.
        team: TeamId,
        /// True if the team is active now.
        active: bool,
    },
    /// Keys were added to a group, or attestors' keys were vouched for.
    KeysAdded {
        /// The federation.
        federation: FederationId,
        /// The keys.
        keys: Vec<KeyBytes>,
    },
    /// The threshold of a group was set.
    ThresholdSet {
        /// The federation.
        federation: FederationId,
        /// The group.
        group: KeyGroup,
        /// Number of the group's keys that have to sign.
        threshold: u8,
    },
    /// A key was replaced by another.
    KeyRotated {
        /// The federation.
        federation: FederationId,
        /// The replaced key.
        key: KeyBytes,
        /// The new key.
        replaced_by: KeyBytes,
        /// Grace period of the replaced key.
        revocation: Revocation,
    },
    /// A key was revoked.
    KeyRevoked {
        /// The federation.
        federation: FederationId,
        /// The key.
        key: KeyBytes,
        /// Grace period of the key.
        revocation: Revocation,
    },
    /// A signature by a replaced or revoked key counted, since the key was in its grace period.
    SignedInGrace {
        /// The federation.
        federation: FederationId,
        /// The key.
        key: KeyBytes,
    },
    /// Trust was established.
    TrustEstablished {
        /// The trusting federation.
        source: FederationId,
        /// The trusted federation.
        target: FederationId,
    },
    /// The relationship of an established trust, or its permission to witness, was set.
    TrustChanged {
        /// The trusting federation.
        source: FederationId,
        /// The trusted federation.
        target: FederationId,
    },
    /// An interaction was recorded.
    Interaction {
        /// The federation that recorded it.
        source: FederationId,
        /// The other federation.
        target: FederationId,
        /// True if the interaction was successful.
        successful: bool,
        /// The score before.
        from: Score,
        /// The score after.
        to: Score,
    },
    /// A score was set directly.
    ScoreSet {
        /// The trusting federation.
        source: FederationId,
        /// The trusted federation.
        target: FederationId,
        /// The score before.
        from: Score,
        /// The score after.
        to: Score,
    },
    /// A proposal was made.
    Proposed(ProposalId),
    /// A proposal was flagged for reciprocity. Under a stricter policy it would have been refused.
    ReciprocityFlagged {
        /// The proposal.
        proposal: ProposalId,
        /// The proposer's partner.
        partner: FederationId,
    },
    /// A federation approved a proposal.
    ProposalApprovedBy {
        /// The proposal.
        proposal: ProposalId,
        /// The approving federation.
        federation: FederationId,
    },
    /// A team witnessed a proposal.
    ProposalWitnessed {
        /// The proposal.
        proposal: ProposalId,
        /// The witness team's federation.
        federation: FederationId,
        /// The witness team.
        team: TeamId,
    },
    /// A proposal reached its final status.
    ProposalEnded {
        /// The proposal.
        proposal: ProposalId,
        /// The final status.
        status: ProposalStatus,
    },
    /// An approved proposal's action was carried out. The node acts on it.
    ActionCarriedOut {
        /// The proposal.
        proposal: ProposalId,
        /// The action.
        action: Action,
    },
    /// An approved proposal's action could no longer be carried out.
    ActionVoid {
        /// The proposal.
        proposal: ProposalId,
        /// The reason.
        reason: ActionError,
    },
}
