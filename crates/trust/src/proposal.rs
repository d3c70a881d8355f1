//! Proposals, which need the approval of every federation that they affect, or a [vote](crate::vote).

use alloc::{boxed::Box, collections::BTreeSet, vec::Vec};
use core::fmt;

use jurat_crypto::{Digest, NetworkId, ParseDigestError};
use serde::{Deserialize, Serialize};

use crate::{
    Action, ActionType, DecodeError, Description, FederationId, OrderedTime, Registry, TeamId,
    federation::Federation,
    operation::{Act, Draft, MAX_AFFECTED, Operation},
    proposal_body::Body,
    table::{Index, Record},
    vote::{Ballot, MAX_BALLOTS},
    wire::{Read, Reader, Write},
};

/// Maximum number of witnesses of a proposal.
pub(crate) const MAX_WITNESSES: usize = 64;

/// Flag of an encoded proposal that needs a witness.
const NEEDS_WITNESS: u8 = 1;
/// Flag of an encoded proposal that is a vote.
const IS_VOTE: u8 = 2;

/// The id of a proposal: that of the operation that created it, so it covers the network and the content.
/// Whoever signs a decision about it signs for exactly what they saw.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(with = "str", extend("pattern" = "^[0-9a-f]{64}$")))]
pub struct ProposalId(pub Digest);

impl ProposalId {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.digest("proposal id").map(Self)
    }
}

impl fmt::Display for ProposalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl core::str::FromStr for ProposalId {
    type Err = ParseDigestError;

    fn from_str(text: &str) -> Result<Self, ParseDigestError> {
        text.parse().map(Self)
    }
}

impl Serialize for ProposalId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Status of a proposal. Only pending proposals can change.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum ProposalStatus {
    /// The proposal waits for decisions or witnesses.
    Pending,
    /// All affected federations approved it, and a witness testified if one is required.
    Approved,
    /// An affected federation rejected it.
    Rejected,
    /// Its deadline passed before it was decided.
    Expired,
    /// The proposer withdrew it.
    Withdrawn,
}

impl ProposalStatus {
    const ALL: [Self; 5] = [Self::Pending, Self::Approved, Self::Rejected, Self::Expired, Self::Withdrawn];
}

impl fmt::Display for ProposalStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Pending => "pending",
            Self::Approved => "approved",
            Self::Rejected => "rejected",
            Self::Expired => "expired",
            Self::Withdrawn => "withdrawn",
        })
    }
}

/// Outcome of a proposal's action.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "ProposalOutcome"))]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The action was not carried out yet, or is only recorded.
    None,
    /// The action was carried out.
    Done,
    /// The action could no longer be carried out when the proposal was approved.
    Void,
}

impl Outcome {
    const ALL: [Self; 3] = [Self::None, Self::Done, Self::Void];
}

/// A federation's approval.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Approval {
    pub(crate) federation: Index<Federation>,
    /// The approving teams. Bit n stands for the team at place n.
    pub(crate) teams: u64,
    pub(crate) at: OrderedTime,
}

/// A witness team's testimony.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Witnessed {
    pub(crate) federation: Index<Federation>,
    pub(crate) team: u8,
    pub(crate) at: OrderedTime,
}

/// The stored record of a proposal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Proposal {
    pub(crate) id: ProposalId,
    /// The operation that created the proposal. The proposal's id is its digest.
    pub(crate) body: Body,
    pub(crate) proposer: Index<Federation>,
    /// The proposer and the federations named in the body, ascending and without duplicates.
    pub(crate) affected: Box<[Index<Federation>]>,
    pub(crate) created_at: OrderedTime,
    pub(crate) expires_at: OrderedTime,
    pub(crate) witness_required: bool,
    pub(crate) status: ProposalStatus,
    pub(crate) outcome: Outcome,
    pub(crate) approvals: Vec<Approval>,
    pub(crate) rejection: Option<(Index<Federation>, OrderedTime)>,
    pub(crate) witnesses: Vec<Witnessed>,
    /// The seats' ballots, if the proposal is a vote of the council.
    pub(crate) ballots: Option<Vec<Ballot>>,
}

impl Proposal {
    /// Returns the status at a time that is not before the registry's.
    pub(crate) fn status_at(&self, at: OrderedTime) -> ProposalStatus {
        match self.status {
            ProposalStatus::Pending if at > self.expires_at => ProposalStatus::Expired,
            status => status,
        }
    }

    pub(crate) fn is_approved_by(&self, federation: Index<Federation>) -> bool {
        self.approvals.iter().any(|approval| approval.federation == federation)
    }

    pub(crate) const fn is_vote(&self) -> bool {
        self.ballots.is_some()
    }

    /// Returns the draft from which the proposal was created.
    pub(crate) fn draft(&self) -> Option<Draft> {
        match Operation::decode(&self.body.bytes).ok()?.act {
            Act::Propose(draft) => Some(draft),
            _ => None,
        }
    }

