//! `jurat dm send`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{OwnerAnswer, OwnerRequest};

use crate::{
    Failure,
    mail::common::draft::ContentArguments,
    shared::{output::Output, owner::other_answer},
};

/// Send a sealed message or file to a member or guest
#[derive(Debug, Args)]
#[command(after_help = "Examples: jurat dm send council/node-1 --to node-2 --text 'call me'\n\
    jurat dm send council/node-1 --to node-2 --file map.png\n\
    If the other node is down, the members keep the message for 30 days; `jurat dm sent` shows what\n\
    became of it. Without --text and --file the command reads standard input. The size limit is\n\
    100 MiB by default.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The recipient: the name or address of a member or guest; NAME=ADDRESS gives a guest's name to its new key
    #[arg(long, value_name = "NAME", required_unless_present = "reply_to")]
    to: Option<String>,
    #[command(flatten)]
    content: ContentArguments,
    /// The message that this one answers: its id, or a prefix
    #[arg(long, value_name = "ID")]
    reply_to: Option<String>,
    /// Log a commitment to the message; the recipient sees the message once that is logged
    #[arg(long)]
    ordered: bool,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = OwnerRequest::Send {
        to: arguments.to.clone().unwrap_or_default(),
        content: String::new(),
        ordered: arguments.ordered,
        file: arguments.content.file_name(),
        reply_to: arguments.reply_to.clone(),
    };
    let OwnerAnswer::Sent(sent) = arguments.content.send(&arguments.dir, request, output)? else {
        return Err(other_answer());
    };
    output.result(&sent, || format!("sent to {}, {}", sent.to, sent.id));
    Ok(())
}
