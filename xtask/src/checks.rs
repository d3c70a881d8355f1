//! The short checks: `check` and `test CRATE` while editing, and `test` and `ci` for each change.

use std::collections::BTreeSet;

use crate::{
    fuzzing::{BRIEF_FUZZING, fuzz_runs},
    selection::{self, Package, SAME_FEATURES, Touched},
    steps::Step,
    tasks::{
        build_program, chaos, install, integration, none, package, packages_beside, peers, step, tests_of,
        tests_with_peers, with_binary,
    },
    tools::{CXX, cargo_deny},
};

/// The parts of `ci`, which a hosted workflow runs on separate machines.
const PARTS: [&str; 5] = ["crates", "book", "suites", "packages", "fuzz"];

pub(crate) fn check(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    Ok(vec![
        step("format", "cargo fmt --all --check"),
        step("format of benchmarks", "cargo fmt --check --manifest-path tests/bench/Cargo.toml"),
        step("format of ordering", "cargo fmt --check --manifest-path tests/bench/ordering/Cargo.toml"),
        step("tidy", "cargo xtask tidy"),
        step("lints", "cargo clippy --workspace --all-targets -- --deny warnings"),
    ])
}

pub(crate) fn test(arguments: &[String]) -> Result<Vec<Step>, String> {
    match arguments {
        [] => Ok(vec![
            step("build", "cargo test --workspace --tests --no-run"),
            Step::new("tests", tests_of("quick")),
            Step::new("examples", with_binary("cargo test --workspace --doc --no-fail-fast")),
        ]),
        [word] if word == "--changed" => match Touched::since_upstream()? {
            Touched::Everything => Ok([check(&[])?, test(&[])?].concat()),
            Touched::Part { packages, suites } => {
                let mut steps = test_packages(&packages);
                for suite in suites {
                    steps.extend(integration(&[format!("{suite}::")])?);
                }
                Ok(steps)
            }
        },
        names => Ok(test_packages(&names.iter().map(|name| Package::named(name)).collect::<Result<_, _>>()?)),
    }
}

/// Returns the steps that format, lint and test these packages, but not the packages that depend on them.
fn test_packages(packages: &BTreeSet<Package>) -> Vec<Step> {
    let mut steps = vec![step("tidy", "cargo xtask tidy")];
    if packages.is_empty() {
        return steps;
    }
    let all = selection::arguments(packages);
    steps.extend([
        step("format", &format!("cargo fmt --check {all}")),
        step("lints", &format!("cargo clippy {SAME_FEATURES} {all} --all-targets -- --deny warnings")),
    ]);
    if packages.iter().any(|package| package.name() == "jurat-tests") {
        steps.push(build_program());
    }
    steps.push(step("build", &format!("cargo test {SAME_FEATURES} {all} --no-run")));

    let (published, others): (Vec<_>, Vec<_>) = packages.iter().partition(|package| package.is_published());
    if !published.is_empty() {
        let crates = format!("{SAME_FEATURES} {}", selection::arguments(published));
        steps.extend([
            Step::new("tests", tests_of(&format!("quick,sweeps,integration -- {crates}"))),
            step("examples", &format!("cargo test {crates} --doc --no-fail-fast")),
        ]);
    }
    if !others.is_empty() {
        let others = selection::arguments(others);
        steps.push(Step::new("quick suites", tests_of(&format!("quick -- {SAME_FEATURES} {others}"))));
    }
    steps
}

/// Returns the steps of the named parts, or of all.
pub(crate) fn ci(names: &[String]) -> Result<Vec<Step>, String> {
    if let Some(name) = names.iter().find(|name| !PARTS.contains(&name.as_str())) {
        return Err(format!("there is no part {name:?}; there are {}", PARTS.join(", ")));
    }
    let is_wanted = |part: &str| names.is_empty() || names.iter().any(|name| name == part);

    let mut steps = Vec::new();
    if is_wanted("crates") {
        let (install, deny) = cargo_deny();
        steps.extend(install);
        // Advisories change independently of the project, and checking them needs the network. So `cargo deny
        // check advisories` is left to people and nightly jobs.
        steps.push(step("dependency policy", &format!("{deny} --all-features check bans licenses sources")));
        // With a target directory of their own, these lints can fill the time in which the suites wait.
        let benchmarks = "cargo clippy --manifest-path tests/bench/Cargo.toml -- --deny warnings";
        steps.push(step("benchmarks", benchmarks).in_background());
    }
    if is_wanted("book") {
        steps.push(step("book", "cargo xtask book"));
    }
    let mut builds = Vec::new();
    if is_wanted("fuzz") {
        steps.extend(install(&[CXX]));
        builds.push(BRIEF_FUZZING.build()?);
    }
    if is_wanted("suites") {
        steps.extend(peers());
        steps.push(tests_with_peers("integration"));
        steps.extend(chaos(&["--smoke".into()])?);
    }
    if is_wanted("packages") {
        steps.extend(packages_beside(builds));
        steps.extend(package(&["--debug".into()])?);
    } else {
        steps.extend(builds);
    }
    if is_wanted("fuzz") {
        steps.extend(fuzz_runs(None, &BRIEF_FUZZING)?);
    }
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_crate_is_linted_and_tested_without_the_workspace() {
        let steps = test(&["trust".into()]).unwrap();
        let names: Vec<_> = steps.iter().map(|step| step.name.as_str()).collect();
        assert_eq!(names, ["tidy", "format", "lints", "build", "tests", "examples"]);
        for line in steps[1..].iter().map(|step| step.line.to_string()) {
            assert!(line.contains("--package jurat-trust") && !line.contains("--workspace"), "{line}");
        }
    }

    #[test]
    fn the_hosted_workflow_runs_every_part() {
        let workflow = include_str!("../../.github/workflows/ci.yml");
        for task in PARTS.map(|part| format!("ci {part}")).iter().map(String::as_str).chain(["check", "test"])
        {
            assert!(workflow.contains(&format!("- {task}\n")), "{task}");
        }
    }
}
