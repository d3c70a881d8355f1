//! The locations of receipts, none of which may be lost.

use std::{
    fs::{self, Permissions},
    os::unix::{ffi::OsStrExt, fs::PermissionsExt},
    path::Path,
};

use data_encoding::BASE64;
use jurat_tests::{Node, finish, until_true};
use serde_json::{Value, json};

use super::{Solo, as_windows_saves};

const ATTEST: &str = "attest report.txt --key ana.key --node {node}";

fn names(dir: &Path) -> Vec<String> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let receipts = paths.filter(|path| path.extension() == Some("jurat".as_ref()));
    let mut names: Vec<String> =
        receipts.map(|path| path.file_name().unwrap().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

fn is_logged(solo: &Solo, what: &str) -> bool {
    solo.run(&format!("find {what} --node {{node}}")).code == Some(0)
}

#[test]
fn each_attestor_has_a_receipt_and_attesting_again_adds_none() {
    let solo = Solo::start();
    solo.run("keygen --name bo.example -o bo.key").success();
    for _ in 0..2 {
        solo.run(ATTEST).success();
        solo.run("attest report.txt --key bo.key --node {node}").success();
        // As Git on Windows checks it out.
        let receipt = solo.path().join("report.txt.jurat");
        fs::write(&receipt, fs::read_to_string(&receipt).unwrap().replace('\n', "\r\n")).unwrap();
    }
    let id = solo.run("vkey bo.key").success().stdout.split('+').nth(1).unwrap().to_owned();
    assert_eq!(names(solo.path()), [format!("report.txt.{id}.jurat"), "report.txt.jurat".into()]);
    for (receipt, who) in
        [("report.txt.jurat".to_owned(), "ana"), (format!("report.txt.{id}.jurat"), "bo.example")]
    {
        let verdict = solo.run(&format!("verify report.txt --receipt {receipt} --policy council/policy"));
        assert!(verdict.success().stdout.contains(who), "{verdict:?}");
    }
}

/// A witness outside the log cosigns; its cosignature survives the next `attest`.
#[test]
fn attesting_again_keeps_cosignatures_of_witnesses() {
    let (solo, witness) = (Solo::start(), Solo::start());
    solo.run(ATTEST).success();
    let policy = fs::read_to_string(solo.path().join("council/policy")).unwrap();
    let log = policy.lines().next().unwrap().split(' ').nth(1).unwrap().to_owned();
    witness.run(&format!("witness trust council/node-1 {log}")).success();
    let ask = format!(
        "witness ask report.txt.jurat --log {{node}} --witness {} --policy council/policy",
        witness.url
    );
    solo.run(&ask).success();
    let receipt = || fs::read_to_string(solo.path().join("report.txt.jurat")).unwrap();
    let asked = receipt();
    solo.run(ATTEST).success();
    let mut lines = [asked.lines().collect::<Vec<_>>(), Vec::new()];
    let again = receipt();
    lines[1] = again.lines().collect();
    for lines in &mut lines {
        lines.sort_unstable();
    }
    assert_eq!(lines[0], lines[1]);
    assert!(asked.matches('\u{2014}').count() > 2, "{asked}");
}

#[test]
fn nothing_is_sent_that_could_have_no_receipt() {
    let solo = Solo::start();
    let long = "x".repeat(250);
    fs::write(solo.path().join(&long), "long").unwrap();
    fs::create_dir(solo.path().join("closed")).unwrap();
    fs::write(solo.path().join("closed/file"), "closed").unwrap();
    fs::set_permissions(solo.path().join("closed"), Permissions::from_mode(0o500)).unwrap();
    let refused = solo.run(&format!("attest {long} --key ana.key --node {{node}}"));
    assert_eq!(refused.code, Some(3), "{refused:?}");
    assert!(refused.stderr.contains("nothing was sent"), "{refused:?}");
    assert!(!is_logged(&solo, &long));
    solo.run(&format!("attest {long} --key ana.key --node {{node}} -o short.jurat")).success();
    assert!(is_logged(&solo, &long) && solo.path().join("short.jurat").exists());
    // Root writes everywhere.
    if !rustix::process::geteuid().is_root() {
        assert_eq!(solo.run("attest closed/file --key ana.key --node {node}").code, Some(3));
        assert!(!is_logged(&solo, "closed/file"));
    }
    solo.run("attest closed/file report.txt --key ana.key --node {node} -o receipts").success();
    assert_eq!(names(&solo.path().join("receipts")), ["file.jurat", "report.txt.jurat"]);
    // A receipt can't go to a device, or replace an unrelated file.
    fs::write(solo.path().join("mine"), "mine").unwrap();
    for place in ["/dev/full", "mine", "nowhere/x"] {
        let refused = solo.run(&format!("{ATTEST} -o {place}"));
        assert_eq!(refused.code, Some(3), "{refused:?}");
    }
    assert_eq!(fs::read_to_string(solo.path().join("mine")).unwrap(), "mine");
}

#[test]
fn nothing_is_sent_to_a_log_that_the_policy_does_not_know() {
    let (solo, other) = (Solo::start(), Solo::start());
    fs::copy(other.path().join("council/policy"), solo.path().join("other.policy")).unwrap();
    let refused = solo.run(&format!("{ATTEST} --policy other.policy"));
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.stderr.contains("nothing was sent"), "{refused:?}");
    assert!(!is_logged(&solo, "report.txt"));
    // The log is still empty, and nobody has cosigned it.
    solo.run(&format!("{ATTEST} --policy council/policy")).success();
    assert_eq!(names(solo.path()), ["report.txt.jurat"]);
}

