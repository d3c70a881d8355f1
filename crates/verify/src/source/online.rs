//! Logs on a server or in a directory, read as mirrors read them: with a deadline and a minimum speed.

mod offer;
mod outage;
pub(crate) mod poll;
mod workers;

use std::{
    ffi::OsStr,
    future::ready,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use jurat_api::evidence::EvidenceQuery;
use jurat_client::{
    Client, ClientError, Request, Servers,
    download::{self, DownloadError, Getter},
    outgoing::{Outgoing, OutgoingConfig},
};
use jurat_os::descriptors::concurrency;
use tokio::sync::Semaphore;

use self::outage::Outage;
pub use self::workers::Pending;
pub(crate) use self::workers::Workers;
use crate::{
    Anchor, Failure, Source,
    rules::answers::{Need, limits::OPEN_REQUESTS},
    source::{
        lookup::evidence,
        view::{Candidate, MAX_VIEW_AGE, View},
    },
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for a poll. It makes the first connection, which through Tor needs a new circuit.
const POLL_TIMEOUT: Duration = Duration::from_mins(1);

/// A log at a URL or in a directory. Clones share their connections.
///
/// If it has several URLs, all are asked for their checkpoints. Questions go to the first that has the largest one, and to
/// the next if that node fails or can't prove its answer.
///
/// Requests block the calling thread. Asynchronous programs should make them in a task that may block.
#[derive(Debug, Clone)]
pub struct Location {
    place: download::Source,
    getter: Getter,
    /// The client for questions, unless the log is in a directory.
    client: Option<Client>,
    /// True if a poll asks the fallback nodes too, and leaves out every node that shows no checkpoint.
    compares_all: bool,
    /// Limits the requests that are under way.
    room: Arc<Semaphore>,
    workers: Arc<Workers>,
    /// The place of the last view, if this location serves one command or call.
    kept: Option<Arc<Mutex<Option<KeptView>>>>,
    /// Only a command, a call or a view remembers a timeout. Any other location tries every request.
    outage: Option<Outage>,
}

#[derive(Debug)]
struct KeptView {
    view: View,
    polled_with: Option<Anchor>,
    has_compared_all: bool,
    polled_at: Instant,
}

impl Location {
    /// Names a log by a URL such as `https://log.example`, or else by a directory. Several URLs of one log are
    /// separated by commas. Nothing is read yet.
    pub fn new(url_or_directory: impl AsRef<OsStr>) -> Result<Self, Failure> {
        let log = url_or_directory.as_ref();
        let place = match log.to_str() {
            Some(urls) if Servers::parse(urls).is_ok() => {
                return Self::of_client(&Client::new(urls, TIMEOUT)?);
            }
            Some(log) => parse_place(log)?,
            None => download::Source::Directory(log.into()),
        };
        let outgoing = Outgoing::new(&OutgoingConfig::default(), TIMEOUT).map_err(Failure::local)?;
        Self::start(place, Getter::new(outgoing, TIMEOUT), None)
    }

    fn start(place: download::Source, getter: Getter, client: Option<Client>) -> Result<Self, Failure> {
        let room = Arc::new(Semaphore::new(concurrency(OPEN_REQUESTS)));
        Ok(Self {
            place,
            getter,
            client,
            compares_all: false,
            room,
            workers: Arc::new(Workers::start()?),
            kept: None,
            outage: None,
        })
    }

    /// Returns the node of a view that is reached through a client.
    fn candidate(&self, rank: usize, client: &Client) -> Candidate {
        let servers = client.servers();
        let location = Self {
            place: download::Source::Http(servers.preferred().into()),
            // A tile that comes from another server must not draw the questions there.
            getter: self.getter.clone().among(Some(servers.detached())),
            client: Some(client.with_timeout(TIMEOUT)),
            kept: None,
            outage: Some(Outage::default()),
            ..self.clone()
        };
        let mut candidate = Candidate::new(rank, Arc::new(location));
        candidate.client = Some(client.with_timeout(TIMEOUT));
        candidate
    }

    fn poll(&self, anchor: Option<&Anchor>, needs: &[Need]) -> Result<View, Failure> {
        let client = self.client()?.with_timeout(POLL_TIMEOUT);
        let location = self.clone();
        let given = anchor.cloned();
        let opening = (!needs.is_empty()).then(|| evidence::opening(needs, anchor, None));
        let outage = self.outage.clone().unwrap_or_default();
        let ranking = self.workers.run(async move {
            outage.guard(Box::pin(poll::rank(&location, &client, given.as_ref(), opening)), ready(true)).await
        })??;
        Ok(View::new(ranking, anchor))
    }

    /// Makes a request as soon as few enough others are under way, and waits for its response.
    fn request<T: Send + 'static>(
        &self,
        request: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<T, Failure> {
        let room = self.room.clone();
        let outage = self.outage.clone().unwrap_or_default();
        let probe = self.outage.as_ref().and(self.client.clone());
        let is_frozen = async move {
            let Some(client) = probe else { return false };
            client.send(Request::get("/checkpoint")).await.is_err()
        };
        let request = Box::pin(request);
        self.workers.run(async move {
            let _seat = room.acquire().await;
            outage.guard(request, is_frozen).await
        })?
    }
}

impl Location {
    /// Names the log at a client's nodes, and shares its connections.
    pub fn of_client(client: &Client) -> Result<Self, Failure> {
        let servers = client.servers();
        let getter = Getter::new(client.outgoing().clone(), TIMEOUT).among(Some(servers.detached()));
        Self::start(parse_place(servers.preferred())?, getter, Some(client.with_timeout(TIMEOUT)))
    }

    /// Returns a location whose clones share one view, for the steps of one command or call. Without this, every use
    /// polls, so that an object that lives long misses no withdrawal.
    #[must_use]
    pub fn keeping_view(&self) -> Self {
        Self {
            kept: Some(self.kept.clone().unwrap_or_default()),
            outage: Some(self.outage.clone().unwrap_or_default()),
            ..self.clone()
        }
    }

    /// Returns a location whose views compare every node that may get a submission. What a writer reads is then at least as
    /// fresh as the node that takes its entry.
    #[must_use]
    pub fn comparing_all(self) -> Self {
        Self { compares_all: true, ..self }
    }

    /// Returns the kept view if it is recent and suits the anchor, and otherwise polls the nodes.
    pub fn view(&self, anchor: Option<&Anchor>) -> Result<View, Failure> {
        self.view_expecting(anchor, &[])
    }

    /// Like [`view`](Self::view). In a poll, the user's first node is also asked what the caller needs next.
    pub fn view_expecting(&self, anchor: Option<&Anchor>, needs: &[Need]) -> Result<View, Failure> {
        let Some(kept) = &self.kept else { return self.poll(anchor, needs) };
        // The lock is held during the poll, so that other threads wait for it instead of repeating it.
        let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(last) = &mut *kept
            && last.polled_at.elapsed() < MAX_VIEW_AGE
            && (last.has_compared_all || !self.compares_all)
            && let Some(view) = last.view.reused_for(anchor, last.polled_with.as_ref())
        {
            last.view = view.clone();
            return Ok(view);
        }

        let view = self.poll(anchor, needs)?;
        // A reader who requires witnesses, or relies on another log, can't be held to the last target.
        if let Some(last) = &*kept
            && let (Some(anchor), Ok(Some(known))) = (anchor, last.view.anchor())
            && anchor.is_same(known)
        {
            view.inherit(&last.view);
        }
        *kept = Some(KeptView {
            view: view.clone(),
            polled_with: anchor.cloned(),
            has_compared_all: self.compares_all,
            polled_at: Instant::now(),
        });
        Ok(view)
    }

    /// Returns true if this location keeps a view, and a poll has given it one.
    pub fn has_view(&self) -> bool {
        self.kept.as_ref().is_some_and(|kept| kept.lock().unwrap_or_else(PoisonError::into_inner).is_some())
    }

    /// Makes the next step poll again, because the log may have grown. `size` is that of a verified receipt, or 0.
    pub fn expire_view(&self, size: u64) {
        if let Some(outage) = &self.outage {
            outage.forget();
        }
        if let Some(kept) = &self.kept
            && let Some(last) = &*kept.lock().unwrap_or_else(PoisonError::into_inner)
        {
            last.view.raise_target(size);
            last.view.expire();
        }
    }

    /// Returns the client of all nodes, in the user's order.
    pub fn client(&self) -> Result<&Client, Failure> {
        self.client.as_ref().ok_or_else(|| Failure::Unsupported("a directory answers no questions".into()))
    }

    /// Starts a request on the thread that owns this location's connections.
    pub fn spawn<T: Send + 'static>(&self, request: impl Future<Output = T> + Send + 'static) -> Pending<T> {
        self.workers.spawn(request)
    }
}

fn parse_place(text: &str) -> Result<download::Source, Failure> {
    download::Source::new(text).map_err(|error| Failure::Usage(error.to_string()))
}

impl Source for Location {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        let (getter, place, path) = (self.getter.clone(), self.place.clone(), path.to_owned());
        self.request(async move {
            getter.get_exact(&place, &path, limit).await.map_err(
                |DownloadError { failure, refusal, .. }| {
                    let message = format!("can't read the log at {place}: {}", failure.error);
                    match refusal {
                        Some(refusal) => {
                            Failure::Refused { refusal: refusal.into(), is_indirect: true, message }
                        }
                        None => Failure::Unreachable { message },
                    }
                },
            )
        })
    }

    fn get_if_any(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        Self { getter: self.getter.clone().forbidden_as_missing(), ..self.clone() }.get(path, limit)
    }

    fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        let client = self.client()?.clone();
        let is_optional = path.starts_with(EvidenceQuery::PATH);
        let path = format!("/{path}");
        self.request(async move {
            let request = if is_optional { Request::get(&path).optional() } else { Request::get(&path) };
            Ok(client.send(request).await?.success().map_err(ClientError::from)?.into())
        })
    }

    fn polled_view(&self, anchor: Option<&Anchor>, needs: &[Need]) -> Option<Result<View, Failure>> {
        self.client.is_some().then(|| self.view_expecting(anchor, needs))
    }
}
