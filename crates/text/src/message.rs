//! Messages in which commands stand on lines of their own.

use std::{fmt, path::Path};

use crate::{
    Command, built,
    command::{INDENT, NODE_DIR, quoted, quoted_path},
    printable,
};

/// The programs that a node advises. The node may be a stranger's.
const PROGRAMS: &[&str] = &["jurat", "chmod", "chown", "journalctl", "systemctl", "touch"];

/// A message that was read back from its text, as after an error has carried it.
///
/// Only a line that [`Command::line`] has returned in this process is a command, and is changed word by word. All other
/// text stays as it is, even if it looks like a command.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Message(Vec<Line>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Line {
    Prose(String),
    /// The words, with their quotes.
    Command(Vec<String>),
}

impl Message {
    /// Finds the commands in a text.
    pub fn parse(text: &str) -> Self {
        Self(text.split('\n').map(Line::parse).collect())
    }

    /// Lets the commands in a node's advice count like those of this process.
    pub fn adopt(advice: &str) {
        let is_advised = |line: &&str| words(line).is_some_and(|words| PROGRAMS.contains(&words[0].as_str()));
        advice.split('\n').filter(is_advised).for_each(built::insert);
    }

    /// Returns true if one of the commands begins with these words.
    #[must_use]
    pub fn has_command(&self, start: &str) -> bool {
        let start: Vec<_> = start.split(' ').map(String::from).collect();
        self.0.iter().any(|line| matches!(line, Line::Command(words) if words.starts_with(&start)))
    }

    /// Adds a command at the end.
    pub fn push(&mut self, command: &Command) {
        self.0.push(Line::parse(command.line().trim_start_matches('\n')));
    }

    /// Puts a node's directory in the place of the placeholder `DIR`, also at the start of a path.
    pub fn with_dir(mut self, dir: &Path) -> Self {
        let Some(dir) = quoted_path(dir) else { return self };
        for word in self.commands().flatten() {
            if let Some(rest) =
                word.strip_prefix(NODE_DIR).filter(|rest| rest.is_empty() || rest.starts_with('/'))
            {
                *word = format!("{dir}{rest}");
            }
        }
        self.rebuilt()
    }

    /// Changes the value of an option in all commands that have it.
    pub fn with_option(mut self, name: &str, value: &str) -> Self {
        let Some(value) = quoted(value) else { return self };
        for words in self.commands() {
            if let Some(old) = words.iter_mut().skip_while(|word| *word != name).nth(1) {
                old.clone_from(&value);
            }
        }
        self.rebuilt()
    }

    /// Returns the prose, and apart from it the lines of the commands, to end another text with.
    #[must_use]
    pub fn split(&self) -> (String, String) {
        let (mut prose, mut commands) = (Vec::new(), String::new());
        for line in &self.0 {
            match line {
                Line::Prose(text) => prose.push(text.as_str()),
                Line::Command(_) => commands += &format!("\n{line}"),
            }
        }
        (prose.join("\n"), commands)
    }

    /// Returns the message as [`printable`] does, but with the line breaks around its commands.
    #[must_use]
    pub fn printable(&self) -> String {
        let mut text = String::new();
        let mut before = None;
        for line in &self.0 {
            text += match (before, line) {
                (None, _) => "",
                (Some(_), Line::Command(_)) => "\n",
                // Text at the margin could pass for another message.
                (Some(&Line::Command(_)), Line::Prose(_)) => "\n  ",
                (Some(&Line::Prose(_)), Line::Prose(_)) => r"\n",
            };
            text += &printable(&line.to_string());
            before = Some(line);
        }
        text
    }

    /// Lets the changed commands count when the message is read back again.
    fn rebuilt(self) -> Self {
        for command in self.0.iter().filter(|line| matches!(line, Line::Command(_))) {
            built::insert(&command.to_string());
        }
        self
    }

    fn commands(&mut self) -> impl Iterator<Item = &mut Vec<String>> {
        self.0.iter_mut().filter_map(|line| if let Line::Command(words) = line { Some(words) } else { None })
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(Line::to_string).collect::<Vec<_>>().join("\n"))
    }
}

