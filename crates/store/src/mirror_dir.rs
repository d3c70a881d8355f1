//! Copies of other logs, each in its own directory, which any web server can serve (C2SP tlog-tiles).
//!
//! ```text
//! <hex SHA-256 of the origin>/policy       rules for accepting checkpoints
//! <hex SHA-256 of the origin>/sources      URLs and absolute paths of the log, one per line
//! <hex SHA-256 of the origin>/peers        record of the sources, and other peers
//! <hex SHA-256 of the origin>/peers.damaged-..   a damaged peers file, renamed
//! <hex SHA-256 of the origin>/api/v1/council   history of the log's council, if it determines the
//!                                          accepted checkpoints
//! <hex SHA-256 of the origin>/checkpoint   last verified checkpoint
//! <hex SHA-256 of the origin>/tile/..      tiles that it covers, and possibly more
//! <hex SHA-256 of the origin>/forks/<hex SHA-256 of the evidence>.evidence
//! ```
//!
//! The operator of the mirror writes the policy, the sources and the first history of a council. Everything
//! else is written only by the process that holds the log's lock. The history is stored at the path where a
//! node serves it, so that others can mirror the copy like a node. Each file appears atomically, even in a
//! crash, and the checkpoint appears after everything that it covers.

mod groups;
mod redacted;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_log::{
    CheckpointError, MAX_ENTRY_BYTES, MAX_NOTE_BYTES, MAX_POLICY_BYTES, Note, NoteError, Origin, Policy,
    PolicyTextError, TILE_WIDTH, TileCoord, TileKind, TreeSize, redaction::redacted_path,
};

use crate::{
    DiskError, Lock, Vfs,
    bundle_layout::BundleFile,
    evidence_files::{self, forks, replace},
    partial_bundles::thin_out,
    vfs::{replace_file, sync_parent},
};

/// Maximum number of sources for a log.
pub const MAX_SOURCES: usize = 32;
/// Maximum length of a source's URL or path, in bytes.
const MAX_SOURCE_BYTES: usize = 2048;
/// Maximum size of a tile, in bytes: a bundle of 256 of the largest entries. Tiles of hashes are smaller.
const MAX_TILE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);

const POLICY: &str = "policy";
const COUNCIL: &str = "api/v1/council";
/// Maximum size of a council's history, in bytes.
const MAX_COUNCIL_BYTES: usize = 16 << 20;
const SOURCES: &str = "sources";
const CHECKPOINT: &str = "checkpoint";
const PEERS: &str = "peers";
const PEERS_LOCK: &str = "peers.lock";
const DAMAGED_PEERS: &str = "peers.damaged-";
/// Maximum size of the peers' file, in bytes, as defined by its own format.
const MAX_PEERS_BYTES: usize = 32 << 20;
const LOCK: &str = "lock";
const STAGING: &str = "staging";

/// An error using a directory of mirrors.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MirrorDirError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A stored policy can't be read.
    #[error("{path:?}: {error}; add the log again with its policy")]
    Policy {
        /// The file.
        path: PathBuf,
        /// The error in the policy.
        error: PolicyTextError,
    },
    /// A policy lists no log.
    #[error("the policy lists no log")]
    NoLog,
    /// A policy lists several logs, but a mirror copies only one.
    #[error("the policy lists the logs {first} and {other}; a mirror needs a policy for one log")]
    SeveralLogs {
        /// Origin of the first log.
        first: String,
        /// Origin of another log.
        other: String,
    },
    /// The log's name is not a valid origin.
    #[error("a log can't be called {name}: {error}")]
    NotAnOrigin {
        /// The name.
        name: String,
        /// The error in the name.
        error: CheckpointError,
    },
    /// There are no sources, or too many.
    #[error("a mirrored log has 1 to {MAX_SOURCES} sources, not {0}")]
    Sources(usize),
    /// A source is not a single line, is empty or is too long.
    #[error("a source is a line of at most {MAX_SOURCE_BYTES} bytes: {0:?}")]
    Source(String),
    /// Another process is writing to the copy.
    #[error("{path:?} is written by another process: stop that one first")]
    InUse {
        /// The log's directory.
        path: PathBuf,
    },
    /// The stored checkpoint is damaged.
    #[error("{path:?}: {error}; put back the file, or remove the log's directory and mirror it again")]
    Checkpoint {
        /// The file.
        path: PathBuf,
        /// The error in the checkpoint.
        error: NoteError,
    },
}

