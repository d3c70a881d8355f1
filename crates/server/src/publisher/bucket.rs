//! A folder of a bucket in a store that speaks S3.

use std::{collections::BTreeSet, fmt, path::PathBuf, sync::Arc, time::Duration};

use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, Request, StatusCode, Uri, body::Bytes, header};
use jurat_client::{
    outgoing::{Outgoing, root_cause},
    time::rfc3339,
};
use jurat_engine::unix_millis;
use jurat_gossip::retry_after;
use jurat_log::{MAX_NOTE_BYTES, Note, TileCoord, TileKind, TreeSize, UnixMillis};
use tokio::{
    runtime::Handle,
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};
use tracing::warn;

use super::{
    keys::Keys,
    place::{File, PublishError, Writer},
    progress::Progress,
    signature::{Unsigned, digest},
};
use crate::{
    config::PublishConfig,
    http::{BRIEF, FOR_EVER, HTML, JSON, OCTETS, TEXT},
};

/// Maximum number of concurrent requests.
const AT_ONCE: usize = 16;
/// Maximum number of attempts for a request, if the error may be temporary.
const ATTEMPTS: u32 = 4;
/// Delay before the second attempt. Each further delay is three times as long.
const FIRST_REST: Duration = Duration::from_millis(200);
/// Minimum speed in bytes per second. A large file gets additional time at this speed.
const LEAST_BYTES_PER_SECOND: usize = 16 * 1024;
/// Maximum length of a store's error message in characters.
const MAX_REASON: usize = 200;

pub(crate) struct Bucket {
    /// The folder's URL, without a final slash.
    url: String,
    host: String,
    region: String,
    keys: Option<PathBuf>,
    outgoing: Outgoing,
    patience: Duration,
    partial: PartialTiles,
}

/// Partial tiles in the bucket. They are removed once the full tiles are stored.
#[derive(Default)]
struct PartialTiles {
    tiles: BTreeSet<TileCoord>,
    /// True if partial tiles from earlier runs of the node are included.
    has_earlier: bool,
}

/// An error from a request to the store.
#[derive(Debug, thiserror::Error)]
pub(super) enum BucketError {
    #[error("{name}: {reason}")]
    NoAnswer { name: String, reason: String },
    #[error("{name}: the store answers {status}{reason}")]
    Refused { name: String, status: StatusCode, reason: String, retry_after: u64 },
    #[error("{name}: can't create the request to the store: {reason}")]
    Unsendable { name: String, reason: String },
}

impl BucketError {
    /// Returns the delay that the store requests before the next attempt.
    pub(super) fn retry_after(&self) -> Duration {
        match self {
            Self::Refused { retry_after, .. } => Duration::from_secs(*retry_after),
            _ => Duration::ZERO,
        }
    }

    /// Returns true if the same request may succeed in a moment.
    fn may_pass(&self) -> bool {
        match self {
            Self::NoAnswer { .. } => true,
            Self::Refused { status, retry_after, .. } => {
                let is_busy = matches!(*status, StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS);
                *retry_after == 0 && (is_busy || status.is_server_error())
            }
            Self::Unsendable { .. } => false,
        }
    }
}

impl Bucket {
    pub(super) fn new(
        config: &PublishConfig,
        url: String,
        host: String,
        outgoing: Outgoing,
        patience: Duration,
    ) -> Self {
        let (region, keys) = (config.region.clone(), config.keys.clone());
        Self { url, host, region, keys, outgoing, patience, partial: PartialTiles::default() }
    }

    /// Opens the bucket for a round, with the present keys.
    pub(super) fn open(
        &mut self,
        progress: &Progress,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<Session<'_>, PublishError> {
        let client = Client {
            url: self.url.clone(),
            host: self.host.clone(),
            region: self.region.clone(),
            keys: Keys::read(self.keys.as_deref())?,
            outgoing: self.outgoing.clone(),
            patience: self.patience,
            progress: progress.clone(),
        };
        let (tasks, stop) = (tasks.clone(), stop.clone());
        Ok(Session { client: Arc::new(client), partial: &mut self.partial, tasks, stop })
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url)
    }
}

/// The requests of one round.
pub(super) struct Session<'a> {
    client: Arc<Client>,
    partial: &'a mut PartialTiles,
    tasks: Handle,
    stop: watch::Receiver<bool>,
}

