//! The bundles that were last verified against one checkpoint. Threads get neighbouring files, and would each hash the same
//! 256 entries to read a few of them.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use crate::{Failure, source::tiles::OpenedLog};

/// Maximum number of kept bundles. Each has up to 16 MiB.
const MAX_BUNDLES: usize = 4;

/// The verified entries of a bundle.
pub(super) type Bundle = Result<Arc<[Vec<u8>]>, Failure>;

/// The bundles with their indexes, the oldest first.
#[derive(Default)]
pub(super) struct Bundles(Mutex<VecDeque<(u64, Arc<OnceLock<Bundle>>)>>);

impl Bundles {
    /// Reads a bundle, unless another thread has just done so. `log` must always be at the same checkpoint.
    pub(super) fn get(&self, log: &OpenedLog, index: u64) -> Bundle {
        self.slot(index).get_or_init(|| log.bundle(index).map(Arc::from)).clone()
    }

    fn slot(&self, index: u64) -> Arc<OnceLock<Bundle>> {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A failure may pass, so only the threads that have waited for it share it.
        kept.retain(|(_, slot)| slot.get().is_none_or(Result::is_ok));
        if let Some((_, slot)) = kept.iter().find(|(known, _)| *known == index) {
            return slot.clone();
        }
        if kept.len() == MAX_BUNDLES {
            kept.pop_front();
        }
        let slot = Arc::new(OnceLock::new());
        kept.push_back((index, slot.clone()));
        slot
    }
}
