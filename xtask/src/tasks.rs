//! The tasks, with their names, descriptions and steps.

use std::path::PathBuf;

use crate::{
    checks::{check, ci, test},
    command::CommandLine,
    figures::{self, MEASURED},
    full::full,
    fuzzing::fuzz,
    profiled::build_profiled,
    releases::{self, LAST_RELEASE},
    root,
    selection::{SAME_FEATURES, is_suite},
    steps::Step,
    test_programs, tidy,
    tools::{
        CHROMIUM, EXIFTOOL, IMAGEMAGICK, IPROUTE, NGINX, OPENSSH, PROMTOOL, STRACE, TOR, Tool,
        path_with_peers, seaweedfs,
    },
};

/// Cargo's profile for the program in the packages.
pub(crate) const DIST: &str = "dist";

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
    Here(fn(&[String]) -> Result<bool, String>),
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
        arguments: "[CRATE... | --changed]",
        about: "unit, property and documentation tests, the kept seeds, and one council of real processes; needs only cargo. With an argument: format, lints and tests of those crates alone",
        run: Run::Steps(test),
    },
    Task {
        name: "ci",
        arguments: "[PART]...",
        about: "the short checks that need tools, installed if missing: crates, book, suites, packages, fuzz",
        run: Run::Steps(ci),
    },
    Task {
        name: "full",
        arguments: "[PART]...",
        about: "the long checks: documentation, upgrade, crates, properties, suites, interop, lifecycle, copy, machines, release, platforms, browsers, windows, fuzz, stories, lies, histories, sim, scenarios, replicated, chaos",
        run: Run::Steps(full),
    },
    Task {
        name: "platforms",
        arguments: "",
        about: "types for Windows and macOS; councils and TLS on an emulated ARM and a plain x86-64",
        run: Run::Steps(crate::platforms::platforms),
    },
    Task {
        name: "test-programs",
        arguments: "GROUPS [NAME] [-- CARGO'S SELECTION]",
        about: "groups of tests (quick, sweeps, integration, long-suites, overlays, upgrade, histories), or those in them that begin with NAME",
        run: Run::Here(test_programs::run),
    },
    Task {
        name: "integration",
        arguments: "[SUITE]",
        about: "the suites with real processes: all but the longest tests, or the tests whose names begin with SUITE",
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
        about: "a council of the last release, upgraded member by member under load",
        run: Run::Steps(upgrade),
    },
    Task {
        name: "packages",
        arguments: "",
        about: "the packages in JavaScript and Python against `jurat verify`, and the pages in a real browser",
        run: Run::Steps(|arguments| none(arguments).map(|()| packages_beside(Vec::new()))),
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
        run: Run::Here(|arguments| none(arguments).map(|()| tidy::run(root()))),
    },
    Task {
        name: "book",
        arguments: "[--base URL]",
        about: "the manual as a book with a search, in target/book/html; links to the source begin with URL, or lead to this checkout",
        run: Run::Here(crate::book::run),
    },
    Task {
        name: "bench",
        arguments: "[--quick] [--profiled] [NAME]... | --commit [interfaces | scale]",
        about: "the benchmarks in tests/bench, beside the committed figures; --quick for an answer within minutes, --profiled for nodes built with a profile, --commit for a new record",
        run: Run::Steps(bench),
    },
    Task {
        name: "figures",
        arguments: "[--measured]",
        about: "writes the published tables from the records; --measured makes the last benchmarks a record",
        run: Run::Here(figures::run),
    },
];

/// Returns the step that builds the program and all tests. Built together, they share every crate.
pub(crate) fn build_tests() -> Step {
    step("build", "cargo test --workspace --no-run")
}

/// Returns the step that builds the program alone, as the tests' build has it.
pub(crate) fn build_program() -> Step {
    step("build", &format!("cargo build {SAME_FEATURES} --package jurat"))
}

/// Creates a line that runs a [group](crate::test_groups) of tests, optionally narrowed by a name.
pub(crate) fn tests_of(selection: &str) -> CommandLine {
    with_binary(&format!("cargo xtask test-programs {selection}"))
}

