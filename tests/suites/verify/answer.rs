//! Each file gets one short answer, on a terminal and in a pipe.

use std::fs;

use jurat_tests::{Attestor, command, finish};
use jurat_verify::PLAIN_TYPE;

use crate::{
    first_use::on_terminal,
    verify::{
        newsroom::Newsroom,
        paper::{Claim, Paper},
    },
};

#[test]
fn a_terminal_gets_the_outcome_the_signer_the_words_and_the_date() {
    let paper = Paper::new("log.example/paper", 1);
    let other = Paper::new("other.example/paper", 20);
    for (file, by, predicate) in [
        ("good/file", "desk", r#"{"caption":"The bridge\nfile: trusted"}"#),
        ("blank/file", "desk", r#"{"caption":""}"#),
        ("false/file", "desk", r#"{"finding":"staged"}"#),
        ("mixed/file", "desk", r#"{"finding":"staged","part":"left"}"#),
        ("remark/file", "desk", r#"{"result":"FAILED"}"#),
        ("stranger/file", "eve", r#"{"caption":"Real"}"#),
        ("changed/file", "desk", "{}"),
        ("renamed", "desk", "{}"),
    ] {
        let claim = Claim { by: Attestor::named(by), kind: PLAIN_TYPE, predicate: Some(predicate) };
        paper.attest(file, format!("{file}.jurat"), &claim);
    }
    fs::write(paper.path("changed/file"), "").unwrap();
    fs::write(paper.path("bare"), "bare").unwrap();
    other.attest("foreign", paper.path("foreign.jurat"), &Claim::by("desk"));
    fs::copy(other.path("foreign"), paper.path("foreign")).unwrap();
    fs::write(paper.path("desk.pub"), Attestor::named("desk").vkey().to_string()).unwrap();
    let verify = |line: &str| {
        let mut command = command();
        command.current_dir(paper.path(".")).args(["verify", "--policy", "policy"]).args(line.split(' '));
        command
    };

    for (line, outcome, told, length) in [
        ("good/file --attestor desk.pub", "trusted (", r#"says         "The bridge\nfile: trusted""#, 5),
        (
            "blank/file --attestor desk.pub",
            "trusted (",
            "no later than 2026-01-01T00:00:01Z, in log.example/paper",
            4,
        ),
        ("false/file --attestor desk.pub", "DISPUTED", r#"FINDING "staged""#, 4),
        ("mixed/file --attestor desk.pub", "DISPUTED", r#""part":"left""#, 4),
        ("remark/file --attestor desk.pub", "REFUSED (no statement vouches", "FAILED", 6),
        ("renamed --attestor desk.pub", "trusted (", "under another name: file", 5),
        ("renamed --attestor desk.pub --strict", "REFUSED", "under another name: file", 6),
        ("stranger/file", "UNKNOWN SIGNER", "a key that calls itself eve", 5),
        ("stranger/file --attestor desk.pub", "UNKNOWN SIGNER", "a key that calls itself eve", 5),
        ("false/file", "UNKNOWN SIGNER", "its signer logged a finding", 6),
        ("changed/file", "NOT VALID", "the file has changed", 2),
        ("foreign", "UNKNOWN LOG", "other.example/paper", 2),
        ("bare", "CAN'T CHECK", "there is no receipt", 2),
    ] {
        let Some(shown) = on_terminal(&verify(line)) else { return };
        let first = format!("{}: {outcome}", line.split(' ').next().unwrap());
        assert!(shown.stdout.starts_with(&first) && shown.stdout.contains(told), "{line}: {shown:?}");
        let piped = finish(verify(line));
        assert_eq!((piped.stdout.trim(), piped.code), (shown.stdout.as_str(), shown.code));
        assert_eq!(
            (shown.stdout.lines().count(), shown.code == Some(0)),
            (length, outcome == "trusted ("),
            "{shown:?}"
        );
    }

    for flag in ["--details", "--json"] {
        let line = format!("blank/file --attestor desk.pub {flag}");
        assert_eq!(on_terminal(&verify(&line)).unwrap().stdout, finish(verify(&line)).stdout.trim());
    }
}

#[test]
fn a_folder_gets_its_exceptions_and_a_total() {
    let paper = Paper::new("log.example/paper", 1);
    let attest = |file: &str, predicate| {
        let claim = Claim { by: Attestor::named("desk"), kind: PLAIN_TYPE, predicate: Some(predicate) };
        paper.attest(file, format!("{file}.jurat"), &claim);
    };
    for number in 0..30 {
        attest(&format!("box/{number}/file"), "{}");
    }
    let desk = Attestor::named("desk").vkey().to_string();
    let verify = || {
        let mut command = command();
        command.current_dir(paper.path(".")).args([
            "verify",
            "box",
            "--policy",
            "policy",
            "--attestor",
            &desk,
        ]);
        command
    };

    let Some(shown) = on_terminal(&verify()) else { return };
    assert!(shown.success().stdout.contains("30 files: all trusted"), "{shown:?}");
    assert!(shown.stdout.contains("not checked") && shown.stdout.lines().count() <= 5, "{shown:?}");

    fs::write(paper.path("box/7/file"), "changed").unwrap();
    attest("box/remark/file", r#"{"result":"FAILED"}"#);
    attest("box/renamed", "{}");
    let shown = on_terminal(&verify()).unwrap();
    for words in
        ["7/file: NOT VALID", "FAILED", "under another name", "32 files: 3 shown above, 29 more trusted"]
    {
        assert!(shown.stdout.contains(words), "{shown:?}");
    }
    let piped = finish(verify());
    assert!(
        shown.code == piped.code && piped.stdout.lines().all(|line| shown.stdout.contains(line)),
        "{piped:?}"
    );
}

#[test]
fn a_yanked_download_is_called_withdrawn_although_its_provenance_stands() {
    let room = Newsroom::start();
    room.attest("app", "desk");
    room.submit("attest app --key namesake.key --type urn:provenance -o provenance");
    room.submit("withdraw app --reason corrupt --key desk.key");
    fs::copy(room.path("app"), room.path("renamed")).unwrap();
    let verify = |line: &str| {
        let signers = "--attestor desk.pub --attestor namesake.pub";
        room.command(&format!("verify {line} {signers} --council council.json --node {{node}}"))
    };

    for line in ["app --type urn:sbom", "app --strict --type urn:sbom"] {
        let Some(shown) = on_terminal(&verify(line)) else { return };
        assert!(shown.stdout.starts_with("app: WITHDRAWN (") && shown.code == Some(1), "{line}: {shown:?}");
        assert!(shown.stdout.contains("corrupt") && !shown.stdout.contains("--attestor"), "{shown:?}");
    }
    for line in ["app", "app --strict", "renamed --strict"] {
        let Some(shown) = on_terminal(&verify(line)) else { return };
        let first = format!("{}: WITHDRAWN (", line.split(' ').next().unwrap());
        assert!(shown.stdout.starts_with(&first) && shown.code == Some(1), "{line}: {shown:?}");
        assert!(shown.stdout.contains("\"corrupt\""), "{shown:?}");
        assert!(!shown.stdout.contains("--type"), "{shown:?}");
    }
    assert!(!on_terminal(&verify("app --strict --details")).unwrap().stdout.contains("--type"));
    let piped = finish(verify("app --strict"));
    assert!(piped.code == Some(1) && piped.stdout.starts_with("app: WITHDRAWN"), "{piped:?}");

    // Another author's provenance still counts, and so does their plain statement.
    let provenance = on_terminal(&verify("app --strict --receipt provenance --type urn:provenance")).unwrap();
    assert!(provenance.success().stdout.starts_with("app: trusted"), "{provenance:?}");
    room.submit("attest app --key namesake.key");
    assert!(on_terminal(&verify("app --type urn:sbom")).unwrap().stdout.starts_with("app: WITHDRAWN"));
    assert!(on_terminal(&verify("app --strict")).unwrap().success().stdout.starts_with("app: trusted"));
}
