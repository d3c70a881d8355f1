//! Downloads of a log's resources, over HTTP or from a directory, with a time limit, a minimum speed
//! and a maximum size.

use std::{
    fmt,
    fs::File,
    io::{ErrorKind, Read},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use flate2::read::GzDecoder;
use http_body_util::{BodyExt, Full};
use hyper::{
    Request, Response, StatusCode, Uri,
    body::{Bytes, Incoming},
    header,
};
use jurat_gossip::GetFailure;
use jurat_log::{TileCoord, TileKind, redaction::redacted_path};
use tokio::{
    sync::Semaphore,
    time::{Instant, timeout, timeout_at},
};

use crate::{
    Answer, Line, Next, Refusal, Servers, base_url, is_url,
    outgoing::{
        Outgoing,
        failover::{Kind, asked_delay, retry_after},
        impostor::is_foreign_content,
        progress::Progress,
        root_cause,
    },
    without_passwords,
};

/// Minimum speed of a source. It has to send this many bytes for each second of the timeout.
const LEAST_BYTES_PER_SECOND: u64 = 16 * 1024;
/// Minimum speed of a source on Reticulum, where all downloads may share a line of 5 kbit/s.
const LEAST_RADIO_BYTES_PER_SECOND: u64 = 16;

/// Maximum number of concurrent downloads for all mirrored logs. With bundles of the largest entries, they
/// take 256 MiB.
const MAX_AT_ONCE: usize = 16;

/// Maximum size of a refusal's body that is read for its title, in bytes.
const MAX_REFUSAL_BYTES: usize = 4096;
/// Time limit for the body of a refusal.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// A failed download, with the server's refusal if it gave one.
#[derive(Debug)]
#[non_exhaustive]
pub struct DownloadError {
    /// The reason, as a follower of the log needs it.
    pub failure: GetFailure,
    /// The response, if it had an error status.
    pub refusal: Option<Refusal>,
}

impl From<GetFailure> for DownloadError {
    fn from(failure: GetFailure) -> Self {
        Self { failure, refusal: None }
    }
}

/// A source of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// The log's URL prefix, without a final slash.
    Http(String),
    /// A directory with the files that a server would serve.
    Directory(PathBuf),
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http(url) => f.write_str(&without_passwords(url)),
            Self::Directory(dir) => dir.display().fmt(f),
        }
    }
}

/// An error parsing a source.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// The URL has a scheme other than `http` or `https`.
    #[error("{0:?}: logs are read over http:// or https://")]
    Scheme(String),
    /// The text looks like a URL but is not a valid one.
    #[error("{0:?} is not a URL")]
    Url(String),
}

/// Downloads resources from sources.
#[derive(Clone, Debug)]
pub struct Getter {
    outgoing: Outgoing,
    timeout: Duration,
    room: Arc<Semaphore>,
    /// The servers of a command, which can't wait for a later round as a mirror does.
    servers: Option<Servers>,
    is_forbidden_missing: bool,
}

impl Source {
    /// Parses a URL or a path.
    pub fn new(text: &str) -> Result<Self, SourceError> {
        if !is_url(text) {
            return Ok(Self::Directory(text.into()));
        }
        let url = &*base_url(text);
        let uri: Uri = url.parse().map_err(|_| SourceError::Url(without_passwords(text)))?;
        if !matches!(uri.scheme_str(), Some("http" | "https")) {
            return Err(SourceError::Scheme(without_passwords(text)));
        }
        match (uri.host(), uri.query()) {
            (Some(_), None) => Ok(Self::Http(url.into())),
            _ => Err(SourceError::Url(without_passwords(text))),
        }
    }
}

impl Getter {
    /// Creates a getter. `timeout` limits the time until a source answers, and the time for each part of the
    /// answer.
    pub fn new(outgoing: Outgoing, timeout: Duration) -> Self {
        Self {
            outgoing,
            timeout,
            room: Arc::new(Semaphore::new(MAX_AT_ONCE)),
            servers: None,
            is_forbidden_missing: false,
        }
    }

    /// Sends all HTTP requests to these servers, with retries and failover.
    #[must_use]
    pub fn among(self, servers: Option<Servers>) -> Self {
        Self { servers, ..self }
    }

    /// Takes any status 403 to mean that a file is missing. A CDN may drop the header by which a bucket's own is known.
    #[must_use]
    pub fn forbidden_as_missing(self) -> Self {
        Self { is_forbidden_missing: true, ..self }
    }

