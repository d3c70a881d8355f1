//! Under load, two members are replaced while a third is far behind, and the council then needs that one.

use std::{env, sync::Arc, time::Duration};

use data_encoding::BASE64;
use jurat_council::MembershipChange;
use jurat_pbft::ReplicaId;
use jurat_tests::{Council, Load, Node, Ports, command, jurat, path, until};

use super::{NEW, change, founders_and_newcomer, history, joins, policy_of, until_is, until_new_receipt};

/// The place of the member that is behind.
const LAGGARD: usize = 3;
/// The place of the founder that stays.
const STAYS: usize = 1;

/// Waits until a member has executed a sequence. A longer way takes longer, so each step has its own deadline.
fn until_executed(council: &Council, member: usize, goal: u64) {
    let mut reached = 0;
    while reached < goal {
        reached = until(&format!("{} to get beyond batch {reached}", council.members()[member].name), || {
            council.check(member);
            let status = council.status(member).ok_or("no answer")?;
            status["sequence"].as_u64().filter(|now| *now > reached).ok_or_else(|| status.to_string())
        });
    }
}

/// Replaces the first founder by the fifth node.
fn replace_first(council: &Council, gap: u64) {
    let MembershipChange::Add(join) = joins(council, 0) else { unreachable!("`joins` adds a member") };
    let replacement = change(council, 0, MembershipChange::Replace { leave: ReplicaId(0), join }, &[0, 1, 2]);
    council.give_history(NEW, &history(council, STAYS).to_json());
    council.run(NEW);

    let body = format!("{{\"change\":\"{}\"}}", BASE64.encode(&replacement.encode()));
    let answer = council.http(STAYS).post("/api/v1/council/changes", "application/json", body.as_bytes());
    assert_eq!(answer.unwrap().status, 202);
    until_executed(council, NEW, gap);
    until_is(council, NEW, "member", 1);
    until_is(council, STAYS, "member", 1);
}

/// Replaces the third founder by a node that has to copy an ended epoch.
fn replace_third(council: &Council, ports: &Ports) -> Node {
    let (dir, source) = (council.dir().join("paper"), council.url(STAYS));
    let [http, peer] = [0, 1].map(|port| format!("127.0.0.1:{}", ports.base() + port));
    let request = ["council", "replace", path(&dir), "--member", "node-3", "--name", "paper", "--json"];
    let places = ["--council", &source, "--http", &http, "--peer", &peer];
    let made = jurat(request.iter().chain(&places)).success().json();
    let file = made["change"].as_str().unwrap();
    for signer in [STAYS, 2, NEW] {
        jurat(["council", "sign", file, path(&council.members()[signer].dir)]).success();
    }

    let paper = Node::start(&[], &dir, &council.dir().join("paper.log"), |_| {});
    // The command waits for as long as the newcomer makes progress.
    let submitted = command().args(["council", "submit", file, "--node", &source, "--yes"]).output().unwrap();
    assert!(submitted.status.success(), "{submitted:?}\n{}", paper.log());
    paper
}

/// `cargo xtask full chaos` sets `JURAT_GAP_BATCHES` to 20 000.
#[test]
fn a_member_that_is_far_behind_two_replacements_restores_the_quorum_under_load() {
    let gap = env::var("JURAT_GAP_BATCHES").map_or(400, |batches| batches.parse().unwrap());
    let (council, ports) = (Arc::new(founders_and_newcomer()), Ports::reserve());
    council.kill(LAGGARD);
    let load = Load::start_paced(&council, 3, Duration::from_millis(10));
    until_executed(&council, STAYS, gap);

    replace_first(&council, gap);
    let _paper = replace_third(&council, &ports);
    for (former, epoch) in [(0, 1), (2, 2)] {
        until_is(&council, former, "former member", epoch);
        assert!(council.stop(former).success());
    }
    until_new_receipt(&load);

    let newest = history(&council, STAYS);
    council.give_history(LAGGARD, &newest.to_json());
    council.kill(STAYS);
    for goal in [gap / 8, gap] {
        council.run(LAGGARD);
        until_executed(&council, LAGGARD, goal);
        council.kill(LAGGARD);
    }
    council.run(LAGGARD);
    until_new_receipt(&load);

    council.run(STAYS);
    load.stop().hold_by(&council, |receipt| policy_of(&newest, receipt));
}
