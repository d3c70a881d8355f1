//! The HTTP interface of a follower. It has those routes of a member that the copy of the log can answer, and
//! passes submissions on.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use axum::{
    Json, Router,
    extract::{FromRef, Path, State},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
    routing::{get, post},
};
use jurat_api::counts;
use jurat_content::PageSettings;
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_engine::DiskSpace;
use jurat_engine::Receipts;
use jurat_http::{
    Lane, Problem, Reads,
    headers::TEXT,
    metrics::{labelled, plain_counters, plain_gauges},
};
use prometheus_client::{collector::Collector, encoding::DescriptorEncoder};

use crate::{
    follower::Following,
    http::{
        LogView, VisitorFilter, attestations, council,
        evidence::{self, HasEvidence},
        hidden,
        intake::Intake,
        metrics,
        mirror_metrics::MirrorMetrics,
        mirrors, operations, pages, photos,
        publish_metrics::PublishMetrics,
        read, records, search, subjects, tiles, witness, writers,
    },
    mirror::Mirrors,
    witness::NodeWitness,
};

impl FromRef<Arc<Following>> for LogView {
    fn from_ref(following: &Arc<Following>) -> Self {
        following.log.clone()
    }
}

impl FromRef<Arc<Following>> for Intake {
    fn from_ref(following: &Arc<Following>) -> Self {
        Self(following.clone())
    }
}

impl FromRef<Arc<Following>> for Mirrors {
    fn from_ref(following: &Arc<Following>) -> Self {
        following.mirrors.clone()
    }
}

impl FromRef<Arc<Following>> for NodeWitness {
    fn from_ref(following: &Arc<Following>) -> Self {
        following.witness.clone()
    }
}

impl HasEvidence for Following {
    fn history(&self) -> Option<Arc<CouncilHistory>> {
        self.rules.history()
    }

    fn receipts(&self) -> &Receipts {
        &self.receipts
    }
}

/// Creates the router of a follower. `openapi.json` describes its routes together with those of a member.
pub(crate) fn router(following: &Arc<Following>, visitors: &Arc<VisitorFilter>) -> Router {
    let router = Router::new()
        .route("/", get(front_page))
        .route("/checkpoint", get(read::checkpoint))
        .route("/tile/{*path}", get(tiles::own))
        .route("/records", get(records::records).post(records::submit))
        .route("/records/proofs", get(records::proofs::get))
        .route("/consistency-proof", get(records::consistency))
        .route("/logs", get(mirrors::list))
        .route("/logs/{origin}/checkpoint", get(mirrors::checkpoint))
        .route("/logs/{origin}/api/v1/council", get(mirrors::council))
        .route("/logs/{origin}/tile/{*path}", get(mirrored_tile))
        .route("/add-checkpoint", post(witness::add_checkpoint))
        .route("/witness/{origin}/checkpoint", get(witness::checkpoint))
        .route("/api/v1/attestations", get(search::find).post(attestations::submit))
        .route("/api/v1/receipts/{leaf_hash}", get(receipt))
        .route("/api/v1/evidence", get(evidence::get::<Following>))
        .route("/api/v1/redactions", get(hidden::list))
        .route("/api/v1/photos", get(photos::rows))
        .route("/api/v1/photos/findings", get(photos::findings))
        .route("/photos/signers", get(photos::signers))
        .route("/api/v1/council", get(history))
        .route("/api/v1/operations", post(operations::submit))
        .route("/api/v1/subjects/{sha256}/proof", get(subjects::proof))
        .route("/status", get(status))
        .route("/verify.html", get(verify_page))
        .route("/healthz", get(read::healthz))
        .route("/readyz", get(readyz))
        .route("/metrics", get(all_metrics))
        .route("/openapi.json", get(read::openapi))
        .fallback(not_found)
        .method_not_allowed_fallback(read::wrong_method)
        .with_state(following.clone());
    visitors.apply(router, following.mirrors.clone())
}

/// Serves a tile of a mirrored log. The followed log is one of them, and hides entries here, too.
async fn mirrored_tile(
    State(following): State<Arc<Following>>,
    Path((origin, path)): Path<(String, String)>,
    reads: Reads,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let is_followed = origin.parse().ok() == Some(Digest::of(following.origin.as_str().as_bytes()));
    let is_hidden = |(coord, _)| following.log.hides(coord) || following.log.may_withhold(coord);
    if is_followed && tiles::parse_tile(&path).is_ok_and(is_hidden) {
        return tiles::own(State(following.log.clone()), Path(path), reads, headers).await;
    }
    tiles::mirrored(State(following.mirrors.clone()), Path((origin, path)), reads, headers).await
}

async fn receipt(
    State(following): State<Arc<Following>>,
    Path(leaf_hash): Path<String>,
    reads: Reads,
) -> Result<Response, Problem> {
    reads.run(Lane::Lookup, move || Ok(read_receipt(&following, &leaf_hash))).await
}

fn read_receipt(following: &Following, leaf_hash: &str) -> Response {
    jurat_http::receipt_response(leaf_hash, |leaf| {
        following.log.check_served(leaf)?;
        jurat_http::certified_by(&following.receipts, leaf, || None)
    })
}

