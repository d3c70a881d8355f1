//! Compares the interface of each release with that of this version.
//!
//! The lists in `tests/compat` have one line for each command, flag, variable, route, field and metric
//! that a program can depend on. Wording is free to change; these lines are not. Keep an old name as an alias.

use std::collections::BTreeSet;

use jurat::runtime::Config;
use jurat_tests::{Answer, jurat, parse_openmetrics};
use serde_json::Value;

/// The lines of a list. Each release's file has what that release added.
macro_rules! of_all_releases {
    ($file:literal) => {
        concat!(
            include_str!(concat!("../../compat/8fca680/", $file)),
            include_str!(concat!("../../compat/4c134ca/", $file)),
            include_str!(concat!("../../compat/9a29121/", $file)),
            include_str!(concat!("../../compat/eb3a74d/", $file)),
            include_str!(concat!("../../compat/2453f7d/", $file)),
            include_str!(concat!("../../compat/5be78aa/", $file)),
            include_str!(concat!("../../compat/9474618/", $file)),
            include_str!(concat!("../../compat/7de4f6f/", $file))
        )
    };
}

const COMMANDS: &str = of_all_releases!("commands.txt");
const ROUTES: &str = of_all_releases!("routes.txt");
const METRICS: &str = of_all_releases!("metrics.txt");
const JSON: &str = of_all_releases!("json.txt");
const MEMBER: &str = include_str!("../../compat/8fca680/member.toml");
const FOLLOWER: &str = include_str!("../../compat/8fca680/follower.toml");

/// The expected list of missing lines.
pub(crate) const NOTHING: &[&str] = &[];

/// Lines of the lists that no longer hold, each with the reason why users lose nothing.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("jurat_gate_epochs counter", OWNERS),
    ("jurat_gate_items gauge", OWNERS),
    ("jurat_gate_items_taken counter", OWNERS),
    ("jurat_gate_posts counter", OWNERS),
    ("jurat_gate_refused counter", OWNERS),
    ("jurat_gates_joined counter", OWNERS),
    ("jurat_gates_stopped gauge", OWNERS),
    ("jurat_mail_refused counter", OWNERS),
    ("jurat_mail_spooled gauge", OWNERS),
    ("jurat_mail_unread gauge", OWNERS),
    ("jurat_messages_received counter", OWNERS),
    ("jurat_messages_refused counter", OWNERS),
];

/// Anybody may read `/metrics`.
const OWNERS: &str =
    "told strangers when a source wrote and who talks in a gate: now `jurat dm metrics DIR` gives it";

/// The lines of a list that are neither offered nor an exception.
fn gone(list: &str, is_offered: impl Fn(&str) -> bool) -> Vec<&str> {
    let is_exception = |line: &str| EXCEPTIONS.iter().any(|(exception, _)| *exception == line);
    list.lines().filter(|line| !is_exception(line) && !is_offered(line)).collect()
}

#[test]
fn commands_flags_and_variables_stay() {
    let commands: BTreeSet<&str> = COMMANDS.lines().map(|line| command_and_part(line).0).collect();
    let offered: BTreeSet<String> = commands.into_iter().flat_map(offered_by).collect();
    assert_eq!(gone(COMMANDS, |line| offered.contains(line) || takes_hidden(line)), NOTHING);
}

/// A line is a command, or a command and what it offers: `trust graph: --format=`.
fn command_and_part(line: &str) -> (&str, &str) {
    line.split_once(": ").unwrap_or((line, ""))
}

/// The lines of a command: a flag (`--key=` if it takes a value), a variable (`$JURAT_KEY`) or a word that a
/// flag or an argument accepts (`svg`), as its `--help` lists them.
fn offered_by(command: &str) -> BTreeSet<String> {
    let help = jurat(command.split(' ').chain(["--help"]));
    if help.code != Some(0) {
        return BTreeSet::new();
    }
    let mut parts = Vec::new();
    for line in help.stdout.lines() {
        // A wrapped description may begin with the name of a flag, too.
        let (is_description, line) = (line.starts_with("       "), line.trim());
        let flags = line.split("  ").next().unwrap_or_default();
        if let Some(value) = line.strip_prefix("- ") {
            parts.push(value.split(':').next().unwrap_or_default().to_owned());
        } else if flags.starts_with('-') && !is_description {
            let value = if flags.contains('<') && !flags.contains("[<") { "=" } else { "" };
            let names = flags.split([' ', ',']).filter(|word| word.starts_with('-'));
            parts.extend(names.map(|name| format!("{}{value}", name.trim_end_matches("..."))));
        }
    }
    // The help wraps these lists.
    let text = help.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    parts.extend(
        bracketed(&text, "[possible values: ").flat_map(|values| values.split(", ")).map(str::to_owned),
    );
    parts.extend(
        bracketed(&text, "[env: ").filter_map(|set| set.split('=').next()).map(|name| format!("${name}")),
    );
    let lines = parts.into_iter().map(|part| format!("{command}: {part}"));
    lines.chain([command.to_owned()]).collect()
}

