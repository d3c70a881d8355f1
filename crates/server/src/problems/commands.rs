//! The commands in advice. A message says `DIR` for the node's directory, or names only the command, because most crates
//! don't know that directory. Whoever shows the message to an operator completes it.

/// The start of each command.
const PROGRAM: &str = "jurat ";

/// The commands that take the node's directory first, each with the further arguments that it can't do without.
const COMMANDS: &[(&str, &str)] = &[
    ("council cancel", ""),
    ("council rejoin", ""),
    ("dm inbox", ""),
    ("doctor", ""),
    ("gate forget", " GATE"),
    ("gate list", ""),
    ("gate read", ""),
    ("log fsck", ""),
    ("mirror add", " URL --policy FILE"),
    ("mirror remove", " ORIGIN"),
    ("peer add", " URL"),
];

/// Gives a node's directory to all commands in a message about that node. `dir` is one word for a shell.
#[must_use]
pub fn complete_commands(message: &str, dir: &str) -> String {
    let mut parts = message.split(PROGRAM);
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // Only a command is changed, since the text around it can have anybody's words, such as a gate's name.
        let (command, rest) = part.split_at(part.find(['\'', '`', '\n']).unwrap_or(part.len()));
        let (name, flags) = command.split_at(command.find(" --").unwrap_or(command.len()));
        let command = match COMMANDS.iter().find(|(known, _)| *known == name) {
            Some((_, further)) => &format!("{name} DIR{}", if flags.is_empty() { further } else { flags }),
            None => command,
        };
        text = text + PROGRAM + &fill_in(command, dir) + rest;
    }
    text
}

/// Replaces the word `DIR`, also at the start of a path.
fn fill_in(command: &str, dir: &str) -> String {
    let words = command.split(' ').map(|word| match word.strip_prefix("DIR") {
        Some(rest) if rest.is_empty() || rest.starts_with('/') => format!("{dir}{rest}"),
        _ => word.into(),
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Writes a text as one word for a shell.
#[must_use]
pub fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || ":._-/".contains(c));
    if is_plain { word.into() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_gets_the_directory_once() {
        for (message, completed) in [
            ("run 'jurat council rejoin': docs", "run 'jurat council rejoin /n': docs"),
            ("`jurat log fsck --repair`", "`jurat log fsck /n --repair`"),
            ("`jurat log fsck DIR --repair`", "`jurat log fsck /n --repair`"),
            ("('jurat peer add')", "('jurat peer add /n URL')"),
            (
                "'jurat council show URL --keep DIR/council.json'",
                "'jurat council show URL --keep /n/council.json'",
            ),
            ("'jurat run --help'", "'jurat run --help'"),
        ] {
            assert_eq!(complete_commands(message, "/n"), completed);
            assert_eq!(complete_commands(completed, "/other"), completed);
        }
    }

    #[test]
    fn other_words_stay() {
        for message in [
            "the gate 'BOARD OF DIRECTORS' lacks a change",
            "see `jurat doctor /n`, or get them with --save DIR",
            "'jurat federation register fed:a --name DIRK'",
            "'jurat backup '/a DIR b' first'",
        ] {
            assert_eq!(complete_commands(message, "/other"), message);
        }
    }
}
