//! A running node of a Jurat network: a member or a follower with its routes, bulletins, mirrors and witness.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod addresses;
mod batches;
mod bulletins;
mod check;
mod comparison;
mod config;
mod deferred;
mod directory;
mod error;
mod examination;
mod follower;
mod former_data;
mod guest;
mod http;
mod invitations;
mod losses;
mod mail_http;
mod member;
mod mirror;
mod mirror_server;
mod old_data;
mod old_formats;
mod on_disk;
mod outside_witnesses;
mod pages;
mod photos;
mod problems;
mod publisher;
mod redactions;
mod replay;
mod restore;
mod salvage;
mod search;
mod sockets;
mod startup;
mod stored_batch;
mod subjects;
mod succession;
mod witness;

pub use addresses::addresses_of_members;
pub use batches::{BatchFile, published_batches, read_batches};
pub use bulletins::{
    GateAnswer, GateJson, GateRequest, LetterJson, NoteJson, OrderedJson, OutcomeJson, OwnerAnswer,
    OwnerRequest, PlacedNoteJson, PostedJson, SentJson, socket as owner_socket,
};
pub use bulletins::{
    files::{FileContent, FileError, Files, MAX_CHUNKS_AT_ONCE, files_dir, intact_chunks, write_chunks},
    health::{Health, LossJson, SentReport, TroubledReader},
    reader_requests::{HeldFile, HeldNote, Outlook, ReaderAnswer, ReaderRequest, Selection},
    refusal::{OwnerRefusal, Unavailable},
    thefts::marked_name,
};
pub use check::check;
pub use config::{
    BulletinConfig, Config, ConfigError, HttpConfig, LogConfig, LogFormat, MailConfig, MirrorConfig,
    NodeFiles, OutgoingSettings, OwnerConfig, PeerConfig, PublishConfig, share_port,
};
pub use directory::council_files::policy_for_epoch;
pub use directory::last_stop::{LastStop, Suspect};
pub use directory::new_copy::NewCopy;
pub use directory::restored::Restored;
pub use directory::{
    admin_keys::KnownAdmins,
    enrolment::{Enrolment, PreparedKey},
    error::DataError,
    last_backup::{BackupRecord, LastBackup},
    last_run::LastRun,
    layout,
    recovery_mark::check_recovery_finished,
    service::{Service, is_same_disk, place_of_backups},
};
pub use error::RunError;
pub use examination::examine;
pub use follower::{check_follower, check_follower_with_key};
pub use former_data::{check_former_data, check_latest_data};
pub use http::metrics::DROPPED_LOG_LINES;
pub use invitations::CallOff;
use jurat_client::outgoing::Outgoing;
pub use losses::{Loss, losses};
pub use member::run_member;
pub use mirror::{Getter, LogShown, MAX_MIRRORS, Peers as LogPeers, PeersError, Source, SourceError};
pub use mirror_server::{serve_mirrors, sync_mirrors};
pub use old_formats::add_council_proofs;
pub use on_disk::OnDisk;
pub use on_disk::is_unused;
pub use pages::policies_of;
pub use pages::{PageSettings, PinnedAttestor, PinnedFederation, PinnedKey};
pub use problems::{
    Needs, Position, RETRACTION, Safeguards, Upkeep, backup_command, complete_problem, completed,
    free_federation, problem_of_copy_disk, problem_of_disk, problems_of_registry, registration_of,
};
pub use publisher::{
    BETTER_STORES, BucketReader, BucketTrial, CopyAccessError, CopyReport, WITHHOLDING_CHECK,
    WITHOUT_CONDITIONS, audit_copy,
};
pub use redactions::Withheld;
pub use restore::{
    Backup, Files as LogFiles, HistorySource, LostIndex, NewestHistory, OwnLog, Plan, Published, ReadFailure,
    RebuiltIndex, Rehearsal, Remains, Restoration, RestoreError, RestoreLoss, SoloNode, UsedCopy, Warn,
    rehearse,
};
pub use salvage::{KeptData, LogCopy, LogEnd, Salvage, VerifiedBatches};
pub use search::{MAX_SEARCH_RESULTS, Search, search};
pub use sockets::Listening;
pub use startup::run_dir;
pub use startup::{Role, Startup};
pub use stored_batch::{StoredBatch, stored_batches};
pub use subjects::{NoProof, prove};
pub use succession::{Succession, predecessor_of};
pub use witness::UNDATED_COSIGNATURES;
pub use witness::{follower_witness, witness_named};
