//! `jurat gate members`

use std::path::PathBuf;

use clap::Args;

use super::gates;
use crate::{
    Failure,
    shared::{output::Output, owner::outlook},
};

/// Show who is in a gate
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate members council/node-1 'snow on the pass'")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The gate: its name, or an id prefix
    pub(super) gate: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    for gate in gates(&arguments.dir, Some(&arguments.gate))? {
        if gate.state != "open" {
            let reason = gate.reason.map_or_default(|reason| format!(": {reason}"));
            let what = if gate.state == "removed" {
                "this node was removed from the gate"
            } else {
                "the gate stopped"
            };
            return Err(Failure::Rejected(format!("{what}{reason}")));
        }
        output.result(&gate, || gate.members.join("\n"));
        for member in outlook(&arguments.dir, Some(&gate.id))?.departed {
            output.complain(&format!("{member} has left the network; its removal waits for the council"));
        }
    }
    Ok(())
}
