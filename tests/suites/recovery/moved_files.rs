//! Commands find a node's files where flags and variables have put them.

use std::fs;

use jurat_tests::{Council, Place, assert_files_are_listed, command, finish, unlisted_files};

use super::{assert_refused, attest, copy, run, start};

#[test]
fn commands_follow_the_flags_of_a_node_but_a_copy_of_its_directory_does_not() {
    let solo = Council::found_at(vec![Place::default()]);
    let dir = &solo.members()[0].dir;
    let volume = solo.dir().join("volume");
    fs::create_dir(&volume).unwrap();
    fs::rename(dir.join("node.key"), volume.join("key")).unwrap();
    fs::rename(dir.join("genesis.json"), volume.join("genesis")).unwrap();
    run(&solo, "log withhold council/node-1 7 --reason early").success();
    solo.run_with(0, |node| {
        node.current_dir(&volume);
        node.args(["key", "genesis", "data", "witness", "mirrors"].map(|name| format!("--{name}={name}")));
    });
    solo.until_connected();
    assert!(solo.log(0).contains("withholds entry 7, but this node reads"));
    attest(&solo, 0, "first");

    // This shell's variables may be those of another node.
    let withhold = |how: &str| {
        let mut withhold = command();
        withhold.current_dir(solo.dir()).env("JURAT_WITNESS", "witness");
        withhold.args(["log", "withhold", "council/node-1", "0", how]);
        finish(withhold).success();
    };
    withhold("--reason=order");
    assert_eq!(solo.http(0).get("/records?start=0&count=1").unwrap().status, 451);

    let other_log = run(&solo, "vkey ana.key").success().stdout.clone();
    for line in [
        &format!("witness trust council/node-1 {other_log}"),
        "witness keys council/node-1",
        "dm inbox council/node-1",
        "council show council/node-1",
        "federation add-attestors ana.key --key council/node-1 --key ana.key",
        "log entry 0 --log council/node-1",
        "doctor council/node-1",
        "backup council/node-1 saved",
    ] {
        run(&solo, line).success();
    }
    assert!(volume.join("witness").exists() && !dir.join("witness").exists());
    assert_eq!(fs::read_to_string(solo.dir().join("saved/withheld")).unwrap(), "0 order\n");
    assert!(!solo.dir().join("saved/last-run").exists());

    let mut status = command();
    status.arg("status").arg(dir).env("JURAT_LOG_FORMAT", "wrong");
    finish(status).success();

    // The directory still stands for a key that can't be opened.
    run(&solo, "keygen --name spare.example -o spare.key").success();
    run(&solo, "federation add-keys spare.key --threshold 1 --key council/node-1 --key spare.key").success();
    fs::rename(volume.join("key"), volume.join("lost")).unwrap();
    run(&solo, "federation retire-key council/node-1 --as fed:node-1 --key spare.key --node council/node-1")
        .success();
    fs::rename(volume.join("lost"), volume.join("key")).unwrap();

    copy(dir, &solo.dir().join("copy"));
    fs::copy(volume.join("genesis"), solo.dir().join("copy/genesis.json")).unwrap();
    assert_refused(&solo, "log withhold copy 0 --undo", "the node runs, but not with the data in copy");

    // Once the node has stopped, variables and edits say where it will look next.
    solo.stop(0);
    run(&solo, "log fsck council/node-1").success();
    withhold("--reason=next");
    assert_eq!(fs::read_to_string(solo.dir().join("withheld")).unwrap(), "0 next\n");
    let settings = fs::read_to_string(dir.join("node.toml")).unwrap();
    fs::write(dir.join("node.toml"), settings.replace("\"witness\"", "\"../witness\"")).unwrap();
    assert_refused(&solo, "log withhold council/node-1 0 --undo", "is not withheld");

    fs::rename(&volume, solo.dir().join("elsewhere")).unwrap();
    assert!(run(&solo, "mirror list council/node-1").stderr.contains("if its files have moved"));

    fs::write(dir.join("last-run"), "damaged").unwrap();
    assert_refused(&solo, "log withhold council/node-1 0 --undo", "last-run");
}

#[test]
fn a_node_that_cannot_keep_the_record_in_its_directory_keeps_it_in_its_data() {
    let solo = Council::found_at(vec![Place::default()]);
    let dir = &solo.members()[0].dir;
    // Unlike missing permissions, a folder in the record's place stops root too.
    fs::create_dir(dir.join("last-run")).unwrap();
    solo.run_with(0, |node| _ = node.env("JURAT_WITNESS", solo.dir().join("witness")));
    solo.until_connected();
    attest(&solo, 0, "first");
    run(&solo, "log withhold council/node-1 0 --reason order").success();
    assert_eq!(solo.http(0).get("/records?start=0&count=1").unwrap().status, 451);

    solo.stop(0);
    run(&solo, "log withhold council/node-1 0 --undo").success();
    assert_files_are_listed(dir);

    fs::remove_dir(dir.join("last-run")).unwrap();
    start(&solo, 0);
    assert!(!dir.join("data/last-run").exists());
}

#[test]
fn a_node_writes_only_the_files_in_its_table() {
    let solo = Council::found_at(vec![Place::default()]);
    let dir = &solo.members()[0].dir;
    start(&solo, 0);
    attest(&solo, 0, "first");
    run(&solo, "log withhold council/node-1 0 --reason order").success();
    run(&solo, "backup council/node-1 saved").success();
    solo.stop(0);
    assert_files_are_listed(dir);
    assert_files_are_listed(&solo.dir().join("saved"));

    let strays = ["stray", "data/stray"].map(|name| dir.join(name));
    for stray in &strays {
        fs::write(stray, "").unwrap();
    }
    assert_eq!(unlisted_files(dir), strays);
}
