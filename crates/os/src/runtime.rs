//! Tokio's runtimes, within the process's limits on threads and descriptors.

use std::{
    io,
    num::NonZero,
    sync::{RwLock, mpsc},
    thread,
};

use tokio::{
    runtime::{Builder, Handle, Runtime, RuntimeFlavor},
    sync::oneshot,
};

use crate::descriptors::demand_descriptors;

/// Minimum number of free descriptors for requests: those of a runtime, and two connections.
const MIN_DESCRIPTORS: usize = 8;
/// Number of threads that must remain beside a runtime's workers, for its blocking tasks.
const RESERVED_THREADS: usize = 8;

/// Creates a runtime that starts no threads. Its tasks run only while some thread blocks on it.
pub fn local_runtime() -> io::Result<Runtime> {
    build(&mut Builder::new_current_thread())
}

/// Creates a runtime with a worker for each core, with fewer workers, or with none, as the limit on threads allows.
pub fn runtime() -> io::Result<Runtime> {
    // Tokio panics or hangs if it can't start a worker.
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    match startable_threads(cores + RESERVED_THREADS).saturating_sub(RESERVED_THREADS) {
        0 => local_runtime(),
        workers if workers < cores => build(Builder::new_multi_thread().worker_threads(workers)),
        _ => build(&mut Builder::new_multi_thread()),
    }
}

fn build(builder: &mut Builder) -> io::Result<Runtime> {
    demand_descriptors(MIN_DESCRIPTORS)?;
    builder.enable_all().build()
}

/// Counts the threads, up to `wanted`, that can run at once.
fn startable_threads(wanted: usize) -> usize {
    let gate = RwLock::new(());
    thread::scope(|scope| {
        let closed = gate.write();
        let start = |_| thread::Builder::new().spawn_scoped(scope, || drop(gate.read())).ok();
        let threads: Vec<_> = (0..wanted).map_while(start).collect();
        drop(closed);
        threads.into_iter().flat_map(thread::ScopedJoinHandle::join).count()
    })
}

/// Runs blocking work on another thread, or on this one if the system allows no other.
pub async fn unblock<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(work: W) -> io::Result<T> {
    // Tokio's pool panics if it can't start a thread. A runtime with workers has left room for it.
    if Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread {
        return Ok(tokio::task::spawn_blocking(work).await?);
    }
    let (to_thread, job) = mpsc::channel();
    let (done, result) = oneshot::channel();
    let run = move || job.recv().map(|work: W| done.send(work()).is_ok());
    // A thread that fails to start drops its end of the channel, so the work comes back.
    let _ = thread::Builder::new().spawn(run);
    match to_thread.send(work) {
        Ok(()) => result.await.map_err(|_| io::Error::other("a thread has panicked")),
        Err(mpsc::SendError(work)) => Ok(work()),
    }
}

/// Makes a write beyond `ulimit -f` fail with an error. By default, a signal kills the process.
pub fn survive_file_size_limit() {
    #[cfg(unix)]
    if rustix::process::getrlimit(rustix::process::Resource::Fsize).current.is_some()
        && let Ok(runtime) = local_runtime()
    {
        use tokio::signal::unix::{SignalKind, signal};
        let _inside = runtime.enter();
        // The handler outlasts the runtime.
        let _ = signal(SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw()));
    }
}
