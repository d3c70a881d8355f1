//! Queries to the registry: parsing and writing their paths, and answering them.

use jurat_trust::{FederationId, OrderedTime, ProposalId, Registry, Rejection, Score};
use serde::Serialize;
use serde_json::Value;

use super::{Summary, collusion, federation, proposal, trust};
use crate::{
    time::{parse_rfc3339, rfc3339},
    url::{escape, unescape},
};

/// Maximum number of items in one answer.
pub const MAX_PAGE: usize = 500;
/// Maximum number of trust relations in a graph.
pub const MAX_GRAPH_TRUSTS: u32 = 20_000;
/// Paths of the registry's queries. Every path below one of them is a query too.
pub const ROUTES: [&str; 5] =
    ["/api/v1/registry", "/api/v1/federations", "/api/v1/trust", "/api/v1/proposals", "/api/v1/collusion"];

pub(super) const PREFIX: &str = "/api/v1/";
const DEFAULT_LIMIT: usize = 100;

/// A query to the registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Query {
    /// `registry`: the registry as a whole, a [`Summary`].
    Summary,
    /// `registry/sequences/ID`: the last [`Sequences`](super::Sequences) of a federation.
    Sequences(FederationId),
    /// `federations?after=ID&limit=N`: a [`FederationPage`](super::FederationPage).
    Federations {
        /// Only federations whose ids sort after this one.
        after: Option<FederationId>,
        /// Maximum number of federations in the answer, 1 to [`MAX_PAGE`].
        limit: usize,
    },
    /// `federations/ID`: [`FederationShown`](super::FederationShown).
    Federation(FederationId),
    /// `federations/ID/witnesses?exclude=ID&exclude=ID&least=SCORE`:
    /// [`EligibleWitnesses`](super::EligibleWitnesses).
    Witnesses {
        /// The federation whose proposals are to be witnessed.
        proposer: FederationId,
        /// Federations to leave out.
        excluded: Vec<FederationId>,
        /// Minimum trust score; the policy's minimum if absent.
        least: Option<Score>,
    },
    /// `trust?source=ID&target=ID&skip=N&limit=N`: a [`TrustPage`](super::TrustPage). Without a source and a
    /// target, it covers all relations.
    Trust {
        /// Only trust that this federation has in others.
        source: Option<FederationId>,
        /// Only trust that others have in this federation.
        target: Option<FederationId>,
        /// Number of relations to skip.
        skip: usize,
        /// Maximum number of relations in the answer, 1 to [`MAX_PAGE`].
        limit: usize,
    },
    /// `trust/SOURCE/TARGET/bootstrap`: [`BootstrapShown`](super::BootstrapShown).
    Bootstrap {
        /// The trusting federation.
        source: FederationId,
        /// The trusted federation.
        target: FederationId,
    },
    /// `trust/SOURCE/TARGET/bootstrap?after=N&at=TIME`: a forecast of
    /// [`BootstrapShown`](super::BootstrapShown).
    Forecast {
        /// The trusting federation.
        source: FederationId,
        /// The trusted federation.
        target: FederationId,
        /// Number of further successful interactions to assume, each as early as it counts.
        successes: u16,
        /// Time of the forecast; the time of the last assumed interaction if absent.
        at: Option<OrderedTime>,
    },
    /// `trust/graph`: a [`TrustGraph`](jurat_trust::view::TrustGraph). Refused if there are more than
    /// [`MAX_GRAPH_TRUSTS`] relations.
    Graph,
    /// `proposals?by=ID&awaiting=ID&skip=N&limit=N`: a [`ProposalPage`](super::ProposalPage). `by` and
    /// `awaiting` exclude each other.
    Proposals {
        /// The proposals to list.
        which: WhichProposals,
        /// Number of proposals to skip.
        skip: usize,
        /// Maximum number of proposals in the answer, 1 to [`MAX_PAGE`].
        limit: usize,
    },
    /// `proposals/ID`: [`ProposalShown`](super::ProposalShown).
    Proposal(ProposalId),
    /// `proposals/ID/requirements`: [`RequirementsShown`](super::RequirementsShown).
    Requirements(ProposalId),
    /// `proposals/ID/risk?approver=ID`: a [`RiskAnswer`](super::RiskAnswer).
    Risk {
        /// The proposal.
        proposal: ProposalId,
        /// The federation that would approve it.
        approver: FederationId,
    },
    /// `collusion`: a [`CollusionReport`](super::CollusionReport).
    Collusion,
    /// `collusion/ID`: a [`ReciprocityReport`](super::ReciprocityReport).
    Reciprocity(FederationId),
}

