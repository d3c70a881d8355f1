//! The connection to a folder of a bucket in a store that speaks S3.

use std::{
    fmt,
    time::{Duration, Instant},
};

use hyper::header;
use jurat_config::PublishConfig;
use jurat_http::headers::{BRIEF, FOR_EVER, HTML, JSON, OCTETS, TEXT};
use object_store::{
    Attribute, Error, ObjectStore as _, ObjectStoreExt as _, PutMode, PutOptions, RetryConfig, UpdateVersion,
    aws::{AmazonS3, Checksum},
};
use tokio::{runtime::Handle, sync::watch, task::JoinSet, time::sleep};

use super::{
    destination::{Fetched, PublishError},
    keys::Keys,
    progress::PublishProgress,
    store::{Request, Store},
    transport::{Endpoint, StoreError, Transport},
};

/// Maximum number of concurrent requests.
const AT_ONCE: usize = 16;

/// The address and the credentials of a folder.
#[derive(Clone)]
pub struct BucketFolder {
    pub(super) endpoint: Endpoint,
    config: PublishConfig,
    /// The client of the last round with its keys. It holds on to the temporary keys of a role.
    last: Option<(Keys, AmazonS3)>,
}

impl BucketFolder {
    pub(super) const fn new(config: PublishConfig, endpoint: Endpoint) -> Self {
        Self { endpoint, config, last: None }
    }

    /// Returns a connection with the present keys.
    pub(super) fn connect(
        &mut self,
        progress: &PublishProgress,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<Connection, PublishError> {
        let keys = Keys::read(self.config.keys.as_deref())?;
        let store = match self.last.take() {
            Some((known, store)) if known == keys => store,
            _ => self.build(&keys, progress).map_err(|error| failed("publish.to", &error))?,
        };
        self.last = Some((keys, store.clone()));
        let client = Client { store, progress: progress.clone() };
        Ok(Connection { client, tasks: tasks.clone(), stop: stop.clone() })
    }

    fn build(&self, keys: &Keys, progress: &PublishProgress) -> Result<AmazonS3, Error> {
        let transport = Transport { endpoint: self.endpoint.clone(), progress: progress.clone() };
        keys.builder()
            // In this style the library appends names to the endpoint, which may have the bucket in its host or its path.
            .with_virtual_hosted_style_request(true)
            .with_endpoint(self.endpoint.url.preferred())
            .with_bucket_name("")
            .with_disable_bulk_delete(true)
            .with_region(&self.config.region)
            .with_checksum_algorithm(Checksum::SHA256)
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(transport)
            .build()
    }
}

impl fmt::Display for BucketFolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.endpoint.url.preferred())
    }
}

/// A client for threads outside the runtime.
#[derive(Clone)]
pub(super) struct Connection {
    client: Client,
    tasks: Handle,
    stop: watch::Receiver<bool>,
}

impl Connection {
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
}

impl Store for Connection {
    fn send(&mut self, requests: Vec<(String, Request)>) -> Result<Vec<Option<Fetched>>, PublishError> {
        let mut responses = vec![None; requests.len()];
        let mut requests = requests.into_iter().enumerate();
        self.wait(async {
            let mut running = JoinSet::new();
            loop {
                for (place, (name, request)) in requests.by_ref().take(AT_ONCE - running.len()) {
                    let client = self.client.clone();
                    running.spawn(async move { (place, client.send(name, request).await) });
                }
                match running.join_next().await {
                    None => return Ok(responses),
                    Some(Ok((place, response))) => responses[place] = response?,
                    // A task ends without a response only if the node stops.
                    Some(Err(_)) => return Err(PublishError::Stopped),
                }
            }
        })
    }

    fn now(&self) -> Instant {
        Instant::now()
    }

    fn sleep(&mut self, time: Duration) -> Result<(), PublishError> {
        self.wait(async {
            sleep(time).await;
            Ok(())
        })
    }
}

#[derive(Clone)]
struct Client {
    store: AmazonS3,
    progress: PublishProgress,
}

impl Client {
    async fn send(&self, name: String, request: Request) -> Result<Option<Fetched>, PublishError> {
        let is_upload = matches!(request, Request::Put(..));
        let response = match request {
            Request::Get => self.get(&name).await,
            Request::Put(content, mode) => {
                self.put(&name, content, mode).await.map(|version| (None, version))
            }
            Request::Delete => {
                self.store.delete(&name.as_str().into()).await.map(|()| (None, PutMode::Create))
            }
        };
        match response {
            Ok((content, version)) => Ok(Some(Fetched { name, content, version })),
            Err(Error::NotFound { .. }) if !is_upload => Ok(Some(Fetched::absent(name))),
            Err(Error::Precondition { .. } | Error::AlreadyExists { .. }) => Ok(None),
            Err(error) => Err(failed(&name, &error)),
        }
    }

    /// Returns a file's content, and the condition that the file is still the same.
    async fn get(&self, name: &str) -> Result<(Option<Vec<u8>>, PutMode), Error> {
        let found = self.store.get(&name.into()).await?;
        let version = UpdateVersion { e_tag: found.meta.e_tag.clone(), version: None };
        Ok((Some(found.bytes().await?.into()), PutMode::Update(version)))
    }

    /// Stores a file, and returns the condition that it is still the same.
    async fn put(&self, name: &str, content: Vec<u8>, mode: PutMode) -> Result<PutMode, Error> {
        let lasts = if is_binary(name) && !name.starts_with("tile/redacted/") { FOR_EVER } else { BRIEF };
        let headers = [(Attribute::CacheControl, lasts), (Attribute::ContentType, kind_of(name))];
        let attributes = headers
            .into_iter()
            .filter_map(|(name, value)| Some((name, value.to_str().ok()?.to_owned())))
            .collect();
        let options = PutOptions { mode, attributes, ..PutOptions::default() };

        let length = content.len();
        let stored = self.store.put_opts(&name.into(), content.into(), options).await?;
        self.progress.stored(length);
        Ok(PutMode::Update(stored.into()))
    }
}

fn failed(name: &str, error: &Error) -> PublishError {
    PublishError::Store(name.into(), StoreError::of(error))
}

/// Returns true for tiles and look-up files. Of these, only redacted bundles ever change.
fn is_binary(name: &str) -> bool {
    name.starts_with("tile/") || name.starts_with("find/")
}

fn kind_of(name: &str) -> header::HeaderValue {
    match name {
        "api/v1/council" | super::redaction_list::LIST | "photos/signers" => JSON,
        "verify.html" => HTML,
        name if is_binary(name) || (name.starts_with("photos/") && !name.ends_with("/runs")) => OCTETS,
        _ => TEXT,
    }
}
