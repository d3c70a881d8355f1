//! The destination of a published log: a directory or an S3-compatible store.

use std::{
    fmt,
    path::{Component, Path, PathBuf},
    time::Duration,
};

use hyper::Uri;
use jurat_client::{Servers, outgoing::Outgoing};
use jurat_config::{Config, ConfigError};
use jurat_council::MAX_HISTORY_BYTES;
use jurat_log::{MAX_ENTRY_BYTES, Origin, TILE_WIDTH, TileCoord, TreeSize};
use jurat_store::{DiskError, LogError, MirrorDirError};
use object_store::PutMode;
use tokio::{runtime::Handle, sync::watch};

use super::{
    bucket::Bucket,
    directory::Directory,
    keys::{Keys, KeysError},
    progress::PublishProgress,
    s3::BucketFolder,
    transport::{Endpoint, StoreError},
};

/// Maximum size of a file that is read back, in bytes: that of a bundle.
pub(super) const MAX_FILE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);
const _: () = assert!(MAX_HISTORY_BYTES <= MAX_FILE_BYTES);

/// A file, with its path below the place.
pub(super) type File = (String, Vec<u8>);

/// A file as it was at the place when it was read.
#[derive(Clone, Debug)]
pub(super) struct Fetched {
    pub(super) name: String,
    /// The content, or `None` if the file didn't exist.
    pub(super) content: Option<Vec<u8>>,
    /// The condition that the file is still the same.
    pub(super) version: PutMode,
}

impl Fetched {
    pub(super) const fn absent(name: String) -> Self {
        Self { name, content: None, version: PutMode::Create }
    }

    /// Returns the content, which is empty if the file didn't exist.
    pub(super) fn bytes(&self) -> &[u8] {
        self.content.as_deref().unwrap_or_default()
    }
}

/// Returns the tile or bundle at a path, with or without stand-ins.
pub(super) fn tile_at(name: &str) -> Option<TileCoord> {
    name.replacen("tile/redacted/", "tile/entries/", 1).parse().ok()
}

/// Stores a log's files in the order in which readers may see them.
pub(super) trait Writer {
    /// Reads files of at most [`MAX_FILE_BYTES`] concurrently, and returns them in the same order.
    fn fetch(&mut self, names: &[String]) -> Result<Vec<Fetched>, PublishError>;

    /// Like [`fetch`](Self::fetch), for one file.
    fn fetch_one(&mut self, name: &str) -> Result<Fetched, PublishError> {
        Ok(self.fetch(&[name.into()])?.pop().unwrap_or_else(|| Fetched::absent(name.into())))
    }

    /// Reads a file that [`put_page`](Self::put_page) may replace. Returns `None` if it doesn't exist.
    fn page(&mut self, name: &str) -> Result<Option<Vec<u8>>, PublishError> {
        Ok(self.fetch_one(name)?.content)
    }

    /// Like [`put`](Self::put), but replaces nothing that another node may be about to commit. Returns the files that
    /// are in the way: those with other content, and the `unwanted` ones that exist.
    fn create(&mut self, files: &[File], unwanted: &[String]) -> Result<Vec<Fetched>, PublishError>;

    /// Replaces a file after everything before it. Fails if it has changed since it was read. The write may wait for
    /// [`flush`](Self::flush).
    fn swap(&mut self, file: &mut Fetched, content: Vec<u8>) -> Result<(), PublishError>;

    /// Makes all writes so far durable.
    fn flush(&mut self) -> Result<(), PublishError> {
        Ok(())
    }

    /// Returns true if conditions are known to keep writers apart. A directory has a lock instead.
    fn has_conditions(&self) -> bool {
        false
    }

    /// Stores files that never change, in any order. They may wait for the next page or removal.
    fn put(&mut self, files: Vec<File>) -> Result<(), PublishError>;

    /// Removes the files that exist among these, after everything before is stored.
    fn remove(&mut self, names: Vec<String>) -> Result<(), PublishError>;

    /// Replaces a file after everything before it is stored. Fails if another node has replaced it since it was read.
    fn put_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError>;

    /// Like [`put_page`](Self::put_page), for a file that may wait for the next page, and is not read until then.
    fn queue_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError> {
        self.put_page(name, content)
    }

    /// Removes the partial tiles that were stored since the checkpoint of size `old`, and are full at the published size
    /// `new`.
    fn remove_partials(&mut self, old: TreeSize, new: TreeSize) -> Result<(), PublishError>;
}