    /// Returns the time limit for downloads that are usually short.
    pub fn patience(&self, source: &Source) -> Duration {
        self.timeout_of(&source.to_string()).saturating_mul(3)
    }

    fn timeout_of(&self, url: &str) -> Duration {
        Line::to(url).extend(self.timeout, 0)
    }

    /// Downloads the resource at a path below the log's prefix. Returns `None` if the source doesn't have it.
    ///
    /// If a bundle has a withheld or erased entry, the result is the version with a stand-in for it.
    pub async fn get(
        &self,
        source: &Source,
        path: &str,
        limit: usize,
    ) -> Result<Option<Vec<u8>>, GetFailure> {
        let found = self.get_exact(source, path, limit).await.map_err(|error| error.failure)?;
        match path.parse::<TileCoord>() {
            // Servers of other logs refuse unknown paths in various ways.
            Ok(coord) if found.is_none() && coord.kind() == TileKind::Entries => {
                Ok(self.get_exact(source, &redacted_path(coord), limit).await.unwrap_or_default())
            }
            _ => Ok(found),
        }
    }

    /// Like [`get`](Self::get), but only from this very path.
    pub async fn get_exact(
        &self,
        source: &Source,
        path: &str,
        limit: usize,
    ) -> Result<Option<Vec<u8>>, DownloadError> {
        let _room = self.room.acquire().await.map_err(|error| failure(&error))?;
        match source {
            Source::Http(prefix) => {
                let attempt =
                    |prefix: String, progress| Box::pin(self.get_http(prefix, path, limit, progress));
                match &self.servers {
                    Some(servers) => {
                        servers
                            .ask_for("an answer", Kind::Read, self.timeout, Some(&self.outgoing), attempt)
                            .await
                    }
                    None => attempt(prefix.clone(), Progress::default()).await.0,
                }
            }
            Source::Directory(dir) => {
                let file = dir.join(path);
                let read = jurat_os::runtime::unblock(move || read_file(&file, limit));
                match timeout(self.timeout, read).await {
                    Ok(Ok(content)) => Ok(content?),
                    Ok(Err(error)) => Err(failure(&error).into()),
                    Err(_) => Err(self.silent(path).into()),
                }
            }
        }
    }