    /// Returns the action that the network executes on approval.
    pub(crate) fn obeyed(&self) -> Option<Action> {
        // The payload was checked against the type when the proposal was created.
        self.draft()?.obeyed().ok().flatten()
    }

    /// Encodes the state that does not follow from the operation that created the proposal.
    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        out.u64(self.created_at.0);
        out.u8(u8::from(self.witness_required) * NEEDS_WITNESS + u8::from(self.is_vote()) * IS_VOTE);
        out.u8(self.status as u8);
        out.u8(self.outcome as u8);
        out.list(&self.approvals, |out, approval| {
            out.u32(approval.federation.value());
            out.u64(approval.teams);
            out.u64(approval.at.0);
        });
        out.bool(self.rejection.is_some());
        if let Some((federation, at)) = self.rejection {
            out.u32(federation.value());
            out.u64(at.0);
        }
        out.list(&self.witnesses, |out, witness| {
            out.u32(witness.federation.value());
            out.u8(witness.team);
            out.u64(witness.at.0);
        });
        if let Some(ballots) = &self.ballots {
            out.list(ballots, |out, ballot| ballot.layout(out));
        }
    }

    /// Decodes a stored proposal: the operation that created it, and its state.
    pub(crate) fn read(
        reader: &mut Reader<'_>,
        network: NetworkId,
        find: impl Fn(&FederationId) -> Option<Index<Federation>>,
    ) -> Result<Self, DecodeError> {
        const UNKNOWN: DecodeError = DecodeError::None("federation of the proposal");
        let (id, body) = Body::read(reader, network)?;
        let operation = Operation::decode(&body.bytes)?;
        let Act::Propose(draft) = &operation.act else {
            return Err(DecodeError::None("draft"));
        };
        let proposer = find(&operation.federation).ok_or(UNKNOWN)?;
        let mut affected = alloc::vec![proposer];
        for id in draft.affected() {
            affected.push(find(id).ok_or(UNKNOWN)?);
        }
        let created_at = reader.time("creation")?;
        let flags =
            read_one_of(reader, "kind of proposal", &[0, NEEDS_WITNESS, IS_VOTE, IS_VOTE | NEEDS_WITNESS])?;
        let (witness_required, is_vote) = (flags & NEEDS_WITNESS != 0, flags & IS_VOTE != 0);
        let status = read_one_of(reader, "status of a proposal", &ProposalStatus::ALL)?;
        let outcome = read_one_of(reader, "outcome", &Outcome::ALL)?;
        let approvals =
            reader.list("approvals", if is_vote { MAX_BALLOTS } else { MAX_AFFECTED }, |reader| {
                let federation = Index::new(reader.u32("approving federation")?);
                Ok(Approval { federation, teams: reader.u64("teams")?, at: reader.time("approval")? })
            })?;
        let rejection = if reader.bool("rejection")? {
            Some((Index::new(reader.u32("rejecting federation")?), reader.time("rejection")?))
        } else {
            None
        };
        let witnesses = reader.list("witnesses", MAX_WITNESSES, |reader| {
            let federation = Index::new(reader.u32("witnessing federation")?);
            Ok(Witnessed { federation, team: reader.u8("team")?, at: reader.time("testimony")? })
        })?;
        Ok(Self {
            id,
            body,
            proposer,
            affected: collapse(affected),
            created_at,
            expires_at: draft.expires_at,
            witness_required,
            status,
            outcome,
            approvals,
            rejection,
            witnesses,
            ballots: is_vote.then(|| reader.list("ballots", MAX_BALLOTS, Ballot::read)).transpose()?,
        })
    }
}

fn read_one_of<T: Copy>(reader: &mut Reader<'_>, what: &'static str, all: &[T]) -> Result<T, DecodeError> {
    let value = reader.u8(what)?;
    all.get(usize::from(value)).copied().ok_or(DecodeError::Value { what, value: value.into() })
}

/// Sorts federations and removes duplicates.
pub(crate) fn collapse(mut federations: Vec<Index<Federation>>) -> Box<[Index<Federation>]> {
    federations.sort_unstable();
    federations.dedup();
    federations.into()
}

impl Record for Proposal {
    fn leaf(&self, out: &mut Vec<u8>) {
        out.bytes(self.id.0.as_bytes());
        self.layout(out);
    }
}

/// Details of an approval.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ApprovalView {
    /// The approving federation.
    pub federation: FederationId,
    /// Its teams that signed the approval.
    pub teams: Vec<TeamId>,
    /// Time of the approval.
    pub at: OrderedTime,
}

/// Details of a rejection.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct RejectionView {
    /// The rejecting federation.
    pub federation: FederationId,
    /// Time of the rejection.
    pub at: OrderedTime,
}

/// Details of a witness's testimony.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct WitnessView {
    /// The witnessing federation.
    pub federation: FederationId,
    /// Its team that signed the testimony.
    pub team: TeamId,
    /// Time of the testimony.
    pub at: OrderedTime,
}

