//! The page with all commands and flags.

use std::fmt::Write as _;

use clap::{Arg, Command};

const HEAD: &str = "# Commands

<!-- Generated: change the help in crates/cli, and run `JURAT_WRITE_DOCS=1 cargo test --test node pages::`. -->

This page has every command with its flags, as `--help` shows them. Every command also takes `--json`, and then prints
[one object a line](json.md). [Your settings](reference.md#defaults-of-your-own) can replace the flags that you would repeat.
";

pub(super) fn page() -> String {
    let mut root = jurat_cli::command().disable_help_subcommand(true);
    root.build();

    let mut page = String::from(HEAD);
    page += &list("jurat", &root);
    for command in visible(&root) {
        write_command(&mut page, "jurat", command, "##");
    }
    page
}

fn visible(parent: &Command) -> impl Iterator<Item = &Command> {
    parent.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn write_command(page: &mut String, parent: &str, command: &Command, heading: &str) {
    let name = format!("{parent} {}", command.get_name());
    write!(page, "\n{heading} `{name}`\n\n{}.\n", about(command)).unwrap();
    if command.has_subcommands() {
        *page += &list(&name, command);
    } else {
        let usage = command.clone().render_usage().to_string();
        write!(page, "\n```text\n{}\n```\n", usage.trim_start_matches("Usage: ")).unwrap();
        *page += &arguments(command);
    }
    if let Some(notes) = command.get_after_long_help().or(command.get_after_help()) {
        write!(page, "\n```text\n{notes}\n```\n").unwrap();
    }
    for below in visible(command) {
        write_command(page, &name, below, "###");
    }
}

/// Returns the table of a command's subcommands.
fn list(parent: &str, command: &Command) -> String {
    let mut table = String::from("\n| command | purpose |\n|---|---|\n");
    for below in visible(command) {
        let name = format!("{parent} {}", below.get_name());
        writeln!(table, "| [`{name}`](#{}) | {} |", name.replace(' ', "-"), about(below)).unwrap();
    }
    table
}

fn about(command: &Command) -> String {
    escaped(command.get_about().map(ToString::to_string).unwrap_or_default().trim_end_matches('.'))
}

/// Returns the table of a command's own arguments, if it has any.
fn arguments(command: &Command) -> String {
    let is_own = |arg: &&Arg| !arg.is_hide_set() && !matches!(arg.get_long(), Some("help" | "json"));
    let mut rows = String::new();
    for arg in command.get_arguments().filter(is_own) {
        let short =
            arg.get_short().filter(|_| arg.get_long().is_some()).map(|letter| format!("`-{letter}`, "));
        let spelling = arg.to_string().replace('|', "\\|");
        writeln!(rows, "| {}`{spelling}` | {} |", short.unwrap_or_default(), meaning(arg)).unwrap();
    }
    if rows.is_empty() { rows } else { format!("\n| argument | meaning |\n|---|---|\n{rows}") }
}

fn meaning(arg: &Arg) -> String {
    let help = arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
    let mut text = escaped(&help);
    let mut add = |label: &str, values: Vec<String>| {
        if !values.is_empty() {
            write!(text, " \\[{label}: `{}`\\]", values.join("`, `")).unwrap();
        }
    };

    if arg.get_action().takes_values() {
        let choices = arg.get_possible_values();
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
