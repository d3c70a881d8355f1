//! Rules about the imports between the folders of one crate.

use super::{Finding, Repository};

const COMMANDS: &str = "crates/cli/src";
const VERIFY: &str = "crates/verify/src";

/// The folders of the command line. Each imports only from those before it, so that there is no circle.
const COMMAND_LAYERS: [&str; 7] = ["shared", "program", "mail", "registry", "files", "logs", "node"];

pub(super) fn commands_import_only_lower_folders(repository: &Repository) -> Vec<Finding> {
    let layer_of = |folder: &str| COMMAND_LAYERS.iter().position(|layer| *layer == folder);
    let mut findings = Vec::new();
    for folder in repository.folders(COMMANDS) {
        if layer_of(folder).is_none() {
            findings.push(Finding::new(
                &format!("{COMMANDS}/{folder}"),
                0,
                "add it to COMMAND_LAYERS".to_owned(),
            ));
            continue;
        }
        findings.extend(imports_of(repository, COMMANDS, folder, |name| {
            let is_higher = layer_of(name) > layer_of(folder);
            is_higher.then(|| format!("`{folder}` imports from `{name}`; move the item to `shared`"))
        }));
    }
    findings
}

/// The rules of a verdict use nothing else of their crate but its error, so they can be read and ported alone.
pub(super) fn rules_of_a_verdict_stand_alone(repository: &Repository) -> Vec<Finding> {
    imports_of(repository, VERIFY, "rules", |name| {
        let is_allowed = ["", "rules", "Failure"].contains(&name);
        (!is_allowed).then(|| {
            format!("the rules import `{name}`; name an item by its path in `rules`, or move it there")
        })
    })
}

/// Finds the names at a crate's root that a module's code uses, and to which `objection` objects.
fn imports_of(
    repository: &Repository,
    source: &str,
    module: &str,
    objection: impl Fn(&str) -> Option<String>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in repository.below(source) {
        if path.split(['/', '.']).next() != Some(module) {
            continue;
        }
        let climb = "super::".repeat(path.matches('/').count() + 1);
        // A `super` in a file's own module of tests stays inside the file.
        let code = text.split("\nmod tests {").next().unwrap_or_default();
        for (start, root) in text.match_indices("crate::").chain(code.match_indices(climb.as_str())) {
            let lines: Vec<_> = text[..start].split('\n').collect();
            if lines.last().is_some_and(|line| line.trim_start().starts_with("//")) {
                continue;
            }
            let messages = first_names(&text[start + root.len()..]).into_iter().filter_map(&objection);
            findings.extend(
                messages.map(|message| Finding::new(&format!("{source}/{path}"), lines.len(), message)),
            );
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
            commands_import_only_lower_folders(&Repository::of(files)).len()
        };
        assert_eq!(count("use crate::{Failure, shared::{files, node}};"), 0);
        assert_eq!(count("use crate::{shared::{client, files},\n    node::run};"), 1);
        assert_eq!(count("crate::node::run::start(super::super::node::PORT)"), 2);
    }

    #[test]
    fn a_circle_between_commands_is_found() {
        let files = [
            ("crates/cli/src/node/demo.rs", "use crate::files::keygen;"),
            ("crates/cli/src/files/keygen.rs", "use crate::node::demo;"),
        ];
        assert_eq!(commands_import_only_lower_folders(&Repository::of(files)).len(), 1);
    }

    #[test]
    fn an_import_into_the_rules_is_found() {
        let count = |text: &str| {
            rules_of_a_verdict_stand_alone(&Repository::of([("crates/verify/src/rules/theft.rs", text)]))
                .len()
        };
        assert_eq!(count("/// See [`Log`](crate::Log).\nuse crate::{Failure, rules::{anchor, keys},\n};"), 0);
        assert_eq!(count("use crate::{Log, rules::anchor, source::lookup};"), 2);
        assert_eq!(count("use super::super::files::evidence;"), 1);
    }
}
