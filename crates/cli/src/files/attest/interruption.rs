//! Ctrl-C and SIGTERM during a long run. The command first puts its drafts of receipts in their places, because
//! thousands of temporary files would stay among the user's otherwise.

use std::{process::exit, thread};

use jurat_attest::Pause;
use tokio::runtime::Runtime;
#[cfg(unix)]
use tokio::signal::unix::{SignalKind, signal};

/// Takes over both signals. The exit code is the one that a shell shows for them. A second signal doesn't wait.
pub(super) fn watch(runtime: &Runtime, pause: &Pause) {
    let _inside = runtime.enter();
    #[cfg(unix)]
    let signals =
        [SignalKind::interrupt(), SignalKind::terminate()].map(|kind| (signal(kind), kind.as_raw_value()));
    #[cfg(windows)]
    let signals = [(tokio::signal::windows::ctrl_c(), 2)];

    for (signal, number) in signals {
        // Without a handler, the signal ends the process at once.
        let Ok(mut signal) = signal else { continue };
        let pause = pause.clone();
        runtime.spawn(async move {
            signal.recv().await;
            thread::spawn(move || pause.during(|| exit(128 + number)));
            signal.recv().await;
            exit(128 + number);
        });
    }
}
