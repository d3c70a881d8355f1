//! The arguments that the user typed, for the rules that all commands share. They are found by their flags' names.

use std::ffi::OsStr;

use clap::{Arg, ArgMatches, Command, parser::ValueSource};

use crate::shared::needs::Needs;

/// A parsed command, without the values of variables and defaults.
pub(crate) struct Typed<'a> {
    command: &'a Command,
    matches: &'a ArgMatches,
    /// The command's name, such as `log tail`.
    pub(crate) path: String,
}

impl<'a> Typed<'a> {
    pub(crate) fn new(mut command: &'a Command, mut matches: &'a ArgMatches) -> Self {
        let mut path = Vec::new();
        while let Some((name, arguments)) = matches.subcommand()
            && let Some(below) = command.find_subcommand(name)
        {
            (command, matches) = (below, arguments);
            path.push(name);
        }
        Self { command, matches, path: path.join(" ") }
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
        self.values(flag).next().is_some()
    }

    pub(crate) fn has_any(&self, flags: &[&str]) -> bool {
        flags.iter().any(|flag| self.has(flag))
    }

    /// Returns true if the user typed an argument that is no flag.
    pub(super) fn has_operand(&self) -> bool {
        self.command.get_positionals().any(|arg| self.values_of(arg).next().is_some())
    }

    /// Returns the text of each use of a flag, under any of its names.
    pub(crate) fn values(&self, flag: &str) -> impl Iterator<Item = &'a OsStr> {
        self.arg(flag).into_iter().flat_map(|arg| self.values_of(arg))
    }

    /// Returns the operands, and the values of all flags but one.
    pub(crate) fn values_except(&self, flag: &str) -> impl Iterator<Item = &'a OsStr> {
        let others = self.command.get_arguments().filter(move |arg| arg.get_long() != Some(flag));
        others.flat_map(|arg| self.values_of(arg))
    }

    fn values_of(&self, arg: &Arg) -> impl Iterator<Item = &'a OsStr> + use<'a> {
        let id = arg.get_id().as_str();
        let values = self.matches.try_get_raw(id).ok().flatten();
        values
            .filter(|_| self.matches.value_source(id) == Some(ValueSource::CommandLine))
            .into_iter()
            .flatten()
    }
}
