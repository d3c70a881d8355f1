//! Nodes that are behind their copies, and restores from incomplete sources.

#[cfg(target_os = "linux")]
mod clock;
mod damage;
mod reports;

use std::fs;

use jurat_crypto::Digest;
use jurat_tests::{Attestor, until_true};

use self::damage::DAMAGES;
use super::{
    operations::{hand_over, prepare_successor},
    play,
    world::{COPY, Disk, World, submit},
};

#[test]
fn an_asynchronous_node_stops_whenever_it_finds_its_copy_ahead() {
    let mut world = World::new();
    world.reconfigure("synchronous = true", "");
    play(&mut world, &["withhold", "take a snapshot", "write", "withdraw"]);
    world.stop();
    world.replace("HOME", "snapshot");
    assert!(!world.launch("HOME").wait().success());

    // Without its copy the node can't know, and forks. Only its own data has the withheld entry.
    world.set_disk(Disk::Unmounted);
    world.start();
    assert_eq!(submit(world.http(), "forked", true).unwrap().status, 200);
    until_true("the node to rest", || {
        let status = world.status();
        status["publishing"]["log_size"] == status["log_size"]
    });
    world.set_disk(Disk::Sound);
    let _ = submit(world.http(), "noticed", true);
    assert!(!world.node.take().unwrap().wait().success());

    let restored = world.run("council rejoin HOME --accept-risk");
    assert!(restored.success().stderr.contains("after it fell behind its copy"), "{restored:?}");
    world.start();
    world.check();

    // The abandoned branch does not hinder the next restore.
    world.stop();
    world.run("council rejoin HOME --accept-risk").success();
}

#[test]
fn only_the_logs_own_signature_in_the_copy_stops_a_node() {
    let mut world = World::new();
    let checkpoint = world.path(COPY).join("checkpoint");
    let first = fs::read_to_string(&checkpoint).unwrap();
    world.stop();
    fs::write(&checkpoint, first.replacen('\n', "\n9", 1)).unwrap();
    world.node = Some(world.launch("HOME"));
    until_true("a second attempt", || world.status()["publishing"]["failures"].as_u64() > Some(1));
    fs::remove_file(&checkpoint).unwrap();
    world.settle();

    // The node died between the decisions and the checkpoint.
    play(&mut world, &["withdraw"]);
    world.kill();
    fs::write(&checkpoint, first).unwrap();
    world.replace("HOME", "snapshot");
    world.start();
    world.check();
}

/// Returns a running log that has issued a receipt, and in the folder `stray` the copy of a clone that has two other entries
/// in its place. The folder `earlier` has the copy from before both.
fn overtake_a_clone() -> (World, String) {
    let mut world = World::new();
    world.stop();
    world.replace("snapshot", "HOME");
    world.replace("earlier", COPY);

    world.start();
    assert_eq!(submit(world.http(), "stray", true).unwrap().status, 200);
    let receipt =
        submit(world.http(), "astray", true).unwrap().json()["receipt"].as_str().unwrap().to_owned();
    world.stop();
    world.replace("stray", COPY);
    world.replace("HOME", "snapshot");
    world.replace(COPY, "earlier");
    world.start();
    world.attest();
    (world, receipt)
}

/// Takes the copy to the state of a folder, with the clone's decisions and without its checkpoint.
fn land_stray_commit(world: &World, folder: &str) {
    world.replace(COPY, folder);
    for (folder, file) in [("earlier", "checkpoint"), ("stray", "decisions/0")] {
        fs::copy(world.path(folder).join(file), world.path(COPY).join(file)).unwrap();
    }
}

fn assert_rejoin_advises_a_new_copy(world: &World) {
    let refused = world.run("council rejoin HOME --accept-risk");
    assert!(refused.code != Some(0) && refused.stderr.contains("start a new copy"), "{refused:?}");
}

