//! Rules about the promises of the trust model, and the tests that attack them.
//!
//! A link to a source file names one of its tests in its title.

use super::{Finding, Repository};

const TRUST_MODEL: &str = "docs/internals/trust-model.md";
/// The end of the header of a table whose last column has promises.
const PROMISES: &str = "| can't |";

/// Every test that the trust model names exists in the linked file.
pub(super) fn linked_tests_exist(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (line, number) in repository.text(TRUST_MODEL).unwrap_or_default().lines().zip(1..) {
        for (file, test) in links_to_tests(line) {
            if !repository.page(TRUST_MODEL, file).is_some_and(|source| has_test(source, test)) {
                let message = format!(
                    "{file} has no test {test}: link to the one that attacks this promise, or narrow it"
                );
                findings.push(Finding::new(TRUST_MODEL, number, message));
            }
        }
    }
    findings
}

/// Every promise in the trust model's tables links to a test. Semicolons separate the promises of one cell.
pub(super) fn promises_link_to_tests(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut is_in_table = false;
    for (line, number) in repository.text(TRUST_MODEL).unwrap_or_default().lines().zip(1..) {
        is_in_table &= line.starts_with('|');
        if is_in_table && !line.starts_with("|-") {
            let cell = line.trim_end_matches('|').rsplit('|').next().unwrap_or_default();
            for promise in cell.split(';').filter(|promise| links_to_tests(promise).next().is_none()) {
                let message = format!("no test is linked for the promise \"{}\"", promise.trim());
                findings.push(Finding::new(TRUST_MODEL, number, message));
            }
        }
        is_in_table |= line.ends_with(PROMISES);
    }
    findings
}

/// Returns the file and the test of each link that has a title.
fn links_to_tests(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split("](").skip(1).filter_map(|rest| rest.split(')').next()?.strip_suffix('"')?.split_once(" \""))
}

/// Returns true if Rust or JavaScript source has a test of this name. A function that is not a test doesn't count.
fn has_test(source: &str, name: &str) -> bool {
    let is_in_rust = source.split("test]").skip(1).any(|test| {
        let declared = test.split_once("fn ").and_then(|(_, rest)| rest.split_once('('));
        declared.is_some_and(|(own, _)| own == name)
    });
    is_in_rust || source.contains(&format!("test(\"{name}\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(rule: fn(&Repository) -> Vec<Finding>, page: &str) -> Vec<usize> {
        let rust = "#[test]\nfn kept() {}\nfn helper() {}\n#[test]\nfn renamed_since() {}\n";
        let repository =
            Repository::of([(TRUST_MODEL, page), ("a.rs", rust), ("a.js", "test(\"it holds\", f);")]);
        rule(&repository).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn a_link_to_a_test_that_is_gone_is_found() {
        let page = r#"[a](../../a.rs "kept") [b](../../a.js "it holds") [c](other.md)
[a](../../a.rs "renamed")
[a](../../a.rs "helper")
[a](../../gone.rs "kept")
[a](../../a.js "it")"#;
        assert_eq!(lines(linked_tests_exist, page), [2, 3, 4, 5]);
    }

    #[test]
    fn a_promise_without_a_test_is_found() {
        let page = r#"| party | can | can't |
|---|---|---|
| a | wait; lie | [forge](a.rs "kept"); [fork](a.rs "kept") |
| b | wait | [forge](a.rs "kept"); fork |
| c | [wait](a.rs "kept") | [forge](other.md) |

| another | table |
|---|---|
| d | e |"#;
        assert_eq!(lines(promises_link_to_tests, page), [4, 5]);
    }
}
