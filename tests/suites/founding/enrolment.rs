//! A member's first keys when commands are repeated, or the registry has changed before their operations arrive.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Stdio};

use jurat_tests::{Process, until_true};

use super::{ORIGIN, Organisation, advice::follow_advice, founded, founded_with};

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
    assert!(press.accept(KEYS).success().stderr.contains("spare.key is not here"));
    assert!(enrolment() == first && !at("spare.key").exists());

    let genesis = fs::read_to_string(at("genesis.json")).unwrap();
    fs::write(at("genesis.json"), genesis.replacen("\"bulletins\": 7", "\"bulletins\": 8", 1)).unwrap();
    assert!(press.accept(KEYS).stderr.contains("has to sign again"));
    assert_eq!(fs::read_to_string(at("node/genesis.json")).unwrap(), genesis);
    assert!(press.accept("").success().stderr.contains("signed for another genesis"));
    fs::rename(at("safe"), at("spare.key")).unwrap();
    assert!(!press.accept(KEYS).success().stderr.contains("another genesis"));
    assert_ne!(enrolment(), first);
    assert!(
        press
            .accept("--key desk.key --spare other.key")
            .success()
            .stderr
            .contains("takes the role of the earlier spare.key")
    );
}

#[test]
fn a_correction_keeps_the_operators_choices_and_a_backup_its_addresses() {
    let [press, ..] = &founded();
    let read = |file: &str| fs::read_to_string(press.machine.path().join(file)).unwrap();
    let prepare =
        |places: &str| press.run(&format!("council prepare node --name press --origin {ORIGIN} {places}"));
    prepare("--peer 127.0.0.1:1 --http https://localhost:2 --http-listen 127.0.0.1:3").success();
    press
        .run(&format!("council accept genesis.json lab.member court.member archive.member --dir node {KEYS}"))
        .success();
    fs::write(press.node().join("nginx.conf"), read("node/nginx.conf") + "# mine\n").unwrap();

    let corrected = prepare("--peer 127.0.0.1:4 --http https://localhost:2");
    assert!(!corrected.success().stdout.contains("nginx") && read("node/nginx.conf").ends_with("# mine\n"));
    for line in ["listen = \"127.0.0.1:3\"", "listen = \"127.0.0.1:4\"", "announce = \"127.0.0.1:4\""] {
        assert!(read("node/node.toml").contains(line), "{line}");
    }
    assert!(
        prepare("--peer 127.0.0.1:4 --http https://localhost:5")
            .success()
            .stdout
            .contains("jurat-localhost-5.conf")
    );
    assert!(
        read("node/nginx.conf").contains("server 127.0.0.1:3;")
            && read("node/nginx.conf").contains("listen 5 ")
    );

    // The node has no data yet by which to tell its disk.
    press.run("backup node first").success();
    assert_eq!(read("first/press.member"), read("node/press.member"));
    assert!(read("node/last-backup").starts_with("0\non another disk: none\nmade: "));
}

#[test]
fn a_refused_operation_is_a_problem_until_its_remedy() {
    let [press, archive, lab, court] = &founded();
    for one in [press, archive, court] {
        one.accept("").success();
    }
    lab.shell(&format!("jurat council accept genesis.json *.member --dir node {KEYS}")).success();

    // Without a quorum, both operations get the first sequence number. The node keeps them through a crash.
    press.run("keygen --name one").success();
    press.run("keygen --name two").success();
    let enrol =
        |key: &str| press.run(&format!("federation add-attestors {key}.key --key node --key {key}.key"));
    let settings = press.node().join("node.toml");
    let impatient =
        fs::read_to_string(&settings).unwrap().replace("no_quorum_timeout = 5", "no_quorum_timeout = 1");
    assert!(impatient.contains("no_quorum_timeout = 1"));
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
    let early = lab.run(&format!(
        "federation add-attestors early.key --sequence 2 --key node --key early.key --node {}",
        press.url()
    ));
    assert!(early.success().stderr.contains("voids their signatures"), "{early:?}");
    let _lab = lab.start();
    lab.until_status("refuses the operation for this member's first writer", true);
    follow_advice(lab, "enrolment");
    lab.until_status("the registry refuses", false);
    lab.until_status("no spare", false);

    // New keys can't take the place of those in the registry.
    for keys in ["--key desk.key --spare second.key", "--key spare.key --spare desk.key"] {
        let refused = lab.shell(&format!("jurat council accept genesis.json *.member --dir node {keys}"));
        assert!(refused.code == Some(2) && refused.stderr.contains("the log has begun"), "{refused:?}");
    }
    assert!(!lab.machine.path().join("second.key").exists());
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
        paper.shell(&format!(
            "jurat council join node --name paper --council {} {places} {KEYS} {more}",
            press.url()
        ))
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

    assert!(join("").stderr.contains("paper is a member already"));
    follow_advice(&paper, "enrolment");
    paper.until_status("the registry refuses", false);
    fs::write(paper.machine.path().join("report"), "news").unwrap();
    paper.shell("jurat attest report --key desk.key --node node").success();
    paper.run("verify report --federation fed:paper-3 --council node --node node --strict").success();
}

