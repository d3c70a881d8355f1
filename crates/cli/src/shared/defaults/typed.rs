//! A command line before it is parsed. clap can't be asked yet: required flags may be missing, and some values are read
//! from pipes, which can be read only once.

use std::ffi::{OsStr, OsString};

use clap::{Arg, Command};

use crate::shared::needs::Needs;

/// The words that the user typed, and the command that they name.
pub(crate) struct Typed<'a> {
    pub(crate) command: &'a Command,
    /// The command's name, such as `log tail`.
    pub(crate) path: String,
    pub(crate) words: Vec<OsString>,
}

impl<'a> Typed<'a> {
    pub(crate) fn new(root: &'a Command, words: Vec<OsString>) -> Self {
        let (mut command, mut path) = (root, Vec::new());
        for word in words.iter().skip(1).filter(|word| !word.to_string_lossy().starts_with('-')) {
            let Some(below) = command.find_subcommand(word) else { break };
            command = below;
            path.push(below.get_name());
        }
        Self { command, path: path.join(" "), words }
    }

    pub(crate) fn needs(&self) -> Needs {
        Needs::of(&self.path)
    }

    /// Returns the command's argument with this long name or alias.
    pub(super) fn arg(&self, flag: &str) -> Option<&'a Arg> {
        self.command.get_arguments().find(|arg| {
            arg.get_long() == Some(flag) || arg.get_all_aliases().is_some_and(|all| all.contains(&flag))
        })
    }

    pub(crate) fn takes(&self, flag: &str) -> bool {
        self.arg(flag).is_some()
    }

    pub(crate) fn has(&self, flag: &str) -> bool {
        !self.values(flag).is_empty()
    }

    /// Returns true if the program will only print a help or its version, for which it needs no settings.
    pub(super) fn only_describes(&self) -> bool {
        let asks_for_help = self.words[..self.end()].iter().any(|word| word == "--help" || word == "-h");
        // Without a command, the program prints its version or its list of commands.
        asks_for_help || self.path.is_empty() || self.path.starts_with("help")
    }

    pub(super) fn has_any(&self, flags: &[&str]) -> bool {
        flags.iter().any(|flag| self.has(flag))
    }

    /// Returns the text that follows each use of a flag, under any of its names.
    pub(crate) fn values(&self, flag: &str) -> Vec<OsString> {
        let value = |at: usize| {
            let word = self.words[at].to_string_lossy();
            Some(match self.after(flag, &word)? {
                "" => self.words.get(at + 1).cloned().unwrap_or_default(),
                attached => attached.strip_prefix('=').unwrap_or(attached).into(),
            })
        };
        (0..self.end()).filter_map(value).collect()
    }

    /// Adds a flag, unless the command doesn't take it or the user gave it.
    pub(super) fn add(&mut self, flag: &str, value: Option<impl AsRef<OsStr>>) {
        if let Some(value) = value.filter(|_| self.takes(flag) && !self.has(flag)) {
            let end = self.end();
            drop(self.words.splice(end..end, [format!("--{flag}").into(), value.as_ref().into()]));
        }
    }

    /// Adds a flag without a value, if the command takes it.
    pub(super) fn add_switch(&mut self, flag: &str) {
        if self.takes(flag) && !self.has(flag) {
            self.words.insert(self.end(), format!("--{flag}").into());
        }
    }

    /// Replaces one value of a long flag by another.
    pub(super) fn replace(&mut self, flag: &str, old: &OsStr, new: &str) {
        for at in 1..self.end() {
            if self.words[at] == old && self.words[at - 1] == *format!("--{flag}") {
                self.words[at] = new.into();
            } else if self.words[at] == *format!("--{flag}={}", old.display()) {
                self.words[at] = format!("--{flag}={new}").into();
            }
        }
    }

    /// Returns the rest of a word that names a flag. A short flag may follow flags without a value, as in `-rp`.
    fn after<'w>(&self, flag: &str, word: &'w str) -> Option<&'w str> {
        let arg = self.arg(flag)?;
        if let Some(long) = word.strip_prefix("--") {
            let (name, rest) = long.split_at(long.find('=').unwrap_or(long.len()));
            return (self.arg(name) == Some(arg)).then_some(rest);
        }

        let is_other_switch = |letter: char| {
            let mut others = self.command.get_arguments().filter(|other| *other != arg);
            others.any(|other| other.get_short() == Some(letter) && !other.get_action().takes_values())
        };
        word.strip_prefix('-')?.trim_start_matches(is_other_switch).strip_prefix(arg.get_short()?)
    }

    /// Returns the number of words that may be flags.
    fn end(&self) -> usize {
        self.words.iter().position(|word| word == "--").unwrap_or(self.words.len())
    }
}
