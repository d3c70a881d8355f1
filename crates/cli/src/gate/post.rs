//! `jurat gate post`

use std::{path::PathBuf, thread::sleep};

use clap::Args;
use data_encoding::BASE64;
use jurat_member::MAX_SHARED_BYTES;
use jurat_server::{GateAnswer, GateRequest};

use super::{ask_gates, change::POLL, gates, other_answer};
use crate::{Failure, files, output::Output};

/// Maximum number of times that the command asks whether an ordered change has reached the node.
const POLLS: usize = 25;

/// Post to all members of a gate
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat gate post council/node-1 'snow on the pass' --text 'closed above 2000 m'\n\
    Members that are away can read it for a week. Without --text and --file it is read from standard input.\n\
    All members of the council keep each post, so it has at most 55 KiB; `jurat dm send` takes longer files."
)]
pub(crate) struct Arguments {
    /// The directory of your node, which must be running
    dir: PathBuf,
    /// The gate: its name, or the first digits of its id
    gate: String,
    /// The text to post
    #[arg(long, value_name = "TEXT", conflicts_with = "file")]
    text: Option<String>,
    /// A file, which keeps its name
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// The post that this one answers: its id, or the first digits of it
    #[arg(long, value_name = "ID")]
    reply_to: Option<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let content = match (&arguments.text, &arguments.file) {
        (Some(text), _) => text.clone().into_bytes(),
        (_, Some(path)) => files::read_content(path, MAX_SHARED_BYTES, "post")?,
        _ => files::read_standard_input(MAX_SHARED_BYTES, "post")?,
    };
    // The node refuses posts while it lacks a change, which usually is on its way.
    let mut change_waits = false;
    for _ in 0..POLLS {
        let found = gates(&arguments.dir, Some(&arguments.gate))?;
        change_waits = found.iter().any(|gate| gate.change_waits);
        if !found.iter().any(|gate| gate.awaits_change) {
            break;
        }
        sleep(POLL);
    }
    let request = GateRequest::PostMessage {
        gate: arguments.gate.clone(),
        content: BASE64.encode(&content),
        file: arguments.file.as_deref().and_then(files::name_of),
        reply_to: arguments.reply_to.clone(),
    };
    let GateAnswer::Posted(posted) = ask_gates(&arguments.dir, request)? else { return Err(other_answer()) };
    if change_waits {
        output.complain("a change by this node still waits; if it removes members, they can read this post");
    }
    output.result(&posted, || format!("posted, {}", posted.id));
    Ok(())
}
