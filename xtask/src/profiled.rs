//! A release build that the compiler optimises with a profile of attestations.

use std::path::{Path, PathBuf};

use crate::{
    command::CommandLine,
    steps::Step,
    tools::{host, llvm_profdata},
};

/// Returns the steps that build the program, and its path. `training` runs the program in `JURAT_BIN` under load.
pub(crate) fn build_profiled(target: &Path, training: CommandLine) -> Result<(Vec<Step>, PathBuf), String> {
    let (folder, host) = (target.join("profiled"), host()?);
    let program = folder.join(&host).join("release/jurat");
    let path = |name: &str| folder.join(name).display().to_string();
    let (counts, profile) = (path("counts"), path("jurat.profdata"));
    // With `--target`, the flags don't apply to build scripts and macros.
    let build = |name: &str, flags: String| {
        let line = format!("cargo build --release --package jurat --target {host} --target-dir {}", path(""));
        Step::new(name, CommandLine::new(&line).env("RUSTFLAGS", flags))
    };
    let (mut steps, profdata) = llvm_profdata()?;
    // The compiler would make all code small and slow that the training doesn't run, such as hashcash and the paths for
    // other processors. `--sparse` and `-pgso=false` leave that code as in other builds.
    let merge = format!("{profdata} merge --sparse --output {profile} {counts}");
    steps.extend([
        Step::new("old counts", CommandLine::new(&format!("rm -rf {counts}"))),
        build("counting build", format!("-Cprofile-generate={counts}")),
        Step::new("training", training.env("JURAT_BIN", program.display().to_string())),
        Step::new("profile", CommandLine::new(&merge)),
        build("build", format!("-Cprofile-use={profile} -Cllvm-args=-pgso=false")),
    ]);
    Ok((steps, program))
}
