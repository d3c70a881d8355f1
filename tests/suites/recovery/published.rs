//! A solo log that loses its whole disk between two backups, and comes back from its published copy.

use std::{fs, os::unix::fs::symlink, path::Path};

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_tests::{Attestor, Council, Node, Place, Ports, assert_files_are_listed, until, until_true};
use serde_json::Value;

use super::{assert_refused, attest, copy, run, start};

const REJOIN: &str = "council rejoin council/node-1";
const RESTORE: &str = "council rejoin council/node-1 --accept-risk";
const TO_DIRECTORY: &str = "to = '../../public'";

/// Founds a solo log with these lines under `[publish]`.
pub(crate) fn found_publishing(settings: &str) -> Council {
    let solo = Council::found_at(vec![Place::default()]);
    let config = solo.members()[0].dir.join("node.toml");
    let text = fs::read_to_string(&config).unwrap();
    fs::write(config, format!("{text}\n[publish]\ninterval = 1\n{settings}\n")).unwrap();
    solo
}

/// Waits until the copy has the whole log, and returns its size.
fn until_published(solo: &Council, node: &str) -> u64 {
    until("the copy to be current", || {
        let shown = run(solo, &format!("status {node} --json"));
        let status: Value = serde_json::from_str(&shown.stdout).unwrap_or_default();
        match status["log_size"].as_u64() {
            Some(size) if status["publishing"]["log_size"] == size => Ok(size),
            _ => Err(format!("{shown:?}")),
        }
    })
}

/// Destroys a node's directory, and puts a backup in its place.
fn replace_disk(solo: &Council, node: &str, backup: &str) {
    fs::remove_dir_all(solo.dir().join(node)).unwrap();
    copy(&solo.dir().join(backup), &solo.dir().join(node));
}

/// Replaces a file for a while by a link to itself, which not even root can read.
fn while_unreadable(file: &Path, act: impl FnOnce()) {
    let aside = file.with_extension("aside");
    fs::rename(file, &aside).unwrap();
    symlink(file, file).unwrap();
    act();
    fs::rename(aside, file).unwrap();
}

/// Returns the receipt that the node gives for an entry.
fn receipt_of(solo: &Council, index: u64) -> Value {
    let entry = run(solo, &format!("log entry {index} --log {} --json", solo.url(0))).json();
    let answer =
        solo.http(0).get(&format!("/api/v1/receipts/{}", entry["leaf_hash"].as_str().unwrap())).unwrap();
    assert_eq!(answer.status, 200);
    answer.json()
}

/// Starts a newcomer with a request that `command` writes.
fn newcomer(solo: &Council, command: &str, name: &str, port: u16) -> Node {
    let places = format!("--http 127.0.0.1:{port} --peer 127.0.0.1:{}", port + 1);
    run(solo, &format!("council {command} {name} --name {name} -c council/node-1 {places}")).success();
    launch(solo, name)
}

fn launch(solo: &Council, name: &str) -> Node {
    let node = Node::start(&[], &solo.dir().join(name), &solo.dir().join(format!("{name}.log")), |_| {});
    until_true("the node to run", || run(solo, &format!("status {name}")).code == Some(0));
    node
}

fn admit(solo: &Council, requests: &str) {
    run(solo, &format!("council sign {requests} council/node-1")).success();
    run(solo, &format!("council submit {requests} --node {}", solo.url(0))).success();
}

