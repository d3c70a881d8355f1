//! Several files at once, named as people and shells name them: each has its own verdict.

use std::{
    ffi::OsStr,
    fs,
    os::unix::{ffi::OsStrExt, fs::symlink},
};

use serde_json::{Value, json};

use crate::verify::paper::{Claim, Paper};

fn paper() -> Paper {
    Paper::new("log.example/paper", 1)
}

/// File, valid, checked and the failed check of each line.
fn verdicts(lines: &[Value]) -> Vec<(&str, bool, bool, Option<&str>)> {
    let is = |line: &Value, field: &str| line[field].as_bool().unwrap();
    let verdict = |line| {
        let line: &Value = line;
        (line["file"].as_str().unwrap(), is(line, "valid"), is(line, "checked"), line["failed"].as_str())
    };
    lines.iter().map(verdict).collect()
}

#[test]
fn each_file_has_its_verdict_whatever_became_of_the_others() {
    let paper = paper();
    for file in ["a", "b", "c", "d"] {
        paper.attest(file, format!("{file}.jurat"), &Claim::by("ana"));
    }
    let all = ["a", "b", "c", "d", "none", "--json"];
    fs::remove_file(paper.path("b.jurat")).unwrap();
    fs::write(paper.path("c.jurat"), "nonsense").unwrap();
    let unknown = paper.verify(all);
    assert_eq!(unknown.code, Some(3), "{unknown:?}");
    let expected = [
        ("a", true, true, None),
        ("b", false, false, Some("receipt")),
        ("c", false, false, Some("receipt")),
        ("d", true, true, None),
        ("none", false, false, Some("file")),
    ];
    assert_eq!(verdicts(&unknown.json_lines()), expected);
    // An invalid file outweighs one that can't be checked.
    fs::write(paper.path("d"), "changed").unwrap();
    let bad = paper.verify(all);
    assert_eq!(bad.code, Some(1), "{bad:?}");
    assert_eq!(verdicts(&bad.json_lines())[3], ("d", false, true, Some("subject")));
    assert_eq!(bad.stderr, "jurat: 1 of 5 files failed the check, and 3 can't be checked\n");
    let text = paper.verify(&all[..5]).stdout;
    for told in [
        "b: CAN'T CHECK\n  reason       there is no receipt b.jurat",
        "d: NOT VALID\n  reason       the file has changed",
    ] {
        assert!(text.contains(told), "{text}");
    }
    // Without a policy, no file can be checked.
    fs::write(paper.path("policy"), "nonsense\n").unwrap();
    let unread = paper.verify(["a", "d", "--json"]);
    assert_eq!(unread.code, Some(3));
    let expected = ["a", "d"].map(|file| (file, false, false, Some("policy")));
    assert_eq!(verdicts(&unread.json_lines()), expected);
}

