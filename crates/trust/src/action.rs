//! Actions that the network executes once their proposal is approved.
//!
//! | action type | payload |
//! |---|---|
//! | `council.add` | federation id, member name (each after its length, 1 byte), link key, vote key, log key, cosigning key (32 each) |
//! | `council.remove`, `federation.suspend`, `federation.reinstate` | federation id, after its length (1) |
//! | `federation.recover` | federation id, after its length (1); number of new admin keys (1), the keys (32 each) ascending; threshold (1) |
//! | `registry.rules` | version of the rules (1) |
//! | `policy.set` | number of values (1), for each: parameter (1), value (4, big-endian); parameters ascend |
//!
//! [`Admission`](crate::Admission) is one more. Actions of other types are only recorded, whatever their payload.

use alloc::{boxed::Box, vec::Vec};

use jurat_crypto::{KeyName, VerifyingKey};

use crate::{
    ActionType, DecodeError, FederationId, KeyBytes, KeySet, PolicyChange, PolicyError, RulesVersion,
    TextError,
    wire::{Read, Reader, Write},
};

/// Maximum size of a proposal's payload in bytes.
///
/// An entry of the log has at most 65 535 bytes, signatures included, so payloads that pass through a log are
/// slightly smaller.
pub const MAX_PAYLOAD_BYTES: usize = 64 * 1024;

const COUNCIL_ADD: &str = "council.add";
const COUNCIL_REMOVE: &str = "council.remove";
const SUSPEND: &str = "federation.suspend";
const REINSTATE: &str = "federation.reinstate";
const POLICY_SET: &str = "policy.set";
const RECOVER: &str = "federation.recover";
const RULES: &str = "registry.rules";

/// An error reading or checking an action.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ActionError {
    /// The payload is too long.
    #[error("the payload has {0} bytes, the limit is {MAX_PAYLOAD_BYTES}")]
    PayloadTooLong(usize),
    /// The payload does not have the layout of its action type.
    #[error("not a valid payload for {action}: {problem}")]
    Payload {
        /// The action type.
        action: &'static str,
        /// The fault in the payload.
        problem: Box<DecodeError>,
    },
    /// The changed policy would be invalid.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// The federation's status does not allow the action.
    #[error("{action}: federation {federation} is {status}")]
    Status {
        /// The action type.
        action: &'static str,
        /// The federation.
        federation: FederationId,
        /// Its status.
        status: crate::Status,
    },
    /// The federation has not opted in to recovery.
    #[error("federation.recover: federation {0} has not chosen that the council can replace its admin keys")]
    NotRecoverable(FederationId),
    /// A new key is, or once was, registered.
    #[error("federation.recover: key {0} is or was in use; choose a new one")]
    KeyTaken(KeyBytes),
    /// The requested rules are in force already, or older than the current ones.
    #[error("registry.rules: version {asked} can't follow version {current}")]
    OldRules {
        /// The requested version.
        asked: u8,
        /// The version in force.
        current: RulesVersion,
    },
    /// This binary doesn't know the requested version of the rules.
    #[error("registry.rules: this node doesn't know version {0} of the rules; upgrade all members first")]
    UnknownRules(u8),
    /// The federation does not exist.
    #[error("{action}: there is no federation {federation}")]
    Unknown {
        /// The action type.
        action: &'static str,
        /// The federation.
        federation: FederationId,
    },
    /// The federation is already on the council when it should be added, or not on it when it should be
    /// removed.
    #[error("federation {federation} is {} the council", if *.member { "already on" } else { "not on" })]
    Membership {
        /// The federation.
        federation: FederationId,
        /// True if the federation is on the council.
        member: bool,
    },
    /// The node belongs, or once belonged, to another federation.
    #[error("council.add: link key {0} belongs or belonged to another federation's node")]
    LinkTaken(KeyBytes),
    /// The federation was added to the council too often.
    #[error("council.add: federation {0} was added to the council {max} times already, which is the maximum", max = crate::council::MAX_SEATS)]
    TooManySeats(FederationId),
    /// The council would have a size with which it can't order entries safely.
    #[error("a council of {0} members can't order entries safely; it needs 4 to 100")]
    CouncilSize(usize),
    /// The council changed while the proposal was pending, and its approvers are no longer a quorum.
    #[error("{0}: the federations that approved are no longer a quorum of the council; propose it again")]
    QuorumLost(&'static str),
}

