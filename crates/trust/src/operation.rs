//! Operations: signed requests that change the registry.

mod layout;
mod signed;

use alloc::{boxed::Box, vec::Vec};

use jurat_crypto::{Digest, VerifyingKey};
pub use layout::MAX_OPERATION_BYTES;
use serde::{Deserialize, Serialize};
pub use signed::{CheckedOperation, Checks, MAX_SIGNATURES, OPERATION, OperationSignature, SignedOperation};

use crate::{
    Action, ActionError, ActionType, DecodeError, Description, FederationId, MAX_PAYLOAD_BYTES, Name,
    OrderedTime, ProposalId, Relationship, RevocationTerms, Score, SequenceDomain, TeamId,
};

/// Maximum number of keys of an admin group or team at a time.
pub const MAX_KEYS: usize = 64;
/// Maximum number of teams of a federation, inactive ones included.
pub const MAX_TEAMS: usize = 64;
/// Maximum size of the evidence in an accusation, in bytes.
pub const MAX_ACCUSATION_BYTES: usize = 1024;
/// Maximum number of federations that a proposal affects, the proposer included.
pub const MAX_AFFECTED: usize = 64;

/// A federation's request to change the registry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The requesting federation.
    pub federation: FederationId,
    /// Sequence number, above the last one of the same federation and [domain](Act::domain).
    pub sequence: u64,
    /// The requested change.
    pub act: Act,
}

/// The change requested by an operation. Each variant names the required signers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Act {
    /// Registers the federation. Signed by every key that it brings.
    Register(Registration),
    /// Changes the federation's settings. Signed by its admin threshold, like all variants below that don't
    /// say otherwise.
    Configure(Settings),
    /// Adds a team. The team's keys sign too.
    AddTeam(NewTeam),
    /// Activates or deactivates a team.
    SetTeam {
        /// The team.
        team: TeamId,
        /// True to activate it.
        active: bool,
    },
    /// Dissolves the federation for good.
    Dissolve,
    /// Adds keys to a group and sets its threshold. The added keys sign too.
    ChangeKeys {
        /// The group.
        group: KeyGroup,
        /// The keys to add, strictly ascending; may be empty.
        add: Vec<VerifyingKey>,
        /// The new threshold.
        threshold: u8,
    },
    /// Vouches for keys that sign attestations. These keys sign too, or each signs a [request](crate::EnrolmentRequest).
    AddAttestors {
        /// The keys, strictly ascending, at least one.
        keys: Vec<VerifyingKey>,
    },
    /// Replaces a key, whatever its role. Signed by the old key and the new one, and by nobody else.
    RotateKey(Box<Rotation>),
    /// Takes one of the federation's keys out of use. A key can also [revoke itself](Operation::self_revocation).
    RevokeKey {
        /// The key.
        key: VerifyingKey,
        /// When the key stops working, and whether it was stolen.
        terms: RevocationTerms,
    },
    /// Establishes trust in another federation, or changes the relationship.
    EstablishTrust {
        /// The other federation.
        target: FederationId,
        /// The relationship between the two federations.
        relationship: Relationship,
        /// True if the other federation may witness proposals of this one.
        witness_allowed: bool,
        /// Initial score of a new relationship. Ignored if there already was one.
        score: Score,
    },
    /// Records an interaction with a trusted federation, which moves the score.
    RecordInteraction {
        /// The other federation.
        target: FederationId,
        /// True if the interaction was successful.
        successful: bool,
    },
    /// Records an interaction without moving the score.
    NoteInteraction {
        /// The other federation.
        target: FederationId,
        /// True if the interaction was successful.
        successful: bool,
    },
    /// Sets a score directly, within the caps.
    SetScore {
        /// The other federation.
        target: FederationId,
        /// The new score.
        score: Score,
    },
    /// Creates a proposal. The proposing team signs too. A vote of the council needs [no team](TeamId::none).
    Propose(Draft),
    /// Withdraws one of the federation's proposals.
    Withdraw {
        /// The proposal.
        proposal: ProposalId,
    },
    /// Approves a proposal that affects the federation, or votes for its seats. Each named team signs too.
    Approve {
        /// The proposal.
        proposal: ProposalId,
        /// The federation's approving teams, strictly ascending, at least one.
        teams: Vec<TeamId>,
    },
    /// Rejects a proposal that affects the federation, which ends it. A vote ends once no quorum is left to approve it.
    Reject {
        /// The proposal.
        proposal: ProposalId,
    },
    /// Witnesses a proposal that does not affect the federation. The team signs too.
    Witness {
        /// The proposal.
        proposal: ProposalId,
        /// The federation's witnessing team.
        team: TeamId,
    },
    /// Submits evidence that a member of the council contradicted itself, which quarantines the member's
    /// federation. The evidence has to be verified before the operation is applied: see
    /// [`CheckedOperation::accusing`].
    Accuse {
        /// The evidence, 1 to [`MAX_ACCUSATION_BYTES`] bytes. The registry does not interpret it.
        evidence: Vec<u8>,
    },
}

