//! The commands in a message about a node. Most crates don't know the node's directory, so they only name a command, or
//! give it the placeholder `DIR`. Whoever shows the message to an operator completes it, and leaves its prose alone.

use std::path::Path;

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
    complete(Message::parse(text), text, dir)
}

/// Completes the commands of a problem. All of them end up below its advice.
pub fn complete_problem(found: &mut String, advice: &mut String, dir: Option<&Path>) {
    let (prose, commands) = Message::parse(found).split();
    let message = Message::parse(&format!("{advice}{commands}"));
    *advice = complete(message, &format!("{prose}\n{advice}"), dir).to_string();
    prose.trim_end_matches(':').clone_into(found);
}

fn complete(mut message: Message, text: &str, dir: Option<&Path>) -> Message {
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

#[cfg(test)]
mod tests {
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
        let mut found = format!("run 'jurat council rejoin' or this:{}", Command::new("jurat x DIR").line());
        let mut advice = "see the log".to_owned();
        for dir in ["/n", "other"] {
            complete_problem(&mut found, &mut advice, Some(dir.as_ref()));
            assert_eq!(found, "run 'jurat council rejoin' or this");
            assert_eq!(advice, "see the log\n    jurat x /n\n    jurat council rejoin /n");
        }
    }
}
