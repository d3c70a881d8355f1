//! No slip in a reader's settings lets a stranger's file pass.

use std::{fs, os::unix::fs::symlink, process::Command};

use jurat_tests::{Finished, command, finish};

use crate::verify::{
    fixture::found,
    paper::{Claim, Paper},
};

const CONFIG: &str = "home/.config/jurat/config.toml";

/// A reader who trusts the desk, with one file of the desk's and one of a stranger's.
struct Reader(Paper);

impl Reader {
    fn new() -> Self {
        let paper = Paper::new("log.example/paper", 1);
        paper.attest("good", "good.jurat", &Claim::by("desk"));
        paper.attest("forged", "forged.jurat", &Claim::by("stranger"));
        fs::create_dir_all(paper.path("home/.config/jurat")).unwrap();
        fs::write(paper.path("home/policy"), paper.policy()).unwrap();
        fs::write(paper.path("home/desk.pub"), Claim::by("desk").by.vkey().to_string()).unwrap();
        let reader = Self(paper);
        reader.set("trusted_keys = ['~/desk.pub']");
        reader
    }

    fn set(&self, lines: &str) {
        fs::write(self.0.path(CONFIG), format!("policy = '~/policy'\n{lines}\n")).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut command = command();
        command.env_remove("JURAT_CONFIG").env_remove("XDG_CONFIG_HOME").env("HOME", self.0.path("home"));
        command.current_dir(self.0.path(".")).args(line.split(' '));
        command
    }

    fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }
}

#[track_caller]
fn assert_refused(finished: &Finished, code: i32, words: &str) {
    let is_said = finished.stderr.contains(words) || finished.stdout.contains(words);
    assert!(finished.code == Some(code) && is_said, "{finished:?}");
}

#[test]
fn settings_that_cannot_be_read_stop_verify() {
    let reader = Reader::new();
    let verify = "verify forged --policy policy";
    assert_refused(&reader.run(verify), 1, "UNKNOWN SIGNER");

    let mut named = reader.command(verify);
    named.env("JURAT_CONFIG", "unmounted/config.toml");
    assert_refused(&finish(named), 2, "unmounted/config.toml");
    for slip in ["node = 'a'x", "colour = 'never'", "[[log]]\ntrusted_keys = []"] {
        reader.set(slip);
        assert_refused(&reader.run(verify), 2, "config.toml");
    }
    for line in ["verify --help", "attest -h", "help verify", "--help", "--version"] {
        assert_eq!(reader.run(line).success().stderr, "", "{line}");
    }

    fs::remove_dir_all(reader.0.path("home/.config")).unwrap();
    assert_refused(&reader.run(verify), 1, "UNKNOWN SIGNER");
    symlink("unmounted", reader.0.path("home/.config")).unwrap();
    assert_refused(&reader.run(verify), 2, "config.toml");
}

#[test]
fn an_emptied_list_and_another_log_trust_nobody() {
    let reader = Reader::new();
    assert_eq!(reader.run("verify good --policy policy --json").success().json()["outcome"], "trusted");

    // Anyone can found a log with the same origin, and copy a statement into it.
    let imitation = Paper::new("log.example/paper", 20);
    imitation.attest("good", reader.0.path("copied"), &Claim::by("desk"));
    fs::write(reader.0.path("imitation"), imitation.policy()).unwrap();
    assert_refused(&reader.run("verify good --receipt copied --policy imitation"), 1, "were not used");
    let mut by_environment = reader.command("verify good --receipt copied");
    by_environment.env("JURAT_POLICY", "imitation");
    assert_refused(&finish(by_environment), 1, "were not used");
    reader.run("verify good --receipt copied --policy imitation --attestor home/desk.pub").success();

    fs::remove_file(reader.0.path("home/desk.pub")).unwrap();
    assert_refused(
        &reader.run("verify good"),
        2,
        "desk.pub is neither a public key nor a file, but trusted_keys in",
    );
    reader.run("use --forget home/desk.pub").success();
    for line in ["verify good", "verify forged", "verify forged --policy policy"] {
        assert_refused(&reader.run(line), 1, "UNKNOWN SIGNER");
    }
}

#[test]
fn a_relative_path_takes_no_settings_from_the_working_directory() {
    let reader = Reader::new();
    fs::create_dir_all(reader.0.path("~/.config/jurat")).unwrap();
    let planted =
        format!("policy = '../../../policy'\ntrusted_keys = ['{}']", Claim::by("stranger").by.vkey());
    fs::write(reader.0.path("~/.config/jurat/config.toml"), planted).unwrap();

    for (variable, value, code) in [("XDG_CONFIG_HOME", "~/.config", 1), ("HOME", "~", 2)] {
        let mut verify = reader.command("verify forged");
        verify.env(variable, value);
        assert_eq!(finish(verify).code, Some(code), "{variable}");
    }
}

#[test]
fn federations_count_under_their_own_policy_and_are_never_dropped_silently() {
    let reader = Reader::new();
    for (number, code, words) in
        [(1, 3, "CAN'T CHECK"), (20, 1, "federations in your settings were not used")]
    {
        let (genesis, _) = found("log.example/paper", number);
        fs::write(reader.0.path("home/genesis.json"), serde_json::to_string(&genesis).unwrap()).unwrap();
        reader.set("council = '~/genesis.json'\ntrusted_federations = ['fed:paper']");
        assert_refused(&reader.run("verify forged"), code, words);
    }
}
