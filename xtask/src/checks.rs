//! The short checks: `check` while editing, and `test` and `ci` for each change.

use crate::{
    steps::Step,
    tasks::{chaos, interop_with, none, package, packages, step, with_binary},
    test_programs::WITHOUT_OVERLAYS,
    tools::cargo_deny,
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
    let mut steps = check(arguments)?;
    steps.extend([
        // Build everything at once, so that nothing is compiled twice and the tested program consists of the
        // same crates that the tests are linked with.
        step("build", "cargo build --workspace --all-targets"),
        Step::new("tests", with_binary("cargo xtask test-programs")),
        Step::new("examples", with_binary("cargo test --workspace --doc --no-fail-fast")),
    ]);
    Ok(steps)
}

pub(crate) fn ci(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let (mut steps, deny) = cargo_deny();
    // Advisories change independently of the project, and checking them needs the network. So `cargo deny
    // check advisories` is left to people and nightly jobs.
    steps.push(step("dependency policy", &format!("{deny} --all-features check bans licenses sources")));
    // The benchmarks are a workspace of their own, which no other step builds.
    let lints = "nice -n 19 cargo clippy --manifest-path tests/bench/Cargo.toml -- --deny warnings";
    steps.push(step("benchmarks", lints).in_background());

    steps.extend(interop_with(WITHOUT_OVERLAYS));
    steps.extend(packages(&[])?);
    steps.extend(package(&["--debug".into()])?);
    steps.extend(chaos(&["--smoke".into()])?);
    Ok(steps)
}
