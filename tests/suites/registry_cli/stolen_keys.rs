//! Owners and admins stop a stolen key, and the council's nodes still know it after a restart.

use std::{fs, process::Command};

use data_encoding::BASE64;
use jurat_tests::{Council, Place, binary, finish, until_true};
use serde_json::json;

use crate::{registry_cli::Office, verify::withdrawal::liar};

fn solo() -> Council {
    let solo = Council::found_at(vec![Place::default()]);
    solo.run(0);
    solo.until_connected();
    solo
}

#[test]
fn a_revocation_is_prepared_offline_and_needs_no_key_later() {
    let office = Office::open();
    office.make_keys(&["ana"]);
    let council = office.council.http(0).get("/api/v1/council").unwrap().body;
    fs::write(office.keys.join("council.json"), council).unwrap();
    let prepared = office.json("revoke --key ana.key --sign-only ana.revocation --council council.json");
    office.ask("attest council.json --key ana.key");

    office.ask("operation show ana.revocation");
    office.ask("operation submit ana.revocation");
    let path = format!("/api/v1/registry/keys/{}", prepared["signed_by"][0].as_str().unwrap());
    let shown = office.council.http(0).get(&path).unwrap().json();
    assert_eq!(
        json!([shown["standing"], shown["revoked_by"], shown["federation"]]),
        json!(["revoked", "itself", null])
    );

    let node = office.council.url(0);
    let refused = office.run(&format!("attest ana.pub --key ana.key --node {node}"));
    assert!(refused.code == Some(1) && refused.stderr.contains("revoked"), "{refused:?}");
    office.refuses("revoke --key ana.key --stolen-since 2020-01-01", "revoked");
    let verdict =
        office.run(&format!("verify council.json --council council.json --registry {node} --json")).json();
    assert!(verdict["receipt_valid"] == true && verdict["outcome"] == "stolen", "{verdict}");
}

#[test]
fn admins_see_and_end_a_successor_and_all_of_it_survives_restarts() {
    let office = Office::open();
    let restart = || {
        assert!(office.council.stop(0).success());
        office.council.run(0);
        office.council.until_connected();
    };
    office.register("lab");
    office.make_keys(&["ana", "thief"]);
    office.refuses("revoke --key lab.key", "add another one first");
    office.ask("federation add-attestors ana.pub --as fed:lab --key lab.key --key ana.key");
    office.ask("federation rotate-key ana.pub thief.pub --as fed:lab --key ana.key --key thief.key");
    let payload = "a long payload ".repeat(100);
    fs::write(office.keys.join("payload"), &payload).unwrap();
    let proposed = office.ask(
        "proposal create --as fed:lab --team board --action data.share --payload payload --description x \
         --key lab.key --key lab-board.key",
    );
    restart();

    let attestors = office.ask("federation show fed:lab")["attestors"].clone();
    assert_eq!(attestors[0]["successor"], attestors[1]["key"]);
    let start = &attestors[0]["key"].as_str().unwrap()[..12];
    office
        .ask(&format!("federation revoke-key {start} --stolen-since 2020-01-01 --as fed:lab --key lab.key"));
    restart();

    let attestors = office.ask("federation show fed:lab")["attestors"].clone();
    for shown in [&attestors[0], &attestors[1]] {
        assert_eq!(
            json!([shown["standing"], shown["stolen_since"]]),
            json!(["revoked", "2020-01-01T00:00:00.000Z"])
        );
    }
    let shown = office.ask(&format!("proposal show {}", proposed["proposal"].as_str().unwrap()));
    assert_eq!(shown["payload"], BASE64.encode(payload.as_bytes()));
    let index = fs::read(office.council.members()[0].dir.join("data/index.redb")).unwrap();
    assert_eq!(memchr::memmem::find(&index, b"a long payload"), None);
}

#[test]
fn a_report_of_theft_needs_a_date_and_ends_the_keys_that_were_rotated_in_since() {
    let office = Office::of(solo());
    office.register("lab");
    let change = |line: &str| office.ask(&format!("federation {line} --as fed:lab"));
    let undated = office.run("federation revoke-key lab.pub --as fed:lab --sign-only undated.json");
    assert!(undated.code == Some(2) && undated.stderr.contains("retire-key"), "{undated:?}");

    for (name, is_rotated_first, flag, standing) in [
        ("ana", false, "", "revoked"),
        ("ben", false, " --keep-successors", "in-use"),
        ("eva", true, "", "in-use"),
        ("kim", true, " --with-successors", "revoked"),
    ] {
        office.make_keys(&[name, &format!("{name}-2")]);
        change(&format!("add-attestors {name}.pub --key lab.key --key {name}.key"));
        change(&format!("rotate-key {name}.pub {name}-2.pub --key {name}.key --key {name}-2.key"));
        let later = change(&format!("configure --name {name} --key lab.key"))["batch_time"].clone();
        let since = if is_rotated_first { later.as_str().unwrap() } else { "2020-01-01" };
        change(&format!("revoke-key {name}.pub --stolen-since {since}{flag} --key lab.key"));

        let attestors = office.ask("federation show fed:lab")["attestors"].as_array().unwrap().clone();
        let [.., old, new] = attestors.as_slice() else { panic!("{attestors:?}") };
        assert!(old["stolen_since"].is_string() && new["standing"] == standing, "{name}: {attestors:?}");
    }
}

