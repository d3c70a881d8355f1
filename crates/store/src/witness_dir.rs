//! Storage of a witness's records of other logs, with a directory for each log.
//!
//! ```text
//! <hex SHA-256 of the origin>/keys         the log's Ed25519 keys that are named after it, one per line
//! <hex SHA-256 of the origin>/other-keys   the origin, then the log's other keys, one per line
//! <hex SHA-256 of the origin>/council.json the history of the log's council, if the keys were taken from it
//! <hex SHA-256 of the origin>/served       of the node's own log: last checkpoint that others cosigned
//! <hex SHA-256 of the origin>/checkpoint   last checkpoint cosigned by the witness
//! <hex SHA-256 of the origin>/forks/<hex SHA-256 of the evidence>.evidence
//! <hex SHA-256 of the origin>/false-subjects/<hex SHA-256 of the checkpoint>.evidence
//! ```
//!
//! The operator of the witness writes the keys. They are read for each request, so a log can be added while
//! the witness is running. The checkpoint is replaced atomically, so a crash leaves either the old one or the
//! new one.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use jurat_crypto::{Digest, Vkey, VkeyError};
use jurat_log::{CheckpointError, LogKey, MAX_NOTE_BYTES, Origin};

use crate::{
    DiskError, Kept, MAX_CHECKPOINT_BYTES, Vfs,
    evidence_files::{false_subjects, forks, keep_false_subjects, keep_fork, replace},
    vfs::sync_parent,
};

/// Maximum number of keys for one log.
pub const MAX_LOG_KEYS: usize = 100;

/// Maximum length of a log's vkey string, in bytes: a name of 255 bytes and the rest.
const MAX_KEY_LINE: usize = 400;

/// Maximum length of a vkey string of any type, in bytes. ML-DSA-44 keys are the longest.
const MAX_OTHER_KEY_LINE: usize = 2100;

const KEYS: &str = "keys";
const OTHER_KEYS: &str = "other-keys";
const HISTORY: &str = "council.json";
const SERVED: &str = "served";
const CHECKPOINT: &str = "checkpoint";

/// An error using a witness's directory.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WitnessDirError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A log's key is malformed.
    #[error("{path:?}: {error}; put back the file, or name the log's keys again")]
    Key {
        /// The file.
        path: PathBuf,
        /// The error in the key.
        error: VkeyError,
    },
    /// The keys of one log have different names.
    #[error("{path:?} has keys of {first} and {other}; a log's keys have its origin as their name")]
    Origins {
        /// The file.
        path: PathBuf,
        /// Name of the first key.
        first: String,
        /// Name of another key.
        other: String,
    },
    /// A key's name is not a valid origin.
    #[error("a log can't be called {name}: {error}")]
    NotAnOrigin {
        /// The name.
        name: String,
        /// The error in the name.
        error: CheckpointError,
    },
    /// A log has too many keys.
    #[error("{0} has {MAX_LOG_KEYS} keys already, which is the maximum for a log")]
    TooManyKeys(Origin),
}

/// The directory of a witness. Only one process may write checkpoints to it, but any may add keys.
#[derive(Debug)]
pub struct WitnessDir {
    vfs: Arc<dyn Vfs>,
    root: PathBuf,
    /// Locked while a checkpoint is read and replaced.
    replacing: Mutex<()>,
}

/// A log with its native keys, at least one.
struct FollowedLog {
    origin: Origin,
    keys: Vec<Vkey>,
}

/// The record of one log. Nobody else can replace it while this value exists.
#[derive(Debug)]
pub struct LogRecord<'d> {
    dir: &'d WitnessDir,
    path: PathBuf,
    _replacing: MutexGuard<'d, ()>,
}

impl WitnessDir {
    /// Returns the witness's records in a directory, which need not exist before the first log is added.
    #[must_use]
    pub fn new(vfs: Arc<dyn Vfs>, root: impl Into<PathBuf>) -> Self {
        Self { vfs, root: root.into(), replacing: Mutex::default() }
    }

    /// Adds a key of any type and name to a log.
    pub fn trust(&self, origin: &Origin, key: &LogKey) -> Result<(), WitnessDirError> {
        match key.as_member_of(origin) {
            Some(key) => self.trust_native(origin, key),
            None => self.trust_foreign(origin, key),
        }
    }

    fn trust_native(&self, origin: &Origin, key: &Vkey) -> Result<(), WitnessDirError> {
        let mut keys = self.native_keys(origin)?;
        if !keys.contains(key) {
            if keys.len() == MAX_LOG_KEYS {
                return Err(WitnessDirError::TooManyKeys(origin.clone()));
            }
            keys.push(key.clone());
            let text: String = keys.iter().map(|key| format!("{key}\n")).collect();
            self.replace(&self.dir_of(origin).join(KEYS), text.as_bytes())?;
        }
        Ok(())
    }