/// A new member of the council, with its keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewMember {
    /// The federation that runs the node.
    pub federation: FederationId,
    /// The node's name.
    pub name: KeyName,
    /// The key that identifies the node to its peers.
    pub link: VerifyingKey,
    /// The key that signs votes in consensus.
    pub vote: VerifyingKey,
    /// The key that signs checkpoints as the log.
    pub log: VerifyingKey,
    /// The key that cosigns checkpoints.
    pub cosign: VerifyingKey,
}

/// The recovery of a federation that lost control of its admin keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recovery {
    /// The federation.
    pub federation: FederationId,
    /// Its new admin keys. They sign the proposal too.
    pub admin: KeySet,
}

/// The effect of an approved proposal, besides being on record.
///
/// Under the latest rules, the council votes on it. One member proposes it, which counts as its approval, and the others
/// approve until they are a quorum. Each signs with its federation's admin keys, at first its link key.
///
/// ```
/// use jurat_trust::{Act, Action, Description, Draft, FederationId, OrderedTime, ProposalId, TeamId};
///
/// let action = Action::Suspend(FederationId::new("fed:lab")?);
/// let (why, deadline) = (Description::new("Its keys have leaked")?, OrderedTime(1_800_000_000_000));
/// let propose = Act::Propose(Draft::new(TeamId::none(), vec![], action.action_type()?, why, action.payload(), deadline)?);
/// let approve = |proposal: ProposalId| Act::Approve { proposal, teams: vec![TeamId::none()] };
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Adds a federation's node to the council.
    CouncilAdd(Box<NewMember>),
    /// Removes a federation's node from the council.
    CouncilRemove(FederationId),
    /// Suspends a federation until it is reinstated.
    Suspend(FederationId),
    /// Makes a suspended or quarantined federation active again.
    Reinstate(FederationId),
    /// Changes the policy of the registry.
    SetPolicy(PolicyChange),
    /// Replaces the admin keys of a federation that lost them, or had them stolen.
    Recover(Box<Recovery>),
    /// Makes the registry judge by the [version](RulesVersion::adoption) with this number. Members whose binary doesn't
    /// know it record the proposal like the others, and [stop](crate::Registry::later_rules) if it is approved.
    AdoptRules(u8),
}

impl Action {
    /// Parses the action of a proposal from its type and payload. Returns `None` if the type is only
    /// recorded.
    pub fn read(action: &ActionType, payload: &[u8]) -> Result<Option<Self>, ActionError> {
        let mut reader = Reader::new(payload);
        let (name, read) = match action.as_str() {
            COUNCIL_ADD => {
                (COUNCIL_ADD, read_member(&mut reader).map(|member| Self::CouncilAdd(member.into())))
            }
            COUNCIL_REMOVE => (COUNCIL_REMOVE, reader.federation().map(Self::CouncilRemove)),
            SUSPEND => (SUSPEND, reader.federation().map(Self::Suspend)),
            REINSTATE => (REINSTATE, reader.federation().map(Self::Reinstate)),
            POLICY_SET => (POLICY_SET, PolicyChange::read(&mut reader).map(Self::SetPolicy)),
            RECOVER => (RECOVER, read_recovery(&mut reader).map(|recovery| Self::Recover(recovery.into()))),
            RULES => (RULES, read_rules(&mut reader)),
            _ => return Ok(None),
        };
        read.and_then(|action| reader.end().map(|()| Some(action)))
            .map_err(|problem| ActionError::Payload { action: name, problem: problem.into() })
    }

    /// Returns true for the types that are only recorded in the first encoding of a draft.
    pub(crate) fn is_later(action: &ActionType) -> bool {
        [RECOVER, RULES].contains(&action.as_str())
    }

    /// Returns the federation that the action is about.
    #[must_use]
    pub fn subject(&self) -> Option<&FederationId> {
        match self {
            Self::CouncilAdd(member) => Some(&member.federation),
            Self::CouncilRemove(subject) | Self::Suspend(subject) | Self::Reinstate(subject) => Some(subject),
            Self::Recover(recovery) => Some(&recovery.federation),
            Self::SetPolicy(_) | Self::AdoptRules(_) => None,
        }
    }

