//! Requests to the user's own node, over the socket in its data directory.

use std::{
    io::{BufRead, BufReader, Write},
    path::Path,
    time::Duration,
};

use jurat_server::{Config, OwnerAnswer, OwnerRequest, owner_socket};

use crate::Failure;

/// Maximum time of silence. A busy node sends blanks until it has the answer.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Sends a request to the running node of a directory.
pub(crate) fn ask(dir: &Path, request: &OwnerRequest) -> Result<OwnerAnswer, Failure> {
    let (mut stream, unreachable) = request_of(dir, request)?;
    let mut answer = String::new();
    let read = stream.read_line(&mut answer).and_then(|_| Ok(serde_json::from_str(&answer)?));
    let answer: OwnerAnswer = read.map_err(|error| unreachable.no_answer(&error))?;
    if let Some(reason) = answer.unavailable() {
        return Err(Failure::Unreachable(reason.into()));
    }
    match answer {
        OwnerAnswer::Refused(reason) => Err(Failure::False(reason)),
        answer => Ok(answer),
    }
}

/// Returns true if the node erases messages and posts as soon as they are marked as read.
pub(crate) fn reading_erases(dir: &Path) -> Result<bool, Failure> {
    let OwnerAnswer::ReadLife(seconds) = ask(dir, &OwnerRequest::ReadLife)? else {
        return Err(other_answer());
    };
    Ok(seconds == 0)
}

/// Calls back whenever there may be news at the running node of a directory, until the node stops.
pub(crate) fn watch(dir: &Path, mut changed: impl FnMut() -> Result<(), Failure>) -> Result<(), Failure> {
    let (stream, unreachable) = request_of(dir, &OwnerRequest::Watch)?;
    for line in stream.lines() {
        let line = line.map_err(|error| unreachable.because(&error))?;
        if let Ok(OwnerAnswer::Refused(reason)) = serde_json::from_str(&line) {
            return Err(Failure::False(reason));
        }
        changed()?;
    }
    Err(unreachable.because(&"it has stopped"))
}

/// The directory of a node that can't be reached.
struct Unreachable(String);

impl Unreachable {
    fn no_answer(&self, error: &std::io::Error) -> Failure {
        let reason = if error.kind() == std::io::ErrorKind::WouldBlock {
            format!("it was silent for {} s", TIMEOUT.as_secs())
        } else {
            error.to_string()
        };
        Failure::Unreachable(format!(
            "no answer from the node of {}: {reason}; the request may take effect all the same",
            self.0
        ))
    }

    fn because(&self, error: &dyn std::fmt::Display) -> Failure {
        Failure::Unreachable(format!("can't reach the node of {}: {error}; is it running?", self.0))
    }
}

fn request_of(dir: &Path, request: &OwnerRequest) -> Result<(impl BufRead + use<>, Unreachable), Failure> {
    let config = Config::read(dir).map_err(Failure::unreachable)?;
    // A follower has no socket for its owner.
    config.links().map_err(Failure::unreachable)?;
    let socket = owner_socket(&config.data);
    let unreachable = Unreachable(format!("{} at {}", dir.display(), socket.display()));
    let ask = || {
        let mut stream = connect(&socket)?;
        let mut line = serde_json::to_vec(request)?;
        line.push(b'\n');
        stream.write_all(&line)?;
        Ok::<_, std::io::Error>(BufReader::new(stream))
    };
    let stream = ask().map_err(|error| match error.kind() {
        std::io::ErrorKind::PermissionDenied => Failure::Unreachable(format!(
            "can't reach the node of {}: {error}; run this as the node's user",
            unreachable.0
        )),
        _ => unreachable.because(&error),
    })?;
    Ok((stream, unreachable))
}

#[cfg(unix)]
fn connect(socket: &Path) -> std::io::Result<std::os::unix::net::UnixStream> {
    let stream = std::os::unix::net::UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    Ok(stream)
}

#[cfg(not(unix))]
fn connect(_: &Path) -> std::io::Result<std::io::Empty> {
    Err(std::io::Error::other("nodes run on Linux and macOS"))
}

/// Returns the failure for an answer of another kind than the request.
pub(crate) fn other_answer() -> Failure {
    Failure::Unreachable("the node gave an unexpected answer: does it run a different version?".into())
}
