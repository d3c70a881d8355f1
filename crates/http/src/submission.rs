//! The parts that all submissions share: their options, their destination and their counters.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use axum::{
    body::Bytes,
    extract::{Query, Request},
    http::{HeaderMap, StatusCode, Uri},
    response::{IntoResponse, Response},
};
use jurat_codec::EntryBytes;
use jurat_log::Entry;
use serde::Deserialize;

use crate::{Answer, Bodies, BoxFuture, Problem, answer::single_response};

/// The destination of submissions: the council to which a node belongs, or the one that it follows.
pub trait Destination: Send + Sync {
    /// Returns the memory for the bodies of requests.
    fn bodies(&self) -> &Bodies;

    /// Submits entries and returns an answer for each, also for those that could not be parsed. An outer error is
    /// about the node or the council, not an entry. `stamp` is the nonce of the stamp that a node may ask of strangers.
    fn submit(
        self: Arc<Self>,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
        stamp: Option<u64>,
    ) -> BoxFuture<Result<Vec<Answer>, Problem>>;
}

/// Counters of the HTTP interface.
#[derive(Debug, Default)]
pub struct HttpStats {
    /// Number of refused entries.
    pub refused: AtomicU64,
    /// Number of requests that were refused because too many entries or readers were waiting.
    pub overloaded: AtomicU64,
    /// Number of entries without a receipt in time.
    pub timed_out: AtomicU64,
    /// Number of connections that displaced another, or found all others busy.
    pub connections_refused: AtomicU64,
}

impl HttpStats {
    /// Counts a refused entry, and returns its answer.
    pub fn refuse(&self, error: Problem) -> Answer {
        self.refused.fetch_add(1, Relaxed);
        Answer::Refused { error }
    }
}

/// Options of a submission.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SubmitOptions {
    pub(crate) wait: Option<Wait>,
    pub(crate) stamp: Option<u64>,
}

/// The event for which a submission waits. Without one, the answer comes once the entries are durable on the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Wait {
    /// The entries are certified.
    Receipt,
}

/// Returns the options of a submission.
pub(crate) fn options_of(uri: &Uri) -> Result<SubmitOptions, Problem> {
    if uri.query() == Some("wait=receipt") {
        return Ok(SubmitOptions { wait: Some(Wait::Receipt), stamp: None });
    }
    match Query::<SubmitOptions>::try_from_uri(uri) {
        Ok(Query(options)) => Ok(options),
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
        let SubmitOptions { wait, stamp } = options_of(&parts.uri)?;
        let (body, _room) = destination.bodies().read(&parts, body).await?;
        let entry = entry_of(&parts.headers, body).await?;
        destination.submit(vec![Ok(EntryBytes(entry.encode().into()))], wait, stamp).await
    };
    taken.await.map(single_response).into_response()
}
