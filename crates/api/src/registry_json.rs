//! Queries to the registry and their answers as JSON, shared by the HTTP interface, the command line and
//! registries that are replayed from a log.
//!
//! A [`Query`] is parsed from a path such as `/api/v1/federations/fed:lab` and answered from a [`Registry`].
//! The answer is wrapped in [`AsOf`], which names the log that it holds for. Times are in RFC 3339, scores in
//! basis points, keys and ids of proposals in hex. All answers can be deserialized again.

mod collusion;
mod federation;
mod key;
mod proposal;
mod query;
#[cfg(test)]
mod tests;
mod trust;
mod vote;

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_trust::{FederationId, OrderedTime, Parameter, Registry, RulesVersion};
use serde::{Deserialize, Serialize};

pub use collusion::{CollusionReport, PartnerReport, ReciprocityReport, RiskAnswer};
pub use federation::{
    FederationBrief, FederationPage, FederationShown, RetiredKeyShown, Sequences, TeamShown,
};
pub use key::{AttestorPage, KeyQuery, KeyShown};
pub use proposal::{
    ApprovalShown, ProposalBrief, ProposalPage, ProposalShown, RejectionShown, RequirementsShown,
    TestimonyShown,
};
pub use query::{MAX_GRAPH_TRUSTS, MAX_PAGE, Query, QueryError, ROUTES, WhichProposals};
pub use trust::{BootstrapShown, EligibleWitnesses, TrustPage, TrustShown, WitnessScore};
pub use vote::{VoteShown, VoterShown};

/// An answer, with the log that it holds for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
// Without a description of its own, the schema has that of `T`.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "{T}AsOf", description = ""))]
pub struct AsOf<T> {
    /// Number of entries in the log.
    pub log_size: u64,
    /// The log's root, hex.
    pub root: String,
    /// The time of this state, in RFC 3339: the current time if a node answers, the time of the
    /// last batch for a replayed log.
    pub time: String,
    /// The answer.
    #[serde(flatten)]
    pub answer: T,
}

impl<T> AsOf<T> {
    /// Wraps an answer of the registry that follows from a log of this size and root.
    pub fn new(log_size: u64, root: &Digest, registry: &Registry, answer: T) -> Self {
        Self { log_size, root: root.to_string(), time: rfc3339(registry.now()), answer }
    }
}

/// The registry as a whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Summary {
    /// The network's id, hex.
    pub network: String,
    /// Digest of the registry as certified by checkpoints, hex. Checkpoints write it in base64.
    pub registry_digest: String,
    /// Version of the rules by which the registry judges, at least 1.
    #[serde(default = "first_rules")]
    pub rules: u8,
    /// Number of federations, dissolved ones included.
    pub federations: u32,
    /// Number of directed trust relations.
    pub trusts: u32,
    /// Number of proposals, whatever their outcome.
    pub proposals: u32,
    /// The federations whose nodes order the log, by id.
    pub council: Vec<FederationId>,
    /// Values of the registry's policy, by the names of their parameters.
    pub policy: BTreeMap<String, u32>,
}

impl Summary {
    /// Summarizes a registry.
    #[must_use]
    pub fn of(registry: &Registry) -> Self {
        let size = registry.size();
        let value = |parameter: Parameter| (parameter.name().into(), registry.policy().value(parameter));
        Self {
            network: registry.network().to_string(),
            registry_digest: registry.digest().to_string(),
            rules: registry.version().number(),
            federations: size.federations,
            trusts: size.trusts,
            proposals: size.proposals,
            council: registry.council().cloned().collect(),
            policy: Parameter::all().map(value).collect(),
        }
    }
}

/// The version of the rules on nodes whose answer doesn't name one.
const fn first_rules() -> u8 {
    RulesVersion::FIRST.number()
}

fn rfc3339(time: OrderedTime) -> String {
    crate::time::rfc3339(time.0)
}
