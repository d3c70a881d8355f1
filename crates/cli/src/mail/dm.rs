//! `jurat dm`

mod address;
mod answer;
mod download;
mod erase;
pub(crate) mod fetch;
mod host;
pub(crate) mod inbox;
mod line;
mod losses;
pub(crate) mod metrics;
mod recipient;
mod send;
mod sent;
mod upload;
mod words;
pub(crate) mod write;

use clap::Subcommand;

use crate::{
    Failure,
    shared::{context::Context, output::Output, owner::with_warnings},
};

/// Send end-to-end encrypted (sealed) messages, and read your inbox
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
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

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    let (dir, result) = match command {
        Command::Send(arguments) => (&arguments.dir, send::run(arguments, output)),
        Command::Write(arguments) => return write::run(context, arguments, output),
        Command::Address(arguments) => return address::run(context, arguments, output),
        Command::Inbox(arguments) => (&arguments.dir, inbox::run(arguments, output)),
        Command::Answer(arguments) => (&arguments.dir, answer::run(arguments, output)),
        Command::Fetch(arguments) => return fetch::run(context, arguments, output),
        Command::Metrics(arguments) => return metrics::run(arguments, output),
        Command::Sent(arguments) => (&arguments.dir, sent::run(arguments, output)),
        Command::Erase(arguments) => (&arguments.dir, erase::run(arguments, output)),
    };
    with_warnings(dir, result, output)
}
