//! Errors of the log on disk.

use std::{error::Error, fmt, path::PathBuf};

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, ProofError, ProveError, ResumeError, TileCoord, TiledNodesError, TreeSize};

use super::MAX_UNFLUSHED_BYTES;
use crate::DiskError;

/// Advice for errors about the index.
const REBUILD: &str = "put the very same file back, or rebuild it: move index.redb away if it exists, and run \
    `jurat log fsck DIR --repair`; docs/recovery.md";

/// An error opening, reading or writing the log on disk.
///
/// The log is unchanged after an error, with one exception: after a failed flush, it is unknown how much was
/// written. The log can then still be read, but no longer flushed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LogError {
    /// The caller appended a batch out of order. Every sequence has a batch, which may be empty.
    #[error("batch {got} can't follow batch {last}: append every batch, in order")]
    Sequence {
        /// Last appended batch.
        last: u64,
        /// Batch that was to be appended.
        got: u64,
    },
    /// The caller passed something that exceeds its limit.
    #[error("{what} has {len} bytes, at most {max} are allowed")]
    TooLong {
        /// Description of the value.
        what: &'static str,
        /// Length of the value, in bytes.
        len: usize,
        /// The limit, in bytes.
        max: usize,
    },
    /// Too many bytes are waiting for a flush. The disk is too slow, or flushes are missing.
    #[error("more than {MAX_UNFLUSHED_BYTES} bytes of the log wait to be flushed: flush first")]
    NotFlushed,
    /// The caller asked for a leaf that the log does not have yet.
    #[error("asked for leaf {index}, the log has {size} leaves")]
    NoSuchLeaf {
        /// Index of the requested leaf.
        index: LeafIndex,
        /// The size of the log.
        size: TreeSize,
    },
    /// The caller asked for a size that the log has not reached yet.
    #[error("asked for the tree of {asked} leaves, the log has {size}")]
    NoSuchSize {
        /// The requested size.
        asked: TreeSize,
        /// The size of the log.
        size: TreeSize,
    },
    /// The caller asked for a tile that the log does not have, or not at this width yet.
    #[error("the log of {size} leaves has no {asked}")]
    NoSuchTile {
        /// The requested tile.
        asked: TileCoord,
        /// The size of the log.
        size: TreeSize,
    },
    /// The caller asked for the subject map at a size within a batch. A map exists only after each batch.
    #[error("asked for the subject map of {asked} leaves, which is within a batch: there is one after each")]
    NoSubjectMap {
        /// The requested size.
        asked: TreeSize,
    },
    /// The caller asked for a proof that can't exist.
    #[error("no such proof: {0}")]
    NoSuchProof(ProofError),

    /// The log is already open in this process.
    #[error("the log is open already: close it first, a data directory has one log")]
    InUse,
    /// A required file is missing.
    #[error("{path:?} is missing: {REPAIR_ADVICE}")]
    Missing {
        /// The file.
        path: PathBuf,
    },
    /// A file is damaged.
    #[error("{path:?} is damaged, {damage}: {}", damage.advice())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// Kind of the damage.
        damage: Damage,
    },
    /// The tiles at the right edge contradict the index.
    #[error(
        "the tiles under {path:?} make the root {computed}, {stated} is recorded for {size} leaves: {REPAIR_ADVICE}"
    )]
    WrongRoot {
        /// The log's directory.
        path: PathBuf,
        /// The size of the log.
        size: TreeSize,
        /// Root recorded in the index.
        stated: Digest,
        /// Root computed from the tiles.
        computed: Digest,
    },
    /// The index is missing.
    #[error("the index {path:?} is missing: {REBUILD}")]
    NoIndex {
        /// Path of the index.
        path: PathBuf,
    },
    /// The index can't be read or written.
    #[error("the index {path:?} can't be used: {source}; if the disk is well, {REBUILD}")]
    Index {
        /// Path of the index.
        path: PathBuf,
        /// Reason given by the database.
        source: Box<dyn Error + Send + Sync>,
    },
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// An earlier flush failed.
    #[error("an earlier flush of the log failed: stop the node, and start it again once the disk is well")]
    Stopped,

    /// A proof from verified tiles does not lead to the root, which is a bug in this program.
    #[error("a proof for the tree of {size} leaves came out wrong, and was not handed out: {reason}")]
    WrongProof {
        /// The size of the tree.
        size: TreeSize,
        /// The reason.
        reason: String,
    },
}

/// Advice for errors about files that are the same at every copy of the log.
pub const REPAIR_ADVICE: &str = "take the file from another member, a mirror or a backup: stop the node, and run \
    `jurat log fsck DIR --repair --from URL`; `jurat log fsck` alone looks for further damage";

/// Kinds of damage to a file of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Damage {
    /// The file has the wrong length.
    Length {
        /// Required length in bytes.
        needed: u64,
        /// Actual length in bytes.
        found: u64,
    },
    /// The hashes of a tile don't lead to its hash in the tile above.
    NotInTile(TileCoord),
    /// An entry's hash differs from that in the tile of leaf hashes.
    Entry(LeafIndex),
    /// A part of the search tables, which include the subject map, is missing or was altered.
    SubjectMap,
    /// A bundle does not consist of the required number of entries.
    Bundle(String),
}

impl Damage {
    const fn advice(&self) -> &'static str {
        if matches!(self, Self::SubjectMap) {
            "start the node again, which rebuilds them from the log"
        } else {
            REPAIR_ADVICE
        }
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length { needed, found } => write!(f, "it has {found} bytes instead of {needed}"),
            Self::NotInTile(parent) => write!(f, "it doesn't make the hash that {parent} has for it"),
            Self::Entry(index) => write!(f, "entry {index} doesn't have the hash in its tile"),
            Self::SubjectMap => f.write_str("a part of the search tables is missing or isn't the one stored"),
            Self::Bundle(reason) => f.write_str(reason),
        }
    }
}

/// Converts errors of the tree algorithms, whose reads are made by this crate.
pub(super) fn from_nodes(size: TreeSize, error: TiledNodesError<LogError>) -> LogError {
    match error {
        TiledNodesError::Read(_, error) => error,
        error => LogError::WrongProof { size, reason: error.to_string() },
    }
}

pub(super) fn from_prover(size: TreeSize, error: ProveError<TiledNodesError<LogError>>) -> LogError {
    match error {
        ProveError::Impossible(error) => LogError::NoSuchProof(error),
        ProveError::Nodes(error) => from_nodes(size, error),
    }
}

pub(super) fn from_resume(path: PathBuf, size: TreeSize, error: ResumeError<LogError>) -> LogError {
    match error {
        ResumeError::Read(_, error) => error,
        ResumeError::WrongRoot { size, stated, computed } => {
            LogError::WrongRoot { path, size, stated, computed }
        }
        error => LogError::WrongProof { size, reason: error.to_string() },
    }
}
