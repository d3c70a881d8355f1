//! Work on many files at a time.

use std::{num::NonZero, panic::resume_unwind, sync::mpsc, thread};

use crate::descriptors::concurrency;

/// Returns the number of threads for work that mostly computes, and sometimes waits for the disk.
pub fn busy_threads() -> usize {
    2 * thread::available_parallelism().map_or(1, NonZero::get)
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
