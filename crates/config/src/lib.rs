//! A Jurat node's settings and the files in its directory.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod config;
mod directory;
mod old_data;
mod old_formats;
mod on_disk;
mod redactions;
mod replay;
mod succession;

pub use config::{
    BulletinConfig, Config, ConfigError, HttpConfig, LogConfig, LogFormat, MailConfig, MirrorConfig,
    NodeFiles, OutgoingSettings, OwnerConfig, PeerConfig, PublishConfig, duration, read_bounded, share_port,
};
pub use directory::{
    admin_keys::KnownAdmins,
    council_files::{self, policy_for_epoch},
    data_watch::DataWatch,
    enrolment::{Enrolment, PreparedKey},
    error::DataError,
    last_backup::{BackupRecord, LastBackup},
    last_run::{self, LastRun},
    last_stop::{self, LastStop, Suspect},
    layout, mail_files,
    new_copy::NewCopy,
    recovery_mark::{RECOVERY_MARK, check_recovery_finished},
    replacement,
    restore_date::RestoreDate,
    restored::Restored,
    run_mark,
    service::{Service, is_same_disk, place_of_backups},
};
pub use old_data::published_size;
pub use old_formats::add_council_proofs;
pub use on_disk::{OnDisk, check_stored_data, is_unused, open_data, recover, tell_conversion};
pub use redactions::{Withheld, WithheldFile};
pub use replay::fold;
pub use succession::{Succession, predecessor_of};
