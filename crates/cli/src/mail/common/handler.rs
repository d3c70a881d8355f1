//! Commands that are run for each message or post.

use jurat_mail_node::marked_name;

use crate::{
    Failure,
    mail::common::{received::Received, text::short_id},
    shared::{output::Output, shell},
};

/// Facts about a message that a command finds in its environment.
#[derive(Default)]
pub(crate) struct Head<'a> {
    pub(crate) id: &'a str,
    pub(crate) from: &'a str,
    /// The rightful owner of the author's key, if that is reported stolen.
    pub(crate) stolen_key_of: Option<&'a str>,
    pub(crate) time: &'a str,
    /// The name of the gate that a post is in.
    pub(crate) gate: &'a str,
    pub(crate) file: Option<&'a str>,
    pub(crate) reply_to: Option<&'a str>,
}

/// Runs a command with the text on its standard input, and the head in its environment. Returns false if it fails.
pub(crate) fn handle(
    command: &str,
    head: &Head<'_>,
    content: &Received,
    output: Output,
) -> Result<bool, Failure> {
    // A node of 0.1.6 doesn't mark the name itself.
    let from = marked_name(head.from, head.stolen_key_of);
    let variables = [
        ("JURAT_ID", head.id),
        ("JURAT_FROM", &from),
        ("JURAT_STOLEN_KEY_OF", head.stolen_key_of.unwrap_or_default()),
        ("JURAT_TIME", head.time),
        ("JURAT_GATE", head.gate),
        ("JURAT_FILE", head.file.unwrap_or_default()),
        ("JURAT_REPLY_TO", head.reply_to.unwrap_or_default()),
    ];
    let status = shell::run(command, variables, content.open().map_err(Failure::local)?)
        .map_err(|error| Failure::Local(format!("can't run the command: {error}")))?;
    if !status.success() {
        output.complain(&format!("the command failed on {} ({status})", short_id(head.id)));
    }
    Ok(status.success())
}

/// Returns the outcome of a run in which the command failed so many times.
pub(crate) fn outcome(failures: usize) -> Result<(), Failure> {
    if failures == 0 {
        return Ok(());
    }
    Err(Failure::Local(format!("what the command failed on stays unread: {failures} in all")))
}
