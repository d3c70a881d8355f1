//! Signals during a backup. The command ends with an error instead of dying, so that it removes its unfinished copy.

use tokio::{
    runtime::{Runtime, RuntimeFlavor},
    task::JoinHandle,
};

use crate::Failure;

/// Catches the signals that would end the process.
pub(crate) struct Interruption {
    signalled: JoinHandle<()>,
    _runtime: Runtime,
}

impl Interruption {
    pub(super) fn catch() -> Result<Self, Failure> {
        let runtime = crate::runtime()?;
        // A runtime without workers would catch the signals, and never report them.
        let signalled = if runtime.handle().runtime_flavor() == RuntimeFlavor::CurrentThread {
            runtime.spawn(std::future::pending())
        } else {
            let _inside = runtime.enter();
            let interrupted = crate::shared::signals::interrupted();
            let hung_up = hung_up_or_quit();
            runtime.spawn(async {
                tokio::select! {
                    () = interrupted => {}
                    () = hung_up => {}
                }
            })
        };
        Ok(Self { signalled, _runtime: runtime })
    }

    /// Fails once a signal has come.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if self.signalled.is_finished() {
            return Err(Failure::Local("interrupted; no backup was made".into()));
        }
        Ok(())
    }
}

/// Waits for the end of the terminal, or for its key that quits. The signals are caught from this call on.
#[cfg(unix)]
fn hung_up_or_quit() -> impl Future<Output = ()> {
    use tokio::signal::unix::{SignalKind, signal};

    let [hung_up, quit] = [SignalKind::hangup(), SignalKind::quit()].map(signal).map(|signals| async {
        match signals {
            Ok(mut signals) => _ = signals.recv().await,
            Err(_) => std::future::pending().await,
        }
    });
    async {
        tokio::select! {
            () = hung_up => {}
            () = quit => {}
        }
    }
}

#[cfg(not(unix))]
fn hung_up_or_quit() -> impl Future<Output = ()> {
    std::future::pending()
}
