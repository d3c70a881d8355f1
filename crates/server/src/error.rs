//! Errors that keep a node from starting, or stop it.

use std::{net::SocketAddr, path::PathBuf};

use jurat_client::outgoing::TlsError;
use jurat_codec as codec;
use jurat_member::{RecoverError, StateError};
use jurat_store::{BulletinStoreError, DataDirError, JournalError, LogError};

use crate::{ConfigError, publisher::PlaceError};

/// An error that kept a node from starting, or stopped it.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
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
    /// Other servers can't be reached with the configured settings.
    #[error("{0}")]
    Outgoing(String),
    /// The node can't listen on an address.
    #[error("can't listen for {what} on {address}: {error}; free the port, or set {flag}")]
    Listen {
        /// The service that would listen.
        what: &'static str,
        /// The address.
        address: SocketAddr,
        /// The reason.
        error: std::io::Error,
        /// The flag that changes the address.
        flag: &'static str,
    },
    /// The clock is behind the time of the last ordered batch. Nodes only warn about this and start anyway:
    /// see [`ClockProblem`](jurat_member::ClockProblem). Stricter programs can return this error.
    #[error(
        "this machine's clock is {seconds} s behind the last batch in the log: set it (for example with NTP) and start again"
    )]
    ClockBehindLog {
        /// Number of seconds by which the clock is behind.
        seconds: u64,
    },
    /// A thread can't be started.
    #[error("can't start a thread: {0}")]
    Thread(#[from] std::io::Error),
    /// The node stopped by itself.
    #[error("{0}")]
    Stopped(String),
}

impl From<TlsError> for RunError {
    fn from(error: TlsError) -> Self {
        Self::Outgoing(error.to_string())
    }
}

impl From<PlaceError> for RunError {
    fn from(error: PlaceError) -> Self {
        Self::Outgoing(error.to_string())
    }
}
