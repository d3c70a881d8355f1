//! A stranger compares all public routes of all members, before and after one of them acts in private.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, thread,
    time::Duration,
};

use jurat_tests::{Council, jurat, path, unix_seconds, until, until_true};

use super::{NAME, gate, invite, post, until_epoch};

/// Values that follow the clock, the watcher's own requests, or the speed of what comes after a batch is decided.
const RESTLESS: [&str; 7] = [
    "uptime",
    "silence",
    "http_request_seconds",
    "flush_seconds",
    "cosigning_seconds",
    "bad_checkpoints",
    "disk_free_bytes",
];
/// Counters whose steps come at any time, each with the size of a step.
const COARSE: [(&str, u64); 2] = [("jurat_received_bytes_total", 16 << 10), ("jurat_journal_bytes", 1 << 20)];
/// Number of further looks in which the members may come to show the same changes, and the pause before each.
const LOOKS: usize = 12;
const PAUSE: Duration = Duration::from_millis(250);

/// All that a member shows: each metric, each field of an answer in JSON, and each other route.
type View = BTreeMap<String, String>;

fn view(council: &Council, member: usize, routes: &[String]) -> View {
    let get =
        |route: &str| String::from_utf8_lossy(&council.http(member).get(route).unwrap().body).into_owned();
    let mut view: View = routes.iter().map(|route| (route.clone(), get(route))).collect();

    let metrics = view.remove("/metrics").unwrap();
    let samples =
        metrics.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
    view.extend(samples.map(|(name, value)| (name.into(), value.into())));
    for route in routes.iter().filter(|route| !["/metrics", "/openapi.json"].contains(&route.as_str())) {
        let Ok(serde_json::Value::Object(mut fields)) = serde_json::from_str(&view[route]) else { continue };
        view.remove(route);
        fields.remove("time");
        for other in fields
            .get_mut("members")
            .filter(|_| route == "/status")
            .into_iter()
            .flat_map(|members| members.as_array_mut().unwrap())
        {
            assert!(!matches!(other["silence"].take().as_u64(), Some(1..1_000)));
        }
        view.extend(fields.iter().map(|(name, value)| (format!("{route} {name}"), value.to_string())));
    }

    let free: u64 = view["jurat_disk_free_bytes"].parse().unwrap();
    assert!(free >> free.trailing_zeros() <= 32, "{free}");
    for (name, step) in COARSE {
        assert_eq!(view.remove(name).unwrap().parse::<u64>().unwrap() % step, 0, "{name}");
    }
    for (name, bytes) in view.extract_if(.., |name, _| name.starts_with("jurat_member_received_bytes")) {
        assert_eq!(bytes.parse::<u64>().unwrap() % (1 << 20), 0, "{name}");
    }
    view.retain(|name, _| !RESTLESS.iter().any(|part| name.contains(part)));
    view
}

/// Returns what has changed, and for a number by how much.
fn changes(before: &View, after: &View) -> BTreeSet<(String, Option<i64>)> {
    let number = |view: &View, name: &str| view.get(name)?.parse::<i64>().ok();
    let changed = after.keys().filter(|name| before.get(*name) != after.get(*name));
    changed
        .map(|name| (name.clone(), number(after, name).zip(number(before, name)).map(|(new, old)| new - old)))
        .collect()
}

/// Returns the names of the values that have not changed alike at all members.
fn unequal(before: &[View], after: &[View]) -> BTreeSet<String> {
    let seen: Vec<_> = before.iter().zip(after).map(|(old, new)| changes(old, new)).collect();
    seen.iter().flat_map(|other| other.symmetric_difference(&seen[0])).map(|(name, _)| name.clone()).collect()
}

/// Starts a council with the longest timeout. With the default, a busy machine causes complaints and repeated messages,
/// which leave the members' counters unequal.
fn patient_council() -> Council {
    let council = Council::found();
    for (index, member) in council.members().iter().enumerate() {
        let config = member.dir.join("node.toml");
        let text = fs::read_to_string(&config).unwrap();
        fs::write(config, text.replace("[peer]\n", "[peer]\ntimeout = 30\n")).unwrap();
        council.run(index);
    }
    council.until_connected();
    council
}

