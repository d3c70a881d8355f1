//! `jurat gate list`

use std::path::PathBuf;

use clap::Args;

use super::{gates, shown};
use crate::{Failure, shared::output::Output};

/// Show your node's gates
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate list council/node-1")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let gates = gates(&arguments.dir, None)?;
    if gates.is_empty() {
        output.say("no gates");
    }
    for gate in gates {
        output.result(&gate, || shown(&gate));
    }
    Ok(())
}
