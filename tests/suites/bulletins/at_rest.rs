//! Secrets in a copy of a node's directory, and the permissions of its files.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use jurat_tests::{Calendar, Council, MessageWriter, jurat, path, until, until_true};
use serde_json::Value;

use super::{
    anybody::{address, write},
    letters::{SECRET, dir, send, sent},
};

fn prekeys(council: &Council, member: usize) -> Vec<PathBuf> {
    let dir = council.members()[member].dir.join("data/owner/prekeys");
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn the_secret_of_a_prekey_goes_only_after_its_successor_is_published() {
    let council = Council::start();
    let secret = until("a prekey", || prekeys(&council, 0).pop().ok_or_else(|| "none yet".to_owned()));
    let restart = |days: i64| {
        // A node with a wrong calendar would stop if other members were running.
        council.running().into_iter().for_each(|member| council.kill(member));
        for member in [0, 1] {
            council.run_with(member, |command| Calendar { ahead: days * 86_400 }.give(command));
            council.until_answers(member);
        }
    };

    restart(20);
    until_true("the successor", || prekeys(&council, 0).len() == 2);
    // The other member sends the prekey back before it confirms this letter.
    sent(&council, 0, 1, "after the prekey");
    until_true("the confirmation", || jurat(["dm", "sent", dir(&council, 0)]).stdout.contains("delivered"));
    assert!(secret.exists());

    restart(27);
    until_true("the secret to be erased", || !secret.exists());
    assert!(!prekeys(&council, 0).is_empty(), "the next one is there");
}

/// Calls `look` with each file and directory below one.
fn each(dir: &Path, look: &mut impl FnMut(&Path, u32)) {
    jurat_tests::wire::walk(dir, &mut |path, metadata| look(path, metadata.permissions().mode() & 0o777));
}

#[test]
fn nobody_else_reads_what_a_node_keeps_of_messages() {
    let council = Council::start();
    sent(&council, 1, 0, "a letter");
    write(&council, 0, &address(&council, 0), "a message", &[]).success();
    let data = PathBuf::from(dir(&council, 0)).join("data");
    let mut seen = 0;
    each(&data, &mut |path, mode| {
        // Nobody else enters the directory of the socket, whose own mode means nothing.
        let is_mail = path.ends_with("bulletins.redb") || path.starts_with(data.join("owner"));
        if is_mail && !path.ends_with("socket") {
            seen += 1;
            assert_eq!(mode & 0o077, 0, "{} is open to others: {mode:o}", path.display());
        }
    });
    assert!(seen >= 5, "{seen} files");
}

/// Returns all messages of a node, read or not.
fn all(council: &Council) -> Vec<Value> {
    jurat(["dm", "inbox", dir(council, 0), "--all", "--keep", "--json"]).success().json_lines()
}

#[test]
fn a_copy_of_the_database_opens_nothing_that_was_erased_since() {
    for erases_by_reading in [false, true] {
        let council = Council::found();
        let run = || {
            council.run_with(0, |command| {
                command.args(["--mail-keep-read-days", if erases_by_reading { "0" } else { "7" }]);
            });
            council.until_answers(0);
        };
        run();
        for text in [SECRET, "and another"] {
            send(&council, 0, 0, text).success();
        }
        let database = council.members()[0].dir.join("data/bulletins.redb");
        council.kill(0);
        let copy = fs::read(&database).unwrap();
        run();
        assert_eq!(all(&council).len(), 2);
        // Someone who seizes the machine now finds the current keys, and old pages of the database.
        if erases_by_reading {
            jurat(["dm", "inbox", dir(&council, 0)]).success();
        } else {
            let id = all(&council)[0]["id"].as_str().unwrap().to_owned();
            jurat(["dm", "erase", dir(&council, 0), &id]).success();
        }
        council.kill(0);
        let kept = fs::read(&database).unwrap();
        fs::write(&database, copy).unwrap();
        run();
        assert!(all(&council).is_empty());
        assert!(council.log(0).contains("some stored messages or gates can't be read"));
        council.kill(0);
        fs::write(&database, kept).unwrap();
        run();
        assert_eq!(all(&council).len(), usize::from(!erases_by_reading), "what was not erased is there");
    }
}

#[test]
fn a_node_that_keeps_nothing_erases_no_unsaved_file_and_admits_a_failure_to_erase() {
    let council = Council::found();
    council.run_with(0, |command| {
        command.args(["--mail-keep-read-days", "0"]);
    });
    council.until_answers(0);
    let node = dir(&council, 0);
    // The only part of a message. The digest that it announces does not match its content.
    let damaged = format!("\0jurat\0\x01{}\x01{}", "\0".repeat(35), "\0".repeat(70));
    let writer = MessageWriter::new(&council, 0);
    let damaged = writer.stamped(writer.message(&damaged), 1);
    council.http(0).post("/api/v1/messages", "application/octet-stream", &damaged).unwrap();
    let (file, saved) = (council.dir().join("map.png"), council.dir().join("saved"));
    fs::write(&file, SECRET).unwrap();
    jurat(["dm", "send", node, "--to", "node-1", "--file", path(&file)]).success();
    assert!(jurat(["dm", "inbox", node]).success().stderr.contains("is damaged"));
    jurat(["dm", "inbox", node, "--save", path(&saved)]).success();
    assert_eq!(fs::read_to_string(saved.join("map.png")).unwrap(), SECRET);
    assert_eq!(council.metric(0, "jurat_mail_unread"), 0);

    send(&council, 0, 0, SECRET).success();
    let keys = Path::new(node).join("data/owner/storage-keys");
    let key = fs::read_dir(&keys).unwrap().next().unwrap().unwrap().path();
    let away = council.dir().join("away");
    fs::rename(&keys, &away).unwrap();
    let refused = jurat(["dm", "erase", node, all(&council)[0]["id"].as_str().unwrap()]);
    assert!(refused.code == Some(1) && refused.stderr.contains("still recoverable"), "{refused:?}");
    fs::rename(away, keys).unwrap();
    until_true("the key to be erased", || !key.exists());
}
