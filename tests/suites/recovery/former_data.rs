//! A solo log whose data is not what it last used, at a start or while it runs.

use std::{fs, os::unix::fs::symlink};

use jurat_tests::{Council, Place, until_true};

use super::{assert_refused, attest, copy, run, start};

/// Returns a stopped solo log of one entry, whose data has a copy in the folder `copy`.
fn solo_with_copied_data() -> Council {
    let solo = Council::found_at(vec![Place::default()]);
    start(&solo, 0);
    attest(&solo, 0, "first");
    solo.stop(0);
    copy(&solo.members()[0].dir.join("data"), &solo.dir().join("copy"));
    solo
}

#[test]
fn a_solo_log_moves_to_a_complete_copy_and_never_back() {
    let solo = solo_with_copied_data();
    solo.run_with(0, |node| _ = node.env("JURAT_DATA", solo.dir().join("copy")));
    solo.until_connected();
    attest(&solo, 0, "second");
    // Only the journal may have the second entry.
    solo.kill(0);
    for line in ["run council/node-1 --check", "run council/node-1"] {
        assert_refused(&solo, line, "copy, which has 2, so a start would fork the log");
    }

    // The settings stay the same if a link changes.
    let data = solo.members()[0].dir.join("data");
    fs::rename(&data, solo.dir().join("former")).unwrap();
    symlink(solo.dir().join("copy"), &data).unwrap();
    start(&solo, 0);
    solo.stop(0);
    fs::remove_file(&data).unwrap();
    symlink(solo.dir().join("former"), &data).unwrap();
    assert_refused(&solo, "run council/node-1", "would fork the log");
    assert_refused(&solo, "doctor --strict council/node-1", "would fork the log");
}

#[test]
fn a_solo_log_does_not_start_on_former_data_while_its_last_folder_is_away() {
    let solo = solo_with_copied_data();
    let (dir, volume, away) = (&solo.members()[0].dir, solo.dir().join("copy"), solo.dir().join("away"));
    solo.run_with(0, |node| _ = node.env("JURAT_DATA", &volume));
    solo.until_connected();
    attest(&solo, 0, "second");
    until_true("the record", || fs::read_to_string(dir.join("last-run")).unwrap().contains("size = 2 "));
    solo.kill(0);
    fs::rename(&volume, &away).unwrap();
    for line in ["run council/node-1 --check", "run council/node-1"] {
        assert_refused(&solo, line, "this node had 2 when it last ran, so a start would fork the log");
    }

    // A complete move needs no trace of the former place.
    fs::rename(dir.join("data"), solo.dir().join("former")).unwrap();
    fs::rename(&away, dir.join("data")).unwrap();
    start(&solo, 0);
    attest(&solo, 0, "third");
    solo.stop(0);

    // A volume may have been mounted over the former data. Only a restore gives the later entries up.
    fs::rename(dir.join("data"), &away).unwrap();
    fs::rename(solo.dir().join("former"), dir.join("data")).unwrap();
    assert_refused(&solo, "run council/node-1", "this node had 3 when it last ran");
    run(&solo, "council rejoin council/node-1 --accept-risk").success();
    run(&solo, "run council/node-1 --check").success();
}

#[test]
fn a_restore_of_a_former_folder_has_to_reach_the_last_one() {
    let solo = solo_with_copied_data();
    solo.run_with(0, |node| _ = node.env("JURAT_DATA", solo.dir().join("copy")));
    solo.until_connected();
    attest(&solo, 0, "second");
    solo.stop(0);
    fs::rename(solo.members()[0].dir.join("data"), solo.dir().join("former")).unwrap();
    let settings = solo.members()[0].dir.join("node.toml");
    let edited = fs::read_to_string(&settings).unwrap().replace("data = \"data\"", "data = \"../../former\"");
    fs::write(settings, edited).unwrap();

    let restore = "council rejoin council/node-1 --accept-risk";
    assert_refused(&solo, restore, "copy, which has 2");
    run(&solo, &format!("{restore} --reach copy/log")).success();
    start(&solo, 0);
    attest(&solo, 0, "third");
    run(&solo, &format!("log entry 0 --log {} --checkpoint second.jurat", solo.url(0))).success();
}

#[test]
fn a_node_stops_when_its_tiles_are_gone() {
    let solo = solo_with_copied_data();
    start(&solo, 0);
    attest(&solo, 0, "second");
    fs::rename(solo.members()[0].dir.join("data/log"), solo.dir().join("aside")).unwrap();
    assert_eq!(solo.wait_for_end(0).code(), Some(3));
    let reason = fs::read_to_string(solo.members()[0].dir.join("last-stop")).unwrap();
    assert!(reason.contains("data/log was deleted, moved or replaced"), "{reason}");
}

#[test]
fn a_node_stops_when_a_file_is_gone_and_continues_once_it_is_back() {
    let solo = solo_with_copied_data();
    let aside = solo.dir().join("aside");
    for (number, name) in ["data/lock", "data/index.redb", "data/journal", "data"].into_iter().enumerate() {
        start(&solo, 0);
        attest(&solo, 0, &format!("file-{number}"));
        let file = solo.members()[0].dir.join(name);
        fs::rename(&file, &aside).unwrap();
        assert_eq!(solo.wait_for_end(0).code(), Some(3), "{name}");
        let reason = fs::read_to_string(solo.members()[0].dir.join("last-stop")).unwrap();
        assert!(reason.contains(name) && reason.contains("deleted, moved or replaced"), "{reason}");
        fs::rename(&aside, &file).unwrap();
    }
    start(&solo, 0);
    attest(&solo, 0, "last");
    solo.stop(0);
    run(&solo, "log fsck council/node-1").success();
}

#[test]
fn a_solo_log_does_not_restart_on_the_older_data_that_has_replaced_its_own() {
    let solo = solo_with_copied_data();
    start(&solo, 0);
    attest(&solo, 0, "second");
    solo.stop(0);
    start(&solo, 0);
    solo.until_connected();
    let data = solo.members()[0].dir.join("data");
    solo.pause(0);
    fs::rename(&data, solo.dir().join("own")).unwrap();
    fs::rename(solo.dir().join("copy"), &data).unwrap();
    solo.resume(0);
    assert_eq!(solo.wait_for_end(0).code(), Some(3));
    assert_refused(&solo, "run council/node-1", "this node had 2 when its files were");

    run(&solo, "council rejoin council/node-1 --accept-risk --reach own/log").success();
    start(&solo, 0);
    attest(&solo, 0, "third");
    run(&solo, &format!("log entry 0 --log {} --checkpoint second.jurat", solo.url(0))).success();
}
