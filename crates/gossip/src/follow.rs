//! Inputs and outputs of a [`Follower`](crate::Follower): resources to get, files to keep, evidence.

use alloc::{boxed::Box, string::String, vec::Vec};

use jurat_log::{ForkEvidence, Note, TileCoord, TreeSize};

use crate::SourceFailure;

/// Maximum number of sources that one log is followed from; further ones are not asked.
pub const MAX_FOLLOWED_SOURCES: usize = 32;

/// Maximum number of tiles and bundles of a log fetched at the same time. A bundle has up to 16 MiB, so this
/// bounds the memory.
pub const MAX_RESOURCES_AT_ONCE: usize = 8;

/// The origin of a resource.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Supplier {
    /// The local store: the resource was stored in this round, in an interrupted one, or long ago.
    Stored,
    /// A source, counted from 0 in the order in which they were given.
    Source(usize),
}

/// Identifies the request that an answer belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RequestId(pub(crate) u64);

/// An action for the caller. Apply all of them in order: everything stored must be durable before the
/// checkpoint that covers it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FollowOutput {
    /// Get a resource, with a deadline, and pass it to [`answered`](crate::Follower::answered). Every request
    /// must be answered once, whatever happens.
    Get {
        /// The id to answer with.
        request: RequestId,
        /// The supplier to ask.
        from: Supplier,
        /// The path below the log's prefix, such as `tile/0/000`.
        path: String,
        /// Maximum size in bytes; a larger answer is a failure.
        limit: usize,
    },
    /// Store a verified tile or bundle at its coordinates, whole or not at all.
    Store {
        /// The coordinates.
        coord: TileCoord,
        /// The content.
        bytes: Vec<u8>,
    },
    /// Make everything stored so far durable, and then replace the last checkpoint with this one.
    Publish {
        /// The checkpoint with its signatures.
        note: Note,
        /// The previously published size.
        old: TreeSize,
        /// The new size. It equals the old one if only the cosignatures are newer.
        new: TreeSize,
    },
    /// The log has forked: keep the evidence and tell everybody. Nothing from this source is accepted.
    Fork {
        /// The source that showed the other history. If two sources contradict each other, there is one such
        /// output for each.
        source: usize,
        /// The proof, for anyone to check offline.
        evidence: Box<ForkEvidence>,
    },
    /// A source failed and is left out until it is due again.
    SourceFailed {
        /// The index of the source.
        source: usize,
        /// The kind of failure.
        failure: SourceFailure,
        /// A description of the failure.
        error: String,
    },
    /// Stored data is damaged, so a source could not be compared with it.
    Damaged {
        /// A description of the damage.
        error: String,
    },
}

/// A failure to get a resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GetFailure {
    /// A description for the operator.
    pub error: String,
    /// The seconds that the response's `Retry-After` asks for; 0 without one.
    pub retry_after: u64,
}

/// Counters since the creation of a follower.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct FollowCounts {
    /// Completed rounds.
    pub rounds: u64,
    /// Entries that were verified and published.
    pub entries: u64,
    /// Bytes received from sources.
    pub bytes: u64,
    /// Failures of sources by reason, in the order of [`SourceFailure::ALL`].
    pub failures: [u64; SourceFailure::ALL.len()],
    /// Sources that could not be compared with the stored data because it is damaged.
    pub damaged: u64,
}
