//! `jurat gate remove`

use clap::Args;
use jurat_mail_node::GateRequest;

use super::change::{ChangeArguments, propose};
use crate::{Failure, shared::output::Output};

/// Remove members from a gate; they can't read later posts
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate remove council/node-1 'snow on the pass' node-3\n\
    To leave a gate, ask another member to remove you.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(super) change: ChangeArguments,
    /// The names of the members to remove, or their keys if they left the council
    #[arg(required = true, value_name = "MEMBER")]
    members: Vec<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = |gate| GateRequest::Remove { gate, members: arguments.members.clone() };
    propose(&arguments.change, request, output)
}
