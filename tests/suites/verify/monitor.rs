//! `jurat find KEY --follow` shows each entry of a key once, and notices a source that cheats.

use std::{
    fs::{self, File},
    path::Path,
};

use jurat_tests::{
    ATTESTED, Attestor, Council, Process, TiledLog, command, json_lines, jurat_in, tiled_policy, until_true,
};

use crate::verify::paper::Paper;

fn follow(dir: &Path, policy: &Path) -> Process {
    let key = Attestor::named("press.example").vkey().to_string();
    let mut command = command();
    command.current_dir(dir).args([
        "find",
        &key,
        "--follow",
        "--json",
        "--log",
        "log",
        "--position",
        "position",
    ]);
    command.arg("--policy").arg(policy);
    command.stdout(File::create(dir.join("out")).unwrap()).stderr(File::create(dir.join("err")).unwrap());
    Process(command.spawn().unwrap())
}

fn until_contains(file: &Path, text: &str) {
    until_true(text, || fs::read_to_string(file).is_ok_and(|content| content.contains(text)));
}

#[test]
fn a_monitor_resumes_and_refuses_a_rewritten_log() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let policy = tiled_policy(dir);
    let assert_shows = |range: std::ops::Range<u64>| {
        until_contains(&dir.join("position"), &format!("\"next\":{}", range.end));
        let rows = json_lines(&fs::read_to_string(dir.join("out")).unwrap());
        let shown: Vec<u64> = rows.iter().map(|row| row["index"].as_u64().unwrap()).collect();
        assert_eq!(shown, range.filter(|index| index % 100 == 7).collect::<Vec<_>>());
    };

    let mut log = TiledLog::new(5008, ATTESTED);
    let older = log.clone();
    log.write(&dir.join("log"));
    let monitor = follow(dir, &policy);
    assert_shows(0..5008);
    drop(monitor);

    // The log grows under a running monitor, so its checkpoint is replaced in one step.
    log.grow(5300);
    log.write(&dir.join("log"));
    fs::rename(dir.join("log/checkpoint"), dir.join("newer")).unwrap();
    older.write(&dir.join("log"));
    let monitor = follow(dir, &policy);
    until_contains(&dir.join("err"), "proves no time");
    fs::rename(dir.join("newer"), dir.join("log/checkpoint")).unwrap();
    assert_shows(5008..5300);
    drop(monitor);

    older.write(&dir.join("log"));
    let monitor = follow(dir, &policy);
    until_contains(&dir.join("err"), "stale: it has 5008 entries");
    drop(monitor);

    log.grow(6000);
    *log.files.get_mut("tile/entries/021").unwrap().last_mut().unwrap() ^= 1;
    for (log, complaint) in
        [(log, "is not the one in the checkpoint's tree"), (TiledLog::new(6000, "other"), "fork")]
    {
        log.write(&dir.join("log"));
        assert_eq!(follow(dir, &policy).wait().code(), Some(1));
        until_contains(&dir.join("err"), complaint);
    }
}

#[test]
fn an_old_checkpoint_is_reported() {
    let paper = Paper::new("log.example/paper", 1);
    paper.write_log(Attestor::named("press.example").attest("file"));
    let _monitor = follow(&paper.path("."), &paper.path("policy"));
    until_contains(&paper.path("err"), "stale: nothing after 2026-01-01T00:00:00Z is known");
}

#[test]
fn a_registry_operation_of_the_key_is_reported() {
    let council = Council::start();
    let dir = council.dir();
    let url = council.url(0);
    let [_, key] = ["other", "watched"].map(|name| {
        let made = jurat_in(dir, ["keygen", "--name", name, "-o", name, "--json"]).success().json();
        jurat_in(dir, ["revoke", "--key", name, "--node", &url]).success();
        made["vkey"].as_str().unwrap().to_owned()
    });

    let mut command = command();
    command.current_dir(dir).args(["find", &key, "--follow", "--node", &url, "--position", "position"]);
    let _monitor = Process(command.stderr(File::create(dir.join("err")).unwrap()).spawn().unwrap());
    // An entry with the time precedes each operation, and ten records of standing follow the first.
    until_contains(&dir.join("err"), "registry operation:\n    jurat log entry 13");
    assert!(!fs::read_to_string(dir.join("err")).unwrap().contains("entry 1'"));
}
