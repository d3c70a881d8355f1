//! A folder of a bucket in a store that speaks S3.
//!
//! Several nodes may write there at once. Tiles are the same whoever writes them. Any other file is replaced only on the
//! condition that it is still the one that this round has read, so a slow request can't undo a later one.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    time::Duration,
};

use hyper::header;
use jurat_client::{internal::Servers, outgoing::Outgoing};
use jurat_log::{Note, TileCoord, TileKind, TreeSize};
use object_store::{
    Attribute, Error, ObjectStore as _, ObjectStoreExt as _, PutMode, PutOptions, RetryConfig, UpdateVersion,
    aws::{AmazonS3, Checksum},
};
use tokio::{runtime::Handle, sync::watch, task::JoinSet};
use tracing::warn;

use super::{
    conditions::Conditions,
    keys::Keys,
    place::{File, PublishError, Writer},
    progress::Progress,
    transport::{StoreError, Transport},
};
use crate::{
    config::PublishConfig,
    http::{BRIEF, FOR_EVER, HTML, JSON, OCTETS, TEXT},
};

/// Maximum number of concurrent requests.
const AT_ONCE: usize = 16;

pub(crate) struct Bucket {
    folder: Servers,
    config: PublishConfig,
    outgoing: Outgoing,
    patience: Duration,
    /// The client of the last round with its keys. It holds on to the temporary keys of a role.
    last: Option<(Keys, AmazonS3)>,
    partial: PartialTiles,
    /// The conditions that the store honours, once they have been tried.
    honoured: Option<Conditions>,
}

/// Partial tiles in the bucket. They are removed once the full tiles are stored.
#[derive(Default)]
struct PartialTiles {
    tiles: BTreeSet<TileCoord>,
    /// True if partial tiles from earlier runs of the node are included.
    has_earlier: bool,
}

impl Bucket {
    pub(super) fn new(
        config: PublishConfig,
        folder: Servers,
        outgoing: Outgoing,
        patience: Duration,
    ) -> Self {
        Self {
            folder,
            config,
            outgoing,
            patience,
            last: None,
            partial: PartialTiles::default(),
            honoured: None,
        }
    }

    /// Opens the bucket for a round, with the present keys.
    pub(super) fn open(
        &mut self,
        progress: &Progress,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<Session<'_>, PublishError> {
        let client = self.client(progress)?;
        Ok(Session {
            client,
            bucket: self,
            conditions: BTreeMap::new(),
            tasks: tasks.clone(),
            stop: stop.clone(),
        })
    }

    /// Returns a client with the present keys.
    pub(super) fn client(&mut self, progress: &Progress) -> Result<Client, PublishError> {
        let keys = Keys::read(self.config.keys.as_deref())?;
        let store = match self.last.take() {
            Some((known, store)) if known == keys => store,
            _ => self.connect(&keys, progress).map_err(|error| failed("publish.to", &error))?,
        };
        self.last = Some((keys, store.clone()));
        Ok(Client { store, progress: progress.clone() })
    }

    fn connect(&self, keys: &Keys, progress: &Progress) -> Result<AmazonS3, Error> {
        let transport = Transport {
            outgoing: self.outgoing.clone(),
            store: self.folder.clone(),
            patience: self.patience,
            progress: progress.clone(),
        };
        keys.builder()
            // In this style the library appends names to the endpoint, which may have the bucket in its host or its path.
            .with_virtual_hosted_style_request(true)
            .with_endpoint(self.folder.preferred())
            .with_bucket_name("")
            .with_disable_bulk_delete(true)
            .with_region(&self.config.region)
            .with_checksum_algorithm(Checksum::SHA256)
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(transport)
            .build()
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.folder.preferred())
    }
}

/// The requests of one round.
pub(super) struct Session<'a> {
    client: Client,
    bucket: &'a mut Bucket,
    /// The condition for replacing each page that this round has read.
    conditions: BTreeMap<String, PutMode>,
    tasks: Handle,
    stop: watch::Receiver<bool>,
}

impl Session<'_> {
    /// Returns the conditions that the store honours. The first call tries them.
    fn honoured(&mut self) -> Result<Conditions, PublishError> {
        if let Some(known) = self.bucket.honoured {
            return Ok(known);
        }

        let name = format!("probe-{:016x}", rand::random::<u64>());
        let found = self.wait(async {
            let found = Conditions::probe(&self.client, &name).await;
            if let Err(error) = self.client.clone().delete(name.clone()).await {
                warn!(%error, "the file for trying conditional writes can't be removed");
            }
            found.map_err(|error| failed(&name, &error))
        })?;
        if !found.are_complete() {
            warn!("the store refuses or ignores conditional writes: let only one node publish there");
        }
        Ok(*self.bucket.honoured.insert(found))
    }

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
    fn all<F>(&self, mut requests: impl Iterator<Item = F>) -> Result<(), PublishError>
    where
        F: Future<Output = Result<(), PublishError>> + Send + 'static,
    {
        self.wait(async {
            let mut running = JoinSet::new();
            loop {
                for request in requests.by_ref().take(AT_ONCE - running.len()) {
                    running.spawn(request);
                }
                match running.join_next().await {
                    None => return Ok(()),
                    Some(Ok(done)) => done?,
                    // A task ends without an answer only if the node stops.
                    Some(Err(_)) => return Err(PublishError::Stopped),
                }
            }
        })
    }
}

