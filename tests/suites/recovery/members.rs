//! Members of a council that lose their data.

use std::{fs, sync::Arc, time::Duration};

use data_encoding::BASE64;
use jurat_council::CouncilHistory;
use jurat_tests::{Council, Load, Node, until_true};

use super::{assert_refused, attest, copy, lose_disk, run, start, until_epoch};

fn history(council: &Council) -> CouncilHistory {
    CouncilHistory::from_json(&council.http(0).get("/api/v1/council").unwrap().body).unwrap()
}

#[test]
fn every_disk_is_lost_in_turn_under_load() {
    let council = Arc::new(Council::start());
    let load = Load::start_paced(&council, 2, Duration::from_millis(200));
    for member in 0..4 {
        load.until_more(2);
        // A clean stop spreads the entries that only this node has accepted.
        council.stop(member);
        fs::remove_dir_all(council.members()[member].dir.join("data")).unwrap();
        run(&council, &format!("council rejoin council/node-{}", member + 1)).success();
        start(&council, member);
        until_epoch(&council, member + 1);
        assert!(!council.log(member).contains("put it back"));
    }
    load.stop().hold(&council);

    let replayed = BASE64.encode(&history(&council).steps()[3].change.encode());
    let body = format!(r#"{{"change":"{replayed}"}}"#);
    let answer = council.http(1).post("/api/v1/council/changes", "application/json", body.as_bytes());
    assert_eq!(answer.unwrap().status, 422);

    // The new keys outlast a restart, and sign changes.
    council.kill(1);
    start(&council, 1);
    council.kill(3);
    attest(&council, 1, "last");
    let join = format!("council join node-5 --name node-5 --council {} --json", council.url(0));
    let request = run(&council, &join).success().json();
    let sign = format!("council sign {} council/node-2 --json", request["change"].as_str().unwrap());
    let signed = run(&council, &sign).success().json();
    assert_eq!(signed["signed_by"][0], "node-2");
}

#[test]
fn a_restored_snapshot_and_a_lost_index_cost_no_membership() {
    let council = Council::start();
    let data = council.members()[0].dir.join("data");
    let snapshot = council.dir().join("snapshot");
    attest(&council, 0, "first");
    council.stop(0);
    copy(&data, &snapshot);

    // Without the fourth member, the decision needs the Commit of the first, which the others then store.
    council.stop(3);
    start(&council, 0);
    attest(&council, 0, "forgotten");
    council.until_same_log(2);
    lose_disk(&council, 0);
    copy(&snapshot, &data);
    for member in [1, 2] {
        council.stop(member);
    }
    (0..4).for_each(|member| start(&council, member));
    until_epoch(&council, 1);
    assert!(council.log(0).lines().any(|line| line.contains("WARN") && line.contains("rolled back")));

    council.stop(0);
    fs::write(data.join("index.redb"), "damaged").unwrap();
    run(&council, "log fsck council/node-1 --repair").success();
    start(&council, 0);
    until_epoch(&council, 2);
    attest(&council, 0, "later");
    assert_eq!(fs::read(data.join("lost-1/index.redb")).unwrap(), b"damaged");

    // Histories that are cut short, or of another network.
    council.stop(0);
    run(&council, "council new other").success();
    assert_refused(&council, "council rejoin council/node-1 -c other/genesis.json", "this node belongs to");
    run(&council, &format!("council rejoin council/node-1 -c {}", council.url(1))).success();
    let short = run(&council, "council rejoin council/node-1 -c council/genesis.json");
    assert!(short.success().stderr.contains("ends with epoch 0"));
    start(&council, 0);
    until_epoch(&council, 3);
}

#[test]
fn the_old_process_stops_when_another_rejoins() {
    let council = Council::found();
    let twin = council.dir().join("twin");
    copy(&council.members()[0].dir, &twin);
    (0..4).for_each(|member| start(&council, member));
    attest(&council, 0, "first");
    assert_refused(&council, "council rejoin council/node-1 --evict", "in use");

    assert_refused(&council, "council rejoin twin", "node-1 is running");
    run(&council, "council rejoin twin --evict").success();
    let new = Node::start(&[], &twin, &council.dir().join("twin.log"), |command| {
        command.args(["--http-listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0"]);
    });
    assert_eq!(council.wait_for_end(0).code(), Some(3));
    assert_refused(&council, "run council/node-1 --check", "another process has rejoined");

    until_true("the new process to vote", || new.log().contains("member of the council epoch=1"));
    until_epoch(&council, 1);
    council.kill(3);
    attest(&council, 1, "later");
}

#[test]
fn two_lost_disks_are_recovered_from_all_survivors() {
    let council = Council::start();
    attest(&council, 0, "first");
    council.stop(3);
    attest(&council, 0, "known-to-one-survivor");
    council.stop(2);
    lose_disk(&council, 0);
    lose_disk(&council, 1);

    assert_refused(&council, "council rejoin council/node-1 --lost node-1,node-2", "--accept-risk");
    assert_refused(&council, "council rejoin council/node-1 --lost node-1", "are a quorum");
    assert_refused(&council, "council rejoin council/node-3 --lost node-1,node-2", "a survivor");

    // With the third member given up too, a receipt is beyond recovery.
    let flags = "--reach known-to-one-survivor.jurat --accept-risk --lost node-1,node-2";
    run(&council, &format!("council rejoin council/node-1 {flags},node-3")).success();
    start(&council, 3);
    council.run(0);
    assert_eq!(council.wait_for_end(0).code(), Some(3));
    assert!(council.log(0).contains("a new origin"));

    for member in [0, 1] {
        run(&council, &format!("council rejoin council/node-{} {flags}", member + 1)).success();
        start(&council, member);
    }
    until_true("the wait for a survivor", || council.log(0).contains("waiting for node-3"));
    start(&council, 2);
    until_epoch(&council, 2);

    attest(&council, 1, "later");
    let url = council.url(1);
    run(&council, &format!("log entry 1 --log {url} --checkpoint known-to-one-survivor.jurat")).success();
    assert!(history(&council).steps().iter().all(|step| step.change.rejoin().unwrap().is_disaster));
}

#[test]
fn a_disaster_is_declared_after_ordinary_rejoins_have_begun() {
    let council = Council::start();
    attest(&council, 3, "first");
    council.stop(3);
    fs::remove_dir_all(council.members()[3].dir.join("data/journal")).unwrap();
    lose_disk(&council, 2);
    for node in ["node-3", "node-4"] {
        run(&council, &format!("council rejoin council/{node}")).success();
    }
    start(&council, 2);
    until_true("the survivors to hold the request", || {
        (0..2).all(|member| council.status(member).is_some_and(|status| status["waiting_entries"] == 1))
    });
    council.stop(2);

    // The first request is normally ordered first, with a key that no journal uses. A backup that got it with the
    // proposal of view 0 may prefer the second.
    let flags = "--lost node-3,node-4 --accept-risk --json";
    run(&council, &format!("council rejoin council/node-3 {flags}")).success();
    start(&council, 2);
    until_true("the member to rejoin", || {
        council.status(2).is_some_and(|status| status["epoch"] != 0 && status["alarms"][0].is_null())
    });
    until_epoch(&council, if council.status(2).unwrap()["epoch"] == 1 { 1 } else { 2 });
    council.kill(2);
    start(&council, 2);
    attest(&council, 2, "later");

    let prepared = run(&council, &format!("council rejoin council/node-4 {flags}")).success().json();
    assert_eq!(prepared["minimum_size"], 1);
}

#[test]
fn a_named_stand_in_continues_without_a_member_that_is_gone() {
    let council = Council::start();
    attest(&council, 2, "first");
    council.until_same_log(1);
    lose_disk(&council, 0);
    lose_disk(&council, 1);
    let rejoin = "council rejoin council/node-2 --lost node-1,node-2 --reach first.jurat --accept-risk";
    assert!(run(&council, rejoin).success().stdout.contains("stand-ins  node-1;"));

    // A member that has copied nothing does not claim that the log is empty.
    (2..4).for_each(|survivor| _ = council.stop(survivor));
    start(&council, 1);
    for route in ["/checkpoint", "/api/v1/attestations", "/api/v1/federations"] {
        let answer = council.http(1).get(route).unwrap();
        assert!(answer.status == 503 && answer.text().contains("still copying"), "{route}");
    }

    (2..4).for_each(|survivor| start(&council, survivor));
    until_true("a survivor to count the votes", || {
        run(&council, "status council/node-3")
            .stdout
            .contains("3 of 4 connected, 2 with a vote, 3 needed: NO QUORUM")
    });
    assert_eq!(council.metric(2, "jurat_has_quorum"), 0);
    until_true("the way out", || council.log(1).contains("name others with"));

    council.stop(1);
    for wrong in ["node-1,node-2", "node-3", "node-2,node-2"] {
        assert_refused(&council, &format!("{rejoin} --stand-ins {wrong}"), "exactly 1 of");
    }
    run(&council, &format!("{rejoin} --stand-ins node-2")).success();
    start(&council, 1);
    until_epoch(&council, 1);
    until_true("a survivor to count the new vote", || council.metric(2, "jurat_has_quorum") == 1);
    attest(&council, 2, "later");
}