#[test]
fn a_directory_is_attested_with_a_word_about_what_is_left_out() {
    let solo = Solo::start();
    let at = |name: &str| solo.path().join("files").join(name);
    fs::create_dir_all(at("sub")).unwrap();
    let odd = std::ffi::OsStr::from_bytes(b"caf\xe9.txt");
    for name in ["a", "sub/a", ".hidden"] {
        fs::write(at(name), name).unwrap();
    }
    fs::write(solo.path().join("files").join(odd), "coffee").unwrap();
    fs::copy(solo.path().join("ana.key"), at("ana.key")).unwrap();
    let attested = solo.run("attest -r files --key ana.key --node {node} --json");
    assert_eq!(attested.success().json_lines().len(), 3, "{attested:?}");
    for said in [".hidden (hidden)", "ana.key (a secret key)"] {
        assert!(attested.stderr.contains(said), "{said} in {attested:?}");
    }
    solo.run("attest -r files --key ana.key --node {node} -o receipts").success();
    assert!(solo.path().join("receipts/sub/a.jurat").exists());
}

#[test]
fn names_can_stay_private() {
    let solo = Solo::start();
    solo.run(&format!("{ATTEST} --no-names")).success();
    let entry = solo.run("log entry 0 --log {node} --json").success().json();
    let payload = BASE64.decode(entry["envelope"]["payload"].as_str().unwrap().as_bytes()).unwrap();
    assert!(!String::from_utf8(payload).unwrap().contains("report"));
    solo.run("verify report.txt --policy council/policy").success();
}

/// Envelopes of several files, and of a program that names keys by their hashes.
#[test]
fn envelopes_made_elsewhere_are_submitted() {
    let solo = Solo::start();
    let write = |name: &str, text: &str| fs::write(solo.path().join(name), text).unwrap();
    write("other.txt", "other");
    let both = solo.run("attest report.txt other.txt --key ana.key --print-dsse").success().stdout.clone();
    fs::write(solo.path().join("both.dsse"), as_windows_saves(&both)).unwrap();
    assert_eq!(solo.run("attest --dsse both.dsse --node {node} --json").success().json_lines().len(), 2);
    for file in ["report.txt", "other.txt"] {
        solo.run(&format!("verify {file} --policy council/policy")).success();
    }

    let mut envelope: Value = serde_json::from_str(both.lines().next().unwrap()).unwrap();
    envelope["signatures"][0]["keyid"] = "a5f8".into();
    let foreign = json!({ "keyid": "", "sig": BASE64.encode(&[1; 71]) });
    envelope["signatures"].as_array_mut().unwrap().insert(0, foreign);
    write("hash.dsse", &serde_json::to_string_pretty(&envelope).unwrap());
    let refused = solo.run("attest --dsse hash.dsse --node {node}");
    assert_eq!(refused.code, Some(1), "{refused:?}");
    write("ana.pub", &solo.run("vkey ana.key").success().stdout);
    solo.run("attest --dsse hash.dsse --key ana.pub --node {node}").success();
    solo.run("keygen --name bo.example -o bo.key").success();
    assert_eq!(solo.run("attest --dsse hash.dsse --key bo.key --node {node}").code, Some(1));
}

/// The receipt for a file's earlier content is moved aside.
#[test]
fn the_receipt_of_earlier_content_is_kept() {
    let solo = Solo::start();
    solo.run(ATTEST).success();
    let before = fs::read(solo.path().join("report.txt.jurat")).unwrap();
    fs::write(solo.path().join("report.txt"), "new content").unwrap();
    let attested = solo.run(&format!("{ATTEST} --json")).success().json();
    let earlier = attested["earlier_receipt"].as_str().unwrap();
    assert_eq!(fs::read(solo.path().join(earlier)).unwrap(), before);
    solo.run("verify report.txt --policy council/policy").success();
}

#[test]
fn a_further_receipt_of_earlier_content_is_named_and_does_no_harm() {
    let solo = Solo::start();
    solo.run(ATTEST).success();
    solo.run(&format!("{ATTEST} --no-names")).success();
    fs::write(solo.path().join("report.txt"), "new content").unwrap();
    solo.run(ATTEST).success();
    let verified = solo.run("verify report.txt --policy council/policy");
    assert!(verified.success().stderr.contains("about other content"), "{verified:?}");
    solo.run(&format!("{ATTEST} -o new/")).success();
    solo.run("verify report.txt --receipt new/report.txt.jurat --policy council/policy").success();
}

#[test]
fn a_type_that_is_no_uri_gets_a_warning_and_a_limit_of_zero_is_refused() {
    let solo = Solo::start();
    let warns = |kind| {
        solo.run(&format!("{ATTEST} --print-dsse --type {kind}")).success().stderr.contains("not a URI")
    };
    assert_eq!(
        ["review", "1:2", "urn:review", "https://example.org/v1"].map(warns),
        [true, true, false, false]
    );
    assert_eq!(solo.run("find report.txt -n 0 --node {node}").code, Some(2));
}

/// An entry that was logged before this node's answer could be kept is found again.
#[test]
fn a_lost_receipt_comes_back() {
    let mut solo = Solo::start();
    solo.run(ATTEST).success();
    let path = solo.path().join("report.txt.jurat");
    let receipt = fs::read(&path).unwrap();
    fs::remove_file(&path).unwrap();
    assert!(solo.node.take().unwrap().stop().success());
    let dir = solo.path().join("council/node-1");
    solo.node = Some(Node::start(&[], &dir, &solo.path().join("node.log"), |_| {}));
    until_true("the node to answer", || solo.run("status --node {node}").code == Some(0));
    finish(solo.command(ATTEST)).success();
    assert_eq!(fs::read(&path).unwrap(), receipt);
}
