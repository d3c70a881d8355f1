//! The council that 8fca680 left on disk, opened by this version.

use std::{collections::BTreeMap, fs};

use data_encoding::BASE64;
use jurat_tests::{Attestor, Calendar, Council, Finished, command, finish, jurat_in, path};
use serde_json::Value;

use crate::{compat::archive::unpack, registry_cli::adoption::adopt_without_the_fourth};

const SAVED: &[u8] = include_bytes!("../../compat/8fca680.gz");
/// 2026-12-18 00:00 UTC, two minutes after the council stopped: its letters and posts live for an hour or a week.
const THEN: u64 = 1_797_552_000;
/// The first port of the saved council.
const PORTS: u16 = 8700;

/// Runs `jurat` in the council's directory with its calendar.
pub(crate) fn jurat(calendar: Calendar, council: &Council, arguments: &str) -> Finished {
    let mut jurat = command();
    jurat.args(arguments.split(' ')).current_dir(council.dir().join("saved"));
    calendar.give(&mut jurat);
    finish(jurat)
}

#[test]
fn a_saved_council_opens_whole() {
    let (calendar, council) = open();
    let saved = council.dir().join("saved");
    let before: Value = serde_json::from_slice(&fs::read(saved.join("status.json")).unwrap()).unwrap();
    assert_eq!(council.until_same_log(416), 416);
    assert_eq!(council.status(3).unwrap()["root"], before["root"]);

    // All attestations by either key still verify.
    let policy = format!("--policy {} --json", path(council.policy_path()));
    let files: String = (1..=400).map(|number| format!(" files/f{number}.txt")).collect();
    let verified = jurat(calendar, &council, &format!("verify{files} --any-signer {policy}"));
    assert_eq!(verified.success().json_lines().len(), 400);

    letters_and_posts(calendar, &council);

    // The registry is rebuilt from the log, and matches the certified digest.
    let url = council.url(0);
    let replayed = jurat(calendar, &council, &format!("registry replay --log {url} {policy}"));
    let replayed = replayed.success().json();
    assert_eq!(replayed["matches"], true);
    assert_eq!((&replayed["federations"], &replayed["trusts"]), (&7.into(), &1.into()));

    // The council orders new entries.
    let envelope = Attestor::named("lab.example/ana").attest("after").to_envelope();
    let url = "/api/v1/attestations?wait=receipt";
    let answer = council.http(0).post(url, "application/json", envelope.as_bytes()).unwrap();
    assert_eq!(answer.status, 200, "{}", answer.text());
    council.until_same_log(417);

    adopt_without_the_fourth(&council, |line| jurat(calendar, &council, line));
}

/// The index of e2af7c7 has no backlog.
#[test]
fn an_index_of_the_second_layout_is_converted() {
    converts(include_bytes!("../../compat/e2af7c7.gz"));
}

/// The index of 7262194 has a row for each name, and some names in its backlog.
#[test]
fn an_index_of_the_third_layout_is_converted() {
    converts(include_bytes!("../../compat/7262194.gz"));
}

/// Runs a saved council that has attested 60 files.
fn converts(archive: &[u8]) {
    let council = Council::saved(PORTS, |council| {
        let saved = council.with_file_name("saved");
        unpack(archive, &saved);
        fs::rename(saved.join("council"), council).unwrap();
    });
    let calendar = Calendar::showing(THEN + 10 * 86_400);
    let is_told = |text: &str| text.contains("index.redb to a new layout");
    let on = |member: usize, command: &str| {
        let finished =
            jurat(calendar, &council, &format!("{command} {}", path(&council.members()[member].dir)));
        is_told(&finished.success().stderr)
    };
    assert!(on(0, "log fsck") && on(1, "run --check"));
    (0..4).for_each(|member| council.run_with(member, |command| calendar.give(command)));
    council.until_connected();
    assert_eq!([0, 1, 2, 3].map(|member| is_told(&council.log(member))), [false, false, true, true]);
    assert_eq!(council.until_same_log(60), 60);
    // Only the new files become entries.
    for number in 0..20 {
        fs::write(council.dir().join(format!("saved/files/new-{number}")), format!("new {number}")).unwrap();
    }
    jurat(calendar, &council, &format!("attest -r files --key you.key --node {}", council.url(3))).success();
    assert_eq!(council.until_same_log(80), 80);
    for member in 0..4 {
        assert_eq!(council.stop(member).code(), Some(0));
        assert!(!on(member, "log fsck"));
    }
}

/// Runs the saved council when it stopped.
fn open() -> (Calendar, Council) {
    let council = Council::saved(PORTS, |council| {
        let saved = council.with_file_name("saved");
        unpack(SAVED, &saved);
        fs::rename(saved.join("council"), council).unwrap();
    });
    let calendar = Calendar::showing(THEN);
    for member in 0..4 {
        council.run_with(member, |node| calendar.give(node));
    }
    council.until_connected();
    (calendar, council)
}

/// The sealed letters and the post open with the keys that were saved beside them.
fn letters_and_posts(calendar: Calendar, council: &Council) {
    let ask = |member: usize, arguments: &str| {
        let dir = path(&council.members()[member].dir);
        jurat(calendar, council, &format!("{arguments} {dir} --keep --json")).success().json_lines()
    };
    for (member, from, said) in [(1, "node-1", "call me"), (3, "node-3", "ordered letter")] {
        let letters = ask(member, "dm inbox");
        assert_eq!(letters.len(), 1, "{letters:?}");
        let content = BASE64.encode(said.as_bytes());
        assert_eq!((&letters[0]["from"], &letters[0]["content"]), (&from.into(), &content.into()));
    }
    let post = BASE64.encode(b"closed above 2000 m");
    for member in [0, 2] {
        let notes = ask(member, "gate read");
        assert!(notes.iter().any(|note| note["content"] == *post), "{notes:?}");
    }
}

/// Registry digests are certified, so today's rules must judge yesterday's operations as they were judged.
#[test]
fn a_saved_log_replays_to_every_digest_that_was_certified() {
    let dir = tempfile::tempdir().unwrap();
    unpack(SAVED, dir.path());
    let mut batches = BTreeMap::new();
    for file in fs::read_dir(dir.path().join("files")).unwrap().map(|file| file.unwrap().path()) {
        if file.extension().is_some_and(|extension| extension == "jurat") {
            let receipt = fs::read_to_string(&file).unwrap();
            let batch = receipt.lines().find(|line| line.starts_with("jurat.batch ")).unwrap().to_owned();
            batches.insert(batch, file);
        }
    }
    assert_eq!(batches.len(), 5);
    let log = "registry replay --log council/node-1 --council council/genesis.json --json --checkpoint";
    for receipt in batches.values() {
        let replayed = jurat_in(dir.path(), log.split(' ').chain([path(receipt)]));
        assert_eq!(replayed.success().json()["matches"], true);
    }
}
