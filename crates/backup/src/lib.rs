//! The published copy of a Jurat log, and the restore of a node from its copy and backups.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod batches;
pub mod checksums;
mod comparison;
mod examination;
mod former_data;
mod node_files;
mod publisher;
mod recovery;
mod restore;

pub use batches::{BatchFile, published_batches, read_batches};
pub use examination::{check_start, examine, examine_if_outdated};
pub use former_data::{check_former_data, check_latest_data};
pub use node_files::{
    MAX_FILE_BYTES, NodeFileError, read_small, read_withheld, withhold_also, write_backup_record,
};
pub use publisher::{
    BETTER_STORES, BucketReader, BucketTrial, CopyAccessError, CopyReport, Destination, DestinationError,
    PublishProgress, Publisher, RollbackCheck, ServedCheckpoint, WITHHOLDING_CHECK, WITHOUT_CONDITIONS,
    audit_copy,
};
pub use recovery::{KeptData, LogCopy, LogEnd, OfflineRecovery, VerifiedBatches};
pub use restore::{
    Backup, DryRun, HistorySource, LogFiles, LostIndex, NewestHistory, Operator, OwnLog, Plan, Published,
    ReadFailure, RebuiltIndex, Restoration, RestoreError, RestoreLoss, RestoreOutcome, RestoreRequest,
    RestoreSources, RestoreStop, SoloNode, UsedCopy, Warn, adopt_backup, rehearse, restore,
};
