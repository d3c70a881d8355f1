//! The rule that the command line's shared code depends on no command.

use super::{Finding, Repository};

const SOURCE: &str = "crates/cli/src";

/// No path in `shared` leads into a group of commands.
pub(super) fn shared_code_imports_no_command(repository: &Repository) -> Vec<Finding> {
    let mut groups = repository.folders(SOURCE);
    groups.retain(|folder| *folder != "shared");

    let mut findings = Vec::new();
    for (path, text) in repository.below(&format!("{SOURCE}/shared")) {
        let depth = path.matches('/').count() + 2;
        let climb = "super::".repeat(depth);
        for (start, root) in text.match_indices("crate::").chain(text.match_indices(climb.as_str())) {
            let names = first_names(&text[start + root.len()..]);
            for group in names.into_iter().filter(|name| groups.contains(name)) {
                let line = text[..start].matches('\n').count() + 1;
                let message = format!("shared code imports from `{group}`; move the item to `shared`");
                findings.push(Finding::new(&format!("{SOURCE}/shared/{path}"), line, message));
            }
        }
    }
    findings
}

/// Returns the first name of the path at the start of a text, or of each path in a list in braces.
fn first_names(text: &str) -> Vec<&str> {
    let name_at = |start: usize| {
        text[start..]
            .trim_start()
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .next()
            .unwrap_or_default()
    };
    if !text.starts_with('{') {
        return vec![name_at(0)];
    }
    let mut names = Vec::new();
    let mut depth = 0;
    for (position, character) in text.char_indices() {
        match character {
            '{' => depth += 1,
            '}' if depth == 1 => break,
            '}' => depth -= 1,
            _ => {}
        }
        if depth == 1 && matches!(character, '{' | ',') {
            names.push(name_at(position + 1));
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_of_a_command_is_found() {
        let count = |text: &str| {
            let files = [("crates/cli/src/node/run.rs", ""), ("crates/cli/src/shared/output.rs", text)];
            shared_code_imports_no_command(&Repository::of(files)).len()
        };
        assert_eq!(count("use crate::{Failure, shared::{files, node}};"), 0);
        assert_eq!(count("use crate::{shared::{client, files},\n    node::run};"), 1);
        assert_eq!(count("crate::node::run::start(super::super::node::PORT)"), 2);
    }
}
