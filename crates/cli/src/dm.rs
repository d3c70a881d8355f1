//! `jurat dm`

mod address;
mod answer;
mod download;
mod erase;
mod fetch;
mod host;
mod inbox;
mod line;
mod metrics;
mod send;
mod sent;
mod upload;
mod words;
mod write;

use clap::Subcommand;

use super::{Failure, output::Output};

/// Send sealed messages to council members, and read your inbox
#[derive(Debug, Subcommand)]
pub(super) enum Command {
    Send(send::Arguments),
    Write(Box<write::Arguments>),
    Address(address::Arguments),
    Inbox(inbox::Arguments),
    Answer(answer::Arguments),
    Fetch(Box<fetch::Arguments>),
    Metrics(metrics::Arguments),
    Sent(sent::Arguments),
    Erase(erase::Arguments),
}

pub(super) fn run(command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Send(arguments) => send::run(arguments, output),
        Command::Write(arguments) => write::run(arguments, output),
        Command::Address(arguments) => address::run(arguments, output),
        Command::Inbox(arguments) => inbox::run(arguments, output),
        Command::Answer(arguments) => answer::run(arguments, output),
        Command::Fetch(arguments) => fetch::run(arguments, output),
        Command::Metrics(arguments) => metrics::run(arguments, output),
        Command::Sent(arguments) => sent::run(arguments, output),
        Command::Erase(arguments) => erase::run(arguments, output),
    }
}
