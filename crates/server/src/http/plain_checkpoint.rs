//! `GET /plain-checkpoint`: certified trees without extension lines, for programs that refuse those.

use std::sync::Arc;

use axum::{
    extract::{Query, State, rejection::QueryRejection},
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, TEXT},
};
use jurat_log::{LeafIndex, Note};
use jurat_store::LogError;
use serde::Deserialize;

use super::{LogView, Shared};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CheckpointQuery {
    /// Size of a certified tree. Without it, the tree is that of `/checkpoint`.
    size: Option<u64>,
}

/// Answers with a plain checkpoint, signed with this member's log key.
pub(crate) async fn get(
    State(shared): State<Arc<Shared>>,
    reads: Reads,
    query: Result<Query<CheckpointQuery>, QueryRejection>,
) -> Result<Response, Problem> {
    let Query(CheckpointQuery { size }) =
        query.map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a query", error.body_text()))?;
    reads.run(Lane::Lookup, move || signed(&shared, size)).await
}

fn signed(shared: &Shared, size: Option<u64>) -> Result<Response, Problem> {
    let whole = certified(&shared.log, size).map_err(|error| Problem::internal(&error))?;
    let whole = whole.ok_or_else(|| {
        Problem::new(StatusCode::NOT_FOUND, "no checkpoint", "this member has no such certified checkpoint")
    })?;
    let whole = Note::parse(whole.as_bytes()).map_err(|error| Problem::internal(&error))?;

    let mut plain = shared.plain_signer.sign(&whole);
    for line in shared.log.witnessed.plain_cosignatures(&whole) {
        plain.add(line).map_err(|error| Problem::internal(&error))?;
    }
    Ok(([(header::CONTENT_TYPE, TEXT), (header::CACHE_CONTROL, BRIEF)], plain.to_string()).into_response())
}

fn certified(log: &LogView, size: Option<u64>) -> Result<Option<Arc<str>>, LogError> {
    let Some(size) = size else { return Ok(log.witnessed.latest(&log.reader)?.map(|(_, note)| note)) };
    let Some(last) = size.checked_sub(1).and_then(|last| LeafIndex::new(last).ok()) else { return Ok(None) };
    let covering = log.reader.checkpoint_covering(last)?;
    Ok(covering.filter(|(covered, _)| covered.value() == size).map(|(_, note)| note))
}