fn bracketed<'a>(text: &'a str, start: &'a str) -> impl Iterator<Item = &'a str> {
    text.split(start).skip(1).filter_map(|rest| rest.split(']').next())
}

/// Returns true if a command accepts a flag that its help doesn't show: an alias.
fn takes_hidden(line: &str) -> bool {
    let (command, part) = command_and_part(line);
    let flag = part.trim_end_matches('=');
    if !flag.starts_with('-') {
        return false;
    }
    let tried = jurat(command.split(' ').chain([flag, "--help"]));
    if part.ends_with('=') { tried.stderr.contains("a value is required") } else { tried.code == Some(0) }
}

/// Returns the listed routes that a running node no longer describes.
pub(crate) fn gone_routes(openapi: &Value) -> Vec<&'static str> {
    let offered = described(openapi);
    gone(ROUTES, |line| offered.contains(line))
}

/// The metrics that none of these nodes has. A line is a name with its type, or with the names of its labels.
pub(crate) fn gone_metrics(nodes: &[Answer]) -> Vec<&'static str> {
    let labelled = |(sample, _): (String, String)| {
        let (name, labels) = sample.split_once('{')?;
        let labels = labels.split(',').filter_map(|label| label.split_once('='));
        Some(labels.fold(name.to_owned(), |line, (label, _)| line + " " + label))
    };
    let mut offered = BTreeSet::new();
    for text in nodes.iter().map(Answer::text) {
        offered.extend(text.lines().filter_map(|line| line.strip_prefix("# TYPE ")).map(str::to_owned));
        offered.extend(parse_openmetrics(text).into_iter().filter_map(labelled));
    }
    gone(METRICS, |line| offered.contains(line))
}

/// A line for each route, parameter, status and field: `GET /status 200 members.name`. All errors have the same
/// fields.
fn described(openapi: &Value) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for (path, methods) in openapi["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let route = format!("{} {path}", method.to_uppercase());
            for parameter in operation["parameters"].as_array().into_iter().flatten() {
                lines.insert(format!("{route} ?{}", parameter["name"].as_str().unwrap()));
            }
            add_fields(&operation["requestBody"], openapi, &format!("{route} body "), &mut lines);
            for (status, response) in operation["responses"].as_object().unwrap() {
                let is_error = status.starts_with(['4', '5']);
                let prefix = if is_error { "error ".into() } else { format!("{route} {status} ") };
                add_fields(response, openapi, &prefix, &mut lines);
                lines.insert(format!("{route} {status}"));
            }
        }
    }
    lines
}

/// The fields of an answer, a schema or whatever it refers to, those of elements and objects included.
fn add_fields(part: &Value, openapi: &Value, prefix: &str, lines: &mut BTreeSet<String>) {
    if let Some(reference) = part["$ref"].as_str() {
        add_fields(openapi.pointer(&reference[1..]).unwrap(), openapi, prefix, lines);
    }
    for content in part["content"].as_object().into_iter().flat_map(|content| content.values()) {
        add_fields(&content["schema"], openapi, prefix, lines);
    }
    for (name, field) in part["properties"].as_object().into_iter().flatten() {
        lines.insert(format!("{prefix}{name}"));
        add_fields(field, openapi, &format!("{prefix}{name}."), lines);
    }
    for inner in ["oneOf", "anyOf"].iter().filter_map(|of| part[of].as_array()).flatten() {
        add_fields(inner, openapi, prefix, lines);
    }
    if part["items"].is_object() {
        add_fields(&part["items"], openapi, prefix, lines);
    }
}

/// A separate test compares `docs/json.md` with the output of the commands.
#[test]
fn json_fields_stay() {
    let page = include_str!("../../../docs/json.md");
    let sections: Vec<&str> = page.split("\n## ").skip(1).collect();
    let gone = gone(JSON, |line| {
        let (command, field) = line.split_once(": ").unwrap();
        let has = |section: &&&str| section.lines().next().unwrap().contains(&format!("`{command}`"));
        sections.iter().filter(has).any(|section| section.contains(&format!("`{field}`")))
    });
    assert_eq!(gone, NOTHING);
}

/// Every key that a configuration could have.
#[test]
fn configurations_are_read() {
    let dir = tempfile::tempdir().unwrap();
    for text in [
        MEMBER,
        FOLLOWER,
        include_str!("../../compat/4c134ca/member.toml"),
        include_str!("../../compat/9a29121/guest.toml"),
        include_str!("../../compat/eb3a74d/member.toml"),
        include_str!("../../compat/2453f7d/member.toml"),
        include_str!("../../compat/9474618/member.toml"),
        include_str!("../../compat/7de4f6f/member.toml"),
    ] {
        std::fs::write(dir.path().join("node.toml"), text).unwrap();
        Config::read(dir.path()).unwrap();
    }
}
