//! The help of the program itself, which groups the commands by purpose.

mod flags;

use std::fmt::Write;

use clap::Command;
use jurat_member::Versions;
use jurat_store::DataDir;
use jurat_trust::RulesVersion;

pub(crate) use flags::sort_flags;

/// The commands with which most users begin.
const USUAL_WAY: &str = "
  jurat use https://log.example --key you.key     remember a log and your key, once
  jurat attest --photo a.jpg --caption 'A pier'   sign and log a photo; rerun to correct it
  jurat verify a.jpg --online                     verify it, and query its current status
  jurat find --similar copy.png --files-from .    find the signed photo from a copy
";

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
    let (header, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let width = command.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut list = format!("\n{header}Quick start:{header:#}{USUAL_WAY}");
    for (title, names) in GROUPS {
        let _ = write!(list, "\n{header}{title}:{header:#}\n");
        for name in *names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_else(|| "Explain a command".into(), ToString::to_string);
            let _ = writeln!(list, "  {literal}{name:width$}{literal:#}  {about}");
        }
    }
    // These are not part of `--version`, whose single line scripts read.
    let (protocol, rules, format) = (Versions::OWN, RulesVersion::LATEST, DataDir::FORMAT);
    let command = command.after_help(format!(
        "{header}Compatibility:{header:#}\n  protocol between members: {protocol}\n  \
         rules of the registry: up to version {rules}\n  data directories: format {format}"
    ));
    command.help_template(format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{list}\n{header}Options:{header:#}\n{{options}}{{after-help}}"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::GROUPS;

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
    fn each_command_is_in_one_group() {
        let listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        let known = crate::command();
        let mut known: BTreeSet<&str> = known.get_subcommands().map(clap::Command::get_name).collect();
        known.insert("help");
        assert_eq!(listed.iter().copied().collect::<BTreeSet<_>>(), known);
        assert_eq!(listed.len(), known.len());
    }
}