async fn history(State(following): State<Arc<Following>>, reads: Reads) -> Response {
    match following.rules.history() {
        Some(history) => reads.run(Lane::Lookup, move || Ok(council::shown(&history))).await.into_response(),
        None => {
            let detail = "this node follows the log by a policy, and knows no history of its council";
            Problem::new(StatusCode::NOT_FOUND, "no such council", detail).into_response()
        }
    }
}

async fn status(State(following): State<Arc<Following>>) -> Response {
    Json(following.whole_status()).into_response()
}

/// `GET /readyz`: whether there is a verified checkpoint to read. The council's state does not matter here.
async fn readyz(State(following): State<Arc<Following>>) -> Response {
    match following.log.reader.latest_checkpoint() {
        Ok(Some(_)) => "ready\n".into_response(),
        Ok(None) => {
            let detail = "nothing of the followed log is verified yet";
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", detail).retry_after(1).into_response()
        }
        Err(error) => Problem::internal(&error).into_response(),
    }
}

fn page_settings(following: &Following) -> PageSettings {
    PageSettings::of_cosigners(following.rules.cosigners()).served_by_node()
}

async fn verify_page(State(following): State<Arc<Following>>) -> Response {
    pages::html(page_settings(&following).verify_page())
}

async fn front_page(State(following): State<Arc<Following>>, headers: HeaderMap) -> Response {
    if pages::is_browser(&headers) {
        return pages::html(page_settings(&following).node_page());
    }
    let status = following.status(&following.alarms());
    let alarms: String = status.alarms.iter().map(|alarm| format!("ALARM: {alarm}\n\n")).collect();
    let sources = status.following.iter().flat_map(|following| &following.sources);
    let sources: String = sources.map(|source| format!("source     {}\n", source.source)).collect();
    let lag = status.following.as_ref().and_then(|following| following.lag);
    let lag =
        lag.map_or("no source has answered yet".into(), |lag| format!("{} behind", counts::entries(lag)));
    let text = format!(
        "{alarms}Jurat node {}, {} of the log {}\n\nentries    {}\nlag        {lag}\nroot       {}\n{sources}\n\
         /checkpoint  /tile/  /logs  /status  /readyz  /metrics  /openapi.json\n",
        status.name, status.role, status.origin, status.log_size, status.root
    );
    ([(header::CONTENT_TYPE, TEXT)], text).into_response()
}

async fn not_found() -> Problem {
    let detail = "this node only serves its copy of a log: ask a member of the council for the registry and bulletins, and submit changes of the council there";
    Problem::new(StatusCode::NOT_FOUND, "no such path", detail)
}

async fn all_metrics(State(following): State<Arc<Following>>) -> Response {
    let mut registry = metrics::registry();
    registry.register_collector(Box::new(MirrorMetrics(following.mirrors.clone())));
    registry.register_collector(Box::new(hidden::HiddenMetrics(following.log.clone())));
    if let Some(publishing) = &following.publishing {
        registry.register_collector(Box::new(PublishMetrics(publishing.clone())));
    }
    registry.register_collector(Box::new(FollowerMetrics(following)));
    metrics::answer(&registry)
}

struct FollowerMetrics(Arc<Following>);

impl std::fmt::Debug for FollowerMetrics {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FollowerMetrics")
    }
}

impl Collector for FollowerMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let following = &self.0;
        let status = following.whole_status();
        let lag = status.following.and_then(|following| following.lag);
        let own = [
            ("log_size", "Entries in the log", status.log_size),
            ("certified_size", "Entries covered by a cosigned checkpoint", status.certified_size),
            ("epoch", "Epoch of the council", status.epoch),
            ("follower_lag", "Entries that a source has, and this node not yet", lag.unwrap_or(0)),
            ("uptime_seconds", "Seconds since the start", status.uptime),
            crate::problems::gauge(&status.problems),
        ];
        plain_gauges(&mut encoder, own)?;
        writers::disk_metrics(&mut encoder, DiskSpace::of(&following.data), following.lacks_room())?;
        let stats = &following.http_stats;
        let own = [
            ("accepted_attestations", "Attestations accepted over HTTP", self.0.passed_on.load(Relaxed)),
            ("refused_attestations", "Attestations refused over HTTP", stats.refused.load(Relaxed)),
            ("witness_forks", "Requests that proved a fork of another log", following.witness.forks()),
        ];
        plain_counters(&mut encoder, own)?;
        let http = [
            ("overloaded", stats.overloaded.load(Relaxed) + following.bodies.refused()),
            ("connection", stats.connections_refused.load(Relaxed)),
        ];
        labelled(&mut encoder, "http_refused", "Requests and connections turned away", "reason", http)?;
        let passed = following.council.counts();
        let passed = [
            ("answered", &passed.answered),
            ("refused", &passed.refused),
            ("crowded", &passed.crowded),
            ("unanswered", &passed.unanswered),
            ("node failed", &passed.failures),
            ("unverified", &passed.unverified),
        ];
        let passed = passed.map(|(outcome, count)| (outcome, count.load(Relaxed)));
        let help = "Requests that were passed on to the council";
        labelled(&mut encoder, "passed_on", help, "outcome", passed)
    }
}
