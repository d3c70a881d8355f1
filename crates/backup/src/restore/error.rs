//! The reasons why a restore stops.

use std::{io, path::PathBuf};

use jurat_api::counts;
use jurat_config::DataError;
use jurat_log::{ReadError, TreeSize};
use jurat_member::Absence;

use crate::NodeFileError;

/// The reason why a source can't supply a file.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ReadFailure {
    /// The file is missing, or can't be read. Another attempt may succeed.
    #[error("{0}")]
    Unreadable(String),
    /// The file does not belong to the log.
    #[error("{0}")]
    Invalid(String),
}

impl From<ReadError<Self>> for ReadFailure {
    fn from(error: ReadError<Self>) -> Self {
        match error {
            ReadError::Fetch { .. } => Self::Unreadable(error.to_string()),
            ReadError::Missing(_) => Self::Unreadable(format!("{error}; it is pruned or incomplete")),
            _ => Self::Invalid(error.to_string()),
        }
    }
}

/// The reason why a restore stops. Only with `Data`, `File` and `LastStop` may it have changed something.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// A source that the restore depends on can't be used.
    #[error(transparent)]
    Source(#[from] ReadFailure),
    /// The node's own data can't be examined.
    #[error(transparent)]
    Data(#[from] DataError),
    /// A file beside the data can't be read or written.
    #[error(transparent)]
    File(#[from] NodeFileError),
    /// The record of the node's last stop, which keeps it from starting, can't be removed.
    #[error("can't remove the file last-stop: {0}")]
    LastStop(io::Error),
    /// The plan's temporary file can't be written.
    #[error("can't write {}: {error}", folder.display())]
    Spool {
        /// The file's folder.
        folder: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// The published copy has no log, and the operator has not asked for a new copy.
    #[error(
        "the published copy in {name} is missing, and nothing was changed: mount its disk, or correct publish.to. Going \
         on without its entries forks the log. If it is gone for good, start a new copy"
    )]
    CopyMissing {
        /// The copy's directory or URL.
        name: String,
        /// The file that asks for a new copy.
        new_copy: PathBuf,
    },
    /// The published copy can't be used, for this reason, and no other source takes its place.
    #[error(
        "{0}; nothing was changed. Try again, name another copy with --reach, or start a new copy: docs/recovery.md, \
         \"A solo log\""
    )]
    CopyUnusable(String),
    /// The node's data contradicts its copy, and nothing shows that the copy's branch has as many receipts.
    #[error(
        "the log has forked, and nothing was changed: this node's branch {}, and that of its published copy {}. Either \
         may have later ones, so ask your writers for their latest receipt, and name it with --reach. If that is of the \
         node's branch, or there is none, start a new copy: move this one aside, create the file new-copy in the node's \
         directory, and start the node. To give up the node's branch instead, restore a backup from before the fork: \
         docs/recovery.md, \"A solo log\"",
        describe_receipts(*at_node),
        describe_receipts(*in_copy)
    )]
    Forked {
        /// The size up to which the node's branch is known to have receipts of its own.
        at_node: Option<TreeSize>,
        /// The size up to which the copy's branch is known to have receipts of its own.
        in_copy: Option<TreeSize>,
    },
    /// One source has a checkpoint that the log of another rules out.
    #[error(
        "the log has forked, and nothing was changed: the backup, the published copy and the sources in --reach \
         contradict each other. Leave out those of the branch that you give up. If the copy is one, start a new copy, \
         and repeat this: docs/recovery.md, \"A new copy\""
    )]
    SourcesForked,
    /// The log was growing into a council, and the copy doesn't have that change, for this reason.
    #[error(
        "{0}; the partners may need it to become members: mount its disk, or correct publish.to. If they are members \
         already, name the URL of one with --council, or a later receipt with --reach"
    )]
    GrowthMissing(String),
    /// The log was growing into a council, and the sources end before that change.
    #[error(
        "the copy lacks entries of the solo period: name the URL of a partner that is a member with --council, or a \
         copy or receipts of those entries with --reach"
    )]
    GrowthIncomplete,
    /// No source has the entries of a certified checkpoint.
    #[error("the log has {}, and {}", counts::entries(size), Absence::Unrecoverable(*missed))]
    Unrecoverable {
        /// The number of entries that the sources have.
        size: u64,
        /// The size of the checkpoint.
        missed: u64,
    },
}

fn describe_receipts(size: Option<TreeSize>) -> String {
    match size {
        Some(size) => format!("has receipts up to {}", counts::entries(size)),
        None => "shows no receipt of its own".into(),
    }
}
