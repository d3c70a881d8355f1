//! The bad days that a solo log and a member share. Each gets the same advice, which works as printed and then ends.

use std::fs;

use jurat_tests::{Http, until, until_true};

use super::{
    Organisation,
    advice::{commands_in, follow_advice},
    founded_with,
};

/// Returns the problem with these words in the node's own list.
fn listed(one: &Organisation, words: &str) -> Option<serde_json::Value> {
    let status = Http::new(([127, 0, 0, 1], one.ports.base()).into()).get("/status").unwrap().json();
    let mut problems = status["problems"].as_array().unwrap().iter();
    problems.find(|problem| problem["found"].as_str().unwrap().contains(words)).cloned()
}

/// Waits until the node and `doctor --strict` ask for a person, and returns the node's advice.
#[track_caller]
fn until_reported(one: &Organisation, words: &str) -> String {
    let problem = until(words, || listed(one, words).ok_or_else(|| one.run("doctor node").stdout));
    let strict = one.run("doctor --strict node");
    assert!(
        problem["level"] == "warning" && strict.stderr.matches(words).count() == 1,
        "{problem} {strict:?}"
    );
    problem["advice"].as_str().unwrap().into()
}

/// Runs commands in another directory than the node's own working directory.
#[track_caller]
fn run_elsewhere(one: &Organisation, advice: &str, folder: &str) {
    assert!(!commands_in(advice).is_empty(), "{advice}");
    for command in commands_in(advice) {
        one.shell(&format!("mkdir -p {folder}; cd {folder}; jurat {command}")).success();
    }
}

fn require_safeguards(one: &Organisation) {
    let settings = one.node().join("node.toml");
    fs::write(&settings, format!("needs_safeguards = true\n{}", fs::read_to_string(&settings).unwrap()))
        .unwrap();
}

/// The log takes only known writers, and the node's key is encrypted.
fn have_bad_days(one: &Organisation) {
    let Ok(disk) = tempfile::tempdir_in("/dev/shm") else {
        return jurat_tests::skip("there is no second file system at /dev/shm");
    };
    let disk = jurat_tests::path(disk.path());
    require_safeguards(one);

    // The second writer's advice must not name the first one's file.
    run_elsewhere(one, &until_reported(one, "no writer is enrolled"), "keys");
    until_true("the writer", || listed(one, "no writer").is_none());
    one.shell("jurat federation retire-key keys/writer-*.pub --key node").success();
    let retired = one.shell("echo news > news; jurat attest news --key keys/writer-*.key --node node");
    assert!(
        retired.stderr.contains("was retired") && !retired.stderr.contains("known writer"),
        "{retired:?}"
    );
    let advice = until_reported(one, "all its writers' keys are retired");
    until_true("the advice in the log", || {
        fs::read_to_string(one.machine.path().join("log")).unwrap().contains(commands_in(&advice)[1])
    });
    run_elsewhere(one, &advice, "keys");
    until_true("the new writer", || listed(one, "no writer").is_none());

    one.shell(&format!("jurat backup node {disk}/first")).success();
    let record = one.node().join("last-backup");
    let text = fs::read_to_string(&record).unwrap();
    fs::write(&record, text.replace("made: 2", "made: 2020-01-01T00:00:00Z\nwas: 2")).unwrap();
    run_elsewhere(one, &until_reported(one, "a backup is overdue"), disk);
    assert_eq!(listed(one, "backup"), None);

    // A later backup on the node's own disk doesn't hide the loss of the other.
    one.shell(&format!("rm -r {disk}/*; jurat backup node near")).success();
    let findings = one.run("doctor node --json").json_lines();
    let vanished =
        findings.iter().find(|finding| finding["found"].to_string().contains("has vanished")).unwrap();
    assert_eq!(vanished["needs_person"], true);
    let command = commands_in(vanished["advice"].as_str().unwrap())[0];
    one.shell(&format!("jurat {}", command.replace(" backup-", &format!(" {disk}/backup-")))).success();
    assert!(!one.run("doctor node").stdout.contains("vanished"));

    // Two files have one sequence number.
    for name in ["ana", "ben"] {
        let files = format!("--key node --key {name}.key --sign-only {name}.json");
        one.shell(&format!(
            "jurat keygen --name {name} > {name}.pub; jurat federation add-attestors {name}.pub {files}"
        ))
        .success();
    }
    one.run("operation submit ana.json --node node").success();
    let dead = one.run("operation submit ben.json --node node");
    assert!(dead.code == Some(1) && !dead.stderr.contains("known writer"), "{dead:?}");
    one.run(commands_in(&dead.stderr)[0]).success();
    let unsigned =
        one.shell("jurat operation sign ben.json --key node; jurat operation submit ben.json --node node");
    assert!(unsigned.stderr.contains("refused by the registry"), "{unsigned:?}");
    one.shell("jurat operation submit ben.json --sign ben.key --node node").success();

    let log = fs::read_to_string(one.machine.path().join("log")).unwrap();
    assert!(!log.contains(" DIR"), "{log}");
}

