//! Hashing of files on all cores, ahead of the one thread that judges them.

use std::{
    num::NonZero,
    sync::{
        OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use jurat_crypto::Digest;
use jurat_os::{descriptors::concurrency, files};

use crate::files::targets::{ListedFile, Target};

/// Runs `judge` with a function that returns the digest of the target at a position, if that is a readable regular file.
pub(super) fn with_digests<T>(
    targets: &[Target],
    judge: impl FnOnce(&dyn Fn(usize) -> Option<Digest>) -> T,
) -> T {
    if targets.len() < 2 {
        return judge(&|_| None);
    }
    let digests = vec![OnceLock::new(); targets.len()];
    let digest_at = |place: usize| *digests[place].get_or_init(|| hash(&targets[place]));
    let next = AtomicUsize::new(0);
    let claim = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|place| *place < targets.len());

    thread::scope(|scope| {
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        for _ in 1..concurrency(cores.min(targets.len()) + 1) {
            // If the system refuses a thread, the judge hashes the files itself.
            let _ = thread::Builder::new().spawn_scoped(scope, || {
                while let Some(place) = claim() {
                    digest_at(place);
                }
            });
        }
        let result = judge(&digest_at);
        // After a failure, the remaining files are not needed.
        next.store(targets.len(), Ordering::Relaxed);
        result
    })
}

/// Leaves pipes, links and errors to the matcher, which knows whether to read them and how to report them.
fn hash(target: &Target) -> Option<Digest> {
    let is_known = target.digest.is_some() && target.listed != Some(ListedFile::Compared);
    if is_known || target.problem.is_some() || !target.file.symlink_metadata().ok()?.is_file() {
        return None;
    }
    files::digest(&target.file).ok()
}