#[test]
fn a_colleague_is_enrolled_after_the_first_keys_and_a_revocation_does_not_wait() {
    let all = founded_with("--writers known");
    for one in &all {
        one.accept(KEYS).success();
    }
    let press = &all[0];
    let _press = press.start();
    press
        .shell("rm spare.key; unset JURAT_PASSPHRASE; jurat keygen --name mia; jurat keygen --name noa")
        .success();
    let enrol = |key: &str| press.run(&format!("federation add-attestors {key} --key node --key {key}"));

    let early = enrol("mia.key");
    assert!(early.code == Some(3) && early.stderr.contains("nothing was submitted"), "{early:?}");
    // The command would go on asking for a minute.
    let said = press.machine.path().join("said");
    let mut command = jurat_tests::command();
    command.args("federation retire-key mia.key --key node".split(' ')).current_dir(press.machine.path());
    let revocation = Process(command.stderr(fs::File::create(&said).unwrap()).spawn().unwrap());
    until_true("the warning", || fs::read_to_string(&said).unwrap().contains("voids their signatures"));
    assert!(!fs::read_to_string(&said).unwrap().contains("waiting for the node"));
    drop(revocation);
    let file =
        press.run("federation add-attestors noa.key --key node --key noa.key --sign-only noa.json --json");
    assert!(file.success().json()["sequence"] == 3 && file.stderr.contains("first keys"), "{file:?}");

    let _others = [&all[1], &all[2]].map(Organisation::start);
    press.until_status("not in the registry yet", false);
    press.run("operation submit noa.json --node node").success();
    assert_eq!(enrol("mia.key").success().stderr, "");
    let shown = press.run("federation show fed:press --node node --json").success().json();
    assert_eq!(shown["admin_keys"].as_array().unwrap().len(), 2);
}

#[test]
fn a_corrected_url_leaves_the_policy_and_the_writers_name() {
    let all = ["press", "archive", "lab", "court"].map(Organisation::new);
    let press = &all[0];
    let prepare = |host: &str| {
        let port = press.ports.base();
        let places =
            format!("--peer 127.0.0.1:{} --http https://{host} --http-listen 127.0.0.1:{port}", port + 1);
        press
            .run(&format!("council prepare node --name press --origin {ORIGIN} {places}"))
            .success()
            .stdout
            .clone()
    };
    let follow = |said: &str, start: &str| {
        let commands: Vec<_> = said.lines().map(str::trim).filter(|line| line.starts_with(start)).collect();
        assert!(!commands.is_empty(), "{said}");
        press.shell(&commands.join("\n")).success();
    };
    let signer = |key: &str| {
        press.shell(&format!("date +%N > news; jurat attest news --key {key} --node node")).success();
        press
            .run("verify --details news --federation fed:press --council node --node node")
            .success()
            .stdout
            .clone()
    };
    prepare("typo.invalid");
    all[1..].iter().for_each(|one| _ = one.prepare("").success());
    for one in &all {
        let file = one.node().join(format!("{}.member", one.name));
        for other in &all {
            other.receive(&file);
        }
    }
    press.shell("jurat council found *.member --writers known").success();
    all[1..].iter().for_each(|other| other.receive(&press.machine.path().join("genesis.json")));
    press.accept(KEYS).success();

    // The copy of the member file, which `accept` reads again, still has the typo.
    let said = prepare("second.invalid");
    assert!(said.contains("replace https://typo.invalid in their file policy"), "{said}");
    follow(&said, "jurat council accept");
    let policy = || fs::read_to_string(press.node().join("policy")).unwrap();
    assert!(policy().contains("https://second.invalid") && !policy().contains("typo"));
    assert!(!prepare("second.invalid").contains("writer"));

    let _nodes = [press, &all[1], &all[2]].map(|one| {
        one.accept("").success();
        one.start()
    });
    press.until_status("not in the registry yet", false);
    assert!(signer("renamed.key").contains("second.invalid/renamed"));

    let said = prepare("third.invalid");
    assert!(policy().contains("https://third.invalid") && !said.contains("restart"), "{said}");
    assert!(!policy().contains("second.invalid"), "{}", policy());
    follow(&said, "jurat ");
    assert!(signer("renamed-2.key").contains("third.invalid/"));
}
