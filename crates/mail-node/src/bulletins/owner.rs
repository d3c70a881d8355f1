//! The interface for the node's owner: a Unix socket in a directory that nobody else can enter.
//!
//! A request is one line of JSON, and so is its answer. Scripts may speak HTTP instead
//! ([`super::owner_http`]). This socket is the only one over which letters pass in plain text.

use std::{
    io,
    path::{Path, PathBuf},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use jurat_config::mail_files::private_dir;
use jurat_content::stored_batches;
use jurat_mail::MAX_MESSAGE_BYTES;
use serde::{Deserialize, Serialize};
#[cfg(unix)]
use tokio::net::{UnixListener, UnixStream};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    sync::{Semaphore, watch},
    task::{JoinSet, spawn_blocking},
    time::{sleep, timeout},
};
use tracing::{debug, warn};

use super::{
    Bulletins, GateAnswer, GateRequest, LetterJson, SentJson, owner_http,
    owner_streams::Inflow,
    reader_requests::{ReaderAnswer, ReaderRequest},
    refusal::{OwnerRefusal, Unavailable},
};
use crate::http::metrics::private_metrics;
#[cfg(not(unix))]
pub(crate) use unsupported::{UnixListener, UnixStream, listen};

/// A system without file modes can't keep others out. It builds the commands, but runs no node.
#[cfg(not(unix))]
mod unsupported {
    use std::{io, path::Path};

    pub(crate) use tokio::net::{TcpListener as UnixListener, TcpStream as UnixStream};

    pub(crate) fn listen(data: &Path) -> io::Result<UnixListener> {
        Err(error(data))
    }

    fn error(path: &Path) -> io::Error {
        io::Error::new(
            io::ErrorKind::Unsupported,
            format!("can't make {} private on this system", path.display()),
        )
    }
}

/// Maximum number of open connections, including those of readers that wait for messages.
pub(super) const AT_ONCE: usize = 32;
/// Number of connections beyond the limit that are told why they are refused.
const SPARE: usize = 32;
/// Number of intervals of [`STILL_BUSY`] for which a request waits.
const MAX_WAITS: u32 = 15;
/// Interval at which a command is told that its request is still under way.
pub(super) const STILL_BUSY: Duration = Duration::from_secs(2);
/// Maximum time for reading a request, and for writing its answer.
const PATIENCE: Duration = Duration::from_secs(10);
/// Maximum size of a request in bytes: a message of the largest size in base64, and the JSON around it.
const MAX_REQUEST: u64 = (MAX_MESSAGE_BYTES / 3 * 4 + 128 * 1024) as u64;
/// Interval at which waiting readers are told to look again. A letter with a commitment is shown once the log
/// has it, and nothing notifies this socket of that.
const LOOK_AGAIN: Duration = Duration::from_secs(5);

/// A request of the node's owner.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub enum OwnerRequest {
    /// Send a message.
    Send {
        /// Name of the recipient; empty for the sender of the message to which this one replies.
        #[serde(default)]
        to: String,
        /// The content, in base64.
        content: String,
        /// True if the council has to order a commitment to the message.
        #[serde(default)]
        ordered: bool,
        /// Name of the file, if the content is one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<String>,
        /// Id of the message to which this one replies, in hexadecimal. It may be abbreviated.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply_to: Option<String>,
    },
    /// Answer somebody who wrote from outside the network.
    Answer {
        /// The message's id, which may be abbreviated, or the key that signed it, in hexadecimal.
        to: String,
        /// Content of the answer, in base64.
        content: String,
        /// The name, if it is a file.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<String>,
    },
    /// List the messages that this node sent, with their states.
    Sent,
    /// Report whenever there may be news, until the connection ends.
    Watch,
    /// Show the unread letters.
    Inbox,
    /// List all letters, read or not, without their content.
    Letters,
    /// Show one letter.
    Letter {
        /// The letter's id in hexadecimal, which may be abbreviated.
        id: String,
    },
    /// Mark a letter as read.
    HasRead {
        /// The letter's id, in hexadecimal.
        id: String,
    },
    /// Erase a letter.
    Forget {
        /// The letter's id, in hexadecimal.
        id: String,
    },
    /// Erase letters, read or not.
    Erase {
        /// The letters' ids, in hexadecimal.
        ids: Vec<String>,
    },
    /// Make a request about gates.
    Gate {
        /// The request.
        request: GateRequest,
    },
    /// Show the metrics of messages and gates.
    Metrics,
    /// Show how long read messages and posts are kept.
    ReadLife,
}

impl OwnerRequest {
    /// Returns true if the request encrypts something to other keys.
    pub(super) const fn encrypts(&self) -> bool {
        use GateRequest::{Invite, Post, Rotate};
        matches!(
            self,
            Self::Send { .. }
                | Self::Answer { .. }
                | Self::Gate { request: Invite { .. } | Rotate { .. } | Post { .. } }
        )
    }