    /// Returns the name of the action's type.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::CouncilAdd(_) => COUNCIL_ADD,
            Self::CouncilRemove(_) => COUNCIL_REMOVE,
            Self::Suspend(_) => SUSPEND,
            Self::Reinstate(_) => REINSTATE,
            Self::SetPolicy(_) => POLICY_SET,
            Self::Recover(_) => RECOVER,
            Self::AdoptRules(_) => RULES,
        }
    }

    /// Returns the action's type, for a proposal.
    pub fn action_type(&self) -> Result<ActionType, TextError> {
        ActionType::new(self.name())
    }

    /// Encodes the action as the payload of a proposal.
    #[must_use]
    pub fn payload(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Self::CouncilAdd(member) => {
                out.short(member.federation.as_str());
                out.short(member.name.as_str());
                for key in [&member.link, &member.vote, &member.log, &member.cosign] {
                    out.key(key);
                }
            }
            Self::CouncilRemove(federation) | Self::Suspend(federation) | Self::Reinstate(federation) => {
                out.short(federation.as_str());
            }
            Self::SetPolicy(change) => change.layout(&mut out),
            Self::Recover(recovery) => {
                out.short(recovery.federation.as_str());
                recovery.admin.layout(&mut out);
            }
            Self::AdoptRules(number) => out.u8(*number),
        }
        out
    }
}

fn read_recovery(reader: &mut Reader<'_>) -> Result<Recovery, DecodeError> {
    Ok(Recovery { federation: reader.federation()?, admin: KeySet::read(reader)? })
}

fn read_rules(reader: &mut Reader<'_>) -> Result<Action, DecodeError> {
    let what = "version of the rules";
    match reader.u8(what)? {
        0 => Err(DecodeError::Value { what, value: 0 }),
        number => Ok(Action::AdoptRules(number)),
    }
}

fn read_member(reader: &mut Reader<'_>) -> Result<NewMember, DecodeError> {
    let federation = reader.federation()?;
    let name = reader.short("member name")?;
    let name = KeyName::new(name).map_err(|_| DecodeError::Value { what: "member name", value: 0 })?;
    let (link, vote, log, cosign) =
        (reader.key("key")?, reader.key("key")?, reader.key("key")?, reader.key("key")?);
    Ok(NewMember { federation, name, link, vote, log, cosign })
}

#[cfg(test)]
mod tests {
    use jurat_crypto::SigningKey;

    use super::*;
    use crate::Parameter;

    fn actions() -> [Action; 8] {
        let federation = FederationId::new("fed:lab").unwrap();
        let key = |seed| SigningKey::from_seed(&[seed; 32]).verifying_key();
        let name = KeyName::new("lab").unwrap();
        let (link, vote, log, cosign) = (key(1), key(2), key(3), key(4));
        [
            Action::CouncilAdd(
                NewMember { federation: federation.clone(), name, link, vote, log, cosign }.into(),
            ),
            Action::CouncilRemove(federation.clone()),
            Action::Suspend(federation.clone()),
            Action::Reinstate(federation.clone()),
            Action::Recover(Recovery { federation, admin: KeySet::new([link, vote], 2).unwrap() }.into()),
            RulesVersion::SECOND.adoption(),
            Action::AdoptRules(u8::MAX),
            Action::SetPolicy(PolicyChange::new([(Parameter::REFUSE, 0)]).unwrap()),
        ]
    }

    #[test]
    fn payloads_round_trip_and_nothing_may_follow_or_miss() {
        for action in actions() {
            let kind = action.action_type().unwrap();
            let mut payload = action.payload();
            for end in 0..payload.len() {
                assert!(Action::read(&kind, &payload[..end]).is_err(), "{kind} cut at {end}");
            }
            payload.push(0);
            assert!(matches!(Action::read(&kind, &payload), Err(ActionError::Payload { .. })), "{kind}");
            payload.pop();
            assert_eq!(Action::read(&kind, &payload), Ok(Some(action)));
        }
    }

    #[test]
    fn other_types_are_recorded_only() {
        for kind in ["council.add.more", "policy", "council", "Council.add"] {
            assert_eq!(Action::read(&ActionType::new(kind).unwrap(), b"anything"), Ok(None));
        }
    }
}