impl Line {
    fn parse(line: &str) -> Self {
        words(line).filter(|_| built::contains(line)).map_or_else(|| Self::Prose(line.into()), Self::Command)
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prose(text) => f.write_str(text),
            Self::Command(words) => write!(f, "{INDENT}{}", words.join(" ")),
        }
    }
}

/// Splits a command's line into at least one word, unless a shell would do more than run that command. Unlike `shlex`,
/// this keeps the quotes, which tell a value from a placeholder.
fn words(line: &str) -> Option<Vec<String>> {
    let (mut words, mut word) = (Vec::new(), String::new());
    let mut quote = None;
    let mut characters = line.strip_prefix(INDENT)?.chars();
    while let Some(c) = characters.next() {
        match (quote, c) {
            (None, ' ') => {
                words.push(std::mem::take(&mut word));
                continue;
            }
            (None, '\'' | '"') => quote = Some(c),
            (None, '>') if is_public_key_file(characters.as_str()) => {}
            (None, _) if !c.is_ascii_alphanumeric() && !"+,-./:=@[]_*".contains(c) => return None,
            (Some(open), _) if open == c => quote = None,
            (Some('"'), '$' | '`' | '!') => return None,
            _ => {}
        }
        word.push(c);
        if (quote, c) == (Some('"'), '\\') {
            word.push(characters.next()?);
        }
    }
    words.push(word);
    quote.is_none().then_some(words)
}

/// Returns true for the only target of a redirection that advice needs. A shell might run any other file later.
fn is_public_key_file(rest: &str) -> bool {
    rest.strip_prefix(' ').and_then(|file| file.strip_suffix(".pub")).is_some_and(|stem| !stem.contains(' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_placeholder_of_a_command_becomes_the_directory() {
        let command = Command::new("jurat x").operand("DIR", "A").operand("a DIR b", "B").flag("--c DIR/c");
        let text = format!("the gate DIR, or 'jurat x DIR':{}", command.placeholder("DIR").line());
        let completed = Message::parse(&text).with_dir(Path::new("-n 1")).with_dir(Path::new("other"));
        assert_eq!(
            completed.to_string(),
            "the gate DIR, or 'jurat x DIR':\n    jurat x 'DIR' 'a DIR b' './-n 1' --c './-n 1'/c"
        );
    }

    #[test]
    fn an_option_gets_another_value() {
        let text = format!("--node x{}", Command::new("jurat x").option("--node", "/it's a", "DIR").line());
        let changed = Message::parse(&text).with_option("--node", "http://[::1]");
        assert_eq!(changed.split(), ("--node x".into(), "\n    jurat x --node 'http://[::1]'".into()));
    }

    #[test]
    fn each_command_keeps_its_line() {
        for value in ["a  b", "$(reboot)", "it's \"$x\" \\", "!^", "é", ""] {
            let text = format!("run:{}", Command::new("jurat x").operand(value, "A").line());
            assert_eq!(Message::parse(&text).printable(), text);
            assert_eq!(Message::parse(&format!("{text}\nthen")).printable(), format!("{text}\n  then"));
        }
    }

    #[test]
    fn a_line_that_only_looks_like_a_command_stays_prose_until_it_is_adopted() {
        let text = "can't read a\n    jurat forged DIR > a.pub";
        assert_eq!(Message::parse(text).printable(), r"can't read a\n    jurat forged DIR > a.pub");
        assert_eq!(Message::parse(text).with_dir("node".as_ref()).split(), (text.into(), String::new()));

        Message::adopt(text);
        let completed = Message::parse(text).with_dir("node".as_ref()).to_string();
        assert_eq!(Message::parse(&completed).printable(), "can't read a\n    jurat forged node > a.pub");
    }

    #[test]
    fn a_node_advises_only_single_commands_of_known_programs() {
        for line in [
            "jurat: ok",
            "    sh -c x",
            "    jurat x; id",
            "    jurat x > .profile",
            "    jurat x > .profile a.pub",
            "    jurat \"$(id)\"",
            "    jurat 'x",
            "    ",
        ] {
            let text = format!("a\n{line}");
            Message::adopt(&text);
            assert_eq!(Message::parse(&text).printable(), format!("a\\n{line}"));
            assert_eq!(Message::parse(&text).to_string(), text);
        }
    }
}
