//! `jurat dm sent`

use std::path::{Path, PathBuf};

use clap::Args;
use jurat_mail_node::{ReaderAnswer, ReaderRequest, SentJson, SentReport, marked_name};

use crate::{
    Failure,
    shared::{
        output::Output,
        owner::{ask_reader, other_answer},
    },
};

/// Show the state of the messages you sent
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat dm sent council/node-1\n\
    A message is delivered once the recipient's node has opened and stored it. Otherwise it is lost,\n\
    with a reason, or expires unconfirmed after 30 days. You see that it was read only if the\n\
    recipient's node sends read receipts (mail.read_receipts).")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    for message in reports(&arguments.dir)? {
        output.result(&message, || shown(&message));
    }
    Ok(())
}

fn reports(dir: &Path) -> Result<Vec<SentReport>, Failure> {
    match ask_reader(dir, &ReaderRequest::Sent)? {
        ReaderAnswer::Sent(reports) => Ok(reports),
        _ => Err(other_answer()),
    }
}

fn shown(report: &SentReport) -> String {
    let SentJson { id, to, time, state, state_time, .. } = &report.sent;
    let state = match state.as_str() {
        "lost" => format!("lost {state_time}: {}", report.reason.as_deref().unwrap_or_default()),
        "expired" => format!("expired {state_time}, unconfirmed"),
        "waiting" if report.unsent => format!("waiting, until {state_time}; it has not left this node"),
        "waiting" => format!("waiting, until {state_time}"),
        "undeliverable" if report.stolen_key_of.is_some() => {
            "undeliverable, but the thief may have got it".into()
        }
        "undeliverable" => "undeliverable: the recipient has left".into(),
        state => format!("{state} {state_time}"),
    };
    let to = marked_name(to, report.stolen_key_of.as_deref());
    format!("{}  {time}  {to}  {state}", id.get(..8).unwrap_or_default())
}
