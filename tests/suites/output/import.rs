//! `jurat log import`: no file looks better in the new log than in the old.

use std::fs;

use jurat_tests::until_true;

use super::{Solo, assert_says};

const FOUNDER: &str = "--as fed:node-1 --key council/node-1";
const KEYS: [&str; 7] = ["desk", "thief", "heir", "checker", "rotated", "next", "lab"];

/// Runs commands at a log's node, one a line.
fn play(log: &Solo, lines: &str) {
    for line in lines.lines() {
        log.run(&format!("{} --node {{node}}", line.replace("FOUNDER", FOUNDER))).success();
    }
}

/// Returns the outcome of a file for a reader who trusts all keys, and has no receipts.
fn outcome(old: &Solo, log: &Solo, file: &str) -> String {
    log.write(&format!("reader/{file}"), file);
    let pins =
        KEYS.map(|key| format!("--attestor {}", old.path().join(format!("{key}.pub")).display())).join(" ");
    let run = log
        .run(&format!("verify reader/{file} --council council/genesis.json --node {{node}} --json {pins}"));
    run.json_lines().last().unwrap()["outcome"].as_str().unwrap().into()
}

fn with_keys() -> Solo {
    let log = Solo::start();
    for key in KEYS.iter().chain(&["admin", "board"]) {
        log.write(
            &format!("{key}.pub"),
            &log.run(&format!("keygen --name {key} -o {key}.key")).success().stdout,
        );
    }
    log
}

#[test]
fn bad_news_moves_or_keeps_its_statements_back() {
    let old = with_keys();
    old.files("good renewed forged inherited retracted recalled disputed silenced erased late");
    play(
        &old,
        "federation add-attestors desk.pub thief.pub --key desk.key --key thief.key FOUNDER
         federation add-attestors checker.pub rotated.pub --key checker.key --key rotated.key FOUNDER
         attest good retracted recalled disputed silenced erased --key desk.key
         withdraw retracted --reason mistaken --key desk.key
         attest renewed --key rotated.key
         federation rotate-key rotated.pub next.pub --grace 1 --as fed:node-1 --key rotated.key --key next.key
         attest forged --key thief.key
         federation rotate-key thief.pub heir.pub --grace 1 --as fed:node-1 --key thief.key --key heir.key
         attest inherited --key heir.key
         federation revoke-key thief.pub --with-successors --stolen-since 2020-01-01 FOUNDER
         attest disputed --finding staged --key next.key -o dispute.jurat
         attest silenced --finding staged --key checker.key -o finding.jurat
         withdraw finding.jurat --reason theft --key checker.key
         revoke --key checker.key
         federation add-keys admin.pub --threshold 1 --key admin.key FOUNDER
         withdraw recalled --reason order --key admin.key
         federation register fed:lab --name Lab --admin ana.key --key ana.key
         federation add-attestors lab.pub --key lab.key --as fed:lab --key ana.key
         federation dissolve --as fed:lab --key ana.key
         attest late --key lab.key
         federation configure --min-teams 1 FOUNDER
         federation add-team board --member board.pub --key board.key FOUNDER",
    );
    let last_word =
        old.run("attest erased --caption order --key desk.key --node {node} --json").success().json();
    let erase = format!("proposal create --erase {} --description order --team board", last_word["index"]);
    play(&old, &format!("{erase} --key board.key FOUNDER"));
    until_true("the erasure", || outcome(&old, &old, "erased") == "unchecked");

    let new = Solo::start();
    let import = format!("log import --log {{node}} --council council/genesis.json --node {}", new.url);
    let stopped = old.run(&import);
    for words in
        ["by thief+", "by heir+", "by checker+", "by lab+", "was withdrawn, and", "was erased", "--leave-out"]
    {
        assert_says(&stopped, 1, words);
    }
    assert_eq!(new.status()["log_size"], 0);

    for _ in 0..2 {
        let imported = old.run(&format!("{import} --leave-out --json")).success().json();
        assert_eq!((&imported["left_out"], &imported["refused"]), (&6.into(), &0.into()), "{imported}");
    }
    for (file, before, after) in [
        ("good", "trusted", "trusted"),
        ("renewed", "trusted", "trusted"),
        ("forged", "stolen", "unchecked"),
        ("inherited", "stolen", "unchecked"),
        ("retracted", "withdrawn", "withdrawn"),
        ("recalled", "withdrawn", "unchecked"),
        ("disputed", "disputed", "disputed"),
        ("silenced", "unchecked", "disputed"),
        ("erased", "unchecked", "unchecked"),
    ] {
        assert_eq!([outcome(&old, &old, file), outcome(&old, &new, file)], [before, after], "{file}");
    }
    assert_eq!(outcome(&old, &new, "late"), "unchecked");
}

#[test]
fn bad_news_that_can_not_be_read_or_logged_stops_an_import() {
    let old = with_keys();
    let new = Solo::start();
    old.files("good disputed");
    play(
        &old,
        "attest good disputed --key desk.key
         attest disputed --finding staged --key checker.key -o finding.jurat
         revoke --key thief.key",
    );
    let import = |source: &str| {
        old.run(&format!("log import --policy council/policy --node {} --log {source}", new.url))
    };

    // Without the genesis, nobody can rebuild the registry.
    old.run("log export copy --log {node} --policy council/policy").success();
    for name in ["council.json", "genesis.json", "api/v1/council"] {
        let _ = fs::remove_file(old.path().join("copy").join(name));
    }
    assert_says(&import("copy --leave-out"), 3, "revocations can't be read");
    assert_eq!(new.status()["log_size"], 0);

    old.run(&format!("revoke --key checker.key --node {}", new.url)).success();
    assert_says(&import("{node}"), 1, "no other statement was imported");
    assert_eq!(outcome(&old, &new, "good"), "unchecked");
    assert_says(&import("{node} --leave-out"), 1, "1 refused, 1 left out");
    assert_eq!(["good", "disputed"].map(|file| outcome(&old, &new, file)), ["trusted", "unchecked"]);

    old.run("log withhold council/node-1 2 --reason order").success();
    until_true("the withholding", || import("{node} --leave-out").code == Some(3));
    assert_says(&import("{node} --leave-out"), 3, "so nothing was imported");
}
