//! Pauses of a batch. It has up to thousands of temporary files among the user's, which must not outlast the process.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// A handle that pauses a [`Batch`](crate::Batch) from another thread.
#[derive(Debug, Clone, Default)]
pub struct Pause(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<PauseState>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct PauseState {
    /// Number of steps that have temporary files.
    busy: usize,
    /// Number of threads that want a pause.
    pausing: usize,
}

/// A step with temporary files. No pause begins until it is dropped.
pub(super) struct Busy(Pause);

impl Pause {
    /// Waits until the batch has saved the receipts that it is writing, and then runs `act`, which may end the process.
    /// The batch makes no temporary files meanwhile.
    pub fn during<T>(&self, act: impl FnOnce() -> T) -> T {
        self.change(|state| state.pausing += 1);
        drop(self.wait_until(|state| state.busy == 0));
        let result = act();
        self.change(|state| state.pausing -= 1);
        result
    }

    /// Begins a step with temporary files, as soon as nobody wants a pause.
    pub(super) fn busy(&self) -> Busy {
        self.wait_until(|state| state.pausing == 0).busy += 1;
        Busy(self.clone())
    }

    fn change(&self, change: impl FnOnce(&mut PauseState)) {
        change(&mut self.wait_until(|_| true));
        self.0.changed.notify_all();
    }

    fn wait_until(&self, holds: impl Fn(&PauseState) -> bool) -> MutexGuard<'_, PauseState> {
        let state = self.0.state.lock().unwrap_or_else(PoisonError::into_inner);
        self.0.changed.wait_while(state, |state| !holds(state)).unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.change(|state| state.busy -= 1);
    }
}
