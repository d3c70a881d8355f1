//! A member's first keys when commands are repeated, or the registry has changed before their operations arrive.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Stdio};

use jurat_tests::{Process, until_true};

use super::{Organisation, advice::follow_advice, founded};

const KEYS: &str = "--key desk.key --spare spare.key";

#[test]
fn repeating_a_command_never_replaces_a_key() {
    let [press, ..] = &founded();
    let at = |file: &str| press.machine.path().join(file);
    let enrolment = || fs::read_to_string(at("node/enrolment.json")).unwrap();

    for (keys, words) in [
        ("--key desk.key", "--spare"),
        ("--key desk.key --spare node/spare.key", "keep it outside"),
        ("--key desk.key --spare desk.key", "two different keys"),
        ("--key nowhere/desk.key --spare spare.key", "nowhere/desk.key"),
    ] {
        let refused = press.accept(keys);
        assert!(refused.code != Some(0) && refused.stderr.contains(words), "{refused:?}");
        assert!(
            ["desk.key", "spare.key", "node/genesis.json"].iter().all(|file| !at(file).exists()),
            "{keys}"
        );
    }

    let accepted = press.accept(KEYS);
    assert!(accepted.success().stderr.contains("strangers can write"), "{accepted:?}");
    assert!(accepted.stdout.contains("jurat passphrase spare.key"), "{accepted:?}");
    assert_eq!(at("spare.key").metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let first = enrolment();

    // This is what a crash after the keys leaves behind.
    fs::remove_file(at("node/enrolment.json")).unwrap();
    press.accept(KEYS).success();
    assert_eq!(enrolment(), first);

    fs::rename(at("spare.key"), at("safe")).unwrap();
    press.accept(KEYS).success();
    assert!(enrolment() == first && !at("spare.key").exists());

    let genesis = fs::read_to_string(at("genesis.json")).unwrap();
    fs::write(at("genesis.json"), genesis.replacen("\"bulletins\": 7", "\"bulletins\": 8", 1)).unwrap();
    assert!(press.accept(KEYS).stderr.contains("has to sign again"));
    assert_eq!(fs::read_to_string(at("node/genesis.json")).unwrap(), genesis);
    assert!(press.accept("").success().stderr.contains("signed for another genesis"));
    fs::rename(at("safe"), at("spare.key")).unwrap();
    assert!(!press.accept(KEYS).success().stderr.contains("another genesis"));
    assert_ne!(enrolment(), first);
}

#[test]
fn a_refused_operation_is_a_problem_until_its_remedy() {
    let [press, archive, lab, court] = &founded();
    for one in [press, archive, court] {
        one.accept("").success();
    }
    lab.accept(KEYS).success();

    // Without a quorum, both operations get the first sequence number. The node keeps them through a crash.
    press.run("keygen --name one").success();
    press.run("keygen --name two").success();
    let enrol =
        |key: &str| press.run(&format!("federation add-attestors {key}.key --key node --key {key}.key"));
    let settings = press.node().join("node.toml");
    let impatient =
        fs::read_to_string(&settings).unwrap().replace("no_quorum_timeout = 5", "no_quorum_timeout = 1");
    fs::write(&settings, impatient).unwrap();
    let node = press.start();
    for (earlier, key) in ["one", "two"].into_iter().enumerate() {
        // The command would go on asking for a minute.
        let mut command = jurat_tests::command();
        command.args(format!("federation add-attestors {key}.key --key node --key {key}.key").split(' '));
        let _waiting =
            Process(command.current_dir(press.machine.path()).stderr(Stdio::null()).spawn().unwrap());
        until_true("the operation's record", || {
            let records = fs::read_to_string(press.node().join("kept-operations.json")).unwrap_or_default();
            records.matches("leaf").count() > earlier
        });
    }
    node.kill();
    let _nodes = [press, archive, court].map(Organisation::start);

    press.until_status("it had no effect: another operation took its sequence number", true);
    assert!(press.run("doctor --strict node").stderr.contains("to enrol a writer"));
    let taken = ["one", "two"].map(|key| enrol(key).code == Some(0));
    assert_eq!(taken.iter().filter(|is_taken| **is_taken).count(), 1);
    press.until_status("had no effect", false);

    // The lab uses both of its prepared sequence numbers at another member, before its own node runs.
    lab.run("keygen --name early").success();
    lab.run(&format!(
        "federation add-attestors early.key --sequence 2 --key node --key early.key --node {}",
        press.url()
    ))
    .success();
    let _lab = lab.start();
    lab.until_status("refuses the operation for this member's first writer", true);
    follow_advice(lab, "enrolment");
    lab.until_status("the registry refuses", false);
    lab.until_status("no spare", false);
}

#[test]
fn a_newcomer_whose_name_is_taken_gets_another() {
    let all = founded();
    let _nodes = all.each_ref().map(|one| {
        one.accept("").success();
        one.start()
    });
    let (press, paper) = (&all[0], Organisation::new("paper"));
    let squat = |id: &str| {
        press.run(&format!("keygen --name {id}")).success();
        let register =
            format!("federation register fed:{id} --name x --admin {id}.key --key {id}.key --node node");
        until_true("the registration", || press.run(&register).code == Some(0));
    };
    let join = |more: &str| {
        let places = format!("--http {} --peer 127.0.0.1:{}", paper.url(), paper.ports.base() + 1);
        paper.run(&format!("council join node --name paper --council {} {places} {KEYS} {more}", press.url()))
    };

    squat("paper");
    let refused = join("");
    assert!(refused.stderr.contains("add --federation fed:paper-2"), "{refused:?}");
    assert_eq!(fs::read_dir(paper.machine.path()).unwrap().count(), 0);
    join("--federation fed:paper-2").success();
    squat("paper-2");

    let _paper = paper.start();
    let request = paper.node().join("paper.change");
    for member in &all[..3] {
        member.run(&format!("council sign {} node", request.display())).success();
    }
    press.run(&format!("council submit {} --node node", request.display())).success();
    paper.until_status("federation register fed:paper-3", true);

    // Without the enrolment, the node's general advice avoids the names too.
    let enrolment = paper.node().join("enrolment.json");
    fs::rename(&enrolment, paper.machine.path().join("aside")).unwrap();
    paper.until_status("has no federation", true);
    assert!(paper.run("status node").stdout.contains("federation register fed:paper-3"));
    fs::rename(paper.machine.path().join("aside"), &enrolment).unwrap();
    paper.until_status("the registry refuses", true);

    follow_advice(&paper, "enrolment");
    paper.until_status("the registry refuses", false);
    fs::write(paper.machine.path().join("report"), "news").unwrap();
    paper.run("attest report --key desk.key --node node").success();
    paper.run("verify report --federation fed:paper-3 --council node --node node --strict").success();
}