#[test]
fn a_clones_stray_commit_costs_no_receipt() {
    // The node may lose its last checkpoint by this, and then can't know that it has issued a receipt.
    let (mut world, _) = overtake_a_clone();
    world.kill();
    for folder in ["earlier", "stray"] {
        land_stray_commit(&world, folder);
        assert_rejoin_advises_a_new_copy(&world);
    }
    let checked = world.run("log fsck HOME");
    assert!(checked.code == Some(1) || checked.stderr.contains("its end was not compared"), "{checked:?}");
    fs::remove_file(world.path(COPY).join("checkpoint")).unwrap();
    assert_rejoin_advises_a_new_copy(&world);

    fs::rename(world.path(COPY), world.path("aside")).unwrap();
    fs::write(world.path("HOME/new-copy"), "").unwrap();
    world.start();
    world.attest();
    world.check();
    world.stop();
    world.check();

    // After a clean stop, it knows.
    land_stray_commit(&world, "stray");
    assert!(world.run("log fsck HOME").stdout.contains("create the file new-copy"));
    assert!(!world.launch("HOME").wait().success());
    assert!(fs::read_to_string(world.path("HOME/last-stop")).unwrap().contains("create the file new-copy"));

    // Neither a backup nor an asynchronous node takes the decisions for receipts.
    world.run("backup HOME forked").success();
    let settings = fs::read_to_string(world.path("HOME/node.toml")).unwrap();
    fs::write(world.path("HOME/node.toml"), settings.replace("synchronous = true", "synchronous = false"))
        .unwrap();
    assert_rejoin_advises_a_new_copy(&world);
    world.replace("HOME", "forked");
    assert_rejoin_advises_a_new_copy(&world);
}

#[test]
fn a_snapshot_that_has_repeated_an_entry_follows_its_longer_copy() {
    let mut world = World::new();
    world.reconfigure("synchronous = true", "synchronous = false");
    world.stop();
    world.replace("snapshot", "HOME");
    world.start();
    assert_eq!(submit(world.http(), "repeated", true).unwrap().status, 200);
    play(&mut world, &["withdraw"]);
    world.stop();

    world.replace("HOME", "snapshot");
    world.set_disk(Disk::Unmounted);
    world.start();
    assert_eq!(submit(world.http(), "repeated", true).unwrap().status, 200);
    world.stop();
    world.set_disk(Disk::Sound);
    world.restore();
    world.check();
}

#[test]
fn a_clone_that_has_logged_the_same_entry_supplies_no_date() {
    let mut world = World::new();
    world.stop();
    world.replace("snapshot", "HOME");
    world.replace("earlier", COPY);
    let envelope = Attestor::named("bo").attest("shared").to_envelope();
    let stamp = |world: &World| {
        let path = "/api/v1/attestations?wait=receipt";
        let response = world.http().post(path, "application/json", envelope.as_bytes()).unwrap().json();
        let mut lines = response["receipt"].as_str().unwrap().lines();
        lines.find(|line| line.starts_with("jurat.batch ")).unwrap().to_owned()
    };
    let [_, long, last] = ["first", "long", "last"].map(|name| {
        world.replace("HOME", "snapshot");
        world.replace(COPY, "earlier");
        world.start();
        let stamp = stamp(&world);
        if name == "long" {
            world.stop();
            world.run("backup HOME early-backup").success();
            world.start();
            world.attest();
        }
        world.stop();
        world.run(&format!("backup HOME {name}-backup")).success();
        world.replace(&format!("{name}-copy"), COPY);
        stamp
    });

    for (backup, copy, reach, expected) in [
        ("first-backup", "long-copy", "", &long),
        ("last-backup", "long-copy", "", &long),
        ("first-backup", "last-copy", "", &last),
        ("backup", "long-copy", "--reach last-copy", &long),
        ("backup", "last-copy", "--reach first-copy", &last),
    ] {
        world.replace("HOME", backup);
        world.replace(COPY, copy);
        let restored = world.run(&format!("council rejoin HOME --accept-risk {reach}"));
        assert!(!restored.success().stderr.contains("lost: the"), "{restored:?}");
        world.start();
        assert!(!world.log().contains("behind its published copy"), "{backup} {copy} {reach}");
        assert_eq!(stamp(&world), *expected, "{backup} {copy} {reach}");
        world.stop();
    }

    // No copy has the last batch, and a clone's copy doesn't overrule the backup.
    world.replace("HOME", "early-backup");
    world.replace(COPY, "long-copy");
    fs::remove_file(world.path(COPY).join("decisions/0")).unwrap();
    world.run("council rejoin HOME --accept-risk --reach first-copy").success();
    world.start();
    assert_eq!(stamp(&world), long);
}

