//! Command lines that are printed as a person would type them.

use std::{env, fmt, process::Command};

/// A program with its arguments and environment variables.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct CommandLine {
    environment: Vec<(String, String)>,
    words: Vec<String>,
}

impl CommandLine {
    /// Creates a command line from words without quotes or variables.
    pub(crate) fn new(line: &str) -> Self {
        Self { environment: Vec::new(), words: line.split_whitespace().map(Into::into).collect() }
    }

    /// Sets an environment variable.
    pub(crate) fn env(mut self, name: &str, value: impl Into<String>) -> Self {
        self.environment.push((name.into(), value.into()));
        self
    }

    /// Adds arguments without splitting them.
    pub(crate) fn args(mut self, arguments: &[String]) -> Self {
        self.words.extend_from_slice(arguments);
        self
    }

    /// Makes the line run at the lowest priority.
    pub(crate) fn niced(self) -> Self {
        Self { environment: self.environment, ..Self::new("nice -n 19").args(&self.words) }
    }

    /// Returns the program and its arguments.
    pub(crate) fn words(&self) -> &[String] {
        &self.words
    }

    /// Sets the environment of a process that runs this line.
    pub(crate) fn set_environment(&self, process: &mut Command) {
        forget_package(process);
        process.envs(self.environment.iter().map(|(name, value)| (name, value)));
    }

    /// Runs the line without output. Returns true if it succeeds.
    pub(crate) fn succeeds(&self) -> bool {
        let Some((program, arguments)) = self.words.split_first() else { return false };
        Command::new(program).args(arguments).output().is_ok_and(|output| output.status.success())
    }
}

impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, value) in &self.environment {
            write!(f, "{name}={} ", quote(value))?;
        }
        let words: Vec<String> = self.words.iter().map(|word| quote(word)).collect();
        f.write_str(&words.join(" "))
    }
}

/// Removes the variables in which `cargo run` describes this program's package. The build script of `ring` watches
/// them, so it and all crates above it would be compiled again after each plain `cargo` command.
pub(crate) fn forget_package(process: &mut Command) -> &mut Command {
    for (name, _) in env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|start| name.to_string_lossy().starts_with(start)) {
            process.env_remove(name);
        }
    }
    process
}

/// Quotes a word for a shell if necessary.
fn quote(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=:,+@%".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        return word.into();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_prints_so_that_a_shell_reads_it_back() {
        let line = CommandLine::new("cargo test").env("FLAGS", "-D warnings").args(&["it's".into()]);
        assert_eq!(line.to_string(), r"FLAGS='-D warnings' cargo test 'it'\''s'");
    }

    #[test]
    fn a_program_that_fails_or_is_missing_does_not_succeed() {
        assert!(CommandLine::new("cargo --version").succeeds());
        assert!(!CommandLine::new("cargo no-such-command").succeeds());
        assert!(!CommandLine::new("no-such-program").succeeds());
    }
}
