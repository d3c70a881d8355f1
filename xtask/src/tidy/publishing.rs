//! Rules for crates as their users see them: in a registry, and in rustdoc.

use super::{Finding, Repository};

/// Each crate has keywords and categories.
pub(super) fn crates_can_be_found(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for name in repository.folders("crates") {
        let path = format!("crates/{name}/Cargo.toml");
        for key in ["keywords", "categories"] {
            if !repository.text(&path).unwrap_or_default().contains(&format!("\n{key} = [\"")) {
                findings.push(Finding::new(&path, 0, format!("the crate has no {key}")));
            }
        }
    }
    findings
}

/// A README is also its crate's front page in rustdoc, where relative links lead nowhere.
pub(super) fn readmes_work_outside_the_repository(repository: &Repository) -> Vec<Finding> {
    let is_relative = |target: &str| !target.starts_with("https://") && !target.starts_with('#');
    let mut findings = Vec::new();
    for name in repository.folders("crates") {
        let path = format!("crates/{name}/README.md");
        let library = repository.text(&format!("crates/{name}/src/lib.rs")).unwrap_or_default();
        for (line, number) in repository.text(&path).unwrap_or_default().lines().zip(1..) {
            let is_broken = match line.split_once("]: ") {
                Some((label, target)) if label.starts_with('[') => {
                    is_relative(target) && !library.contains(&format!("//! {label}]: "))
                }
                _ => line.split("](").skip(1).any(is_relative),
            };
            if is_broken {
                let advice = "a relative link breaks in rustdoc; write the path as code, or use a reference that lib.rs redefines";
                findings.push(Finding::new(&path, number, advice));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_categories_are_found() {
        let repository = Repository::of([("crates/a/Cargo.toml", "[package]\nkeywords = [\"a\"]\n")]);
        assert_eq!(crates_can_be_found(&repository).len(), 1);
    }

    #[test]
    fn links_that_break_in_rustdoc_are_found() {
        let readme = "[a](#here) [b](https://example.org)\n[c](../c)\n[d]: ../d\n[e]: ../e\n";
        let repository =
            Repository::of([("crates/a/README.md", readme), ("crates/a/src/lib.rs", "//! [d]: d\n")]);
        let found = readmes_work_outside_the_repository(&repository);
        assert_eq!(found.iter().map(|finding| finding.line).collect::<Vec<_>>(), [2, 4]);
    }
}
