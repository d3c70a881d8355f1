//! A parser for the dependencies in a manifest, limited to what the rules need.

/// A dependency in a manifest.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Dependency<'a> {
    /// The line, counted from 1.
    pub(super) line: usize,
    /// The name in the manifest.
    pub(super) name: &'a str,
    /// The requirement, as it is written.
    pub(super) value: &'a str,
}

/// Returns the entries of all dependency tables: normal ones, and those for tests, builds and targets.
///
/// In this project, each dependency is on one line that begins with its name. A `[dependencies.name]` table
/// is returned as an entry with an empty value.
pub(super) fn dependencies(manifest: &str) -> Vec<Dependency<'_>> {
    let mut found = Vec::new();
    let mut inside = false;
    for (text, line) in manifest.lines().map(str::trim).zip(1..) {
        if let Some(table) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            inside = table.ends_with("dependencies");
            if let Some((_, name)) = table.split_once("dependencies.") {
                found.push(Dependency { line, name, value: "" });
            }
        } else if inside && !text.starts_with('#') && !text.is_empty() {
            let end = text.find([' ', '.', '=']).unwrap_or(text.len());
            found.push(Dependency { line, name: &text[..end], value: &text[end..] });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = r#"
[package]
name = "x"

[dependencies]
# why
serde.workspace = true
rand = "0.10"

[target.'cfg(unix)'.dependencies]
libc = { workspace = true }

[dependencies.toml]
version = "1"

[[bin]]
name = "note"
path = "note.rs"
"#;

    #[test]
    fn dependencies_of_all_tables_are_found() {
        let names: Vec<_> = dependencies(MANIFEST).iter().map(|found| (found.name, found.line)).collect();
        assert_eq!(names, [("serde", 7), ("rand", 8), ("libc", 11), ("toml", 13)]);
        assert_eq!(dependencies(MANIFEST)[0].value, ".workspace = true");
    }
}
