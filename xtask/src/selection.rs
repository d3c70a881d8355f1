//! The packages that a short test run covers: those that are named, or those that an edit touches.

use std::{collections::BTreeSet, process::Command};

use crate::root;

/// Selected beside other packages, this one gives them the features of the whole workspace, and so its build.
pub(crate) const SAME_FEATURES: &str = "--package jurat-features";

/// Folders of the packages outside `crates`. A folder comes before the one that contains it.
const OTHER_FOLDERS: [&str; 3] = ["tests/sim", "tests", "xtask"];

/// Files that every package is built with.
const SETTINGS: [&str; 6] =
    ["Cargo.toml", "clippy.toml", "rustfmt.toml", ".cargo/", "tests/features/", "tests/pins/"];

/// A package of the workspace.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Package {
    folder: String,
}

impl Package {
    /// Returns the package with this name, or with a folder of this name.
    pub(crate) fn named(name: &str) -> Result<Self, String> {
        let is_meant = |package: &Self| package.short_name() == name || package.name() == name;
        Self::all().into_iter().find(is_meant).ok_or_else(|| {
            let names: Vec<String> = Self::all().iter().map(|package| package.short_name().into()).collect();
            format!("there is no crate {name:?}; there are {}", names.join(", "))
        })
    }

    fn all() -> Vec<Self> {
        let entries = root().join("crates").read_dir().into_iter().flatten().flatten();
        let crates: BTreeSet<_> =
            entries.map(|entry| format!("crates/{}", entry.file_name().display())).collect();
        crates.into_iter().chain(OTHER_FOLDERS.map(String::from)).map(|folder| Self { folder }).collect()
    }

    fn short_name(&self) -> &str {
        self.folder.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the name in its manifest.
    pub(crate) fn name(&self) -> String {
        match self.short_name() {
            "node" => "jurat".into(),
            "xtask" => "xtask".into(),
            name => format!("jurat-{name}"),
        }
    }

    /// Returns true for the libraries that users depend on.
    pub(crate) fn is_published(&self) -> bool {
        self.folder.starts_with("crates/")
    }
}

/// The part of the workspace that some changed files belong to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Touched {
    /// A setting of all packages has changed.
    Everything,
    /// The packages with changed files, and the changed modules of `tests/suites`.
    Part { packages: BTreeSet<Package>, suites: BTreeSet<String> },
}

impl Touched {
    /// Compares the files with the last commit that this branch shares with its upstream, or else with its own last.
    pub(crate) fn since_upstream() -> Result<Self, String> {
        let base = git("merge-base HEAD @{upstream}").unwrap_or_else(|_| "HEAD".into());
        let edited = git(&format!("diff --name-only --no-renames {base}"))?;
        let added = git("ls-files --others --exclude-standard")?;
        Ok(Self::by(edited.lines().chain(added.lines())))
    }

    fn by<'a>(paths: impl Iterator<Item = &'a str>) -> Self {
        let (all, mut packages, mut suites) = (Package::all(), BTreeSet::new(), BTreeSet::new());
        for path in paths {
            if SETTINGS.iter().any(|setting| path.starts_with(setting)) {
                return Self::Everything;
            }
            let owner = all.iter().find(|package| path.starts_with(&format!("{}/", package.folder)));
            packages.extend(owner.cloned());
            let module = path.strip_prefix("tests/suites/").and_then(|rest| rest.split(['/', '.']).next());
            suites.extend(module.filter(|module| is_suite(module)).map(String::from));
        }
        Self::Part { packages, suites }
    }
}

/// Returns true if a test's name begins with a module of `tests/suites`.
pub(crate) fn is_suite(test: &str) -> bool {
    let name = test.split(':').next().unwrap_or_default();
    let module = root().join("tests/suites").join(name);
    !["", "main"].contains(&name) && (module.is_dir() || module.with_extension("rs").is_file())
}

/// Returns cargo's arguments for these packages.
pub(crate) fn arguments<'a>(packages: impl IntoIterator<Item = &'a Package>) -> String {
    let arguments: Vec<_> =
        packages.into_iter().map(|package| format!("--package {}", package.name())).collect();
    arguments.join(" ")
}

fn git(arguments: &str) -> Result<String, String> {
    let output = Command::new("git").args(arguments.split_whitespace()).current_dir(root()).output();
    let output = output.map_err(|error| format!("can't run git: {error}"))?;
    if !output.status.success() {
        return Err(format!("git {arguments} failed: {}", String::from_utf8_lossy(&output.stderr).trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_file_selects_its_package_and_its_suite() {
        let paths = [
            "crates/gossip-net/src/lib.rs",
            "tests/sim/src/world.rs",
            "tests/suites/verify/many.rs",
            "tests/suites/main.rs",
            "docs/formats.md",
        ];
        let packages = ["gossip-net", "jurat-sim", "tests"].map(|name| Package::named(name).unwrap());
        let expected = Touched::Part { packages: packages.into(), suites: ["verify".into()].into() };
        assert_eq!(Touched::by(paths.into_iter()), expected);
        assert_eq!(Touched::by(["crates/log/README.md", "Cargo.toml"].into_iter()), Touched::Everything);
    }

    #[test]
    fn each_package_has_the_name_in_its_manifest() {
        for package in Package::all() {
            let manifest = std::fs::read_to_string(root().join(&package.folder).join("Cargo.toml")).unwrap();
            assert!(manifest.contains(&format!("name = \"{}\"", package.name())), "{package:?}");
        }
        assert!(Package::named("verfy").unwrap_err().contains("verify"));
    }

    /// Returns each crate that a selection builds, with its features.
    fn crates(selection: &str) -> BTreeSet<String> {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["tree", "--offline", "--prefix", "none", "--format", "{p} {f}"]);
        let output = cargo.args(selection.split(' ')).current_dir(root()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).unwrap();
        text.lines().map(|line| line.replace(" (*)", "")).collect()
    }

    /// A crate that is missing here would be compiled a second time, with all crates above it.
    #[test]
    fn a_part_is_built_with_the_features_of_the_whole() {
        let part = crates(&format!("{SAME_FEATURES} --package xtask"));
        let missing: Vec<_> = crates("--workspace").into_iter().filter(|line| !part.contains(line)).collect();
        assert!(missing.is_empty(), "add to tests/features/Cargo.toml: {missing:#?}");
    }

    #[test]
    fn the_tests_reuse_all_that_cargo_run_builds() {
        let built_again = &crates("--edges no-dev") - &crates("--workspace");
        assert!(built_again.is_empty(), "add their features to tests/features/Cargo.toml: {built_again:#?}");
    }

    #[test]
    fn the_shipped_program_has_no_feature_of_the_tests() {
        let shipped = crates("--edges no-dev --package jurat");
        let tested = crates("--workspace");
        for feature in ["test-util", "mem-fs", "simulator", "schema"] {
            let has_it = |line: &&String| line.split([' ', ',']).any(|word| word == feature);
            assert_ne!(tested.iter().find(has_it), None, "{feature}");
            assert_eq!(shipped.iter().find(has_it), None);
        }
    }
}
