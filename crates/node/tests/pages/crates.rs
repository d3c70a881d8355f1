//! The diagram and the list of the crates.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    fs,
};

use super::in_repository;

const BEGIN: &str =
    "<!-- Generated from the manifests: `JURAT_WRITE_DOCS=1 cargo test --test node pages::` -->\n";
const END: &str = "<!-- End of the generated part -->\n";

/// The crates by their folders.
type Crates = BTreeMap<String, Crate>;

struct Crate {
    package: String,
    description: String,
    /// The folders of the crates that it depends on, except for its tests.
    dependencies: BTreeSet<String>,
}

/// Replaces the generated part of a page.
pub(super) fn renew(page: &str) -> String {
    let (before, rest) = page.split_once(BEGIN).unwrap();
    let (_, after) = rest.split_once(END).unwrap();

    let mut crates = Crates::new();
    for folder in fs::read_dir(in_repository("crates")).unwrap().map(Result::unwrap) {
        if let Ok(manifest) = fs::read_to_string(folder.path().join("Cargo.toml")) {
            crates.insert(folder.file_name().into_string().unwrap(), parse(&manifest));
        }
    }
    // A crate has more crates below it than any of its dependencies has.
    let mut order: Vec<&str> = crates.keys().map(String::as_str).collect();
    order.sort_by_cached_key(|name| std::cmp::Reverse(below(&crates, name).len()));

    let mut diagram = String::from("```mermaid\nflowchart TD\n");
    let mut table = String::from("| crate | what it is |\n|---|---|\n");
    for name in order {
        let Crate { package, description, dependencies } = &crates[name];
        let implied: BTreeSet<&str> = dependencies.iter().flat_map(|own| below(&crates, own)).collect();
        let direct: Vec<&str> =
            dependencies.iter().map(String::as_str).filter(|own| !implied.contains(own)).collect();
        let arrow = if direct.is_empty() { "" } else { " --> " };
        writeln!(diagram, "    {name}{arrow}{}", direct.join(" & ")).unwrap();
        writeln!(table, "| [`{package}`](../crates/{name}) | {description} |").unwrap();
    }
    format!("{before}{BEGIN}\n{diagram}```\n\n{table}\n{END}{after}")
}

/// Reads a manifest of this workspace, in which each dependency is a line that begins with its name.
fn parse(manifest: &str) -> Crate {
    let field = |name: &str| {
        let value = manifest.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(" = "));
        value.unwrap().trim_matches('"').to_owned()
    };

    let mut dependencies = BTreeSet::new();
    let mut is_needed = false;
    for line in manifest.lines() {
        if line.starts_with('[') {
            is_needed = line.ends_with("dependencies]") && !line.ends_with("dev-dependencies]");
        } else if is_needed && let Some(rest) = line.strip_prefix("jurat-") {
            dependencies.extend(rest.split([' ', '.']).next().map(String::from));
        }
    }
    Crate { package: field("name"), description: field("description"), dependencies }
}

/// Returns the crates that one needs, directly or not.
fn below<'a>(crates: &'a Crates, name: &str) -> BTreeSet<&'a str> {
    let mut found = BTreeSet::new();
    let mut waiting: Vec<&String> = crates[name].dependencies.iter().collect();
    while let Some(next) = waiting.pop() {
        if found.insert(next.as_str()) {
            waiting.extend(&crates[next].dependencies);
        }
    }
    found
}
