//! Access to a node's copy from a command, which has no running node around it.

use jurat_client::outgoing::Outgoing;
use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::watch,
};

use super::{Place, Progress};
use crate::{Config, RunError};

/// The runtime, the counters and the stop signal that a node would give its publisher.
pub(super) struct Offline {
    runtime: Runtime,
    pub(super) progress: Progress,
    pub(super) stop: watch::Receiver<bool>,
    /// A dropped sender would count as a stop.
    _running: watch::Sender<bool>,
}

impl Offline {
    /// Returns `None` if the node doesn't publish.
    pub(super) fn of(config: &Config) -> Result<Option<(Place, Self)>, RunError> {
        let outgoing = Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout())?;
        let Some(place) = Place::of(config, &outgoing)? else { return Ok(None) };
        // A handle can't drive the sockets of a runtime without workers.
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let (running, stop) = watch::channel(false);
        let progress = Progress::new(place.to_string());
        Ok(Some((place, Self { runtime, progress, stop, _running: running })))
    }

    pub(super) fn tasks(&self) -> &Handle {
        self.runtime.handle()
    }
}
