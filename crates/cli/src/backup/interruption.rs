//! Signals during a backup. The command ends with an error instead of dying, so that it removes its unfinished copy.

use tokio::{runtime::Runtime, task::JoinHandle};

use crate::Failure;

/// Catches the signals that would end the process.
pub(crate) struct Interruption {
    signalled: JoinHandle<()>,
    _runtime: Runtime,
}

impl Interruption {
    pub(super) fn catch() -> Result<Self, Failure> {
        let runtime = crate::runtime()?;
        let signalled = {
            let _inside = runtime.enter();
            let interrupted = crate::run::interrupted();
            let hung_up = hung_up();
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
            return Err(Failure::Unreachable("interrupted; no backup was made".into()));
        }
        Ok(())
    }
}

/// Waits for the end of the terminal. The signal is caught from this call on.
#[cfg(unix)]
fn hung_up() -> impl Future<Output = ()> {
    let hangups = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup());
    async {
        match hangups {
            Ok(mut hangups) => _ = hangups.recv().await,
            Err(_) => std::future::pending().await,
        }
    }
}

#[cfg(not(unix))]
fn hung_up() -> impl Future<Output = ()> {
    std::future::pending()
}
