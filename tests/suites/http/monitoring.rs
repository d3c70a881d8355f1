//! Compares the alerts and the dashboard in `packaging/monitoring` with the node's metrics.

use std::{collections::BTreeSet, time::Duration};

use jurat_tests::{Council, parse_openmetrics, until_true, wire::overheard};
use serde_json::Value;

use crate::http::{WAIT, ana};

const ALERTS: &str = include_str!("../../../packaging/monitoring/alerts.yml");
const DASHBOARD: &str = include_str!("../../../packaging/monitoring/dashboard.json");
const MANUAL: &str = include_str!("../../../docs/monitoring.md");
/// Columns of a dashboard.
const COLUMNS: u64 = 24;

/// The metrics that a text names.
fn named(text: &str) -> BTreeSet<&str> {
    let is_part = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    text.split(|c| !is_part(c)).filter(|word| word.starts_with("jurat_")).collect()
}

#[test]
fn alerts_and_dashboard_look_at_metrics_that_exist() {
    let council = Council::found();
    let config = council.members()[0].dir.join("node.toml");
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap() + "\n[publish]\nto = 'www'\n").unwrap();
    (0..4).for_each(|member| council.run(member));
    council.until_connected();
    council.http(0).get("/checkpoint").unwrap();
    let answer = council.http(0).get("/metrics").unwrap();
    let types = answer.text().lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    let offered: BTreeSet<&str> = types.collect();
    // A member has no such metrics, so they are looked up in the manual.
    let of_followers: BTreeSet<&str> =
        MANUAL.lines().filter(|line| line.contains("| follower only: ")).flat_map(named).collect();
    let is_known = |name: &str| {
        let family = ["_total", "_info", "_bucket"]
            .iter()
            .find_map(|suffix| name.strip_suffix(suffix))
            .unwrap_or(name);
        offered.contains(family) || of_followers.contains(name)
    };
    let named: BTreeSet<&str> = named(ALERTS).into_iter().chain(named(DASHBOARD)).collect();
    assert!(named.len() > 20, "{named:?}");
    assert_eq!(named.into_iter().filter(|name| !is_known(name)).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn the_dashboard_has_room_for_each_panel() {
    let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    let ids: BTreeSet<u64> = panels.iter().map(|panel| panel["id"].as_u64().unwrap()).collect();
    assert_eq!(ids.len(), panels.len());
    let mut taken = BTreeSet::new();
    for panel in panels {
        let [x, y, width, height] = ["x", "y", "w", "h"].map(|side| panel["gridPos"][side].as_u64().unwrap());
        assert!(x + width <= COLUMNS, "{panel}");
        for place in (x..x + width).flat_map(|x| (y..y + height).map(move |y| (x, y))) {
            assert!(taken.insert(place), "a panel lies under {panel}");
        }
        if panel["type"] != "row" {
            let targets = panel["targets"].as_array().unwrap();
            assert!(
                targets.iter().all(|target| !named(target["expr"].as_str().unwrap()).is_empty()),
                "{panel}"
            );
        }
    }
}

#[test]
fn each_stage_of_a_batch_is_measured_and_logged() {
    let council = Council::found();
    (0..4).for_each(|member| {
        council.run_with(member, |node| _ = node.env("JURAT_LOG_LEVEL", "jurat_engine=debug"));
    });
    council.until_connected();
    let envelope = ana().attest("timed").to_envelope();
    assert_eq!(council.http(1).post(WAIT, "application/json", envelope.as_bytes()).unwrap().status, 200);
    council.http(1).get("/api/v1/answers").unwrap();

    for line in [
        "entries checked",
        "journal synced",
        "batch voted for",
        "batch executed",
        "batch certified",
        "batches stored",
    ] {
        until_true(line, || council.log(1).contains(line));
    }
    for stage in ["receipt", "check", "journal_sync", "cosigning", "flush"] {
        assert!(council.metric(1, &format!("jurat_{stage}_seconds_count")) > 0, "{stage}");
    }
    assert_eq!(council.metric(1, "jurat_batch_entries_bucket{le=\"1.0\"}"), 1);
    assert_eq!(council.metric(2, "jurat_receipt_seconds_count"), 0);

    let samples = parse_openmetrics(council.http(1).get("/metrics").unwrap().text());
    let named = |start| {
        samples
            .iter()
            .map(|(name, _)| name)
            .filter(|name| name.starts_with::<&str>(start))
            .collect::<Vec<_>>()
    };
    let timed = r#"jurat_http_request_seconds_count{route="/api/v1/attestations",access="write"}"#;
    assert_eq!(named("jurat_http_request_seconds_count"), [timed], "a source's request leaves no trace");
}

#[test]
fn both_ends_name_a_link_that_turns_slow() {
    let (council, wires) = overheard();
    let is_slow = |from: usize, to: usize| {
        let name = format!("jurat_member_round_trip_milliseconds{{member=\"node-{}\"}}", to + 1);
        let samples = parse_openmetrics(council.http(from).get("/metrics").unwrap().text());
        let (_, millis) = samples.into_iter().find(|(sample, _)| *sample == name)?;
        Some(millis.parse::<u64>().unwrap() >= 300)
    };
    until_true("three fast links", || (1..4).all(|to| is_slow(0, to) == Some(false)));

    wires[0].delay(Duration::from_millis(160));
    until_true("one slow link", || {
        std::thread::sleep(Duration::from_millis(500));
        [is_slow(0, 1), is_slow(1, 0), is_slow(0, 2)] == [true, true, false].map(Some)
    });
}
