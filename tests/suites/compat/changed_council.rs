//! The council that 4c134ca left on disk in its second epoch, with its follower and its mirror.

use std::{fs, net::SocketAddr, thread::sleep, time::Duration};

use data_encoding::BASE64;
use jurat_tests::{Calendar, Council, Http, Node, until_true};
use serde_json::Value;

use crate::compat::{archive::unpack, council::jurat};
use crate::registry_cli::adoption::adopt_without_the_fourth;

/// 2026-12-29 12:20 UTC, two minutes after the council stopped.
const THEN: u64 = 1_798_546_800;

fn unpacked() -> Council {
    Council::saved(8720, |council| {
        let saved = council.with_file_name("saved");
        unpack(include_bytes!("../../compat/4c134ca.gz"), &saved);
        fs::rename(saved.join("council"), council).unwrap();
    })
}

/// Runs all five members on free ports.
fn open(council: Council, calendar: Calendar) -> Council {
    // The log has the address at which the fifth member joined.
    let newcomer = format!("node-5={}", council.members()[4].peer);
    for member in 0..4 {
        council.run_with(member, |node| calendar.give(node.args(["--peer-address", &newcomer])));
    }
    council.run_with(4, |node| calendar.give(node));
    council.until_connected();
    council
}

/// Its fifth member joined by signatures, and votes by its link key afterwards.
#[test]
fn a_changed_council_adopts_the_fifth_rules() {
    let calendar = Calendar::showing(THEN);
    let council = open(unpacked(), calendar);
    council.until_same_log(410);
    adopt_without_the_fourth(&council, |line| jurat(calendar, &council, line));
}

#[test]
fn a_changed_council_its_follower_and_its_mirror_open_whole() {
    let calendar = Calendar::showing(THEN);
    let council = open(unpacked(), calendar);
    let saved = council.dir().join("saved");
    let run = |line: &str| jurat(calendar, &council, &format!("{line} --json")).success().json_lines();
    let url = council.url(3);

    let before: Value = serde_json::from_slice(&fs::read(saved.join("status.json")).unwrap()).unwrap();
    assert_eq!(council.until_same_log(410), 410);
    assert_eq!(council.status(3).unwrap()["root"], before["root"]);
    assert_eq!(run("mirror list mirror")[0]["root"], before["root"]);
    assert_eq!(run(&format!("registry replay --log {url} --council council.json"))[0]["matches"], true);
    let verdicts = run("verify --any-signer -r files --council council.json");
    assert_eq!(verdicts.iter().filter(|verdict| verdict["valid"] == true).count(), 400);

    let contents = |line| {
        run(line)
            .iter()
            .filter_map(|item| BASE64.decode(item["content"].as_str()?.as_bytes()).ok())
            .collect::<Vec<_>>()
    };
    let letters = [b"unread letter".to_vec(), fs::read(saved.join("long.txt")).unwrap()];
    assert!(contents("dm inbox ../council/node-2") == letters);
    assert_eq!(contents("gate read ../council/node-2"), [b"gate post"]);

    // The council orders a new entry, and both copies take it on.
    run(&format!("attest long.txt --key you.key --node {url}"));
    for copy in ["mirror", "follower"] {
        run(&format!("mirror add {copy} {url} --council council.json"));
    }
    run("mirror sync mirror");
    assert_eq!(run("mirror list mirror")[0]["log_size"], 411);

    let last = council.members()[4].peer;
    let address = SocketAddr::new(last.ip(), last.port() + 1);
    let _follower = Node::start(&[], &saved.join("follower"), &saved.join("log"), |node| {
        calendar.give(node.env("JURAT_HTTP_LISTEN", address.to_string()));
    });
    until_true("the follower to serve the new entry", || {
        Http::new(address).get("/checkpoint").is_ok_and(|answer| answer.text().lines().nth(1) == Some("411"))
    });
}

/// Each member is killed at another sign of progress, and the last one at all of them in turn.
#[test]
fn members_that_are_killed_during_their_conversion_lose_nothing() {
    let calendar = Calendar::showing(THEN);
    let council = unpacked();
    for (member, stage) in (0..4).map(|stage| (stage, stage)).chain((0..4).map(|stage| (4, stage))) {
        let index = council.members()[member].dir.join("data/index");
        let is_reached = || match stage {
            0 => council.log(member).contains("to a new layout"),
            1 => index.exists(),
            2 => index.join("0").metadata().is_ok_and(|file| file.len() > 0),
            // An earlier kill may have come between the last step and its line in the log.
            _ => ["rebuilt the search tables", "member of the council"]
                .iter()
                .any(|line| council.log(member).contains(line)),
        };
        council.run_with(member, |node| calendar.give(node));
        // A stage lasts only milliseconds.
        until_true("a stage of the conversion", || {
            (0..10_000).any(|_| {
                sleep(Duration::from_micros(200));
                is_reached()
            })
        });
        council.kill(member);
    }

    let council = open(council, calendar);
    let before: Value =
        serde_json::from_slice(&fs::read(council.dir().join("saved/status.json")).unwrap()).unwrap();
    assert_eq!(council.until_same_log(410), 410);
    assert_eq!(council.status(0).unwrap()["root"], before["root"]);
    jurat(calendar, &council, &format!("attest long.txt --key you.key --node {}", council.url(3))).success();
    assert_eq!(council.until_same_log(411), 411);
    for member in 0..5 {
        assert_eq!(council.stop(member).code(), Some(0));
        jurat(calendar, &council, &format!("log fsck ../council/node-{}", member + 1)).success();
    }
}
