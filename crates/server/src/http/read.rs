//! Read access to the log in the formats of C2SP, and to the state of the node.

use std::{
    io::Write,
    sync::{Arc, atomic::Ordering},
};

use axum::{
    Extension, Json,
    extract::{Path, RawQuery, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use flate2::{Compression, write::GzEncoder};
use jurat_crypto::{KeyName, KeyUse, Seed};
use jurat_http::{Problem, TileTurn};
use jurat_log::{
    Checkpoint, EMPTY_ROOT, Note, Origin, TileCoord, TileError, TileKind, TreeSize, internal::Redaction,
};
use jurat_member::ClockTrouble;
use jurat_store::LogError;

use super::{
    hidden, pages,
    state::{LogView, Shared},
};
use crate::{mirror::Mirrors, witness::NodeWitness};

pub(crate) const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");
pub(crate) const OCTETS: HeaderValue = HeaderValue::from_static("application/octet-stream");
const GZIP: HeaderValue = HeaderValue::from_static("gzip");
const ENCODING: HeaderValue = HeaderValue::from_static("accept-encoding");
pub(crate) const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// Cache control for answers that change: long enough to serve a crowd, short enough to be fresh.
pub(crate) const BRIEF: HeaderValue = HeaderValue::from_static("public, max-age=1");
pub(crate) const FOR_EVER: HeaderValue = HeaderValue::from_static("public, max-age=31536000, immutable");

/// Creates the checkpoint of an empty log, signed with a member's log key. It needs no quorum.
pub(crate) fn empty_checkpoint(origin: &Origin, name: &KeyName, seed: &Seed) -> Arc<str> {
    let text = Checkpoint::new(origin.clone(), TreeSize::EMPTY, EMPTY_ROOT).to_text();
    let signature = text.sign(name.clone(), &seed.signing_key(KeyUse::Log));
    Note::new(text, signature).to_string().into()
}

/// `GET /checkpoint`: the latest checkpoint that a quorum cosigned, and outside witnesses too if the operator
/// requires them. With `?certified`, the witnesses are left out.
pub(crate) async fn checkpoint(State(log): State<LogView>, RawQuery(query): RawQuery) -> Response {
    let is_certified = |field: &str| field.split('=').next() == Some("certified");
    let latest = if query.is_some_and(|query| query.split('&').any(is_certified)) {
        log.reader.latest_checkpoint()
    } else {
        log.witnessed.await_first(&log.reader).await;
        log.witnessed.latest(&log.reader)
    };

    let is_empty = log.reader.head().size == TreeSize::EMPTY;
    let empty = log.empty_checkpoint.filter(|_| is_empty);
    let text =
        |note: String| ([(header::CONTENT_TYPE, TEXT), (header::CACHE_CONTROL, BRIEF)], note).into_response();
    match latest {
        Ok(Some((_, note))) => text(note.to_string()),
        Ok(None) => empty.map_or_else(
            || {
                let detail = "nothing is certified yet, or cosigned by the witnesses that this node requires";
                Problem::new(StatusCode::NOT_FOUND, "no checkpoint", detail).into_response()
            },
            |note| text(note.to_string()),
        ),
        Err(error) => Problem::internal(&error).into_response(),
    }
}

/// `GET /tile/<level>/<index>` and `GET /tile/entries/<index>`: a partial or full tile. A bundle with stand-ins is
/// served only at `/tile/redacted/<index>`. Entries are compressed for clients that accept it.
pub(crate) async fn tile(
    State(log): State<LogView>,
    Path(path): Path<String>,
    Extension(turn): Extension<TileTurn>,
    headers: HeaderMap,
) -> Response {
    let missing = || Problem::new(StatusCode::NOT_FOUND, "no such tile", "the log has no tile of this path");
    let (coord, takes_redacted) = match parse_tile(&path) {
        Ok(asked) => asked,
        Err(error) => {
            return Problem::new(StatusCode::NOT_FOUND, "not a tile", format!("{error}")).into_response();
        }
    };
    if log.hides(coord) {
        return log.pruned().into_response();
    }
    // Reading, verifying and compressing a bundle takes too long for a thread that serves sockets.
    let read = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        let served = match coord.kind() {
            TileKind::Hashes(_) => log.reader.served(coord).map(|bytes| (bytes, None)),
            TileKind::Entries => log
                .withheld
                .current()
                .map_err(LogError::from)
                .and_then(|withheld| withheld.bundle(&log.reader, coord)),
        };
        match served {
            Ok((bytes, redaction)) => tile_answer(coord, bytes, redaction.as_ref(), takes_redacted, &headers),
            Err(LogError::NoSuchTile { .. }) => missing().into_response(),
            Err(error) => Problem::internal(&error).into_response(),
        }
    });
    read.await.unwrap_or_else(|error| Problem::internal(&error).into_response())
}