/// Returns true if all links are measured, and show no delay. Until then, a round trip appears or falls by itself.
fn has_settled_links(view: &View) -> bool {
    let trips = view.iter().filter(|(name, _)| name.starts_with("jurat_member_round_trip"));
    trips.filter(|(_, millis)| millis.as_str() == "0").count() == 3
}

#[test]
fn no_public_route_shows_who_changed_a_gate_posted_or_sent_a_letter() {
    let council = patient_council();
    let description = council.http(0).get("/openapi.json").unwrap().json();
    let routes = description["paths"].as_object().unwrap().keys();
    let routes: Vec<_> =
        routes.filter(|route| !route.contains('{') && *route != "/api/v1/events").cloned().collect();
    let views = || [0, 1, 2, 3].map(|member| view(&council, member, &routes));
    let send = |member: usize, flags: &[&str]| {
        let dir = path(&council.members()[member].dir);
        jurat([&["dm", "send", dir, "--to", "node-3", "--text", "x"], flags].concat()).success();
    };
    let settle = |size| {
        council.until_same_log(size);
        until_true("all members to know that", || {
            (0..4).all(|member| {
                let status = council.status(member).unwrap();
                status["members"].as_array().unwrap().iter().all(|other| other["lag"] == 0)
            })
        });
    };
    gate(&council, 0, &["create", NAME]).success();
    let began = unix_seconds();
    invite(&council, 0, &["node-2"]);
    for member in 0..4 {
        until_true("the invitation", || council.http(member).get("/api/v1/answers").unwrap().body.len() > 32);
        assert!(unix_seconds() >= began + 3, "its author serves it before the others can");
    }
    until_epoch(&council, 1, &[0, 1]);
    settle(1);

    let acts: [(&str, u64, &dyn Fn()); 5] = [
        ("rotate", 2, &|| assert_eq!(gate(&council, 1, &["rotate", NAME]).code, Some(0))),
        ("post", 2, &|| post(&council, 1, "x")),
        ("send", 2, &|| send(1, &[])),
        ("send in order", 3, &|| send(3, &["--ordered"])),
        ("remove", 4, &|| assert_eq!(gate(&council, 0, &["remove", NAME, "node-2"]).code, Some(0))),
    ];
    for (label, size, act) in acts {
        let before = until("the round trips to settle", || {
            let seen = views();
            if seen.iter().all(has_settled_links) {
                return Ok(seen);
            }
            thread::sleep(PAUSE);
            Err("a link is slow, or not measured yet".into())
        });
        act();
        settle(size);
        let mut odd = unequal(&before, &views());
        for _ in 0..LOOKS {
            if !odd.is_empty() {
                thread::sleep(PAUSE);
                odd = unequal(&before, &views());
            }
        }
        assert_eq!(odd, BTreeSet::new(), "{label}");
    }

    // The watcher does notice what one member counts in public.
    let before = views();
    council.http(1).post("/api/v1/attestations", "application/json", b"{}").unwrap();
    assert!(unequal(&before, &views()).contains("jurat_refused_attestations_total"));

    // A member that is cut off is the only one that could have its commitment.
    for member in [0, 2, 3] {
        council.kill(member);
    }
    until_true("the links to end", || {
        let status = council.status(1).unwrap();
        status["waiting_for"].as_array().unwrap().len() == 3
            && [0_usize, 2, 3].into_iter().all(|other| status["members"][other]["connected"] == false)
    });
    let before = view(&council, 1, &routes);
    send(1, &["--ordered"]);
    let changed = changes(&before, &view(&council, 1, &routes));
    assert_eq!(changed, BTreeSet::new(), "send while cut off");
    for member in [0, 2] {
        council.run(member);
    }
    council.until_same_log(5);
}