impl Session<'_> {
    /// Waits for requests. Fails if the node stops.
    fn wait<T>(&self, requests: impl Future<Output = Result<T, PublishError>>) -> Result<T, PublishError> {
        let mut stop = self.stop.clone();
        self.tasks.block_on(async {
            tokio::select! {
                done = requests => done,
                _ = stop.changed() => Err(PublishError::Stopped),
            }
        })
    }

    /// Makes requests, several at a time, until all have succeeded or one has failed.
    fn all(&self, method: &Method, files: Vec<File>) -> Result<(), PublishError> {
        self.wait(async {
            let (mut files, mut running) = (files.into_iter(), JoinSet::new());
            loop {
                for (name, content) in files.by_ref().take(AT_ONCE - running.len()) {
                    let (client, method) = (self.client.clone(), method.clone());
                    running.spawn(async move { client.request(&method, &name, content.into()).await });
                }
                match running.join_next().await {
                    None => return Ok(()),
                    Some(Ok(done)) => drop(done?),
                    // A task ends without an answer only if the node stops.
                    Some(Err(_)) => return Err(PublishError::Stopped),
                }
            }
        })
    }
}

impl Writer for Session<'_> {
    fn page(&mut self, name: &str) -> Result<Option<Vec<u8>>, PublishError> {
        self.wait(async {
            let content = self.client.request(&Method::GET, name, Bytes::new()).await?;
            Ok(content.map(Into::into))
        })
    }

    fn put(&mut self, files: Vec<File>) -> Result<(), PublishError> {
        let tiles = files.iter().filter_map(|(name, _)| name.parse::<TileCoord>().ok());
        self.partial.tiles.extend(tiles.filter(|tile| !tile.is_full()));
        self.all(&Method::PUT, files)
    }

    fn put_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError> {
        self.all(&Method::PUT, vec![(name.into(), content)])
    }

    fn publish(&mut self, note: &Note, old: TreeSize, new: TreeSize) -> Result<(), PublishError> {
        self.put_page("checkpoint", note.to_string().into_bytes())?;
        if !self.partial.has_earlier {
            self.partial.tiles.extend(partial_tiles(old));
            self.partial.has_earlier = true;
        }
        let superfluous = |tile: &TileCoord| tile.full().is_within(new);
        let gone = self.partial.tiles.iter().filter(|tile| superfluous(tile));
        match self.all(&Method::DELETE, gone.map(|tile| (tile.path(), Vec::new())).collect()) {
            Ok(()) => self.partial.tiles.retain(|tile| !superfluous(tile)),
            Err(PublishError::Stopped) => return Err(PublishError::Stopped),
            // Readers don't miss anything. Removal is tried again after the next checkpoint.
            Err(error) => warn!(%error, "partial tiles that are full by now can't be removed"),
        }
        Ok(())
    }
}

/// Returns the partial tiles that a log may have left while it grew to a size: all widths of each tile that
/// is not full yet.
fn partial_tiles(size: TreeSize) -> impl Iterator<Item = TileCoord> {
    let kinds = (0..64).map(TileKind::Hashes).chain([TileKind::Entries]);
    let widest = kinds.filter_map(move |kind| TileCoord::partial(kind, size));
    widest.flat_map(|tile| {
        (1..=tile.width()).filter_map(move |width| TileCoord::new(tile.kind(), tile.index(), width).ok())
    })
}

struct Client {
    url: String,
    host: String,
    region: String,
    keys: Keys,
    outgoing: Outgoing,
    patience: Duration,
    progress: Progress,
}

impl Client {
    /// Makes a request, with several attempts if necessary. Returns the file's content, or `None` if the file
    /// doesn't exist.
    async fn request(
        &self,
        method: &Method,
        name: &str,
        content: Bytes,
    ) -> Result<Option<Bytes>, BucketError> {
        let (mut attempt, mut rest) = (1, FIRST_REST);
        loop {
            let length = content.len();
            match self.request_once(method, name, content.clone()).await {
                Err(error) if attempt < ATTEMPTS && error.may_pass() => {}
                Ok(answer) => {
                    if method == Method::PUT {
                        self.progress.stored(length);
                    }
                    return Ok(answer);
                }
                failed => return failed,
            }
            self.progress.retried();
            sleep(rest).await;
            (attempt, rest) = (attempt + 1, rest * 3);
        }
    }

