//! The commands in a message about a node. Most crates don't know the node's directory, so they only name a command, or
//! give it the placeholder `DIR`. Whoever shows the message to an operator completes it, and leaves its prose alone.

use std::path::Path;

use jurat_api::internal::Trouble;
use jurat_text::{Command, Message};

/// The commands that messages name and that need the node's directory: the command's name, the words behind it in the
/// message, and all its arguments.
const NAMED: &[(&str, &str, &str)] = &[
    ("jurat council cancel", "", "DIR"),
    ("jurat council rejoin", "", "DIR"),
    ("jurat council show", " DIR", "DIR"),
    ("jurat dm inbox", " --all", "DIR --all"),
    ("jurat dm inbox", "", "DIR"),
    ("jurat doctor", "", "DIR"),
    ("jurat gate forget", "", "DIR GATE"),
    ("jurat gate list", "", "DIR"),
    ("jurat gate read", " --all", "DIR --all"),
    ("jurat log fsck", " DIR --repair --from URL", "DIR --repair --from URL"),
    ("jurat log fsck", " DIR --repair", "DIR --repair"),
    ("jurat log fsck", " --repair", "DIR --repair"),
    ("jurat mirror add", "", "DIR URL --policy FILE"),
    ("jurat mirror remove", "", "DIR ORIGIN"),
    ("jurat peer add", "", "DIR URL"),
];

/// Adds the whole command for each one that a message names, and gives all commands the node's directory, if it may be
/// shown.
pub fn completed(text: &str, dir: Option<&Path>) -> Message {
    let mut message = Message::parse(text);
    for (name, further, arguments) in NAMED {
        let is_named =
            ['\'', '`'].iter().any(|quote| text.contains(&format!("{quote}{name}{further}{quote}")));
        if is_named && !message.has_command(name) {
            message.push(&Command::new(name).placeholder(arguments));
        }
    }
    match dir {
        Some(dir) => message.with_dir(dir),
        None => message,
    }
}

/// Completes the commands of a problem. All of them end up below its advice.
pub fn complete_problem(Trouble { found, advice, .. }: &mut Trouble, dir: Option<&Path>) {
    let (prose, commands) = completed(found, dir).split();
    let own = completed(advice, dir).to_string();
    let added = commands.split_terminator('\n').filter(|line| !own.contains(line));
    *advice = added.fold(own.clone(), |advice, line| advice + "\n" + line);
    *found = prose;
}

/// Gives a node's directory to all commands in a line of its log.
#[must_use]
pub fn complete_commands(message: &str, dir: &str) -> String {
    Message::parse(message).with_dir(dir.as_ref()).to_string()
}

/// Writes a text as one word for a shell.
#[must_use]
pub fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || ":._-/".contains(c));
    if is_plain { word.into() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use jurat_api::internal::Urgency;

    use super::*;

    #[test]
    fn a_named_command_is_added_once() {
        for (message, command) in [
            ("run 'jurat council rejoin': docs", "jurat council rejoin '/n 1'"),
            ("`jurat log fsck DIR --repair`", "jurat log fsck '/n 1' --repair"),
            ("('jurat peer add')", "jurat peer add '/n 1' URL"),
        ] {
            let public = completed(message, None).to_string();
            let whole = completed(&public, Some("/n 1".as_ref())).to_string();
            assert_eq!(whole, format!("{message}\n    {command}"));
            assert_eq!(completed(&whole, Some("/other".as_ref())).to_string(), whole);
        }
    }

    #[test]
    fn other_words_stay() {
        for message in
            ["the gate 'jurat DIR' lacks a change", "get them with --save DIR", "'jurat run --help'"]
        {
            assert_eq!(completed(message, Some("/n".as_ref())).to_string(), message);
        }
    }

    #[test]
    fn the_commands_of_a_problem_follow_its_advice() {
        let mut problem = Urgency::Wrong.of("alarm", "run 'jurat council rejoin'", "see 'jurat doctor'");
        for _ in 0..2 {
            complete_problem(&mut problem, Some("/n".as_ref()));
            assert_eq!(problem.found, "run 'jurat council rejoin'");
            assert_eq!(
                problem.advice,
                "see 'jurat doctor'\n    jurat doctor /n\n    jurat council rejoin /n"
            );
        }
    }
}
