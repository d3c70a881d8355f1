//! The long checks before a release. They take hours, so each part can also run alone.

use crate::{
    command::CommandLine,
    platforms::platforms,
    releases::compare_items,
    steps::Step,
    tasks::{
        SHORT_FUZZING, chaos, fuzz_runs, install, interop, package, package_dir, sim, step, target_dir,
        upgrade, with_binary,
    },
    test_programs::LONG_SIMULATIONS,
    tools::{CARGO_FUZZ, CXX, DEBOOTSTRAP, IPROUTE, SYSTEMD, path_with_peers},
};

/// Creates the steps of one part.
type Part = fn() -> Result<Vec<Step>, String>;

/// The parts in their order. The suites in `release` need the tools that `interop` installs.
const PARTS: [(&str, Part); 11] = [
    ("documentation", || Ok(documentation())),
    ("items", || Ok(compare_items())),
    ("upgrade", || upgrade(&[])),
    ("crates", || Ok(vec![step("crates", &format!("packaging/crates.sh {}", target_dir().display()))])),
    ("interop", slow_interop),
    ("release", release),
    ("platforms", || platforms(&[])),
    ("fuzz", fuzz),
    ("histories", || Ok(histories())),
    ("sim", || sim(&[])),
    ("chaos", || chaos(&[])),
];

/// Returns the steps of the named parts, or of all.
pub(crate) fn full(names: &[String]) -> Result<Vec<Step>, String> {
    let known = PARTS.map(|(name, _)| name);
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("there is no part {name:?}; there are {}", known.join(", ")));
    }

    let mut steps = Vec::new();
    for (name, part) in PARTS {
        if names.is_empty() || names.iter().any(|wanted| wanted == name) {
            steps.extend(part()?.into_iter().map(|step| step.without_skipping().long()));
        }
    }
    Ok(steps)
}

fn documentation() -> Vec<Step> {
    let line = CommandLine::new("cargo doc --workspace --no-deps").env("RUSTDOCFLAGS", "--deny warnings");
    vec![Step::new("documentation", line)]
}

fn slow_interop() -> Result<Vec<Step>, String> {
    let radio = with_binary("cargo test --workspace --test interop reticulum")
        .env("PATH", path_with_peers())
        .env("JURAT_LINE_BITS", "5000");
    Ok([interop(&[])?, vec![Step::new("Reticulum at 5 kbit/s", radio)]].concat())
}

/// Packs and installs the release build, and runs the process suites on it.
fn release() -> Result<Vec<Step>, String> {
    let mut steps = install(&[DEBOOTSTRAP, IPROUTE, SYSTEMD]);
    steps.extend(package(&[])?);
    steps.push(step("installation", &format!("packaging/try.sh {}", package_dir().display())));

    // Selecting their package would change features, and so build most crates again.
    let names = suite_names().join(" --test ");
    let suites = CommandLine::new(&format!(
        "cargo test --workspace --no-fail-fast --test {names} -- --skip old_program"
    ))
    .env("PATH", path_with_peers())
    .env("JURAT_BIN", target_dir().join("release/jurat").display().to_string());
    steps.push(Step::new("suites on the release", suites));
    Ok(steps)
}

/// Returns the names of the process suites.
fn suite_names() -> Vec<&'static str> {
    let tables = include_str!("../../tests/Cargo.toml").split("[[test]]").skip(1);
    tables.filter_map(|table| table.split_once("name = \"")?.1.split('"').next()).collect()
}

fn fuzz() -> Result<Vec<Step>, String> {
    Ok([install(&[CXX, CARGO_FUZZ]), vec![SHORT_FUZZING.build()?], fuzz_runs(None, &SHORT_FUZZING)?].concat())
}

fn histories() -> Vec<Step> {
    let long = LONG_SIMULATIONS.join(" ");
    vec![step("histories", &format!("cargo test --workspace --test histories -- {long}"))]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_parts_run_alone_and_in_order() {
        let steps = full(&["histories".into(), "crates".into()]).unwrap();
        assert_eq!(steps.iter().map(|step| &step.name).collect::<Vec<_>>(), ["crates", "histories"]);
        assert!(full(&["history".into()]).unwrap_err().contains("histories"));
    }

    #[test]
    fn every_suite_runs_on_the_release() {
        for entry in std::fs::read_dir(crate::root().join("tests/suites")).unwrap() {
            let path = entry.unwrap().path();
            assert!(suite_names().contains(&path.file_stem().unwrap().to_str().unwrap()), "{path:?}");
        }
    }
}
