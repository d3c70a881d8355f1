//! `jurat registry`

pub(crate) mod replay;
mod show;

use clap::Subcommand;

use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Show the registry, or rebuild it from a log
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Show(show::Arguments),
    Replay(replay::Arguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Show(arguments) => show::run(context, arguments, output),
        Command::Replay(arguments) => replay::run(context, arguments, output),
    }
}
