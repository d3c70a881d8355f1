//! Answers to people who wrote to a member from outside the network.

use std::sync::Arc;

use axum::{
    extract::State,
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_http::Problem;

use super::{
    read::{BRIEF, OCTETS},
    state::Shared,
};

/// `GET /api/v1/answers`: all answers, for everyone. Readers don't name the answer that they look for, so
/// nobody can tell them apart.
pub(crate) async fn all(State(shared): State<Arc<Shared>>) -> Response {
    let Ok(turn) = shared.bulletin_turns.clone().acquire_owned().await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let bulletins = shared.bulletins.clone();
    let read = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        bulletins.answers()
    });
    match read.await {
        Ok(answers) => {
            ([(header::CONTENT_TYPE, OCTETS), (header::CACHE_CONTROL, BRIEF)], answers).into_response()
        }
        Err(error) => Problem::internal(&error).into_response(),
    }
}
