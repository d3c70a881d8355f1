//! `jurat dm answer`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{OwnerAnswer, OwnerRequest};

use crate::{
    Failure,
    mail::common::draft::ContentArguments,
    shared::{output::Output, owner::other_answer},
};

/// Answer a message sent with `jurat dm write`
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat dm answer council/node-1 3f0c5e21 --text 'call after six'\n\
    All members keep the answer for a week, sealed. The recipient gets it from any of them with\n\
    `jurat dm fetch`. Nobody learns whether it was fetched, unless it is a file over 55 KiB: the member\n\
    that serves it sees the download. Without --text and --file the command reads standard input.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The message's id or its first digits, or the key that signed it: `jurat dm inbox` shows both. If the
    /// message is erased, write key:KEY
    message: String,
    #[command(flatten)]
    content: ContentArguments,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = OwnerRequest::Answer {
        to: arguments.message.clone(),
        content: String::new(),
        file: arguments.content.file_name(),
    };
    let OwnerAnswer::Sent(sent) = arguments.content.send(&arguments.dir, request, output)? else {
        return Err(other_answer());
    };
    output.result(&sent, || format!("answered {}, the answer waits for a week", sent.to));
    Ok(())
}
