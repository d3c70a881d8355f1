//! Requests to the user's own node, over the socket in its data directory.

mod health;

use std::{
    io::{BufRead, BufReader, Read, Write},
    path::Path,
    thread::sleep,
    time::Duration,
};

use jurat_mail_node::{
    OwnerAnswer, OwnerRefusal, OwnerRequest, ReaderAnswer, ReaderRequest, SendStatus, owner_socket,
};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    Failure,
    shared::{node_dir::NodeDir, output::Output},
};
pub(crate) use health::{health, last_contact, warnings, with_warnings};

/// Maximum time of silence. A busy node sends blanks until it has the answer.
const TIMEOUT: Duration = Duration::from_secs(15);
/// Time between two attempts to reach a node that has stopped.
const RECONNECT: Duration = Duration::from_millis(500);

/// The reason why the node has not served a request.
#[derive(Debug)]
pub(crate) enum Unserved {
    /// It runs, but can't serve requests at present.
    Unavailable(String),
    Failed(Failure),
}

impl From<Failure> for Unserved {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<Unserved> for Failure {
    fn from(unserved: Unserved) -> Self {
        match unserved {
            Unserved::Unavailable(reason) => Self::unreachable(reason),
            Unserved::Failed(failure) => failure,
        }
    }
}

/// Sends a request to the running node of a directory.
pub(crate) fn ask(dir: &Path, request: &OwnerRequest) -> Result<OwnerAnswer, Failure> {
    let (stream, unreachable) = request_of(dir, request)?;
    Ok(answer_on(stream, &unreachable)?)
}

/// Sends one of the requests that only commands make.
pub(crate) fn ask_reader(dir: &Path, request: &ReaderRequest) -> Result<ReaderAnswer, Unserved> {
    ask_reader_with(&NodeDir::in_force(dir)?, request)
}

/// Like [`ask_reader`], for a node whose settings differ from those in its directory.
pub(crate) fn ask_reader_with(node: &NodeDir, request: &ReaderRequest) -> Result<ReaderAnswer, Unserved> {
    let (stream, unreachable) = request_with(node, request)?;
    answer_on(stream, &unreachable)
}

/// Sends a request, and then its content in the pieces that `read` gives.
pub(crate) fn ask_with(
    dir: &Path,
    request: OwnerRequest,
    mut read: impl FnMut(&mut [u8]) -> Result<usize, Failure>,
) -> Result<OwnerAnswer, Failure> {
    let (mut stream, unreachable) = request_of(dir, &ReaderRequest::Stream(request))?;
    let mut piece = vec![0; u16::MAX.into()];
    loop {
        let length = u16::try_from(read(&mut piece)?).map_err(Failure::internal)?;
        let written =
            stream.get_mut().write_all(&[&length.to_be_bytes()[..], &piece[..length.into()]].concat());
        // A node that refuses the content stops reading, and its answer says why.
        if length == 0 || written.is_err() {
            return Ok(answer_on(stream, &unreachable)?);
        }
    }
}

fn answer_on<T: DeserializeOwned>(
    mut stream: impl BufRead,
    unreachable: &Unreachable,
) -> Result<T, Unserved> {
    let mut line = String::new();
    stream.read_line(&mut line).map_err(|error| unreachable.no_answer(&error))?;
    if line.trim_start().starts_with(r#"{"refused""#)
        && let Ok(OwnerAnswer::Refused(refusal)) = serde_json::from_str(&line)
    {
        return Err(match refusal {
            OwnerRefusal::Unavailable(cause) => Unserved::Unavailable(cause.to_string()),
            OwnerRefusal::Other(reason) => Failure::Rejected(reason).into(),
        });
    }
    Ok(serde_json::from_str(&line).map_err(|error| unreachable.no_answer(&error.into()))?)
}

/// Returns what a sender should know, also about a gate.
pub(crate) fn outlook(dir: &Path, gate: Option<&str>) -> Result<SendStatus, Failure> {
    match ask_reader(dir, &ReaderRequest::Outlook(gate.map(Into::into)))? {
        ReaderAnswer::Outlook(outlook) => Ok(outlook),
        _ => Err(other_answer()),
    }
}

/// Calls back whenever there may be news at the node of a directory. If the node stops, this waits for its return.
pub(crate) fn watch(
    dir: &Path,
    output: Output,
    mut changed: impl FnMut() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut is_away = false;
    let mut warned = Vec::new();
    loop {
        let Err(failure) = watch_once(dir, || {
            output.written()?;
            changed()?;
            is_away = false;

            let lines = warnings(&health(dir)?);
            output.complain_of(lines.iter().filter(|line| !warned.contains(*line)).cloned());
            warned = lines;
            Ok(())
        });
        let Failure::Unreachable { message: reason, .. } = failure else { return Err(failure) };
        if !std::mem::replace(&mut is_away, true) {
            output.complain(&format!("waiting for the node: {reason}"));
        }
        sleep(RECONNECT);
    }
}

fn watch_once(
    dir: &Path,
    mut changed: impl FnMut() -> Result<(), Failure>,
) -> Result<std::convert::Infallible, Failure> {
    let (stream, unreachable) = request_of(dir, &OwnerRequest::Watch)?;
    for line in stream.lines() {
        answer_on::<OwnerAnswer>(
            line.map_err(|error| unreachable.because(&error))?.as_bytes(),
            &unreachable,
        )?;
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
        Failure::unreachable(format!(
            "no answer from the node of {}: {reason}; the request may take effect all the same",
            self.0
        ))
    }

    fn because(&self, error: &dyn std::fmt::Display) -> Failure {
        Failure::unreachable(format!("can't reach the node of {}: {error}; is it running?", self.0))
    }
}

fn request_of<R: Serialize>(
    dir: &Path,
    request: &R,
) -> Result<(BufReader<impl Read + Write + use<R>>, Unreachable), Failure> {
    request_with(&NodeDir::in_force(dir)?, request)
}

fn request_with<R: Serialize>(
    node: &NodeDir,
    request: &R,
) -> Result<(BufReader<impl Read + Write + use<R>>, Unreachable), Failure> {
    let NodeDir { path: dir, config } = node;
    // A follower has no socket for its owner, unless it is a guest.
    if !config.mail.guest {
        config.links().map_err(Failure::local)?;
    }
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
        std::io::ErrorKind::PermissionDenied => Failure::unreachable(format!(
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
    Failure::BadResponse("the node gave an unexpected answer: does it run a different version?".into())
}
