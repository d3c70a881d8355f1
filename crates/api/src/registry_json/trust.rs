//! Trust between federations and its progress, as JSON.

use jurat_trust::{
    FederationId, OrderedTime, Parameter, Registry, Rejection, Relationship, Score,
    view::{BootstrapStatus, NextLevel, TrustView},
};
use serde::{Deserialize, Serialize};

use super::rfc3339;

/// One federation's trust in another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TrustShown {
    /// The trusting federation.
    pub source: FederationId,
    /// The trusted federation.
    pub target: FederationId,
    /// Their relationship, as declared by the source.
    pub relationship: Relationship,
    /// True if the target declares the same relationship with the source.
    pub mutual: bool,
    /// The trust score, in basis points.
    pub score: Score,
    /// True if the target may witness for the source.
    pub witness_allowed: bool,
    /// Time at which the trust was established.
    pub established_at: String,
    /// Time of their last interaction; null if there was none.
    pub last_interaction: Option<String>,
    /// Number of successful interactions.
    pub successful: u32,
    /// Number of failed interactions.
    pub failed: u32,
}

impl From<TrustView> for TrustShown {
    fn from(view: TrustView) -> Self {
        Self {
            source: view.source,
            target: view.target,
            relationship: view.relationship,
            mutual: view.mutual,
            score: view.score,
            witness_allowed: view.witness_allowed,
            established_at: rfc3339(view.established_at),
            last_interaction: view.last_interaction.map(rfc3339),
            successful: view.successful,
            failed: view.failed,
        }
    }
}

/// A page of trust relations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TrustPage {
    /// The relations.
    pub trust: Vec<TrustShown>,
    /// Number of relations to skip to get the next page; null on the last page.
    pub next: Option<usize>,
}

/// Progress of one federation's trust in another, and the requirements of the next cap.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct BootstrapShown {
    /// The trusting federation.
    pub source: FederationId,
    /// The trusted federation.
    pub target: FederationId,
    /// The trust score, in basis points.
    pub score: Score,
    /// The lower of the two caps.
    pub effective_cap: Score,
    /// The cap set by the target's age.
    pub cap_by_age: Score,
    /// The cap set by the pair's successful interactions.
    pub cap_by_successes: Score,
    /// The target's age in whole days.
    pub age_days: u64,
    /// Number of successful interactions.
    pub successful: u32,
    /// Number of successful interactions that earn trust: one a day from the second version of the rules on.
    #[serde(default)]
    pub counted: u32,
    /// Number of failed interactions.
    pub failed: u32,
    /// True if a successful interaction would raise the score now.
    pub can_rise: bool,
    /// The next higher cap; null if this is the highest.
    pub next_cap: Option<Score>,
    /// Number of successful interactions missing for the next cap.
    pub successes_needed: Option<u64>,
    /// Days missing from the target's age for the next cap.
    pub days_needed: Option<u64>,
    /// Only in a forecast, as with `--after` or `--on`: the time that the other fields are for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forecast_for: Option<String>,
}

/// Federations that may witness the proposals of another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct EligibleWitnesses {
    /// The federation whose proposals are to be witnessed.
    pub proposer: FederationId,
    /// The requested minimum score.
    pub least: Score,
    /// Federations that were left out on request.
    pub excluded: Vec<FederationId>,
    /// Eligible witnesses, by falling score and then by id.
    pub witnesses: Vec<WitnessScore>,
}

/// An eligible witness.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct WitnessScore {
    /// The witness.
    pub federation: FederationId,
    /// The proposer's trust score of the witness.
    pub score: Score,
}

/// Returns a page of trust relations, filtered by source, by target, by both or by neither.
pub(super) fn page(
    registry: &Registry,
    (source, target): (Option<&FederationId>, Option<&FederationId>),
    skip: usize,
    limit: usize,
) -> Result<TrustPage, Rejection> {
    for id in [source, target].into_iter().flatten() {
        registry.voucher(id)?;
    }
    // One more than `limit` shows whether there is a next page.
    let take = limit.saturating_add(1);
    let mut trust: Vec<TrustShown> = match (source, target) {
        (Some(source), Some(target)) => {
            registry.trust(source, target).into_iter().skip(skip).map(TrustShown::from).collect()
        }
        (Some(source), None) => {
            registry.trust_from(source).skip(skip).take(take).map(TrustShown::from).collect()
        }
        (None, Some(target)) => {
            registry.trust_in(target).skip(skip).take(take).map(TrustShown::from).collect()
        }
        (None, None) => registry.trust_relations().skip(skip).take(take).map(TrustShown::from).collect(),
    };
    let next = (trust.len() > limit).then(|| skip.saturating_add(limit));
    trust.truncate(limit);
    Ok(TrustPage { trust, next })
}

pub(super) fn bootstrap(
    registry: &Registry,
    source: &FederationId,
    target: &FederationId,
) -> Result<BootstrapShown, Rejection> {
    Ok(bootstrap_shown(source, target, &registry.bootstrap_status(source, target)?))
}

pub(super) fn forecast(
    registry: &Registry,
    source: &FederationId,
    target: &FederationId,
    successes: u16,
    at: Option<OrderedTime>,
) -> Result<BootstrapShown, Rejection> {
    let (status, at) = registry.bootstrap_forecast(source, target, successes, at)?;
    Ok(BootstrapShown { forecast_for: Some(rfc3339(at)), ..bootstrap_shown(source, target, &status) })
}

fn bootstrap_shown(source: &FederationId, target: &FederationId, status: &BootstrapStatus) -> BootstrapShown {
    let next = |of: fn(NextLevel) -> u64| status.next.map(of);
    BootstrapShown {
        source: source.clone(),
        target: target.clone(),
        score: status.score,
        effective_cap: status.effective_cap,
        cap_by_age: status.caps.by_age,
        cap_by_successes: status.caps.by_successes,
        age_days: status.age_days,
        successful: status.successful,
        counted: status.counted,
        failed: status.failed,
        can_rise: status.can_rise,
        next_cap: status.next.map(|next| next.cap),
        successes_needed: next(|next| next.successes_needed),
        days_needed: next(|next| next.days_needed),
        forecast_for: None,
    }
}

pub(super) fn witnesses(
    registry: &Registry,
    proposer: &FederationId,
    excluded: &[FederationId],
    least: Option<Score>,
) -> Result<EligibleWitnesses, Rejection> {
    let eligible = registry.eligible_witnesses(proposer, excluded, least)?;
    let policy = u16::try_from(registry.policy().value(Parameter::WITNESS_LEAST)).unwrap_or(u16::MAX);
    Ok(EligibleWitnesses {
        proposer: proposer.clone(),
        least: least.unwrap_or(Score::new(policy).unwrap_or(Score::ONE)),
        excluded: excluded.to_vec(),
        witnesses: eligible
            .into_iter()
            .map(|witness| WitnessScore { federation: witness.federation, score: witness.score })
            .collect(),
    })
}
