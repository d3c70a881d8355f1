//! Building the fuzzer, and running it on its targets.

use std::fs;

use crate::{
    command::CommandLine,
    root,
    selection::SAME_FEATURES,
    steps::Step,
    tasks::{install, target_dir},
    tools::{CARGO_FUZZ, CXX, host},
};

/// The settings of the fuzzer.
pub(crate) struct Fuzzing {
    /// Time for each target.
    seconds: u32,
    build: Build,
    /// Seed of the mutations. With 0, the fuzzer draws one.
    seed: u32,
    /// Seconds after which one input counts as a hang.
    timeout: u32,
}

/// The code that guides the fuzzer.
#[derive(Clone, Copy)]
enum Build {
    /// Only this project's crates, unoptimised. The dependencies are those that the tests have built.
    OwnCrates,
    /// All crates, which cargo-fuzz compiles at this level of optimisation.
    Whole(&'static str),
}

/// The run for each change, which is much shorter than even an unoptimised build.
pub(crate) const BRIEF_FUZZING: Fuzzing =
    Fuzzing { seconds: 2, build: Build::OwnCrates, seed: 1, timeout: 60 };
/// In so short a time, full optimisation would cost more than it gains.
pub(crate) const SHORT_FUZZING: Fuzzing =
    Fuzzing { seconds: 4, build: Build::Whole("1"), seed: 0, timeout: 10 };
const FUZZING: Fuzzing = Fuzzing { seconds: 60, build: Build::Whole("3"), seed: 0, timeout: 10 };

impl Fuzzing {
    /// Returns the step that builds the fuzzer.
    pub(crate) fn build(&self) -> Result<Step, String> {
        let line = match self.build {
            Build::OwnCrates => CommandLine::new(&format!(
                "cargo build {SAME_FEATURES} --package jurat-tests --features jurat-tests/fuzzer --bin fuzz"
            ))
            .env("RUSTC_WORKSPACE_WRAPPER", root().join("tests/fuzz/instrument.sh").display().to_string()),
            // With cargo-fuzz's single unit, the last and largest crates are compiled on one core.
            Build::Whole(level) => CommandLine::new(&format!(
                "cargo fuzz build --release --fuzz-dir tests/fuzz --sanitizer none --codegen-units 16 \
                 --target-dir tests/fuzz/target --target {}",
                host()?
            ))
            .env("CARGO_PROFILE_RELEASE_OPT_LEVEL", level),
        };
        Ok(Step::new("fuzz build", line))
    }

    /// Returns the path of the built fuzzer.
    fn program(&self) -> Result<String, String> {
        Ok(match self.build {
            Build::OwnCrates => target_dir().join("debug/fuzz").display().to_string(),
            Build::Whole(_) => format!("tests/fuzz/target/{}/release/fuzz", host()?),
        })
    }
}

pub(crate) fn fuzz(arguments: &[String]) -> Result<Vec<Step>, String> {
    let (mut target, mut fuzzing) = (None, FUZZING);
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        if argument == "--seconds" {
            let number = arguments.next().and_then(|number| number.parse().ok());
            fuzzing.seconds = number.ok_or("--seconds takes a number")?;
        } else if target.replace(argument.as_str()).is_some() {
            return Err("one target at a time".into());
        }
    }
    let build = fuzzing.build()?;
    Ok([install(&[CXX, CARGO_FUZZ]), vec![build], fuzz_runs(target, &fuzzing)?].concat())
}

/// A run of each target. New inputs found by the fuzzer go to a directory that is not committed.
pub(crate) fn fuzz_runs(target: Option<&str>, fuzzing: &Fuzzing) -> Result<Vec<Step>, String> {
    let mut targets = fuzz_targets()?;
    if let Some(target) = target {
        targets.retain(|known| known == target);
        if targets.is_empty() {
            let known = fuzz_targets()?.join(", ");
            return Err(format!("there is no fuzz target {target:?}; there are {known}"));
        }
    }
    // `cargo fuzz run` would spend seconds on finding that the build is fresh.
    let program = fuzzing.program()?;
    let (mut steps, Fuzzing { seconds, seed, timeout, .. }) = (Vec::new(), fuzzing);
    for target in targets {
        let found = format!("tests/fuzz/target/found/{target}");
        for folder in [&found, "tests/fuzz/artifacts"] {
            fs::create_dir_all(root().join(folder))
                .map_err(|error| format!("can't make {folder}: {error}"))?;
        }
        let line = CommandLine::new(&format!(
            "{program} {found} tests/fuzz/corpus/{target} -artifact_prefix=tests/fuzz/artifacts/{target}- \
             -max_total_time={seconds} -seed={seed} -timeout={timeout} -rss_limit_mb=1024 -verbosity=0"
        ));
        let line = line.env("JURAT_FUZZ_TARGET", &target);
        steps.push(Step::new(format!("fuzz {target}"), line).on_one_core());
    }
    Ok(steps)
}

fn fuzz_targets() -> Result<Vec<String>, String> {
    let folder = root().join("tests/fuzz/corpus");
    let entries =
        fs::read_dir(&folder).map_err(|error| format!("can't list {}: {error}", folder.display()))?;
    let paths = entries.filter_map(Result::ok).map(|entry| entry.path());
    let mut names: Vec<String> = paths
        .filter(|path| path.is_dir())
        .filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned()))
        .collect();
    names.sort_unstable();
    Ok(names)
}
