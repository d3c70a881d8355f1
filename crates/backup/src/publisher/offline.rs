//! Access to a node's copy from a command, which has no running node around it.

use jurat_client::outgoing::Outgoing;
use jurat_config::{Config, ConfigError, DataError};
use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::watch,
};

use super::{Destination, PublishProgress};

/// The reason why a command can't work on a node's copy.
#[derive(Debug, thiserror::Error)]
pub enum CopyAccessError {
    /// The node's settings or its log can't be used.
    #[error(transparent)]
    Data(#[from] DataError),
    /// A thread can't be started.
    #[error("can't start a thread: {0}")]
    Thread(#[from] std::io::Error),
    /// The copy can't be read or written, for this reason.
    #[error("{0}")]
    Failed(String),
}

/// The runtime, the counters and the stop signal that a node would give its publisher.
pub(super) struct Offline {
    runtime: Runtime,
    pub(super) progress: PublishProgress,
    pub(super) stop: watch::Receiver<bool>,
    /// A dropped sender would count as a stop.
    _running: watch::Sender<bool>,
}

impl Offline {
    /// Returns `None` if the node doesn't publish.
    pub(super) fn of(config: &Config) -> Result<Option<(Destination, Self)>, CopyAccessError> {
        let outgoing = Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout());
        let place = outgoing.map_err(ConfigError::from).and_then(|it| Ok(Destination::of(config, &it)?));
        let Some(place) = place.map_err(DataError::from)? else { return Ok(None) };
        // A handle can't drive the sockets of a runtime without workers.
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let (running, stop) = watch::channel(false);
        let progress = PublishProgress::new(place.to_string());
        Ok(Some((place, Self { runtime, progress, stop, _running: running })))
    }

    pub(super) fn tasks(&self) -> &Handle {
        self.runtime.handle()
    }
}
