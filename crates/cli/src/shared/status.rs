//! The status of a node, as several commands need it.

use jurat_api::status_json::Status;

use crate::{Failure, shared::client::Client};

/// Fetches a node's status.
pub(crate) async fn fetch(client: &Client) -> Result<Status, Failure> {
    let body = client.get("/status").await?;
    serde_json::from_slice(&body)
        .map_err(|error| Failure::BadResponse(format!("the node's status makes no sense: {error}")))
}
