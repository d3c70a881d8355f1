//! `jurat registry`

mod replay;
mod show;

use clap::Subcommand;

use crate::{Failure, shared::output::Output};

/// Show the registry, or rebuild it from a log
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Show(show::Arguments),
    Replay(replay::Arguments),
}

pub(crate) fn run(command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Show(arguments) => show::run(arguments, output),
        Command::Replay(arguments) => replay::run(arguments, output),
    }
}