#[test]
fn a_nodes_word_for_an_early_rotation_saves_no_thiefs_key() {
    let office = Office::of(solo());
    office.register("lab");
    let change = |line: &str| office.ask(&format!("federation {line} --as fed:lab"));
    let attestors = || office.ask("federation show fed:lab")["attestors"].take();
    let [_, since] = ["eva", "ana"].map(|name| {
        office.make_keys(&[name, &format!("{name}-2")]);
        let added = change(&format!("add-attestors {name}.pub --key lab.key --key {name}.key"));
        change(&format!("rotate-key {name}.pub {name}-2.pub --key {name}.key --key {name}-2.key"));
        added["batch_time"].as_str().unwrap().to_owned()
    });

    // Asked about Ana's key, this node describes Eva's, which was rotated before the theft.
    let before = attestors();
    let [eva, ana] = [0, 2].map(|place| format!("keys/{}", before[place]["key"].as_str().unwrap()));
    let node = liar(office.council.http(0), &ana, eva);
    let report = format!("revoke-key ana.pub --stolen-since {since} --as fed:lab --key lab.key");
    office.json(&format!("federation {report} --sign-only theft.json --node {node}"));
    office.ask("operation submit theft.json");
    assert_eq!(attestors()[3]["standing"], "revoked");
}

#[test]
fn a_node_warns_of_losing_its_federation_unless_its_operator_moved_the_keys() {
    let office = Office::open();
    office.make_keys(&["safe", "safer", "spare", "thief", "robber"]);
    let hand_over = |number: usize, from: &str, to: &str| {
        let by = format!("--as fed:node-{number} --key {to}.key");
        office.ask(&format!("federation add-keys {to}.pub --threshold 1 {by} --key {from}"));
        office.ask(&format!("federation retire-key {from} {by}"));
    };
    let warns = |member: usize, found: &str| {
        let status = office.council.status(member).unwrap();
        let mut problems = status["problems"].as_array().unwrap().iter();
        problems.any(|problem| {
            problem["level"] == "warning" && problem["found"].as_str().unwrap().contains(found)
        })
    };

    hand_over(1, "../council/node-1", "safe");
    // This thief leaves the spare alone.
    office.ask("federation add-keys spare.pub --threshold 1 --key ../council/node-2 --key spare.key");
    office.json("backup ../council/node-2 second");
    hand_over(2, "second", "thief");
    office.json("backup ../council/node-3 third");
    office.ask("federation rotate-key third robber.pub --as fed:node-3 --key third --key robber.key");
    office.ask("federation dissolve --key ../council/node-4");

    for (member, found) in
        [(1, "no longer an admin"), (2, "no longer an admin"), (3, "fed:node-4 is dissolved")]
    {
        until_true(found, || warns(member, found));
    }
    assert!(!warns(0, "fed:node-1"));
    hand_over(1, "safe.key", "safer");
    until_true("a note", || {
        office.council.status(0).unwrap()["problems"].to_string().contains("no longer an admin")
    });
    assert!(!warns(0, "fed:node-1"));

    let list = office.council.members()[1].dir.join("admin-keys");
    let mut known = fs::read_to_string(&list).unwrap();
    for admin in office.ask("federation show fed:node-2")["admin_keys"].as_array().unwrap() {
        known.extend([admin.as_str().unwrap(), "\n"]);
    }
    fs::write(list, known).unwrap();
    until_true("the warning to end", || !warns(1, "no longer an admin"));
}

#[test]
fn a_report_of_theft_lists_the_keys_that_the_thief_brought_in_and_their_remedies() {
    let office = Office::of(solo());
    office.register("lab");
    office.make_keys(&["spare", "early", "honest", "thief", "forger", "heir", "gang"]);
    let change = |line: &str| office.ask(&format!("federation {line} --as fed:lab"));
    change("add-attestors early.pub --key lab.key --key early.key");

    let since =
        change("add-keys thief.pub --threshold 1 --key lab.key --key thief.key")["batch_time"].clone();
    change("add-keys spare.pub --threshold 1 --key lab.key --key spare.key");
    change("add-attestors honest.pub --key spare.key --key honest.key");
    change("add-attestors forger.pub --key thief.key --key forger.key");
    change("rotate-key forger.pub heir.pub --key forger.key --key heir.key");
    // The thief chooses a team's id.
    office.ask(
        "federation add-team --member gang.pub --as fed:lab --key lab.key --key gang.key $(touch${IFS}ran)'",
    );

    let report = format!("revoke-key lab.pub --stolen-since {} --key spare.key", since.as_str().unwrap());
    let added = change(&report)["added_keys"].as_array().unwrap().clone();
    let roles: Vec<_> = added.iter().map(|key| &key["role"]).collect();
    assert_eq!(roles, ["admin", "attestor", "attestor", "team"]);

    let told = office.read(&format!("federation {report} --as fed:lab"));
    for command in added.iter().map(|key| key["command"].as_str().unwrap()) {
        assert!(told.contains(command), "{told}");
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("jurat() {{ \"$0\" \"$@\"; }}; {command}")]).arg(binary());
        shell.current_dir(&office.keys).env("JURAT_CONFIG", "/dev/null");
        finish(shell).success();
    }
    assert!(!office.keys.join("ran").exists());
    assert_eq!(change(&report)["added_keys"], json!([]));
    let attestors = office.ask("federation show fed:lab")["attestors"].clone();
    let standings: Vec<_> = attestors.as_array().unwrap().iter().map(|key| &key["standing"]).collect();
    assert_eq!(standings, ["in-use", "in-use", "revoked", "revoked"]);

    // The command that follows a key's report of its own theft needs another key.
    office.make_keys(&["last"]);
    let since =
        change("add-keys last.pub --threshold 1 --key spare.key --key last.key")["batch_time"].clone();
    let report =
        change(&format!("revoke-key spare.pub --stolen-since {} --key spare.key", since.as_str().unwrap()));
    assert!(report["added_keys"][0]["command"].as_str().unwrap().contains("--key ADMIN"));
}
