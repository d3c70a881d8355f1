//! The rule that a printed command is built from words, so that no name in it can run as code.

use super::{Finding, Repository};

/// The other programs that Jurat advises. Some are English words, so they count only where a command can begin.
const PROGRAMS: &[&str] = &[
    "certbot",
    "chmod",
    "chown",
    "cp",
    "curl",
    "install",
    "journalctl",
    "ln",
    "mkdir",
    "mv",
    "rm",
    "sudo",
    "systemctl",
    "touch",
];

/// The file with a variant for each of Jurat's commands, such as `Find(..)`.
const SUBCOMMANDS: &str = "crates/cli/src/lib.rs";

/// No string has a command with a value in it.
pub(super) fn commands_are_built_from_words(repository: &Repository) -> Vec<Finding> {
    let is_product = |path: &str| {
        path.contains("/src/")
            && path.split(['/', '.']).all(|part| part != "tests")
            && path.rsplit('.').next() == Some("rs")
    };
    let subcommands = repository.text(SUBCOMMANDS).unwrap_or_default().to_lowercase();
    let mut findings = Vec::new();
    for (path, text) in repository.below("crates").filter(|(path, _)| is_product(path)) {
        let code = text.split("mod tests {").next().unwrap_or_default();
        for (start, _) in
            strings(code).into_iter().filter(|(_, string)| has_command_with_value(string, &subcommands))
        {
            let line = code[..start].matches('\n').count() + 1;
            let message = "a command in a format string: build it with `jurat_text::Command`";
            findings.push(Finding::new(&format!("crates/{path}"), line, message));
        }
    }
    findings
}

/// Returns the strings of Rust code as they are written, each with its position.
fn strings(code: &str) -> Vec<(usize, &str)> {
    let mut strings = Vec::new();
    let mut at = 0;
    while let Some(skipped) = code[at..].find(['/', '\'', '"']) {
        at += skipped;
        let rest = &code[at..];
        at += if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if let Some(quote) = ["'\"'", "'\\\"'"].iter().find(|quote| rest.starts_with(**quote)) {
            quote.len()
        } else if let Some(rest) = rest.strip_prefix('"') {
            let before = code[..at].trim_end_matches('#');
            let length = if before.ends_with('r') {
                rest.find(&format!("\"{}", &code[before.len()..at]))
            } else {
                let is_escaped = |end: usize| (end - rest[..end].trim_end_matches('\\').len()) % 2 == 1;
                rest.match_indices('"').map(|(end, _)| end).find(|end| !is_escaped(*end))
            };
            let Some(length) = length else { break };
            strings.push((at, &rest[..length]));
            length + 2
        } else {
            1
        };
    }
    strings
}

fn has_command_with_value(string: &str, subcommands: &str) -> bool {
    let joined: Vec<_> = string.split("\\\n").map(str::trim_start).collect();
    let text = joined.concat().replace("\\n", "\n").replace("{{", "");

    let is_program = |(at, program): &(usize, &str)| {
        let before = &text[..*at];
        let is_start = before.trim_end_matches(' ').chars().next_back().is_none_or(|c| "\n'`:&".contains(c));
        let Some(rest) = text[at + program.len()..].strip_prefix(' ') else { return false };
        let next = rest.split(' ').next().unwrap_or_default();
        is_start || (*program == "jurat" && subcommands.contains(&format!("    {next}(")))
    };
    let programs = PROGRAMS.iter().chain(&["jurat"]).flat_map(|program| text.match_indices(program));
    programs.filter(is_program).any(|(at, _)| {
        let quote = text[..at].chars().next_back().filter(|c| matches!(c, '\'' | '`')).unwrap_or('\n');
        let command = text[at..].split([quote, '\n']).next().unwrap_or_default();
        // The examples in the help have JSON, and a value may also be appended to the string.
        let has_value = command.split('{').skip(1).any(|rest| !rest.starts_with(['"', '\\']));
        has_value || (command.ends_with(' ') && text.ends_with(command))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(code: &str) -> usize {
        commands_are_built_from_words(&Repository::of([
            ("crates/cli/src/a.rs", code),
            (SUBCOMMANDS, "    Council(Command),"),
        ]))
        .len()
    }

    #[test]
    fn a_command_with_a_value_is_found() {
        for code in [
            r#"format!("try 'jurat find --similar {name}' next")"#,
            r#"format!("start it:\njurat run {}", dir)"#,
            "format!(\"run jurat council \\\n    sign {file}\")",
            r#"c == '"' && format!("\"with\": chown -R jurat: {places}")"#,
            r##"format!(r#"a "b": rm {file}"#)"##,
            r#""jurat run ".to_owned() + dir"#,
        ] {
            assert_eq!(count(code), 1, "{code}");
        }
    }

    #[test]
    fn the_name_of_a_command_is_prose() {
        for code in [
            r#"format!("{error}; 'jurat verify' says why {file} fails")"#,
            r#"format!("can't install {file}: run:{}", Command::new("jurat run").line())"#,
            r#"format!("waiting for another jurat to release {file}")"#,
            r#"// format!("jurat run {dir}")"#,
            r#""Example: jurat attest a --predicate '{\"a\": 1}'""#,
        ] {
            assert_eq!(count(code), 0, "{code}");
        }
    }
}
