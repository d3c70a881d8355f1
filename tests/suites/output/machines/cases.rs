//! Situations that the generated machines don't reach, or whose messages matter.

use std::{
    fs::{self, File},
    os::unix::{fs::symlink, net::UnixListener},
    process::Command,
};

use jurat_crypto::Digest;
use jurat_tests::{Process, finish, until_true};
use rustix::{
    fs::{CWD, Mode, mkfifoat},
    process::Signal,
};

use super::{
    super::{Solo, assert_says},
    hardship::Hardship,
};

pub(super) fn log_size(solo: &Solo) -> usize {
    solo.run("log tail -n 999 --node {node} --json").success().json_lines().len()
}

#[test]
fn an_exclusion_that_cannot_mean_what_was_typed_stops_the_run_and_an_idle_one_warns() {
    let solo = Solo::start();
    solo.files("dir/a.raw dir/c.xmp dir/old/d other");
    for (patterns, words) in
        [("[0-9]*", "names, * and ?"), ("other", "excludes nothing"), ("dir/a.raw dir/c.xmp", "in quotes")]
    {
        for mode in ["-r", "--manifest"] {
            assert_says(&solo.attest(&format!("{mode} dir --exclude {patterns}")), 2, words);
        }
    }
    solo.files("dir/old/notes/e dir/f.tar.gz dir/repo.git/HEAD");
    let absolute = format!("{}/dir/Old", solo.path().canonicalize().unwrap().display());
    let names = ["raw", ".raw", ".tar.gz", "*.RAW", "*.{tmp,xmp}", "*.tmp,*.xmp", "notes/e", "OLD"];
    for pattern in names.into_iter().chain(["dir/Old", "./dir/*.{tmp,xmp}", &absolute]) {
        assert_says(&solo.attest(&format!("-r dir --exclude {pattern}")), 2, "doesn't match");
    }
    assert_eq!(log_size(&solo), 0);

    let beside_another = "*.RAW --exclude *.raw";
    let names = ["*.tmp", "~$*", "$RECYCLE.BIN", ".*.swp", "aw", "DIR", ".git", "raw/", beside_another];
    let top = absolute.split('/').nth(1).unwrap();
    let paths = ["./old/e", "./notes/e", "./raw", "/dir", &format!("./{top}"), &format!("{top}/*")];
    // Each run has a store of its own, so that its files are new.
    for (store, pattern) in names.into_iter().chain(paths).enumerate() {
        assert_says(&solo.attest(&format!("-r dir -o {store} --exclude {pattern}")), 0, "has no effect");
    }
    assert_says(&solo.attest("-r dir -o 0 --exclude raw"), 0, "has no effect");
}

#[test]
fn a_stale_line_is_named_and_not_logged() {
    let solo = Solo::start();
    solo.files("dist/a dist/b outside");
    let [a, b, gone, outside] = ["dist/a", "old", "gone", "outside"].map(|text| Digest::of(text.as_bytes()));
    let top = solo.path().display();
    solo.write(
        "dist/SUMS",
        format!("{a}  {top}/dist/a\n{b}  b\n{gone}  /built/far/gone\n{outside}  ../outside\n"),
    );
    solo.attest("dist/b").success();

    let attested = solo.attest("--checksums dist/SUMS");
    assert_says(&attested, 1, "dist/SUMS, line 2, is stale: dist/b");
    let receipts: Vec<_> = attested.json_lines().iter().map(|line| line["receipt"].clone()).collect();
    assert_eq!(receipts, ["dist/a.jurat", "dist/gone.jurat", &format!("{top}/outside.jurat")]);
    assert_eq!(log_size(&solo), 4);
    solo.verify("dist/a dist/b outside").success();

    let verify =
        "verify --checksums dist/SUMS --strict -c council/genesis.json --attestor ana.key --exclude b";
    assert_says(&solo.run(verify), 3, "it is outside the list's directory");
    solo.write("dist/gone", "altered");
    assert_says(&solo.run(verify), 1, "differs from its line");
    solo.run(&format!("{verify} --exclude far --exclude outside")).success();

    // This list was made in the folder above it.
    solo.write("dist/ABOVE", format!("{a}  dist/a\n"));
    solo.attest("--checksums dist/ABOVE").success();
    solo.write("dist/a", "altered");
    assert_says(&solo.attest("--checksums dist/ABOVE"), 1, "is stale: dist/a");
    assert_says(&solo.run(&verify.replace("SUMS", "ABOVE")), 1, "differs from its line");
    let mut piped = solo.command(&verify.replace("dist/SUMS", "/dev/stdin"));
    piped.stdin(File::open(solo.path().join("dist/ABOVE")).unwrap());
    assert_says(&finish(piped), 1, "differs from its line");
}