impl Act {
    /// Returns the domain in whose sequence the operation is numbered.
    #[must_use]
    pub const fn domain(&self) -> SequenceDomain {
        match self {
            Self::Register(_)
            | Self::Configure(_)
            | Self::AddTeam(_)
            | Self::SetTeam { .. }
            | Self::Dissolve => SequenceDomain::Federation,
            Self::ChangeKeys { .. }
            | Self::AddAttestors { .. }
            | Self::RotateKey(_)
            | Self::RevokeKey { .. } => SequenceDomain::Keys,
            Self::EstablishTrust { .. }
            | Self::RecordInteraction { .. }
            | Self::NoteInteraction { .. }
            | Self::SetScore { .. } => SequenceDomain::Trust,
            Self::Propose(_) | Self::Withdraw { .. } => SequenceDomain::Proposals,
            Self::Approve { .. } | Self::Reject { .. } => SequenceDomain::Decisions,
            Self::Witness { .. } | Self::Accuse { .. } => SequenceDomain::Witnessing,
        }
    }
}

/// A group of a federation's keys that signs with a threshold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeyGroup {
    /// The admin keys, which sign for the federation.
    Admin,
    /// The keys of a team.
    Team(TeamId),
}

impl core::fmt::Display for KeyGroup {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Admin => f.write_str("the admin group"),
            Self::Team(team) => write!(f, "team {team}"),
        }
    }
}

/// A set of 1 to 64 distinct keys, with a threshold that they can meet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeySet {
    keys: Vec<VerifyingKey>,
    threshold: u8,
}

impl KeySet {
    /// Sorts and checks keys. Duplicates are refused: they would let one person count twice.
    pub fn new(keys: impl IntoIterator<Item = VerifyingKey>, threshold: u8) -> Result<Self, DecodeError> {
        let mut keys: Vec<_> = keys.into_iter().collect();
        keys.sort_unstable();
        Self::from_sorted(keys, threshold)
    }

    fn from_sorted(keys: Vec<VerifyingKey>, threshold: u8) -> Result<Self, DecodeError> {
        if keys.len() > MAX_KEYS {
            return Err(DecodeError::TooMany { what: "keys", count: keys.len(), max: MAX_KEYS });
        }
        crate::wire::ascending(&keys, "keys")?;
        if threshold == 0 || usize::from(threshold) > keys.len() {
            return Err(DecodeError::Threshold { threshold, keys: keys.len() });
        }
        Ok(Self { keys, threshold })
    }

    /// The keys, ascending.
    #[must_use]
    pub fn keys(&self) -> &[VerifyingKey] {
        &self.keys
    }

    /// Returns the number of keys that have to sign.
    #[must_use]
    pub const fn threshold(&self) -> u8 {
        self.threshold
    }
}

/// A team to be added.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewTeam {
    /// The team's id, which is new in the federation.
    pub id: TeamId,
    /// The team's keys.
    pub keys: KeySet,
}

/// A federation to be registered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Registration {
    /// Its admin keys.
    pub admin: KeySet,
    /// Its first teams, at most [`MAX_TEAMS`].
    pub teams: Vec<NewTeam>,
    /// Its settings.
    pub settings: Settings,
}

/// Settings that a federation chooses for itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Settings {
    /// Display name.
    pub name: Name,
    min_team_count: u8,
    /// True if proposals that affect the federation need a witness from outside.
    pub requires_external_witness: bool,
    #[serde(default)]
    recoverable: bool,
}

/// Default for the minimum number of active teams with which a federation is operational.
pub const DEFAULT_MIN_TEAM_COUNT: u8 = 3;

impl Settings {
    /// Creates the default settings: at least 3 active teams, and a witness required.
    #[must_use]
    pub const fn new(name: Name) -> Self {
        let min_team_count = DEFAULT_MIN_TEAM_COUNT;
        Self { name, min_team_count, requires_external_witness: true, recoverable: false }
    }

