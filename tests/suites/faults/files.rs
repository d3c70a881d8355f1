//! Files that are missing, damaged or somebody else's, and places that are taken: the node refuses
//! with exit code 3 and one line that says what, why and what to do, and changes nothing.

use std::{
    collections::BTreeMap,
    fs,
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_council::Genesis;
use jurat_crypto::Digest;
use jurat_log::{STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_store::{DataDir, Journal, StdFs};
use jurat_tests::{Attestor, Council, Finished, jurat, jurat_in, leaf_hash, path, until_true};

/// Where the damage is done.
const COPY: &str = "copy";

#[test]
fn configurations_and_keys_that_do_not_fit_are_refused() {
    let council = Council::found();
    let other_key = fs::read(council.members()[1].dir.join("node.key")).unwrap();
    let foreign = fs::read(Council::found().members()[0].dir.join("genesis.json")).unwrap();
    let refused = |damage: &dyn Fn(&Path), told: &[&str]| assert_refused(&council, damage, told);

    refused(&|dir| remove(dir, "node.toml"), &["node.toml", "'jurat council new'"]);
    refused(&|dir| write(dir, "node.toml", b"= what\n"), &["node.toml, line 1", "'jurat run --help'"]);
    refused(&|dir| write(dir, "node.toml", b"\x01\xff\0\x02"), &["can't read", "node.toml"]);
    refused(&|dir| append(dir, "node.toml", "colour = 1\n"), &["node.toml, line ", "`colour`"]);
    refused(
        &|dir| remove(dir, "genesis.json"),
        &["genesis.json", "'jurat council accept'", "another member's copy"],
    );
    refused(
        &|dir| write(dir, "genesis.json", b"{"),
        &["genesis.json is not a genesis", "from another member"],
    );
    refused(&|dir| write(dir, "genesis.json", &foreign), &["genesis.json", "must belong together"]);
    refused(&|dir| remove(dir, "node.key"), &["can't read key file", "node.key", "--key"]);
    refused(&|dir| write(dir, "node.key", b"what\n"), &["node.key", "not a key file"]);
    refused(&|dir| write(dir, "node.key", &other_key), &["node-1", "genesis.json", "must belong together"]);
    let open = |dir: &Path| {
        fs::set_permissions(dir.join("node.key"), fs::Permissions::from_mode(0o644)).unwrap();
    };
    refused(&open, &["can be read by others (mode 644)", "chmod 600"]);
}

#[test]
fn the_journal_of_another_member_or_network_is_refused() {
    let councils = [Council::start(), Council::start()];
    for council in &councils {
        (0..4).for_each(|member| council.kill(member));
    }
    let own = &councils[0].members()[0].dir;
    for other in [&councils[0].members()[1].dir, &councils[1].members()[0].dir] {
        let swap = |dir: &Path| {
            fs::remove_dir_all(dir.join("data/journal")).unwrap();
            copy_dir(&other.join("data/journal"), &dir.join("data/journal"));
            fs::copy(other.join("data/synced"), dir.join("data/synced")).unwrap();
        };
        let copy = councils[0].dir().join("swapped");
        copy_dir(own, &copy);
        swap(&copy);
        let foreign = files(&copy.join("data/journal"));
        let told = ["belongs to another node or network", "jurat council rejoin"];
        assert_says(&jurat(["run", path(&copy), "--check"]), &told);
        assert_says(&jurat(["run", path(&copy)]), &told);
        assert!(jurat(["doctor", path(&copy)]).stdout.contains(told[0]));
        assert_same(&foreign, &files(&copy.join("data/journal")));
        // The advice works, although the mark is still the other node's.
        fs::remove_file(journal(&copy)).unwrap();
        fs::copy(journal(own), copy.join("data/journal").join(journal(own).file_name().unwrap())).unwrap();
        let checked = jurat(["run", path(&copy), "--check"]);
        assert!(checked.success().stderr.contains("data/synced is damaged"), "{checked:?}");
        fs::remove_dir_all(copy).unwrap();
    }
}

/// The segments of format 1 need not name their owner.
#[test]
fn a_journal_without_an_owner_is_recognised_by_its_signatures() {
    let (council, ana) = (Council::start(), Attestor::named("lab.example/ana"));
    for file in 0..40 {
        let envelope = ana.attest(&format!("file {file}")).to_envelope();
        let answer = council.http(1).post(
            "/api/v1/attestations?wait=receipt",
            "application/json",
            envelope.as_bytes(),
        );
        assert_eq!(answer.unwrap().status, 200);
    }
    (0..4).for_each(|member| council.kill(member));
    let [own, other] = [0, 1].map(|member| council.members()[member].dir.clone());
    let genesis: Genesis = serde_json::from_slice(&fs::read(own.join("genesis.json")).unwrap()).unwrap();
    let open = |dir: &Path| {
        Journal::open(&DataDir::open(Arc::new(StdFs), &dir.join("data"), genesis.network()).unwrap()).unwrap()
    };
    fs::remove_dir_all(own.join("data/journal")).unwrap();
    remove(&own, "data/synced");
    open(&own).journal.rotate(open(&other).records.iter().map(Vec::as_slice)).unwrap();
    let foreign = files(&own.join("data/journal"));
    for refused in [jurat(["run", path(&own), "--check"]), jurat(["run", path(&own)])] {
        assert!(
            refused.code == Some(3) && refused.stderr.contains("the journal is that of node-2"),
            "{refused:?}"
        );
    }
    // A rewritten journal would win against the node's own, once that is put back.
    assert_same(&foreign, &files(&own.join("data/journal")));
}

#[test]
fn data_that_is_missing_or_damaged_is_refused() {
    let council = Council::start();
    let ana = Attestor::named("lab.example/ana");
    for file in 0..5 {
        let envelope = ana.attest(&format!("file {file}")).to_envelope();
        let answer = council.http(0).post(
            "/api/v1/attestations?wait=receipt",
            "application/json",
            envelope.as_bytes(),
        );
        assert_eq!(answer.unwrap().status, 200);
    }
    assert_eq!(council.until_same_log(5), 5);
    for member in 0..4 {
        assert_eq!(council.stop(member).code(), Some(0));
    }
    let refused = |damage: &dyn Fn(&Path), told: &[&str]| assert_data_refused(&council, damage, told);

    // The journal, with the node's promises to the others.
    refused(
        &|dir| flip(&journal(dir), 4096 + 100),
        &["journal segment", "is damaged at byte 4096", "docs/recovery.md"],
    );
    refused(&|dir| flip(&journal(dir), 10), &["journal segment", "is damaged at byte 0", "docs/recovery.md"]);
    refused(
        &|dir| fs::remove_file(journal(dir)).unwrap(),
        &["the journal", "is missing", "docs/recovery.md"],
    );
    refused(&|dir| fs::remove_dir_all(dir.join("data/journal")).unwrap(), &["the journal", "is missing"]);
    refused(
        &|dir| {
            // The first block has the segment's number and nothing that was promised.
            fs::File::options().write(true).open(journal(dir)).unwrap().set_len(4096).unwrap();
        },
        &["journal segment", "jurat council rejoin", "docs/recovery.md"],
    );
    refused(
        &|dir| {
            fs::remove_file(journal(dir)).unwrap();
            let old = journal(&council.members()[0].dir);
            fs::copy(&old, dir.join("data/journal").join(old.file_name().unwrap())).unwrap();
        },
        &["the journal", "is an old one", "jurat council rejoin"],
    );
    // The right edge of the log; `jurat log fsck` checks the rest.
    let (tile, bundle) = ("data/log/tile/0/000.p/5", "data/log/tile/entries/000.p/5");
    refused(&|dir| remove(dir, tile), &[tile, "is missing", "a mirror or a backup", "`jurat log fsck "]);
    refused(
        &|dir| flip(&dir.join(tile), 100),
        &["data/log", "make the root", "5 leaves", "`jurat log fsck "],
    );
    refused(&|dir| truncate(dir, tile, 100), &[tile, "has 100 bytes instead of 160"]);
    refused(&|dir| remove(dir, bundle), &[bundle, "is missing"]);
    refused(&|dir| flip(&dir.join(bundle), 90), &[bundle, "is damaged, entry 0", "a mirror or a backup"]);
    refused(&|dir| truncate(dir, bundle, 100), &[bundle, "is damaged", "ends within entry 0 of 5"]);
    refused(&|dir| fs::remove_dir_all(dir.join("data/log")).unwrap(), &["data/log", "is missing"]);
    // The index.
    let index = "data/index.redb";
    refused(&|dir| remove(dir, index), &["the index", index, "is missing", "--repair"]);
    // One bit of a name: the node would not find that entry, and would log it again.
    let name: Digest = leaf_hash(&ana.attest("file 4")).parse().unwrap();
    let forget = |dir: &Path| {
        let (mut bytes, prefix) =
            (fs::read(dir.join(index)).unwrap(), *name.as_bytes().first_chunk().unwrap());
        let forms = [prefix, u64::from_be_bytes(prefix).to_le_bytes()];
        let places: Vec<_> = (0..bytes.len() - 8)
            .filter(|at| forms.iter().any(|form| bytes[*at..].starts_with(form)))
            .collect();
        assert!(!places.is_empty());
        for at in places {
            bytes[at + 4] ^= 1;
        }
        write(dir, index, &bytes);
    };
    refused(&forget, &[index, "can't be used", "if the disk is well"]);
    // Only the messages are left, which show that the node has run.
    let strip = |dir: &Path| {
        for name in [index, "data/synced"] {
            remove(dir, name);
        }
        for name in ["data/log", "data/journal"] {
            fs::remove_dir_all(dir.join(name)).unwrap();
        }
    };
    refused(&strip, &["the journal", "is missing", "jurat council rejoin"]);
    refused(&|dir| truncate(dir, index, 0), &[index, "can't be used", "if the disk is well"]);
    refused(&|dir| write(dir, index, &vec![7; 20_000]), &[index, "can't be used", "if the disk is well"]);
    refused(&|dir| truncate(dir, index, 5000), &[index, "can't be used", "if the disk is well"]);
    // One bit in the database of bulletins and messages, which ordinary reads would not notice.
    let bulletins = "data/bulletins.redb";
    let rename_table = |dir: &Path| {
        let bytes = fs::read(dir.join(bulletins)).unwrap();
        let places = bytes.windows(8).enumerate().filter(|(_, text)| *text == b"postings");
        places.for_each(|(at, _)| flip(&dir.join(bulletins), at + 7));
    };
    refused(&rename_table, &[bulletins, "can't be read", "if the disk is well"]);
    // The marker that names the directory's owner.
    let unmarked = ["data/format", "is missing or damaged", "Don't start with another directory"];
    refused(&|dir| remove(dir, "data/format"), &unmarked);
    refused(&|dir| write(dir, "data/format", b"what"), &unmarked);
    refused(&newer_format, &["has format 2", "knows format 1"]);
    let network = "0".repeat(64);
    let of_network = format!("jurat data directory\nversion 1\nnetwork {network}\n");
    refused(
        &|dir| write(dir, "data/format", of_network.as_bytes()),
        &["belongs to network", &network, "may be damaged"],
    );
    let of_another = fs::read(council.members()[1].dir.join("data/format")).unwrap();
    refused(&|dir| write(dir, "data/format", &of_another), &["belongs to node-2+", "each node has its own"]);
    // Everything is restored and usable again.
    for member in 0..4 {
        council.run(member);
    }
    council.until_connected();
    assert_eq!(council.until_same_log(5), 5);
}

#[test]
fn an_old_index_is_named_and_completed() {
    let (council, ana) = (Council::start(), Attestor::named("lab.example/ana"));
    let dir = council.members()[0].dir.clone();
    let mut indexes = Vec::new();
    for size in 1..=2 {
        let envelope = ana.attest(&format!("file {size}")).to_envelope();
        let answer = council.http(0).post(
            "/api/v1/attestations?wait=receipt",
            "application/json",
            envelope.as_bytes(),
        );
        assert_eq!(answer.unwrap().status, 200);
        assert_eq!(council.stop(0).code(), Some(0));
        indexes.push(fs::read(dir.join("data/index.redb")).unwrap());
        write(&dir, "data/index.redb", &indexes[0]);
        let (checked, doctor) = (jurat(["run", path(&dir), "--check"]), jurat(["doctor", path(&dir)]));
        for said in [&checked.success().stderr, &doctor.stdout] {
            assert_eq!(said.contains("index.redb is an old one"), size == 2, "{said}");
        }
        council.run(0);
        council.until_connected();
        assert_eq!(council.until_same_log(size), size);
    }
}

#[test]
fn files_from_before_the_last_signature_are_refused() {
    let (council, ana) = (Council::start(), Attestor::named("lab.example/ana"));
    let (dir, old) = (council.members()[0].dir.clone(), council.dir().join("old"));
    for size in 1..=2 {
        let envelope = ana.attest(&format!("file {size}")).to_envelope();
        let answer = council.http(0).post(
            "/api/v1/attestations?wait=receipt",
            "application/json",
            envelope.as_bytes(),
        );
        assert_eq!(answer.unwrap().status, 200);
        assert_eq!(council.stop(0).code(), Some(0));
        if size == 1 {
            copy_dir(&dir, &old);
            council.run(0);
            council.until_connected();
            // The next checkpoint needs this node's cosignature.
            council.kill(3);
        }
    }
    let published = fs::read(dir.join("data/log/checkpoint")).unwrap();
    for (names, evidence) in
        [(&["synced"][..], "index.redb shows"), (&["synced", "index.redb"], "log/checkpoint shows")]
    {
        fs::remove_dir_all(dir.join("data/journal")).unwrap();
        copy_dir(&old.join("data/journal"), &dir.join("data/journal"));
        for name in names {
            fs::copy(old.join("data").join(name), dir.join("data").join(name)).unwrap();
        }
        // No command may erase the evidence for the next one, or make the old journal look like the newest.
        let put_back = files(&dir.join("data/journal"));
        jurat(["log", "fsck", path(&dir), "--repair"]);
        for refused in
            [jurat(["run", path(&dir), "--check"]), jurat(["run", path(&dir)]), jurat(["run", path(&dir)])]
        {
            assert!(refused.code == Some(3) && refused.stderr.contains(evidence), "{refused:?}");
        }
        assert!(jurat(["doctor", path(&dir)]).stdout.contains(evidence));
        assert_eq!(fs::read(dir.join("data/log/checkpoint")).unwrap(), published);
        assert_same(&put_back, &files(&dir.join("data/journal")));
    }
    fs::remove_dir_all(dir.join("data")).unwrap();
    // The directory is missing, and then it is the mount point of a volume that is not mounted.
    for _ in 0..2 {
        for said in [
            jurat(["run", path(&dir), "--check"]).stderr,
            jurat(["run", path(&dir)]).stderr,
            jurat(["log", "fsck", path(&dir)]).stderr,
            jurat(["doctor", path(&dir)]).stdout,
        ] {
            assert!(said.contains("don't start it without its data"), "{said}");
        }
        fs::create_dir_all(dir.join("data")).unwrap();
        assert!(files(&dir.join("data")).is_empty());
    }
}

#[test]
fn a_new_volume_counts_as_empty() {
    let volume = tempfile::tempdir().unwrap();
    fs::create_dir(volume.path().join("lost+found")).unwrap();
    let init = || jurat(["init", path(volume.path()), "--name", "lab"]);
    init().success();
    assert!(init().stderr.contains("not empty"));
}

#[test]
fn a_journal_is_shortened_although_the_log_does_not_grow() {
    const ALMOST_FULL: usize = (16 << 20) - 200_000;
    let (council, ana) = (Council::start(), Attestor::named("lab.example/ana"));
    let (dir, padding) =
        (council.members()[0].dir.clone(), format!(r#"{{"padding":"{}"}}"#, "x".repeat(60_000)));
    let submit = |file: u64| {
        let subject = Subject::unnamed(&Digest::of(&file.to_be_bytes()));
        let payload = Statement::compose(&[subject], "urn:test", Some(&padding), &ana.vkey()).unwrap();
        let envelope = ana.sign(STATEMENT_PAYLOAD_TYPE, &payload).to_envelope();
        let answer = council.http(0).post("/api/v1/attestations", "application/json", envelope.as_bytes());
        assert_eq!(answer.unwrap().status, 202);
    };

    // A node without a quorum accepts only one window of entries, so the journal is filled first.
    let (first, mut size) = (journal(&dir), 0);
    let written = || fs::read(&first).unwrap().iter().rposition(|byte| *byte != 0).unwrap_or(0);
    while let Some(room) = ALMOST_FULL.checked_sub(written()) {
        let count = (room as u64 / 200_000).clamp(1, 8);
        (size..size + count).for_each(submit);
        size = council.until_same_log(size + count);
    }

    (1..4).for_each(|member| council.kill(member));
    assert_eq!(journal(&dir), first);
    (size..size + 5).for_each(submit);
    until_true("a new segment", || journal(&dir) != first);

    council.kill(0);
    (0..4).for_each(|member| council.run(member));
    council.until_connected();
    assert_eq!(council.until_same_log(size + 5), size + 5);
}

#[test]
fn what_a_node_can_start_without_is_named() {
    let council = Council::start();
    let dir = council.members()[0].dir.clone();
    let [prekeys, storage] = ["data/owner/prekeys", "data/owner/storage-keys"];
    until_true("a prekey", || fs::read_dir(dir.join(prekeys)).unwrap().next().is_some());
    assert_eq!(council.stop(0).code(), Some(0));
    let named = |told: &[&str]| {
        let (checked, doctor) = (jurat(["run", path(&dir), "--check"]), jurat(["doctor", path(&dir)]));
        for told in told {
            assert!(checked.success().stderr.contains(told), "{told} in {checked:?}");
            assert!(doctor.stdout.contains(told), "{told} in {doctor:?}");
        }
    };
    let only = |name: &str| fs::read_dir(dir.join(name)).unwrap().next().unwrap().unwrap().path();
    let small = [dir.join("data/synced"), only(prekeys), only(storage)];
    assert!(jurat(["doctor", path(&dir)]).stdout.contains("is whole"));
    for file in &small {
        flip(file, 9);
    }
    named(&["data/synced is damaged", prekeys, storage]);
    for file in &small {
        fs::remove_file(file).unwrap();
    }
    named(&["data/synced is missing", prekeys, storage]);
    fs::rename(dir.join("data/owner"), dir.join("owner")).unwrap();
    named(&["data/owner is missing", "invited again"]);
    fs::rename(dir.join("data/bulletins.redb"), dir.join("bulletins.redb")).unwrap();
    named(&["data/bulletins.redb is missing", "the log is not affected"]);
    let log = dir.join("mirrors").join("0".repeat(64));
    fs::create_dir_all(&log).unwrap();
    write(&log, "sources", b"http://127.0.0.1:9\n");
    named(&["policy is missing", "\n    jurat mirror add "]);
    write(&log, "policy", b"what");
    named(&["policy", "add the log again with its policy"]);
    // The operator must restore or discard a damaged file.
    let journal = files(&dir.join("data/journal"));
    for (command, length) in [("run", 20_000), ("doctor", 20_000), ("run", 0), ("doctor", 0)] {
        write(&dir, "data/bulletins.redb", &vec![7; length]);
        let refused = jurat([command, path(&dir)]);
        let said = refused.stdout.clone() + &refused.stderr;
        assert!(refused.code != Some(0) && said.contains("move it alone away"), "{refused:?}");
        assert_same(&journal, &files(&dir.join("data/journal")));
    }
    remove(&dir, "data/bulletins.redb");
    // The node runs anyway.
    council.run(0);
    council.until_connected();
    assert!(council.log(0).contains("bulletins.redb is missing"));
}

/// A restore by root leaves files that the node's user can't use. They need `chown`, not a repair.
#[test]
fn files_of_another_owner_are_named() {
    const NODE_USER: u32 = 65_534;
    let council = Council::found();
    council.run(0);
    council.until_answers(0);
    assert!(council.stop(0).success());
    let dir = &council.members()[0].dir;
    // Only root can give files away. Anybody else gets the same refusal from permissions.
    let is_root = rustix::process::geteuid().is_root();
    if is_root {
        let owner = format!("{NODE_USER}:{NODE_USER}");
        assert!(
            std::process::Command::new("chown").args(["-R", &owner, path(dir)]).status().unwrap().success()
        );
    }
    for name in ["index.redb", "bulletins.redb", "synced", "journal", "owner/prekeys"] {
        let file = dir.join("data").join(name);
        let permissions = fs::metadata(&file).unwrap().permissions();
        let give_to = |user, mode| {
            if is_root {
                std::os::unix::fs::chown(&file, Some(user), Some(user))
            } else {
                fs::set_permissions(&file, mode)
            }
        };
        give_to(0, fs::Permissions::from_mode(0o400)).unwrap();
        let told = ["lacks access to", path(&file), "must own everything"];
        assert_says(&jurat(["run", path(dir), "--check"]), &told);
        assert_says(&jurat(["log", "fsck", path(dir)]), &told);
        let doctor = jurat(["doctor", path(dir), "--json"]);
        assert!(told.iter().all(|told| doctor.stdout.contains(told)), "{doctor:?}");
        give_to(NODE_USER, permissions).unwrap();
        jurat(["run", path(dir), "--check"]).success();
    }
}

#[test]
fn directories_and_ports_that_are_taken_are_refused() {
    let council = Council::found();
    let member = &council.members()[0];
    let run = ["run", path(&member.dir)];
    council.run(0);
    council.until_answers(0);
    let elsewhere = ["--http-listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0"];
    let second = jurat(run.into_iter().chain(elsewhere));
    assert_says(&second, &["data directory", "in use by another process", "stop that one"]);
    council.until_answers(0);
    assert_eq!(council.stop(0).code(), Some(0));

    for (what, address, flag) in
        [("HTTP", member.http, "--http-listen"), ("links", member.peer, "--peer-listen")]
    {
        let _taken = TcpListener::bind(address).unwrap();
        let before = files(&member.dir);
        let refused = jurat(run);
        assert_says(&refused, &[&format!("can't listen for {what} on {address}"), "free the port", flag]);
        assert_same(&before, &files(&member.dir));
    }
    council.run(0);
    council.until_answers(0);
}

/// Like [`assert_refused`], and the doctor says the same.
#[track_caller]
fn assert_data_refused(council: &Council, damage: &dyn Fn(&Path), told: &[&str]) {
    let examined = |dir: &Path| {
        damage(dir);
        let damaged = files(dir);
        let doctor = jurat_in(council.dir(), ["doctor", COPY, "--json"]);
        assert!(damaged == files(dir), "the doctor changed something");
        let found = doctor.json_lines().into_iter().find(|finding| finding["verdict"] == "wrong").unwrap();
        assert_eq!(found["check"], "data");
        for told in told {
            assert!(found["found"].as_str().unwrap().contains(told), "{told} in {found}");
        }
    };
    assert_refused(council, &examined, told);
}

/// Damages a copy of the first member's directory, runs a node in it, and restores the damaged files as the
/// node advises.
#[track_caller]
fn assert_refused(council: &Council, damage: &dyn Fn(&Path), told: &[&str]) {
    let copy = council.dir().join(COPY);
    copy_dir(&council.members()[0].dir, &copy);
    let check = ["run", path(&copy), "--check"];
    jurat(check).success();
    let whole = files(&copy);
    damage(&copy);
    let damaged = files(&copy);
    let refused = jurat_in(council.dir(), ["run", COPY]);
    assert_says(&refused, told);
    assert_says(&jurat_in(council.dir(), ["run", COPY, "--check"]), told);
    assert_same(&damaged, &files(&copy));
    for (at, (mode, bytes)) in whole.iter().filter(|(at, file)| damaged.get(*at) != Some(file)) {
        fs::create_dir_all(at.parent().unwrap()).unwrap();
        fs::write(at, bytes).unwrap();
        fs::set_permissions(at, fs::Permissions::from_mode(*mode)).unwrap();
    }
    jurat(check).success();
    fs::remove_dir_all(copy).unwrap();
}

/// Exit code 3, and one line for people, with its commands below it.
#[track_caller]
fn assert_says(refused: &Finished, told: &[&str]) {
    assert_eq!((refused.code, refused.stdout.as_str()), (Some(3), ""), "{refused:?}");
    let lines: Vec<&str> = refused.stderr.lines().filter(|line| !line.starts_with("    ")).collect();
    assert!(matches!(lines[..], [line] if line.starts_with("jurat: ")), "{lines:?}");
    for told in told {
        assert!(refused.stderr.contains(told), "{told} in {}", refused.stderr);
    }
}

/// Files with their permissions.
type Files = BTreeMap<PathBuf, (u32, Vec<u8>)>;

/// All files of a directory; a node that runs has a socket there, too.
fn files(dir: &Path) -> Files {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap() {
        let at = entry.unwrap().path();
        if at.is_dir() {
            found.extend(files(&at));
        } else if at.is_file() {
            let mode = fs::metadata(&at).unwrap().permissions().mode();
            found.insert(at.clone(), (mode, fs::read(at).unwrap()));
        }
    }
    found
}

#[track_caller]
fn assert_same(before: &Files, after: &Files) {
    assert!(before.keys().eq(after.keys()), "{:?} became {:?}", before.keys(), after.keys());
    // The index's database writes to its file whenever it is opened. The next node that opens it checks its content.
    for (at, file) in before.iter().filter(|(at, _)| !at.ends_with("index.redb")) {
        assert!(*file == after[at], "{} changed", at.display());
    }
}

fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let at = entry.unwrap().path();
        let copy = to.join(at.file_name().unwrap());
        if at.is_dir() {
            copy_dir(&at, &copy);
        } else if at.is_file() {
            fs::copy(at, copy).unwrap();
        }
    }
}

/// The journal's only segment.
fn journal(dir: &Path) -> PathBuf {
    let segments = fs::read_dir(dir.join("data/journal")).unwrap().map(|entry| entry.unwrap().path());
    segments.filter(|at| !at.ends_with("lock")).max().unwrap()
}

fn remove(dir: &Path, name: &str) {
    fs::remove_file(dir.join(name)).unwrap();
}

fn write(dir: &Path, name: &str, bytes: &[u8]) {
    fs::write(dir.join(name), bytes).unwrap();
}

fn append(dir: &Path, name: &str, text: &str) {
    write(dir, name, (fs::read_to_string(dir.join(name)).unwrap() + text).as_bytes());
}

fn truncate(dir: &Path, name: &str, length: u64) {
    fs::File::options().write(true).open(dir.join(name)).unwrap().set_len(length).unwrap();
}

fn flip(file: &Path, at: usize) {
    let mut bytes = fs::read(file).unwrap();
    bytes[at] ^= 1;
    fs::write(file, bytes).unwrap();
}

fn newer_format(dir: &Path) {
    let format = fs::read_to_string(dir.join("data/format")).unwrap();
    write(dir, "data/format", format.replace("version 1", "version 2").as_bytes());
}
