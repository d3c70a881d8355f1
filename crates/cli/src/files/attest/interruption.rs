//! Ctrl-C and SIGTERM during a long run. The command first puts its drafts of receipts in their places, because
//! thousands of temporary files would stay among the user's otherwise.

use std::{
    ops::ControlFlow,
    process::exit,
    sync::{
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
    time::Duration,
};

use jurat_attest::Pause;
use jurat_os::{
    descriptors::lacks_descriptors,
    runtime::{local_runtime, unblock},
    waits::LONG_WAIT,
};
#[cfg(unix)]
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use crate::shared::network::tell_once;

/// Maximum time for which an interrupted command saves receipts.
const GRACE: Duration = Duration::from_secs(30);

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Names a wait for another program, and ends it after a signal.
pub(crate) fn tell_wait(awaited: &str) -> ControlFlow<()> {
    tell_once(&format!("waiting for {awaited}"));
    if IS_INTERRUPTED.load(Ordering::Relaxed) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// Takes over both signals. The exit code is the one that a shell shows for them. Without a thread and descriptors to spare,
/// a signal ends the process at once.
pub(super) fn watch(pause: Pause) {
    if lacks_descriptors() {
        return;
    }
    let (registered, is_ready) = mpsc::channel::<()>();
    let _ = thread::Builder::new().spawn(move || {
        let Ok(runtime) = local_runtime() else { return };
        let _inside = runtime.enter();
        #[cfg(unix)]
        let signals = [SignalKind::interrupt(), SignalKind::terminate()]
            .map(|kind| (signal(kind), kind.as_raw_value()));
        #[cfg(windows)]
        let signals = [(tokio::signal::windows::ctrl_c(), 2)];

        for (signal, number) in signals {
            let Ok(mut signal) = signal else { continue };
            let pause = pause.clone();
            runtime.spawn(async move {
                while signal.recv().await.is_some() {
                    if IS_INTERRUPTED.swap(true, Ordering::Relaxed) {
                        exit(128 + number);
                    }
                    tokio::spawn(end(pause.clone(), 128 + number));
                }
            });
        }
        drop(registered);
        runtime.block_on(std::future::pending::<()>());
    });
    let _ = is_ready.recv();
}

async fn end(pause: Pause, code: i32) {
    tokio::spawn(unblock(move || pause.during::<()>(|| exit(code))));
    sleep(LONG_WAIT).await;
    tell_once("waiting for receipts to be saved; a second signal ends the command at once");
    sleep(GRACE).await;
    exit(code);
}
