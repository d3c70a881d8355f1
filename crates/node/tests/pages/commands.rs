//! The page with all commands and flags.

use std::fmt::Write as _;

use clap::{Arg, Command};

const HEAD: &str = "# Commands

<!-- Generated: change the help in crates/cli, and run `JURAT_WRITE_DOCS=1 cargo test --test node pages::`. -->

This page lists every command as `--help` shows it. [Shared options](#shared-options) are described once, at the end.
Every command also takes [`--json`](json.md), and [client settings](configuration.md#client-settings) can replace repeated flags.
";

const TABLE_HEAD: &str = "\n| argument | meaning |\n|---|---|\n";

/// Options that several commands share: a heading, a command that has them all, and their names.
const SHARED: &[(&str, &str, &str)] = &[
    ("Common options", "withdraw", "proxy passphrase-file yes"),
    ("Log options", "log entry", "log policy council checkpoint"),
    ("Query options", "federation list", "node log policy council network checkpoint at"),
    ("Operation options", "federation dissolve", "as key node sign-only council sequence receipt policy"),
    ("Grace period options", "federation retire-key", "until grace"),
    ("Mail options", "gate post", "<DIR> <GATE> text file"),
    ("Topic options", "topic post", "<TOPIC> threads max-effort"),
    ("Mirror options", "mirror sync", "<DIR> timeout roots proxy"),
    ("Writer options", "council new", "writers allowance free-text"),
    ("Joining options", "council join", "name council peer http peer-address"),
    (
        "Proof-of-work options",
        "council new",
        "algorithm code-size tape-size-multiplier rule bulletin-effort message-effort",
    ),
    (
        "Hashcash options",
        "hashcash digest",
        "preimage from-hex file algorithm code-size tape-size-multiplier",
    ),
];

/// A table of shared options. A command links to it only for options whose help is identical.
struct Group {
    heading: &'static str,
    rows: Vec<String>,
}

impl Group {
    fn new(root: &Command, heading: &'static str, path: &str, flags: &str) -> Self {
        let command = path.split(' ').fold(root, |parent, name| parent.find_subcommand(name).unwrap());
        let find =
            |flag| command.get_arguments().find(|arg| label(arg).trim_start_matches("--") == flag).unwrap();
        Self { heading, rows: flags.split(' ').map(find).map(row).collect() }
    }

    fn has(&self, arg: &Arg) -> bool {
        self.rows.contains(&row(arg))
    }
}

pub(super) fn page() -> String {
    let mut root = jurat_cli::command().disable_help_subcommand(true);
    root.build();
    let groups: Vec<Group> =
        SHARED.iter().map(|(heading, path, flags)| Group::new(&root, heading, path, flags)).collect();

    let mut page = String::from(HEAD);
    page += &list("jurat", &root);
    for command in visible(&root) {
        write_command(&mut page, "jurat", command, "##", &groups);
    }
    page += "\n## Shared options\n";
    for Group { heading, rows } in &groups {
        write!(page, "\n### {heading}\n{TABLE_HEAD}{}", rows.concat()).unwrap();
    }
    page
}

fn visible(parent: &Command) -> impl Iterator<Item = &Command> {
    parent.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn write_command(page: &mut String, parent: &str, command: &Command, heading: &str, groups: &[Group]) {
    let name = format!("{parent} {}", command.get_name());
    write!(page, "\n{heading} `{name}`\n\n{}.\n", about(command)).unwrap();
    if command.has_subcommands() {
        *page += &list(&name, command);
    } else {
        let usage = command.clone().render_usage().to_string();
        write!(page, "\n```text\n{}\n```\n", usage.trim_start_matches("Usage: ")).unwrap();
        *page += &arguments(command, groups);
    }
    if let Some(notes) = command.get_after_long_help().or(command.get_after_help()) {
        write!(page, "\n```text\n{notes}\n```\n").unwrap();
    }
    for below in visible(command) {
        write_command(page, &name, below, "###", groups);
    }
}

/// Returns a line of links to a command's subcommands.
fn list(parent: &str, command: &Command) -> String {
    let link = |name| format!("[`{name}`](#{}-{name})", parent.replace(' ', "-"));
    let links: Vec<String> = visible(command).map(Command::get_name).map(link).collect();
    format!("\nCommands: {}.\n", links.join(", "))
}

fn about(command: &Command) -> String {
    escaped(command.get_about().map_or_default(ToString::to_string).trim_end_matches('.'))
}

/// Returns the table of a command's own arguments, followed by links to its shared options.
fn arguments(command: &Command, groups: &[Group]) -> String {
    let is_listed = |arg: &&Arg| !arg.is_hide_set() && !matches!(arg.get_long(), Some("help" | "json"));
    let all: Vec<&Arg> = command.get_arguments().filter(is_listed).collect();

    let mut rows = String::new();
    let mut links = Vec::new();
    for arg in &all {
        // An option can be in two groups, so choose the one that fits this command best.
        let overlap = |group: &&Group| all.iter().filter(|other| group.has(other)).count();
        match groups.iter().filter(|group| group.has(arg)).max_by_key(overlap) {
            Some(group) => {
                let anchor = group.heading.to_lowercase().replace(' ', "-");
                links.push(format!("[`{}`](#{anchor})", label(arg)));
            }
            None => rows += &row(arg),
        }
    }

    let mut text = if rows.is_empty() { rows } else { format!("{TABLE_HEAD}{rows}") };
    if !links.is_empty() {
        write!(text, "\nShared: {}.\n", links.join(", ")).unwrap();
    }
    text
}

/// Returns an argument's name without its value: `--node` or `<DIR>`.
fn label(arg: &Arg) -> String {
    arg.get_long().map_or_else(|| arg.to_string(), |long| format!("--{long}"))
}

fn row(arg: &Arg) -> String {
    let short = arg.get_short().filter(|_| arg.get_long().is_some()).map(|letter| format!("`-{letter}`, "));
    let spelling = arg.to_string().replace('|', "\\|");
    format!("| {}`{spelling}` | {} |\n", short.unwrap_or_default(), meaning(arg))
}

fn meaning(arg: &Arg) -> String {
    let help = arg.get_long_help().or(arg.get_help()).map_or_default(ToString::to_string);
    let mut text = escaped(&help);
    let mut add = |label: &str, values: Vec<String>| {
        if !values.is_empty() {
            write!(text, " \\[{label}: `{}`\\]", values.join("`, `")).unwrap();
        }
    };

    if arg.get_action().takes_values() {
        let choices = if arg.is_hide_possible_values_set() { Vec::new() } else { arg.get_possible_values() };
        add("one of", choices.iter().filter(|it| !it.is_hide_set()).map(|it| it.get_name().into()).collect());
        add("default", arg.get_default_values().iter().map(|value| value.display().to_string()).collect());
    }
    add("environment", arg.get_env().iter().map(|name| name.display().to_string()).collect());
    text
}

/// Returns help as one line in which nothing is markup.
fn escaped(help: &str) -> String {
    let mut text = String::new();
    for letter in help.split_whitespace().collect::<Vec<_>>().join(" ").chars() {
        if "\\|*<[]~$".contains(letter) {
            text.push('\\');
        }
        text.push(letter);
    }
    text
}
