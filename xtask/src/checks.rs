//! The short checks: `check` while editing, and `test` and `ci` for each change.

use crate::{
    fuzzing::{BRIEF_FUZZING, fuzz_runs},
    steps::Step,
    tasks::{
        build_tests, chaos, install, none, package, packages, peers, step, target_dir, tests_of,
        tests_with_peers, with_binary,
    },
    tools::{CARGO_FUZZ, CXX, cargo_deny},
};

pub(crate) fn check(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    Ok(vec![
        step("format", "cargo fmt --all --check"),
        step("format of fuzz targets", "cargo fmt --check --manifest-path tests/fuzz/Cargo.toml"),
        step("format of benchmarks", "cargo fmt --check --manifest-path tests/bench/Cargo.toml"),
        step("format of ordering", "cargo fmt --check --manifest-path tests/bench/ordering/Cargo.toml"),
        step("tidy", "cargo xtask tidy"),
        step("lints", "cargo clippy --workspace --all-targets -- --deny warnings"),
    ])
}

pub(crate) fn test(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    Ok(vec![
        build_tests(),
        Step::new("tests", tests_of("quick")),
        Step::new("examples", with_binary("cargo test --workspace --doc --no-fail-fast")),
    ])
}

/// Returns the step that compiles each crate alone, and programs outside the workspace that use them.
pub(crate) fn single_crates() -> Step {
    step("crates", &format!("packaging/crates.sh {}", target_dir().display()))
}

pub(crate) fn ci(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let (mut steps, deny) = cargo_deny();
    // Advisories change independently of the project, and checking them needs the network. So `cargo deny
    // check advisories` is left to people and nightly jobs.
    steps.push(step("dependency policy", &format!("{deny} --all-features check bans licenses sources")));

    // These builds have target directories of their own, and fill the time in which the suites wait.
    steps.extend(install(&[CXX, CARGO_FUZZ]));
    let benchmarks =
        step("benchmarks", "cargo clippy --manifest-path tests/bench/Cargo.toml -- --deny warnings");
    steps.extend([benchmarks, single_crates(), BRIEF_FUZZING.build()?].map(Step::in_background));

    steps.extend(peers());
    steps.push(tests_with_peers("integration"));
    steps.extend(packages(&[])?);
    steps.extend(package(&["--debug".into()])?);
    steps.extend(chaos(&["--smoke".into()])?);
    steps.extend(fuzz_runs(None, &BRIEF_FUZZING)?);
    Ok(steps)
}
