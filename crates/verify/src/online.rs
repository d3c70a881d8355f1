//! Logs on a server or in a directory, read as mirrors read them: with a deadline and a minimum speed.

pub(crate) mod poll;

use std::{
    ffi::OsStr,
    sync::{Arc, mpsc},
    time::Duration,
};

use jurat_client::{
    Client, ClientError, Problem,
    download::{self, Getter},
    internal::Servers,
    outgoing::{Outgoing, OutgoingConfig},
};
use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::Semaphore,
};

use crate::{Anchor, Failure, Source, nodes::Choice, source::SharedSource, threads::OPEN_REQUESTS};

const TIMEOUT: Duration = Duration::from_secs(30);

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
    /// Limits the questions that are under way.
    room: Arc<Semaphore>,
    workers: Arc<Workers>,
}

/// The threads that make requests. Unlike a bare runtime, they can be used and dropped inside another one.
#[derive(Debug)]
pub(crate) struct Workers {
    handle: Handle,
    runtime: Option<Runtime>,
}

impl Location {
    /// Names a log by a URL such as `https://log.example`, or else by a directory. Several URLs of one log are
    /// separated by commas. Nothing is read yet.
    pub fn new(url_or_directory: impl AsRef<OsStr>) -> Result<Self, Failure> {
        let log = url_or_directory.as_ref();
        let servers = log.to_str().and_then(|log| Servers::parse(log).ok());
        let place = match servers.as_ref().map(Servers::preferred).or(log.to_str()) {
            Some(log) => download::Source::new(log).map_err(|error| Failure::Usage(error.to_string()))?,
            None => download::Source::Directory(log.into()),
        };
        let url = log.to_str().filter(|_| servers.is_some());

        let outgoing = Outgoing::new(&OutgoingConfig::default(), TIMEOUT).map_err(Failure::unreachable)?;
        Ok(Self {
            place,
            client: url.map(|url| Client::new(url, TIMEOUT)).transpose()?,
            getter: Getter::new(outgoing, TIMEOUT).among(servers),
            room: Arc::new(Semaphore::new(OPEN_REQUESTS)),
            workers: Arc::new(Workers::start()?),
        })
    }

    /// Returns the same log at other servers.
    #[doc(hidden)]
    #[must_use]
    pub fn among(&self, servers: &Servers) -> Self {
        Self {
            place: download::Source::Http(servers.preferred().into()),
            // A tile that comes from another server must not draw the questions there.
            getter: self.getter.clone().among(Some(servers.detached())),
            client: self.client.as_ref().map(|client| client.among(servers.clone())),
            ..self.clone()
        }
    }
}

impl Source for Location {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        let (getter, place, path) = (self.getter.clone(), self.place.clone(), path.to_owned());
        let got = self.workers.run(async move { getter.get_exact(&place, &path, limit).await })?;
        got.map_err(|failure| {
            Failure::Unreachable(format!("can't read the log at {}: {}", self.place, failure.error))
        })
    }

    fn get_if_any(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        Self { getter: self.getter.clone().forbidden_as_missing(), ..self.clone() }.get(path, limit)
    }

    fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        let client =
            self.client.clone().ok_or_else(|| Failure::unreachable("a directory answers no questions"))?;
        let path = format!("/{path}");
        let room = self.room.clone();
        let answer = self.workers.run(async move {
            let _seat = room.acquire().await;
            client.get(&path).await
        });
        Ok(answer??.success()?.into())
    }

    fn choose_nodes(&self, anchor: Option<&Anchor>) -> Result<Option<Choice<SharedSource>>, Failure> {
        let Some(client) = self.client.clone() else { return Ok(None) };
        let anchor = anchor.cloned();
        let choice = self.workers.run(async move { poll::choose(&client, anchor.as_ref()).await })??;
        Ok(Some(choice.map(|node| Arc::new(self.among(node.servers())) as SharedSource)))
    }
}

impl Workers {
    pub(crate) fn start() -> Result<Self, Failure> {
        let runtime = Builder::new_multi_thread().enable_all().build().map_err(Failure::unreachable)?;
        Ok(Self { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    pub(crate) fn run<T: Send + 'static>(
        &self,
        request: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, Failure> {
        let (sender, receiver) = mpsc::channel();
        self.handle.spawn(async move { sender.send(request.await).is_ok() });
        receiver.recv().map_err(Failure::unreachable)
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// A request that may succeed later is `Unreachable`, and a refused one `False`.
impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Address(message) => Self::Usage(message),
            ClientError::Refused(problem) => problem.into(),
            ClientError::Receipt(message) => Self::False(message),
            ClientError::Tls(_) | ClientError::Unreachable { .. } | ClientError::Nonsense(_) => {
                Self::unreachable(error)
            }
        }
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let message = problem.to_string();
        if problem.may_pass() { Self::Unreachable(message) } else { Self::False(message) }
    }
}
