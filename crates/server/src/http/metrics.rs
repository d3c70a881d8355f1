//! Metrics for Prometheus at `GET /metrics`.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use axum::{
    extract::State,
    http::{HeaderValue, header},
    response::{IntoResponse, Response},
};
use jurat_api::status_json::MemberStatus;
use jurat_engine::version;
use jurat_http::{
    Lane, Problem, Reads,
    metrics::{labelled, labelled_gauge, plain_counters, plain_gauges},
};
use jurat_mail_node::BulletinMetrics;
use jurat_member::ProtocolVersion;
use jurat_pbft::Refusal;
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric, text::encode},
    metrics::{counter::ConstCounter, gauge::ConstGauge, info::Info},
    registry::Registry,
};

use super::{mirror_metrics::MirrorMetrics, publish_metrics::PublishMetrics, state::Shared};

const OPENMETRICS: HeaderValue =
    HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8");

// The member that submits a private commitment has it first, so it gets other messages than the rest, and in another
// order. Counters that show this rise in steps far above the effect of one commitment.
const MESSAGE_STEP: u64 = 1 << 10;
const BYTE_STEP: u64 = 16 << 10;
const MEMBER_BYTE_STEP: u64 = 1 << 20;
const JOURNAL_STEP: u64 = 1 << 20;

/// Number of lines that this process has not logged, because the log's reader had stalled.
pub static DROPPED_LOG_LINES: AtomicU64 = AtomicU64::new(0);

/// `GET /metrics`: the metrics of a member.
pub(crate) async fn metrics(State(shared): State<Arc<Shared>>, reads: Reads) -> Result<Response, Problem> {
    let mut registry = registry();
    registry.register_collector(Box::new(MirrorMetrics(shared.mirrors.clone())));
    registry.register_collector(Box::new(BulletinMetrics(shared.bulletins.clone())));
    registry.register_collector(Box::new(super::hidden::HiddenMetrics(shared.log.clone())));
    if let Some(publishing) = &shared.publishing {
        registry.register_collector(Box::new(PublishMetrics(publishing.clone())));
    }
    jurat_engine::register_histograms(&shared.member, &mut registry);
    shared.requests.register(&mut registry);
    registry.register_collector(Box::new(NodeMetrics(shared)));
    // Reading bulletins may wait for the disk.
    reads.run(Lane::Metrics, move || Ok(answer(&registry))).await
}

/// Creates a registry of metrics with those of the process itself.
pub(crate) fn registry() -> Registry {
    let mut registry = Registry::with_prefix("jurat");
    registry.register("build", "The program that runs", Info::new([("version", version())]));
    let dropped = ConstCounter::new(DROPPED_LOG_LINES.load(Relaxed));
    registry.register("dropped_log_lines", "Lines that were not logged, because the queue was full", dropped);
    registry
}

/// Encodes all metrics as the answer to a request.
pub(crate) fn answer(registry: &Registry) -> Response {
    let mut text = String::new();
    match encode(&mut text, registry) {
        Ok(()) => ([(header::CONTENT_TYPE, OPENMETRICS)], text).into_response(),
        Err(error) => Problem::internal(&error).into_response(),
    }
}

struct NodeMetrics(Arc<Shared>);

impl std::fmt::Debug for NodeMetrics {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NodeMetrics")
    }
}