#[test]
fn a_later_receipt_makes_a_restore_follow_the_copy_although_its_checkpoint_is_behind() {
    let (mut world, receipt) = overtake_a_clone();
    world.stop();
    land_stray_commit(&world, "stray");
    assert_rejoin_advises_a_new_copy(&world);

    fs::write(world.path("astray.jurat"), receipt).unwrap();
    let restored = world.run("council rejoin HOME --accept-risk --reach astray.jurat");
    assert!(restored.success().stderr.contains("proves that the log forked"), "{restored:?}");
    world.start();
    let index = |file| submit(world.http(), file, true).unwrap().json()["index"].as_u64().unwrap();
    assert!(index("astray") + 1 < index("later"));
}

#[test]
fn a_restore_takes_each_file_from_any_source_and_sums_up_in_three_lines() {
    let mut world = World::new();
    let bo = Attestor::named("bo");
    let lines: String = (0..256).map(|n| bo.attest(&n.to_string()).to_envelope() + "\n").collect();
    world.http().post("/api/v1/attestations?wait=receipt", "application/x-ndjson", lines.as_bytes()).unwrap();
    play(&mut world, &["back up", "withdraw"]);
    world.kill();

    // No source can be read alone.
    world.replace("HOME", "backup");
    world.replace("mirror", COPY);
    for folder in ["HOME/backup-log/tile/1", "disk/copy/tile/0", "mirror/tile/1", "mirror/tile/entries"] {
        fs::remove_dir_all(world.path(folder)).unwrap();
    }
    fs::remove_file(world.path("disk/copy/tile/entries/000")).unwrap();
    fs::write(world.path("mirror/tile/0/000"), [0; 8192]).unwrap();

    let restored = world.run("council rejoin HOME --accept-risk --reach mirror");
    let (summary, _steps) = restored.success().stdout.split_once("left to do:").unwrap();
    assert_eq!(restored.stderr.lines().chain(summary.lines()).count(), 3, "{restored:?}");
    assert!(restored.stderr.contains("the copy lacks files"), "{restored:?}");
    world.start();
    world.check();
}

#[test]
fn a_snapshot_with_a_waiting_change_does_not_hand_over_a_fork() {
    let mut world = World::new();
    let next = prepare_successor(&world);
    world.run(&format!("council submit {next}/paper.change --node NODE --timeout 0"));
    world.stop();
    world.replace("snapshot", "HOME");
    world.start();
    play(&mut world, &["write", "unmount the copy", "roll back"]);
    let _successor = world.launch(&next);
    until_true("the change to be ordered", || world.status()["epoch"] == 1);
    play(&mut world, &["repair the copy", "write"]);
    assert_eq!(world.run(&format!("status {next} --json")).json()["role"], "newcomer");
}

#[test]
fn a_rollback_does_not_release_a_withheld_entry_but_the_operator_does() {
    let mut world = World::new();
    let (file, index) = world.attest();
    world.stop();
    world.replace("snapshot", "HOME");
    world.run(&format!("log withhold HOME {index} --reason order")).success();
    world.promises.withheld.insert(index, file);
    world.start();
    world.stop();
    world.replace("HOME", "snapshot");
    world.start();
    world.check();

    world.stop();
    world.run(&format!("log withhold HOME {index} --undo")).success();
    world.start();
    assert_eq!(world.http().get(&format!("/records?start={index}&count=1")).unwrap().status, 200);
}

#[test]
fn a_key_change_that_only_the_decisions_show_is_restored_with_the_new_key() {
    let mut world = World::new();
    play(&mut world, &["withdraw"]);
    let next = prepare_successor(&world);
    let successor = world.launch(&next);
    until_true("the successor", || world.run(&format!("status {next}")).stdout.contains("newcomer"));
    world.run(&format!("backup {next} next-backup")).success();
    drop(successor);
    world.run(&format!("council submit {next}/paper.change --node NODE --timeout 0"));
    world.replace("earlier", COPY);
    let successor = world.launch(&next);
    until_true("the change", || world.run("council show NODE --json").json()["epoch"] == 1);
    drop(successor);
    world.kill();

    // The disk with both nodes was lost before these files were written.
    for name in ["checkpoint", "api/v1/council"] {
        fs::copy(world.path("earlier").join(name), world.path(COPY).join(name)).unwrap();
    }
    world.replace("HOME", "backup");
    let refused = world.run("council rejoin HOME --accept-risk");
    assert!(refused.code == Some(1) && refused.stderr.contains("the log's current key"), "{refused:?}");

    world.generation += 1;
    world.backed_up = world.generation;
    world.replace("HOME", "next-backup");
    world.restore();
    play(&mut world, &["grow"]);
}

