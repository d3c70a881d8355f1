//! The commands in a member's advice, run as they are printed.

use std::fs;

use jurat_tests::{until, until_true};

use super::{Organisation, founded_with};

/// Returns the arguments of the commands in a text.
pub(super) fn commands_in(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| line.strip_prefix("    jurat ")).collect()
}

/// Runs all commands that `doctor` prints for a check, and waits until it no longer advises them.
#[track_caller]
pub(super) fn follow_advice(one: &Organisation, check: &str) {
    let with_commands = || {
        let mut findings = one.run("doctor node --json").json_lines();
        findings.retain(|finding| {
            finding["check"] == check
                && !commands_in(finding["advice"].as_str().unwrap_or_default()).is_empty()
        });
        findings
    };
    let followed = with_commands();
    assert!(!followed.is_empty(), "{check}: {:?}", one.run("doctor node"));
    for command in followed.iter().flat_map(|finding| commands_in(finding["advice"].as_str().unwrap())) {
        one.shell(&format!("jurat {command}")).success();
    }
    until("the advice to end", || {
        let mut present = with_commands();
        present.retain(|finding| followed.iter().any(|old| old["found"] == finding["found"]));
        if present.is_empty() { Ok(()) } else { Err(format!("{present:?}")) }
    });
}

#[test]
fn the_advice_to_a_plain_founder_makes_it_safe() {
    follow_all_advice("open", "known");
}

#[test]
fn the_advice_works_with_known_writers_too() {
    follow_all_advice("known", "limited");
}

/// Founds a council with some terms for writers, and ends with a vote on others.
fn follow_all_advice(terms: &str, later_terms: &str) {
    let all = founded_with(&format!("--writers {terms}"));
    let [press, archive, lab, _] = &all;
    let _nodes = all.each_ref().map(|one| {
        one.accept("").success();
        one.start()
    });
    let lacking = |one: &Organisation| {
        let findings = one.run("doctor node --json").json_lines();
        let open = findings.iter().filter(|finding| finding["verdict"] != "ok");
        open.map(|finding| (finding["check"].as_str().unwrap().to_owned(), finding["needs_person"] == true))
            .collect::<Vec<_>>()
    };
    let is = |expected: &[(&str, bool)]| {
        lacking(press)
            .iter()
            .map(|(check, is_urgent)| (check.as_str(), *is_urgent))
            .eq(expected.iter().copied())
    };

    // Only the missing spare needs a person, unless the node asks for all safeguards.
    until_true("the notes", || {
        is(&[("federation", false), ("federation", true), ("key", false), ("backup", false)])
    });
    let settings = press.node().join("node.toml");
    fs::write(&settings, format!("needs_safeguards = true\n{}", fs::read_to_string(&settings).unwrap()))
        .unwrap();
    until_true("the warnings", || {
        is(&[("backup", true), ("federation", true), ("federation", true), ("key", true)])
    });
    follow_advice(press, "federation");
    follow_advice(press, "backup");
    until_true("the key and the disk", || is(&[("key", true), ("backup", false)]));

    // The backup has the key from before its encryption.
    press
        .shell("printenv JURAT_PASSPHRASE > phrase; jurat passphrase node --new-passphrase-file phrase")
        .success();
    until_true("the old backup", || is(&[("backup", true), ("backup", false)]));
    follow_advice(press, "backup");
    until_true("the disk", || is(&[("backup", false)]));

    let refused = archive.prepare("");
    assert!(refused.code == Some(2) && refused.stderr.contains("set announce = \"127.0.0.1:"), "{refused:?}");

    // A vote's advice works from the node's directory, and as far as it can from its URL.
    press
        .shell(&format!("jurat proposal create --writers {later_terms} --description terms --key node"))
        .success();
    for one in [archive, lab] {
        one.until_status("jurat proposal show", true);
        let remote = one.run(&format!("status {}", one.url())).stdout;
        assert!(remote.contains(&format!("--node {}\n", one.url())), "{remote}");
        one.run(commands_in(&remote).iter().find(|command| command.starts_with("proposal show")).unwrap())
            .success();
        let pending = one.run("pending --node node").stdout;
        one.shell(pending.split("read it with:\n").nth(1).unwrap()).success();
        let local = one.run("status node").stdout;
        for command in commands_in(&local)
            .iter()
            .filter(|command| command.starts_with("proposal") && !command.contains("reject"))
        {
            one.run(command).success();
        }
    }
    press.until_status(&format!("writers    {later_terms}"), true);
}
