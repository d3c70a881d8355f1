//! `jurat log`

pub(crate) mod consistency;
pub(crate) mod entry;
pub(crate) mod export;
pub(crate) mod fsck;
pub(crate) mod import;
mod opaque;
pub(crate) mod prove;
pub(crate) mod prune;
pub(crate) mod tail;
pub(crate) mod withhold;

use clap::Subcommand;

pub(crate) use self::export::copy as copy_log;
use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Read, check and copy a log
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Tail(tail::Arguments),
    Entry(entry::Arguments),
    Prove(prove::Arguments),
    Consistency(consistency::Arguments),
    Fsck(fsck::Arguments),
    Export(export::Arguments),
    Import(import::Arguments),
    Prune(prune::Arguments),
    Withhold(withhold::Arguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Tail(arguments) => tail::run(context, arguments, output),
        Command::Entry(arguments) => entry::run(context, arguments, output),
        Command::Prove(arguments) => prove::run(context, arguments, output),
        Command::Consistency(arguments) => consistency::run(context, arguments, output),
        Command::Fsck(arguments) => fsck::run(arguments, output),
        Command::Export(arguments) => export::run(context, arguments, output),
        Command::Import(arguments) => import::run(context, arguments, output),
        Command::Prune(arguments) => prune::run(arguments, output),
        Command::Withhold(arguments) => withhold::run(arguments, output),
    }
}
