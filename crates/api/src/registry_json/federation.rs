//! Federations, as JSON.

use std::collections::BTreeMap;

use jurat_trust::{
    FederationId, KeyGroup, Name, Registry, Rejection, Score, SequenceDomain, Status, TeamId,
    view::{FederationView, TeamView},
};
use serde::{Deserialize, Serialize};

use super::rfc3339;

/// A federation in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FederationBrief {
    /// The federation's id.
    pub id: FederationId,
    /// Display name.
    pub name: Name,
    /// State of the federation.
    pub status: Status,
    /// True if it has enough active teams to propose, approve and witness.
    pub operational: bool,
    /// True if its node is among those that order the log.
    pub on_council: bool,
    /// Number of active teams.
    pub active_teams: usize,
    /// Reputation among the federations that trust it, in basis points.
    pub reputation: Score,
}

/// A page of federations, by id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FederationPage {
    /// The federations.
    pub federations: Vec<FederationBrief>,
    /// Value of `after` for the next page; null on the last page.
    pub next: Option<FederationId>,
}

/// A team of a federation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TeamShown {
    /// The team's id.
    pub id: TeamId,
    /// True if the team may propose, approve and witness.
    pub active: bool,
    /// Number of keys that have to sign.
    pub threshold: u8,
    /// The keys in use, hex.
    pub keys: Vec<String>,
}

/// Every detail of a federation.
#[expect(clippy::struct_excessive_bools, reason = "JSON fields for programs, not a state")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FederationShown {
    /// The federation's id.
    pub id: FederationId,
    /// Display name.
    pub name: Name,
    /// Time of its registration. For a founder, this is the time of the first operation, or the Unix epoch under
    /// the first version of the rules.
    pub created_at: String,
    /// State of the federation.
    pub status: Status,
    /// True if it has enough active teams to propose, approve and witness.
    pub operational: bool,
    /// True if its node is among those that order the log.
    pub on_council: bool,
    /// Minimum number of active teams with which it is operational.
    pub min_team_count: u8,
    /// True if proposals that affect it need a witness from outside.
    pub requires_external_witness: bool,
    /// Number of admin keys that have to sign.
    pub threshold: u8,
    /// The admin keys in use, hex.
    pub admin_keys: Vec<String>,
    /// Its teams, in the order in which they were added.
    pub teams: Vec<TeamShown>,
    /// Reputation among the federations that trust it, in basis points.
    pub reputation: Score,
    /// Number of proposals that it made.
    pub proposal_count: u32,
    /// Share of its decided proposals that were approved, in basis points; 5000 if none was decided.
    pub success_rate: Score,
    /// Digests of the evidence for which it was quarantined, hex.
    pub evidence: Vec<String>,
    /// True if a quorum of the council can replace its admin keys.
    #[serde(default)]
    pub recoverable: bool,
    /// Replaced and revoked keys, the most recently added first.
    #[serde(default)]
    pub retired_keys: Vec<RetiredKeyShown>,
}

/// A key that was replaced or revoked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RetiredKeyShown {
    /// The key, hex.
    pub key: String,
    /// The key's team; null for an admin key.
    pub team: Option<TeamId>,
    /// Time at which it was replaced or revoked.
    pub revoked_at: String,
    /// Last moment at which its signatures count.
    pub works_until: String,
    /// True if its signatures still count.
    pub works: bool,
    /// The key in use that replaced it, hex; null if there is none.
    pub successor: Option<String>,
}

/// The last sequence number of each domain of a federation. The next operation in a domain uses a higher one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Sequences {
    /// The federation.
    pub federation: FederationId,
    /// The last sequence number of each domain.
    pub sequences: BTreeMap<SequenceDomain, u64>,
}

impl From<FederationView> for FederationBrief {
    fn from(view: FederationView) -> Self {
        Self {
            id: view.id,
            name: view.settings.name,
            status: view.status,
            operational: view.operational,
            on_council: view.on_council,
            active_teams: view.teams.iter().filter(|team| team.active).count(),
            reputation: view.reputation,
        }
    }
}

impl From<TeamView> for TeamShown {
    fn from(view: TeamView) -> Self {
        let keys = view.keys.iter().map(ToString::to_string).collect();
        Self { id: view.id, active: view.active, threshold: view.threshold, keys }
    }
}

impl From<FederationView> for FederationShown {
    fn from(view: FederationView) -> Self {
        Self {
            created_at: rfc3339(view.created_at),
            min_team_count: view.settings.min_team_count(),
            requires_external_witness: view.settings.requires_external_witness,
            recoverable: view.settings.is_recoverable(),
            retired_keys: Vec::new(),
            name: view.settings.name,
            id: view.id,
            status: view.status,
            operational: view.operational,
            on_council: view.on_council,
            threshold: view.threshold,
            admin_keys: view.admin_keys.iter().map(ToString::to_string).collect(),
            teams: view.teams.into_iter().map(TeamShown::from).collect(),
            reputation: view.reputation,
            proposal_count: view.proposal_count,
            success_rate: view.success_rate,
            evidence: view.evidence.iter().map(ToString::to_string).collect(),
        }
    }
}

/// Returns the federation with exactly this id.
fn view(registry: &Registry, id: &FederationId) -> Result<FederationView, Rejection> {
    registry.federation(id).ok_or_else(|| Rejection::UnknownFederation(id.clone()))
}

/// Returns every detail of a federation, including retired keys.
pub(super) fn shown(registry: &Registry, id: &FederationId) -> Result<FederationShown, Rejection> {
    let retired = registry.retired_keys(id)?.into_iter().map(|retired| RetiredKeyShown {
        key: retired.key.to_string(),
        team: match retired.group {
            KeyGroup::Admin => None,
            KeyGroup::Team(team) => Some(team),
        },
        revoked_at: rfc3339(retired.revocation.revoked_at),
        works_until: rfc3339(retired.revocation.grace_until),
        works: registry.now() <= retired.revocation.grace_until,
        successor: retired.successor.map(|key| key.to_string()),
    });
    Ok(FederationShown { retired_keys: retired.collect(), ..view(registry, id)?.into() })
}

/// Returns at most `limit` federations whose ids sort after `after`.
pub(super) fn page(registry: &Registry, after: Option<&FederationId>, limit: usize) -> FederationPage {
    let mut following = registry.federations_after(after).map(FederationBrief::from);
    let federations: Vec<_> = following.by_ref().take(limit).collect();
    let next = following.next().and(federations.last()).map(|last| last.id.clone());
    FederationPage { federations, next }
}

pub(super) fn sequences(registry: &Registry, id: &FederationId) -> Result<Sequences, Rejection> {
    Ok(Sequences { federation: id.clone(), sequences: registry.last_sequences(id)?.into() })
}
