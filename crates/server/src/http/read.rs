//! Read access to the checkpoint, and to the state of the node.

use std::sync::{Arc, atomic::Ordering};

use axum::{
    Json,
    extract::{RawQuery, State},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_api::counts;
use jurat_backup::PublishProgress;
use jurat_crypto::{KeyName, KeyUse, Seed};
use jurat_http::{
    Problem,
    headers::{BRIEF, JSON, TEXT},
};
use jurat_log::{Checkpoint, EMPTY_ROOT, Note, Origin, TreeSize};
use jurat_member::ClockProblem;

use super::{
    pages,
    state::{LogView, Shared},
};
use crate::{
    mirror::Mirrors,
    problems::{Alarm, AlarmKind},
    witness::NodeWitness,
};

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

    let is_empty = log.reader.public_size() == TreeSize::EMPTY;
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

/// `GET /status`: the state of the node.
pub(crate) async fn status(State(shared): State<Arc<Shared>>) -> Response {
    Json(shared.fresh_status().await).into_response()
}

/// Returns alarms about evidence that is stored here. They persist as long as the files exist.
pub(crate) fn alarms(shared: &Shared) -> Vec<Alarm> {
    let mut alarms = own_alarms(shared);
    alarms.extend(shared.publishing.as_ref().and_then(PublishProgress::alarm).map(Alarm::other));
    alarms
}

/// Returns the alarms about the node itself, without that about its published copy.
pub(crate) fn own_alarms(shared: &Shared) -> Vec<Alarm> {
    // The engine's only alarm is the member's absence.
    let absence = shared.member.detail().status.alarms.clone();
    let mut alarms = Vec::new();
    let against = shared.member.evidence_stats.files.load(Ordering::Relaxed);
    if against > 0 {
        alarms.push(format!(
            "{} that a member of the council contradicted itself",
            counts::counted(against, "file proves", "files prove")
        ));
    }
    alarms.extend(shared.member.entrance.is_paused().then(|| super::writers::DISK_ALARM.into()));
    alarms.extend(fork_alarms(&shared.mirrors, &shared.witness));
    alarms.extend(shared.bulletins.theft_alarms());
    let absence = absence.into_iter().map(|text| AlarmKind::Rejoining.of(text));
    absence.chain(alarms.into_iter().map(Alarm::other)).chain(shared.log.alarms()).collect()
}

/// Returns alarms about forks of logs that are mirrored or witnessed here.
pub(crate) fn fork_alarms(mirrors: &Mirrors, witness: &NodeWitness) -> Vec<String> {
    let mut alarms = Vec::new();
    for log in mirrors.shown().logs {
        if log.forks > 0 {
            alarms.push(format!(
                "the mirrored log {} has forked: {} it",
                log.origin,
                counts::counted(log.forks, "file proves", "files prove")
            ));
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
    let not_ready = |reason: String| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", reason).retry_after(1).into_response()
    };
    if let Some(reason) = why_not_ready(&shared) {
        return not_ready(reason);
    }
    match shared.member.detail().clock {
        None => "ready\n".into_response(),
        Some(trouble @ ClockProblem::BehindLog(_)) => format!("ready\n{trouble}\n").into_response(),
        Some(trouble @ ClockProblem::OffMembers { .. }) => not_ready(trouble.to_string()),
    }
}

/// Returns the reason for which a submission would not be ordered soon, apart from other members' clocks.
pub(crate) fn why_not_ready(shared: &Shared) -> Option<String> {
    let detail = shared.member.detail();
    if shared.member.entrance.is_paused() {
        return Some(super::writers::DISK_ALARM.into());
    }
    if let Some(jump) = shared.member.clock_jump() {
        return Some(jump.to_string());
    }
    if let Some(hung) = shared.problems.disk.problem() {
        return Some(hung.found);
    }
    if let Some(outage) = shared.member.copy_outage() {
        return Some(outage);
    }
    if let Some(reason) = detail.lacking_quorum() {
        return Some(reason);
    }
    if let Some(newest) = detail.status.recovery.newest_epoch {
        return Some(format!(
            "catching up from epoch {}, which has ended, to epoch {newest}",
            detail.status.epoch
        ));
    }
    if detail.status.changing_view && !detail.status.left_out {
        return Some(format!("view {} has not begun", detail.status.view));
    }
    if detail.is_complaining {
        return Some(format!("entries are overdue: {} has not ordered them", detail.status.primary));
    }
    if !detail.accepts_entries {
        return Some("too many entries wait to be ordered".into());
    }
    let own = detail.status.members.iter().find(|member| member.name == detail.status.name)?;
    own.lag.filter(|lag| *lag > READY_LAG).map(|lag| format!("catching up, {lag} batches behind"))
}

/// Maximum number of batches by which a ready node may be behind the others.
const READY_LAG: u64 = 16;

/// `GET /`: a page for browsers, or a few lines of text for programs.
pub(crate) async fn front_page(State(shared): State<Arc<Shared>>, headers: HeaderMap) -> Response {
    if pages::is_browser(&headers) {
        return pages::html(pages::settings(&shared).node_page());
    }
    let status = &shared.member.detail().status;
    let alarms: String = alarms(&shared).iter().map(|alarm| format!("ALARM: {}\n\n", alarm.text)).collect();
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
