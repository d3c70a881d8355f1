//! Logs of other programs: real checkpoints, other key types and names, and entries of unknown formats.

use std::fs;

use jurat_crypto::{KeyName, MlDsaSigningKey, MlDsaVkey};
use jurat_log::{Checkpoint, MlDsaCosignature, Note, Policy, Receipt, UnixSeconds, leaf_hash};
use jurat_tests::{TILED_ORIGIN, TiledLog, jurat, jurat_in, path};
use serde_json::Value;

use super::{OtherLog, ask, plain::lone_witness, witness_key};

const VECTORS: &str = include_str!("../../vectors/merkle/public_logs.json");

/// Returns a key of type 0x06 that is not named after the log, and the checkpoint signed with it.
fn signed_with_ml_dsa(note: &Note) -> (String, String) {
    let key = MlDsaSigningKey::from_seed(&[3; 32]);
    let vkey = MlDsaVkey::new(KeyName::new("signer.example").unwrap(), key.verifying_key().clone());
    let checkpoint = Checkpoint::parse(note.text()).unwrap();
    let line = MlDsaCosignature::sign(&checkpoint, vkey.name(), &key, UnixSeconds::UNDATED).to_line(&vkey);
    (vkey.to_string(), Note::new(note.text().clone(), line).to_string())
}

#[test]
fn public_logs_are_cosigned() {
    let witness = lone_witness();
    let dir = path(&witness.members()[0].dir);
    let vectors: Value = serde_json::from_str(VECTORS).unwrap();
    let pairs = |list: &str, field: &str| -> Vec<(String, String)> {
        let pair = |log: &Value| (log["vkey"].as_str().unwrap().into(), log[field].as_str().unwrap().into());
        vectors[list].as_array().unwrap().iter().map(pair).collect()
    };
    for (vkey, origin) in pairs("logs", "origin") {
        jurat(["witness", "trust", dir, &vkey, "--origin", &origin]).success();
    }
    assert_eq!(jurat(["witness", "list", dir, "--json"]).success().json_lines().len(), 14);

    let ml_dsa = signed_with_ml_dsa(&OtherLog::new("log.example/later", "", 5).checkpoint(5));
    for (vkey, note) in pairs("checkpoints", "note").into_iter().chain([ml_dsa]) {
        let origin = note.lines().next().unwrap();
        let offer = |note: &str| ask(witness.http(0), &format!("old 0\n\n{note}"));
        jurat(["witness", "trust", dir, &vkey, "--origin", origin]).success();
        let altered = note.replacen('\n', "\n1", 1);
        assert_eq!(offer(&altered).status, 403, "{origin}");
        let answer = offer(&note);
        assert_eq!(answer.status, 200, "{origin}: {}", answer.text());
        assert_eq!(offer(&note).status, 409, "{origin}");

        let policy =
            format!("origin {origin}\nlog {vkey}\nwitness w {}\nquorum w\n", witness_key(&witness, 0));
        let policy = Policy::parse(&Policy::parse(policy.as_bytes()).unwrap().to_bytes()).unwrap();
        let cosigned = Note::parse(format!("{note}{}", answer.text()).as_bytes()).unwrap();
        assert!(!policy.check(&cosigned).unwrap().extensions_agreed);
        let unwitnessed =
            Policy::parse(policy.to_string().replace("quorum w", "quorum none").as_bytes()).unwrap();
        assert!(unwitnessed.check(&Note::parse(altered.as_bytes()).unwrap()).is_err());

        jurat(["witness", "forget", dir, origin]).success();
        assert_eq!(offer(&note).status, 404, "{origin}");
    }

    let (vkey, _) = &pairs("logs", "origin")[0];
    assert_eq!(jurat(["witness", "trust", dir, vkey, "--origin", witness.origin()]).code, Some(2));
}

#[test]
fn a_log_of_another_program_is_read_proven_mirrored_and_convicted() {
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| jurat_in(dir.path(), line.split(' '));
    let [(vkey, note), _] = ["log", "fork"].map(|history| {
        let mut log = TiledLog::new(300, history);
        let (vkey, note) = signed_with_ml_dsa(&Note::parse(&log.files["checkpoint"]).unwrap());
        log.files.insert("checkpoint".into(), note.clone().into());
        log.write(&dir.path().join(history));
        (vkey, note)
    });
    fs::write(dir.path().join("policy"), format!("origin {TILED_ORIGIN}\nlog {vkey}\nquorum none\n"))
        .unwrap();

    assert!(run("log entry 299 --log log -p policy").success().stdout.contains("log entry 299"));
    let entry = run("log entry 3 --log log -p policy --json").success().json();
    assert_eq!(entry["kind"], "opaque");
    assert_eq!(entry["data"], data_encoding::BASE64.encode(b"log entry 3"));

    run("log prove 3 --log log -p policy -o proof").success();
    let receipt = Receipt::parse(&fs::read(dir.path().join("proof")).unwrap()).unwrap();
    let tree = Checkpoint::parse(Note::parse(note.as_bytes()).unwrap().text()).unwrap();
    receipt.proof().verify(receipt.index(), tree.size(), &leaf_hash(b"log entry 3"), tree.root()).unwrap();

    let copy = run("mirror add mirror log -p policy --json").success().json();
    assert_eq!(run("mirror sync mirror --json").success().json()["log_size"], 300);
    let copied = dir.path().join(copy["dir"].as_str().unwrap()).join("checkpoint");
    fs::File::open(copied).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    for command in ["mirror sync mirror", "mirror list mirror"] {
        assert!(run(command).success().stdout.contains("unchanged since 1970-01-01"), "{command}");
    }

    run("evidence make log/checkpoint fork/checkpoint -o evidence").success();
    assert_eq!(run("evidence verify evidence --policy policy --json").success().json()["both"][0], vkey);
}

#[test]
fn a_policy_of_sigsum_gets_advice() {
    let error = Policy::parse(format!("witness w {}\nquorum w\n", "ab".repeat(32)).as_bytes()).unwrap_err();
    assert!(error.to_string().contains("jurat vkey"), "{error}");
}

#[test]
fn event_streams_forbid_buffering() {
    use std::io::{BufRead as _, BufReader, Write as _};

    let node = lone_witness();
    let mut stream = node.http(0).connect().unwrap();
    write!(stream, "GET /api/v1/events?topic={} HTTP/1.1\r\nHost: node\r\n\r\n", "ab".repeat(32)).unwrap();
    let mut head = BufReader::new(stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
    assert!(head.any(|line| line == "x-accel-buffering: no"));
}
