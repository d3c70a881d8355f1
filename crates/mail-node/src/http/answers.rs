//! Answers to people who wrote to a member from outside the network.

use std::sync::Arc;

use axum::{
    extract::State,
    http::header,
    response::{IntoResponse, Response},
};
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, OCTETS, TEXT},
};

use super::MailRoutes;

/// `GET /api/v1/answers`: all answers, for everyone. Readers don't name the answer that they look for, so
/// nobody can tell them apart.
pub(crate) async fn all(State(node): State<Arc<MailRoutes>>, reads: Reads) -> Result<Response, Problem> {
    let answers = reads.run(Lane::Mail, move || Ok(node.bulletins.answers())).await?;
    Ok(([(header::CONTENT_TYPE, OCTETS), (header::CACHE_CONTROL, BRIEF)], answers).into_response())
}

/// `GET /api/v1/departures`: the addresses whose answers may be a thief's. Readers get all of them, and so name none.
pub(crate) async fn departures(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
) -> Result<Response, Problem> {
    let lines = reads.run(Lane::Mail, move || Ok(node.bulletins.departures())).await?;
    Ok(([(header::CONTENT_TYPE, TEXT), (header::CACHE_CONTROL, BRIEF)], lines).into_response())
}