#[test]
fn a_solo_log_has_bad_days() {
    let press = Organisation::new("press");
    let port = press.ports.base();
    press.shell(&format!("jurat init node --name press --writers known --base-port {port}")).success();
    let _node = press.start();
    have_bad_days(&press);
    follow_advice(&press, "solo log");
}

#[test]
fn a_member_has_bad_days() {
    let all = founded_with("--writers known");
    all[0]
        .shell("printenv JURAT_PASSPHRASE > phrase; jurat passphrase node --new-passphrase-file phrase")
        .success();
    let _nodes = all.each_ref().map(|one| {
        one.shell("jurat council accept genesis.json *.member --dir node").success();
        one.start()
    });
    have_bad_days(&all[0]);
}

#[test]
fn a_node_that_hides_its_location_publishes_no_path() {
    let press = Organisation::new("press");
    press.run(&format!("init node --name press --base-port {}", press.ports.base())).success();
    let settings = press.node().join("node.toml");
    fs::write(&settings, fs::read_to_string(&settings).unwrap() + "\n[outgoing]\nprivate_only = true\n")
        .unwrap();
    require_safeguards(&press);
    let node = press.start();

    assert!(until_reported(&press, "no backup").contains("\n    jurat backup DIR "));
    assert!(press.run("status node").stdout.contains("\n    jurat backup node "));
    let command = format!("\n    jurat backup {} ", press.node().canonicalize().unwrap().display());
    until_true("the command in the log", || node.log().contains(&command));
}

/// Makes a solo log that requires all safeguards.
fn careful_log() -> Organisation {
    let press = Organisation::new("press");
    press.run(&format!("init node --name press --base-port {}", press.ports.base())).success();
    require_safeguards(&press);
    press
}

#[test]
fn only_the_operator_learns_of_the_keys_passphrase() {
    let press = careful_log();
    let _node = press.start();
    let is_private = |words: &str| {
        assert!(press.run("doctor --strict node").stderr.contains(words));
        assert_eq!(listed(&press, words), None);
    };
    is_private("not encrypted");
    press.shell("jurat backup node first; echo other words > phrase").success();
    press.run("passphrase node --new-passphrase-file phrase").success();
    let refused = press.shell("JURAT_PASSPHRASE=wrong jurat run node --check");
    assert!(refused.stderr.contains("give it with --passphrase-file"), "{refused:?}");
    press.shell("JURAT_PASSPHRASE='other words' jurat passphrase node --remove").success();
    is_private("another passphrase or none");
}

#[test]
fn the_record_of_a_backup_has_its_time_and_place() {
    let press = careful_log();
    let _node = press.start();
    press.run("backup node first").success();
    let record = fs::read_to_string(press.node().join("last-backup")).unwrap();
    assert!(record.contains("made: ") && record.contains("place: "));

    // The first releases wrote only the sizes.
    let size = record.lines().next().unwrap();
    fs::write(press.node().join("last-backup"), format!("{size}\non another disk: none\n")).unwrap();
    assert!(!press.run("doctor node").stdout.contains("overdue"));
}

#[test]
fn a_file_that_hangs_does_not_stop_the_node() {
    let press = careful_log();
    let _node = press.start();
    until_reported(&press, "no backup");
    // A reader of a pipe waits for a writer.
    press.shell("mkfifo node/last-backup").success();
    for _ in 0..3 {
        assert!(listed(&press, "no backup").is_some());
    }
    press.shell("exec 3<> node/last-backup; rm node/last-backup").success();
}
