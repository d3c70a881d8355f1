//! The HTTP interface.

pub(crate) mod attestations;
mod copying;
pub(crate) mod cors;
pub(crate) mod council;
mod download;
pub(crate) mod evidence;
pub(crate) mod hidden;
pub(crate) mod intake;
pub(crate) mod metrics;
pub(crate) mod mirror_metrics;
pub(crate) mod mirrors;
pub(crate) mod operations;
pub(crate) mod pages;
pub(crate) mod photos;
mod plain_checkpoint;
pub(crate) mod publish_metrics;
pub(crate) mod read;
pub(crate) mod records;
mod registry;
pub(crate) mod request_metrics;
pub(crate) mod search;
mod standings;
mod state;
pub(crate) mod subjects;
pub(crate) mod tiles;
mod visitors;
pub(crate) mod witness;
pub(crate) mod writers;

pub(crate) use read::{empty_checkpoint, fork_alarms, own_alarms};
pub(crate) use registry::{last_held_operation, upkeep};
pub(crate) use state::{LogView, Shared};
pub(crate) use visitors::VisitorFilter;

use std::sync::Arc;

use axum::{
    Router,
    routing::{MethodRouter, get, post},
};
use jurat_mail_node::MailRoutes;

use crate::{mirror::Mirrors, witness::UNDATED_COSIGNATURES};

/// Size of the entries at which a page of records or of a search ends, in bytes. Twenty of the largest fit, which the
/// explorer shows on a page.
const PAGE_BYTES: usize = 20 << 16;

/// Returns a node's routes, apart from those of mail. `openapi.json` describes all of them.
fn routes() -> Vec<(&'static str, MethodRouter<Arc<Shared>>)> {
    vec![
        ("/", get(read::front_page)),
        ("/checkpoint", get(read::checkpoint)),
        ("/plain-checkpoint", get(plain_checkpoint::get)),
        ("/tile/{*path}", get(tiles::own)),
        ("/records", get(records::records).post(records::submit)),
        ("/records/proofs", get(records::proofs::get)),
        ("/consistency-proof", get(records::consistency)),
        ("/logs", get(mirrors::list)),
        ("/logs/{origin}/checkpoint", get(mirrors::checkpoint)),
        ("/logs/{origin}/api/v1/council", get(mirrors::council)),
        ("/logs/{origin}/tile/{*path}", get(tiles::mirrored)),
        ("/add-checkpoint", post(witness::add_checkpoint)),
        (UNDATED_COSIGNATURES, post(witness::cosign_undated)),
        ("/witness/{origin}/checkpoint", get(witness::checkpoint)),
        ("/api/v1/attestations", get(search::find).post(attestations::submit)),
        ("/api/v1/receipts/{leaf_hash}", get(attestations::receipt)),
        ("/api/v1/evidence", get(evidence::get::<Shared>)),
        ("/api/v1/redactions", get(hidden::list)),
        ("/api/v1/photos", get(photos::rows)),
        ("/api/v1/photos/findings", get(photos::findings)),
        ("/photos/signers", get(photos::signers)),
        ("/api/v1/council", get(council::history)),
        ("/api/v1/council/changes", post(council::change)),
        ("/api/v1/operations", post(operations::submit)),
        ("/api/v1/registry", get(registry::answer)),
        ("/api/v1/registry/sequences/{federation}", get(registry::answer)),
        ("/api/v1/registry/keys/{key}", get(registry::answer)),
        ("/api/v1/federations", get(registry::answer)),
        ("/api/v1/federations/{federation}", get(registry::answer)),
        ("/api/v1/federations/{federation}/witnesses", get(registry::answer)),
        ("/api/v1/federations/{federation}/attestors", get(registry::answer)),
        ("/api/v1/trust", get(registry::answer)),
        ("/api/v1/trust/graph", get(registry::answer)),
        ("/api/v1/trust/{source}/{target}/bootstrap", get(registry::answer)),
        ("/api/v1/proposals", get(registry::answer)),
        ("/api/v1/proposals/{proposal}", get(registry::answer)),
        ("/api/v1/proposals/{proposal}/requirements", get(registry::answer)),
        ("/api/v1/proposals/{proposal}/risk", get(registry::answer)),
        ("/api/v1/collusion", get(registry::answer)),
        ("/api/v1/collusion/{federation}", get(registry::answer)),
        ("/api/v1/subjects/{sha256}/proof", get(subjects::proof)),
        ("/status", get(read::status)),
        ("/verify.html", get(pages::verify_page)),
        ("/healthz", get(read::healthz)),
        ("/readyz", get(read::readyz)),
        ("/metrics", get(metrics::metrics)),
        ("/openapi.json", get(read::openapi)),
    ]
}

/// Creates a router with all routes of a node, and with answers for all other requests.
pub(crate) fn router(shared: &Arc<Shared>, mail: &Arc<MailRoutes>, visitors: &Arc<VisitorFilter>) -> Router {
    let guard = axum::middleware::from_fn_with_state(shared.clone(), copying::refuse_reads);
    let of_mail =
        MailRoutes::all().into_iter().map(|(path, methods)| (path, methods.with_state(mail.clone())));
    let routes = routes().into_iter().chain(of_mail).map(|(path, methods)| {
        (path, if copying::needs_whole_log(path) { methods.route_layer(guard.clone()) } else { methods })
    });
    let router = routes
        .fold(Router::new(), |router, (path, methods)| router.route(path, methods))
        .fallback(read::not_found)
        .method_not_allowed_fallback(read::wrong_method)
        .with_state(shared.clone());
    visitors.apply(router, shared.mirrors.clone())
}

/// Creates a router for a server that only mirrors. It has a subset of a node's routes.
pub(crate) fn mirror_router(mirrors: Mirrors, visitors: &Arc<VisitorFilter>) -> Router {
    let router = Router::new()
        .route("/logs", get(mirrors::list))
        .route("/logs/{origin}/checkpoint", get(mirrors::checkpoint))
        .route("/logs/{origin}/api/v1/council", get(mirrors::council))
        .route("/logs/{origin}/tile/{*path}", get(tiles::mirrored))
        .route("/healthz", get(read::healthz))
        .route("/metrics", get(mirror_metrics::metrics))
        .fallback(mirrors::not_found)
        .method_not_allowed_fallback(read::wrong_method)
        .with_state(mirrors.clone());
    visitors.apply(router, mirrors)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{MailRoutes, read, routes};

    #[test]
    fn the_description_has_the_same_paths_as_the_router() {
        let description: serde_json::Value = serde_json::from_str(read::OPENAPI).unwrap();
        let described: BTreeSet<String> = description["paths"].as_object().unwrap().keys().cloned().collect();
        // OpenAPI has no notation for a parameter that spans slashes.
        let paths = routes()
            .into_iter()
            .map(|route| route.0)
            .chain(MailRoutes::all().into_iter().map(|route| route.0));
        let served: BTreeSet<String> = paths.map(|path| path.replace("{*", "{")).collect();
        assert_eq!(described, served);
    }
}