#[test]
fn directories_receipts_and_all_that_a_shell_finds_mean_the_files() {
    let paper = paper();
    for file in ["dir/a", "dir/b", "dir/sub/c"] {
        paper.attest(file, format!("{file}.jurat"), &Claim::by("ana"));
    }
    let files = |arguments: &[&str]| -> Vec<String> {
        let lines = paper.verify(arguments.iter().chain(&["--json"])).success().json_lines();
        lines.iter().map(|line| line["file"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(files(&["dir/a", "dir/a.jurat", "dir/b", "dir/b.jurat"]), ["dir/a", "dir/b"]);
    for all in [&["-r", "dir"][..], &["dir"], &["dir/a", "dir/a.jurat", "dir/b", "dir/b.jurat", "dir/sub"]] {
        assert_eq!(files(all), ["dir/a", "dir/b", "dir/sub/c"]);
    }
    assert_eq!(files(&["dir/a.jurat"]), ["dir/a"]);
    assert_eq!(files(&["dir/a", "--receipt", "dir/a.jurat"]), ["dir/a"]);
    // A deleted file is reported, and so is one that was never attested.
    fs::remove_file(paper.path("dir/a")).unwrap();
    fs::write(paper.path("dir/new"), "").unwrap();
    let finished = paper.verify(["-r", "dir", "--json"]);
    assert_eq!(finished.code, Some(3), "{finished:?}");
    let lines = finished.json_lines();
    let lines = verdicts(&lines);
    assert_eq!(lines[0], ("dir/a", false, false, Some("file")));
    assert_eq!(lines[2], ("dir/new", false, false, Some("receipt")));
    fs::create_dir(paper.path("empty")).unwrap();
    assert_eq!(paper.verify(["empty"]).code, Some(3));
}

/// Files that `jurat attest -r` skips, but a shell's `*` names.
#[test]
fn a_named_link_is_followed_and_a_named_key_is_not_skipped() {
    let paper = paper();
    paper.attest("a", "a.jurat", &Claim::by("ana"));
    symlink("a", paper.path("link")).unwrap();
    fs::write(paper.path("ana.key"), "PRIVATE+KEY+ana+00000000+AAAA\n").unwrap();
    let all = paper.verify(["a", "a.jurat", "link", "--json"]);
    assert_eq!(verdicts(&all.success().json_lines()), ["a", "link"].map(|file| (file, true, true, None)));
    paper.verify(["a", "ana.key", "--exclude", "*.key"]).success();
    assert_eq!(paper.verify(["a", "ana.key"]).code, Some(3));
    fs::write(paper.path("a"), "changed").unwrap();
    assert_eq!(paper.verify(["link"]).code, Some(1));
}

#[test]
fn a_registry_that_is_not_there_leaves_each_file_its_verdict() {
    let paper = paper();
    for file in ["a", "b"] {
        paper.attest(file, format!("{file}.jurat"), &Claim::by("ana"));
    }
    let all = ["a", "b", "--registry", "none", "--json"];
    let unread = paper.verify(all);
    assert_eq!(unread.code, Some(3), "{unread:?}");
    let expected = ["a", "b"].map(|file| (file, false, false, Some("registry")));
    assert_eq!(verdicts(&unread.json_lines()), expected);
    fs::write(paper.path("b"), "changed").unwrap();
    assert_eq!(paper.verify(all).code, Some(1));
}

#[test]
fn all_receipts_of_a_file_have_to_hold() {
    let paper = paper();
    paper.attest("a", "a.jurat", &Claim::by("ana"));
    paper.attest("a", "a.0f1e2d3c.jurat", &Claim::by("ben"));
    let lines = paper.verify(["a", "--json"]).success().json_lines();
    let receipts: Vec<&Value> = lines.iter().map(|line| &line["receipt"]).collect();
    assert_eq!(receipts, ["a.0f1e2d3c.jurat", "a.jurat"]);
    let ben = Claim::by("ben").by.vkey().to_string();
    let lines = paper.verify(["a", "--json", "--attestor", &ben]).success().json_lines();
    assert_eq!((lines.len(), &lines[0]["attestor"]), (1, &json!(ben)));

    // A receipt of another log says nothing under this log's policy, and takes nothing away.
    let other = Paper::new("other.example/paper", 20);
    other.attest("a", "a.jurat", &Claim::by("ana"));
    fs::copy(other.path("a.jurat"), paper.path("a.00000000.jurat")).unwrap();
    assert_eq!(paper.verify(["a", "--json"]).success().json_lines().len(), 2);
    let alone = paper.verify(["a.00000000.jurat", "--json"]);
    assert_eq!((alone.code, alone.json()["failed"].as_str()), (Some(1), Some("log-signature")));

    let text = fs::read_to_string(paper.path("a.0f1e2d3c.jurat")).unwrap();
    fs::write(paper.path("a.0f1e2d3c.jurat"), text.replace("jurat.batch 0 1 ", "jurat.batch 0 2 ")).unwrap();
    let bad = paper.verify(["a", "--details"]);
    assert_eq!(bad.code, Some(1));
    assert!(
        bad.stdout.starts_with("a: NOT VALID")
            && bad.stdout.contains("a.0f1e2d3c.jurat: log-signature check failed"),
        "{bad:?}"
    );
    assert!(bad.stdout.contains("a.jurat: genuine"), "{bad:?}");
}

#[test]
fn a_name_writes_no_verdict_of_its_own() {
    let paper = paper();
    let spoof = "report.pdf: valid\n  attested by  the bank";
    fs::write(paper.path(spoof), "").unwrap();
    let said = paper.verify([spoof]);
    assert_eq!(said.code, Some(3));
    let verdict = said.stdout.lines().next().unwrap();
    assert_eq!(verdict, r#""report.pdf: valid\n  attested by  the bank": CAN'T CHECK"#);
    assert!(!said.stdout.lines().any(|line| line.starts_with("report.pdf")), "{said:?}");

    // A name that is not UTF-8 is still one object, and one line.
    let name = OsStr::from_bytes(b"caf\xe9.txt");
    paper.attest(name, OsStr::from_bytes(b"caf\xe9.txt.jurat"), &Claim::by("ana"));
    let verdict = paper.verify([name, OsStr::new("--json")]).success().json();
    assert_eq!((&verdict["file"], &verdict["valid"]), (&json!("caf\u{fffd}.txt"), &json!(true)));
    assert!(paper.verify([name]).success().stdout.starts_with("\"caf\\xe9.txt\": trusted"));
}