/// Plays a day with a withdrawal, a withholding and an erasure after the backup, destroys the disk, and grows the
/// restored log into a council.
pub(crate) fn outlives_its_disk_and_grows(solo: &Council) {
    let submit = |line: &str| {
        run(solo, &format!("{line} --node {}", solo.url(0))).success();
    };
    start(solo, 0);
    for file in ["withheld", "erased", "withdrawn"] {
        attest(solo, 0, file);
    }
    // A store may need longer to create its bucket than a withholding waits.
    until_published(solo, "council/node-1");
    run(solo, "backup council/node-1 saved").success();

    attest(solo, 0, "erased-later");
    submit("withdraw withdrawn --reason staged --key ana.key");
    let withheld = run(solo, "log withhold council/node-1 0 --reason order");
    assert!(!withheld.success().stderr.contains("backup"), "{withheld:?}");
    run(solo, "keygen --name board -o board.key").success();
    for line in [
        "federation configure --min-teams 1",
        "federation add-team board --member board.key --key board.key",
        "proposal create --erase 1 --erase 3 --description order --team board --key board.key",
    ] {
        submit(&format!("{line} --as fed:node-1 --key council/node-1"));
    }
    until_true("the erasure", || {
        solo.http(0).get("/api/v1/redactions").unwrap().json()["redacted"][2].is_object()
    });
    // These batches fill a file of decisions, and a bundle.
    let bo = Attestor::named("lab.example/bo");
    for batch in 0..66 {
        let lines: String = (0..4).map(|n| bo.attest(&format!("{batch} {n}")).to_envelope() + "\n").collect();
        let answer =
            solo.http(0).post("/api/v1/attestations?wait=receipt", "application/x-ndjson", lines.as_bytes());
        assert_eq!(answer.unwrap().status, 200);
    }
    attest(solo, 0, "last");
    let size = until_published(solo, "council/node-1");
    let receipts = || [2, 4, 100, size - 2, size - 1].map(|index| receipt_of(solo, index));
    let redactions = || solo.http(0).get("/api/v1/redactions").unwrap().json();
    let before = (receipts(), redactions());

    solo.kill(0);
    replace_disk(solo, "council/node-1", "saved");
    let dir = &solo.members()[0].dir;
    assert_refused(solo, REJOIN, &format!("found: {size} entries"));
    assert!(!dir.join("data").exists() && !dir.join("withheld").exists());
    let restored = run(solo, RESTORE);
    assert!(!restored.success().stderr.contains("lost: the"), "{restored:?}");
    assert!(run(solo, "log entry 1 --log council/node-1").stdout.contains("erased by decision"));

    start(solo, 0);
    assert_eq!((receipts(), redactions()), before);
    let verdict =
        run(solo, &format!("verify withdrawn --policy council/policy --node {} --json", solo.url(0)));
    assert_eq!(verdict.json()["outcome"], "withdrawn");
    assert_files_are_listed(dir);

    let ports = Ports::reserve();
    let partners = ["x", "y", "z"].into_iter().zip((ports.base()..).step_by(2));
    let _partners: Vec<_> = partners.map(|(name, port)| newcomer(solo, "join", name, port)).collect();
    admit(solo, "x/x.change y/y.change z/z.change");
    fs::write(solo.dir().join("grown"), "grown").unwrap();
    let grown =
        run(solo, &format!("attest grown --key ana.key --node {} --json", solo.url(0))).success().json();
    assert!(grown["cosigners"].as_array().unwrap().len() >= 3, "{grown}");
    until_published(solo, "council/node-1");

    // The backup doesn't know of the council, but the copy does.
    solo.kill(0);
    replace_disk(solo, "council/node-1", "saved");
    assert_eq!(run(solo, &format!("{RESTORE} --evict --json")).success().json()["disaster"], false);
}

#[test]
fn a_solo_log_comes_back_from_a_directory_and_grows() {
    outlives_its_disk_and_grows(&found_publishing(TO_DIRECTORY));
}

/// Returns a file of batches with a change in the second one, and with fitting digests.
fn forged(file: &str, change: fn(&mut Value, &Value)) -> String {
    let parse = |line: &str| serde_json::from_str(line.split_once(' ').unwrap().1).unwrap();
    let mut batches: Vec<Value> = file.lines().map(parse).collect();
    let first = batches[0].clone();
    change(&mut batches[1], &first);
    batches.iter().map(|batch| format!("{} {batch}\n", Digest::of(batch.to_string().as_bytes()))).collect()
}

