//! The places from which a restore reads a log's files. None is trusted.

use std::{path::Path, rc::Rc, time::Duration};

use jurat_api::RedactedEntry;
use jurat_client::{
    download::{Getter, Source},
    outgoing::{Outgoing, OutgoingConfig},
};
use jurat_council::CouncilHistory;
use jurat_log::{
    Checkpoint, Fetch, MAX_ENTRY_BYTES, MAX_NOTE_BYTES, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize,
    redaction::redacted_path,
};
use tokio::runtime::{Builder, Runtime};

use super::ReadFailure;
use crate::{
    batches::published_batches,
    publisher::{BucketReader, LIST, read_redactions},
    recovery::certified_checkpoint,
};

/// Maximum size of a bundle, in bytes.
pub(super) const MAX_BUNDLE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);
/// Maximum number of bundles that are requested at once. Each may have the largest size.
pub(super) const BUNDLES_AT_ONCE: usize = 16;
/// Maximum size of a copy's list of redactions, in bytes.
const MAX_LIST_BYTES: usize = 16 << 20;
/// Time limit for reading a file from a disk, which may hang.
const DISK_TIMEOUT: Duration = Duration::from_secs(30);

/// The files of one copy of a log.
pub trait LogFiles {
    /// Returns the file at a path such as `checkpoint`, or `None` if it doesn't exist. More than `limit` bytes are an error.
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure>;

    /// Like [`get`](Self::get), for several files. A remote copy is asked for all of them at once.
    fn get_all(&self, paths: &[String], limit: usize) -> Result<Vec<Option<Vec<u8>>>, ReadFailure> {
        paths.iter().map(|path| self.get(path, limit)).collect()
    }
}

/// Returns the checkpoint that a copy shows, unverified.
pub(super) fn latest(files: &dyn LogFiles) -> Result<Note, ReadFailure> {
    let invalid = |error: &dyn std::error::Error| ReadFailure::Invalid(format!("the checkpoint: {error}"));
    let bytes = files.get("checkpoint", MAX_NOTE_BYTES)?;
    let bytes = bytes.ok_or_else(|| ReadFailure::Unreadable("there is no checkpoint".into()))?;
    let note = Note::parse(&bytes).map_err(|error| invalid(&error))?;
    if Checkpoint::parse(note.text()).map_err(|error| invalid(&error))?.size() == TreeSize::EMPTY {
        return Err(ReadFailure::Unreadable("the log is empty: nothing in it is certified yet".into()));
    }
    Ok(note)
}

/// Returns the checkpoint of the batch with a sequence in a copy's decisions, if the council has certified it.
pub(super) fn decided_checkpoint(
    files: &dyn LogFiles,
    sequence: u64,
    history: &CouncilHistory,
) -> Option<Checkpoint> {
    let batch = published_batches(sequence, |path, limit| files.get(path, limit).ok()?).next()?;
    certified_checkpoint(&Note::parse(batch.checkpoint?.as_bytes()).ok()?, history)
}

/// Returns the rows in a copy's list of redactions.
pub(super) fn redactions(files: &dyn LogFiles) -> Result<Vec<RedactedEntry>, ReadFailure> {
    let Some(json) = files.get(LIST, MAX_LIST_BYTES)? else { return Ok(Vec::new()) };
    read_redactions(&json).map_err(|error| ReadFailure::Invalid(format!("{LIST} is damaged: {error}")))
}

/// Returns true for the path of a tile of hashes.
pub(super) fn is_hash_tile(path: &str) -> bool {
    path.parse::<TileCoord>().is_ok_and(|tile| tile.kind() != TileKind::Entries)
}

/// The tiles in some files. A bundle with a withheld or erased entry is read from its version with stand-ins.
pub(super) struct Tiles(pub(super) Rc<dyn LogFiles>);

impl LogFiles for Tiles {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        let found = self.0.get(path, limit)?;
        match path.parse::<TileCoord>() {
            // A mirror's server may refuse this path in any way.
            Ok(coord) if found.is_none() && coord.kind() == TileKind::Entries => {
                Ok(self.0.get(&redacted_path(coord), limit).unwrap_or_default())
            }
            _ => Ok(found),
        }
    }
}

impl Fetch for Tiles {
    type Error = ReadFailure;

    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        self.get(path, limit)
    }
}

/// A directory of tiles. One that doesn't exist has no files.
pub(super) struct Folder {
    place: Source,
    getter: Getter,
    runtime: Runtime,
}

impl Folder {
    pub(super) fn at(path: &Path) -> Result<Self, ReadFailure> {
        let failed = |error: &dyn std::error::Error| ReadFailure::Unreadable(error.to_string());
        let outgoing =
            Outgoing::new(&OutgoingConfig::default(), DISK_TIMEOUT).map_err(|error| failed(&error))?;
        Ok(Self {
            place: Source::Directory(path.into()),
            getter: Getter::new(outgoing, DISK_TIMEOUT),
            runtime: Builder::new_current_thread().enable_time().build().map_err(|error| failed(&error))?,
        })
    }
}

impl LogFiles for Folder {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        self.runtime.block_on(self.getter.get_exact(&self.place, path, limit)).map_err(|error| {
            ReadFailure::Unreadable(format!("can't read the log at {}: {}", self.place, error.failure.error))
        })
    }
}

impl LogFiles for BucketReader {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        self.file(path, limit).map_err(ReadFailure::Unreadable)
    }

    fn get_all(&self, paths: &[String], limit: usize) -> Result<Vec<Option<Vec<u8>>>, ReadFailure> {
        self.files(paths, limit).map_err(ReadFailure::Unreadable)
    }
}

/// Several copies, read as one. Each file comes from the first copy that has it.
#[derive(Clone, Default)]
pub(super) struct Pool(pub(super) Vec<Rc<dyn LogFiles>>);

impl Pool {
    /// Returns the pool once with each copy in front, since the first file that is found may be damaged.
    pub(super) fn rotations(&self) -> impl Iterator<Item = Self> {
        (0..self.0.len()).map(|first| {
            let mut pool = self.clone();
            pool.0.rotate_left(first);
            pool
        })
    }
}

impl LogFiles for Pool {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        Ok(self.0.iter().find_map(|files| files.get(path, limit).ok()?))
    }
}