/// A mirrored log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MirroredLog {
    origin: Origin,
    policy: Policy,
    follows_council: bool,
    sources: Vec<String>,
}

/// The directory of all mirrored logs.
#[derive(Clone, Debug)]
pub struct MirrorDir {
    vfs: Arc<dyn Vfs>,
    root: PathBuf,
}

/// The copy of one log, open for writing. It is locked while this value exists.
#[derive(Debug)]
pub struct MirrorWriter {
    vfs: Arc<dyn Vfs>,
    log: PathBuf,
    /// Directories whose names are not durable yet.
    unsynced: BTreeSet<PathBuf>,
    _lock: Lock,
}

impl MirroredLog {
    /// Creates a mirrored log from a policy that lists exactly one log, and the sources from which to read
    /// it.
    pub fn new(policy: Policy, sources: Vec<String>) -> Result<Self, MirrorDirError> {
        let name = policy.origins().next().ok_or(MirrorDirError::NoLog)?;
        if let Some(other) = policy.origins().find(|other| *other != name) {
            return Err(MirrorDirError::SeveralLogs { first: name.into(), other: other.into() });
        }
        let origin =
            Origin::new(name).map_err(|error| MirrorDirError::NotAnOrigin { name: name.into(), error })?;
        if !(1..=MAX_SOURCES).contains(&sources.len()) {
            return Err(MirrorDirError::Sources(sources.len()));
        }
        let is_bad = |source: &&String| {
            source.is_empty() || source.len() > MAX_SOURCE_BYTES || source.contains(['\n', '\r'])
        };
        match sources.iter().find(is_bad) {
            Some(bad) => Err(MirrorDirError::Source(bad.clone())),
            None => Ok(Self { origin, policy, follows_council: false, sources }),
        }
    }

    /// Marks the log as that of a council, whose history determines the accepted checkpoints.
    #[must_use]
    pub fn of_council(self) -> Self {
        Self { follows_council: true, ..self }
    }

    /// Returns true if a council's history, and not the policy, determines the accepted checkpoints.
    #[must_use]
    pub const fn follows_council(&self) -> bool {
        self.follows_council
    }

    /// Origin of the log.
    #[must_use]
    pub const fn origin(&self) -> &Origin {
        &self.origin
    }

    /// Policy for accepting checkpoints. For the log of a council, this is the policy from the time when the
    /// log was added.
    #[must_use]
    pub const fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Replaces the sources of the log.
    pub fn read_from(self, sources: Vec<String>) -> Result<Self, MirrorDirError> {
        let follows_council = self.follows_council;
        Ok(Self { follows_council, ..Self::new(self.policy, sources)? })
    }

    /// URLs and paths from which the log is read.
    #[must_use]
    pub fn sources(&self) -> &[String] {
        &self.sources
    }
}

impl MirrorDir {
    /// Returns the mirrors in a directory, which need not exist before the first log is added.
    #[must_use]
    pub fn new(vfs: Arc<dyn Vfs>, root: impl Into<PathBuf>) -> Self {
        Self { vfs, root: root.into() }
    }

