//! The journal, log and index that a Jurat node keeps on disk.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | open a data directory | [`DataDir`], [`StdFs`] |
//! | keep a write-ahead log | [`Journal`] |
//! | append to a log, and flush it | [`LogStore`], [`Batch`], [`LogEntry`], [`FlushPlan`] |
//! | read entries, tiles and proofs | [`LogReader`] |
//! | find and repair damage | [`fsck()`], [`scrub()`], [`repair`] |
//! | keep copies of other logs | [`MirrorDir`], [`MirrorWriter`] |
//! | keep a witness's keys and checkpoints | [`WitnessDir`] |
//! | keep bulletins, addresses and evidence | [`BulletinStore`], [`AddressFile`], [`EvidenceDir`] |
//! | test with crashes and faults | [`MemFs`], [`Fault`], [`Survivors`], [`Vfs`], [`ScratchFs`] |

mod address_file;
mod bulletin_store;
mod bundle_layout;
mod data_dir;
mod error;
mod evidence_dir;
mod evidence_files;
mod integrity;
mod journal;
mod log_store;
mod mirror_dir;
mod old_formats;
mod partial_bundles;
mod vfs;
mod witness_dir;

pub use address_file::AddressFile;
pub use bulletin_store::{BulletinChanges, BulletinStore, BulletinStoreError, MailName, PostingName};
pub use bundle_layout::{BundleFile, ItemHead};
pub use data_dir::{DataDir, DataDirError};
pub use error::DiskError;
pub use evidence_dir::EvidenceDir;
pub use evidence_files::Kept;
pub use integrity::{catch_damage, is_catching_damage};
pub use journal::{
    FoundJournal, Journal, JournalError, MAX_RECORD_BYTES, MAX_UNSYNCED_BYTES, Position, Recovered, TornTail,
};
pub use log_store::{
    Batch, BatchOrigin, Damage, Finding, FlushPlan, FsckReport, LogEntry, LogError, LogHead, LogReader,
    LogStore, MAX_CHECKPOINT_BYTES, MAX_ENTRIES_READ, MAX_ENTRY_BYTES_READ, MAX_FINDINGS, MAX_FOUND,
    MAX_SEQUENCE_RECORD_BYTES, MAX_SNAPSHOT_BYTES, MAX_STATE_BYTES, MAX_UNFLUSHED_BYTES, REPAIR_ADVICE,
    RepairReport, SequenceRecord, fsck, repair, scrub,
};
pub use mirror_dir::{MAX_SOURCES, MirrorDir, MirrorDirError, MirrorWriter, MirroredLog};
pub use vfs::patient_fs::WriteMonitor;
#[cfg(feature = "mem-fs")]
pub use vfs::{Fault, MemFs, Operation, Step, Survivors};
pub use vfs::{Lock, ScratchFs, StdFs, Vfs, VfsFile};
pub use witness_dir::{LogRecord, MAX_LOG_KEYS, WitnessDir, WitnessDirError};