/// A selection of proposals.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WhichProposals {
    /// All proposals.
    All,
    /// Proposals made by this federation.
    By(FederationId),
    /// Pending proposals that affect this federation.
    Awaiting(FederationId),
}

/// An error answering a query.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The path does not belong to any query.
    #[error("no query has this path")]
    Unknown,
    /// A part of the path or a field of the query can't be parsed.
    #[error("{field}: {reason}")]
    Field {
        /// Name of the path part or field.
        field: &'static str,
        /// The reason.
        reason: String,
    },
    /// A field that the query does not have, or that may appear only once.
    #[error("{0:?} is not a field of this query, or is given twice")]
    Stray(String),
    /// The registry does not know the federation or proposal in the query.
    #[error(transparent)]
    Refused(#[from] Rejection),
    /// There are too many trust relations for one graph.
    #[error("can't draw {0} trust relations at once, the limit is {MAX_GRAPH_TRUSTS}")]
    TooLarge(u32),
}

/// The fields of a query string. Each is removed when it is read.
pub(super) struct QueryFields(Vec<(String, String)>);

impl QueryFields {
    /// Splits and unescapes a query string. A plus sign stays a plus sign, since ids may contain one.
    fn parse(query: &str) -> Option<Self> {
        let fields = query.split('&').filter(|field| !field.is_empty());
        let read = |field: &str| {
            let (name, value) = field.split_once('=').unwrap_or((field, ""));
            Some((unescape(name)?, unescape(value)?))
        };
        fields.map(read).collect::<Option<_>>().map(Self)
    }

    fn take(&mut self, name: &str) -> Option<String> {
        let place = self.0.iter().position(|(other, _)| *other == name)?;
        Some(self.0.remove(place).1)
    }

    fn federation(&mut self, field: &'static str) -> Result<Option<FederationId>, QueryError> {
        self.take(field).map(|id| federation_id(field, &id)).transpose()
    }

    pub(super) fn number(&mut self, field: &'static str) -> Result<Option<usize>, QueryError> {
        self.take(field).map(|text| text.parse().map_err(|error| wrong(field, &error))).transpose()
    }

    pub(super) fn limit(&mut self) -> Result<usize, QueryError> {
        match self.number("limit")?.unwrap_or(DEFAULT_LIMIT) {
            limit @ 1..=MAX_PAGE => Ok(limit),
            _ => Err(wrong("limit", &format!("it is 1 to {MAX_PAGE}"))),
        }
    }

    /// Fails if a field was not read: the query does not have it.
    pub(super) fn finish(self) -> Result<(), QueryError> {
        self.0.into_iter().next().map_or(Ok(()), |(name, _)| Err(QueryError::Stray(name)))
    }
}

pub(super) fn wrong(field: &'static str, reason: &dyn std::fmt::Display) -> QueryError {
    QueryError::Field { field, reason: reason.to_string() }
}

pub(super) fn federation_id(field: &'static str, id: &str) -> Result<FederationId, QueryError> {
    FederationId::new(id).map_err(|error| wrong(field, &error))
}

fn proposal_id(id: &str) -> Result<ProposalId, QueryError> {
    id.parse().map_err(|error| wrong("proposal", &error))
}

/// Splits a path into its unescaped segments after the prefix, and the fields of its query string.
pub(super) fn split(path_and_query: &str) -> Result<(Vec<String>, QueryFields), QueryError> {
    let (path, query) = path_and_query.split_once('?').unwrap_or((path_and_query, ""));
    let path = path.strip_prefix(PREFIX).ok_or(QueryError::Unknown)?;
    let segments: Option<Vec<String>> = path.split('/').map(unescape).collect();
    segments.zip(QueryFields::parse(query)).ok_or_else(|| wrong("path", &"it has an invalid % escape"))
}