    /// Adds a mirrored log, or changes its policy and sources. Existing copies are kept. `council` is the
    /// history of a log that [follows a council](MirroredLog::follows_council).
    pub fn add(&self, log: &MirroredLog, council: &[u8]) -> Result<(), DiskError> {
        let dir = self.dir_of(&log.origin);
        self.vfs.create_dir_all(&dir)?;
        sync_parent(&*self.vfs, &dir)?;
        sync_parent(&*self.vfs, &self.root)?;
        let history = dir.join(COUNCIL);
        if log.follows_council {
            put_council(&*self.vfs, &dir, council)?;
        } else if self.vfs.file_len(&history)?.is_some() {
            self.vfs.remove_file(&history)?;
            sync_parent(&*self.vfs, &history)?;
        }
        self.put_sources(log)?;
        // The policy marks the log as mirrored, so it is written last.
        replace(&*self.vfs, &dir.join(POLICY), log.policy.to_string().as_bytes())
    }

    /// Changes the sources of a log.
    pub fn put_sources(&self, log: &MirroredLog) -> Result<(), DiskError> {
        let sources: String = log.sources.iter().map(|source| format!("{source}\n")).collect();
        // A web server may serve this directory, and must not hand out the password in a URL.
        let has_login = log.sources.iter().any(|source| source.contains("://") && source.contains('@'));
        let write = if has_login { evidence_files::replace_privately } else { replace };
        write(&*self.vfs, &self.dir_of(&log.origin).join(SOURCES), sources.as_bytes())
    }

    /// Returns the content of a log's peers file, if it exists.
    pub fn peers(&self, origin: &Origin) -> Result<Option<Vec<u8>>, DiskError> {
        read(&*self.vfs, &self.dir_of(origin).join(PEERS), MAX_PEERS_BYTES)
    }

    /// Locks a log's peers file for reading and replacing it. Returns `None` if someone else has locked it.
    pub fn lock_peers(&self, origin: &Origin) -> Result<Option<Lock>, DiskError> {
        self.vfs.try_lock(&self.dir_of(origin).join(PEERS_LOCK))
    }

    /// Replaces a log's peers file durably.
    pub fn put_peers(&self, origin: &Origin, bytes: &[u8]) -> Result<(), DiskError> {
        replace(&*self.vfs, &self.dir_of(origin).join(PEERS), bytes)
    }

    /// Renames a damaged peers file and returns its new path. `mark` distinguishes several such files.
    pub fn set_peers_aside(&self, origin: &Origin, mark: u64) -> Result<PathBuf, DiskError> {
        let dir = self.dir_of(origin);
        let aside = dir.join(format!("{DAMAGED_PEERS}{mark}"));
        self.vfs.rename(&dir.join(PEERS), &aside)?;
        sync_parent(&*self.vfs, &aside)?;
        Ok(aside)
    }

    /// Returns the paths of a log's damaged peers files.
    pub fn damaged_peers(&self, origin: &Origin) -> Result<Vec<PathBuf>, DiskError> {
        let dir = self.dir_of(origin);
        let names = self.vfs.list(&dir)?.into_iter();
        Ok(names.filter(|name| name.starts_with(DAMAGED_PEERS)).map(|name| dir.join(name)).collect())
    }

    /// Stops mirroring a log. The copy is kept in the returned directory, and is continued if the log is
    /// added again. Returns `None` if the log is not mirrored.
    pub fn remove(&self, origin: &Origin) -> Result<Option<PathBuf>, DiskError> {
        let dir = self.dir_of(origin);
        let mut is_removed = false;
        for path in [dir.join(POLICY), dir.join(SOURCES)] {
            if self.vfs.file_len(&path)?.is_some() {
                self.vfs.remove_file(&path)?;
                sync_parent(&*self.vfs, &path)?;
                is_removed = true;
            }
        }
        Ok(is_removed.then_some(dir))
    }

    /// Returns the paths of missing policies, for logs that were added and not removed.
    pub fn without_policy(&self) -> Result<Vec<PathBuf>, DiskError> {
        let names = match self.vfs.list(&self.root) {
            Err(error) if error.is_not_found() => return Ok(Vec::new()),
            names => names?,
        };
        let mut missing = Vec::new();
        for dir in names.iter().map(|name| self.root.join(name)) {
            let policy = dir.join(POLICY);
            if self.vfs.file_len(&dir.join(SOURCES))?.is_some() && self.vfs.file_len(&policy)?.is_none() {
                missing.push(policy);
            }
        }
        Ok(missing)
    }