    /// Sets whether a quorum of the council can replace the federation's admin keys if they are lost or
    /// stolen. This can only be chosen at the registration.
    #[must_use]
    pub fn with_recovery(self, recoverable: bool) -> Self {
        Self { recoverable, ..self }
    }

    /// Returns true if a quorum of the council can replace the federation's admin keys.
    #[must_use]
    pub const fn is_recoverable(&self) -> bool {
        self.recoverable
    }

    /// Sets the minimum number of active teams, 1 to [`MAX_TEAMS`].
    pub fn with_min_team_count(self, min_team_count: u8) -> Result<Self, DecodeError> {
        if min_team_count == 0 || usize::from(min_team_count) > MAX_TEAMS {
            return Err(DecodeError::Value { what: "least number of teams", value: min_team_count.into() });
        }
        Ok(Self { min_team_count, ..self })
    }

    /// Returns the minimum number of active teams with which the federation is operational.
    #[must_use]
    pub const fn min_team_count(&self) -> u8 {
        self.min_team_count
    }
}

/// The replacement of a key by another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rotation {
    /// The replaced key.
    pub old: VerifyingKey,
    /// The new key.
    pub new: VerifyingKey,
    /// Last moment at which the old key's signatures count.
    pub grace_until: OrderedTime,
}

/// A proposal to be created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Draft {
    /// The proposing team.
    pub team: TeamId,
    affected: Vec<FederationId>,
    /// The kind of action proposed.
    pub action: ActionType,
    /// Description for people.
    pub description: Description,
    payload: Vec<u8>,
    /// Last moment at which the proposal can be decided.
    pub expires_at: OrderedTime,
    /// `None` selects the first encoding, in which `federation.recover` and `registry.rules` are only recorded.
    witness: Option<WitnessRule>,
}

/// A proposal's requirement of a witness from outside.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum WitnessRule {
    /// A witness is required if the settings of an affected federation ask for one.
    #[default]
    BySettings,
    /// A witness is always required.
    Required,
    /// No witness is required. Such a proposal is refused if the settings of an affected federation ask for
    /// one.
    Waived,
}

impl WitnessRule {
    const ALL: [Self; 3] = [Self::BySettings, Self::Required, Self::Waived];
}

impl Draft {
    /// Creates a draft. `affected` may contain duplicates, and the proposer is affected whether named or not.
    /// At most [`MAX_AFFECTED`] federations can be named.
    pub fn new(
        team: TeamId,
        affected: Vec<FederationId>,
        action: ActionType,
        description: Description,
        payload: Vec<u8>,
        expires_at: OrderedTime,
    ) -> Result<Self, DecodeError> {
        if affected.len() > MAX_AFFECTED {
            let (what, count) = ("affected federations", affected.len());
            return Err(DecodeError::TooMany { what, count, max: MAX_AFFECTED });
        }
        if payload.len() > MAX_PAYLOAD_BYTES {
            return Err(ActionError::PayloadTooLong(payload.len()).into());
        }
        let witness = Action::is_later(&action).then(WitnessRule::default);
        Ok(Self { team, affected, action, description, payload, expires_at, witness })
    }

    /// Sets the requirement of a witness.
    #[must_use]
    pub fn with_witness(self, witness: WitnessRule) -> Self {
        Self { witness: Some(witness), ..self }
    }

    pub(crate) fn without_payload(self) -> Self {
        Self { payload: Vec::new(), ..self }
    }

    /// Returns the requirement of a witness.
    #[must_use]
    pub fn witness(&self) -> WitnessRule {
        self.witness.unwrap_or_default()
    }

    /// Returns the action that the network executes on approval, or `None` if the type is only recorded.
    pub fn obeyed(&self) -> Result<Option<Action>, ActionError> {
        if self.witness.is_none() && Action::is_later(&self.action) {
            return Ok(None);
        }
        Action::read(&self.action, &self.payload)
    }

    /// Returns the affected federations as they were named.
    #[must_use]
    pub fn affected(&self) -> &[FederationId] {
        &self.affected
    }

    /// Returns the parameters of the action.
    #[must_use]
    pub fn payload(&self) -> &[u8] {
        &self.payload
    }
}

impl Operation {
    /// Returns the operation's id: the SHA-256 of the signed message, which covers the network and the
    /// content.
    #[must_use]
    pub fn id(&self, network: jurat_crypto::NetworkId) -> Digest {
        Digest::of(&self.message(network))
    }

    /// Returns the message that signers sign.
    #[must_use]
    pub fn message(&self, network: jurat_crypto::NetworkId) -> Vec<u8> {
        OPERATION.message(network, &self.encode())
    }
}
