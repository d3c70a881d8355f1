//! `jurat gate create`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{GateAnswer, GateRequest};

use super::{ask_gates, other_answer, shown};
use crate::{Failure, shared::output::Output};

/// Create a gate with your node as its only member
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate create council/node-1 'snow on the pass'")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The gate's name; only members see it
    name: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let request = GateRequest::Create { name: arguments.name.clone() };
    let GateAnswer::Gates(gates) = ask_gates(&arguments.dir, request)? else { return Err(other_answer()) };
    for gate in gates {
        output.result(&gate, || shown(&gate));
    }
    Ok(())
}