    /// Returns all mirrored logs. Damaged files of one log don't affect the others.
    pub fn logs(&self) -> Result<Vec<Result<MirroredLog, MirrorDirError>>, DiskError> {
        let names = match self.vfs.list(&self.root) {
            Err(error) if error.is_not_found() => return Ok(Vec::new()),
            names => names?,
        };
        Ok(names.iter().filter_map(|name| self.read_log(&self.root.join(name)).transpose()).collect())
    }

    /// Returns a log with its current sources, or `None` if it is not mirrored.
    pub fn log(&self, origin: &Origin) -> Result<Option<MirroredLog>, MirrorDirError> {
        self.read_log(&self.dir_of(origin))
    }

    /// Opens the copy of a log for writing.
    pub fn open(&self, origin: &Origin) -> Result<MirrorWriter, MirrorDirError> {
        MirrorWriter::open(self.vfs.clone(), self.dir_of(origin))
    }

    /// Returns the last verified checkpoint of the log whose origin has this SHA-256 digest.
    pub fn checkpoint(&self, origin: &Digest) -> Result<Option<Vec<u8>>, DiskError> {
        self.served(origin, CHECKPOINT, MAX_NOTE_BYTES)
    }

    /// Returns the history of the council that keeps this log, if the mirror follows a council.
    pub fn council(&self, origin: &Digest) -> Result<Option<Vec<u8>>, DiskError> {
        self.served(origin, COUNCIL, MAX_COUNCIL_BYTES)
    }

    /// Returns a tile or bundle of the log whose origin has this SHA-256 digest.
    pub fn tile(&self, origin: &Digest, coord: TileCoord) -> Result<Option<Vec<u8>>, DiskError> {
        self.served(origin, &coord.path(), MAX_TILE_BYTES)
    }

    /// Opens a bundle, with or without placeholders, if its file has more than `above` bytes.
    pub fn large_bundle(
        &self,
        origin: &Digest,
        coord: TileCoord,
        above: usize,
    ) -> Result<Option<BundleFile>, DiskError> {
        let log = self.root.join(origin.to_string());
        for (name, is_redacted) in [(coord.path(), false), (jurat_log::redaction::redacted_path(coord), true)]
        {
            let path = log.join(name);
            let Some(bytes) = self.vfs.file_len(&path)? else { continue };
            let is_wanted = bytes > above as u64 && self.vfs.file_len(&log.join(POLICY))?.is_some();
            return is_wanted
                .then(|| BundleFile::open(self.vfs.clone(), path, coord.width(), is_redacted))
                .transpose();
        }
        Ok(None)
    }

    /// Returns the paths of stored evidence that the log has forked.
    pub fn forks(&self, origin: &Origin) -> Result<Vec<PathBuf>, DiskError> {
        forks(&*self.vfs, &self.dir_of(origin))
    }

    fn served(&self, origin: &Digest, path: &str, max: usize) -> Result<Option<Vec<u8>>, DiskError> {
        let log = self.root.join(origin.to_string());
        if self.vfs.file_len(&log.join(POLICY))?.is_none() {
            return Ok(None);
        }
        read(&*self.vfs, &log.join(path), max)
    }

    fn dir_of(&self, origin: &Origin) -> PathBuf {
        self.root.join(Digest::of(origin.as_str().as_bytes()).to_string())
    }

