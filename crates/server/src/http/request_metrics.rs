//! The time that a member takes for answering requests about its log.

use std::{sync::Arc, time::Instant};

use axum::{
    extract::{Request, State},
    middleware::Next,
    response::Response,
};
use jurat_engine::internal::seconds_histogram;
use prometheus_client::{
    metrics::{family::Family, histogram::Histogram},
    registry::Registry,
};

use super::Shared;

/// Prefixes of the timed paths. Anybody may read the metrics, so those must not show that a source wrote or fetched
/// an answer.
const TIMED: [&str; 9] = [
    "/api/v1/attestations",
    "/api/v1/operations",
    "/api/v1/receipts",
    "/api/v1/subjects",
    "/api/v1/federations",
    "/api/v1/proposals",
    "/checkpoint",
    "/records",
    "/tile",
];

/// Histograms by route, with reads and writes apart.
#[derive(Debug)]
pub(crate) struct RequestMetrics(Family<[(&'static str, &'static str); 2], Histogram>);

impl RequestMetrics {
    pub(crate) fn new() -> Self {
        Self(Family::new_with_constructor(seconds_histogram))
    }

    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "http_request_seconds",
            "Time from a request's header to its answer",
            self.0.clone(),
        );
    }
}

/// Middleware that times a request.
pub(super) async fn time(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    let route = TIMED.into_iter().find(|route| request.uri().path().starts_with(route));
    let access = if request.method().is_safe() { "read" } else { "write" };
    let began = Instant::now();

    let response = next.run(request).await;
    if let Some(route) = route {
        let labels = [("route", route), ("access", access)];
        shared.requests.0.get_or_create(&labels).observe(began.elapsed().as_secs_f64());
    }
    response
}
