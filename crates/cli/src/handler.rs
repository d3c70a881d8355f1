//! Commands that are run for each message or post.

use std::{
    io::Write as _,
    process::{Command, Stdio},
};

use crate::Failure;

/// Facts about a message that a command finds in its environment.
#[derive(Default)]
pub(crate) struct Head<'a> {
    pub(crate) id: &'a str,
    pub(crate) from: &'a str,
    pub(crate) time: &'a str,
    /// The name of the gate that a post is in.
    pub(crate) gate: &'a str,
    pub(crate) file: Option<&'a str>,
    pub(crate) reply_to: Option<&'a str>,
}

/// Runs a command as a shell reads it. The text is on its standard input and the head in the environment: what
/// others wrote is never part of a command line.
pub(crate) fn handle(command: &str, head: &Head<'_>, content: &[u8]) -> Result<(), Failure> {
    let failed = |error: std::io::Error| Failure::Unreachable(format!("can't run the command: {error}"));
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).stdin(Stdio::piped());
    let variables = [
        ("JURAT_ID", head.id),
        ("JURAT_FROM", head.from),
        ("JURAT_TIME", head.time),
        ("JURAT_GATE", head.gate),
        ("JURAT_FILE", head.file.unwrap_or_default()),
        ("JURAT_REPLY_TO", head.reply_to.unwrap_or_default()),
    ];
    // A variable can't hold a zero byte.
    shell.envs(variables.map(|(name, value)| (name, value.replace('\0', ""))));
    let mut child = shell.spawn().map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        // A command need not read all of it.
        let _ = stdin.write_all(content);
    }
    let status = child.wait().map_err(failed)?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::Unreachable(format!("the command failed ({status}); what it was given stays unread")))
}
