//! The work that a council has to do on its registry, as a node's summary shows it.

use jurat_api::Trouble;
use jurat_client::registry_json::Query;
use jurat_server::{Upkeep, problems_of_registry};

use crate::shared::client::Client;

/// Returns the registry's problems. A node without a registry, such as a follower, has none.
pub(crate) async fn upkeep(client: &Client) -> Vec<Trouble> {
    summary(client).await.as_ref().map_or_else(Vec::new, problems_of_registry)
}

/// Returns the version of the rules in force.
pub(crate) async fn rules_at(client: &Client) -> Option<u8> {
    Some(summary(client).await?.rules)
}

/// Returns the link keys of the members that can't vote, as vkeys.
pub(crate) async fn seats_without_vote(client: &Client) -> Vec<String> {
    summary(client).await.map_or_else(Vec::new, |summary| summary.members_without_vote)
}

async fn summary(client: &Client) -> Option<Upkeep> {
    serde_json::from_slice(&client.get(&Query::Summary.path()).await.ok()?).ok()
}
