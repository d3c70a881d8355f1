//! `jurat gate erase`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{GateAnswer, GateRequest};

use super::{aside, ask_gates, gates, other_answer, set_aside};
use crate::{Failure, shared::output::Output};

/// Permanently erase read posts from your node
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat gate erase council/node-2 'snow on the pass'\n\
    Unread posts stay. Your node re-encrypts the rest with a new key, so leftover copies on its disk\n\
    become unreadable.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// Only in this gate: its name, or an id prefix
    gate: Option<String>,
    /// Also erase files that were listed and not saved, and posts that a command failed on
    #[arg(long)]
    listed: bool,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    crate::shared::confirmation::confirm("The posts that you have read will be erased.")?;
    for gate in gates(&arguments.dir, arguments.gate.as_deref())? {
        let listed = aside(&arguments.dir, &gate.id)?;
        if arguments.listed {
            listed.into_iter().try_for_each(|number| set_aside(&arguments.dir, &gate.id, number, false))?;
        } else if !listed.is_empty() {
            output.complain(&format!(
                "posts that were only listed stay ({}); --listed erases them too",
                listed.len()
            ));
        }

        let request = GateRequest::Erase { gate: gate.id, through: gate.read };
        let GateAnswer::Done = ask_gates(&arguments.dir, request)? else { return Err(other_answer()) };
    }
    output.say("erased");
    Ok(())
}
