//! Backups, the nodes that are restored from them, and their keys.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown, symlink},
    path::Path,
    process::{Command, Stdio},
};

use jurat_tests::{
    Council, Node, Place, Ports, assert_files_are_listed, command, finish, until_stored, until_true,
};
use rustix::process::{Pid, Signal, kill_process};

use super::{assert_refused, attest, copy, run, start, until_epoch};

fn names(dir: &Path) -> Vec<String> {
    let mut names: Vec<_> =
        fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

/// Replaces the directory of the first member by the backup `saved`.
fn restore(council: &Council) {
    fs::remove_dir_all(&council.members()[0].dir).unwrap();
    copy(&council.dir().join("saved"), &council.members()[0].dir);
}

#[test]
fn a_restored_member_waits_for_its_operator_and_proves_the_old_dates() {
    let council = Council::start();
    for file in ["first", "second", "third"] {
        attest(&council, 0, file);
        // A member that lags may skip the checkpoint that is to be copied from it.
        council.until_same_log(1);
    }
    let entry = run(&council, &format!("log entry 0 --log {} --json", council.url(0))).success().json();
    let receipt = format!("/api/v1/receipts/{}", entry["leaf_hash"].as_str().unwrap());
    let time = || council.http(0).get(&receipt).unwrap().json()["batch_time"].clone();
    let original = time();
    assert!(original.is_string());

    let other_log = run(&council, "vkey ana.key").success().stdout.clone();
    run(&council, &format!("witness trust council/node-1 {other_log}")).success();
    run(&council, "log withhold council/node-1 1 --reason order").success();
    run(&council, "backup council/node-1 saved").success();
    assert_refused(&council, "backup council/node-2 saved", "is there already");
    assert_refused(&council, "backup council/node-1 council/node-1/data/log/saved", "keeps or publishes");
    let saved = council.dir().join("saved");
    assert_eq!(
        names(&saved),
        [
            "admin-keys",
            "from-backup",
            "genesis.json",
            "node.key",
            "node.toml",
            "policy",
            "withheld",
            "witness"
        ]
    );
    assert_files_are_listed(&saved);
    assert_eq!(saved.metadata().unwrap().mode() & 0o077, 0);

    council.kill(0);
    restore(&council);
    for command in ["run council/node-1", "run council/node-1 --check", "backup council/node-1 again"] {
        assert_refused(&council, command, "restored from a backup");
    }
    let told = run(&council, "council rejoin council/node-1").success().stderr.clone();
    assert!(told.contains("entry 1 stays withheld: order"), "{told}");
    assert!(told.contains("later withholdings") && told.contains("has witnessed"), "{told}");
    run(&council, "log withhold council/node-1 2 --reason later").success();

    start(&council, 0);
    until_epoch(&council, 1);
    until_true("the original date", || time() == original);
    let withheld = council.http(0).get("/api/v1/redactions").unwrap();
    assert!(withheld.text().contains("order") && withheld.text().contains("later"));
    assert!(run(&council, "witness list council/node-1").success().stdout.contains("ana.example"));

    // The other operators learn of it.
    for command in ["status council/node-2", "doctor council/node-2"] {
        assert!(run(&council, command).stdout.contains("node-1 rejoined at"));
    }
    assert!(council.log(1).contains("a member has rejoined"));
    assert_eq!(council.metric(1, "jurat_member_rejoins{member=\"node-1\"}"), 1);

    // Data that has survived on another volume stays.
    council.stop(0);
    copy(&saved, &council.members()[0].dir);
    assert!(run(&council, "council rejoin council/node-1 --json").success().json()["set_aside"].is_null());
}

#[test]
fn a_solo_log_never_starts_without_its_data_and_continues_from_its_backup() {
    let solo = Council::found_at(vec![Place::default()]);
    let dir = &solo.members()[0].dir;
    copy(dir, &solo.dir().join("by-hand"));
    fs::remove_dir_all(solo.dir().join("by-hand/data")).unwrap();
    assert_refused(&solo, "run by-hand", "this is a solo log");
    assert_eq!(run(&solo, "doctor by-hand").code, Some(1));

    // The backup gathers files from wherever the configuration has them.
    fs::rename(dir.join("node.key"), solo.dir().join("elsewhere.key")).unwrap();
    let config = fs::read_to_string(dir.join("node.toml")).unwrap();
    fs::write(dir.join("node.toml"), config.replace("\"node.key\"", "'../../elsewhere.key'")).unwrap();
    start(&solo, 0);
    attest(&solo, 0, "first");
    assert_eq!(run(&solo, "backup council/node-1 saved --json").success().json()["log_size"], 1);
    assert_eq!(fs::read_to_string(solo.dir().join("saved/node.toml")).unwrap(), config);

    solo.kill(0);
    restore(&solo);
    assert_refused(&solo, "council rejoin council/node-1", "--accept-risk");
    assert_refused(&solo, "run council/node-1", "restored from a backup");
    run(&solo, "council rejoin council/node-1 --accept-risk").success();
    assert!(!dir.join("backup-log").exists());
    start(&solo, 0);
    attest(&solo, 0, "second");
    run(&solo, &format!("log entry 0 --log {} --checkpoint first.jurat", solo.url(0))).success();

    // A follower keeps the settings of its mirror.
    run(&solo, &format!("init reader --name lib --follow {} --policy council/policy", solo.url(0))).success();
    run(&solo, "backup reader restored").success();
    assert_refused(&solo, "run restored", "restored from a backup");
    assert!(run(&solo, "council rejoin restored").success().stderr.contains("later withholdings"));
    run(&solo, "run restored --check").success();
}

#[test]
fn a_restored_solo_log_keeps_its_dates_and_takes_a_successor() {
    let solo = Council::found_at(vec![Place::default()]);
    start(&solo, 0);
    for file in ["first", "second", "third"] {
        attest(&solo, 0, file);
    }
    let entry = run(&solo, &format!("log entry 0 --log {} --json", solo.url(0))).success().json();
    let route = format!("/api/v1/receipts/{}", entry["leaf_hash"].as_str().unwrap());
    let receipt = solo.http(0).get(&route).unwrap().json();
    assert_eq!(receipt["log_size"], 1);
    let saved = run(&solo, "backup council/node-1 saved");
    assert!(saved.success().stderr.is_empty() && saved.stdout.contains("with 3 entries"), "{saved:?}");

    copy(&solo.dir().join("saved"), &solo.dir().join("trial"));
    assert_refused(&solo, "council rejoin trial", "node-1 is running");
    solo.stop(0);
    run(&solo, "backup council/node-1 stopped").success();
    let batches = |backup: &str| fs::read(solo.dir().join(backup).join("backup-log/batches")).unwrap();
    assert_eq!(batches("stopped"), batches("saved"));

    restore(&solo);
    assert!(run(&solo, "doctor council/node-1").stdout.contains("doesn't start yet"));
    assert!(
        !run(&solo, "council rejoin council/node-1 --accept-risk").success().stderr.contains("the dates")
    );
    start(&solo, 0);
    assert_eq!(solo.http(0).get(&route).unwrap().json(), receipt);

    // A newcomer copies the log only together with its decisions.
    let ports = Ports::reserve();
    let places = format!("--http 127.0.0.1:{} --peer 127.0.0.1:{}", ports.base(), ports.base() + 1);
    run(&solo, &format!("council replace new --member node-1 --name new -c council/node-1 {places}"))
        .success();
    let _new = Node::start(&[], &solo.dir().join("new"), &solo.dir().join("new.log"), |_| {});
    until_true("the newcomer to run", || run(&solo, "status new").code == Some(0));
    run(&solo, "council sign new/new.change council/node-1").success();
    run(&solo, &format!("council submit new/new.change --node {}", solo.url(0))).success();
    until_true("the newcomer to keep the log", || run(&solo, "status new").stdout.contains("(solo)"));
}

#[test]
fn a_backup_is_checked_before_it_is_named_and_afterwards() {
    let solo = Council::found_at(vec![Place::default()]);
    let place = |name: &str| solo.dir().join(name);
    let (dir, key) = (&solo.members()[0].dir, place("council/node-1/node.key"));
    start(&solo, 0);
    attest(&solo, 0, "first");
    until_stored(&solo.members()[0].dir, 1);
    let assert_no_backup = |reason: &str| {
        assert_refused(&solo, "backup council/node-1 bad", reason);
        assert!(!names(solo.dir()).iter().any(|name| name == "bad" || name.starts_with(".jurat-")));
    };

    // The running node has its key in memory, so nothing else shows the damage.
    let sound = fs::read(&key).unwrap();
    run(&solo, "init other --name node-1").success();
    fs::write(&key, &sound[..40]).unwrap();
    assert_no_backup("couldn't restore");
    fs::copy(place("other/node.key"), &key).unwrap();
    assert_no_backup("is not the key of node-1");
    fs::write(&key, &sound).unwrap();
    fs::File::create(dir.join("withheld")).unwrap().set_len(1 << 32).unwrap();
    assert_no_backup("not an ordinary file");
    fs::remove_file(dir.join("withheld")).unwrap();
    let mut mkfifo = Command::new("mkfifo");
    mkfifo.arg(dir.join("council.json"));
    finish(mkfifo).success();
    assert_no_backup("not an ordinary file");
    fs::remove_file(dir.join("council.json")).unwrap();

    fs::write(place("phrase"), "a passphrase").unwrap();
    run(&solo, "backup council/node-1 sealed --new-passphrase-file phrase").success();
    let sealed = fs::read_to_string(place("sealed/node.key")).unwrap();
    assert!(sealed.starts_with("JURAT+SEALED+"));
    // A disk without permissions shows every file like this.
    fs::set_permissions(place("sealed/node.key"), fs::Permissions::from_mode(0o777)).unwrap();
    let examined = run(&solo, "doctor --strict sealed --passphrase-file phrase");
    assert!(examined.success().stdout.contains("this is a backup"), "{examined:?}");
    assert_refused(&solo, "doctor --strict sealed", "was not opened");

    fs::write(place("sealed/backup-log/batches"), "damaged\n").unwrap();
    assert!(run(&solo, "doctor sealed").stdout.contains("only 0 of 1 entries"));
    fs::write(place("sealed/node.key"), &sealed[..sealed.len() - 9]).unwrap();
    assert_eq!(run(&solo, "doctor sealed").code, Some(1));
    fs::write(place("sealed/node.key"), &sealed).unwrap();
    fs::write(place("sealed/backup-log/tile/entries/000.p/1"), "damaged").unwrap();
    assert_eq!(run(&solo, "doctor sealed").code, Some(1));
    fs::remove_dir_all(place("sealed/backup-log")).unwrap();
    assert_refused(&solo, "doctor --strict sealed", "entries is missing");

    // The data moves to a volume, and the old folder stays.
    solo.stop(0);
    copy(&dir.join("data"), &place("volume"));
    solo.run_with(0, |command| _ = command.env("JURAT_DATA", place("volume")));
    solo.until_answers(0);
    // A node with a read-only directory has no record there.
    fs::remove_file(dir.join("last-run")).unwrap();
    assert_no_backup("set JURAT_DATA");
    let mut backup = command();
    backup
        .current_dir(solo.dir())
        .args(["backup", "council/node-1", "moved"])
        .env("JURAT_DATA", place("volume"))
        .env("JURAT_HTTP_MINIMUM_INDEX", "1");
    assert_eq!(finish(backup).success().stderr, "");
    assert_eq!(fs::read_to_string(place("moved/node.env")).unwrap(), "JURAT_HTTP_MINIMUM_INDEX='1'\n");
    assert_refused(&solo, "council rejoin moved", "moved/node.env");

    fs::create_dir_all(place("moved/data")).unwrap();
    assert_refused(&solo, "doctor --strict moved", "doesn't start yet");
}

#[test]
fn a_key_is_sealed_and_its_passphrase_changed() {
    let solo = Council::found_at(vec![Place::default()]);
    start(&solo, 0);
    solo.stop(0);
    for name in ["one", "two"] {
        fs::write(solo.dir().join(name), name).unwrap();
    }
    assert_refused(&solo, "passphrase council/node-1", "--new-passphrase-file");
    run(&solo, "passphrase council/node-1 --new-passphrase-file one").success();
    assert_refused(&solo, "run council/node-1 --check", "passphrase");
    assert!(run(&solo, "doctor council/node-1").stdout.contains("give --passphrase-file"));

    symlink("council/node-1/node.key", solo.dir().join("link")).unwrap();
    assert_refused(&solo, "passphrase link --passphrase-file two --new-passphrase-file two", "passphrase");
    run(&solo, "passphrase link --passphrase-file one --new-passphrase-file two").success();
    run(&solo, "run council/node-1 --check --passphrase-file two").success();

    assert_refused(&solo, "passphrase link --passphrase-file two --new-passphrase-file link", "is a key");
    run(&solo, "passphrase link --passphrase-file two --remove").success();
    run(&solo, "run council/node-1 --check").success();
}

#[test]
fn root_leaves_files_that_the_service_can_open_and_gives_it_no_others() {
    fn assert_owned(path: &Path, user: u32) {
        assert_eq!(path.metadata().unwrap().uid(), user, "{}", path.display());
        fs::read_dir(path).into_iter().flatten().for_each(|entry| assert_owned(&entry.unwrap().path(), user));
    }
    // Only root can give files away. Anybody else plays both parts.
    let operator = rustix::process::geteuid().as_raw();
    let service = if operator == 0 { 65_534 } else { operator };

    let council = Council::found();
    let place = |name: &str| council.dir().join(name);
    fs::create_dir(place("jurat")).unwrap();
    chown(place("jurat"), Some(service), None).unwrap();
    fs::write(place("secret"), "secret").unwrap();
    for command in [
        "backup council/node-1 jurat/node",
        "council rejoin jurat/node",
        "log withhold jurat/node 0 --reason order",
        "log fsck jurat/node --repair",
        "passphrase jurat/node --new-passphrase-file secret",
    ] {
        run(&council, command).success();
    }
    for name in ["data", "node.key", "genesis.json", "withheld", "withheld.lock"] {
        assert_owned(&place("jurat/node").join(name), service);
    }

    fs::rename(place("jurat/node/data"), place("volume")).unwrap();
    symlink(place("volume"), place("jurat/node/data")).unwrap();
    run(&council, "council rejoin jurat/node --passphrase-file secret").success();
    assert_owned(&place("volume"), service);

    fs::hard_link(place("secret"), place("jurat/node/data/linked")).unwrap();
    symlink(place("council"), place("jurat/node/mirrors")).unwrap();
    let config = fs::read_to_string(place("jurat/node/node.toml")).unwrap();
    fs::write(place("jurat/node/node.toml"), config.replace("\"witness\"", "'../../council'")).unwrap();
    run(&council, "log fsck jurat/node --repair").success();
    for name in ["secret", "council", "council/policy"] {
        assert_eq!(place(name).metadata().unwrap().uid(), operator, "{name}");
    }
}

#[test]
fn a_signal_leaves_nothing_of_a_backup() {
    let solo = Council::found_at(vec![Place::default()]);
    solo.run(0);
    solo.until_answers(0);
    attest(&solo, 0, "first");
    // A backup of a log without stored entries asks the node nothing, and ends at once.
    until_stored(&solo.members()[0].dir, 1);
    let before = names(solo.dir());

    for signal in [Signal::INT, Signal::TERM, Signal::HUP, Signal::QUIT] {
        // The command can't finish while it waits for the node's entries.
        solo.pause(0);
        let mut backup = command();
        backup.current_dir(solo.dir()).args(["backup", "council/node-1", "saved"]).stderr(Stdio::null());
        let mut backup = backup.spawn().unwrap();
        until_true("the unfinished copy", || names(solo.dir()) != before);
        kill_process(Pid::from_child(&backup), signal).unwrap();
        solo.resume(0);

        assert_eq!(backup.wait().unwrap().code(), Some(3), "{signal:?}");
        assert_eq!(names(solo.dir()), before, "{signal:?}");
    }
}