type Label = Vec<(&'static str, String)>;

impl Collector for NodeMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let shared = &self.0;
        let detail = shared.member.detail();
        let (status, counters) = (&detail.status, &detail.counters);
        // The detail stands still during a jump of the clock, which closes the links.
        let shown = shared.status();
        let own = [
            ("log_size", "Entries in the log", status.log_size),
            ("certified_size", "Entries covered by a cosigned checkpoint", status.certified_size),
            ("epoch", "Epoch of the council", status.epoch),
            ("council_size", "Members of the council", status.members.len() as u64),
            ("view", "Consensus view", status.view),
            ("changing_view", "Whether a view change is under way", status.changing_view.into()),
            (
                "left_out",
                "Whether a quorum continues in an earlier view without this node",
                status.left_out.into(),
            ),
            ("sequence", "Last executed sequence", status.sequence),
            ("stable_sequence", "Last stable checkpoint", status.stable_sequence),
            ("high_watermark", "Highest sequence that is voted on", status.high_watermark),
            ("has_quorum", "Whether enough members with a vote are connected", shown.has_quorum.into()),
            ("waiting_entries", "Entries that wait to be ordered", status.waiting_entries as u64),
            ("waiting_bytes", "Bytes of entries that wait to be ordered", detail.waiting_bytes as u64),
            (
                "waiting_clients",
                "Entries whose receipt a client waits for",
                shared.member.awaited_entries() as u64,
            ),
            (
                "journal_bytes",
                "Bytes added to the journal since it was shortened",
                rounded_down(shared.member.journal_stats.bytes.load(Relaxed), JOURNAL_STEP),
            ),
            (
                "evidence_files",
                "Pieces of evidence against members that are kept",
                shared.member.evidence_stats.files.load(Relaxed),
            ),
            (
                "protocol",
                "Newest version of the protocol between members that this program speaks",
                ProtocolVersion::NEWEST.number().into(),
            ),
            ("uptime_seconds", "Seconds since the start", status.uptime),
        ];
        plain_gauges(&mut encoder, own)?;
        let own = [
            ("executed_entries", "Entries executed", counters.executed_entries),
            ("executed_batches", "Batches executed", counters.executed_batches),
            ("duplicate_entries", "Entries in batches that were logged already", counters.duplicate_entries),
            ("applied_operations", "Registry operations that took effect", counters.applied_operations),
            (
                "ineffective_changes",
                "Changes of the council in batches that had no effect",
                counters.ineffective_changes,
            ),
            (
                "refused_changes",
                "Changes of the council from members that the council would not make",
                counters.refused_changes,
            ),
            ("repeated_entries", "Entries from members that were known already", counters.repeated_entries),
            ("bad_entries", "Entries from members that failed a check", counters.bad_entries),
            (
                "overflowed_entries",
                "Entries from members not taken for lack of room",
                counters.overflowed_entries,
            ),
            (
                "overflowed_commitments",
                "Private commitments not taken because a member handed in too many",
                rounded_down(counters.overflowed_commitments, MESSAGE_STEP),
            ),
            (
                "refused_fetches",
                "Requests of members for entries, too many to answer",
                counters.refused_fetches,
            ),
            ("bad_signatures", "Checkpoint signatures that did not hold", counters.bad_signatures),
            ("bad_checkpoints", "Checkpoints from members that were not usable", counters.bad_checkpoints),
            (
                "dropped_date_gaps",
                "Gaps between checkpoints that wait for the next start",
                detail.dropped_date_gaps,
            ),
            ("view_changes", "View changes called for", status.view_changes),
            ("complaints", "Views in which the primary missed this node's timeout", detail.complaints),
            ("witness_forks", "Requests that proved a fork of another log", shared.witness.forks()),
            ("evidence", "Proofs that a member contradicted itself", counters.evidence),
            (
                "evidence_kept",
                "Pieces of evidence against members written since the start",
                shared.member.evidence_stats.kept.load(Relaxed),
            ),
            (
                "evidence_dropped",
                "Pieces of evidence against members not kept: the limit was reached, or the disk failed",
                shared.member.evidence_stats.dropped.load(Relaxed),
            ),
            (
                "checked_entries",
                "Entries whose signature was checked",
                shared.member.checker_stats.checked.load(Relaxed),
            ),
            (
                "check_batches",
                "Batches of signature checks",
                shared.member.checker_stats.batches.load(Relaxed),
            ),
            (
                "dropped_checks",
                "Entries of members dropped before a check",
                shared.member.checker_stats.dropped.load(Relaxed),
            ),
            (
                "received_bytes",
                "Bytes of frames that came from members, without bulletins, messages and gates",
                rounded_down(shared.member.link_counters.received_bytes(), BYTE_STEP),
            ),
            ("journal_syncs", "Syncs of the journal", shared.member.journal_stats.syncs.load(Relaxed)),
            (
                "journal_records",
                "Records written to the journal",
                shared.member.journal_stats.records.load(Relaxed),
            ),
            (
                "accepted_attestations",
                "Attestations accepted over HTTP",
                shared.member.accepted.load(Relaxed),
            ),
            (
                "refused_attestations",
                "Attestations refused over HTTP",
                shared.http_stats.refused.load(Relaxed),
            ),
            (
                "timed_out_attestations",
                "Submissions without a receipt in time",
                shared.http_stats.timed_out.load(Relaxed),
            ),
        ];
        plain_counters(&mut encoder, own)?;
        let http = [
            ("overloaded", shared.http_stats.overloaded.load(Relaxed) + shared.council.bodies().refused()),
            ("connection", shared.http_stats.connections_refused.load(Relaxed)),
        ];
        labelled(&mut encoder, "http_refused", "Requests and connections turned away", "reason", http)?;
        let refused_in_order =
            [("operation", counters.refused_operations), ("revoked key", counters.refused_attestations)];
        let help = "Ordered entries that were logged as refused";
        labelled(&mut encoder, "refused_in_order", help, "reason", refused_in_order)?;
        labelled(&mut encoder, "links", "Events on links", "event", shared.member.link_counters.all())?;
        let refused = detail
            .refused
            .iter()
            .map(|(refusal, count)| (format!("{refusal:?}"), public_count(*refusal, *count)));
        // A series that appeared with the first such message would show what its steps hide.
        let zeros = ORDINARY_REFUSALS.map(|refusal| (format!("{refusal:?}"), 0));
        let refused: BTreeMap<_, _> = zeros.into_iter().chain(refused).collect();
        labelled(&mut encoder, "consensus_refused", "Consensus messages not acted on", "reason", refused)?;
        let peers = shared.member.peers.all();
        let dropped = peers.iter().map(|(_, peer)| (peer.name.clone(), peer.dropped_frames()));
        labelled(
            &mut encoder,
            "frames_dropped",
            "Frames that a member's queue had no room for",
            "member",
            dropped,
        )?;
        let received = peers
            .iter()
            .map(|(_, peer)| (peer.name.clone(), rounded_down(peer.received_bytes(), MEMBER_BYTE_STEP)));
        let help = "Bytes of frames that came from a member, without bulletins, messages and gates";
        labelled(&mut encoder, "member_received_bytes", help, "member", received)?;
        let slow = peers.iter().map(|(_, peer)| (peer.name.clone(), peer.has_slow_link().into()));
        labelled_gauge(&mut encoder, "member_link_slow", "Whether frames for a member pile up", slow)?;
        let trips = peers.iter().filter_map(|(_, peer)| Some((peer.name.clone(), peer.round_trip_millis()?)));
        let help = "Shortest of the latest round trips to a member";
        labelled_gauge(&mut encoder, "member_round_trip_milliseconds", help, trips)?;
        let connected = shown.members.iter().map(|member| (member.name.clone(), u64::from(member.connected)));
        labelled_gauge(&mut encoder, "member_connected", "Whether there is a link to a member", connected)?;
        let history = shared.member.history.borrow().clone();
        let rejoins = history
            .members_of(history.epoch())
            .map(|seat| (seat.member.name.to_string(), history.rejoins_of(seat.id) as u64));
        labelled_gauge(&mut encoder, "member_rejoins", "Times that a member has rejoined", rejoins)?;
        let lag = status.members.iter().filter_map(|member| Some((member.name.clone(), member.lag?)));
        labelled_gauge(&mut encoder, "member_lag", "Batches that a member is behind", lag)?;
        let silence = status.members.iter().filter_map(|member| Some((member.name.clone(), member.silence?)));
        let help = "Milliseconds since a member was heard";
        labelled_gauge(&mut encoder, "member_silence_milliseconds", help, silence)?;
        let protocol =
            status.members.iter().filter_map(|member| Some((member.name.clone(), member.protocol?.into())));
        let help = "Version of the protocol that the link to a member speaks";
        labelled_gauge(&mut encoder, "member_protocol", help, protocol)?;
        let help = "Proposals that wait for this member's vote";
        plain_gauges(&mut encoder, [("waiting_votes", help, super::registry::count_waiting_votes(shared))])?;
        plain_gauges(&mut encoder, [crate::problems::gauge(&shown.problems)])?;
        super::writers::metrics(&mut encoder, &shared.member)?;
        member_programs(&mut encoder, &status.members)
    }
}