#[test]
fn a_line_is_stale_only_if_its_file_is_at_hand() {
    let solo = Solo::start();
    solo.files("dist/app dist/install.sh");
    let line = |name: &str| format!("{}  {name}\n", Digest::of(format!("dist/{name}").as_bytes()));
    let attest = |list: &str| solo.attest(&format!("--checksums {list} -o provenance --refuse-changed"));
    solo.write("SUMS", line("app") + &line("install.sh"));
    assert_eq!(attest("SUMS").success().json_lines().len(), 2);

    solo.write("dist/SUMS", line("app") + &line("install.sh") + &line("gone"));
    solo.write("dist/install.sh", "rebuilt");
    let read = |flags: &str| {
        let line = format!(
            "verify --checksums dist/SUMS --receipts provenance -c council/genesis.json --json {flags}"
        );
        solo.run(&line).json_lines().iter().map(|line| line["read"].as_bool().unwrap()).collect::<Vec<_>>()
    };
    for flags in ["", "--attestor ana.key --node {node}"] {
        assert_eq!(read(flags), [true, true, false]);
    }
    solo.write("dist/SUMS", line("app") + &line("install.sh"));
    assert_says(&attest("dist/SUMS"), 1, "line 2, is stale: dist/install.sh");

    solo.files("dist/install.sh");
    solo.remove("dist/app");
    assert_eq!(attest("dist/SUMS").success().json_lines().len(), 2);
}

#[test]
fn a_receipt_without_a_name_is_noticed_before_anything_is_sent() {
    let (solo, other) = (Solo::start(), Solo::start());
    let [long, linked] = ["l", "k"].map(|letter| letter.repeat(249));
    solo.files(&format!("{long} {linked}"));
    solo.attest(&long).success();
    assert_says(&solo.run(&format!("attest {long} -k ana.key --node {}", other.url)), 3, "too long");
    symlink("nowhere", solo.path().join(format!("{linked}.jurat"))).unwrap();
    assert_says(&solo.attest(&linked), 3, "nothing was sent");
    assert_eq!([&solo, &other].map(log_size), [1, 0]);

    // A manifest that is left without a receipt would spoil its file's verdict.
    let file = "m".repeat(240);
    solo.files(&file);
    solo.attest(&file).success();
    assert_says(&solo.attest(&format!("--manifest {file}")), 3, "nothing was sent");
    solo.verify(&file).success();
}

#[test]
fn a_host_name_is_resolved_without_threads_and_too_few_descriptors_are_named() {
    let solo = Solo::start();
    let run = |descriptors, line: &str| {
        let line = line.replace("{node}", &solo.url.replace("127.0.0.1", "localhost"));
        let words: Vec<_> = line.split(' ').map(Into::into).collect();
        Hardship::Limits { threads: 1, descriptors }.run(solo.path(), &words)
    };
    for line in [
        "attest report.txt -k ana.key --node {node}",
        "status --node {node}",
        "find report.txt --node {node}",
    ] {
        assert_says(&run(7, line), 3, "ulimit -n");
        run(64, line).success();
    }
    solo.files(&format!("{}file", "deep/".repeat(30)));
    run(24, "attest -r deep -k ana.key --node {node}").success();
    run(16, "verify -r deep --attestor ana.key -p council/policy").success();
}

#[test]
fn a_file_that_fails_is_named_in_words() {
    let solo = Solo::start();
    solo.write("large", vec![0; 100_000]);
    solo.attest("large").success();
    let packed =
        Hardship::FileSize(9_000).run(solo.path(), &["pack", "large", "--node", &solo.url].map(Into::into));
    assert!(
        packed.code == Some(3) && packed.stderr.starts_with("jurat: can't write evidence.zip"),
        "{packed:?}"
    );
}

/// Starts a command, sees it say what it waits for, and ends it.
fn interrupt(solo: &Solo, mut command: Command, awaited: &str) {
    let mut process =
        Process(command.stderr(File::create(solo.path().join("said")).unwrap()).spawn().unwrap());
    until_true(awaited, || solo.read("said").contains(&format!("waiting for {awaited}")));
    process.signal(Signal::TERM);
    assert!(!process.wait().success());
}

#[test]
fn every_wait_is_named_and_ends_on_a_signal() {
    let solo = Solo::start();
    solo.files("dir/a dir/b");
    solo.attest("-r dir").success();
    solo.write("dir/a", "changed");
    let lock = File::create(solo.path().join("dir/.jurat-lock")).unwrap();
    lock.lock().unwrap();
    interrupt(
        &solo,
        solo.command("attest -r dir --accept-changes -k ana.key --node {node}"),
        "another jurat to release dir/.jurat-lock",
    );
    // A lock file that a killed command has left blocks nobody, and is removed.
    drop(lock);
    solo.attest("-r dir --accept-changes").success();
    let names = fs::read_dir(solo.path().join("dir")).unwrap().map(|entry| entry.unwrap().file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().starts_with(".jurat-")).count(), 0);

    mkfifoat(CWD, solo.path().join("pipe"), Mode::RWXU).unwrap();
    for line in ["attest pipe -k ana.key --node {node}", "verify --checksums pipe -p council/policy"] {
        interrupt(&solo, solo.command(line), "a program at the other end of the pipe pipe");
    }

    let _agent = UnixListener::bind(solo.path().join("agent")).unwrap();
    solo.write("ana.pub", &solo.run("vkey ana.key").success().stdout);
    let mut attest = solo.command("attest report.txt -k ana.pub --node {node}");
    attest.env("SSH_AUTH_SOCK", "agent");
    interrupt(&solo, attest, "ssh-agent");

    solo.node.as_ref().unwrap().pause();
    interrupt(&solo, solo.command("attest -r dir -k ana.key --node {node}"), "an answer from");
}
