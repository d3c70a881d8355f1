//! A council with two builds: one from the project's history, and the present one.
//!
//! The old build is from the first commit whose program speaks the oldest version of the protocol that the
//! present one supports. So the two programs are as far apart as they may be.

use std::{fs, path::Path, process::Command};

use crate::{command::CommandLine, root, steps::Step};

const PROTOCOL: &str = "crates/member/src/protocol.rs";

/// Returns the steps that build the old program, unless it exists already, and its path.
///
/// The old build has a target directory of its own. In a common one, cargo would mistake its crates for those
/// of the present build, whose files have the same paths and are older.
pub(crate) fn build_first(target: &Path) -> Result<(Vec<Step>, String), String> {
    let commit = first_commit()?;
    let folder = target.join("first-build").join(&commit);
    let (kept, archive, source) = (folder.join("jurat"), folder.join("source.tar"), folder.join("source"));
    let is_there = kept.exists();
    let built = folder.join("target");
    let [kept, archive, source, built] =
        [&kept, &archive, &source, &built].map(|path| path.display().to_string());
    if is_there {
        return Ok((Vec::new(), kept));
    }
    let step = |name: &str, line: String| Step::new(name, CommandLine::new(&line));
    // The program runs for seconds, so optimising it is not worth minutes. Its manifest still optimises cryptography.
    let manifest = format!("--manifest-path {source}/Cargo.toml --config profile.dev.opt-level=0");
    let steps = vec![
        step("old source: folder", format!("mkdir -p {source}")),
        step("old source", format!("git archive --output {archive} {commit}")),
        step("old source: unpack", format!("tar -xf {archive} -C {source}")),
        step("old build", format!("cargo build --package jurat {manifest} --target-dir {built}")),
        step("old build: keep", format!("cp {built}/debug/jurat {kept}")),
    ];
    Ok((steps, kept))
}

/// Returns the first commit that names the oldest supported version of the protocol as its newest or its oldest.
fn first_commit() -> Result<String, String> {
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
