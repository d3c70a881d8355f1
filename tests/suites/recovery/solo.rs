//! A solo log that continues from a backup, or from its own tiles.

use std::fs;

use jurat_tests::{Attestor, Council, Place};

use super::{assert_refused, attest, copy, lose_disk, run, start};

const RESTORE: &str = "council rejoin council/node-1 --accept-risk --json --reach";

/// Starts a solo log, and saves its data after the first entry. Then more batches than a window holds follow, with an
/// operation of the registry among them.
fn solo_with_backup() -> Council {
    let solo = Council::found_at(vec![Place::default()]);
    start(&solo, 0);
    attest(&solo, 0, "first");
    solo.stop(0);
    copy(&solo.members()[0].dir.join("data"), &solo.dir().join("backup"));

    start(&solo, 0);
    attest(&solo, 0, "second");
    for name in ["a", "b"] {
        run(&solo, &format!("keygen --name {name} -o {name}.key")).success();
    }
    let keys = "--admin a.key --team board=b.key --key a.key --key b.key";
    run(&solo, &format!("federation register fed:f --name f --min-teams 1 {keys} --node {}", solo.url(0)))
        .success();
    for number in 0..130 {
        let envelope = Attestor::named("lab.example/bo").attest(&number.to_string()).to_envelope();
        let answer =
            solo.http(0).post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes());
        assert!(answer.unwrap().status < 202);
    }
    attest(&solo, 0, "last");
    solo
}

/// Starts the node, and checks that its log extends the old one and grows.
fn assert_continues(solo: &Council, file: &str) {
    start(solo, 0);
    attest(solo, 0, file);
    run(solo, &format!("log entry 0 --log {} --checkpoint last.jurat", solo.url(0))).success();
    run(solo, &format!("federation show fed:f --node {}", solo.url(0))).success();
    run(solo, &format!("find second --node {}", solo.url(0))).success();
    solo.stop(0);
    run(solo, "log fsck council/node-1").success();
}

#[test]
fn a_backup_continues_only_with_everything_that_was_shown() {
    let solo = solo_with_backup();
    let data = solo.members()[0].dir.join("data");
    let size = solo.until_same_log(130);
    run(&solo, &format!("log export mirror --log {} --policy council/policy", solo.url(0))).success();
    lose_disk(&solo, 0);
    copy(&solo.dir().join("backup"), &data);

    assert_refused(&solo, "council rejoin council/node-1", "would prove that the log forked");
    assert_refused(&solo, &format!("{RESTORE} last.jurat"), "a new origin");
    assert_refused(&solo, "run council/node-1", "has not finished");
    let restored = run(&solo, &format!("{RESTORE} last.jurat second.jurat mirror")).success().json();
    assert_eq!(restored["restored_size"], size);
    assert_continues(&solo, "after-the-backup");

    // Tiles alone are a backup, too.
    fs::rename(data.join("log"), solo.dir().join("tiles")).unwrap();
    fs::remove_dir_all(&data).unwrap();
    assert_refused(&solo, "council rejoin council/node-1 --accept-risk", "no entries");
    run(&solo, &format!("{RESTORE} tiles mirror")).success();
    assert_continues(&solo, "after-the-tiles");

    start(&solo, 0);
    let tail = run(&solo, &format!("log tail --node {}", solo.url(0)));
    assert_eq!(tail.success().stdout.matches("node-1 rejoins after losing its data (disaster)").count(), 2);

    // Without the decisions, no other node could copy this log.
    let node = solo.url(0);
    for name in ["x", "y", "z"] {
        run(&solo, &format!("council join {name} --name {name} --council {node}")).success();
    }
    run(&solo, &format!("council replace heir --member node-1 --name heir --council {node}")).success();
    for requests in ["x/x.change y/y.change z/z.change", "heir/heir.change"] {
        run(&solo, &format!("council sign {requests} council/node-1")).success();
        assert_refused(&solo, &format!("council submit {requests} --node {node}"), "restored from tiles");
    }
}

#[test]
fn a_lost_index_is_rebuilt_from_tiles_and_journal() {
    let solo = solo_with_backup();
    solo.kill(0);
    fs::remove_file(solo.members()[0].dir.join("data/index.redb")).unwrap();
    run(&solo, "log fsck council/node-1 --repair").success();
    assert_continues(&solo, "later");
}

#[test]
fn a_solo_log_needs_the_volume_that_its_first_start_named() {
    let solo = Council::found_at(vec![Place::default()]);
    let volume = solo.dir().join("volume");
    solo.run_with(0, |command| {
        command.arg("--data").arg(&volume);
    });
    solo.until_connected();
    attest(&solo, 0, "first");
    solo.stop(0);

    fs::remove_dir_all(&volume).unwrap();
    for line in ["run council/node-1 --check", "run council/node-1 --check --data volume"] {
        let refused = run(&solo, line);
        assert!(refused.code == Some(3) && refused.stderr.contains("this is a solo log"), "{refused:?}");
    }
}