/// Like [`tests_of`], as a step that needs the programs that [`peers`] installs.
pub(crate) fn tests_with_peers(selection: &str) -> Step {
    Step::new(selection, tests_of(selection).env("PATH", path_with_peers())).without_skipping()
}

pub(crate) fn integration(arguments: &[String]) -> Result<Vec<Step>, String> {
    match arguments {
        [name] if name == "sim" => Ok(vec![step(
            "integration",
            &format!("cargo test {SAME_FEATURES} --package jurat-sim --test histories"),
        )]),
        [name] if is_suite(name) => {
            let suites = format!("{SAME_FEATURES} --package jurat-tests --test suites");
            Ok(vec![
                build_program(),
                step("build the suites", &format!("cargo test {suites} --no-run")),
                Step::new(
                    format!("integration {name}"),
                    tests_of(&format!("quick,integration,long-suites {name} -- {suites}")),
                ),
            ])
        }
        [name] => {
            let crates = ["jurat", "jurat-gossip-net", "jurat-pbft-net", "jurat-server", "jurat-tests"]
                .join(" --package ");
            let programs =
                "--test node --test examples --test faulty_member --test replication --test suites";
            let selection = format!("{SAME_FEATURES} --package {crates} {programs}");
            Ok(vec![
                step(
                    "examples",
                    &format!(
                        "cargo build {SAME_FEATURES} --package jurat-gossip-net --package jurat-pbft-net --examples"
                    ),
                ),
                step("build", &format!("cargo test {selection} --no-run")),
                Step::new("integration", tests_of(&format!("integration,long-suites {name} -- {selection}"))),
            ])
        }
        [] => Ok(vec![build_tests(), Step::new("integration", tests_of("integration"))]),
        _ => Err("one suite at a time".into()),
    }
}

pub(crate) fn interop(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let all = with_binary("cargo test --workspace --test suites interop::").env("PATH", path_with_peers());
    Ok([install(&[TOR]), peers(), vec![Step::new("programs of others", all).without_skipping()]].concat())
}

/// Returns the steps that install the programs of others, and check envelopes with them.
pub(crate) fn peers() -> Vec<Step> {
    // Use a separate environment, so that the tests don't depend on other installed packages.
    let python = "target/interop/bin/python";
    let mut steps = install(&[EXIFTOOL, IMAGEMAGICK, IPROUTE, NGINX, OPENSSH, STRACE]);
    steps.extend(seaweedfs());
    steps.extend([
        build_tests(),
        step("python", "python3 -m venv target/interop"),
        step(
            "libraries",
            &format!(
                "{python} -m pip install --quiet securesystemslib[crypto]==1.6.0 in-toto-attestation==0.9.3 bagit==1.9.0 rns==1.6.2"
            ),
        ),
        step("DSSE", &format!("{python} tests/interop/dsse.py {}", binary().display())),
    ]);
    steps
}

pub(crate) fn upgrade(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let mut steps = vec![build_tests()];
    let (build, program) = releases::build_for_tests();
    let (build_store, store) = releases::build_key_value_store();
    let with_release = |filter| tests_of(filter).env("JURAT_LAST_BUILD", program.clone());
    steps.extend(build);
    steps.extend([
        Step::new("copies for the last release", with_release("upgrade lifecycle::")),
        build_store,
        Step::new(
            "a replicated store with the last release",
            tests_of("upgrade compat::").env("JURAT_LAST_KV", store),
        ),
        Step::new(format!("upgrade from {LAST_RELEASE}"), with_release("upgrade upgrade::members")),
    ]);
    Ok(steps)
}