/// Refusals that honest members cause. Exact counts would show when a member was busy, perhaps with a private act.
const ORDINARY_REFUSALS: [Refusal; 3] = [Refusal::NotNeeded, Refusal::Unasked, Refusal::Overflow];

/// Returns the number of ignored messages that anybody may see. Signs of a fault stay exact.
fn public_count(refusal: Refusal, count: u64) -> u64 {
    if ORDINARY_REFUSALS.contains(&refusal) { rounded_down(count, MESSAGE_STEP) } else { count }
}

const fn rounded_down(count: u64, step: u64) -> u64 {
    count - count % step
}

/// Encodes the versions of the members' programs, in the form of `jurat_build_info`.
fn member_programs(encoder: &mut DescriptorEncoder<'_>, members: &[MemberStatus]) -> std::fmt::Result {
    let present = ConstGauge::new(1_i64);
    let help = "The program that a member runs";
    let mut family = encoder.encode_descriptor("member_build", help, None, present.metric_type())?;
    for member in members {
        let Some(version) = &member.version else { continue };
        let labels: Label = vec![("member", member.name.clone()), ("version", version.clone())];
        present.encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Refusal, public_count};

    #[test]
    fn ordinary_refusals_rise_in_steps_and_signs_of_a_fault_at_once() {
        for refusal in [Refusal::NotNeeded, Refusal::Unasked, Refusal::Overflow] {
            assert_eq!([1, 1023, 1024, 2047].map(|count| public_count(refusal, count)), [0, 0, 1024, 1024]);
        }
        assert_eq!(public_count(Refusal::BadSignature, 1), 1);
    }
}