#[test]
fn a_rehearsal_reports_a_copy_whose_later_history_contradicts_the_backup() {
    let change_key = |world: &mut World| {
        let next = prepare_successor(world);
        let successor = world.launch(&next);
        world.run(&format!("council submit {next}/paper.change --node NODE")).success();
        hand_over(world, successor);
    };
    let mut world = World::new();
    world.stop();
    world.replace("snapshot", "HOME");
    world.replace("earlier", COPY);
    world.start();
    change_key(&mut world);
    world.run("backup HOME forked").success();
    world.stop();

    // The machine goes back with its copy, and takes two other keys.
    fs::remove_dir_all(world.path("HOME")).unwrap();
    world.generation = 0;
    world.replace("HOME", "snapshot");
    world.replace(COPY, "earlier");
    world.start();
    change_key(&mut world);
    change_key(&mut world);
    world.stop();

    let rehearsed = world.run("doctor forked");
    let found = "not every entry would return: the published copy's history contradicts";
    assert!(rehearsed.code != Some(0) && rehearsed.stdout.contains(found), "{rehearsed:?}");
}

#[test]
fn a_node_whose_copy_has_moved_asks_for_a_backup_and_an_old_one_promises_nothing() {
    let mut world = World::new();
    let asks = |world: &World| world.status()["problems"].to_string().contains("may have moved");
    let size = world.attest().1 + 1;
    world.reconfigure("needs_backup = true", "");
    assert!(!asks(&world));

    // A copy that is moved with its files needs no permission.
    world.stop();
    world.replace("disk/moved", COPY);
    let settings = fs::read_to_string(world.path("HOME/node.toml")).unwrap();
    fs::write(world.path("HOME/node.toml"), settings.replace(COPY, "disk/moved")).unwrap();
    world.start();
    world.attest();
    assert!(asks(&world));
    world.stop();
    assert!(world.run("doctor HOME").stdout.contains("may have moved"));

    world.replace("drill", "backup");
    let said = world.run("council rejoin drill").stderr;
    assert!(said.contains(&format!("which has {size} entries and was last written at 2")), "{said}");
    assert!(
        said.contains("lost: any entry that was acknowledged after") && !said.contains("lost: no"),
        "{said}"
    );
    assert!(world.run("doctor backup").stdout.contains("That copy was last written at 2"));

    world.start();
    assert!(asks(&world), "a restart ends the request");
    play(&mut world, &["back up"]);
    assert!(!asks(&world));
    world.run("doctor HOME --strict").success();
}

#[test]
fn a_later_backup_in_reach_supplies_its_entries_and_its_withholdings() {
    let mut world = World::new();
    play(&mut world, &["withhold"]);
    let (file, index) = world.attest();
    world.stop();
    // This withholding never reaches the copy.
    world.run(&format!("log withhold HOME {index} --reason order")).success();
    world.promises.withheld.insert(index, file);
    world.run("backup HOME later").success();

    world.replace("HOME", "backup");
    assert!(world.run("council rejoin HOME --accept-risk").stderr.contains("is withheld: name a backup"));
    DAMAGES[1](&world.path("later/backup-log/checkpoint"));
    let restored = world.run("council rejoin HOME --accept-risk --reach later");
    assert!(restored.success().stderr.contains("the checkpoint is missing or damaged"), "{restored:?}");
    world.start();
    world.check();
}

#[test]
fn another_backup_in_reach_brings_back_no_withholding_that_has_ended() {
    let mut world = World::new();
    let [released, erased] = [(); 2].map(|()| world.attest().1);
    for index in [released, erased] {
        world.run(&format!("log withhold HOME {index} --reason order")).success();
    }
    world.run("backup HOME middle").success();
    world.run(&format!("log withhold HOME {released} --undo")).success();
    world
        .run(&format!("proposal create --erase {erased} --description order --key HOME --node NODE"))
        .success();
    until_true("the erasure", || {
        let list = fs::read_to_string(world.path(COPY).join("api/v1/redactions")).unwrap_or_default();
        list.contains("\"decision\":") && !list.contains("\"decision\":null")
    });
    world.attest();
    world.run("backup HOME later").success();
    world.stop();

    // Nothing tells a restore from the oldest backup that the first withholding has ended.
    for (backup, withheld) in [("later", vec![]), ("backup", vec![released])] {
        world.replace("HOME", backup);
        let said = world.run("council rejoin HOME --reach middle").stderr;
        let stays = |index: &u64| said.contains(&format!("entry {index} stays withheld"));
        assert!(said.contains("found:"), "{said}");
        assert_eq!([released, erased].into_iter().filter(stays).collect::<Vec<_>>(), withheld, "{said}");
    }
}

