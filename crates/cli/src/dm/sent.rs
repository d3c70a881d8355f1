//! `jurat dm sent`

use std::path::PathBuf;

use clap::Args;
use jurat_server::{OwnerAnswer, OwnerRequest, SentJson};

use crate::{
    Failure,
    output::Output,
    owner::{ask, other_answer},
};

/// Show the state of the messages you sent
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat dm sent council/node-1\n\
    A message waits until the recipient's node has it, for a week at most. You see that it was read only if\n\
    the recipient's node tells (mail.read_receipts).")]
pub(crate) struct Arguments {
    /// The directory of your node, which must be running
    dir: PathBuf,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let OwnerAnswer::SentMessages(sent) = ask(&arguments.dir, &OwnerRequest::Sent)? else {
        return Err(other_answer());
    };
    for message in sent {
        output.result(&message, || shown(&message));
    }
    Ok(())
}

fn shown(SentJson { id, to, time, state, state_time, .. }: &SentJson) -> String {
    let state = match state.as_str() {
        "waiting" => format!("waiting, until {state_time}"),
        "undeliverable" => "undeliverable: the recipient has left".into(),
        state => format!("{state} {state_time}"),
    };
    format!("{}  {time}  {to}  {state}", id.get(..8).unwrap_or_default())
}