    fn read_log(&self, dir: &Path) -> Result<Option<MirroredLog>, MirrorDirError> {
        let path = dir.join(POLICY);
        let Some(policy) = read(&*self.vfs, &path, MAX_POLICY_BYTES)? else { return Ok(None) };
        let policy = Policy::parse(&policy).map_err(|error| MirrorDirError::Policy { path, error })?;
        let sources = self.vfs.read(&dir.join(SOURCES), (MAX_SOURCES * (MAX_SOURCE_BYTES + 1)) as u64)?;
        let sources = String::from_utf8_lossy(&sources).lines().map(ToOwned::to_owned).collect();
        let follows_council = self.vfs.file_len(&dir.join(COUNCIL))?.is_some();
        Ok(Some(MirroredLog { follows_council, ..MirroredLog::new(policy, sources)? }))
    }
}

impl MirrorWriter {
    /// Opens a log's own directory, for example one that a web server publishes.
    pub fn at(vfs: Arc<dyn Vfs>, log: &Path) -> Result<Self, MirrorDirError> {
        vfs.create_dir_all(log)?;
        sync_parent(&*vfs, log)?;
        Self::open(vfs, log.to_owned())
    }

    fn open(vfs: Arc<dyn Vfs>, log: PathBuf) -> Result<Self, MirrorDirError> {
        let lock = vfs.try_lock(&log.join(LOCK))?;
        let lock = lock.ok_or_else(|| MirrorDirError::InUse { path: log.clone() })?;
        let staging = log.join(STAGING);
        vfs.create_dir_all(&staging)?;
        for name in vfs.list(&staging)? {
            vfs.remove_file(&staging.join(name))?;
        }
        Ok(Self { vfs, log, unsynced: BTreeSet::new(), _lock: lock })
    }

    /// Returns the last published checkpoint, if there is one.
    pub fn checkpoint(&self) -> Result<Option<Note>, MirrorDirError> {
        let path = self.log.join(CHECKPOINT);
        let Some(note) = read(&*self.vfs, &path, MAX_NOTE_BYTES)? else { return Ok(None) };
        Note::parse(&note).map(Some).map_err(|error| MirrorDirError::Checkpoint { path, error })
    }

    /// Returns the history of the followed council, if there is one.
    pub fn council(&self) -> Result<Option<Vec<u8>>, DiskError> {
        read(&*self.vfs, &self.log.join(COUNCIL), MAX_COUNCIL_BYTES)
    }

    /// Replaces the council's history durably.
    pub fn put_council(&mut self, history: &[u8]) -> Result<(), DiskError> {
        put_council(&*self.vfs, &self.log, history)
    }

    /// Returns a file of at most `max` bytes that is stored next to the tiles.
    pub fn page(&self, name: &str, max: usize) -> Result<Option<Vec<u8>>, DiskError> {
        read(&*self.vfs, &self.log.join(name), max)
    }

    /// Replaces a file next to the tiles durably. Everything stored earlier becomes durable first.
    pub fn put_page(&mut self, name: &str, content: &[u8]) -> Result<(), DiskError> {
        self.sync_names()?;
        put_page(&*self.vfs, &self.log, name, content)
    }

    /// Returns a stored tile or bundle.
    pub fn tile(&self, coord: TileCoord) -> Result<Option<Vec<u8>>, DiskError> {
        read(&*self.vfs, &self.log.join(coord.path()), MAX_TILE_BYTES)
    }

    /// Stores a tile or bundle atomically. It is durable once the checkpoint is [published](Self::publish).
    pub fn put(&mut self, coord: TileCoord, bytes: &[u8]) -> Result<(), DiskError> {
        self.put_file(&coord.path(), bytes)
    }