    /// Returns true if success means that something can't be recovered from the disk any more.
    pub(super) const fn erases(&self, reading_erases: bool) -> bool {
        if matches!(self, Self::HasRead { .. } | Self::Gate { request: GateRequest::HasRead { .. } }) {
            return reading_erases;
        }
        matches!(
            self,
            Self::Forget { .. }
                | Self::Erase { .. }
                | Self::Gate { request: GateRequest::Erase { .. } | GateRequest::Forget { .. } }
        )
    }
}

/// The answer to a request of the node's owner.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OwnerAnswer {
    /// The message is on its way, and is stored durably on this node.
    Sent(SentJson),
    /// The messages that this node sent, oldest first.
    SentMessages(Vec<SentJson>),
    /// There may be news.
    Changed,
    /// The requested letters, in the order of their times.
    Letters(Vec<LetterJson>),
    /// The requested letter.
    Letter(LetterJson),
    /// The letter is marked as read; `false` if it already was, or does not exist.
    Read(bool),
    /// The letter was erased; `false` if it does not exist.
    Forgotten(bool),
    /// The request succeeded.
    Done,
    /// The answer to a request about gates.
    Gate(GateAnswer),
    /// The metrics, in the form of `GET /metrics`.
    Metrics(String),
    /// Time for which read messages and posts are kept, in seconds.
    ReadLife(u32),
    /// The request was refused, for this reason.
    Refused(OwnerRefusal),
}

impl OwnerAnswer {
    /// Refuses a request for a reason that waiting doesn't remove.
    pub(super) const fn refused(reason: String) -> Self {
        Self::Refused(OwnerRefusal::Other(reason))
    }
}

/// Returns the path of the owner's socket.
pub fn socket(data: &Path) -> PathBuf {
    private_dir(data).join("socket")
}

/// Listens for the owner. An existing socket was left by a crash and can be removed, since the data directory
/// is locked.
#[cfg(unix)]
pub(crate) fn listen(data: &Path) -> io::Result<UnixListener> {
    jurat_config::mail_files::make_private_dir(&private_dir(data))?;
    let path = socket(data);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => UnixListener::bind(path),
    }
}

