//! The copies of the registry for queries and for admission.
//!
//! Queries can't use the core's own registry, since one that takes a second would delay the ordering of
//! entries. So they read a copy, which replays the operations that the core executed. The core only
//! queues them. Readers apply them before they read.
//!
//! An update waits for the copy's readers, and later readers wait for the update. Admission therefore has a copy of its
//! own, which no query holds.

use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_member::{Core, Ledger, RegistryStep};
use jurat_store::{LogError, LogReader};
use jurat_trust::{KeyBytes, OrderedTime, Registry, Roster};
use tracing::error;

use crate::clock_jumps::WatchedClock;

/// Maximum distance between the clock and the time for which queries are answered, in milliseconds. An update has to wait for
/// readers.
const FRESH_MS: u64 = 1_000;

/// The registry at a size of the log.
pub struct Seen {
    /// The registry.
    pub registry: Registry,
    /// Size of the log.
    pub size: TreeSize,
    /// Root of the log.
    pub root: Digest,
}

/// The registry as it is read outside the core.
pub struct RegistryView {
    queries: RegistryCopy,
    admission: RegistryCopy,
}

/// One copy of the registry.
pub struct RegistryCopy {
    seen: RwLock<Seen>,
    /// Operations executed since the last update. The lock is held only for moments, so the core never waits
    /// for a reader.
    pending: Mutex<Vec<RegistryStep>>,
    /// The present members, whose votes the answers count.
    roster: Mutex<Roster>,
    clock: Arc<WatchedClock>,
}

impl RegistryView {
    /// Copies the core's present registry.
    pub(crate) fn new<L: Ledger>(core: &Core<L>, clock: &Arc<WatchedClock>) -> Self {
        Self {
            queries: RegistryCopy::new(core, clock.clone()),
            admission: RegistryCopy::new(core, clock.clone()),
        }
    }

    const fn copies(&self) -> [&RegistryCopy; 2] {
        [&self.queries, &self.admission]
    }

    /// Notes a change of the council.
    pub(crate) fn set_council(&self, history: &CouncilHistory) {
        for copy in self.copies() {
            *copy.roster.lock().unwrap_or_else(PoisonError::into_inner) = history.roster(history.epoch());
        }
    }

    /// Queues executed batches.
    pub(crate) fn push(&self, steps: Vec<RegistryStep>) {
        self.admission.push(steps.clone());
        self.queries.push(steps);
    }

    /// Updates the copies that nobody is reading.
    pub(crate) fn catch_up(&self) {
        self.copies().into_iter().for_each(RegistryCopy::catch_up);
    }

    /// Returns the registry with everything executed so far. May wait for other readers, so don't call this
    /// on a thread that serves sockets.
    pub fn read(&self) -> RwLockReadGuard<'_, Seen> {
        self.queries.read()
    }

    /// Like [`read`](Self::read), for a question about a key whose revocation may be in the log alone.
    pub fn read_about(&self, key: &KeyBytes, log: &LogReader) -> Result<RwLockReadGuard<'_, Seen>, LogError> {
        let seen = self.read();
        let notice = if seen.registry.may_be_unlisted(key) { log.self_revocation(key)? } else { None };
        let Some(notice) = notice else { return Ok(seen) };
        drop(seen);

        let mut seen = self.queries.seen.write().unwrap_or_else(PoisonError::into_inner);
        seen.registry.recall(notice);
        Ok(RwLockWriteGuard::downgrade(seen))
    }

    /// Returns a recent state of the registry, or `None` if that would require waiting.
    pub fn glance(&self) -> Option<RwLockReadGuard<'_, Seen>> {
        self.queries.glance()
    }

    /// Returns the copy that decides whether a submission is accepted. Queries must not use it.
    pub const fn for_admission(&self) -> &RegistryCopy {
        &self.admission
    }
}

impl RegistryCopy {
    fn new<L: Ledger>(core: &Core<L>, clock: Arc<WatchedClock>) -> Self {
        let (size, root) = core.view().head;
        let roster = core.history().roster(core.history().epoch());
        let mut seen = Seen { registry: core.registry().clone(), size, root };
        seen.registry.set_roster(roster.clone());
        Self { seen: RwLock::new(seen), pending: Mutex::default(), roster: Mutex::new(roster), clock }
    }

    fn roster(&self) -> Roster {
        self.roster.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn push(&self, steps: Vec<RegistryStep>) {
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        for step in steps {
            // Batches without operations only advance the time, so they can be merged.
            match pending.last_mut() {
                Some(last) if last.operations.is_empty() => *last = step,
                _ => pending.push(step),
            }
        }
    }

    /// Applies the operations that were executed, unless somebody is reading. Time alone is not worth the write lock.
    pub(crate) fn catch_up_operations(&self) {
        let has_operations = |step: &RegistryStep| !step.operations.is_empty();
        let is_behind =
            self.pending.lock().unwrap_or_else(PoisonError::into_inner).iter().any(has_operations);
        if is_behind {
            self.catch_up();
        }
    }

    /// Updates the registry unless somebody is reading it.
    fn catch_up(&self) {
        if let Ok(seen) = self.seen.try_write() {
            self.replay(seen);
        }
    }

    /// Returns the registry with everything executed so far. May wait for other readers, so don't call this
    /// on a thread that serves sockets.
    pub fn read(&self) -> RwLockReadGuard<'_, Seen> {
        let is_behind = !self.pending.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
        let seen = self.seen.read().unwrap_or_else(PoisonError::into_inner);
        // The clock may have been set back, but no answer is for a time before the last batch.
        let now = self.clock.believed().0.max(seen.registry.time().0);
        let is_stale =
            seen.registry.now().0.abs_diff(now) > FRESH_MS || seen.registry.roster() != Some(&self.roster());
        drop(seen);

        if is_behind || is_stale {
            self.replay(self.seen.write().unwrap_or_else(PoisonError::into_inner));
        }
        self.seen.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a recent state of the registry, or `None` if that would require waiting.
    pub(crate) fn glance(&self) -> Option<RwLockReadGuard<'_, Seen>> {
        self.seen.try_read().ok()
    }

    fn replay(&self, mut seen: RwLockWriteGuard<'_, Seen>) {
        let steps = std::mem::take(&mut *self.pending.lock().unwrap_or_else(PoisonError::into_inner));
        seen.registry.forget_unlisted();
        for RegistryStep { time, operations, size, root } in steps {
            // The copy began with the batches that a start executed again.
            if size <= seen.size {
                continue;
            }
            let mut outcome = seen.registry.advance(time).map(drop);
            for operation in &operations {
                outcome = outcome.and(seen.registry.apply(operation, time).map(drop));
            }
            if let Err(error) = outcome {
                // This can't happen: both registries execute the same operations.
                error!(%error, "the registry that is read differs from the one that is executed");
            }
            (seen.size, seen.root) = (size, root);
        }
        seen.registry.set_roster(self.roster());
        seen.registry.settle();
        seen.registry.answer_as_of(OrderedTime(self.clock.believed().0));
    }
}

#[cfg(test)]
mod tests;
