//! The examples in the READMEs of `jurat-attest` and `jurat-verify` work against a real council.

use std::{
    fs::{self, File},
    path::Path,
    process::Command,
};

use jurat_photo::Drawing;
use jurat_tests::{Process, finish, until_true};

use crate::verify::newsroom::Newsroom;

#[test]
fn the_readme_shows_the_programs_that_are_tested() {
    let read = |path: &str| fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap();
    for (library, name) in
        [("attest", "attest"), ("verify", "download"), ("verify", "similar"), ("verify", "watch")]
    {
        let readme = read(&format!("../crates/{library}/README.md"));
        let program = read(&format!("outside/src/bin/{name}.rs"));
        assert!(readme.contains(&format!("```rust,no_run\n{program}```")), "{name}");
        assert!(!program.contains("internal"), "{name}");
    }
}

#[test]
fn programs_attest_verify_and_watch() {
    let room = Newsroom::start();
    let desk = room.read("desk.pub");
    let program = |name: &str, arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_outside"));
        command.env("PROGRAM", name).current_dir(room.path(".")).args(arguments).arg(room.council.url(0));
        command
    };

    fs::write(room.path("app.tar"), "app").unwrap();
    let attested = finish(program("attest", &["app.tar", "The release", "desk.key"]));
    assert_eq!(attested.success().stdout, "entry 1, receipt app.tar.jurat\n");

    room.submit("withdraw photo --reason staged --key desk.key");
    for (file, key, code, outcome) in [
        ("app.tar", &desk, 0, "trusted"),
        ("app.tar", &room.read("namesake.pub"), 1, "unknown-signer"),
        ("photo", &desk, 1, "withdrawn"),
    ] {
        let verified = finish(program("download", &[file, key]));
        assert!(verified.stdout.starts_with(&format!("{file}: {outcome} (as of ")), "{verified:?}");
        assert_eq!(verified.code, Some(code));
    }

    room.run("log withhold {admin} 0 --reason court").success();
    until_true("the entry to be withheld", || {
        room.council.http(0).get("/tile/entries/000.p/3").unwrap().status != 200
    });
    let output = File::create(room.path("seen")).unwrap();
    let _watch = Process(program("watch", &[&desk]).stdout(output).spawn().unwrap());
    until_true("the earlier entries", || room.read("seen").contains("staged"));
    room.attest("forgery", "namesake");
    room.attest("later", "desk");
    until_true("the new entry", || {
        room.read("seen").contains(&jurat_crypto::Digest::of(b"later").to_string())
    });

    let seen = room.read("seen");
    let indexes: Vec<_> = seen.lines().map(|line| line.split(' ').nth(1).unwrap()).collect();
    assert_eq!(indexes, ["0", "1", "2", "4"], "{seen}");
    assert!(seen.starts_with("entry 0 is withheld"), "{seen}");

    fs::write(room.path("fake.png"), Drawing::new(1, 480, 320).png()).unwrap();
    fs::write(room.path("copy.png"), Drawing::new(1, 300, 200).png()).unwrap();
    room.submit("attest --photo fake.png --finding generated --key desk.key");
    let found = finish(program("similar", &["copy.png", &desk]));
    assert!(
        found.success().stdout.starts_with("disputed: entry 5") && found.stdout.contains("generated"),
        "{found:?}"
    );
}
