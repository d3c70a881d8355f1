//! The two ways in which a node writes its copy.

use jurat_engine::Replication;

use super::{Destination, PublishProgress, commit::Committer, source::Source};

/// The writer of the present rounds. A log that grows, and a node that hands its log over, change from one to the other.
pub(super) enum Mode {
    /// Receipts wait for the copy, and this node is its only rightful writer.
    Synchronous(Box<Committer>),
    /// The copy follows on a timer, and other nodes may share it.
    Asynchronous,
}

/// The nodes that may write to a copy. They determine which checkpoints a node accepts there.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Writers {
    /// Any node of a council, or a follower. Another one may be ahead of this node.
    Many,
    /// A solo node that publishes on a timer. It replaces the copy's dates, if it lacks no entry.
    Solo,
    /// A node whose receipts wait for the copy, so that the copy's dates must be its own too.
    Synchronous,
}

impl Mode {
    /// Changes to the mode that the engine needs now.
    pub(super) fn follow(&mut self, replication: &Replication) {
        match (&*self, replication.is_synchronous()) {
            (Self::Asynchronous, true) => *self = Self::Synchronous(Box::default()),
            (Self::Synchronous(_), false) => *self = Self::Asynchronous,
            _ => {}
        }
    }

    /// Returns the nodes that may write to the copy.
    pub(super) fn writers(&self, source: &Source) -> Writers {
        match self {
            Self::Synchronous(_) => Writers::Synchronous,
            Self::Asynchronous if source.is_solo() => Writers::Solo,
            Self::Asynchronous => Writers::Many,
        }
    }

    /// Returns true if the upkeep has asked for a round.
    pub(super) fn has_request(&self, progress: &PublishProgress) -> bool {
        matches!(self, Self::Synchronous(_)) && progress.has_request()
    }

    /// Returns true if a synchronous copy's disk is gone. Unlike a request to a bucket, this check costs nothing.
    pub(super) fn has_vanished(&self, place: &Destination) -> bool {
        matches!((self, place), (Self::Synchronous(_), Destination::Directory(directory)) if directory.is_missing())
    }
}