    /// Removes a log's keys; returns false if it had none. The last cosigned checkpoint is kept, and
    /// cosigning continues from there if the log is added again.
    pub fn forget(&self, origin: &Origin) -> Result<bool, WitnessDirError> {
        let mut was_known = false;
        for path in [KEYS, OTHER_KEYS, HISTORY].map(|name| self.dir_of(origin).join(name)) {
            was_known |= self.remove(&path)?;
        }
        Ok(was_known)
    }

    /// Returns those [keys](Self::keys) of a log that may be its council's: Ed25519, and named after the log.
    pub fn native_keys(&self, origin: &Origin) -> Result<Vec<Vkey>, WitnessDirError> {
        Ok(self.read_keys(&self.dir_of(origin))?.map_or_else(Vec::new, |log| log.keys))
    }

    /// Locks the record of a log for reading and replacing it.
    pub fn record(&self, origin: &Origin) -> LogRecord<'_> {
        let path = self.dir_of(origin).join(CHECKPOINT);
        let replacing = self.replacing.lock().unwrap_or_else(PoisonError::into_inner);
        LogRecord { dir: self, path, _replacing: replacing }
    }

    /// Stores evidence that a log has forked durably, and returns its path. Evidence that is already stored
    /// is not written again. Returns `None` if the maximum number of files for this log is reached.
    pub fn keep_fork(&self, origin: &Origin, evidence: &[u8]) -> Result<Option<PathBuf>, DiskError> {
        keep_fork(&*self.vfs, &self.dir_of(origin), evidence)
    }

    /// Returns the files with evidence that a log has forked.
    pub fn forks(&self, origin: &Origin) -> Result<Vec<PathBuf>, DiskError> {
        forks(&*self.vfs, &self.dir_of(origin))
    }

    /// Stores a signed checkpoint whose subject map does not follow from the log's entries, in the same way
    /// as [`keep_fork`](Self::keep_fork) stores forks. Anyone with the entries can compute the correct map.
    pub fn keep_false_subjects(&self, origin: &Origin, checkpoint: &[u8]) -> Result<Kept, DiskError> {
        keep_false_subjects(&*self.vfs, &self.dir_of(origin), checkpoint)
    }

    /// Returns the stored checkpoints of a log with false subject maps.
    pub fn false_subjects(&self, origin: &Origin) -> Result<Vec<PathBuf>, DiskError> {
        false_subjects(&*self.vfs, &self.dir_of(origin))
    }

    /// Returns the record of the log whose origin has this SHA-256 digest, as requested by monitors.
    pub fn record_by_digest(&self, origin: &Digest) -> Result<Option<Vec<u8>>, DiskError> {
        self.read(&self.root.join(origin.to_string()).join(CHECKPOINT))
    }

    fn log_dirs(&self) -> Result<Vec<PathBuf>, DiskError> {
        match self.vfs.list(&self.root) {
            Err(error) if error.is_not_found() => Ok(Vec::new()),
            names => Ok(names?.iter().map(|name| self.root.join(name)).collect()),
        }
    }

    fn dir_of(&self, origin: &Origin) -> PathBuf {
        self.root.join(Digest::of(origin.as_str().as_bytes()).to_string())
    }

    fn read_keys(&self, dir: &Path) -> Result<Option<FollowedLog>, WitnessDirError> {
        let path = dir.join(KEYS);
        let text = match self.vfs.read(&path, (MAX_LOG_KEYS * MAX_KEY_LINE) as u64) {
            Err(error) if error.is_not_found() => return Ok(None),
            text => String::from_utf8_lossy(&text?).into_owned(),
        };
        let keys: Result<Vec<Vkey>, VkeyError> = text.lines().map(str::parse).collect();
        let keys = keys.map_err(|error| WitnessDirError::Key { path: path.clone(), error })?;
        let Some(name) = keys.first().map(|key| key.name().as_str().to_owned()) else { return Ok(None) };
        if let Some(other) = keys.iter().find(|key| key.name().as_str() != name) {
            let other = other.name().as_str().into();
            return Err(WitnessDirError::Origins { path, first: name, other });
        }
        let origin = Origin::new(&*name).map_err(|error| WitnessDirError::NotAnOrigin { name, error })?;
        Ok(Some(FollowedLog { origin, keys }))
    }

    fn read(&self, path: &Path) -> Result<Option<Vec<u8>>, DiskError> {
        match self.vfs.read(path, MAX_CHECKPOINT_BYTES as u64) {
            Err(error) if error.is_not_found() => Ok(None),
            bytes => bytes.map(Some),
        }
    }

    /// Removes a file durably. Returns false if it didn't exist.
    fn remove(&self, path: &Path) -> Result<bool, DiskError> {
        let exists = self.vfs.file_len(path)?.is_some();
        if exists {
            self.vfs.remove_file(path)?;
            sync_parent(&*self.vfs, path)?;
        }
        Ok(exists)
    }

    fn replace(&self, path: &Path, content: &[u8]) -> Result<(), DiskError> {
        if let Some(dir) = path.parent()
            && self.vfs.file_len(path)?.is_none()
        {
            self.vfs.create_dir_all(dir)?;
            sync_parent(&*self.vfs, dir)?;
            sync_parent(&*self.vfs, &self.root)?;
        }
        replace(&*self.vfs, path, content)
    }

    fn trust_foreign(&self, origin: &Origin, key: &LogKey) -> Result<(), WitnessDirError> {
        let dir = self.dir_of(origin);
        let keys = self.read_other_keys(&dir)?.map_or_else(Vec::new, |(_, keys)| keys);
        if keys.contains(key) {
            return Ok(());
        }
        if keys.len() >= MAX_LOG_KEYS {
            return Err(WitnessDirError::TooManyKeys(origin.clone()));
        }
        let lines: String = keys.iter().chain([key]).map(|key| format!("{key}\n")).collect();
        Ok(self.replace(&dir.join(OTHER_KEYS), format!("{origin}\n{lines}").as_bytes())?)
    }

    /// Replaces all keys of a log by those of the present members in its council's history, and keeps that history. The keys
    /// are named after the log. They are written last and at once, so a crash never leaves them beside retired ones, nor only
    /// some of them, of which fewer would have to sign.
    pub fn trust_only(
        &self,
        origin: &Origin,
        members: &[Vkey],
        history: &[u8],
    ) -> Result<(), WitnessDirError> {
        if members.len() > MAX_LOG_KEYS {
            return Err(WitnessDirError::TooManyKeys(origin.clone()));
        }
        self.replace(&self.history_path(origin), history)?;
        self.remove(&self.dir_of(origin).join(OTHER_KEYS))?;
        let text: String = members.iter().map(|key| format!("{key}\n")).collect();
        Ok(self.replace(&self.dir_of(origin).join(KEYS), text.as_bytes())?)
    }

    /// Returns the place at which [`trust_only`](Self::trust_only) keeps a history.
    #[must_use]
    pub fn history_path(&self, origin: &Origin) -> PathBuf {
        self.dir_of(origin).join(HISTORY)
    }

    /// Returns a log's keys of all types and names; none if the log is unknown.
    pub fn keys(&self, origin: &Origin) -> Result<Vec<LogKey>, WitnessDirError> {
        let others = self.read_other_keys(&self.dir_of(origin))?.into_iter().flat_map(|(_, keys)| keys);
        Ok(self.native_keys(origin)?.into_iter().map(LogKey::from).chain(others).collect())
    }

    /// Returns the origins of all logs that have a key.
    pub fn origins(&self) -> Result<Vec<Origin>, WitnessDirError> {
        let origin_of = |dir: &PathBuf| match self.read_keys(dir)? {
            Some(log) => Ok(Some(log.origin)),
            None => Ok(self.read_other_keys(dir)?.map(|(origin, _)| origin)),
        };
        self.log_dirs()?.iter().filter_map(|dir| origin_of(dir).transpose()).collect()
    }

    /// Stores the last checkpoint of the node's own log that outside witnesses cosigned.
    pub fn keep_served(&self, origin: &Origin, note: &[u8]) -> Result<(), DiskError> {
        self.replace(&self.dir_of(origin).join(SERVED), note)
    }

    /// Returns the checkpoint that [`keep_served`](Self::keep_served) stored.
    pub fn served(&self, origin: &Origin) -> Result<Vec<u8>, DiskError> {
        self.vfs.read(&self.dir_of(origin).join(SERVED), MAX_NOTE_BYTES as u64)
    }

    fn read_other_keys(&self, dir: &Path) -> Result<Option<(Origin, Vec<LogKey>)>, WitnessDirError> {
        let path = dir.join(OTHER_KEYS);
        let text = match self.vfs.read(&path, (MAX_LOG_KEYS * MAX_OTHER_KEY_LINE) as u64) {
            Err(error) if error.is_not_found() => return Ok(None),
            text => String::from_utf8_lossy(&text?).into_owned(),
        };

        let Some((name, keys)) = text.split_once('\n') else { return Ok(None) };
        let origin =
            Origin::new(name).map_err(|error| WitnessDirError::NotAnOrigin { name: name.into(), error })?;
        let keys: Result<_, _> = keys.lines().map(str::parse).collect();
        Ok(Some((origin, keys.map_err(|error| WitnessDirError::Key { path, error })?)))
    }
}

impl LogRecord<'_> {
    /// Returns the stored record, if there is one.
    pub fn read(&self) -> Result<Option<Vec<u8>>, DiskError> {
        self.dir.read(&self.path)
    }

    /// Replaces the record. The new one is durable when this returns; after an error, either the old or the
    /// new one exists.
    pub fn replace(&self, record: &[u8]) -> Result<(), DiskError> {
        self.dir.replace(&self.path, record)
    }
}
