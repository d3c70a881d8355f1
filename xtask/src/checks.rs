//! The checks in three sizes: `check` while editing, `test` and `ci` for each change, and `full` before a release.

use crate::{
    command::CommandLine,
    platforms::platforms,
    releases::compare_items,
    steps::Step,
    tasks::{
        SHORT_FUZZING, chaos, fuzz_runs, install, interop, interop_with, none, package, package_dir,
        packages, sim, step, target_dir, upgrade, with_binary,
    },
    test_programs::{LONG_SIMULATIONS, WITHOUT_OVERLAYS},
    tools::{CARGO_FUZZ, CXX, DEBOOTSTRAP, IPROUTE, SYSTEMD, cargo_deny, path_with_peers},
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

pub(crate) fn full(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    let mut steps = install(&[CXX, CARGO_FUZZ, DEBOOTSTRAP, IPROUTE, SYSTEMD]);
    let documentation =
        CommandLine::new("cargo doc --workspace --no-deps").env("RUSTDOCFLAGS", "--deny warnings");
    steps.push(Step::new("documentation", documentation));
    steps.extend(compare_items());
    steps.extend(upgrade(&[])?);
    steps.push(step("crates", &format!("packaging/crates.sh {}", target_dir().display())));

    steps.extend(interop(&[])?);
    let radio = crate::tasks::with_binary("cargo test --workspace --test interop reticulum");
    steps.push(Step::new(
        "Reticulum at 5 kbit/s",
        radio.env("PATH", path_with_peers()).env("JURAT_LINE_BITS", "5000"),
    ));
    steps.extend(package(&[])?);
    steps.push(step("installation", &format!("packaging/try.sh {}", package_dir().display())));
    let release = target_dir().join("release/jurat").display().to_string();
    let suites =
        CommandLine::new("cargo test --package jurat-tests --tests --no-fail-fast -- --skip old_program");
    steps.push(Step::new(
        "suites on the release",
        suites.env("PATH", path_with_peers()).env("JURAT_BIN", release),
    ));

    steps.extend(platforms(&[])?);
    steps.push(SHORT_FUZZING.build()?);
    steps.extend(fuzz_runs(None, &SHORT_FUZZING)?);
    let long = LONG_SIMULATIONS.join(" ");
    steps.push(step("histories", &format!("cargo test --workspace --test histories -- {long}")));
    steps.extend(sim(&[])?);
    steps.extend(chaos(&[])?);
    Ok(steps.into_iter().map(|step| step.without_skipping().long()).collect())
}
