//! Reports on who may write, on the day's allowances, and on the disk that they protect.

use std::{fmt, sync::atomic::Ordering::Relaxed};

use jurat_api::Allowance;
use jurat_engine::{DiskSpace, Handle, unix_millis};
use jurat_trust::{WriterMode, quota::QuotaAccount};
use prometheus_client::{
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::{MetricType, gauge::ConstGauge},
};

use jurat_http::metrics::{plain_counters, plain_gauges};

/// The alarm of a node that has paused.
pub(crate) const DISK_ALARM: &str =
    "the disk is almost full: this node only serves reads until there is room";

pub(super) fn allowances(member: &Handle) -> Vec<Allowance> {
    let (door, _) = member.entrance.look();
    let payers = door.payers();
    if payers.policy.mode == WriterMode::Open {
        return Vec::new();
    }

    let known = payers.federations().map(|(id, payer)| (Some(id.to_string()), payer));
    let allowance = |(federation, payer)| Allowance {
        federation,
        bytes: payers.allowance(payer),
        used: door.taken(payer, unix_millis()),
    };
    [(None, QuotaAccount::Strangers)].into_iter().chain(known).map(allowance).collect()
}

/// Encodes a member's metrics of admission.
pub(super) fn metrics(encoder: &mut DescriptorEncoder<'_>, member: &Handle) -> fmt::Result {
    let entrance = &member.entrance;
    disk_metrics(encoder, entrance.look().1, entrance.is_paused())?;
    let counters = [
        ("denied_entries", "Entries of clients that admission turned away", entrance.denied.load(Relaxed)),
        (
            "inadmissible_entries",
            "Entries of members that admission turned away",
            entrance.inadmissible.load(Relaxed),
        ),
        (
            "disk_ignored_frames",
            "Frames ignored for lack of room on the disk",
            entrance.ignored_frames.load(Relaxed),
        ),
    ];
    plain_counters(encoder, counters)?;

    let help = "Share of today's allowance that is used; that of strangers has no federation";
    let mut family = encoder.encode_descriptor("allowance_used_percent", help, None, MetricType::Gauge)?;
    for Allowance { federation, bytes, used } in allowances(member) {
        let Some(percent) = (used * 100).checked_div(bytes) else { continue };
        // An id may have quotes and backslashes, which the encoder leaves as they are.
        let labels =
            [("federation", federation.unwrap_or_default().replace('\\', r"\\").replace('"', "\\\""))];
        ConstGauge::new(percent.cast_signed()).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

/// Encodes the metrics of a node's disk, if it can be measured.
pub(crate) fn disk_metrics(
    encoder: &mut DescriptorEncoder<'_>,
    disk: Option<DiskSpace>,
    is_paused: bool,
) -> fmt::Result {
    let Some(disk) = disk else { return Ok(()) };
    // The exact figure would show which member stores a message or a file, and its size.
    let step = (disk.free / 32).next_power_of_two();
    let gauges = [
        ("disk_free_bytes", "Free space once all accepted entries are stored", disk.free / step * step),
        ("disk_reserve_bytes", "Free space below which a member turns strangers away", disk.reserve),
        ("disk_full", "Whether the node only serves reads for lack of room", is_paused.into()),
    ];
    plain_gauges(encoder, gauges)
}
