//! Work on many files at a time.

use std::{num::NonZero, panic::resume_unwind, sync::mpsc, thread};

#[cfg(feature = "online")]
pub(crate) use jurat_client::concurrency;

/// Maximum number of requests that are under way at a node. The manual's reverse proxy allows a reader twice as many.
pub(crate) const OPEN_REQUESTS: usize = 16;
/// Number of files that are asked about together, before any of their answers is used.
pub(crate) const FILES_AT_ONCE: usize = 8 * OPEN_REQUESTS;

/// Returns the number of threads for work that mostly computes, and sometimes waits for the disk.
pub fn busy_threads() -> usize {
    2 * thread::available_parallelism().map_or(1, NonZero::get)
}

/// Returns the number of jobs, up to `wanted`, for which the process has enough descriptors.
#[cfg(not(feature = "online"))]
pub(crate) const fn concurrency(wanted: usize) -> usize {
    wanted
}

/// Divides items among up to this many threads, and returns their results in order. Each thread gets neighbouring items.
pub fn in_parallel<T: Send, R: Send>(
    threads: usize,
    mut all: Vec<T>,
    act: impl Fn(Vec<T>) -> Vec<R> + Sync,
) -> Vec<R> {
    let act = &act;
    thread::scope(|scope| {
        // The shares depend on the number of threads that the system allows, so those start first.
        let start = |_| {
            let (sender, share) = mpsc::channel();
            let thread = thread::Builder::new().spawn_scoped(scope, move || share.recv().map(act)).ok()?;
            Some((sender, thread))
        };
        let others: Vec<_> = (1..concurrency(threads).min(all.len())).map_while(start).collect();
        for (served, (sender, _)) in others.iter().enumerate() {
            let share = all.len() / (others.len() + 1 - served);
            let _ = sender.send(all.split_off(all.len() - share));
        }

        let mut results = act(all);
        for (_, other) in others.into_iter().rev() {
            results.extend(other.join().unwrap_or_else(|panic| resume_unwind(panic)).into_iter().flatten());
        }
        results
    })
}
