//! The tasks, with their names, descriptions and steps.

use std::{fs, path::PathBuf};

use crate::{
    checks::{check, ci, test},
    command::CommandLine,
    full::full,
    profiled::build_profiled,
    releases::{self, LAST_RELEASE},
    root,
    steps::Step,
    test_programs, tidy,
    tools::{
        CARGO_FUZZ, CHROMIUM, CXX, IPROUTE, NGINX, NODE_JS, OPENSSH, PROMTOOL, STRACE, TOR, Tool, host,
        path_with_peers, seaweedfs,
    },
};

/// A task of `cargo xtask`.
pub(crate) struct Task {
    pub(crate) name: &'static str,
    pub(crate) arguments: &'static str,
    pub(crate) about: &'static str,
    pub(crate) run: Run,
}

/// The implementation of a task.
pub(crate) enum Run {
    /// Steps, created from the task's arguments.
    Steps(fn(&[String]) -> Result<Vec<Step>, String>),
    /// A check that runs in this process, and returns true if it passes.
    Here(fn() -> bool),
}

pub(crate) const TASKS: &[Task] = &[
    Task {
        name: "check",
        arguments: "",
        about: "format, house rules, types and lints: a quick answer while editing",
        run: Run::Steps(check),
    },
    Task {
        name: "test",
        arguments: "",
        about: "what a change must pass, with nothing but the Rust toolchain",
        run: Run::Steps(test),
    },
    Task {
        name: "ci",
        arguments: "",
        about: "the short checks that need tools, installed if missing: dependency policy, peers, packages, pages, chaos",
        run: Run::Steps(ci),
    },
    Task {
        name: "full",
        arguments: "[PART]...",
        about: "the long checks: documentation, items, upgrade, crates, interop, release, platforms, fuzz, histories, sim, chaos",
        run: Run::Steps(full),
    },
    Task {
        name: "platforms",
        arguments: "",
        about: "types for Windows and macOS; councils and TLS on an emulated ARM and a plain x86-64",
        run: Run::Steps(crate::platforms::platforms),
    },
    Task {
        name: "items",
        arguments: "",
        about: "the signatures of all public Rust items, beside those of the last release; needs Python",
        run: Run::Steps(|arguments| none(arguments).map(|()| releases::compare_items())),
    },
    Task {
        name: "test-programs",
        arguments: "",
        about: "only the unit tests and suites, several programs at a time",
        run: Run::Here(test_programs::run),
    },
    Task {
        name: "integration",
        arguments: "[SUITE]",
        about: "the suites in tests/suites, with real processes: one by name, or all",
        run: Run::Steps(integration),
    },
    Task {
        name: "interop",
        arguments: "",
        about: "foreign implementations: securesystemslib on envelopes, a reader of the log and a simple peer in Python, Tor, Reticulum, nginx, SeaweedFS, OpenSSH, bagit",
        run: Run::Steps(interop),
    },
    Task {
        name: "upgrade",
        arguments: "",
        about: "councils of the last release and of the oldest protocol, upgraded member by member under load",
        run: Run::Steps(upgrade),
    },
    Task {
        name: "packages",
        arguments: "",
        about: "the packages in JavaScript and Python against `jurat verify`, and the pages in a real browser",
        run: Run::Steps(packages),
    },
    Task {
        name: "package",
        arguments: "[--debug | --profiled]",
        about: "a Debian package and an archive in target/package; --debug packs the tested program, --profiled a faster program",
        run: Run::Steps(package),
    },
    Task {
        name: "sim",
        arguments: "[--seed N] [--seeds N] [--scenario S] [--trace] [--survey]",
        about: "whole councils in virtual time: 2000 seeds if not told otherwise, or one",
        run: Run::Steps(sim),
    },
    Task {
        name: "fuzz",
        arguments: "[TARGET] [--seconds N]",
        about: "coverage-guided fuzzing of one target or all, 60 seconds each if not told otherwise",
        run: Run::Steps(fuzz),
    },
    Task {
        name: "chaos",
        arguments: "[--seconds N] [--seed N] [--smoke]",
        about: "real processes killed, paused, cut apart and without disk, under load; 600 seconds if not told otherwise",
        run: Run::Steps(chaos),
    },
    Task {
        name: "avx512",
        arguments: "",
        about: "the code for AVX-512 in an interpreter, for processors without it; needs nightly Rust with Miri",
        run: Run::Steps(avx512),
    },
    Task {
        name: "tidy",
        arguments: "",
        about: "the house rules that no linter knows",
        run: Run::Here(|| tidy::run(root())),
    },
    Task {
        name: "bench",
        arguments: "[--quick] [--commit | --profiled] [NAME]...",
        about: "the benchmarks in tests/bench, beside the committed figures; --quick for an answer within minutes, --profiled for nodes built with a profile",
        run: Run::Steps(bench),
    },
];

