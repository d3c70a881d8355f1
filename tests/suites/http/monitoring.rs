//! Compares the alerts and the dashboard in `packaging/monitoring` with the node's metrics.

use std::collections::BTreeSet;

use jurat_tests::Council;
use serde_json::Value;

const ALERTS: &str = include_str!("../../../packaging/monitoring/alerts.yml");
const DASHBOARD: &str = include_str!("../../../packaging/monitoring/dashboard.json");
const REFERENCE: &str = include_str!("../../../docs/reference.md");
/// Columns of a dashboard.
const COLUMNS: u64 = 24;

/// The metrics that a text names.
fn named(text: &str) -> BTreeSet<&str> {
    let is_part = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    text.split(|c| !is_part(c)).filter(|word| word.starts_with("jurat_")).collect()
}

#[test]
fn alerts_and_dashboard_look_at_metrics_that_exist() {
    let council = Council::start();
    let answer = council.http(0).get("/metrics").unwrap();
    let types = answer.text().lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    let offered: BTreeSet<&str> = types.collect();
    // A member has no such metrics, so they are looked up in the manual.
    let of_followers: BTreeSet<&str> =
        REFERENCE.lines().filter(|line| line.contains("| follower only: ")).flat_map(named).collect();
    let is_known = |name: &str| {
        let family = name.strip_suffix("_total").or_else(|| name.strip_suffix("_info")).unwrap_or(name);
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
