//! Waits for other programs on this machine. The libraries print nothing, so a command installs an observer to name them.

use std::{ops::ControlFlow, path::Path, sync::OnceLock, time::Duration};

use jurat_text::names;

/// Time after which a command says what it waits for.
pub const LONG_WAIT: Duration = Duration::from_secs(3);

/// A function that gets what is awaited. It breaks if the process is about to end.
pub type Observer = fn(&str) -> ControlFlow<()>;

static OBSERVER: OnceLock<Observer> = OnceLock::new();

/// Installs the observer of this process.
pub fn observe(observer: Observer) {
    let _ = OBSERVER.set(observer);
}

/// Reports a wait, as often as it is prolonged. Breaks if the caller should give up.
pub fn report(awaited: &str) -> ControlFlow<()> {
    OBSERVER.get().map_or(ControlFlow::Continue(()), |observer| observer(awaited))
}

/// Reports a named pipe, since opening it waits for the other end. A shell's own pipes have both ends, and no real path.
pub fn report_pipe(path: &Path) {
    #[cfg(unix)]
    let is_pipe = path.metadata().is_ok_and(|it| std::os::unix::fs::FileTypeExt::is_fifo(&it.file_type()));
    #[cfg(not(unix))]
    let is_pipe = false;
    if is_pipe && path.canonicalize().is_ok_and(|real| !real.starts_with("/dev")) {
        let _ = report(&format!("a program at the other end of the pipe {}", names::shown(path)));
    }
}
