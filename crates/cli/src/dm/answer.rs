//! `jurat dm answer`

use std::path::PathBuf;

use clap::Args;
use data_encoding::BASE64;
use jurat_member::MAX_SHARED_BYTES;
use jurat_server::{OwnerAnswer, OwnerRequest};

use super::content::ContentArguments;
use crate::{
    Failure,
    output::Output,
    owner::{ask, other_answer},
};

/// Answer somebody who wrote to your node from outside
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat dm answer council/node-1 3f0c5e21 --text 'call after six'\n\
    All members keep the answer for a week, sealed. Its reader fetches it from any of them, with `jurat dm fetch`;\n\
    nobody learns whether that happened. Each reader fetches all answers, so one has at most 55 KiB.\n\
    Without --text and --file the answer is read from standard input.")]
pub(crate) struct Arguments {
    /// The directory of your node, which must be running
    dir: PathBuf,
    /// The message's id or its first digits, or the key that signed it: `jurat dm inbox` shows both. If the
    /// message is erased, write key:KEY
    message: String,
    #[command(flatten)]
    content: ContentArguments,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let content = arguments.content.read(MAX_SHARED_BYTES)?;
    let request = OwnerRequest::Answer {
        to: arguments.message.clone(),
        content: BASE64.encode(&content),
        file: arguments.content.file_name(),
    };
    let OwnerAnswer::Sent(sent) = ask(&arguments.dir, &request)? else { return Err(other_answer()) };
    output.result(&sent, || format!("answered {}, the answer waits for a week", sent.to));
    Ok(())
}