/// The settings of the fuzzer.
pub(crate) struct Fuzzing {
    /// Time for each target.
    seconds: u32,
    /// Level of optimisation.
    level: &'static str,
}

/// In so short a time, full optimisation would cost more than it gains.
pub(crate) const SHORT_FUZZING: Fuzzing = Fuzzing { seconds: 4, level: "1" };
const FUZZING: Fuzzing = Fuzzing { seconds: 60, level: "3" };

impl Fuzzing {
    /// Returns the step that builds the fuzzer.
    pub(crate) fn build(&self) -> Result<Step, String> {
        // With cargo-fuzz's single unit, the last and largest crates are compiled on one core.
        let line = CommandLine::new(&format!(
            "cargo fuzz build --release --fuzz-dir tests/fuzz --sanitizer none --codegen-units 16 \
             --target-dir tests/fuzz/target --target {}",
            host()?
        ));
        Ok(Step::new("fuzz build", line.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", self.level)))
    }
}

fn integration(arguments: &[String]) -> Result<Vec<Step>, String> {
    let suite = match arguments {
        [] => "--tests".into(),
        [suite] if suite == "sim" => "--test histories".into(),
        [suite] => format!("--test {suite}"),
        _ => return Err("one suite at a time".into()),
    };
    Ok(vec![
        step("build", "cargo build --package jurat --package jurat-tests --package jurat-sim --all-targets"),
        Step::new(
            "integration",
            with_binary(&format!(
                "cargo test --package jurat-tests --package jurat-sim {suite} --no-fail-fast"
            )),
        ),
    ])
}

pub(crate) fn interop(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments).map(|()| [install(&[TOR]), interop_with("")].concat())
}

/// Returns the steps that install the programs of others, and run the tests that `filter` selects.
pub(crate) fn interop_with(filter: &str) -> Vec<Step> {
    // Use a separate environment, so that the tests don't depend on other installed packages.
    let python = "target/interop/bin/python";
    let mut steps = install(&[NGINX, OPENSSH, STRACE]);
    steps.extend(seaweedfs());
    steps.extend([
        step("build", "cargo build --workspace --all-targets"),
        step("python", "python3 -m venv target/interop"),
        step(
            "libraries",
            &format!(
                "{python} -m pip install --quiet securesystemslib[crypto]==1.6.0 in-toto-attestation==0.9.3 bagit==1.9.0 rns==1.5.7"
            ),
        ),
        step("DSSE", &format!("{python} tests/interop/dsse.py {}", binary().display())),
        Step::new(
            "programs of others",
            with_binary(&format!("cargo test --workspace --test interop -- {filter}")).env("PATH", path_with_peers()),
        )
        .without_skipping(),
    ]);
    steps
}

pub(crate) fn upgrade(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let mut steps = vec![step("build", "cargo build --workspace --all-targets")];
    // Only the oldest program leaves its view when it times out alone.
    for (commit, filter) in [(LAST_RELEASE.to_owned(), "under_load"), (releases::first_commit()?, "")] {
        let (build, program) = releases::build_for_tests(&commit);
        let suite = with_binary(&format!("cargo test --workspace --test upgrade {filter}"));
        steps.extend(build);
        steps.push(Step::new(format!("upgrade from {commit:.7}"), suite.env("JURAT_FIRST_BUILD", program)));
    }
    Ok(steps)
}

/// Takes the verdicts of `jurat verify` on thousands of altered receipts. The other implementations have to
/// agree with them.
pub(crate) fn packages(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let python = "target/interop/bin/python";
    let cases = target_dir().join("altered.json").display().to_string();
    let with_cases =
        |name, line: &str| Step::new(name, with_binary(line).env("JURAT_CASES", &cases)).without_skipping();
    let mut steps = install(&[NODE_JS, CHROMIUM]);
    steps.extend([
        step("build", "cargo build --workspace --all-targets"),
        step("npm packages", "npm ci --prefix packages --no-audit --no-fund"),
        step("pages as built", "node packages/page/build.js --check"),
        step("JavaScript lints", "npm --prefix packages run lint"),
        step("JavaScript types", "npm --prefix packages run types"),
        step("python", "python3 -m venv target/interop"),
        step(
            "Python package",
            &format!(
                "{python} -m pip install --quiet -r packages/python/requirements-dev.txt packages/python"
            ),
        ),
        step("Python lints", &format!("{python} -m ruff check .")),
        step("Python format", &format!("{python} -m ruff format --check .")),
        step("Python types", &format!("{python} -m mypy")),
        step(
            "altered receipts",
            &format!("{python} packages/receipts/alter.py {} {cases}", binary().display()),
        ),
        with_cases("JavaScript", "npm --prefix packages test --workspace js"),
        with_cases("Python", &format!("{python} -m unittest discover packages/python/tests")),
        with_cases("browser", "npm --prefix packages test --workspace page"),
    ]);
    Ok(steps)
}

/// Builds the packages that people install, and checks the monitoring files.
pub(crate) fn package(arguments: &[String]) -> Result<Vec<Step>, String> {
    let ((build, program), compression) = match arguments {
        [] => (build_release(false)?, "6"),
        [word] if word == "--profiled" => (build_release(true)?, "6"),
        [word] if word == "--debug" => {
            ((vec![step("build", "cargo build --workspace --all-targets")], binary()), "0")
        }
        _ => return Err("there is only --debug or --profiled".into()),
    };
    let pack = format!("packaging/pack.sh {} {}", program.display(), package_dir().display());
    let mut steps = install(&[PROMTOOL]);
    steps.push(step("alerts", "promtool test rules packaging/monitoring/alerts.test.yml"));
    steps.extend(build);
    steps.extend([
        Step::new("package", CommandLine::new(&pack).env("DPKG_DEB_COMPRESSOR_LEVEL", compression)),
        step("unit and container file", &format!("packaging/check.sh {}", program.display())),
    ]);
    Ok(steps)
}

/// Doesn't use a release build: most of the time is spent on signatures, which are optimized in any case, and
/// overflows are detected.
#[expect(clippy::unnecessary_wraps, reason = "all tasks have one signature")]
pub(crate) fn sim(arguments: &[String]) -> Result<Vec<Step>, String> {
    let optimized = "--config profile.dev.lto=false --config profile.dev.package.jurat-exchange.opt-level=2";
    let line = CommandLine::new(&format!("cargo run {optimized} --package jurat-sim --"));
    Ok(vec![Step::new("simulation", line.args(arguments)).long()])
}

fn avx512(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let line = CommandLine::new(
        "rustup run nightly cargo miri test --package jurat-lanes --test widest --target x86_64-unknown-linux-gnu",
    );
    Ok(vec![Step::new("AVX-512", line.env("RUSTFLAGS", "-Ctarget-feature=+avx512f,+avx512bw,+avx512dq"))])
}

fn fuzz(arguments: &[String]) -> Result<Vec<Step>, String> {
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
    let program = format!("tests/fuzz/target/{}/release/fuzz", host()?);
    let (mut steps, seconds) = (Vec::new(), fuzzing.seconds);
    for target in targets {
        let found = format!("tests/fuzz/target/found/{target}");
        for folder in [&found, "tests/fuzz/artifacts"] {
            fs::create_dir_all(root().join(folder))
                .map_err(|error| format!("can't make {folder}: {error}"))?;
        }
        let line = CommandLine::new(&format!(
            "{program} {found} tests/fuzz/corpus/{target} -artifact_prefix=tests/fuzz/artifacts/{target}- \
             -max_total_time={seconds} -timeout=10 -rss_limit_mb=1024 -verbosity=0"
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

/// Runs nodes as they are shipped, since it also measures. Building them together with the tests would give them the
/// tests' features. The short run has no meaningful measurements, and uses the build of the tests.
pub(crate) fn chaos(arguments: &[String]) -> Result<Vec<Step>, String> {
    let is_smoke = arguments.iter().any(|argument| argument == "--smoke");
    let (build, node) = if is_smoke { (Vec::new(), binary()) } else { build_release(false)? };
    let mut steps = install(&[IPROUTE]);
    steps.push(step("chaos build", "cargo build --workspace --all-targets"));
    steps.extend(build);

    let program = target_dir().join("debug/chaos");
    let figures = target_dir().join("chaos.json");
    let run =
        CommandLine::new(&format!("{} --json {}", program.display(), figures.display())).args(arguments);
    steps.push(Step::new("chaos", run.env("JURAT_BIN", node.display().to_string())));
    Ok(steps)
}

fn bench(arguments: &[String]) -> Result<Vec<Step>, String> {
    let (flags, names): (Vec<_>, Vec<_>) = arguments.iter().cloned().partition(|word| word.starts_with("--"));
    let (profiled, flags): (Vec<_>, Vec<_>) = flags.into_iter().partition(|flag| flag == "--profiled");
    if !profiled.is_empty() && flags.iter().any(|flag| flag == "--commit") {
        return Err("the committed figures are those of the ordinary build: leave out --profiled".into());
    }
    // This one runs only by name: its peers need a C compiler, and take ten minutes to build.
    let (consensus, others): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| name == "consensus");
    if !profiled.is_empty() && !consensus.is_empty() {
        return Err("consensus runs no nodes: leave out --profiled".into());
    }
    let mut steps = Vec::new();
    if consensus.is_empty() || !others.is_empty() {
        let (build, program) = build_release(!profiled.is_empty())?;
        let mut line = benchmarks("tests/bench").args(&flags).args(&others);
        let is_paired = others.is_empty() || others.iter().any(|name| name == "attest" || name == "compare");
        if is_paired && std::env::var_os("JURAT_OTHER_BIN").is_none() {
            let (build, release) = releases::build_as_shipped();
            steps.extend(build);
            line = line.env("JURAT_OTHER_BIN", release);
        }
        steps.extend(build);
        steps.push(Step::new("bench", line.env("JURAT_BIN", program.display().to_string())).long());
    }
    if !consensus.is_empty() {
        steps.push(Step::new("consensus", benchmarks("tests/bench/ordering").args(&flags)));
    }
    Ok(steps)
}

/// Creates a line that runs the benchmarks in a folder.
fn benchmarks(folder: &str) -> CommandLine {
    // Use the target directory of the project's own build, so that most shared crates are built only once.
    let target = target_dir().display().to_string();
    CommandLine::new(&format!(
        "cargo run --release --target-dir {target} --manifest-path {folder}/Cargo.toml --"
    ))
}

/// Returns the steps that build the program for release, and its path.
fn build_release(is_profiled: bool) -> Result<(Vec<Step>, PathBuf), String> {
    if is_profiled {
        let training = benchmarks("tests/bench").args(&["--quick".into(), "attest".into()]);
        return build_profiled(&target_dir(), training);
    }
    Ok((vec![step("build", "cargo build --release --package jurat")], target_dir().join("release/jurat")))
}

pub(crate) fn step(name: &str, line: &str) -> Step {
    Step::new(name, CommandLine::new(line))
}

pub(crate) fn install(tools: &[Tool]) -> Vec<Step> {
    tools.iter().flat_map(Tool::install_if_missing).collect()
}

pub(crate) fn none(arguments: &[String]) -> Result<(), String> {
    if arguments.is_empty() { Ok(()) } else { Err("no arguments are taken".into()) }
}

/// Creates a line that runs the integration suites with [`binary`].
pub(crate) fn with_binary(line: &str) -> CommandLine {
    CommandLine::new(line).env("JURAT_BIN", binary().display().to_string())
}

/// Returns the directory of built packages.
pub(crate) fn package_dir() -> PathBuf {
    target_dir().join("package")
}

/// Returns the target directory of this build.
pub(crate) fn target_dir() -> PathBuf {
    binary().ancestors().nth(2).map(PathBuf::from).unwrap_or_default()
}

/// Returns the path of the `jurat` program next to this one.
fn binary() -> PathBuf {
    std::env::current_exe().unwrap_or_default().with_file_name("jurat")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(Into::into).collect()
    }

    #[test]
    fn arguments_that_make_no_sense_are_refused() {
        for (task, arguments) in [
            (test as fn(&[String]) -> _, "fast"),
            (integration, "council faults"),
            (interop, "dsse"),
            (fuzz, "no-such-target"),
            (fuzz, "note receipt"),
            (fuzz, "note --seconds soon"),
            (fuzz, "note --seconds"),
            (package, "--debug --profiled"),
            (bench, "--profiled attest --commit"),
        ] {
            let refused: Result<Vec<Step>, String> = task(&words(arguments));
            assert!(refused.is_err(), "{arguments}");
        }
    }

    #[test]
    fn the_program_that_is_built_with_the_profile_is_the_one_measured() {
        let steps = bench(&words("--profiled --quick scale")).unwrap();
        let lines: Vec<String> = steps.iter().map(|step| step.line.to_string()).collect();
        let [.., counting, training, _, build, run] = lines.as_slice() else { panic!("{lines:?}") };
        assert!(counting.contains("-Cprofile-generate=") && build.contains("-Cprofile-use="), "{lines:?}");
        assert!([counting, build].iter().all(|line| line.contains("_LTO=fat")), "{lines:?}");
        let program = |folder: &str| format!("/{folder}/{}/release/jurat", host().unwrap());
        assert!(training.contains(&program("counting")) && run.contains(&program("profiled")), "{lines:?}");
        assert!(run.ends_with(" -- --quick scale"), "{run}");
    }

    #[test]
    fn nothing_is_removed_in_a_path_with_spaces() {
        assert!(build_profiled("a b/target".as_ref(), CommandLine::new("true")).is_err());
    }

    #[test]
    fn one_target_is_built_and_run_for_the_time_given() {
        let steps = fuzz(&words("note --seconds 7")).unwrap();
        let lines: Vec<String> = steps.iter().map(|step| step.line.to_string()).collect();
        let [.., build, run] = lines.as_slice() else { panic!("{lines:?}") };
        assert!(build.contains(" cargo fuzz build "), "{build}");
        assert!(run.starts_with("JURAT_FUZZ_TARGET=note ") && run.contains("-max_total_time=7 "), "{run}");
    }
}
