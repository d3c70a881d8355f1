//! The parts that all submissions share: their options, their destination and their counters.

use std::sync::{Arc, atomic::AtomicU64};

use axum::{
    body::Bytes,
    extract::{Query, Request},
    http::{HeaderMap, StatusCode, Uri},
    response::{IntoResponse, Response},
};
use jurat_log::Entry;
use jurat_member::EntryBytes;
use serde::Deserialize;

use crate::{Answer, Bodies, BoxFuture, Problem, answer::single_response};

/// The destination of submissions: the council to which a node belongs, or the one that it follows.
pub trait Destination: Send + Sync {
    /// Returns the memory for the bodies of requests.
    fn bodies(&self) -> &Bodies;

    /// Submits entries and returns an answer for each, also for those that could not be parsed. An outer error is
    /// about the node or the council, not an entry.
    fn submit(
        self: Arc<Self>,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
    ) -> BoxFuture<Result<Vec<Answer>, Problem>>;
}

/// Counters of the HTTP interface.
#[derive(Debug, Default)]
pub struct HttpStats {
    /// Number of refused entries.
    pub refused: AtomicU64,
    /// Number of requests that were refused because too many entries were waiting.
    pub overloaded: AtomicU64,
    /// Number of entries without a receipt in time.
    pub timed_out: AtomicU64,
    /// Number of connections that displaced another, or found all others busy.
    pub connections_refused: AtomicU64,
}

/// Options of a submission.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct SubmitOptions {
    wait: Option<Wait>,
}

/// The event for which a submission waits. Without one, the answer comes once the entries are durable on the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Wait {
    /// The entries are certified.
    Receipt,
}

/// Returns the event for which a submission waits.
pub(crate) fn wait_of(uri: &Uri) -> Result<Option<Wait>, Problem> {
    if uri.query() == Some("wait=receipt") {
        return Ok(Some(Wait::Receipt));
    }
    match Query::<SubmitOptions>::try_from_uri(uri) {
        Ok(Query(options)) => Ok(options.wait),
        Err(error) => {
            Err(Problem::new(StatusCode::BAD_REQUEST, "unknown option", error.body_text()).field("wait"))
        }
    }
}

/// Submits the single entry that `entry_of` creates from the whole body.
pub async fn submit_one(
    destination: Arc<dyn Destination>,
    request: Request,
    entry_of: impl AsyncFnOnce(&HeaderMap, Bytes) -> Result<Entry, Problem>,
) -> Response {
    let taken = async {
        let (parts, body) = request.into_parts();
        let wait = wait_of(&parts.uri)?;
        let (body, _room) = destination.bodies().read(&parts, body).await?;
        let entry = entry_of(&parts.headers, body).await?;
        destination.submit(vec![Ok(EntryBytes(entry.encode().into()))], wait).await
    };
    taken.await.map(single_response).into_response()
}
