//! A running node of a Jurat network: a member or a follower with its routes, bulletins, mirrors and witness.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod addresses;
mod batches;
mod bulletins;
mod comparison;
mod config;
mod council_proofs;
mod deferred;
mod deprecated;
mod directory;
mod error;
mod follower;
mod guest;
mod http;
mod invitations;
mod losses;
mod member;
mod mirror;
mod mirror_server;
mod old_data;
mod on_disk;
mod outside_witnesses;
mod pages;
mod photos;
mod problems;
mod publisher;
mod redactions;
mod restore;
mod salvage;
mod search;
mod sockets;
mod startup;
mod subjects;
mod succession;
mod witness;
mod wording;

pub use addresses::addresses_of_members;
pub use bulletins::{
    GateAnswer, GateJson, GateRequest, LetterJson, NoteJson, OrderedJson, OutcomeJson, OwnerAnswer,
    OwnerRequest, PlacedNoteJson, PostedJson, SentJson, socket as owner_socket,
};
pub use config::{
    BulletinConfig, Config, ConfigError, HttpConfig, LogConfig, LogFormat, MailConfig, MirrorConfig,
    NodeFiles, OwnerConfig, PeerConfig, PublishConfig, share_port,
};
pub use council_proofs::add_council_proofs;
#[expect(deprecated, reason = "existing applications call them")]
pub use deprecated::{run, run_follower};
pub use error::RunError;
pub use follower::{check_follower, check_follower_with_key};
pub use jurat_api::log_json::{Found, FoundAttestation, FoundSubject, ProvenSubject};
use jurat_client::outgoing::Outgoing;
pub use jurat_client::outgoing::OutgoingConfig;
pub use jurat_engine::{
    FollowingStatus, Job, JournalStats, MemberStatus, NoReceipt, OTHER_NETWORK_ADVICE, ProtocolStatus,
    PublishingStatus, ReceiptAnswer, Receipts, Released, SourceShown, Status, StoredLedger, name_build,
    unix_millis, version, write_jobs,
};
pub use losses::{Loss, losses};
pub use mirror::{Getter, LogShown, MAX_MIRRORS, Peers as LogPeers, PeersError, Source, SourceError};
pub use mirror_server::{serve_mirrors, sync_mirrors};
pub use on_disk::{OnDisk, check, examine};
pub use pages::policies_of;
pub use search::{MAX_SEARCH_RESULTS, Search, search};
pub use sockets::Listening;
pub use startup::run_dir;
pub use subjects::{NoProof, prove};
pub use witness::{follower_witness, witness_named};

/// Items for this workspace only, which may change in any version.
#[doc(hidden)]
pub mod internal {
    pub use crate::bulletins::{
        files::{FileContent, FileError, Files, MAX_CHUNKS_AT_ONCE, files_dir, intact_chunks, write_chunks},
        health::{Health, LossJson, SentReport, TroubledReader},
        reader_requests::{HeldFile, HeldNote, Outlook, ReaderAnswer, ReaderRequest, Selection},
        thefts::{Marked, marked_name},
    };
    pub use crate::config::{later::LaterSettings, read_settings};
    pub use crate::directory::{
        admin_keys::KnownAdmins,
        enrolment::{Enrolment, PreparedKey},
        former_data::{check_former_data, check_latest_data},
        last_backup::{BackupRecord, LastBackup},
        last_run::LastRun,
        layout,
        service::{Service, is_same_disk, place_of_backups},
    };

    pub use jurat_api::internal::{
        HostJson, ProgressJson, RedactedEntry, RedactionList, SearchAnswer, SourceTermsJson, UploadTermsJson,
        WrittenJson,
    };
    pub use jurat_engine::internal::DiskSpace;

    pub use crate::batches::{BatchFile, StoredBatch, published_batches, read_batches, stored_batches};
    pub use crate::directory::council_files::policy_for_epoch;
    pub use crate::directory::last_stop::{LastStop, Suspect};
    pub use crate::directory::new_copy::NewCopy;
    pub use crate::directory::restored::Restored;
    pub use crate::http::metrics::DROPPED_LOG_LINES;
    pub use crate::invitations::CallOff;
    pub use crate::member::run_with;
    pub use crate::on_disk::is_unused;
    pub use crate::pages::{PageSettings, PinnedAttestor, PinnedFederation, PinnedKey};
    pub use crate::problems::{
        Position, RETRACTION, Safeguards, Upkeep, backup_command, complete_problem, completed,
        free_federation, problem_of_copy_disk, problem_of_disk, problems_of_older_node, problems_of_registry,
        registration_of,
    };
    pub use crate::publisher::{
        BETTER_STORES, BucketReader, BucketTrial, CopyReport, WITHHOLDING_CHECK, WITHOUT_CONDITIONS,
        audit_copy,
    };
    pub use crate::redactions::Withheld;
    pub use crate::restore::{
        Backup, Files as LogFiles, HistorySource, LostIndex, NewestHistory, OwnLog, Plan, Published,
        ReadFailure, RebuiltIndex, Rehearsal, Remains, Restoration, RestoreError, RestoreLoss, SoloNode,
        UsedCopy, Warn, rehearse,
    };
    pub use crate::salvage::{KeptData, LogCopy, LogEnd, Salvage, VerifiedBatches};
    pub use crate::startup::{Role, Startup};
    pub use crate::succession::{Succession, predecessor_of};
    pub use crate::witness::UNDATED_COSIGNATURES;
}