    async fn get_http(
        &self,
        prefix: String,
        path: &str,
        limit: usize,
        progress: Progress,
    ) -> (Result<Option<Vec<u8>>, DownloadError>, Next) {
        let url = format!("{prefix}/{path}");
        let request = Request::get(&url).header(header::ACCEPT_ENCODING, "gzip, identity");
        let request = match request.body(Full::<Bytes>::default()) {
            Ok(request) => request,
            Err(error) => return (Err(failure(&error).into()), Next::Down),
        };

        let url = without_passwords(&url);
        let answer = match timeout(self.timeout_of(&url), self.outgoing.send(request)).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(error)) => return (Err(failure(&error).into()), error.next),
            Err(_) => return (Err(self.silent(&url).into()), Next::Down),
        };
        progress.advance(0);
        match (Next::after(&answer), self.content(&url, answer, limit, &progress).await) {
            (Next::Done, Ok(Some(body))) if is_foreign_content(path, &body) => (Ok(Some(body)), Next::Down),
            // A server that lags behind lacks tiles that another one has.
            (Next::Done, Ok(None)) => (Ok(None), Next::Missing),
            (Next::Done, Err(failure)) => (Err(failure), Next::Elsewhere),
            (next, content) => (content, next),
        }
    }

    async fn content(
        &self,
        url: &str,
        answer: Response<Incoming>,
        limit: usize,
        progress: &Progress,
    ) -> Result<Option<Vec<u8>>, DownloadError> {
        match answer.status() {
            StatusCode::OK => Ok(self.decoded(url, answer, limit, progress).await?),
            StatusCode::NOT_FOUND | StatusCode::GONE => Ok(None),
            StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS if url.contains("/tile/entries/") => Ok(None),
            // An S3-compatible store gives this answer for missing objects if readers may not list the
            // bucket.
            StatusCode::FORBIDDEN if answer.headers().contains_key("x-amz-request-id") => Ok(None),
            StatusCode::FORBIDDEN if self.is_forbidden_missing => Ok(None),
            status => {
                let retry_after = retry_after(answer.headers()).as_secs();
                let failure = GetFailure { error: format!("{url}: the answer is {status}"), retry_after };
                Err(DownloadError { failure, refusal: Some(self.refusal(url, answer).await) })
            }
        }
    }

    async fn refusal(&self, url: &str, answer: Response<Incoming>) -> Refusal {
        let (head, body) = answer.into_parts();
        let progress = Progress::default();
        let body = timeout(REFUSAL_TIMEOUT, self.read_body(url, body, MAX_REFUSAL_BYTES, &progress)).await;
        let body = body.ok().and_then(Result::ok).unwrap_or_default();
        Answer { status: head.status, body: body.into(), retry_after: asked_delay(&head.headers) }.refusal()
    }

    async fn decoded(
        &self,
        url: &str,
        answer: Response<Incoming>,
        limit: usize,
        progress: &Progress,
    ) -> Result<Option<Vec<u8>>, GetFailure> {
        let coding = answer.headers().get(header::CONTENT_ENCODING).map(|coding| coding.as_bytes().to_vec());
        match coding.as_deref() {
            None | Some(b"identity") => {
                self.read_body(url, answer.into_body(), limit, progress).await.map(Some)
            }
            Some(b"gzip") => {
                // Data that can't be compressed gets slightly larger.
                let body =
                    self.read_body(url, answer.into_body(), limit + limit / 512 + 1024, progress).await?;
                // A few kilobytes can unpack to the whole limit, which must not hold up the node's other tasks.
                let unpacked = jurat_os::runtime::unblock(move || {
                    let mut content = Vec::new();
                    GzDecoder::new(&body[..])
                        .take(limit as u64 + 1)
                        .read_to_end(&mut content)
                        .map(|_| content)
                });
                let content = unpacked.await.map_err(|error| failure(&error))?;
                within(content.map_err(|error| failure(&error))?, limit, url).map(Some)
            }
            Some(other) => {
                let coding = String::from_utf8_lossy(other);
                Err(failure(&format!("{url}: sent as {coding:?}, which was not asked for")))
            }
        }
    }

    /// Reads a body, which has to keep up a minimum speed.
    async fn read_body(
        &self,
        url: &str,
        mut body: Incoming,
        limit: usize,
        progress: &Progress,
    ) -> Result<Vec<u8>, GetFailure> {
        let period = self.timeout_of(url);
        let speed = match Line::to(url) {
            Line::Internet => LEAST_BYTES_PER_SECOND,
            Line::Radio => LEAST_RADIO_BYTES_PER_SECOND,
        };
        let least = speed.saturating_mul(period.as_secs()).max(1);

        let mut content = Vec::new();
        let mut before = 0;
        let mut end = Instant::now() + period;
        loop {
            match timeout_at(end, body.frame()).await {
                Ok(None) => return Ok(content),
                Ok(Some(Err(error))) => return Err(failure(&format!("{url}: {}", root_cause(&error)))),
                Ok(Some(Ok(frame))) => {
                    let bytes = frame.data_ref().map_or(&[][..], |bytes| bytes);
                    if content.len() + bytes.len() > limit {
                        return Err(too_long(url, limit));
                    }
                    progress.advance(bytes.len());
                    content.extend_from_slice(bytes);
                }
                Err(_) => {}
            }
            if Instant::now() >= end {
                let sent = content.len() - before;
                if (sent as u64) < least {
                    let seconds = period.as_secs();
                    return Err(failure(&format!("{url}: {sent} bytes in {seconds} s, too slow")));
                }
                before = content.len();
                end = Instant::now() + period;
            }
        }
    }

    fn silent(&self, what: &str) -> GetFailure {
        failure(&format!("{what}: no answer within {} s", self.timeout_of(what).as_secs()))
    }
}

fn read_file(path: &Path, limit: usize) -> Result<Option<Vec<u8>>, GetFailure> {
    let mut content = Vec::new();
    let read = File::open(path).and_then(|file| file.take(limit as u64 + 1).read_to_end(&mut content));
    match read {
        Ok(_) => within(content, limit, &path.display().to_string()).map(Some),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failure(&format!("{}: {error}", path.display()))),
    }
}

fn within(content: Vec<u8>, limit: usize, what: &str) -> Result<Vec<u8>, GetFailure> {
    if content.len() > limit { Err(too_long(what, limit)) } else { Ok(content) }
}

fn too_long(what: &str, limit: usize) -> GetFailure {
    failure(&format!("{what}: more than {limit} bytes"))
}

fn failure(error: &dyn std::fmt::Display) -> GetFailure {
    GetFailure { error: error.to_string(), retry_after: 0 }
}