/// Details of a proposal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ProposalView {
    /// The proposal's id.
    pub id: ProposalId,
    /// The federation that made the proposal.
    pub proposer: FederationId,
    /// The proposer's team that signed the proposal.
    pub team: TeamId,
    /// The affected federations, the proposer included.
    pub affected: Vec<FederationId>,
    /// The kind of action proposed.
    pub action: ActionType,
    /// The proposer's description, for people.
    pub description: Description,
    /// Parameters of the action; empty if a node [left them to its log](Registry::entry_with_payload).
    pub payload: Vec<u8>,
    /// Time at which the proposal was made.
    pub created_at: OrderedTime,
    /// Last moment at which the proposal can be decided.
    pub expires_at: OrderedTime,
    /// Status of the proposal.
    pub status: ProposalStatus,
    /// Outcome of the proposed action.
    pub outcome: Outcome,
    /// True if a witness from outside has to testify.
    pub requires_external_witness: bool,
    /// Approvals, in the order in which they came.
    pub approvals: Vec<ApprovalView>,
    /// The rejection, if there is one. It ends the proposal.
    pub rejection: Option<RejectionView>,
    /// Testimonies of witnesses, in the order in which they came.
    pub witnesses: Vec<WitnessView>,
}

/// A selection of proposals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Proposals<'a> {
    /// All proposals.
    All,
    /// Proposals made by this federation.
    By(&'a FederationId),
    /// Pending proposals that affect this federation, whether they wait for its decision or for others'. If it has a seat,
    /// they include the votes that any seat has approved.
    Awaiting(&'a FederationId),
}

/// # Proposals
impl Registry {
    /// Returns the proposal with this id.
    #[must_use]
    pub fn proposal(&self, id: &ProposalId) -> Option<ProposalView> {
        self.indexes.proposals.get(id).and_then(|index| self.view_proposal(*index))
    }

    /// Returns at most `limit` proposals, the newest first, after leaving out the first `skip`.
    #[must_use]
    pub fn list_proposals(&self, which: Proposals<'_>, skip: usize, limit: usize) -> Vec<ProposalView> {
        let links = |id| self.find(id).ok().map(|index| &self.indexes.links[index.place()]);
        let view = |index: Index<Proposal>| self.view_proposal(index);
        match which {
            Proposals::All => (0..self.proposals.len())
                .rev()
                .skip(skip)
                .take(limit)
                .filter_map(|i| view(Index::new(i)))
                .collect(),
            Proposals::By(id) => {
                let made = links(id).into_iter().flat_map(|links| links.proposed.iter().rev());
                made.skip(skip).take(limit).filter_map(|index| view(*index)).collect()
            }
            Proposals::Awaiting(id) => {
                let awaiting = links(id).into_iter().flat_map(|links| links.awaiting.iter().rev());
                let is_seated = self.find(id).is_ok_and(|index| self.is_on_council(index));
                let end = skip.saturating_add(limit);
                let votes = self.indexes.supported.iter().rev().take(if is_seated { end } else { 0 });
                let newest: BTreeSet<_> = awaiting.take(end).chain(votes).collect();
                newest.into_iter().rev().skip(skip).take(limit).filter_map(|index| view(*index)).collect()
            }
        }
    }

    pub(crate) fn view_proposal(&self, index: Index<Proposal>) -> Option<ProposalView> {
        let proposal = self.proposals.at(index);
        // Stored proposals were decoded successfully when they were created.
        let draft = proposal.draft()?;
        let id = |index: Index<Federation>| self.federations.at(index).id.clone();
        let team = |index: Index<Federation>, place: u8| {
            self.federations.at(index).teams.get(usize::from(place)).map(|team| team.id.clone())
        };
        Some(ProposalView {
            id: proposal.id,
            proposer: id(proposal.proposer),
            team: draft.team.clone(),
            affected: self.concerned_by(proposal).into_iter().map(id).collect(),
            action: draft.action.clone(),
            description: draft.description.clone(),
            payload: draft.payload().to_vec(),
            created_at: proposal.created_at,
            expires_at: proposal.expires_at,
            status: proposal.status_at(self.now()),
            outcome: proposal.outcome,
            requires_external_witness: proposal.witness_required,
            approvals: proposal
                .approvals
                .iter()
                .map(|approval| ApprovalView {
                    federation: id(approval.federation),
                    teams: (0..64)
                        .filter(|place| approval.teams & (1 << place) != 0)
                        .filter_map(|place| team(approval.federation, place))
                        .collect(),
                    at: approval.at,
                })
                .collect(),
            rejection: proposal
                .rejection
                .map(|(federation, at)| RejectionView { federation: id(federation), at }),
            witnesses: proposal
                .witnesses
                .iter()
                .filter_map(|witness| {
                    let team = team(witness.federation, witness.team)?;
                    Some(WitnessView { federation: id(witness.federation), team, at: witness.at })
                })
                .collect(),
        })
    }
}
