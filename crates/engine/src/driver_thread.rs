//! The driver's thread. Executing a batch can take tens of milliseconds, so this thread serves no sockets.

use std::{
    io,
    sync::mpsc,
    thread::{self, JoinHandle},
};

use tokio::{
    runtime::{Builder, Handle},
    sync::oneshot,
};

/// A thread with a runtime of its own. Dropping it cancels the runtime's tasks.
pub(crate) struct DriverThread {
    runtime: Handle,
    alive: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl DriverThread {
    pub(crate) fn start() -> io::Result<Self> {
        let (alive, dropped) = oneshot::channel();
        let (built, runtime) = mpsc::channel();
        // The runtime is built and dropped on its thread, because dropping it blocks.
        let run = move || match Builder::new_current_thread().thread_name("checker").enable_time().build() {
            Ok(runtime) => {
                let _ = built.send(Ok(runtime.handle().clone()));
                let _ = runtime.block_on(dropped);
            }
            Err(error) => drop(built.send(Err(error))),
        };
        let thread = thread::Builder::new().name("driver".into()).spawn(run)?;
        Ok(Self { runtime: runtime.recv().map_err(io::Error::other)??, alive, thread })
    }

    pub(crate) const fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Cancels all tasks, and waits for the thread.
    pub(crate) fn stop(self) -> thread::Result<()> {
        drop(self.alive);
        self.thread.join()
    }
}
