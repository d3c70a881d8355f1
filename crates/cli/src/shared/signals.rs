//! The signals that stop a server or a long command.

use std::io::{self, Read};

use tokio::sync::{oneshot, watch};

/// Sends the stop once a signal comes, or once standard input ends if `with_stdin` is set.
pub(crate) fn wait_for_stop(stop: watch::Sender<bool>, with_stdin: bool) -> impl Future<Output = ()> {
    // The node may answer requests before the task of this future first runs.
    let interrupted = interrupted();
    #[cfg(unix)]
    ignore_hangups();
    async move {
        tokio::select! {
            () = interrupted => {}
            () = stdin_ends(), if with_stdin => {}
        }
        let _ = stop.send(true);
    }
}

/// Survives SIGHUP, which operators and logrotate send out of habit. systemd takes death by it for a clean stop, and
/// would not restart the node.
#[cfg(unix)]
fn ignore_hangups() {
    use tokio::signal::unix::{SignalKind, signal};
    let Ok(mut hangups) = signal(SignalKind::hangup()) else { return };
    tokio::spawn(async move {
        while hangups.recv().await.is_some() {
            tracing::info!("SIGHUP is ignored: restart the process to apply a new configuration");
        }
    });
}

/// Waits for SIGTERM or SIGINT. They are caught from this call on, not only once the future is awaited.
#[cfg(unix)]
pub(crate) fn interrupted() -> impl Future<Output = ()> {
    use tokio::signal::unix::{SignalKind, signal};
    let signals = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()));
    async move {
        let (Ok(mut term), Ok(mut int)) = signals else {
            // Without handlers the default applies: the process ends at once.
            return std::future::pending().await;
        };
        tokio::select! {
            _ = term.recv() => {}
            _ = int.recv() => {}
        }
    }
}

/// Waits for Ctrl-C.
#[cfg(not(unix))]
pub(crate) async fn interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Waits for the end of standard input, on a thread of its own: tokio can't give up reading it, so the process
/// would outlive the node that a signal stopped.
async fn stdin_ends() {
    let (ended, end) = oneshot::channel();
    std::thread::spawn(move || {
        let mut bytes = [0; 64];
        while matches!(io::stdin().read(&mut bytes), Ok(read) if read > 0) {}
        let _ = ended.send(());
    });
    let _ = end.await;
}