impl Query {
    /// Parses a path with its query string, both still escaped.
    pub fn parse(path_and_query: &str) -> Result<Self, QueryError> {
        let (segments, mut fields) = split(path_and_query)?;
        let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
        let id = |id| federation_id("federation", id);
        let query = match segments[..] {
            ["registry"] => Self::Summary,
            ["registry", "sequences", federation] => Self::Sequences(id(federation)?),
            ["federations"] => {
                Self::Federations { after: fields.federation("after")?, limit: fields.limit()? }
            }
            ["federations", federation] => Self::Federation(id(federation)?),
            ["federations", proposer, "witnesses"] => Self::parse_witnesses(id(proposer)?, &mut fields)?,
            ["trust"] => Self::parse_trust(&mut fields)?,
            ["trust", "graph"] => Self::Graph,
            ["trust", source, target, "bootstrap"] => {
                Self::parse_bootstrap(id(source)?, id(target)?, &mut fields)?
            }
            ["proposals"] => Self::parse_proposals(&mut fields)?,
            ["proposals", proposal] => Self::Proposal(proposal_id(proposal)?),
            ["proposals", proposal, "requirements"] => Self::Requirements(proposal_id(proposal)?),
            ["proposals", proposal, "risk"] => Self::Risk {
                proposal: proposal_id(proposal)?,
                approver: fields.federation("approver")?.ok_or_else(|| wrong("approver", &"say who"))?,
            },
            ["collusion"] => Self::Collusion,
            ["collusion", federation] => Self::Reciprocity(id(federation)?),
            _ => return Err(QueryError::Unknown),
        };
        fields.finish()?;
        Ok(query)
    }

    fn parse_witnesses(proposer: FederationId, fields: &mut QueryFields) -> Result<Self, QueryError> {
        // Ids may contain commas, so the field is repeated instead.
        let mut excluded = Vec::new();
        while let Some(id) = fields.federation("exclude")? {
            excluded.push(id);
        }
        let least = fields.take("least").map(|text| {
            let basis_points: u16 = text.parse().map_err(|error| wrong("least", &error))?;
            Score::new(basis_points).map_err(|error| wrong("least", &error))
        });
        Ok(Self::Witnesses { proposer, excluded, least: least.transpose()? })
    }

    fn parse_bootstrap(
        source: FederationId,
        target: FederationId,
        fields: &mut QueryFields,
    ) -> Result<Self, QueryError> {
        let successes = fields.take("after").map(|text| text.parse().map_err(|error| wrong("after", &error)));
        let at = fields.take("at").map(|text| {
            parse_rfc3339(&text)
                .map(OrderedTime)
                .ok_or_else(|| wrong("at", &"it is not a time as in RFC 3339, such as 2026-11-20T08:00:00Z"))
        });
        Ok(match (successes.transpose()?, at.transpose()?) {
            (None, None) => Self::Bootstrap { source, target },
            (successes, at) => Self::Forecast { source, target, successes: successes.unwrap_or(0), at },
        })
    }

    fn parse_trust(fields: &mut QueryFields) -> Result<Self, QueryError> {
        let (source, target) = (fields.federation("source")?, fields.federation("target")?);
        let skip = fields.number("skip")?.unwrap_or(0);
        Ok(Self::Trust { source, target, skip, limit: fields.limit()? })
    }

    fn parse_proposals(fields: &mut QueryFields) -> Result<Self, QueryError> {
        let which = match (fields.federation("by")?, fields.federation("awaiting")?) {
            (None, None) => WhichProposals::All,
            (Some(by), None) => WhichProposals::By(by),
            (None, Some(awaiting)) => WhichProposals::Awaiting(awaiting),
            (Some(_), Some(_)) => return Err(wrong("awaiting", &"use either awaiting or by, not both")),
        };
        let skip = fields.number("skip")?.unwrap_or(0);
        Ok(Self::Proposals { which, skip, limit: fields.limit()? })
    }

