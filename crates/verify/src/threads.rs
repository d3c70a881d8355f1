//! Work on many files at a time.

use std::{num::NonZero, panic::resume_unwind, thread};

/// Maximum number of requests that are under way at a node. The manual's reverse proxy allows a reader twice as many.
pub(crate) const OPEN_REQUESTS: usize = 16;
/// Number of files that are asked about together, before any of their answers is used.
pub(crate) const FILES_AT_ONCE: usize = 8 * OPEN_REQUESTS;

/// Returns the number of threads for work that mostly computes, and sometimes waits for the disk.
pub fn busy_threads() -> usize {
    2 * thread::available_parallelism().map_or(1, NonZero::get)
}

/// Divides items among threads, and returns their results in order. Each thread gets neighbouring items.
pub fn in_parallel<T: Send, R: Send>(
    threads: usize,
    mut all: Vec<T>,
    act: impl Fn(Vec<T>) -> Vec<R> + Sync,
) -> Vec<R> {
    let (share, act) = (all.len().div_ceil(threads), &act);
    thread::scope(|scope| {
        let mut others = Vec::new();
        while all.len() > share {
            let last = all.split_off(all.len() - share);
            others.push(scope.spawn(move || act(last)));
        }
        let mut results = act(all);
        for other in others.into_iter().rev() {
            results.append(&mut other.join().unwrap_or_else(|panic| resume_unwind(panic)));
        }
        results
    })
}