    /// Stores a file that never changes, in the same way as [`put`](Self::put) stores tiles.
    pub(crate) fn put_file(&mut self, name: &str, bytes: &[u8]) -> Result<(), DiskError> {
        let path = self.log.join(name);
        let above = path.ancestors().skip(1).take_while(|dir| dir.starts_with(&self.log));
        self.unsynced.extend(above.map(Path::to_owned));
        // An interrupted copy may have left the file, whose name may not be durable yet.
        let is_there = self.vfs.file_len(&path)? == Some(bytes.len() as u64);
        if is_there && self.page(name, bytes.len())?.as_deref() == Some(bytes) {
            return Ok(());
        }
        if let Some(dir) = path.parent() {
            self.vfs.create_dir_all(dir)?;
        }
        let staging = self.log.join(STAGING).join("tile");
        if self.vfs.file_len(&staging)?.is_some() {
            self.vfs.remove_file(&staging)?;
        }
        // The file is complete before it gets its name, so nobody ever sees a part of it.
        let file = self.vfs.create(&staging)?;
        file.write_at(0, bytes)?;
        file.sync()?;
        self.vfs.rename(&staging, &path)
    }

    /// Makes everything stored so far durable, replaces the checkpoint, and then deletes the partial tiles of
    /// size `old` that are full at size `new`. A crash leaves either the old checkpoint or the new one, with
    /// everything that it covers and possibly a superfluous partial tile.
    pub fn publish(&mut self, note: &Note, old: TreeSize, new: TreeSize) -> Result<(), DiskError> {
        self.sync_names()?;
        let (staging, path) = (self.log.join(STAGING).join(CHECKPOINT), self.log.join(CHECKPOINT));
        if self.vfs.file_len(&staging)?.is_some() {
            self.vfs.remove_file(&staging)?;
        }
        replace_file(&*self.vfs, &staging, &path, note.to_string().as_bytes())?;
        self.remove_partials(old, new)
    }

    /// Deletes the partial tiles of size `old` that are full at the published size `new`.
    pub fn remove_partials(&self, old: TreeSize, new: TreeSize) -> Result<(), DiskError> {
        let levels = (0..64).map(TileKind::Hashes).chain([TileKind::Entries]);
        let partial = levels.filter_map(|kind| TileCoord::partial(kind, old));
        for coord in partial.filter(|coord| coord.full().is_within(new)) {
            self.remove_partial(&coord.path())?;
            if coord.kind() == TileKind::Entries {
                self.remove_partial(&redacted_path(coord))?;
            }
        }
        thin_out(&*self.vfs, &self.log, new)
    }

    fn sync_names(&mut self) -> Result<(), DiskError> {
        self.vfs.sync_dirs(&self.unsynced.iter().map(PathBuf::as_path).collect::<Vec<_>>())?;
        self.unsynced.clear();
        Ok(())
    }

    fn remove_partial(&self, name: &str) -> Result<(), DiskError> {
        let path = self.log.join(name);
        let Some(dir) = path.parent() else { return Ok(()) };
        let names = match self.vfs.list(dir) {
            Err(error) if error.is_not_found() => return Ok(()),
            names => names?,
        };
        for name in names {
            self.vfs.remove_file(&dir.join(name))?;
        }
        self.vfs.remove_dir(dir)
    }

    /// Stores evidence that the log has forked durably, and returns its path. Evidence that is already stored
    /// is not written again. Returns `None` if the maximum number of files for this log is reached.
    pub fn keep_fork(&self, evidence: &[u8]) -> Result<Option<PathBuf>, DiskError> {
        evidence_files::keep_fork(&*self.vfs, &self.log, evidence)
    }
}

fn put_council(vfs: &dyn Vfs, log: &Path, history: &[u8]) -> Result<(), DiskError> {
    put_page(vfs, log, COUNCIL, history)
}

fn put_page(vfs: &dyn Vfs, log: &Path, name: &str, content: &[u8]) -> Result<(), DiskError> {
    let path = log.join(name);
    for dir in path.ancestors().skip(1).take_while(|dir| *dir != log) {
        vfs.create_dir_all(dir)?;
        sync_parent(vfs, dir)?;
    }
    replace(vfs, &path, content)
}

fn read(vfs: &dyn Vfs, path: &Path, max: usize) -> Result<Option<Vec<u8>>, DiskError> {
    match vfs.read(path, max as u64) {
        Err(error) if error.is_not_found() => Ok(None),
        bytes => bytes.map(Some),
    }
}