/// Parses a path below `tile/`. Also returns true if it accepts a bundle with stand-ins.
pub(crate) fn parse_tile(path: &str) -> Result<(TileCoord, bool), TileError> {
    match path.strip_prefix("redacted/") {
        Some(number) => Ok((format!("tile/entries/{number}").parse()?, true)),
        None => Ok((format!("tile/{path}").parse()?, false)),
    }
}

/// Answers with a tile, unless it has a stand-in that the client does not expect.
pub(super) fn tile_answer(
    coord: TileCoord,
    bytes: Vec<u8>,
    redaction: Option<&Redaction>,
    takes_redacted: bool,
    headers: &HeaderMap,
) -> Response {
    let mut answer = match redaction {
        Some(redaction) if !takes_redacted => hidden::unavailable_bundle(coord, redaction).into_response(),
        _ => immutable(bytes, coord.kind() == TileKind::Entries, headers),
    };
    if takes_redacted || redaction.is_some() {
        answer.headers_mut().insert(header::CACHE_CONTROL, BRIEF);
    }
    answer
}

/// Answers with a tile, which never changes.
fn immutable(bytes: Vec<u8>, is_entries: bool, headers: &HeaderMap) -> Response {
    let kind = [(header::CONTENT_TYPE, OCTETS), (header::CACHE_CONTROL, FOR_EVER)];
    if !is_entries {
        return (kind, bytes).into_response();
    }
    match accepts_gzip(headers).then(|| gzip(&bytes)) {
        Some(Ok(compressed)) => {
            (kind, [(header::VARY, ENCODING), (header::CONTENT_ENCODING, GZIP)], compressed).into_response()
        }
        _ => (kind, [(header::VARY, ENCODING)], bytes).into_response(),
    }
}

/// Returns true if a client accepts gzip (RFC 9110, section 12.5.3).
fn accepts_gzip(headers: &HeaderMap) -> bool {
    let values = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|coding| {
        let mut parts = coding.split(';').map(str::trim);
        let named = parts.next().is_some_and(|name| name.eq_ignore_ascii_case("gzip"));
        named && !parts.any(|weight| weight.replace(' ', "").trim_end_matches(['0', '.']) == "q=")
    })
}

fn gzip(bytes: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::with_capacity(bytes.len() / 2), Compression::fast());
    encoder.write_all(bytes)?;
    encoder.finish()
}

/// `GET /status`: the state of the node.
pub(crate) async fn status(State(shared): State<Arc<Shared>>) -> Response {
    let mut status = shared.member.detail().status.clone();
    // The rest of the status may be older. Update the size, so that whoever has a receipt finds the entry
    // counted.
    let head = shared.member.reader.head();
    (status.log_size, status.root) = (head.size.value(), head.root.to_string());
    status.alarms = alarms(&shared);
    status.publishing = shared.publishing.as_ref().map(|publishing| publishing.report().status);
    Json(status).into_response()
}

/// Returns alarms about evidence that is stored here. They persist as long as the files exist.
fn alarms(shared: &Shared) -> Vec<String> {
    let mut alarms = shared.member.detail().status.alarms.clone();
    let against = shared.member.evidence_stats.files.load(Ordering::Relaxed);
    if against > 0 {
        alarms.push(format!("{against} files prove that a member of the council contradicted itself"));
    }
    alarms.extend(shared.member.entrance.is_paused().then(|| super::writers::DISK_ALARM.into()));
    alarms.extend(fork_alarms(&shared.mirrors, &shared.witness));
    alarms.extend(shared.log.witnessed.alarm());
    alarms.extend(shared.log.withheld.alarm());
    alarms
}

