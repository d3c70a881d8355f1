//! Commands that the user gives with `--exec`.

use std::{
    io::{self, Read},
    process::{Command, ExitStatus, Stdio},
};

/// Runs a command as a shell reads it. What others wrote goes to its standard input or into its environment, and is never
/// part of a command line.
pub(crate) fn run<'a>(
    command: &str,
    variables: impl IntoIterator<Item = (&'a str, &'a str)>,
    mut input: impl Read,
) -> io::Result<ExitStatus> {
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).stdin(Stdio::piped());
    // A variable can't hold a zero byte.
    shell.envs(variables.into_iter().map(|(name, value)| (name, value.replace('\0', ""))));
    let mut child = shell.spawn()?;
    let given = child.stdin.take().map(|mut stdin| io::copy(&mut input, &mut stdin));
    let status = child.wait()?;

    match given {
        // A command need not read all of it.
        Some(Err(error)) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(status),
    }
}