#[test]
fn a_restore_names_each_flaw_of_the_copy_before_it_acts() {
    let solo = found_publishing(TO_DIRECTORY);
    let public = solo.dir().join("public");
    run(&solo, "backup council/node-1 empty").success();
    start(&solo, 0);
    for file in ["first", "second", "third"] {
        attest(&solo, 0, file);
    }
    let asked = "no backup has the withheld entry 2";
    assert!(run(&solo, "log withhold council/node-1 2 --reason order").success().stderr.contains(asked));
    fs::create_dir_all(solo.dir().join("jurat-backups/node-1")).unwrap();
    run(&solo, "backup council/node-1 jurat-backups/node-1/daily").success();
    assert!(run(&solo, "status council/node-1").stdout.contains(asked));
    run(&solo, "backup council/node-1 later").success();
    assert!(!run(&solo, "status council/node-1").stdout.contains(asked));

    // A copy without decisions gets them at the next start.
    solo.stop(0);
    fs::remove_dir_all(public.join("decisions")).unwrap();
    start(&solo, 0);
    until_published(&solo, "council/node-1");
    solo.kill(0);
    replace_disk(&solo, "council/node-1", "empty");
    assert_refused(&solo, RESTORE, "entry 2 is withheld");
    assert_refused(&solo, &format!("{REJOIN} --reach later/backup-log"), "found: 3 entries");

    let rehearsal = format!("{REJOIN} --reach third.jurat");
    let sound = fs::read_to_string(public.join("decisions/0")).unwrap();
    let assert_noticed = |flaw: &str, change| {
        fs::write(public.join("decisions/0"), forged(&sound, change)).unwrap();
        let said = run(&solo, &rehearsal).stderr;
        assert!(
            said.contains(flaw) && said.contains("lost: the decisions from entry 1 on"),
            "{flaw}: {said}"
        );
        said
    };
    assert_noticed("has not signed", |batch, _| {
        let mut record = BASE64.decode(batch["record"].as_str().unwrap().as_bytes()).unwrap();
        *record.last_mut().unwrap() ^= 1;
        batch["record"] = BASE64.encode(&record).into();
    });
    assert_noticed("has not signed", |batch, first| batch["record"] = first["record"].clone());
    let said = assert_noticed("found: 3 entries", |batch, _| batch["record"] = "".into());
    assert!(!said.contains("the dates of"), "{said}");
    assert_noticed("the dates of 1 entry", |batch, _| {
        batch["record"] = "".into();
        batch["checkpoint"].take();
    });
    assert_noticed("its checkpoint", |batch, first| batch["checkpoint"] = first["checkpoint"].clone());
    assert_noticed("its time", |batch, first| {
        batch["checkpoint"].take();
        batch["time"] = first["time"].clone();
    });
    assert_noticed("other entries", |batch, _| {
        batch["checkpoint"].take();
        batch["end"] = 3.into();
    });
    fs::write(public.join("decisions/0"), &sound).unwrap();

    while_unreadable(&public.join("decisions/0"), || assert_refused(&solo, RESTORE, "nothing was changed"));
    assert!(!solo.members()[0].dir.join("data").exists());

    run(&solo, &format!("{RESTORE} --reach third.jurat")).success();
    start(&solo, 0);
    assert!(run(&solo, "status council/node-1").stdout.contains(asked));
}

#[test]
fn a_half_written_copy_loses_no_withdrawal_and_no_withholding() {
    let solo = found_publishing(TO_DIRECTORY);
    let [checkpoint, list] =
        ["public/checkpoint", "public/api/v1/redactions"].map(|file| solo.dir().join(file));
    start(&solo, 0);
    // The backup has the whole first bundle, so the restore needs no entry of the copy's.
    let bo = Attestor::named("lab.example/bo");
    let lines: String = (0..256).map(|n| bo.attest(&n.to_string()).to_envelope() + "\n").collect();
    solo.http(0).post("/api/v1/attestations?wait=receipt", "application/x-ndjson", lines.as_bytes()).unwrap();
    attest(&solo, 0, "staged");
    run(&solo, "backup council/node-1 saved").success();
    until_published(&solo, "council/node-1");
    let earlier = fs::read(&checkpoint).unwrap();
    run(&solo, "log withhold council/node-1 3 --reason order").success();
    run(&solo, &format!("withdraw staged --reason staged --key ana.key --node {}", solo.url(0))).success();
    solo.stop(0);
    replace_disk(&solo, "council/node-1", "saved");

    let assert_whole = |command| {
        let said = run(&solo, command).stderr;
        assert!(
            said.contains("found: 258 entries") && said.contains("entry 3 stays withheld: order"),
            "{said}"
        );
        assert!(!said.contains("lost: the"), "{said}");
    };
    for file in [&list, &checkpoint] {
        fs::write(file, "{").unwrap();
        assert_whole(REJOIN);
        fs::remove_file(file).unwrap();
        assert_whole(REJOIN);
    }
    fs::write(&checkpoint, earlier).unwrap();
    assert_whole(RESTORE);

    start(&solo, 0);
    let verdict = run(&solo, &format!("verify staged --policy council/policy --node {} --json", solo.url(0)));
    assert_eq!(verdict.json()["outcome"], "withdrawn");
    until_published(&solo, "council/node-1");
    assert!(!solo.dir().join("public/tile/entries/000").exists());
}

