//! Answers to people who wrote to a member from outside the network.

use std::sync::Arc;

use axum::{
    extract::State,
    http::header,
    response::{IntoResponse, Response},
};
use jurat_http::{
    Problem,
    internal::{Lane, Reads},
};

use super::{
    read::{BRIEF, OCTETS},
    state::Shared,
};

/// `GET /api/v1/answers`: all answers, for everyone. Readers don't name the answer that they look for, so
/// nobody can tell them apart.
pub(crate) async fn all(State(shared): State<Arc<Shared>>, reads: Reads) -> Result<Response, Problem> {
    let answers = reads.run(Lane::Mail, move || Ok(shared.bulletins.answers())).await?;
    Ok(([(header::CONTENT_TYPE, OCTETS), (header::CACHE_CONTROL, BRIEF)], answers).into_response())
}
