//! Reasons for which the registry refuses operations. Each has a type of its own and names the obstacle.

use jurat_crypto::Digest;

use crate::{
    ActionError, FederationId, KeyBytes, KeyGroup, OrderedTime, ProposalId, ProposalStatus, Score,
    SequenceDomain, Status, TeamId,
};

/// An error applying an operation. The registry's state is unchanged, to the byte.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Rejection {
    /// Ordered time went backwards.
    #[error("ordered time can't go back from {from} to {to}")]
    TimeWentBack {
        /// The registry's time.
        from: OrderedTime,
        /// The earlier time that was given.
        to: OrderedTime,
    },
    /// The operation was signed for another network.
    #[error("the operation was signed for another network")]
    OtherNetwork,
    /// The federation is not registered. Ids are compared exactly.
    #[error("there is no federation {0}")]
    UnknownFederation(FederationId),
    /// The id is already registered.
    #[error("federation {0} exists already")]
    FederationExists(FederationId),
    /// The federation is suspended, quarantined or dissolved.
    #[error("federation {federation} is {status}")]
    NotActive {
        /// The federation.
        federation: FederationId,
        /// Its status.
        status: Status,
    },
    /// The federation has too few active teams to propose, approve or witness.
    #[error("federation {federation} is not operational: {teams} active teams, needs {needed}")]
    NotOperational {
        /// The federation.
        federation: FederationId,
        /// Number of its active teams.
        teams: usize,
        /// Number of active teams that it needs.
        needed: u8,
    },
    /// The federation has no such team.
    #[error("federation {federation} has no team {team}")]
    UnknownTeam {
        /// The federation.
        federation: FederationId,
        /// The team.
        team: TeamId,
    },
    /// The team is inactive.
    #[error("team {team} of federation {federation} is not active")]
    InactiveTeam {
        /// The federation.
        federation: FederationId,
        /// The team.
        team: TeamId,
    },
    /// The federation already has this team, or the operation adds it twice.
    #[error("federation {federation} has team {team} already")]
    TeamExists {
        /// The federation.
        federation: FederationId,
        /// The team.
        team: TeamId,
    },
    /// The sequence number is not above the last one: the operation is a replay, or was signed too long ago.
    #[error("sequence {given} of {federation} for {domain} is stale; the last one was {last}")]
    StaleSequence {
        /// The federation.
        federation: FederationId,
        /// The domain of the sequence.
        domain: SequenceDomain,
        /// The last sequence number.
        last: u64,
        /// The sequence number of the operation.
        given: u64,
    },
    /// The sequence number is so far ahead that it would use up the domain.
    #[error("sequence {given} of {federation} for {domain} is too far above {last}; sign with a lower one")]
    SequenceTooFar {
        /// The federation.
        federation: FederationId,
        /// The domain of the sequence.
        domain: SequenceDomain,
        /// The last sequence number.
        last: u64,
        /// The sequence number of the operation.
        given: u64,
    },
    /// A signing key is not registered.
    #[error("key {0} is not registered")]
    UnknownSigner(KeyBytes),
    /// A signing key has no part in this operation.
    #[error("key {0} has no part in this operation; leave its signature out")]
    StraySigner(KeyBytes),
    /// The key was replaced or revoked, and its grace period has ended or can't change.
    #[error("key {key} was rotated or revoked; its last moment is {grace_until}")]
    RevokedKey {
        /// The key.
        key: KeyBytes,
        /// Last moment at which its signatures count.
        grace_until: OrderedTime,
    },
    /// A key in its grace period signed a change of keys, teams or settings.
    #[error(
        "key {0} was rotated or revoked; in its grace period it can't sign changes to keys, teams or settings"
    )]
    RetiredKey(KeyBytes),
    /// Two signing keys belong to one person: one key replaced the other.
    #[error("keys {one} and {other} belong to the same person, whose signature counts once")]
    SamePerson {
        /// The first key.
        one: KeyBytes,
        /// The second key.
        other: KeyBytes,
    },
    /// Too few keys of a group signed.
    #[error("{group} of federation {federation} needs {needed} signatures and has {present}")]
    TooFewSignatures {
        /// The federation.
        federation: FederationId,
        /// The group.
        group: KeyGroup,
        /// The group's threshold.
        needed: u8,
        /// Number of the group's signatures.
        present: u8,
    },
    /// A required key did not sign.
    #[error("key {0} must sign too")]
    MissingSignature(KeyBytes),
    /// The key is, or once was, registered.
    #[error("key {0} is or was in use; choose a new one")]
    KeyInUse(KeyBytes),
    /// The federation has no such key.
    #[error("federation {federation} has no key {key}")]
    UnknownKey {
        /// The federation.
        federation: FederationId,
        /// The key.
        key: KeyBytes,
    },
    /// A group would have fewer keys than its threshold, or a threshold of zero.
    #[error("{group} would have {keys} keys and a threshold of {threshold}")]
    ThresholdOutOfReach {
        /// The group.
        group: KeyGroup,
        /// Number of keys that it would have.
        keys: usize,
        /// Its new threshold.
        threshold: u8,
    },
    /// The grace period ends before the revocation.
    #[error("the grace period ends at {grace_until}, before the key is revoked at {revoked_at}")]
    GraceBeforeRevocation {
        /// Time of the revocation.
        revoked_at: OrderedTime,
        /// Requested end of the grace period.
        grace_until: OrderedTime,
    },
    /// The grace period is longer than [`MAX_GRACE_DAYS`](crate::MAX_GRACE_DAYS).
    #[error(
        "a grace period from {revoked_at} to {grace_until} is longer than {} days",
        crate::MAX_GRACE_DAYS
    )]
    GraceTooLong {
        /// Time of the revocation.
        revoked_at: OrderedTime,
        /// Requested end of the grace period.
        grace_until: OrderedTime,
    },
    /// The key replaced another one less than a day ago.
    #[error(
        "key {key} is new, and can't be rotated before {earliest}; the admins can add another key and revoke it"
    )]
    RotationTooSoon {
        /// The key.
        key: KeyBytes,
        /// Earliest time of its rotation.
        earliest: OrderedTime,
    },
    /// The federation can't opt in to recovery after its registration.
    #[error("federation {0} did not choose at its registration that the council can replace its admin keys")]
    RecoveryTooLate(FederationId),
    /// A federation can't trust itself.
    #[error("federation {0} can't establish trust in itself")]
    SelfTrust(FederationId),
    /// The federation has not established trust in the other one.
    #[error("federation {truster} has not established trust in {trustee}")]
    NoTrust {
        /// The trusting federation.
        truster: FederationId,
        /// The trusted federation.
        trustee: FederationId,
    },
    /// The score is above the cap.
    #[error("a score of {score} is above the cap, {cap}")]
    ScoreAboveCap {
        /// The requested score.
        score: Score,
        /// The maximum score.
        cap: Score,
    },
    /// The proposal does not exist.
    #[error("there is no proposal {0}")]
    UnknownProposal(ProposalId),
    /// The proposal is no longer pending.
    #[error("proposal {proposal} is {status}")]
    NotPending {
        /// The proposal.
        proposal: ProposalId,
        /// Its status.
        status: ProposalStatus,
    },
    /// The proposal would expire at once.
    #[error("the proposal would expire at {expires_at}, and it is {now}")]
    ExpiresTooEarly {
        /// The requested deadline.
        expires_at: OrderedTime,
        /// The time now.
        now: OrderedTime,
    },
    /// The proposal would affect too many federations, the proposer included.
    #[error("the proposal would affect {0} federations, the proposer included; the limit is {max}", max = crate::MAX_AFFECTED)]
    TooManyAffected(usize),
    /// A federation tried to withdraw another's proposal.
    #[error("proposal {proposal} was not made by federation {federation}")]
    NotTheProposer {
        /// The proposal.
        proposal: ProposalId,
        /// The federation that tried to withdraw it.
        federation: FederationId,
    },
    /// A federation tried to decide on a proposal that does not affect it.
    #[error("proposal {proposal} does not affect federation {federation}")]
    NotAffected {
        /// The proposal.
        proposal: ProposalId,
        /// The federation that tried to decide.
        federation: FederationId,
    },
    /// The federation has already decided on the proposal.
    #[error("federation {federation} has already decided on proposal {proposal}")]
    DecidedAlready {
        /// The proposal.
        proposal: ProposalId,
        /// The federation.
        federation: FederationId,
    },
    /// An affected federation tried to witness the proposal.
    #[error("federation {federation} can't witness proposal {proposal}, which affects it")]
    AffectedWitness {
        /// The proposal.
        proposal: ProposalId,
        /// The federation.
        federation: FederationId,
    },
    /// The federation that a proposal's action is about tried to witness it, or to vote on it.
    #[error("federation {federation} can't witness proposal {proposal}, which is about it, nor vote on it")]
    AccusedWitness {
        /// The proposal.
        proposal: ProposalId,
        /// The federation.
        federation: FederationId,
    },
    /// The proposal waives a witness, but an affected federation asks for one.
    #[error("federation {0} is affected and asks for a witness from outside")]
    WitnessNeeded(FederationId),
    /// The proposer does not trust the witness, not enough, or not with permission to witness.
    #[error(
        "{proposer} does not trust {federation} to witness: score {score}, needs {needed} and its permission"
    )]
    UntrustedWitness {
        /// The federation that made the proposal.
        proposer: FederationId,
        /// The federation that tried to witness it.
        federation: FederationId,
        /// The proposer's trust score of the witness; 0 if it has none.
        score: Score,
        /// The minimum score of a witness.
        needed: Score,
    },
    /// The team has already witnessed the proposal.
    #[error("this team of federation {federation} has already witnessed proposal {proposal}")]
    WitnessedAlready {
        /// The proposal.
        proposal: ProposalId,
        /// The team's federation.
        federation: FederationId,
    },
    /// The proposer and an affected federation mostly serve each other.
    #[error(
        "proposals between the proposer and {partner} are too reciprocal: {mutual} of {all} in the window, a share of {share}"
    )]
    Reciprocity {
        /// The affected federation.
        partner: FederationId,
        /// Number of proposals by either federation that affect the other.
        mutual: u64,
        /// Number of proposals by both federations.
        all: u64,
        /// Share of mutual proposals in all proposals.
        share: Score,
    },
    /// The proposal's action is invalid.
    #[error(transparent)]
    Action(#[from] ActionError),
    /// The affected federations don't include a quorum of the council, which this action needs.
    #[error("{action} needs {needed} federations of the council among those it affects, and has {present}")]
    CouncilQuorum {
        /// The action type.
        action: &'static str,
        /// Number of the council's federations among the affected, without the action's subject.
        present: usize,
        /// Number of federations that form a quorum.
        needed: usize,
    },
    /// The evidence does not convict a member.
    #[error(
        "the evidence does not convict a member, by the council's history so far; see 'jurat evidence verify'"
    )]
    UnverifiedEvidence,
    /// The registry does not know the federation of the accused member.
    #[error(
        "the member with link key {0} joined the council without a proposal, so it belongs to no federation"
    )]
    UnknownMember(KeyBytes),
    /// The federation was already quarantined for the same evidence.
    #[error("federation {federation} was already quarantined for evidence {evidence}")]
    EvidenceUsed {
        /// The federation.
        federation: FederationId,
        /// Digest of the evidence.
        evidence: Digest,
    },
    /// A limit is reached.
    #[error("there is no room for more {0}")]
    Full(&'static str),
}