/// An error publishing the log.
#[derive(Debug, thiserror::Error)]
pub(super) enum PublishError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("the checkpoint of {0} entries can't be read")]
    Damaged(TreeSize),
    #[error(transparent)]
    Directory(#[from] MirrorDirError),
    #[error(transparent)]
    Keys(#[from] KeysError),
    #[error("{0}: {1}")]
    Store(String, StoreError),
    #[error("{0}: the store says again and again that somebody else has just replaced it")]
    Overtaken(String),
    #[error("the log {0} is published there: name another place in publish.to")]
    OtherLog(Origin),
    #[error(
        "another history of this log is published there, of {0} entries: compare both checkpoints, or name another \
         place in publish.to"
    )]
    OtherHistory(TreeSize),
    #[error(
        "the file 'checkpoint' there does not belong to a log: name another place in publish.to, or delete that file if \
         it is damaged"
    )]
    NotALog,
    #[error(
        "the copy is missing: mount its disk, or correct publish.to. To start a new one, create the file new-copy in \
         the node's directory"
    )]
    Missing,
    #[error(
        "the copy is on another disk than before, and has gone back from {1} to {0} entries: mount the right disk, or \
         restart the node to fill this one"
    )]
    Shorter(TreeSize, TreeSize),
    #[error("this log has not signed the checkpoint there: mount the right disk, or correct publish.to")]
    Unsigned,
    #[error(
        "this node is behind its published copy, which has a signed checkpoint of {0} entries that the node lacks. \
         Signing would fork the log. If a clone of this node is running, leave this one stopped; otherwise run \
         'jurat council rejoin'; docs/recovery.md, \"A solo log\""
    )]
    Behind(TreeSize),
    #[error(
        "the published copy has gone back, and has a clone's decisions in the place of entries for which this node has \
         issued receipts. Stop the clone. If it has issued receipts too, run 'jurat council rejoin' with its latest in \
         --reach; otherwise move the copy aside, create the file new-copy in the node's directory, and start the node: \
         docs/recovery.md, \"A new copy\""
    )]
    Forked,
    #[error(
        "another node with this log's key has taken over the published copy, and has replaced this node's {0}, for \
         which no receipt was issued. If that clone is running, leave this node stopped; otherwise restore a backup: \
         docs/recovery.md, \"A solo log\""
    )]
    Evicted(String),
    #[error("the node stops")]
    Stopped,
}

impl From<DiskError> for PublishError {
    fn from(error: DiskError) -> Self {
        Self::Directory(error.into())
    }
}

impl PublishError {
    /// Returns the error for a copy that shows less than it must.
    pub(super) fn too_short(shown: TreeSize, least: TreeSize) -> Self {
        if shown == TreeSize::EMPTY { Self::Missing } else { Self::Shorter(shown, least) }
    }

    /// Returns true if another node has the copy, so that this one must sign nothing more.
    pub(super) const fn is_fatal(&self) -> bool {
        matches!(self, Self::Behind(_) | Self::Forked | Self::Evicted(_))
    }

    /// Returns the delay that the place requests before the next attempt.
    pub(super) fn retry_after(&self) -> Duration {
        match self {
            Self::Store(_, StoreError::Refused { retry_after, .. }) => *retry_after,
            _ => Duration::ZERO,
        }
    }
}

/// An error in the configuration of publishing.
#[derive(Debug, thiserror::Error)]
pub enum DestinationError {
    /// The directory would be served to everybody, with the node's secrets in it.
    #[error(
        "publish.to must be a directory of its own: {0:?} holds the node's key or data, or is inside its data"
    )]
    NotItsOwn(PathBuf),
    /// The URL is invalid. It is not quoted, since it may contain a password.
    #[error(
        "publish.to is neither a directory nor a URL such as https://s3.example/BUCKET/FOLDER: letters, digits and \
         -._~/ behind the host, and no keys, which go into publish.keys or the environment"
    )]
    Url,
    /// The region is not a name.
    #[error("publish.region must be a name such as eu-central-1")]
    Region,
    /// The bucket's keys can't be read.
    #[error(transparent)]
    Keys(#[from] KeysError),
}

impl From<DestinationError> for ConfigError {
    fn from(error: DestinationError) -> Self {
        Self::Outgoing(error.to_string())
    }
}

/// Resolves the links and dots in a path, as they would be once its missing directories are made.
fn real_path(path: &Path) -> PathBuf {
    let mut real = Path::new(".").canonicalize().unwrap_or_default();
    for part in path.components() {
        if part == Component::ParentDir {
            real.pop();
        } else {
            real.push(part);
        }
        real = real.canonicalize().unwrap_or(real);
    }
    real
}