/// Returns alarms about forks of logs that are mirrored or witnessed here.
pub(crate) fn fork_alarms(mirrors: &Mirrors, witness: &NodeWitness) -> Vec<String> {
    let mut alarms = Vec::new();
    for log in mirrors.shown().logs {
        if log.forks > 0 {
            alarms.push(format!("the mirrored log {} has forked: {} files prove it", log.origin, log.forks));
        }
        if log.damaged_peers > 0 {
            alarms.push(format!("the peer file of the log {} was damaged and is set aside", log.origin));
        }
    }
    let witnessed = witness.forks();
    if witnessed > 0 {
        alarms.push(format!("{witnessed} requests for cosignatures proved that a log has forked"));
    }
    let false_subjects = witness.false_subjects();
    if false_subjects > 0 {
        alarms.push(format!(
            "the followed log has signed false subject maps: {false_subjects} checkpoints are kept, and its proofs \
             about files are worth nothing"
        ));
    }
    alarms
}

/// `GET /healthz`: answers as long as the process runs.
pub(crate) async fn healthz() -> &'static str {
    "ok\n"
}

/// `GET /readyz`: whether a submission would be ordered soon.
pub(crate) async fn readyz(State(shared): State<Arc<Shared>>) -> Response {
    let detail = shared.member.detail();
    let lag = detail.status.members.iter().find(|member| member.name == detail.status.name);
    let not_ready = |reason: String| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", reason).retry_after(1).into_response()
    };
    if shared.member.entrance.is_paused() {
        return not_ready(super::writers::DISK_ALARM.into());
    }
    if let Some(reason) = detail.lacking_quorum() {
        return not_ready(reason);
    }
    if detail.status.changing_view && !detail.status.left_out {
        return not_ready(format!("view {} has not begun", detail.status.view));
    }
    if detail.is_complaining {
        return not_ready(format!("entries are overdue: {} has not ordered them", detail.status.primary));
    }
    if !detail.accepts_entries {
        return not_ready("too many entries wait to be ordered".into());
    }
    if let Some(lag) = lag.and_then(|own| own.lag).filter(|lag| *lag > READY_LAG) {
        return not_ready(format!("catching up, {lag} batches behind"));
    }
    match detail.clock {
        None => "ready\n".into_response(),
        Some(trouble @ ClockTrouble::BehindLog(_)) => format!("ready\n{trouble}\n").into_response(),
        Some(trouble @ ClockTrouble::OffMembers { .. }) => not_ready(trouble.to_string()),
    }
}

/// Maximum number of batches by which a ready node may be behind the others.
const READY_LAG: u64 = 16;

/// `GET /`: a page for browsers, or a few lines of text for programs.
pub(crate) async fn front_page(State(shared): State<Arc<Shared>>, headers: HeaderMap) -> Response {
    if pages::is_browser(&headers) {
        return pages::html(pages::settings(&shared).node_page());
    }
    let status = &shared.member.detail().status;
    let alarms: String = alarms(&shared).iter().map(|alarm| format!("ALARM: {alarm}\n\n")).collect();
    let text = format!(
        "{alarms}Jurat node {}, {} of the log {}\n\nentries    {}\ncertified  {}\nroot       {}\n\n\
         /checkpoint  /tile/  /status  /readyz  /metrics  /openapi.json\n",
        status.name, status.role, status.origin, status.log_size, status.certified_size, status.root
    );
    ([(header::CONTENT_TYPE, TEXT)], text).into_response()
}

/// The OpenAPI description of the HTTP interface.
pub(crate) const OPENAPI: &str = include_str!("openapi.json");

/// `GET /openapi.json`: the OpenAPI description.
pub(crate) async fn openapi() -> Response {
    ([(header::CONTENT_TYPE, JSON)], OPENAPI).into_response()
}

pub(crate) async fn not_found() -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "no such path", "see /openapi.json for what there is")
}

pub(crate) async fn wrong_method() -> Problem {
    let detail = "the path accepts the methods in the Allow header; see /openapi.json";
    Problem::new(StatusCode::METHOD_NOT_ALLOWED, "no such method here", detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gzip_is_for_who_asks_for_it() {
        for (value, takes) in [
            ("gzip", true),
            ("br, GZIP;q=0.5", true),
            ("deflate,gzip ; q=1.0", true),
            ("", false),
            ("identity", false),
            ("gzip;q=0", false),
            ("gzip; q=0.000", false),
            ("xgzip", false),
        ] {
            let headers = [(header::ACCEPT_ENCODING, HeaderValue::from_static(value))];
            assert_eq!(accepts_gzip(&headers.into_iter().collect()), takes, "{value:?}");
        }
    }
}
