//! Threads and file descriptors, which a shared host or a container may limit. Fewer of them make a command slower.

use std::{
    io,
    num::NonZero,
    sync::{LazyLock, RwLock, mpsc},
    thread,
};

use tokio::{
    runtime::{Builder, Handle, Runtime, RuntimeFlavor},
    sync::oneshot,
};

/// Minimum number of free descriptors for requests: those of a runtime, and two connections.
const MIN_DESCRIPTORS: usize = 8;
/// Number of descriptors that are set aside for runtimes and for polls of several nodes.
const RESERVED_DESCRIPTORS: usize = 24;
/// Number of descriptors for each concurrent job. Several stages have that many jobs at once.
const DESCRIPTORS_PER_JOB: usize = 8;
/// Number of threads that must remain beside a runtime's workers, for its blocking tasks.
const RESERVED_THREADS: usize = 8;

/// The number of descriptors that the process could still open when it first asked.
static FREE_DESCRIPTORS: LazyLock<usize> = LazyLock::new(|| {
    #[cfg(unix)]
    if let Some(limit) = rustix::process::getrlimit(rustix::process::Resource::Nofile).current {
        // The listing has a descriptor of its own.
        let open = std::fs::read_dir("/dev/fd").map_or(3, |open| open.count().saturating_sub(1));
        return usize::try_from(limit).unwrap_or(usize::MAX).saturating_sub(open);
    }
    usize::MAX
});

/// Returns the number of jobs, up to `wanted`, that may open files or connections at once. It is at least 1.
pub fn concurrency(wanted: usize) -> usize {
    wanted.min(FREE_DESCRIPTORS.saturating_sub(RESERVED_DESCRIPTORS) / DESCRIPTORS_PER_JOB).max(1)
}

/// Returns true if descriptors are so scarce that nothing optional may keep one open.
pub fn lacks_descriptors() -> bool {
    concurrency(2) == 1
}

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

/// Fails if the process began with fewer free descriptors.
pub fn demand_descriptors(count: usize) -> io::Result<()> {
    match count.saturating_sub(*FREE_DESCRIPTORS) {
        0 => Ok(()),
        missing => Err(io::Error::other(format!(
            "the limit on open files is too low: raise 'ulimit -n' by at least {missing}"
        ))),
    }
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