/// Answers the owner until `stop` changes, and then removes the socket.
pub(crate) async fn serve(
    listener: UnixListener,
    bulletins: Arc<Bulletins>,
    mut stop: watch::Receiver<bool>,
) {
    let permits = Arc::new(Semaphore::new(AT_ONCE));
    let mut tasks = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            _ = stop.changed() => break,
            Some(_) = tasks.join_next() => continue,
        };
        match accepted {
            Ok(_) if tasks.len() >= AT_ONCE + SPARE && permits.available_permits() == 0 => {}
            Ok((stream, _)) => {
                let permit = permits.clone().try_acquire_owned().ok();
                let bulletins = permit.is_some().then(|| bulletins.clone());
                tasks.spawn(async move {
                    let _permit = permit;
                    if let Err(error) = answer(stream, bulletins).await {
                        debug!(%error, "the owner's connection");
                    }
                });
            }
            Err(error) => {
                warn!(%error, "can't accept the owner's connections");
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
    tasks.shutdown().await;
    // The socket is no longer served.
    #[cfg(unix)]
    if let Some(path) = listener.local_addr().ok().as_ref().and_then(|address| address.as_pathname())
        && let Err(error) = std::fs::remove_file(path)
    {
        warn!(%error, path = %path.display(), "can't remove the owner's socket");
    }
}

/// Serves one connection. Without `bulletins` it is beyond the limit, and its request is refused.
async fn answer(stream: UnixStream, bulletins: Option<Arc<Bulletins>>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let first = timeout(PATIENCE, stream.fill_buf()).await??.first().copied();
    // HTTP methods begin with a capital letter, and JSON never does.
    if first.is_some_and(|first| first.is_ascii_uppercase()) {
        return owner_http::serve(stream, bulletins).await;
    }
    let mut line = String::new();
    timeout(PATIENCE, (&mut stream).take(MAX_REQUEST).read_line(&mut line)).await??;
    let Some(bulletins) = bulletins else {
        return write(&mut stream, &OwnerAnswer::Refused(Unavailable::TooMany.into())).await;
    };
    if let Ok(request) = serde_json::from_str(&line) {
        return answer_command(&mut stream, bulletins, request).await;
    }
    match serde_json::from_str(&line) {
        Ok(OwnerRequest::Watch) => {
            let mut changes = bulletins.changes();
            loop {
                timeout(PATIENCE, write(&mut stream, &OwnerAnswer::Changed)).await??;
                let _ = timeout(LOOK_AGAIN, changes.changed()).await;
            }
        }
        Ok(request) => {
            let answer = keep_alive(&mut stream, STILL_BUSY, bulletins.owner_asks(request)).await?;
            let answer = answer.unwrap_or_else(|| OwnerAnswer::Refused(Unavailable::Stopping.into()));
            timeout(PATIENCE, write(&mut stream, &answer)).await?
        }
        Err(error) => write(&mut stream, &OwnerAnswer::refused(format!("not a request: {error}"))).await,
    }
}

async fn answer_command(
    stream: &mut BufReader<UnixStream>,
    bulletins: Arc<Bulletins>,
    request: ReaderRequest,
) -> io::Result<()> {
    // A backup must work while the mail is stuck.
    if let ReaderRequest::Batches(from) = request
        && let Some(member) = bulletins.member.upgrade()
    {
        let read = spawn_blocking(move || stored_batches(&member.reader, from));
        let answer = match keep_alive(stream, STILL_BUSY, read).await?? {
            Ok(batches) => ReaderAnswer::Batches(batches),
            Err(error) => ReaderAnswer::Refused(OwnerRefusal::Other(error.to_string())),
        };
        return timeout(PATIENCE, write(stream, &answer)).await?;
    }
    let ReaderRequest::Stream(request) = request else {
        let answer = keep_alive(stream, STILL_BUSY, bulletins.reader_asks(request)).await?;
        let answer = answer.unwrap_or_else(|| ReaderAnswer::Refused(Unavailable::Stopping.into()));
        return timeout(PATIENCE, write(stream, &answer)).await?;
    };

    let mut inflow = Inflow::new(bulletins);
    let sent = match inflow.read_pieces(stream).await {
        Ok(()) => keep_alive(stream, STILL_BUSY, inflow.send(request)).await?,
        Err(error) => Err(error),
    };
    let answer = match sent {
        Ok(answer) => answer.unwrap_or_else(|| OwnerAnswer::Refused(Unavailable::Stopping.into())),
        Err(error) => OwnerAnswer::refused(format!("{error}; nothing was sent")),
    };
    timeout(PATIENCE, write(stream, &answer)).await?
}

/// Waits for an answer of the thread that keeps the mail, or returns the reason for giving up.
pub(super) async fn unless_stuck<T>(
    answer: impl Future<Output = T>,
    interval: Duration,
    is_disk_full: impl Fn() -> bool,
) -> Result<T, Unavailable> {
    let mut answer = pin!(answer);
    for _ in 0..MAX_WAITS {
        match timeout(interval, &mut answer).await {
            Ok(answer) => return Ok(answer),
            Err(_) if is_disk_full() => return Err(Unavailable::DiskFull),
            Err(_) => {}
        }
    }
    Err(Unavailable::Stuck)
}

/// Waits for the result of a request. Meanwhile blanks, which JSON ignores, tell the command that the node is alive.
async fn keep_alive<T>(
    stream: &mut BufReader<UnixStream>,
    interval: Duration,
    work: impl Future<Output = T>,
) -> io::Result<T> {
    let mut work = pin!(work);
    loop {
        match timeout(interval, &mut work).await {
            Ok(result) => return Ok(result),
            Err(_) => stream.write_all(b" ").await?,
        }
    }
}

async fn write(stream: &mut BufReader<UnixStream>, answer: &impl Serialize) -> io::Result<()> {
    let mut answer = serde_json::to_vec(answer)?;
    answer.push(b'\n');
    stream.write_all(&answer).await
}

/// Returns the metrics. Waits while bulletins are stored, so this doesn't run on a thread that serves
/// sockets.
pub(super) async fn metrics(bulletins: Arc<Bulletins>) -> OwnerAnswer {
    let read = tokio::task::spawn_blocking(move || private_metrics(bulletins));
    match read.await {
        Ok(Ok(text)) => OwnerAnswer::Metrics(text),
        Ok(Err(error)) => OwnerAnswer::refused(error.to_string()),
        Err(error) => OwnerAnswer::refused(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_request_that_is_never_answered_ends_with_a_reason() {
        for (is_full, reason) in [(true, Unavailable::DiskFull), (false, Unavailable::Stuck)] {
            let ended =
                unless_stuck(std::future::pending::<()>(), Duration::from_millis(1), || is_full).await;
            assert_eq!(ended, Err(reason));
        }
    }

    #[tokio::test]
    async fn a_command_hears_from_the_node_until_its_request_is_done() {
        let (node, mut command) = UnixStream::pair().unwrap();
        let mut heard = [0; 3];
        // The work ends only after three signs of life.
        let work = command.read_exact(&mut heard);
        keep_alive(&mut BufReader::new(node), Duration::from_millis(1), work).await.unwrap().unwrap();
        assert_eq!(&heard, b"   ");
    }
}
