//! Reports of federations that mostly serve each other, as JSON.

use jurat_trust::{
    FederationId, Parameter, ProposalId, Registry, Rejection, Score,
    collusion::{Figures, Health, Reciprocity, Risk},
};
use serde::{Deserialize, Serialize};

use crate::BarShown;

/// The collusion report of all federations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CollusionReport {
    /// Number of federations, without dissolved ones.
    pub federations: usize,
    /// Number of days that the report covers.
    pub window_days: u32,
    /// One of `healthy`, or `warning` if there are rings.
    pub health: String,
    /// Pairs of federations that flag each other, each listed once.
    pub rings: Vec<(FederationId, FederationId)>,
    /// Those rings that show only if the strangers in their deals are ignored, if there are any. The registry doesn't
    /// refuse their proposals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind_strangers: Vec<(FederationId, FederationId)>,
}

/// Mutual proposals and approvals of a federation and its partners.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReciprocityReport {
    /// The federation that the report is about.
    pub federation: FederationId,
    /// Number of days that the report covers.
    pub window_days: u32,
    /// The partners, by id.
    pub partners: Vec<PartnerReport>,
    /// The periods in which deals are refused.
    #[serde(default)]
    pub bars: Vec<BarShown>,
}

/// Mutual proposals and approvals of a federation and one partner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PartnerReport {
    /// The other federation.
    pub partner: FederationId,
    /// Number of mutual proposals, which affect only these two: twice the smaller of the two federations' numbers.
    pub mutual_proposals: u64,
    /// Number of counted proposals by both federations.
    pub all_proposals: u64,
    /// Share of mutual proposals in all proposals, in basis points.
    pub mutual_share: Score,
    /// Number of the partner's proposals that the federation approved.
    pub approvals_given: u64,
    /// Number of the federation's proposals that the partner approved.
    pub approvals_received: u64,
    /// The smaller number of approvals divided by the larger, in basis points.
    pub approval_ratio: Score,
    /// True if the pair is flagged for its proposals.
    pub proposals_flagged: bool,
    /// True if the pair is flagged for its approvals.
    pub approvals_flagged: bool,
}

/// Collusion risk of approving a proposal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RiskAnswer {
    /// The proposal's id, hex.
    pub proposal: String,
    /// The federation that would approve it.
    pub approver: FederationId,
    /// One of `none` for the proposer itself, `low-not-enough-history`, `low`, `medium` or `high`.
    pub risk: String,
    /// Ratio of approvals after this one, in basis points; null if there is too little to judge.
    pub ratio: Option<Score>,
    /// The periods in which deals are refused after the proposal; absent in the output of `jurat proposal check`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bars: Option<Vec<BarShown>>,
}

impl From<Reciprocity> for PartnerReport {
    fn from(reciprocity: Reciprocity) -> Self {
        let Figures { mutual_proposals, all_proposals, approvals_given, approvals_received } =
            reciprocity.figures;
        Self {
            partner: reciprocity.partner,
            mutual_proposals,
            all_proposals,
            mutual_share: reciprocity.mutual_share,
            approvals_given,
            approvals_received,
            approval_ratio: reciprocity.approval_ratio,
            proposals_flagged: reciprocity.proposals_flagged,
            approvals_flagged: reciprocity.approvals_flagged,
        }
    }
}

pub(super) fn report(registry: &Registry) -> CollusionReport {
    let report = registry.collusion_report();
    let health = match report.health {
        Health::Healthy => "healthy",
        Health::Warning => "warning",
    };
    let report = CollusionReport {
        federations: report.federations,
        window_days: window_days(registry),
        health: health.into(),
        rings: report.rings,
        behind_strangers: Vec::new(),
    };
    report.with_strangers(registry)
}

pub(super) fn reciprocity(
    registry: &Registry,
    federation: &FederationId,
) -> Result<ReciprocityReport, Rejection> {
    let partners = registry.reciprocity_of(federation)?.into_iter().map(PartnerReport::from).collect();
    let bars = registry
        .bars_of(federation)?
        .into_iter()
        .map(|bar| BarShown::new(bar, registry.now(), false))
        .collect();
    Ok(ReciprocityReport {
        federation: federation.clone(),
        window_days: window_days(registry),
        partners,
        bars,
    })
}

pub(super) fn risk(
    registry: &Registry,
    proposal: &ProposalId,
    approver: &FederationId,
) -> Result<RiskAnswer, Rejection> {
    let (risk, ratio) = match registry.approval_risk(approver, proposal)? {
        Risk::None => ("none", None),
        Risk::LowNotEnoughHistory => ("low-not-enough-history", None),
        Risk::Low { ratio } => ("low", Some(ratio)),
        Risk::Medium { ratio } => ("medium", Some(ratio)),
        Risk::High { ratio } => ("high", Some(ratio)),
    };
    let own = registry.bars_after(proposal)?;
    let if_pending = own.is_empty();
    let bars = if if_pending { registry.bars_after_pending(proposal)? } else { own };
    // The ratio of approvals refuses nothing, so a refusal outranks it.
    let risk = match risk {
        _ if bars.is_empty() => risk,
        "none" | "high" => risk,
        _ if if_pending => "medium",
        _ => "high",
    };
    let bars = bars.into_iter().map(|bar| BarShown::new(bar, registry.now(), if_pending)).collect();
    Ok(RiskAnswer {
        proposal: proposal.to_string(),
        approver: approver.clone(),
        risk: risk.into(),
        ratio,
        bars: Some(bars),
    })
}

fn window_days(registry: &Registry) -> u32 {
    registry.policy().value(Parameter::WINDOW_DAYS)
}
