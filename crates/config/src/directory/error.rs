//! The reasons why a node's files can't be used.

use std::path::PathBuf;

use jurat_codec as codec;
use jurat_member::{RecoverError, StateError};
use jurat_store::{BulletinStoreError, DataDirError, JournalError, LogError};

use crate::ConfigError;

/// The reason why a node's files can't be used.
#[derive(Debug, thiserror::Error)]
pub enum DataError {
    /// The data directory can't be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The journal can't be opened or read.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// The stored bulletins can't be opened or read.
    #[error(transparent)]
    Bulletins(#[from] BulletinStoreError),
    /// The log can't be opened or read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// A record of the journal has a valid checksum but an unknown form, so another version wrote it.
    #[error("the journal holds a record that this version can't read: {0}; start the version that wrote it")]
    Record(codec::DecodeError),
    /// The state stored with the log has an unknown form, so another version wrote it.
    #[error("the stored state can't be read: {0}; start the version that wrote it")]
    State(StateError),
    /// The data on disk contradicts itself.
    #[error(transparent)]
    Recover(#[from] RecoverError),
    /// The configuration does not fit the council.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The node's keys for messages and gates can't be read or written.
    #[error(
        "the keys for messages and gates in {path:?} can't be used: {error}; the directory and its files must belong \
         to the node's user, with no access for others"
    )]
    Owner {
        /// The directory of the keys.
        path: PathBuf,
        /// The reason.
        error: std::io::Error,
    },
    /// The files can be read, but going on with them would put the log at risk, as this text says.
    #[error("{0}")]
    Refused(String),
}
