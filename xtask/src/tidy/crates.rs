//! Rules about the crates: their dependencies and required files.

use super::{
    Finding, Repository,
    manifest::{Dependency, dependencies},
};

/// The layers of crates, from the bottom up. A crate depends only on crates in earlier rows.
const LAYERS: &[&[&str]] = &[
    &["codec", "lanes", "pages", "photo", "text"],
    &["crypto"],
    // Only tests use it.
    &["pins"],
    &["log", "trust", "bulletin", "pbft"],
    &["api", "council", "gossip", "link", "os", "store"],
    &["gossip-net", "member", "pbft-net"],
    // Consensus must not depend on mail.
    &["engine", "gates"],
    &["client", "mail", "http"],
    &["config", "content"],
    // Neither knows the other.
    &["backup", "mail-node"],
    &["server", "verify"],
    &["attest"],
    &["cli"],
    &["node"],
];

/// Crates with consensus or MLS, which a program that only uses the client must not have to build.
const HEAVY: &[&str] = &["pbft", "gates", "mail", "member", "engine"];
/// The client, and the crates below it whose layers would allow a heavy one.
const LIGHT: &[&str] = &["client", "api", "link"];

/// Crates that don't use sockets, clocks or disks.
const SANS_IO: &[&str] = &[
    "codec", "crypto", "lanes", "pages", "log", "trust", "bulletin", "gates", "pbft", "gossip", "mail",
    "member", "api", "council", "photo", "text",
];

/// Members of the workspace in addition to `crates/*`.
const OTHER_MEMBERS: &[&str] = &["tests", "tests/features", "tests/pins", "tests/sim", "xtask"];

/// Versions are in the workspace's table, so that two crates can't require different ones.
pub(super) fn versions_in_one_place(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    let members = repository.folders("crates").into_iter().map(|name| format!("crates/{name}"));
    for folder in members.chain(OTHER_MEMBERS.iter().map(ToString::to_string)) {
        let path = format!("{folder}/Cargo.toml");
        for Dependency { line, name, value } in dependencies(repository.text(&path).unwrap_or_default()) {
            if !value.contains("workspace = true") {
                let message = format!(
                    "{name}: write its version into the workspace's table, here `{name}.workspace = true`"
                );
                findings.push(Finding::new(&path, line, message));
            }
        }
    }
    findings
}

/// Crates form layers, and depend only on lower ones.
pub(super) fn dependencies_point_up(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for name in repository.folders("crates") {
        let path = format!("crates/{name}/Cargo.toml");
        let Some(own) = layer(name) else {
            findings.push(Finding::new(
                &path,
                0,
                "the crate is in no layer; give it one in xtask/src/tidy/crates.rs",
            ));
            continue;
        };
        for dependency in dependencies(repository.text(&path).unwrap_or_default()) {
            let project = dependency.name.strip_prefix("jurat-");
            let other = project.or((dependency.name == "jurat").then_some("node"));
            if other.is_some_and(|other| layer(other).is_none_or(|other| other >= own)) {
                let message = format!("{} is not in a lower layer than {name}", dependency.name);
                findings.push(Finding::new(&path, dependency.line, message));
            } else if LIGHT.contains(&name) && other.is_some_and(|other| HEAVY.contains(&other)) {
                let message = format!("{} would become a part of every client", dependency.name);
                findings.push(Finding::new(&path, dependency.line, message));
            }
        }
    }
    findings
}

fn layer(name: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.contains(&name))
}

/// Each sans-IO crate has the same lints, which forbid clocks, threads, sockets and files.
pub(super) fn protocol_crates_do_no_io(repository: &Repository) -> Vec<Finding> {
    let path = |name: &str| format!("crates/{name}/clippy.toml");
    let expected = repository.text(&path(SANS_IO[0]));
    let missing = |name: &&&str| {
        let lints = repository.text(&path(name));
        lints != expected || !lints.is_some_and(|lints| lints.contains("std::time::SystemTime::now"))
    };
    let message = format!("a sans-IO crate has the same lints as crates/{}/clippy.toml", SANS_IO[0]);
    SANS_IO.iter().filter(missing).map(|name| Finding::new(&path(name), 0, message.clone())).collect()
}

/// Only rustdoc reads the README, so that editing it compiles nothing.
const README_AS_DOCUMENTATION: &str =
    r#"#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]"#;

/// Each crate's README is its documentation, with a working example and the licence.
pub(super) fn crates_introduce_themselves(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for name in repository.folders("crates") {
        let path = format!("crates/{name}/README.md");
        let Some(readme) = repository.text(&path) else {
            findings.push(Finding::new(&path, 0, "a crate has a README"));
            continue;
        };
        let library = repository.text(&format!("crates/{name}/src/lib.rs")).unwrap_or_default();
        let checks = [
            (readme.contains("```rust\n"), "a README has an example, in a ```rust block that runs as a test"),
            (readme.contains("MIT OR Apache-2.0"), "a README names the licence: MIT OR Apache-2.0"),
            (
                library.contains(README_AS_DOCUMENTATION),
                "lib.rs includes the README as the crate's documentation, under `cfg_attr(any(doc, doctest), ...)`",
            ),
        ];
        let broken = checks.into_iter().filter(|(holds, _)| !holds);
        findings.extend(broken.map(|(_, message)| Finding::new(&path, 0, message)));
    }
    findings
}