/// The place where a node publishes its log. Each thread that writes there has a clone.
#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "a node has two")]
pub enum Destination {
    /// A directory on this machine.
    Directory(Directory),
    /// A folder in an S3-compatible bucket, with the state of its writer.
    Bucket(BucketFolder, Bucket),
}

impl Destination {
    /// Reads the configured place, and checks that the keys can be read if they are needed.
    pub fn of(config: &Config, outgoing: &Outgoing) -> Result<Option<Self>, DestinationError> {
        let Some(publish) = &config.publish else { return Ok(None) };
        let url = publish.to.to_str().filter(|to| to.contains("://"));
        let Some(url) = url else {
            let [to, key, data] = [&publish.to, &config.key, &config.data].map(|path| real_path(path));
            if key.starts_with(&to) || data.starts_with(&to) || to.starts_with(&data) {
                return Err(DestinationError::NotItsOwn(publish.to.clone()));
            }
            return Ok(Some(Self::Directory(Directory::at(publish.to.clone()))));
        };
        let url = read_url(url).ok_or(DestinationError::Url)?;
        if !publish.region.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(DestinationError::Region);
        }
        Keys::read(publish.keys.as_deref())?;
        let patience = config.mirror.timeout();
        let endpoint = Endpoint { outgoing: outgoing.clone(), url, patience, is_synchronous: false };
        Ok(Some(Self::Bucket(BucketFolder::new(publish.clone(), endpoint), Bucket::default())))
    }

    /// Declares that receipts wait for this place.
    pub(super) const fn make_synchronous(&mut self) {
        if let Self::Bucket(folder, bucket) = self {
            folder.endpoint.is_synchronous = true;
            bucket.is_synchronous = true;
        }
    }

    /// Reads files, even if the place is locked or can't be written.
    pub(super) fn fetch(
        &mut self,
        names: &[String],
        progress: &PublishProgress,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<Vec<Fetched>, PublishError> {
        match self {
            Self::Directory(directory) => directory.fetch(names),
            Self::Bucket(..) => self.open(true, progress, tasks, stop)?.fetch(names),
        }
    }

    /// Like [`fetch`](Self::fetch), for the content of one file.
    pub(super) fn read(
        &mut self,
        name: &str,
        progress: &PublishProgress,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<Option<Vec<u8>>, PublishError> {
        Ok(self.fetch(&[name.into()], progress, tasks, stop)?.pop().and_then(|file| file.content))
    }

    /// Opens the place for a round. A missing directory is created, unless it `must_exist`.
    pub(super) fn open(
        &mut self,
        must_exist: bool,
        progress: &PublishProgress,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<Box<dyn Writer>, PublishError> {
        Ok(match self {
            Self::Directory(directory) => Box::new(directory.lock(must_exist, progress)?),
            #[cfg(test)]
            Self::Bucket(_, bucket) if let Some(store) = &bucket.simulated => {
                Box::new(bucket.open(store.clone()))
            }
            Self::Bucket(folder, bucket) => Box::new(bucket.open(folder.connect(progress, tasks, stop)?)),
        })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(directory) => directory.path.display().fmt(f),
            Self::Bucket(folder, _) => folder.fmt(f),
        }
    }
}

/// Parses a URL. Returns it in the spelling that is signed: with the host in lower case, and without the usual port.
fn read_url(text: &str) -> Option<Servers> {
    let text = text.trim_end_matches('/');
    let url: Uri = text.parse().ok()?;
    let usual_port = match url.scheme_str()? {
        "http" => 80,
        "https" => 443,
        _ => return None,
    };
    let host = url.host().filter(|host| !host.is_empty())?;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~/".contains(&byte);
    if url.authority()?.as_str().contains('@') || url.query().is_some() || !url.path().bytes().all(is_plain) {
        return None;
    }
    let port = url.port_u16().filter(|port| *port != usual_port);
    let port = port.map_or_default(|port| format!(":{port}"));
    Servers::parse(&format!("{}://{}{port}{}", url.scheme_str()?, host.to_lowercase(), url.path())).ok()
}

#[cfg(test)]
mod tests {
    use super::read_url;

    #[test]
    fn a_url_names_a_place_and_no_keys() {
        let read = |text| read_url(text).map(|folder| folder.preferred().to_owned());
        assert_eq!(read("https://S3.example:443/b/log//").unwrap(), "https://s3.example/b/log");
        assert_eq!(read("http://127.0.0.1:9000/b").unwrap(), "http://127.0.0.1:9000/b");
        assert_eq!(read("http://[::1]:443").unwrap(), "http://[::1]:443");
        for wrong in [
            "s3://b/log",
            "https://key:secret@s3.example/b",
            "https://s3.example/b?x",
            "https://s3.example/a+b",
            "https:///b",
        ] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}
