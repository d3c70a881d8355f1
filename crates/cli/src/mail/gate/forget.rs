//! `jurat gate forget`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{GateAnswer, GateRequest};

use super::{ask_gates, other_answer};
use crate::{Failure, shared::output::Output};

/// Delete a gate from your node, with its unread posts
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate forget council/node-3 'snow on the pass'\n\
    The other members are not told: they keep sending to this node until one removes it. A node that is\n\
    cut off from a gate must forget it before it can join again.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The gate: its name, or an id prefix
    gate: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    crate::shared::confirmation::confirm("The gate will be deleted from this node, with its unread posts.")?;
    match ask_gates(&arguments.dir, GateRequest::Forget { gate: arguments.gate.clone() })? {
        GateAnswer::Done => output.say("forgotten"),
        _ => return Err(other_answer()),
    }
    Ok(())
}
