//! Sources of answers about the registry: a node, or a log from which it is rebuilt.

use std::ffi::OsString;

use clap::Args;
use hyper::StatusCode;
use jurat_client::{
    Request,
    registry_json::{AsOf, AttestorPage, KeyQuery, KeyShown, MAX_PAGE, Query, QueryError},
};
use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_trust::{FederationId, Registry, view::TrustGraph};
use jurat_verify::rules::Replayed;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::log_choice::LogChoice;
use crate::{
    Failure,
    shared::{client::Client, context::Context, defaults::TypedNode, keys::key_names::hex, target::Demand},
};

/// Maximum number of pages of one federation's attestors. No federation has room for so many keys.
const MAX_ATTESTOR_PAGES: usize = 1_000;

/// Arguments for the source of the registry.
#[derive(Debug, Args)]
pub(crate) struct RegistrySource {
    /// The node to query, such as http://127.0.0.1:8100; its response is not verified
    #[arg(long, value_name = "URL", conflicts_with_all = ["log", "policy", "council", "network", "checkpoint", "at"])]
    node: Vec<TypedNode>,
    /// Verify this log and rebuild the registry from it: a URL, or a directory of tiles
    #[arg(long, value_name = "URL|DIR")]
    log: Option<OsString>,
    #[command(flatten)]
    choice: LogChoice,
}

/// A registry that can be queried.
#[expect(clippy::large_enum_variant, reason = "a command has only one")]
pub(crate) enum OpenRegistry {
    Node(Client),
    Replayed(Box<Replayed>),
}

impl RegistrySource {
    /// Opens the registry, if the user gave a source.
    pub(crate) fn open_if_given(&self, context: &Context) -> Result<Option<OpenRegistry>, Failure> {
        match (&context.nodes_if_any(&self.node), &self.log) {
            (Some(node), _) => {
                // The anchor only ranks the nodes, so the query does without one that can't be read.
                let anchor = context.target(Some(node.as_ref()), None, Demand::History).unwrap_or_default();
                let view = context.location(node)?.view(anchor.as_ref())?;
                Ok(view.first().client.clone().map(OpenRegistry::Node))
            }
            (None, Some(log)) => {
                let replayed = self.choice.replay(context, log)?;
                replayed.confirm()?;
                Ok(Some(OpenRegistry::Replayed(Box::new(replayed))))
            }
            (None, None) => Ok(None),
        }
    }

    /// Opens the registry for a command that needs one.
    pub(crate) fn open(&self, context: &Context) -> Result<OpenRegistry, Failure> {
        let registry = self.open_if_given(context)?;
        registry.ok_or_else(|| {
            Failure::Usage(
                "say where the registry is: --node URL or --log URL|DIR; 'jurat use URL' remembers a node"
                    .into(),
            )
        })
    }
}

impl OpenRegistry {
    /// Returns the answer to a query. The caller chooses the type that belongs to it.
    pub(crate) fn ask<T: DeserializeOwned>(&self, query: &Query) -> Result<AsOf<T>, Failure> {
        self.answer(&query.path(), |registry| query.answer(registry))
    }

    /// Returns the holder and the standing of any key.
    pub(crate) fn key(&self, key: &VerifyingKey) -> Result<AsOf<KeyShown>, Failure> {
        let query = KeyQuery::Key(key.into());
        self.answer(&query.path(), |registry| query.answer(registry))
    }

    /// Returns the link keys of former members in hex, or none if a node doesn't serve the council's history.
    pub(crate) fn former_links(&self) -> Vec<String> {
        let roster = match self {
            Self::Node(client) => history(client).map(|history| history.roster(history.epoch())),
            Self::Replayed(replayed) => replayed.registry.roster().cloned(),
        };
        roster.map_or_else(Vec::new, |roster| roster.former_members().map(ToString::to_string).collect())
    }

    /// Returns the link keys of present and former members in hex, with their names, if a node serves them.
    pub(crate) fn member_names(&self) -> Vec<(String, String)> {
        let Self::Node(client) = self else { return Vec::new() };
        let history = history(client);
        let members = history.iter().flat_map(CouncilHistory::seats).map(|seat| &seat.member);
        members.map(|member| (hex(member.link.key()), format!("node {}", member.name))).collect()
    }

    /// Returns all attestors' keys of a federation, retired ones included.
    pub(crate) fn attestors(&self, federation: &FederationId) -> Result<AsOf<AttestorPage>, Failure> {
        let mut attestors = Vec::new();
        for _ in 0..MAX_ATTESTOR_PAGES {
            let query = KeyQuery::Attestors {
                federation: federation.clone(),
                skip: attestors.len(),
                limit: MAX_PAGE,
            };
            let mut page: AsOf<AttestorPage> =
                self.answer(&query.path(), |registry| query.answer(registry))?;
            attestors.append(&mut page.answer.attestors);
            if page.answer.next.is_none() {
                page.answer.attestors = attestors;
                return Ok(page);
            }
        }
        Err(Failure::BadResponse(format!("the list of the attestors of {federation} does not end")))
    }

    fn answer<T: DeserializeOwned>(
        &self,
        path: &str,
        answer_of: impl FnOnce(&Registry) -> Result<Value, QueryError>,
    ) -> Result<AsOf<T>, Failure> {
        match self {
            Self::Node(client) => get(client, path),
            Self::Replayed(replayed) => {
                let Replayed { registry, checkpoint, .. } = &**replayed;
                let answer = answer_of(registry).map_err(|error| Failure::Rejected(error.to_string()))?;
                let answer = serde_json::from_value(answer).map_err(Failure::bad_response)?;
                Ok(AsOf::new(checkpoint.size().value(), checkpoint.root(), registry, answer))
            }
        }
    }
}

impl OpenRegistry {
    /// Returns the graph of trust: all of it from a log, and as much as a node draws at once from a node.
    pub(crate) fn graph(&self) -> Result<AsOf<TrustGraph>, Failure> {
        match self {
            Self::Node(client) => ask_node(client, &Query::Graph),
            Self::Replayed(replayed) => {
                let Replayed { registry, checkpoint, .. } = &**replayed;
                let (size, root) = (checkpoint.size().value(), checkpoint.root());
                Ok(AsOf::new(size, root, registry, registry.trust_graph()))
            }
        }
    }
}

/// Returns `None` if the registry doesn't know the subject of a query.
pub(crate) fn if_known<T>(answer: Result<AsOf<T>, Failure>) -> Result<Option<T>, Failure> {
    match answer {
        Err(failure) if failure.is_negative() => Ok(None),
        answer => Ok(Some(answer?.answer)),
    }
}

/// Asks a node.
pub(crate) fn ask_node<T: DeserializeOwned>(client: &Client, query: &Query) -> Result<AsOf<T>, Failure> {
    get(client, &query.path())
}

fn history(client: &Client) -> Option<CouncilHistory> {
    let answer = crate::runtime().ok()?.block_on(client.get("/api/v1/council")).ok()?;
    CouncilHistory::from_json(&answer).ok()
}

fn get<T: DeserializeOwned>(client: &Client, path: &str) -> Result<AsOf<T>, Failure> {
    let answer = crate::runtime()?.block_on(client.send(Request::get(path)))?;
    if answer.status == StatusCode::NOT_FOUND {
        // The node is there, but the subject of the query is not.
        return Err(Failure::Rejected(answer.refusal().problem().detail.clone()));
    }
    serde_json::from_slice(&answer.success()?)
        .map_err(|error| Failure::BadResponse(format!("the node's answer makes no sense: {error}")))
}
