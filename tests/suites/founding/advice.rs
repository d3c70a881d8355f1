//! The commands in a member's advice, run as they are printed.

use std::fs;

use jurat_tests::until_true;

use super::{Organisation, founded};

/// Returns the commands between quotes in a text.
fn commands_in(text: &str) -> Vec<&str> {
    text.split("'jurat ").skip(1).map(|rest| rest.split('\'').next().unwrap()).collect()
}

/// Runs all commands that `doctor` prints for a check.
#[track_caller]
pub(super) fn follow_advice(one: &Organisation, check: &str) {
    let findings = one.run("doctor node --json").json_lines();
    let advice = findings
        .iter()
        .filter(|finding| finding["check"] == check)
        .filter_map(|finding| finding["advice"].as_str());
    let commands: Vec<_> = advice.flat_map(commands_in).collect();
    assert!(!commands.is_empty(), "{check}: {findings:?}");
    for command in commands {
        one.shell(&format!("jurat {command}")).success();
    }
}

#[test]
fn the_advice_to_a_plain_founder_makes_it_safe() {
    let all = founded();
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
        is(&[("federation", true), ("key", false), ("backup", false), ("federation", false)])
    });
    let settings = press.node().join("node.toml");
    fs::write(&settings, format!("needs_safeguards = true\n{}", fs::read_to_string(&settings).unwrap()))
        .unwrap();
    until_true("the warnings", || {
        is(&[("federation", true), ("key", true), ("backup", true), ("federation", true)])
    });
    follow_advice(press, "federation");
    follow_advice(press, "backup");
    until_true("the key and the disk", || is(&[("key", true), ("backup", false)]));

    // The backup has the key from before its encryption.
    press
        .shell("printenv JURAT_PASSPHRASE > phrase; jurat passphrase node --new-passphrase-file phrase")
        .success();
    until_true("the old backup", || is(&[("backup", true)]));
    follow_advice(press, "backup");
    until_true("the disk", || is(&[("backup", false)]));

    let refused = archive.prepare("");
    assert!(refused.code == Some(2) && refused.stderr.contains("set announce = \"127.0.0.1:"), "{refused:?}");

    // A vote's advice works from the node's directory, and as far as it can from its URL.
    press.shell("jurat proposal create --writers known --description closed --key node").success();
    for one in [archive, lab] {
        one.until_status("jurat proposal show", true);
        let remote = one.run(&format!("status {}", one.url())).stdout;
        one.run(commands_in(&remote).iter().find(|command| command.starts_with("proposal show")).unwrap())
            .success();
        let pending = one.run("pending --node node").stdout;
        one.run(pending.split("read it with: jurat ").nth(1).unwrap()).success();
        let local = one.run("status node").stdout;
        for command in commands_in(&local)
            .iter()
            .filter(|command| command.starts_with("proposal") && !command.contains("reject"))
        {
            one.run(command).success();
        }
    }
    press.until_status("writers    known", true);
}

#[test]
fn the_help_of_a_new_node_promises_no_prompt() {
    let press = Organisation::new("press");
    for command in ["council prepare", "council join", "council replace", "init"] {
        let help = press.run(&format!("{command} --help")).stdout;
        assert!(help.contains("--passphrase-file") && !help.contains("prompt"), "{help}");
    }
}
