//! Commands for people to paste into a POSIX shell.

use std::{fmt, path::Path};

use crate::{built, printable};

/// The start of a command's line.
pub(crate) const INDENT: &str = "    ";
/// The placeholder for a node's directory, which [`Message::with_dir`](crate::Message::with_dir) fills in.
pub(crate) const NODE_DIR: &str = "DIR";

/// A command that works as pasted, whatever its arguments contain.
///
/// Only literals go in unquoted. Each other value comes with a placeholder, such as `FILE`, which is shown if the
/// value has characters that a terminal would hide.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Command {
    start: &'static str,
    operands: Vec<String>,
    options: Vec<String>,
    /// An operand begins with `-`, and so has to follow `--`.
    needs_separator: bool,
}

impl Command {
    /// Starts a command with its fixed words, such as `jurat council show`.
    pub const fn new(start: &'static str) -> Self {
        Self { start, operands: Vec::new(), options: Vec::new(), needs_separator: false }
    }

    /// Adds a positional argument.
    pub fn operand(mut self, value: impl fmt::Display, placeholder: &'static str) -> Self {
        let value = value.to_string();
        let word = quoted(&value);
        self.needs_separator |= word.is_some() && value.starts_with('-');
        self.operands.push(word.unwrap_or_else(|| placeholder.into()));
        self
    }

    /// Adds a path as a positional argument.
    pub fn path(mut self, path: impl AsRef<Path>, placeholder: &'static str) -> Self {
        self.operands.push(quoted_path(path.as_ref()).unwrap_or_else(|| placeholder.into()));
        self
    }

    /// Adds a positional argument that the reader has to fill in.
    pub fn placeholder(mut self, placeholder: &'static str) -> Self {
        self.operands.push(placeholder.into());
        self
    }

    /// Adds fixed options, such as `--offline` or `--key KEY`.
    pub fn flag(mut self, words: &'static str) -> Self {
        self.options.push(words.into());
        self
    }

    /// Adds a long option with its value.
    pub fn option(mut self, name: &'static str, value: impl fmt::Display, placeholder: &'static str) -> Self {
        let value = value.to_string();
        self.options.push(match quoted(&value) {
            Some(word) if value.starts_with('-') => format!("{name}={word}"),
            word => format!("{name} {}", word.as_deref().unwrap_or(placeholder)),
        });
        self
    }

    /// Adds an option whose value is a path.
    pub fn path_option(
        mut self,
        name: &'static str,
        path: impl AsRef<Path>,
        placeholder: &'static str,
    ) -> Self {
        self.options.push(format!("{name} {}", quoted_path(path.as_ref()).as_deref().unwrap_or(placeholder)));
        self
    }

    /// Returns the command indented on a line of its own, to end a message with.
    #[must_use]
    pub fn line(&self) -> String {
        let line = format!("{INDENT}{self}");
        built::insert(&line);
        format!("\n{line}")
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = ["--".to_owned()];
        let parts: [&[String]; 3] = if self.needs_separator {
            [&self.options, &separator, &self.operands]
        } else {
            [&self.operands, &self.options, &[]]
        };
        f.write_str(self.start)?;
        parts.into_iter().flatten().try_for_each(|word| write!(f, " {word}"))
    }
}

/// Returns a text as one word for a shell, unless a terminal would show it as something else.
pub(crate) fn quoted(text: &str) -> Option<String> {
    let word = shlex::try_quote(text).ok().filter(|_| printable(text) == text)?;
    // Quotes keep a value apart from the placeholder.
    Some(word.strip_prefix(NODE_DIR).map_or_else(|| word.to_string(), |rest| format!("'{NODE_DIR}'{rest}")))
}

/// Like [`quoted`], for a path, which no command may take for an option or for standard input.
pub(crate) fn quoted_path(path: &Path) -> Option<String> {
    let path = path.to_str()?;
    if path.starts_with('-') { quoted(&format!("./{path}")) } else { quoted(path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_each_value_as_one_word() {
        for value in ["a b", "$(reboot)", "`x`;y", "it's", "", "*", "~", "#", "!!", "é\\"] {
            let command = Command::new("jurat x").operand(value, "A").option("--b", value, "B");
            assert_eq!(shlex::split(&command.to_string()).unwrap(), ["jurat", "x", value, "--b", value]);
        }
    }

    #[test]
    fn a_leading_dash_makes_no_option() {
        let command = Command::new("jurat x").operand("-a", "A").path("-", "B").option("--c", "-c", "C");
        assert_eq!(command.to_string(), "jurat x --c=-c -- -a ./-");
    }

    #[test]
    fn a_value_with_hidden_characters_becomes_its_placeholder() {
        let command = Command::new("jurat x").operand("-\n", "A").path_option("--b", "\u{202e}", "B");
        assert_eq!(command.to_string(), "jurat x A --b B");
    }
}
