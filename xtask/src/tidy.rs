//! House rules that no linter checks. Each is a function over the files of the checkout.

mod crates;
mod figures;
mod fuzzing;
mod imports;
mod manifest;
mod numbers;
mod printed_commands;
mod promises;
mod publishing;
mod repository;
mod text;

use std::{fmt, path::Path};

use repository::Repository;

/// A violation of a rule.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Finding {
    path: String,
    /// The line, counted from 1; 0 stands for the whole file.
    line: usize,
    message: String,
}

impl Finding {
    fn new(path: &str, line: usize, message: impl Into<String>) -> Self {
        Self { path: path.into(), line, message: message.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.path, self.message),
            line => write!(f, "{}:{line}: {}", self.path, self.message),
        }
    }
}

const RULES: &[fn(&Repository) -> Vec<Finding>] = &[
    text::modules_say_what_they_are_for,
    text::nothing_that_does_not_belong,
    text::links_lead_somewhere,
    promises::linked_tests_exist,
    promises::promises_link_to_tests,
    crates::versions_in_one_place,
    crates::crates_require_exact_versions,
    crates::dependencies_point_up,
    crates::protocol_crates_do_no_io,
    crates::crates_introduce_themselves,
    publishing::crates_can_be_found,
    publishing::readmes_work_outside_the_repository,
    crates::all_tests_are_built,
    imports::commands_import_only_lower_folders,
    imports::rules_of_a_verdict_stand_alone,
    printed_commands::commands_are_built_from_words,
    figures::tables_match_the_records,
    numbers::guides_state_the_numbers_of_the_code,
    fuzzing::targets_are_complete,
    fuzzing::decoders_are_fuzzed,
];

/// Applies all rules to a checkout and prints the violations. Returns true if there are none.
pub(crate) fn run(root: &Path) -> bool {
    let findings = match Repository::read(root) {
        Ok(repository) => check(&repository),
        Err(error) => vec![Finding::new(".", 0, format!("can't be read: {error}"))],
    };
    for finding in &findings {
        eprintln!("{finding}");
    }
    findings.is_empty()
}

fn check(repository: &Repository) -> Vec<Finding> {
    let mut findings: Vec<Finding> = RULES.iter().flat_map(|rule| rule(repository)).collect();
    findings.sort_unstable();
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_checkout_is_tidy() {
        let findings = check(&Repository::read(crate::root()).unwrap());
        let lines: Vec<String> = findings.iter().map(ToString::to_string).collect();
        assert!(findings.is_empty(), "\n{}", lines.join("\n"));
    }
}