#[test]
fn a_losing_clone_stays_stopped_when_the_copy_goes_back_but_a_snapshot_does_not() {
    // The winner's branch is as long as the loser's, or longer.
    for count in [1, 3] {
        let mut world = World::new();
        world.stop();
        world.replace("snapshot", "HOME");
        world.replace("earlier", COPY);
        world.start();
        world.attest();
        world.stop();
        world.replace("loser", "HOME");
        world.replace("HOME", "snapshot");
        world.replace(COPY, "earlier");
        world.start();
        (0..count).for_each(|_| drop(world.attest()));
        world.stop();

        // A request for a new copy that was left over is no choice of a branch.
        fs::write(world.path("loser/new-copy"), "").unwrap();
        let code = world.run("run loser").code;
        assert_eq!((code, world.run("run snapshot").code), (Some(3), Some(3)));
        world.replace("later", COPY);
        world.replace(COPY, "earlier");
        for line in ["run loser --check", "run loser"] {
            let refused = world.run(line);
            assert!(refused.code == code && refused.stderr.contains("has forked from"), "{refused:?}");
        }
        let said = world.run("council rejoin loser").stderr;
        assert!(said.contains("lost: any entries of a clone") && said.contains("stopped at 2"), "{said}");
        world.replace("HOME", "snapshot");
        world.start();
        world.stop();

        world.replace("HOME", "loser");
        if count == 1 {
            fs::remove_dir_all(world.path(COPY)).unwrap();
            fs::write(world.path("HOME/new-copy"), "").unwrap();
        } else {
            world.replace(COPY, "later");
            world.run("council rejoin HOME --accept-risk").success();
        }
        world.start();
        world.attest();
        world.stop();
        world.run("run HOME --check").success();
    }
}

#[test]
fn an_evicted_node_stays_stopped_until_it_is_restored() {
    let mut world = World::new();
    world.stop();
    world.replace("snapshot", "HOME");
    world.replace("earlier", COPY);
    let envelope = Attestor::named("bo").attest("contested").to_envelope();
    let post = |world: &World| {
        world.http().post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes())
    };

    // A trial shows which bundle the node writes for this entry. A clone that found it in its way would void it.
    world.start();
    let size = post(&world).unwrap().json()["index"].as_u64().unwrap() + 1;
    world.stop();
    let name = format!("tile/entries/000.p/{size}");
    let bundle = fs::read(world.path(COPY).join(&name)).unwrap();
    let void = format!("void {size} {}\n", Digest::of(&[name.as_bytes(), b"\n", &bundle].concat()));
    world.replace("HOME", "snapshot");
    world.replace(COPY, "earlier");
    let decisions = world.path(COPY).join("decisions/0");
    fs::write(&decisions, fs::read_to_string(&decisions).unwrap() + &void).unwrap();

    world.start();
    assert!(!post(&world).is_ok_and(|answer| answer.status == 200));
    assert_eq!(world.node.take().unwrap().wait().code(), Some(3));

    // The copy has gone back, so nothing in it would stop the node.
    world.replace("voided", COPY);
    world.replace(COPY, "earlier");
    let refused = world.run("run HOME");
    assert!(refused.code == Some(3) && refused.stderr.contains("has taken over"), "{refused:?}");
    assert!(refused.stderr.contains("doesn't start until"), "{refused:?}");

    // The refusal names a rejoin, and the reason for the stop names a backup. Both must work.
    world.replace("evicted", "HOME");
    for dir in ["backup", "evicted"] {
        world.replace("HOME", dir);
        world.replace(COPY, "voided");
        world.restore();
        assert_eq!(post(&world).unwrap().status, 200, "{dir}");
        world.stop();
    }
}
