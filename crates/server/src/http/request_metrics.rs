//! The time that a member takes for answering requests about its log.

use std::time::Instant;

use axum::{http::Method, response::Response};
use jurat_engine::seconds_histogram;
use jurat_http::RequestHook;
use prometheus_client::{
    metrics::{family::Family, histogram::Histogram},
    registry::Registry,
};

use super::cors::AllowReads;

/// Prefixes of the timed paths. Anybody may read the metrics, so those must not show that a source wrote or fetched
/// an answer.
const TIMED: [&str; 10] = [
    "/api/v1/attestations",
    "/api/v1/operations",
    "/api/v1/receipts",
    "/api/v1/evidence",
    "/api/v1/subjects",
    "/api/v1/federations",
    "/api/v1/proposals",
    "/checkpoint",
    "/records",
    "/tile",
];

/// Histograms by route, with reads and writes apart.
#[derive(Clone, Debug)]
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

/// Times a request, and [lets other sites read](AllowReads) its answer.
impl RequestHook for RequestMetrics {
    fn begin(&self, method: &Method, path: &str) -> impl FnOnce(&mut Response) + Send + use<> {
        let route = TIMED.into_iter().find(|route| path.starts_with(route));
        let access = if method.is_safe() { "read" } else { "write" };
        let histogram =
            route.map(|route| self.0.get_or_create_owned(&[("route", route), ("access", access)]));
        let allow = AllowReads.begin(method, path);

        let began = Instant::now();
        move |response: &mut Response| {
            allow(response);
            if let Some(histogram) = histogram {
                histogram.observe(began.elapsed().as_secs_f64());
            }
        }
    }
}
