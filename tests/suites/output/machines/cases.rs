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
fn a_doubtful_exclusion_stops_the_run_and_a_plain_one_warns() {
    let solo = Solo::start();
    solo.files(
        "dir/a.raw dir/B.XMP dir/c.xmp dir/[own]/a dir/trip/[own]/b dir/trip/old/notes/c dir/trip/old/d",
    );
    let attest = |mode: &str, pattern: &str| {
        let mut command = solo.command(&format!("attest {mode} . -k ../ana.key --node {{node}} -o ../store"));
        command.current_dir(solo.path().join("dir")).arg(format!("--exclude={pattern}"));
        finish(command)
    };
    for (patterns, words) in [
        (&["*.{tmp,bak}", "*.tmp,*.bak", "*.tmp *.bak", "tmp\nbak", "tmp|bak"][..], "its own --exclude"),
        (&["!keep", "^tmp", "tmp$", "@(tmp)", "[0-9]*"], "names, * and ?"),
        (&["~/private", "$HOME/private", "%TEMP%/a"], "not expanded"),
        (&["'*.tmp'", "*.tmp\r", " tmp", "“*.tmp”"], "around it"),
        (&["*.RAW", ".tmp,.raw", ".*.raw"], "give the path ./a.raw;"),
        (&["*.xmp", "./*.xmp", "/*.xmp", "../dir/*.xmp", "../DIR/*.xmp", "b.xmp"], "give the path ./B.XMP;"),
        (&["[own]"], "give the path ./trip/[own];"),
        (&["*/notes/*", "trip/old/Notes", "../dir/Trip/*/notes/"], "give the path ./trip/old/notes;"),
    ] {
        for (pattern, mode) in patterns.iter().flat_map(|pattern| [(pattern, "-r"), (pattern, "--manifest")])
        {
            assert_says(&attest(mode, pattern), 2, words);
        }
    }
    let absolute = solo.path().join("dir/trip/old/d");
    assert_says(&solo.attest(&format!("{} --exclude old", absolute.display())), 2, "dir/trip/old;");
    assert_says(&solo.attest("-r dir/trip --exclude /trip/old"), 2, "give the path dir/trip/old;");
    assert_says(&solo.attest("-r --exclude dir/a.raw dir/c.xmp dir"), 2, "in quotes");
    let too_narrow = [(".raw", "give the path ./a.raw;"), ("old/notes", "give the path ./trip/old/notes;")];
    for (pattern, words) in too_narrow {
        assert_says(&attest("-r", pattern), 2, words);
    }
    solo.files("twins/build/a twins/BUILD");
    for mode in ["-r", "--manifest"] {
        assert_says(
            &solo.attest(&format!("{mode} twins --exclude twins/build")),
            2,
            "give the path twins/BUILD;",
        );
    }
    assert_eq!(log_size(&solo), 0);

    for (pattern, words) in too_narrow {
        assert_says(&attest("--manifest", pattern), 0, words);
    }
    assert_eq!(solo.attest("-r twins --exclude ./twins/build").success().json()["file"], "twins/BUILD");

    for pattern in
        ["*.tmp", "~$*", "$RECYCLE.BIN", "* (copy).*", ".*.swp", "./old", "raw", "Smith, Jo", "new *.raw"]
    {
        assert_says(&attest("-r", pattern), 0, "has no effect");
    }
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
    solo.run(&format!("{verify} --exclude far")).success();

    // This list was made in the folder above it.
    solo.write("dist/ABOVE", format!("{a}  dist/a\n"));
    solo.attest("--checksums dist/ABOVE").success();
    solo.write("dist/a", "altered");
    assert_says(&solo.attest("--checksums dist/ABOVE"), 1, "is stale: dist/a");
    assert_says(&solo.run(&verify.replace("SUMS", "ABOVE")), 1, "differs from its line");
    let mut piped = solo.command(&verify.replace("dist/SUMS", "/dev/stdin"));
    piped.stdin(File::open(solo.path().join("dist/ABOVE")).unwrap());
    assert_says(&finish(piped), 1, "differs from its line");

    // This list was made in a subfolder.
    solo.write("SUMS", format!("{b}  b\n"));
    solo.attest("-r dist -o store").success();
    assert_says(&solo.attest("--checksums SUMS -o store"), 1, "line 1, is stale: ./dist/b");
}

#[test]
fn a_line_is_stale_only_if_its_file_is_known() {
    let solo = Solo::start();
    solo.files("dist/app dist/install.sh install.sh");
    let line = |name: &str| format!("{}  {name}\n", Digest::of(format!("dist/{name}").as_bytes()));
    let attest = |list: &str| solo.attest(&format!("--checksums {list} -o provenance --refuse-changed"));
    for lines in [line("install.sh"), line("app") + &line("install.sh")] {
        solo.write("SUMS", &lines);
        let run = attest("SUMS");
        assert!(
            run.success().json_lines().len() == lines.lines().count() && !run.stderr.contains("install"),
            "{run:?}"
        );
    }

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
    assert_says(&attest("dist/SUMS"), 0, "missing since it was last attested: dist/app");

    // This job has the repository, but not the files of the release.
    fs::remove_dir_all(solo.path().join("dist")).unwrap();
    assert_says(&attest("SUMS"), 0, "install.sh differs from line 2 of the list; the line is attested");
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
    run(16, "verify -r deep -p council/policy").success();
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
        solo.command("attest -r dir -k ana.key --node {node}"),
        "another jurat to release dir/.jurat-lock",
    );
    // A lock file that a killed command has left blocks nobody, and is removed.
    drop(lock);
    solo.attest("-r dir").success();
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
