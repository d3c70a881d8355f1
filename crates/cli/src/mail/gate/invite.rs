//! `jurat gate invite`

use clap::Args;
use jurat_mail_node::GateRequest;

use super::change::{ChangeArguments, propose};
use crate::{Failure, shared::output::Output};

/// Add council members or guests to a gate; they can read posts from then on
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate invite council/node-1 'snow on the pass' node-2 node-3\n\
    An offline member joins if it returns within a week. If two changes conflict, the council\n\
    orders one first, and the other is retried while this command waits.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(super) change: ChangeArguments,
    /// The members or guests to add, by name
    #[arg(required = true, value_name = "MEMBER")]
    members: Vec<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = |gate| GateRequest::Invite { gate, members: arguments.members.clone() };
    propose(&arguments.change, request, output)
}
