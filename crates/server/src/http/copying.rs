//! A member that is still copying the log answers no question about it, since "nothing found" would be false.

use std::sync::Arc;

use axum::{
    extract::{Request, State},
    http::{Method, StatusCode},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use jurat_http::Problem;

use super::state::Shared;

/// Beginnings of the routes whose answers depend on the end of the log.
const NEED_WHOLE_LOG: [&str; 16] = [
    "/checkpoint",
    "/plain-checkpoint",
    "/records",
    "/consistency-proof",
    "/api/v1/attestations",
    "/api/v1/receipts",
    "/api/v1/evidence",
    "/api/v1/redactions",
    "/api/v1/photos",
    "/photos",
    "/api/v1/subjects",
    "/api/v1/registry",
    "/api/v1/federations",
    "/api/v1/trust",
    "/api/v1/proposals",
    "/api/v1/collusion",
];

pub(super) fn needs_whole_log(route: &str) -> bool {
    NEED_WHOLE_LOG.iter().any(|start| route.starts_with(start))
}

/// Answers reads with 503 until the member has caught up.
pub(super) async fn refuse_reads(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    // Checkpoints and receipts show their own age, but the other answers of the interface claim to be the latest.
    let path = request.uri().path();
    let needs_latest = path.starts_with("/api/") && !path.starts_with("/api/v1/receipts");
    let member = &shared.member;
    if request.method() == Method::POST
        || (member.has_whole_log().await && (!needs_latest || member.has_reported_batches().await))
    {
        return next.run(request).await;
    }
    let detail = "this node is still copying the log: ask another member";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", detail).retry_after(1).into_response()
}