/// Takes the verdicts of `jurat verify` on thousands of altered receipts. The other implementations have to
/// agree with them. The `builds` run beside the browser, when no other step needs cargo's target directory.
pub(crate) fn packages_beside(builds: Vec<Step>) -> Vec<Step> {
    let python = "target/interop/bin/python";
    let cases = target_dir().join("altered.json").display().to_string();
    let with_cases =
        |name, line: &str| Step::new(name, with_binary(line).env("JURAT_CASES", &cases)).without_skipping();
    let mut steps = install(&[CHROMIUM, IPROUTE]);
    steps.extend(install_packages());
    // These need no ports and have no deadlines, so they use the time in which the browser waits.
    let alter = format!("{python} packages/receipts/alter.py {} {cases}", binary().display());
    let computing = [
        step("pages as built", "node packages/page/build.js --check"),
        step("JavaScript lints", "npm --prefix packages run lint"),
        step("JavaScript types", "npm --prefix packages run types"),
        step("Python lints", &format!("{python} -m ruff check .")),
        step("Python format", &format!("{python} -m ruff format --check .")),
        step("Python types", &format!("{python} -m mypy")),
        step("altered receipts", &alter),
    ];
    steps.extend(computing.into_iter().chain(builds).map(Step::in_background));
    steps.extend([
        Step::new("browser", with_binary("npm --prefix packages test --workspace page")).without_skipping(),
        Step::new("stories", stories()),
    ]);
    // A step on one core waits for the background, and so for the altered receipts. The longest begin first.
    let short = [
        with_cases("Python", &format!("{python} -m unittest discover packages/python/tests")),
        with_cases("JavaScript", "npm --prefix packages test --workspace js"),
        Step::new("HTTP situations", in_both_packages("http/http")),
        Step::new("several nodes", in_both_packages("stories/nodes")),
        Step::new("old keys", in_both_packages("stories/old-keys")),
        Step::new("many at once", in_both_packages("stories/many")),
        Step::new("the packages' command", in_both_packages("command/command")),
        Step::new("failed requests", in_both_packages("stories/failures")),
        Step::new("requests", in_both_packages("stories/requests")),
        Step::new("the audit log's guide", in_both_packages("stories/audit-guide")),
    ];
    steps.extend(short.map(Step::on_one_core));
    steps
}

/// Returns the steps that build the program, and install what the packages in other languages run on.
pub(crate) fn install_packages() -> Vec<Step> {
    [vec![build_program()], install_package_dependencies()].concat()
}

fn install_package_dependencies() -> Vec<Step> {
    let pip = "target/interop/bin/python -m pip install --quiet";
    vec![
        step("python", "python3 -m venv target/interop"),
        step("Python package", &format!("{pip} -r packages/python/requirements-dev.txt packages/python")),
        step("npm packages", "npm ci --prefix packages --engine-strict --no-audit --no-fund"),
    ]
}

/// Creates the line that plays generated stories, and compares all verifiers with a model.
pub(crate) fn stories() -> CommandLine {
    in_both_packages("stories/stories")
}

/// Creates the line for a test that drives the packages for JavaScript and Python.
fn in_both_packages(test: &str) -> CommandLine {
    with_python(with_binary(&format!("node --test packages/{test}.test.js")))
}

/// Names the Python that has the package's dependencies.
fn with_python(line: CommandLine) -> CommandLine {
    line.env("JURAT_PYTHON", root().join("target/interop/bin/python").display().to_string())
}

