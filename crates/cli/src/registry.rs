//! `jurat registry`, and the registry's answers for other commands.

mod log_choice;
mod replay;
mod show;
mod source;
mod typed_key;
mod typed_proposal;
mod upkeep;

use clap::Subcommand;

use super::{Failure, output::Output};

pub(super) use log_choice::{history_for, replay_all};
pub(super) use source::{OpenRegistry, RegistryArguments, RegistrySource, ask_node, if_offered};
pub(super) use typed_key::TypedKey;
use typed_proposal::LEAST_DIGITS;
pub(super) use typed_proposal::{TypedProposal, short};
pub(super) use upkeep::{rules_at, seats_without_vote, upkeep};

/// Show the registry, or rebuild it from a log
#[derive(Debug, Subcommand)]
pub(super) enum Command {
    Show(show::Arguments),
    Replay(replay::Arguments),
}

pub(super) fn run(command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Show(arguments) => show::run(arguments, output),
        Command::Replay(arguments) => replay::run(arguments, output),
    }
}
