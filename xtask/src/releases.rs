//! Builds of the last release, with which the present one is compared.

use crate::{
    steps::Step,
    tasks::{step, target_dir},
};

/// The commit of the last release.
pub(crate) const LAST_RELEASE: &str = "c248ee8";

fn folder() -> String {
    target_dir().join("history").join(LAST_RELEASE).display().to_string()
}

/// Returns the steps that unpack the last release, and its folder.
///
/// It is built in a target directory of its own. In a common one, cargo would mistake its crates for those
/// of the present build, whose files have the same paths and are older.
fn unpack() -> (Vec<Step>, String) {
    let folder = folder();
    let steps = vec![
        step("old source: folder", &format!("mkdir -p {folder}")),
        step("old source", &format!("git archive --output {folder}.tar {LAST_RELEASE}")),
        step("old source: unpack", &format!("tar -xf {folder}.tar -C {folder}")),
    ];
    (steps, folder)
}

/// Returns the steps that build the last release for tests, and its path.
pub(crate) fn build_for_tests() -> (Vec<Step>, String) {
    // The program runs for seconds, so optimising it is not worth minutes. Its manifest still optimises cryptography.
    build("--config profile.dev.opt-level=0", "debug")
}

/// Returns the steps that build the last release as it was shipped, and its path.
pub(crate) fn build_as_shipped() -> (Vec<Step>, String) {
    build("--release", "release")
}

fn build(options: &str, profile: &str) -> (Vec<Step>, String) {
    let (mut steps, folder) = unpack();
    steps.push(build_in(&folder, "old build", &format!("--package jurat {options}")));
    (steps, format!("{folder}/target/{profile}/jurat"))
}

/// Returns the step that builds the example `kv` of the last release, which must be unpacked, and its path.
pub(crate) fn build_key_value_store() -> (Step, String) {
    let folder = folder();
    let step = build_in(&folder, "old example", "--package jurat-pbft-net --example kv");
    (step, format!("{folder}/target/debug/examples/kv"))
}

fn build_in(folder: &str, name: &str, options: &str) -> Step {
    let own = format!("--manifest-path {folder}/Cargo.toml --config {folder}/.cargo/config.toml");
    step(name, &format!("cargo build {options} {own} --target-dir {folder}/target"))
}
