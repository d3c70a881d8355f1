//! `jurat operation`, and code shared by all commands that submit operations to the registry.

pub(crate) mod asking;
mod file;
mod first_keys;
mod needs;
mod obstacle;
pub(crate) mod show;
mod sign;
mod signatures;
mod submit;
mod theft;
mod words;

use std::path::Path;

use clap::Subcommand;
use jurat_crypto::Digest;

pub(crate) use asking::{
    AskArguments, Request, adoption_of, ask, ask_as, ask_with_requests, client_of, history_of,
};
pub(crate) use words::{action_in_words, resolution_in_words};

use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Collect signatures for a registry operation, and submit it
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Show(show::Arguments),
    Sign(sign::Arguments),
    Submit(submit::Arguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Show(arguments) => show::run(context, arguments, output),
        Command::Sign(arguments) => sign::run(context, arguments, output),
        Command::Submit(arguments) => submit::run(context, arguments, output),
    }
}

/// Returns the leaf hash of the operation in a file, if there is one.
pub(crate) fn leaf_hash(path: &Path) -> Option<Digest> {
    file::OperationFile::read(path).ok()?.to_entry().ok().map(|entry| entry.leaf_hash())
}