#[test]
fn a_restored_log_changes_its_key_and_its_successor_is_restored_too() {
    let solo = found_publishing(TO_DIRECTORY);
    run(&solo, "backup council/node-1 saved").success();
    start(&solo, 0);
    attest(&solo, 0, "first");
    until_published(&solo, "council/node-1");
    solo.kill(0);
    replace_disk(&solo, "council/node-1", "saved");
    run(&solo, RESTORE).success();

    // A new index does without the copy, which keeps its decisions for the next repair.
    let repair = || {
        fs::remove_file(solo.members()[0].dir.join("data/index.redb")).unwrap();
        run(&solo, "log fsck council/node-1 --repair").success().stderr.clone()
    };
    start(&solo, 0);
    attest(&solo, 0, "second");
    solo.stop(0);
    while_unreadable(&solo.dir().join("public/decisions/0"), || assert!(repair().contains("repair again")));
    start(&solo, 0);
    attest(&solo, 0, "between");
    solo.stop(0);
    assert!(!repair().contains("lost: "));
    start(&solo, 0);

    let ports = Ports::reserve();
    let heir = newcomer(&solo, "replace --member node-1", "heir", ports.base());
    admit(&solo, "heir/heir.change");
    until_true("the heir to keep the log", || run(&solo, "status heir").stdout.contains("(solo)"));
    until_published(&solo, "council/node-1");
    run(&solo, "backup heir inherited").success();
    heir.kill();
    solo.kill(0);

    replace_disk(&solo, "council/node-1", "saved");
    assert_refused(&solo, RESTORE, "is not a member's");
    replace_disk(&solo, "heir", "inherited");
    let restored = run(&solo, "council rejoin heir --accept-risk");
    assert!(!restored.success().stderr.contains("lost: the"), "{restored:?}");
    let _heir = launch(&solo, "heir");
    let node = format!("--node http://127.0.0.1:{} --council heir", ports.base());
    fs::write(solo.dir().join("third"), "third").unwrap();
    run(&solo, &format!("attest third --key ana.key {node}")).success();
    run(&solo, &format!("verify --any-signer first third {node}")).success();
}

#[test]
fn attesting_again_after_a_lossy_restore_keeps_the_dead_receipt_as_evidence() {
    let solo = found_publishing(TO_DIRECTORY);
    let at = |name: &str| solo.dir().join(name);
    start(&solo, 0);
    attest(&solo, 0, "night");
    run(&solo, "backup council/node-1 saved").success();
    for file in ["morning", "noon", "evening", "dusk", "midnight"] {
        attest(&solo, 0, file);
    }
    solo.stop(0);
    replace_disk(&solo, "council/node-1", "saved");
    fs::rename(at("public"), at("unmounted")).unwrap();
    assert_refused(&solo, RESTORE, "touch council/node-1/new-copy");
    fs::write(at("council/node-1/new-copy"), "").unwrap();
    assert!(run(&solo, RESTORE).success().stderr.contains("lost: the published copy"));

    // The old copy is ahead of the log, so the node runs only without it.
    fs::rename(at("unmounted"), at("public")).unwrap();
    assert_refused(&solo, "run council/node-1", "behind its published copy");
    fs::remove_dir_all(at("public")).unwrap();
    // That stop was at a fork, so the operator has to ask for a new copy again.
    assert_refused(&solo, "run council/node-1", "has forked from its published copy");
    fs::write(at("council/node-1/new-copy"), "").unwrap();
    start(&solo, 0);

    // A writer who names the log's signers must first accept that its receipts prove more entries.
    let as_writer = |line: &str| {
        let mut writer = jurat_tests::command();
        writer.env("JURAT_CONFIG", at("writer/config.toml")).env("XDG_STATE_HOME", at("writer"));
        writer.args(line.split_whitespace()).current_dir(solo.dir());
        jurat_tests::finish(writer)
    };
    let refused =
        as_writer(&format!("attest noon --key ana.key --node {} --policy council/policy", solo.url(0)));
    assert!(refused.code == Some(3) && refused.stderr.contains("use URL --accept-loss"), "{refused:?}");
    as_writer(&format!("use {} --accept-loss", solo.url(0))).success();

    // The restoration has taken one index, so "noon" gets its old one again. Other statements follow: one while
    // the log is shorter than its dead receipt says, and one that only the node can tell from it.
    for (file, flags) in [
        ("noon", "--policy council/policy"),
        ("midnight", "--caption new"),
        ("morning", ""),
        ("evening", "--caption new"),
    ] {
        let verify = format!("verify --any-signer {file} --policy council/policy --node {}", solo.url(0));
        let again = format!("attest {file} --key ana.key --node {} {flags}", solo.url(0));
        let dead = fs::read(at(&format!("{file}.jurat"))).unwrap();
        let evidence = format!(".{file}.jurat.{}.fork", &Digest::of(&dead).to_string()[..8]);

        assert!(as_writer(&again).success().stderr.contains(&evidence));
        run(&solo, &verify).success();
        assert_ne!(run(&solo, &format!("{verify} --receipt {evidence}")).code, Some(0));
        assert!(!as_writer(&again).success().stderr.contains("evidence"));
        assert_eq!(fs::read(at(&evidence)).unwrap(), dead);
    }
    run(&solo, &format!("attest night --caption new --key ana.key --node {}", solo.url(0))).success();
    assert!(fs::read_to_string(at("night.jurat")).unwrap().contains("\nindex 0\n"));
}
