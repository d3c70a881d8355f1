//! `jurat gate rotate`

use clap::Args;
use jurat_server::GateRequest;

use super::change::{ChangeArguments, propose};
use crate::{Failure, shared::output::Output};

/// Rotate your node's keys in a gate, so that stolen keys can't open later posts
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate rotate council/node-1 'snow on the pass'\n\
    Rotate regularly: only rotation stops a thief of the node's data from reading new posts.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(super) change: ChangeArguments,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = |gate| GateRequest::Rotate { gate };
    propose(&arguments.change, request, output)
}