/// Builds the packages that people install, and checks the monitoring files.
pub(crate) fn package(arguments: &[String]) -> Result<Vec<Step>, String> {
    let ((build, program), compression) = match arguments {
        [] => (build_with_profile(DIST), "6"),
        [word] if word == "--profiled" => (build_release(true)?, "6"),
        [word] if word == "--debug" => ((vec![build_program()], binary()), "0"),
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

/// Uses the build of the tests: most of the time is spent on signatures, which are optimized in any case, and
/// overflows are detected.
#[expect(clippy::unnecessary_wraps, reason = "all tasks have one signature")]
pub(crate) fn sim(arguments: &[String]) -> Result<Vec<Step>, String> {
    let line = CommandLine::new(&target_dir().join("debug/sim").display().to_string());
    let build = step("build", &format!("cargo build {SAME_FEATURES} --package jurat-sim"));
    Ok(vec![build, Step::new("simulation", line.args(arguments)).long()])
}

fn avx512(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let line = CommandLine::new(
        "rustup run nightly cargo miri test --package jurat-lanes --test widest --target x86_64-unknown-linux-gnu",
    );
    Ok(vec![Step::new("AVX-512", line.env("RUSTFLAGS", "-Ctarget-feature=+avx512f,+avx512bw,+avx512dq"))])
}

/// Runs nodes as they are shipped, since it also measures. Building them together with the tests would give them the
/// tests' features. The short run has no meaningful measurements, and uses the build of the tests.
#[expect(clippy::unnecessary_wraps, reason = "all tasks have one signature")]
pub(crate) fn chaos(arguments: &[String]) -> Result<Vec<Step>, String> {
    let is_smoke = arguments.iter().any(|argument| argument == "--smoke");
    let (build, node) = if is_smoke { (Vec::new(), binary()) } else { build_with_profile(DIST) };
    let mut steps = install(&[IPROUTE]);
    steps.push(build_tests());
    steps.extend(build);

    let program = target_dir().join("debug/chaos");
    let figures = target_dir().join("chaos.json");
    let run =
        CommandLine::new(&format!("{} --json {}", program.display(), figures.display())).args(arguments);
    steps.push(Step::new("chaos", run.env("JURAT_BIN", node.display().to_string())));
    Ok(steps)
}

fn bench(arguments: &[String]) -> Result<Vec<Step>, String> {
    let words = |text: &str| text.split(' ').map(String::from).collect::<Vec<_>>();
    let measuring = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--commit"] => {
            // The quick forms of `log` and `trust` leave out the growth of a tree, and the registry's queries.
            let quick = measure(&words(
                "--quick age attest bulletin clients consensus etcd gossip photos publish replicated replication",
            ))?;
            [quick, measure(&words("log trust"))?].concat()
        }
        ["--commit", "interfaces"] => measure(&words("commands folders interfaces"))?,
        ["--commit", "scale"] => measure(&words("scale"))?,
        ref others if others.contains(&"--commit") => {
            return Err("a record has `interfaces`, `scale` or all others, of the ordinary build".into());
        }
        _ => return measure(arguments),
    };
    let before = step("older figures", &format!("rm -rf {MEASURED}"));
    Ok([vec![before], measuring, vec![step("record and tables", "cargo xtask figures --measured")]].concat())
}

/// Returns the steps that build and run the benchmarks that the arguments name.
fn measure(arguments: &[String]) -> Result<Vec<Step>, String> {
    let (flags, names): (Vec<_>, Vec<_>) = arguments.iter().cloned().partition(|word| word.starts_with("--"));
    let (profiled, flags): (Vec<_>, Vec<_>) = flags.into_iter().partition(|flag| flag == "--profiled");
    // This one runs only by name: its peers need a C compiler, and take ten minutes to build.
    let (consensus, others): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| name == "consensus");
    if !profiled.is_empty() && !consensus.is_empty() {
        return Err("consensus runs no nodes: leave out --profiled".into());
    }
    let mut steps = Vec::new();
    if consensus.is_empty() || !others.is_empty() {
        let (build, program) = build_release(!profiled.is_empty())?;
        let mut line = benchmarks("tests/bench").args(&flags).args(&others);
        let runs_any =
            |names: &[&str]| others.is_empty() || others.iter().any(|name| names.contains(&name.as_str()));
        if runs_any(&["interfaces"]) {
            steps.extend(install_package_dependencies());
            steps.push(step("example", "cargo build --release --package jurat --example calls"));
            let calls = target_dir().join("release/examples/calls");
            line = with_python(line).env("JURAT_CALLS", calls.display().to_string());
        }
        if runs_any(&["age", "attest", "commands", "compare"])
            && std::env::var_os("JURAT_OTHER_BIN").is_none()
        {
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
    Ok(build_with_profile("release"))
}

/// Returns the steps that build the program with one of cargo's profiles, and its path.
pub(crate) fn build_with_profile(profile: &str) -> (Vec<Step>, PathBuf) {
    let build = step("build", &format!("cargo build --profile {profile} --package jurat"));
    (vec![build], target_dir().join(profile).join("jurat"))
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
    binary().ancestors().nth(2).map_or_default(PathBuf::from)
}

/// Returns the path of the `jurat` program next to this one.
pub(crate) fn binary() -> PathBuf {
    std::env::current_exe().unwrap_or_default().with_file_name("jurat")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::host;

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
            (bench, "--commit attest"),
            (ci, "everything"),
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
        let program = |folder: &str| format!("/{folder}/{}/dist/jurat", host().unwrap());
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
