//! `jurat gate rotate`

use clap::Args;
use jurat_mail_node::GateRequest;

use super::change::{ChangeArguments, propose};
use crate::{Failure, shared::output::Output};

/// Rotate your node's keys in one gate, so that an old copy of its data opens no later posts
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate rotate council/node-1 'snow on the pass'\n\
    Rotate each gate regularly. This doesn't help if node.key is stolen: report that with\n\
    `jurat federation revoke-key --stolen-since`, and all gates remove the key.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(super) change: ChangeArguments,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = |gate| GateRequest::Rotate { gate };
    propose(&arguments.change, request, output)
}
