//! Builds from the project's history, with which the present one is compared.

use std::{fs, process::Command};

use crate::{
    root,
    steps::Step,
    tasks::{step, target_dir},
};

/// The commit of the last release.
pub(crate) const LAST_RELEASE: &str = "c248ee8";
const PROTOCOL: &str = "crates/member/src/protocol.rs";

fn folder_of(commit: &str) -> String {
    target_dir().join("history").join(commit).display().to_string()
}

/// Returns the steps that unpack a commit, and its folder.
///
/// Each commit is built in a target directory of its own. In a common one, cargo would mistake its crates for those
/// of the present build, whose files have the same paths and are older.
fn unpack(commit: &str) -> (Vec<Step>, String) {
    let folder = folder_of(commit);
    let steps = vec![
        step("old source: folder", &format!("mkdir -p {folder}")),
        step("old source", &format!("git archive --output {folder}.tar {commit}")),
        step("old source: unpack", &format!("tar -xf {folder}.tar -C {folder}")),
    ];
    (steps, folder)
}

/// Returns the steps that build a commit's program for tests, and its path.
pub(crate) fn build_for_tests(commit: &str) -> (Vec<Step>, String) {
    // The program runs for seconds, so optimising it is not worth minutes. Its manifest still optimises cryptography.
    build(commit, "--config profile.dev.opt-level=0", "debug")
}

/// Returns the steps that build the last release as it was shipped, and its path.
pub(crate) fn build_as_shipped() -> (Vec<Step>, String) {
    build(LAST_RELEASE, "--release", "release")
}

fn build(commit: &str, options: &str, profile: &str) -> (Vec<Step>, String) {
    let (mut steps, folder) = unpack(commit);
    steps.push(build_in(&folder, "old build", &format!("--package jurat {options}")));
    (steps, format!("{folder}/target/{profile}/jurat"))
}

/// Returns the step that builds the example `kv` of the last release, which must be unpacked, and its path.
pub(crate) fn build_key_value_store() -> (Step, String) {
    let folder = folder_of(LAST_RELEASE);
    let step = build_in(&folder, "old example", "--package jurat-pbft-net --example kv");
    (step, format!("{folder}/target/debug/examples/kv"))
}

fn build_in(folder: &str, name: &str, options: &str) -> Step {
    let own = format!("--manifest-path {folder}/Cargo.toml --config {folder}/.cargo/config.toml");
    step(name, &format!("cargo build {options} {own} --target-dir {folder}/target"))
}

/// Returns the first commit that names the oldest supported version of the protocol as its newest or its oldest.
pub(crate) fn first_commit() -> Result<String, String> {
    let path = root().join(PROTOCOL);
    let source = fs::read_to_string(path).map_err(|error| format!("can't read {PROTOCOL}: {error}"))?;
    let oldest = source.split_once("OLDEST: Self = Self(").and_then(|(_, rest)| rest.split_once(')'));
    let (oldest, _) = oldest.ok_or_else(|| format!("{PROTOCOL} does not name its oldest version"))?;
    let changed = format!(r"-G(NEWEST|OLDEST): Self = Self\({oldest}\);");
    let mut git = Command::new("git");
    git.args(["log", "--reverse", "--format=%H", &changed, "--", PROTOCOL]).current_dir(root());
    let output = git.output().map_err(|error| format!("git: {error}"))?;
    let commits = String::from_utf8_lossy(&output.stdout);
    let commit = commits.lines().next().map(str::to_owned);
    commit.ok_or_else(|| {
        format!("no commit speaks version {oldest} of the protocol: this needs the project's whole history")
    })
}