impl Writer for Session<'_> {
    fn page(&mut self, name: &str) -> Result<Option<Vec<u8>>, PublishError> {
        let (content, condition) =
            self.wait(async { self.client.get(name).await.map_err(|error| failed(name, &error)) })?;
        self.conditions.insert(name.into(), condition);
        Ok(content)
    }

    fn put(&mut self, files: Vec<File>) -> Result<(), PublishError> {
        let tiles = files.iter().filter_map(|(name, _)| name.parse::<TileCoord>().ok());
        self.bucket.partial.tiles.extend(tiles.filter(|tile| !tile.is_full()));
        self.all(files.into_iter().map(|file| self.client.clone().put_final(file)))
    }

    fn remove(&mut self, names: Vec<String>) -> Result<(), PublishError> {
        self.all(names.into_iter().map(|name| self.client.clone().delete(name)))
    }

    fn put_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError> {
        let condition = self.honoured()?.adapt(self.conditions.remove(name).unwrap_or_default());
        match self.wait(async { Ok(self.client.put(name, content, condition).await) })? {
            Ok(next) => {
                self.conditions.insert(name.into(), next);
                Ok(())
            }
            Err(Error::Precondition { .. } | Error::AlreadyExists { .. }) => {
                Err(PublishError::Overtaken(name.into()))
            }
            Err(error) => Err(failed(name, &error)),
        }
    }

    fn publish(&mut self, note: &Note, old: TreeSize, new: TreeSize) -> Result<(), PublishError> {
        self.put_page("checkpoint", note.to_string().into_bytes())?;
        if !self.bucket.partial.has_earlier {
            self.bucket.partial.tiles.extend(partial_tiles(old));
            self.bucket.partial.has_earlier = true;
        }
        let superfluous = |tile: &TileCoord| tile.full().is_within(new);
        let gone = self.bucket.partial.tiles.iter().filter(|tile| superfluous(tile));
        match self.all(gone.map(|tile| self.client.clone().delete(tile.path()))) {
            Ok(()) => self.bucket.partial.tiles.retain(|tile| !superfluous(tile)),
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

#[derive(Clone)]
pub(super) struct Client {
    store: AmazonS3,
    progress: Progress,
}

impl Client {
    /// Returns a file's content if it exists, and the condition that the file is still the same.
    pub(super) async fn get(&self, name: &str) -> Result<(Option<Vec<u8>>, PutMode), Error> {
        let found = match self.store.get(&name.into()).await {
            Err(Error::NotFound { .. }) => return Ok((None, PutMode::Create)),
            found => found?,
        };
        let version = UpdateVersion { e_tag: found.meta.e_tag.clone(), version: None };
        Ok((Some(found.bytes().await?.into()), PutMode::Update(version)))
    }

    /// Stores a file, and returns the condition that it is still the same.
    pub(super) async fn put(&self, name: &str, content: Vec<u8>, mode: PutMode) -> Result<PutMode, Error> {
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

    pub(super) async fn put_final(self, (name, content): File) -> Result<(), PublishError> {
        self.put(&name, content, PutMode::Overwrite).await.map(drop).map_err(|error| failed(&name, &error))
    }

    pub(super) async fn delete(self, name: String) -> Result<(), PublishError> {
        match self.store.delete(&name.as_str().into()).await {
            Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(failed(&name, &error)),
        }
    }
}

pub(super) fn failed(name: &str, error: &Error) -> PublishError {
    PublishError::Store(name.into(), StoreError::of(error))
}

/// Returns true for tiles and look-up files. Of these, only redacted bundles ever change.
fn is_binary(name: &str) -> bool {
    name.starts_with("tile/") || name.starts_with("find/")
}

fn kind_of(name: &str) -> header::HeaderValue {
    match name {
        "api/v1/council" | super::redactions::LIST | "photos/signers" => JSON,
        "verify.html" => HTML,
        name if is_binary(name) || (name.starts_with("photos/") && !name.ends_with("/runs")) => OCTETS,
        _ => TEXT,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partial_tiles_of_all_widths_may_be_there() {
        let tiles: Vec<String> =
            partial_tiles(TreeSize::new(514).unwrap()).map(jurat_log::TileCoord::path).collect();
        let expected = ["tile/0/002.p/1", "tile/0/002.p/2", "tile/1/000.p/1", "tile/1/000.p/2"];
        assert_eq!(tiles[..4], expected);
        assert_eq!(tiles[4..], ["tile/entries/002.p/1", "tile/entries/002.p/2"]);
    }
}