    /// Returns the path and query string of this query.
    #[must_use]
    pub fn path(&self) -> String {
        let id = |id: &FederationId| escape(id.as_str());
        let field = |name: &str, value: &Option<FederationId>| {
            value.as_ref().map_or_else(String::new, |value| format!("&{name}={}", id(value)))
        };
        let path = match self {
            Self::Summary => "registry".into(),
            Self::Sequences(federation) => format!("registry/sequences/{}", id(federation)),
            Self::Federations { after, limit } => {
                format!("federations?limit={limit}{}", field("after", after))
            }
            Self::Federation(federation) => format!("federations/{}", id(federation)),
            Self::Witnesses { proposer, excluded, least } => {
                let least = least.map(|least| format!("least={least}"));
                let excluded = excluded.iter().map(|excluded| format!("exclude={}", id(excluded)));
                let fields: Vec<String> = least.into_iter().chain(excluded).collect();
                let question = if fields.is_empty() { "" } else { "?" };
                format!("federations/{}/witnesses{question}{}", id(proposer), fields.join("&"))
            }
            Self::Trust { source, target, skip, limit } => format!(
                "trust?skip={skip}&limit={limit}{}{}",
                field("source", source),
                field("target", target)
            ),
            Self::Bootstrap { source, target } => format!("trust/{}/{}/bootstrap", id(source), id(target)),
            Self::Forecast { source, target, successes, at } => {
                let at = at.map_or_else(String::new, |at| format!("&at={}", rfc3339(at.0)));
                format!("trust/{}/{}/bootstrap?after={successes}{at}", id(source), id(target))
            }
            Self::Graph => "trust/graph".into(),
            Self::Proposals { which, skip, limit } => {
                let which = match which {
                    WhichProposals::All => String::new(),
                    WhichProposals::By(by) => format!("&by={}", id(by)),
                    WhichProposals::Awaiting(awaiting) => format!("&awaiting={}", id(awaiting)),
                };
                format!("proposals?skip={skip}&limit={limit}{which}")
            }
            Self::Proposal(proposal) => format!("proposals/{proposal}"),
            Self::Requirements(proposal) => format!("proposals/{proposal}/requirements"),
            Self::Risk { proposal, approver } => {
                format!("proposals/{proposal}/risk?approver={}", id(approver))
            }
            Self::Collusion => "collusion".into(),
            Self::Reciprocity(federation) => format!("collusion/{}", id(federation)),
        };
        format!("{PREFIX}{path}")
    }

    /// Answers the query from a registry, as a JSON object of the type given for its variant.
    pub fn answer(&self, registry: &Registry) -> Result<Value, QueryError> {
        Ok(match self {
            Self::Summary => json(&Summary::of(registry)),
            Self::Sequences(id) => json(&federation::sequences(registry, id)?),
            Self::Federations { after, limit } => json(&federation::page(registry, after.as_ref(), *limit)),
            Self::Federation(id) => json(&federation::shown(registry, id)?),
            Self::Witnesses { proposer, excluded, least } => {
                json(&trust::witnesses(registry, proposer, excluded, *least)?)
            }
            Self::Trust { source, target, skip, limit } => {
                json(&trust::page(registry, (source.as_ref(), target.as_ref()), *skip, *limit)?)
            }
            Self::Bootstrap { source, target } => json(&trust::bootstrap(registry, source, target)?),
            Self::Forecast { source, target, successes, at } => {
                json(&trust::forecast(registry, source, target, *successes, *at)?)
            }
            Self::Graph => match registry.size().trusts {
                trusts if trusts > MAX_GRAPH_TRUSTS => return Err(QueryError::TooLarge(trusts)),
                _ => json(&registry.trust_graph()),
            },
            Self::Proposals { which, skip, limit } => json(&proposal::page(registry, which, *skip, *limit)?),
            Self::Proposal(id) => json(&proposal::shown(registry, id)?),
            Self::Requirements(id) => json(&proposal::requirements(registry, id)?),
            Self::Risk { proposal, approver } => json(&collusion::risk(registry, proposal, approver)?),
            Self::Collusion => json(&collusion::report(registry)),
            Self::Reciprocity(id) => json(&collusion::reciprocity(registry, id)?),
        })
    }
}

/// Converts an answer to JSON. This can't fail: answers consist of strings, numbers and lists of them.
pub(super) fn json(answer: &impl Serialize) -> Value {
    serde_json::to_value(answer).unwrap_or_default()
}
