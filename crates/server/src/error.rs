//! Errors that keep a node from starting, or stop it.

use jurat_client::outgoing::TlsError;
use jurat_http::ListenError;
use jurat_store::{BulletinStoreError, DataDirError, LogError};

use jurat_backup::DestinationError;
use jurat_config::{ConfigError, DataError};
use jurat_mail_node::MailStartError;

/// An error that kept a node from starting, or stopped it.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The node's settings or data can't be used.
    #[error(transparent)]
    Data(#[from] DataError),
    /// The node can't listen on an address.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// A thread can't be started.
    #[error("can't start a thread: {0}")]
    Thread(#[from] std::io::Error),
    /// The node stopped by itself.
    #[error("{0}")]
    Stopped(String),
}

impl From<MailStartError> for RunError {
    fn from(error: MailStartError) -> Self {
        match error {
            MailStartError::Data(error) => Self::Data(error),
            MailStartError::Listen(error) => Self::Listen(error),
            MailStartError::Thread(error) => Self::Thread(error),
        }
    }
}

impl From<ConfigError> for RunError {
    fn from(error: ConfigError) -> Self {
        Self::Data(error.into())
    }
}

impl From<DataDirError> for RunError {
    fn from(error: DataDirError) -> Self {
        Self::Data(error.into())
    }
}

impl From<LogError> for RunError {
    fn from(error: LogError) -> Self {
        Self::Data(error.into())
    }
}

impl From<BulletinStoreError> for RunError {
    fn from(error: BulletinStoreError) -> Self {
        Self::Data(error.into())
    }
}

impl From<TlsError> for RunError {
    fn from(error: TlsError) -> Self {
        ConfigError::from(error).into()
    }
}

impl From<DestinationError> for RunError {
    fn from(error: DestinationError) -> Self {
        ConfigError::from(error).into()
    }
}
