//! The help of the program itself, which groups the commands by purpose.

mod flags;

use std::fmt::Write;

use clap::Command;
use jurat_member::Versions;
use jurat_store::DataDir;
use jurat_trust::RulesVersion;

pub(crate) use flags::sort_flags;

/// A first session, which needs nothing but the binary. The suite `first_use` runs it as it is printed.
const QUICK_START: &str = "
  jurat keygen --name you.example -o you.key   # create a key
  jurat init mylog --name you                  # create a log on this machine
  jurat run mylog                              # run it, and continue in a second terminal
  jurat use mylog --key you.key                # remember the log and your key
  echo hello > note.txt
  jurat attest note.txt                        # sign and log the file; writes its receipt
  jurat verify note.txt                        # check the receipt, and ask for withdrawals
";

/// The commands that `-h` lists. `--help` lists all.
const EVERYDAY: &[&str] = &[
    "use", "attest", "verify", "find", "withdraw", "pack", "page", "keygen", "demo", "init", "council",
    "run", "status", "doctor", "backup",
];

/// The purposes of the program, and the commands for each in their usual order.
const GROUPS: &[(&str, &[&str])] = &[
    (
        "Attest and verify",
        &[
            "use",
            "attest",
            "verify",
            "find",
            "withdraw",
            "pack",
            "page",
            "keygen",
            "vkey",
            "passphrase",
            "revoke",
        ],
    ),
    ("Run a node", &["demo", "init", "council", "run", "status", "doctor", "backup"]),
    ("Read, copy and watch logs", &["log", "mirror", "peer", "witness", "evidence"]),
    ("Manage trust", &["federation", "trust", "pending", "proposal", "collusion", "registry", "operation"]),
    ("Send messages", &["topic", "dm", "gate", "hashcash"]),
    ("Help and shell setup", &["completions", "manual", "help"]),
];

/// Replaces clap's single list of commands by groups.
pub(crate) fn group(command: Command) -> Command {
    let header = *command.get_styles().get_header();
    let everyday = list(&command, |name| EVERYDAY.contains(&name));
    let all = list(&command, |_| true);

    // These are not part of `--version`, whose single line scripts read.
    let (protocol, rules, format) = (Versions::OWN, RulesVersion::LATEST, DataDir::FORMAT);
    let compatibility = format!(
        "{header}Compatibility:{header:#}\n  protocol between members: {protocol}\n  \
         rules of the registry: up to version {rules}\n  data directories: format {format}"
    );
    // One template serves `-h` and `--help`, so the lists take the place of the text that differs between them.
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{header}Quick start:{header:#}{QUICK_START}\n\
         {{before-help}}{header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    command
        .before_help(everyday)
        .before_long_help(all)
        .after_help(
            "'jurat --help' also lists the commands for keys, mirrors, witnesses, trust and messages.",
        )
        .after_long_help(compatibility)
        .help_template(template)
}

/// Returns the groups that have a listed command, with a line for each such command.
fn list(command: &Command, is_listed: impl Fn(&str) -> bool) -> String {
    let (header, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let width = command.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut groups = Vec::new();
    for (title, names) in GROUPS {
        let mut lines = String::new();
        for name in names.iter().filter(|name| is_listed(name)) {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_else(|| "Explain a command".into(), ToString::to_string);
            let _ = write!(lines, "\n  {literal}{name:width$}{literal:#}  {about}");
        }
        if !lines.is_empty() {
            groups.push(format!("{header}{title}:{header:#}{lines}"));
        }
    }
    groups.join("\n\n")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{EVERYDAY, GROUPS};

    #[test]
    fn no_line_of_any_help_is_over_100_characters() {
        let mut program = crate::command();
        program.build();
        let (mut waiting, mut long) = (vec![program], Vec::new());
        while let Some(mut command) = waiting.pop() {
            // clap would wrap the examples too, but in the middle of a command.
            let notes = command.get_after_help().cloned().unwrap_or_default();
            let help = format!("{}\n{notes}", command.render_long_help());
            long.extend(help.lines().filter(|line| line.chars().count() > 100).map(str::to_owned));
            waiting.extend(command.get_subcommands().cloned());
        }
        assert_eq!(long, [""; 0]);
    }

    #[test]
    fn the_short_help_has_the_everyday_commands_and_the_long_help_has_all() {
        let short = crate::command().render_help().to_string();
        let long = crate::command().render_long_help().to_string();
        assert!(short.lines().count() <= 45, "{short}");

        let lists = |help: &str, name: &str| help.contains(&format!("\n  {name}  "));
        let all: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        assert!(all.iter().all(|name| lists(&long, name)), "{long}");
        assert_eq!(all.into_iter().filter(|name| lists(&short, name)).collect::<Vec<_>>(), EVERYDAY);
    }

    #[test]
    fn each_command_is_in_one_group() {
        let listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        let known = crate::command();
        let mut known: BTreeSet<&str> = known.get_subcommands().map(clap::Command::get_name).collect();
        known.insert("help");
        assert_eq!(listed.iter().copied().collect::<BTreeSet<_>>(), known);
        assert_eq!(listed.len(), known.len());
    }
}
