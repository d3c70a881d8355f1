//! Outside witnesses on top of a history: demanding one never proves less.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
};

use jurat_tests::{Finished, Node, Ports, finish, until_true};
use jurat_verify::{Anchor, Digest, Outcome, Verifier};
use serde_json::Value;

use super::{Solo, assert_says, packs::unzip};

/// The JavaScript and Python packages play the same policies.
#[test]
fn a_policy_adds_its_witnesses_in_every_epoch_or_is_refused() {
    let parse = |json| serde_json::from_str::<Value>(json).unwrap();
    let council = parse(include_str!("../../../packages/receipts/changed-council.json"));
    let witnessed = parse(include_str!("../../../packages/receipts/witnessed.json"));
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let history = Anchor::parse(council["history"].to_string()).unwrap();
    let first = Anchor::parse(council["history"]["genesis"].to_string()).unwrap();

    for sample in witnessed["policies"].as_array().unwrap() {
        let parts = witnessed["parts"].as_object().unwrap().iter();
        let policy = parts.fold(text(&sample["text"]), |policy, (part, is)| policy.replace(part, &text(is)));
        let expected = text(&sample["expected"]);
        let required = first.require_witnesses(&Anchor::parse(policy).unwrap());
        assert_eq!(required.is_err(), expected == "is refused", "{sample}");
        let Ok(mut anchor) = required else { continue };
        anchor.extend(history.history().unwrap().clone()).unwrap();

        for (file, line) in witnessed["lines"].as_object().unwrap() {
            let holds = |anchor: &Anchor, receipt: &str| {
                let digest = Digest::of(file.as_bytes());
                let verdict =
                    Verifier::new(anchor.clone()).verify_digest("file", &digest, receipt.as_bytes());
                verdict.outcome() == Outcome::UnknownSigner
            };
            let receipt = text(&council["receipts"][file]);
            assert_eq!(holds(&anchor, &receipt), expected == "adds nothing", "{sample}");
            assert_eq!(holds(&anchor, &(receipt + &text(line))), expected != "is never met", "{sample}");
        }
    }
}

/// Checks each place in which a reader who demands the witness gets the date of `report.txt`.
fn assert_dates_name_their_backers(solo: &Solo, run: &dyn Fn(&str) -> Finished) {
    const ALONE: &str = "dated by     one operator alone, node-1";
    const WITNESS: &str = "ben.example/log/node-1";

    let offline = run("verify report.txt --json").success().json();
    assert_eq!(offline["dated_by"]["operator"], "node-1");
    assert_eq!(offline["sole_operator"], Value::Null, "the log has not grown");
    let time = offline["dated_by"]["witnesses"][0]["time"].as_str().unwrap();
    assert_says(&run("verify report.txt"), 0, &format!("{ALONE}\n  witnessed    at {time} by {WITNESS}"));

    // A file without a receipt gets its date from the node, whose receipts have no witnesses.
    solo.write("bare/report.txt", solo.read("report.txt"));
    let online = run("verify bare/report.txt --online --json").json();
    assert_eq!(online["outcome"], "trusted");
    let dated_by = &online["account"]["authors"][0]["first_logged"]["dated_by"];
    assert_eq!([&dated_by["operator"], &dated_by["witnesses"][0]["name"]], ["node-1", WITNESS]);

    assert_says(&run("verify report.txt --online"), 0, ", on the word of node-1 alone, witnessed at 2");
    assert_says(&run("verify report.txt --online --details"), 0, &format!("by {WITNESS})"));

    let both = format!("{ALONE}\n  witnessed    at 2");
    assert_says(&run("verify ana.pub --proof absent.proof --absent"), 0, &both);
    let summary = String::from_utf8(unzip(solo, "witnessed.zip")["data/SUMMARY.txt"].clone()).unwrap();
    assert_eq!(summary.matches(&both).count(), 2, "the pack's date and the statement's: {summary}");
}

