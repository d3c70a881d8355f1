//! Mirrored logs over HTTP, with the same routes as the node's own log.

use std::sync::Arc;

use axum::{
    Json,
    extract::{FromRef, Path, State},
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_crypto::Digest;
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, JSON, TEXT},
};
use jurat_store::DiskError;

use super::state::Shared;
use crate::mirror::Mirrors;

impl FromRef<Arc<Shared>> for Mirrors {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        shared.mirrors.clone()
    }
}

/// `GET /logs`: the mirrored logs with their state.
pub(crate) async fn list(State(mirrors): State<Mirrors>) -> Response {
    Json(mirrors.shown()).into_response()
}

/// `GET /logs/<hex SHA-256 of the origin>/checkpoint`: the latest verified checkpoint.
pub(crate) async fn checkpoint(
    State(mirrors): State<Mirrors>,
    Path(origin): Path<String>,
    reads: Reads,
) -> Response {
    let missing = || {
        let detail =
            "no log whose origin has this SHA-256 digest is mirrored here, or nothing of it is verified yet";
        Problem::new(StatusCode::NOT_FOUND, "no such log", detail).into_response()
    };
    let Ok(origin) = origin.parse::<Digest>() else { return missing() };
    match from_disk(&reads, move || mirrors.checkpoint(&origin)).await {
        Ok(Some(note)) => {
            ([(header::CONTENT_TYPE, TEXT), (header::CACHE_CONTROL, BRIEF)], note).into_response()
        }
        Ok(None) => missing(),
        Err(problem) => problem.into_response(),
    }
}

/// `GET /logs/<hex SHA-256 of the origin>/api/v1/council`: the history of the log's council.
pub(crate) async fn council(
    State(mirrors): State<Mirrors>,
    Path(origin): Path<String>,
    reads: Reads,
) -> Response {
    let missing = || {
        let detail = "no log whose origin has this SHA-256 digest is mirrored here together with its council";
        Problem::new(StatusCode::NOT_FOUND, "no such council", detail).into_response()
    };
    let Ok(origin) = origin.parse::<Digest>() else { return missing() };
    match from_disk(&reads, move || mirrors.council(&origin)).await {
        Ok(Some(history)) => {
            ([(header::CONTENT_TYPE, JSON), (header::CACHE_CONTROL, BRIEF)], history).into_response()
        }
        Ok(None) => missing(),
        Err(problem) => problem.into_response(),
    }
}

/// The answer of a server that only mirrors to requests for other paths.
pub(crate) async fn not_found() -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "no such path", "this server only mirrors: see /logs")
}

async fn from_disk<T: Send + 'static>(
    reads: &Reads,
    read: impl FnOnce() -> Result<T, DiskError> + Send + 'static,
) -> Result<T, Problem> {
    reads.run(Lane::Lookup, || read().map_err(|error| Problem::internal(&error))).await
}
