//! Proposals and their open requirements, as JSON.

use data_encoding::BASE64;
use jurat_trust::{
    ActionType, Description, FederationId, Outcome, ProposalId, ProposalStatus, Proposals, Registry,
    Rejection, TeamId,
    view::{ProposalView, Requirements},
};
use serde::{Deserialize, Serialize};

use super::VoteShown;
use super::{WhichProposals, rfc3339};

/// A proposal in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProposalBrief {
    /// The proposal's id, hex.
    pub id: String,
    /// The federation that made the proposal.
    pub proposer: FederationId,
    /// The kind of action proposed.
    pub action: ActionType,
    /// The proposer's description, for people.
    pub description: Description,
    /// State of the proposal.
    pub status: ProposalStatus,
    /// Number of approvals.
    pub approvals: usize,
    /// Number of affected federations, the proposer included.
    pub affected: usize,
    /// Time at which the proposal was made.
    pub created_at: String,
    /// Last moment at which the proposal can be decided.
    pub expires_at: String,
}

/// A page of proposals, the newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProposalPage {
    /// The proposals.
    pub proposals: Vec<ProposalBrief>,
    /// Number of proposals to skip to get the next page; null on the last page.
    pub next: Option<usize>,
}

/// Every detail of a proposal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProposalShown {
    /// The proposal's id, hex.
    pub id: String,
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
    /// Parameters of the action, base64.
    pub payload: String,
    /// Time at which the proposal was made.
    pub created_at: String,
    /// Last moment at which the proposal can be decided.
    pub expires_at: String,
    /// State of the proposal.
    pub status: ProposalStatus,
    /// The result of the action: `none`, `done`, or `void` if it could no longer be executed.
    pub outcome: Outcome,
    /// True if a witness from outside has to testify.
    pub requires_external_witness: bool,
    /// Approvals, in the order in which they came.
    pub approvals: Vec<ApprovalShown>,
    /// The rejection; null if nobody rejected the proposal.
    pub rejection: Option<RejectionShown>,
    /// Testimonies of witnesses, in the order in which they came.
    pub witnesses: Vec<TestimonyShown>,
}

/// One federation's approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ApprovalShown {
    /// The approving federation.
    pub federation: FederationId,
    /// Its teams that signed the approval.
    pub teams: Vec<TeamId>,
    /// Time of the approval.
    pub at: String,
}

/// One federation's rejection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RejectionShown {
    /// The rejecting federation.
    pub federation: FederationId,
    /// Time of the rejection.
    pub at: String,
}

/// A witness team's testimony.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TestimonyShown {
    /// The witness team's federation.
    pub federation: FederationId,
    /// The witness team.
    pub team: TeamId,
    /// Time of the testimony.
    pub at: String,
}

/// Requirements of a proposal, met and unmet, with the ballots if the council votes on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RequirementsShown {
    /// The proposal's id, hex.
    pub proposal: String,
    /// The requirements, as fields of the same object.
    #[serde(flatten)]
    pub requirements: Requirements,
    /// Only for a vote of the council, which needs a quorum of the seats instead of all affected federations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vote: Option<VoteShown>,
}

impl From<ProposalView> for ProposalBrief {
    fn from(view: ProposalView) -> Self {
        Self {
            id: view.id.to_string(),
            proposer: view.proposer,
            action: view.action,
            description: view.description,
            status: view.status,
            approvals: view.approvals.len(),
            affected: view.affected.len(),
            created_at: rfc3339(view.created_at),
            expires_at: rfc3339(view.expires_at),
        }
    }
}

impl From<ProposalView> for ProposalShown {
    fn from(view: ProposalView) -> Self {
        let approvals = view.approvals.into_iter().map(|approval| ApprovalShown {
            federation: approval.federation,
            teams: approval.teams,
            at: rfc3339(approval.at),
        });
        let witnesses = view.witnesses.into_iter().map(|witness| TestimonyShown {
            federation: witness.federation,
            team: witness.team,
            at: rfc3339(witness.at),
        });
        Self {
            id: view.id.to_string(),
            proposer: view.proposer,
            team: view.team,
            affected: view.affected,
            action: view.action,
            description: view.description,
            payload: BASE64.encode(&view.payload),
            created_at: rfc3339(view.created_at),
            expires_at: rfc3339(view.expires_at),
            status: view.status,
            outcome: view.outcome,
            requires_external_witness: view.requires_external_witness,
            approvals: approvals.collect(),
            rejection: view.rejection.map(|rejection| RejectionShown {
                federation: rejection.federation,
                at: rfc3339(rejection.at),
            }),
            witnesses: witnesses.collect(),
        }
    }
}

/// Returns at most `limit` proposals, the newest first.
pub(super) fn page(
    registry: &Registry,
    which: &WhichProposals,
    skip: usize,
    limit: usize,
) -> Result<ProposalPage, Rejection> {
    if let WhichProposals::By(id) | WhichProposals::Awaiting(id) = which {
        registry.voucher(id)?;
    }
    let asked = match which {
        WhichProposals::All => Proposals::All,
        WhichProposals::By(id) => Proposals::By(id),
        WhichProposals::Awaiting(id) => Proposals::Awaiting(id),
    };
    // One more than `limit` shows whether there is a next page.
    let mut views = registry.list_proposals(asked, skip, limit.saturating_add(1));
    let next = (views.len() > limit).then(|| skip.saturating_add(limit));
    views.truncate(limit);
    Ok(ProposalPage { proposals: views.into_iter().map(ProposalBrief::from).collect(), next })
}

pub(super) fn shown(registry: &Registry, id: &ProposalId) -> Result<ProposalShown, Rejection> {
    registry.proposal(id).map(ProposalShown::from).ok_or(Rejection::UnknownProposal(*id))
}

pub(super) fn requirements(registry: &Registry, id: &ProposalId) -> Result<RequirementsShown, Rejection> {
    Ok(RequirementsShown {
        proposal: id.to_string(),
        requirements: registry.requirements(id)?,
        vote: registry.tally(id).map(Into::into),
    })
}