    async fn request_once(
        &self,
        method: &Method,
        name: &str,
        content: Bytes,
    ) -> Result<Option<Bytes>, BucketError> {
        let no_answer = |reason: String| BucketError::NoAnswer { name: name.into(), reason };
        let patience = self.patience + Duration::from_secs((content.len() / LEAST_BYTES_PER_SECOND) as u64);
        let request = self.sign(method, name, content)?;
        let exchange = async {
            let answer =
                self.outgoing.request(request).await.map_err(|error| no_answer(root_cause(&error)))?;
            let (head, body) = answer.into_parts();
            let body = Limited::new(body, MAX_NOTE_BYTES).collect().await;
            let body = body.map_err(|error| no_answer(error.to_string()))?.to_bytes();
            Ok::<_, BucketError>((head, body))
        };
        let answer = timeout(patience, exchange).await;
        let (head, body) =
            answer.map_err(|_| no_answer(format!("no answer within {} s", patience.as_secs())))??;
        match head.status {
            status if status.is_success() => Ok(Some(body)),
            StatusCode::NOT_FOUND if method != Method::PUT => Ok(None),
            status => {
                let asked = head.headers.get(header::RETRY_AFTER).and_then(|value| value.to_str().ok());
                let retry_after = asked.map_or(0, |value| retry_after(value, UnixMillis(unix_millis())));
                let reason = explanation(&String::from_utf8_lossy(&body));
                Err(BucketError::Refused { name: name.into(), status, reason, retry_after })
            }
        }
    }

    fn sign(&self, method: &Method, name: &str, content: Bytes) -> Result<Request<Full<Bytes>>, BucketError> {
        let unsendable = |reason: String| BucketError::Unsendable { name: name.into(), reason };
        let url: Uri = format!("{}/{name}", self.url).parse().map_err(|_| unsendable("the URL".into()))?;
        let hash = digest(&content);
        // The format is 2026-01-31T23:59:59.000Z without separators and milliseconds.
        let mut time: String =
            rfc3339(unix_millis()).chars().filter(|char| !"-:".contains(*char)).take(15).collect();
        time.push('Z');
        let lasts = if is_final(name) { FOR_EVER } else { BRIEF };
        let kept_with_it = [("cache-control", lasts), ("content-type", kind_of(name))];
        let mut headers =
            vec![("host", &*self.host), ("x-amz-content-sha256", &*hash), ("x-amz-date", &*time)];
        headers.extend(self.keys.token.iter().map(|token| ("x-amz-security-token", token.as_str())));
        if method == Method::PUT {
            let known = kept_with_it.iter().filter_map(|(name, value)| Some((*name, value.to_str().ok()?)));
            headers.extend(known);
        }
        headers.sort_unstable();
        let unsigned = Unsigned {
            method: method.as_str(),
            path: url.path(),
            headers: &headers,
            content: &hash,
            time: &time,
        };
        let authorization = unsigned.sign(&self.keys, &self.region);
        let request =
            Request::builder().method(method).uri(&url).header(header::AUTHORIZATION, authorization);
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        // The error is not included, since it would quote a key.
        request
            .body(Full::new(content))
            .map_err(|_| unsendable("a key or the region has strange characters".into()))
    }
}

/// Returns true if a file never changes.
fn is_final(name: &str) -> bool {
    name.starts_with("tile/") || name.starts_with("find/")
}

fn kind_of(name: &str) -> header::HeaderValue {
    match name {
        "api/v1/council" => JSON,
        "verify.html" => HTML,
        name if is_final(name) => OCTETS,
        _ => TEXT,
    }
}

/// Extracts the error message from the XML of a store's answer.
fn explanation(xml: &str) -> String {
    let part = |name: &str| Some(xml.split_once(&format!("<{name}>"))?.1.split_once("</")?.0);
    let parts = [part("Code"), part("Message")].into_iter().flatten();
    let text: String = parts.map(|part| format!(": {part}")).collect();
    text.chars().filter(|char| !char.is_control()).take(MAX_REASON).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_explains_itself_briefly() {
        let xml = "<?xml version=\"1.0\"?>\n<Error><Code>AccessDenied</Code><Message>Access\nDenied</Message></Error>";
        assert_eq!(explanation(xml), ": AccessDenied: AccessDenied");
        assert_eq!(explanation("<html>"), "");
        assert_eq!(explanation(&format!("<Code>{}</Code>", "x".repeat(1_000))).len(), MAX_REASON);
    }

    #[test]
    fn partial_tiles_of_all_widths_may_be_there() {
        let tiles: Vec<String> =
            partial_tiles(TreeSize::new(514).unwrap()).map(jurat_log::TileCoord::path).collect();
        let expected = ["tile/0/002.p/1", "tile/0/002.p/2", "tile/1/000.p/1", "tile/1/000.p/2"];
        assert_eq!(tiles[..4], expected);
        assert_eq!(tiles[4..], ["tile/entries/002.p/1", "tile/entries/002.p/2"]);
    }
}
