//! A release build that the compiler optimises as a whole, with a profile of attestations.

use std::path::{Path, PathBuf};

use crate::{
    command::CommandLine,
    steps::Step,
    tasks::DIST,
    tools::{host, llvm_profdata},
};

/// Returns the steps that build the program, and its path. `training` runs the program in `JURAT_BIN` under load.
pub(crate) fn build_profiled(target: &Path, training: CommandLine) -> Result<(Vec<Step>, PathBuf), String> {
    let (target, host) = (target.display().to_string(), host()?);
    // Flags and command lines are split at spaces, and one of these lines removes files.
    if target.contains(char::is_whitespace) {
        return Err(format!("{target:?} has a space in it: set CARGO_TARGET_DIR to another path"));
    }
    // Steps go on after a failure, so the program with counters must never be where the final one is expected.
    let [counting, profiled] = ["counting", "profiled"].map(|name| format!("{target}/{name}"));
    let (counts, profile) = (format!("{counting}/counts"), format!("{counting}/jurat.profdata"));
    let program = |folder: &str| format!("{folder}/{host}/{DIST}/jurat");
    // With `--target`, the flags don't apply to build scripts and macros.
    let build = |name: &str, folder: &str, flags: String| {
        let line =
            format!("cargo build --profile {DIST} --package jurat --target {host} --target-dir {folder}");
        // Both builds need the same settings, because function names in the profile depend on them.
        let line = CommandLine::new(&line).env("CARGO_PROFILE_DIST_LTO", "fat");
        Step::new(name, line.env("RUSTFLAGS", flags))
    };
    let (mut steps, profdata) = llvm_profdata()?;
    // The compiler would optimise for size whatever the training doesn't run, such as hashcash and the paths for other
    // processors. `--sparse` and `-pgso=false` prevent that.
    let merge = format!("{profdata} merge --sparse --output {profile} {counts}");
    steps.extend([
        Step::new(
            "old files",
            CommandLine::new(&format!("rm -rf {counts} {profile} {}", program(&profiled))),
        ),
        build("counting build", &counting, format!("-Cprofile-generate={counts}")),
        Step::new("training", training.env("JURAT_BIN", program(&counting))),
        Step::new("profile", CommandLine::new(&merge)),
        build("build", &profiled, format!("-Cprofile-use={profile} -Cllvm-args=-pgso=false")),
    ]);
    Ok((steps, program(&profiled).into()))
}
