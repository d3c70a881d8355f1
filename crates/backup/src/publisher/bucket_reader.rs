//! Reading a node's bucket with the node's keys, for a restoration or a trial. The bucket needn't be public.

use hyper::StatusCode;
use jurat_config::Config;
use jurat_log::{
    TileCoord, TileKind,
    redaction::{bundle_items, item_hash, redacted_path},
};

use super::{
    CHECKPOINT, Destination,
    conditions::Conditions,
    destination::PublishError,
    offline::{CopyAccessError, Offline},
    s3::Connection,
    store::{Request, Store as _},
    transport::StoreError,
};

/// Reads the files that a node has published to a bucket.
pub struct BucketReader {
    connection: Connection,
    _offline: Offline,
}

/// The result of trying a bucket as the place for a new log.
#[derive(Debug)]
pub enum BucketTrial {
    /// The keys can read and write there.
    Passed,
    /// The keys can read and write there, but the store refuses or ignores conditional writes, or they are not atomic.
    Unconditional,
    /// The place has a log already.
    Occupied,
    /// The store refuses the keys, the region or the bucket, for this reason.
    Refused(String),
    /// The store is down, for this reason.
    Unreachable(String),
}

impl BucketReader {
    /// Returns `None` unless the node publishes to a bucket.
    pub fn of(config: &Config) -> Result<Option<Self>, CopyAccessError> {
        let Some((Destination::Bucket(mut folder, _), offline)) = Offline::of(config)? else {
            return Ok(None);
        };
        let connection = folder.connect(&offline.progress, offline.tasks(), &offline.stop);
        let connection = connection.map_err(|error| CopyAccessError::Failed(error.to_string()))?;
        Ok(Some(Self { connection, _offline: offline }))
    }

    /// Looks for a checkpoint, and tries conditional writes on a file that it then removes.
    #[must_use]
    pub fn trial(&self) -> BucketTrial {
        let tried = self.read(CHECKPOINT).and_then(|checkpoint| {
            if checkpoint.is_some() {
                return Ok(BucketTrial::Occupied);
            }
            let (conditions, removal) = Conditions::probe(&mut self.connection.clone());
            let trial = if conditions?.are_safe() { BucketTrial::Passed } else { BucketTrial::Unconditional };
            removal.map(|()| trial)
        });
        tried.unwrap_or_else(|error| match &error {
            PublishError::Store(_, StoreError::Refused { status, .. })
                if !status.is_server_error() && *status != StatusCode::TOO_MANY_REQUESTS =>
            {
                BucketTrial::Refused(error.to_string())
            }
            _ => BucketTrial::Unreachable(error.to_string()),
        })
    }

    /// Returns a file of at most `limit` bytes, or `None` if it doesn't exist.
    pub(crate) fn file(&self, name: &str, limit: usize) -> Result<Option<Vec<u8>>, String> {
        within(name, unless_shadow(name, |name| self.read(name)).map_err(|error| error.to_string())?, limit)
    }

    /// Requests files of at most `limit` bytes concurrently, and returns them as they are stored.
    pub(crate) fn files(&self, names: &[String], limit: usize) -> Result<Vec<Option<Vec<u8>>>, String> {
        let requests = names.iter().map(|name| (name.clone(), Request::Get)).collect();
        let files = self.connection.clone().send(requests).map_err(|error| error.to_string())?;
        names
            .iter()
            .zip(files)
            .map(|(name, file)| within(name, file.and_then(|file| file.content), limit))
            .collect()
    }

    fn read(&self, name: &str) -> Result<Option<Vec<u8>>, PublishError> {
        Ok(self.connection.clone().send_one(name, Request::Get)?.and_then(|file| file.content))
    }
}

fn within(name: &str, content: Option<Vec<u8>>, limit: usize) -> Result<Option<Vec<u8>>, String> {
    match content {
        Some(content) if content.len() > limit => Err(format!("{name} has more than {limit} bytes")),
        content => Ok(content),
    }
}

/// Reads a file, but not a losing clone's bundle that lies beside the committed one with stand-ins. No condition covers
/// both names, but the tile of their hashes has only one. If that tile fits neither, it is damaged, and decides nothing.
pub(super) fn unless_shadow<E>(
    name: &str,
    read: impl Fn(&str) -> Result<Option<Vec<u8>>, E>,
) -> Result<Option<Vec<u8>>, E> {
    let content = read(name)?;
    if let (Some(bundle), Ok(coord)) = (&content, name.parse::<TileCoord>())
        && coord.kind() == TileKind::Entries
        && let Some(redacted) = read(&redacted_path(coord))?
        && let Ok(hashes) = TileCoord::new(TileKind::Hashes(0), coord.index(), coord.width())
        && let Some(hashes) = read(&hashes.path())?
    {
        let fits = |bundle: &[u8]| {
            let items = bundle_items(coord, bundle).unwrap_or_default();
            items.iter().flat_map(|(_, item)| *item_hash(item).as_bytes()).eq(hashes.iter().copied())
        };
        if !fits(bundle) && fits(&redacted) {
            return Ok(None);
        }
    }
    Ok(content)
}
