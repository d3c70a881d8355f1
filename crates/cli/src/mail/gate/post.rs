//! `jurat gate post`

use std::{path::PathBuf, thread::sleep};

use clap::Args;
use jurat_mail_node::{GateAnswer, GateRequest, OwnerAnswer, OwnerRequest};

use super::{change::POLL, gates, other_answer};
use crate::{
    Failure,
    mail::common::draft::ContentArguments,
    shared::{output::Output, owner::outlook},
};

/// Maximum number of times that the command asks whether an ordered change has reached the node.
const POLLS: usize = 25;

/// Post to all members of a gate
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat gate post council/node-1 'snow on the pass' --text 'closed above 2000 m'\n\
    Offline members can read it for a week. Without --text and --file the command reads standard\n\
    input. The size limit is 100 MiB by default."
)]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The gate: its name, or an id prefix
    pub(super) gate: String,
    #[command(flatten)]
    content: ContentArguments,
    /// The post that this one answers: its id, or a prefix
    #[arg(long, value_name = "ID")]
    reply_to: Option<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    // The node refuses posts while it lacks a change or removes a member, which usually ends at once.
    for _ in 0..POLLS {
        let found = gates(&arguments.dir, Some(&arguments.gate))?;
        let is_changing = found.iter().any(|gate| gate.awaits_change || gate.change_waits);
        let outlook = outlook(&arguments.dir, Some(&arguments.gate))?;
        if !is_changing && outlook.departed.is_empty() && !outlook.awaits_log {
            break;
        }
        sleep(POLL);
    }
    let request = GateRequest::Post {
        gate: arguments.gate.clone(),
        content: String::new(),
        file: arguments.content.file_name(),
        reply_to: arguments.reply_to.clone(),
    };
    let answer = arguments.content.send(&arguments.dir, OwnerRequest::Gate { request }, output)?;
    let OwnerAnswer::Gate(GateAnswer::Posted(posted)) = answer else { return Err(other_answer()) };
    output.result(&posted, || format!("posted, {}", posted.id));
    Ok(())
}
