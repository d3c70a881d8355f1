//! Ctrl-C and SIGTERM during a long run. The command first puts its drafts of receipts in their places, because
//! thousands of temporary files would stay among the user's otherwise.

use std::sync::Arc;

#[cfg(unix)]
use tokio::signal::unix::{SignalKind, signal};
use tokio::{
    runtime::Runtime,
    sync::{OwnedRwLockReadGuard, RwLock},
};

/// Delays the end of an interrupted command.
#[derive(Default)]
pub(super) struct Interruption(Arc<RwLock<()>>);

impl Interruption {
    /// Takes over both signals. The exit code is the one that a shell shows for them. A second signal doesn't wait.
    pub(super) fn watch(&self, runtime: &Runtime) {
        let _inside = runtime.enter();
        #[cfg(unix)]
        let signals = [SignalKind::interrupt(), SignalKind::terminate()]
            .map(|kind| (signal(kind), kind.as_raw_value()));
        #[cfg(windows)]
        let signals = [(tokio::signal::windows::ctrl_c(), 2)];

        for (signal, number) in signals {
            // Without a handler, the signal ends the process at once.
            let Ok(mut signal) = signal else { continue };
            let delays = self.0.clone();
            runtime.spawn(async move {
                signal.recv().await;
                let _no_more_drafts = tokio::select! {
                    all_kept = delays.write() => Some(all_kept),
                    _ = signal.recv() => None,
                };
                std::process::exit(128 + number);
            });
        }
    }

    /// Keeps the process alive until the result is dropped. After a signal, this never returns.
    pub(super) fn delay(&self, runtime: &Runtime) -> OwnedRwLockReadGuard<()> {
        runtime.block_on(self.0.clone().read_owned())
    }
}