#[test]
fn a_witnessed_log_of_one_member_proves_times_and_absence() {
    const BOTH: &str = "--council council.json --policy both.policy";
    let mut solo = Solo::start();
    let ports = Ports::reserve();
    let partner = format!("http://127.0.0.1:{}", ports.base());
    solo.run(&format!("council new ben --members 1 --origin ben.example/log --base-port {}", ports.base()))
        .success();
    let ben = Node::start(&[], &solo.path().join("ben/node-1"), &solo.path().join("ben.log"), |_| {});
    until_true("the witness", || solo.run(&format!("status --node {partner}")).code == Some(0));

    let own = solo.read("council/policy");
    let log_key = own.lines().find_map(|line| line.strip_prefix("log ")?.split(' ').next()).unwrap();
    solo.run(&format!("witness trust ben/node-1 {log_key}")).success();
    let keys = solo.run("witness keys ben/node-1 --json").success().json();
    let witness = format!("witness outside {} {partner}", keys["vkey"].as_str().unwrap());
    let demand = format!("{witness}\ngroup both all council outside\nquorum both");
    solo.write("both.policy", own.replace("quorum council", &demand));
    solo.write("ana.pub", &solo.run("vkey ana.key").success().stdout);
    solo.run("council show {node} --keep council.json").success();

    // Receipts.
    let time = |run: Finished| run.success().json_lines()[0]["no_later_than"].clone();
    solo.attest("report.txt").success();
    let logged_by = time(solo.run("verify report.txt --council council.json --json"));
    assert!(logged_by.is_string());
    assert_says(&solo.run(&format!("verify report.txt {BOTH}")), 3, "jurat witness ask");
    let receipt = solo.path().join("report.txt.jurat");
    fs::set_permissions(&receipt, Permissions::from_mode(0o604)).unwrap();
    solo.run(&format!("witness ask report.txt.jurat --log {{node}} --witness {partner} {BOTH}")).success();
    assert_eq!(receipt.metadata().unwrap().permissions().mode() & 0o777, 0o604);
    assert_eq!(time(solo.run(&format!("verify report.txt {BOTH} --json"))), logged_by);
    assert_eq!(time(solo.run("verify report.txt --policy both.policy --json")), Value::Null);
    assert_says(
        &solo.run("verify report.txt --council ben/genesis.json --policy both.policy"),
        2,
        "doesn't fit",
    );

    // A node that doesn't ask the witness proves nothing to this reader.
    let strict = format!("verify report.txt --strict --attestor ana.pub --node {{node}} {BOTH}");
    assert_says(&solo.run(&strict), 3, "your witnesses");
    assert_says(&solo.run(&format!("find report.txt --node {{node}} {BOTH}")), 3, "your witnesses");
    solo.run("pack report.txt --node {node} -o plain.zip").success();
    assert_says(&solo.run(&format!("verify --pack plain.zip {BOTH}")), 3, "demands outside witnesses");
    solo.run("find ana.pub --node {node} --prove -o plain.proof").success();
    assert_says(
        &solo.run(&format!("verify ana.pub --proof plain.proof --absent {BOTH}")),
        3,
        "your witnesses",
    );

    solo.node.take().unwrap().stop();
    let policy = solo.path().join("both.policy");
    solo.node =
        Some(Node::start(&[], &solo.path().join("council/node-1"), &solo.path().join("node.log"), |node| {
            node.arg("--http-checkpoint-policy").arg(&policy);
        }));
    until_true("a witnessed checkpoint", || solo.run(&strict).code == Some(0));

    // The settings stand for both flags.
    let remembering = |line: &str| {
        let mut command = solo.as_typed(&jurat_tests::or_offline(line));
        command.env("JURAT_CONFIG", solo.path().join("reader/config.toml"));
        finish(command)
    };
    assert_says(&remembering("use {node} --key ana.key --policy ben/policy"), 2, "doesn't fit");
    assert_says(&remembering("use {node} --key ana.key --policy both.policy"), 0, "must cosign too");
    assert_eq!(time(remembering("verify report.txt --strict --online --json")), logged_by);
    for line in [
        "find report.txt",
        "find ana.pub --prove -o absent.proof",
        "verify ana.pub --proof absent.proof --absent",
        "pack report.txt -o witnessed.zip",
        "verify --pack witnessed.zip",
        "attest both.policy",
    ] {
        remembering(line).success();
    }
    assert_dates_name_their_backers(&solo, &remembering);
    assert_says(&remembering("verify both.policy"), 3, "your witnesses");
    assert_says(
        &solo.run("verify ana.pub --proof absent.proof --absent --policy both.policy"),
        1,
        "beside --policy",
    );

    // An entry that waits for the witness is not a missing one.
    ben.stop();
    solo.files("late");
    let late = solo.run("attest late --key ana.key --node {node} --json").success().json()["index"]
        .as_u64()
        .unwrap();
    let prove = |index: u64| solo.run(&format!("log prove {index} --log {{node}}"));
    assert_says(&prove(late), 3, "waits for its witnesses");
    assert_says(&prove(late + 1), 1, "there is no entry");
}
