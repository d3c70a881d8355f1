//! The graph of trust between federations.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::{
    FederationId, Name, Registry, Relationship, Score, Status, federation::Federation, table::Index,
};

/// A node of the graph.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct GraphFederation {
    /// The federation's id.
    pub id: FederationId,
    /// Display name.
    pub name: Name,
    /// Status of the federation.
    pub status: Status,
    /// True if its node is among those that order the log.
    pub on_council: bool,
    /// Its reputation among the federations that trust it.
    pub reputation: Score,
}

/// An edge of the graph, from the trusting federation to the trusted one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct GraphTrust {
    /// The trusting federation.
    pub source: FederationId,
    /// The trusted federation.
    pub target: FederationId,
    /// Their relationship, as declared by the source.
    pub relationship: Relationship,
    /// The trust score.
    pub score: Score,
    /// True if the pair is flagged for collusion.
    pub flagged: bool,
}

/// The graph of trust. It contains all federations except dissolved ones, by id, and all trust between them
/// except ended trust, by source and target.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct TrustGraph {
    /// The federations.
    pub federations: Vec<GraphFederation>,
    /// The trust relations.
    pub trust: Vec<GraphTrust>,
}

/// # The trust graph
impl Registry {
    /// Returns the graph of trust between federations.
    #[must_use]
    pub fn trust_graph(&self) -> TrustGraph {
        let window = self.window(self.now());
        let stays = |index: Index<Federation>| self.federations.at(index).status != Status::Dissolved;
        let shown = self.indexes.federations.values().copied().filter(|index| stays(*index));
        let federations = shown.map(|index| {
            let federation = self.federations.at(index);
            let Federation { id, status, settings, .. } = federation;
            GraphFederation {
                id: id.clone(),
                name: settings.name.clone(),
                status: *status,
                on_council: self.is_on_council(index),
                reputation: self.reputation_of(index, &window),
            }
        });
        let trust = self.trusts.iter().map(|(_, trust)| trust);
        let trust =
            trust.filter(|trust| trust.relationship.counts() && stays(trust.source) && stays(trust.target));
        let mut trust: Vec<_> = trust
            .map(|trust| GraphTrust {
                source: self.federations.at(trust.source).id.clone(),
                target: self.federations.at(trust.target).id.clone(),
                relationship: trust.relationship,
                score: trust.score,
                flagged: self.flags(trust.source, trust.target, &window),
            })
            .collect();
        trust.sort_unstable_by(|a, b| (&a.source, &a.target).cmp(&(&b.source, &b.target)));
        TrustGraph { federations: federations.collect(), trust }
    }
}