/// Crates use each other's hidden items, which may change in any version, so they require one exact version.
pub(super) fn crates_require_exact_versions(repository: &Repository) -> Vec<Finding> {
    let table = dependencies(repository.text("Cargo.toml").unwrap_or_default());
    let is_loose =
        |own: &&Dependency<'_>| own.value.contains("\"crates/") && !own.value.contains("version = \"=");
    let message = "a crate of the workspace is required in its exact version: `version = \"=...\"`";
    table.iter().filter(is_loose).map(|own| Finding::new("Cargo.toml", own.line, message)).collect()
}

/// Where a folder of tests is one program, a file or folder that is not among its modules would never run.
pub(super) fn all_tests_are_built(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    let folders = repository.folders("crates").into_iter().map(|name| format!("crates/{name}/tests/"));
    for folder in folders.chain(["tests/suites/".into()]) {
        let Some(main) = repository.text(&format!("{folder}main.rs")) else { continue };
        for (path, _) in repository.files() {
            let module =
                path.strip_prefix(&folder).and_then(|rest| rest.strip_suffix(".rs")?.split('/').next());
            if let Some(module) =
                module.filter(|name| *name != "main" && !main.contains(&format!("mod {name};")))
            {
                findings.push(Finding::new(path, 0, format!("add `mod {module};` to {folder}main.rs")));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suite_that_is_not_a_module_is_found() {
        let repository = Repository::of([
            ("tests/suites/main.rs", "mod a;\n"),
            ("tests/suites/a/inner.rs", ""),
            ("tests/suites/b.rs", ""),
        ]);
        let found = all_tests_are_built(&repository);
        assert_eq!(found.iter().map(|finding| &finding.path).collect::<Vec<_>>(), ["tests/suites/b.rs"]);
    }

    #[test]
    fn a_crate_that_accepts_other_versions_is_found() {
        let table = "[workspace.dependencies]\na = { path = \"crates/a\", version = \"=1.0.0\" }\n\
                     b = { path = \"crates/b\", version = \"1.0.0\" }\nserde = \"1\"\n";
        let found = crates_require_exact_versions(&Repository::of([("Cargo.toml", table)]));
        assert_eq!(found.iter().map(|finding| finding.line).collect::<Vec<_>>(), [3]);
    }

    #[test]
    fn a_version_outside_the_table_is_found() {
        let repository = Repository::of([
            ("Cargo.toml", "[workspace.dependencies]\nserde = \"1\"\n"),
            ("crates/log/Cargo.toml", "[dependencies]\nserde.workspace = true\nhex = \"0.4\"\n"),
            ("xtask/Cargo.toml", "[dev-dependencies]\nserde = { version = \"1\" }\n"),
            ("tests/fuzz/Cargo.toml", "[dependencies]\nlibfuzzer-sys = \"0.4\"\n"),
        ]);
        let found = versions_in_one_place(&repository);
        let places: Vec<_> = found.iter().map(|finding| (finding.path.as_str(), finding.line)).collect();
        assert_eq!(places, [("crates/log/Cargo.toml", 3), ("xtask/Cargo.toml", 2)]);
    }

    #[test]
    fn dependencies_on_the_own_or_a_higher_layer_are_found() {
        let count = |name: &str, dependency: &str| {
            let path = format!("crates/{name}/Cargo.toml");
            let manifest = format!("[dependencies]\n{dependency}.workspace = true\n");
            dependencies_point_up(&Repository::of([(path.as_str(), manifest.as_str())])).len()
        };
        for (name, dependency) in
            [("log", "jurat-crypto"), ("store", "jurat-log"), ("node", "jurat-pbft"), ("crypto", "sha2")]
        {
            assert_eq!(count(name, dependency), 0, "{name} -> {dependency}");
        }
        for (name, dependency) in [
            ("crypto", "jurat-log"),
            ("log", "jurat-trust"),
            ("store", "jurat-gossip"),
            ("pbft", "jurat"),
            ("client", "jurat-member"),
            ("api", "jurat-pbft"),
            ("log", "jurat-unknown"),
            ("unknown", "sha2"),
        ] {
            assert_eq!(count(name, dependency), 1, "{name} -> {dependency}");
        }
    }

    #[test]
    fn weaker_lints_in_one_protocol_crate_are_found() {
        let lints = "disallowed-methods = [\"std::time::SystemTime::now\"]\n";
        let paths = SANS_IO.iter().map(|name| format!("crates/{name}/clippy.toml")).collect::<Vec<_>>();
        let files: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), lints)).collect();
        let mut files: [(&str, &str); SANS_IO.len()] = files.try_into().unwrap();
        assert_eq!(protocol_crates_do_no_io(&Repository::of(files)), []);
        files[3].1 = "";
        assert_eq!(protocol_crates_do_no_io(&Repository::of(files)).len(), 1);
        assert_eq!(protocol_crates_do_no_io(&Repository::default()).len(), SANS_IO.len());
    }

    #[test]
    fn a_crate_without_example_licence_or_readme_is_found() {
        let library = README_AS_DOCUMENTATION;
        let check = |readme: &str, library: &str| {
            let files = [("crates/log/README.md", readme), ("crates/log/src/lib.rs", library)];
            crates_introduce_themselves(&Repository::of(files)).len()
        };
        assert_eq!(check("```rust\nassert!(true);\n```\nMIT OR Apache-2.0\n", library), 0);
        assert_eq!(check("```text\n```\nMIT OR Apache-2.0\n", library), 1);
        assert_eq!(check("```rust\n```\nMIT\n", library), 1);
        assert_eq!(check("```rust\n```\nMIT OR Apache-2.0\n", ""), 1);
        assert_eq!(
            crates_introduce_themselves(&Repository::of([("crates/log/src/lib.rs", library)])).len(),
            1
        );
    }
}
