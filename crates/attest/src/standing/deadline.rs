//! A short wait for a fresh checkpoint. A council that has just started shows its old one until the members have cosigned it
//! again, and a nightly job often starts with its machine. A newcomer is a member a moment before it has a new checkpoint.

use std::{
    sync::{Arc, OnceLock},
    thread::sleep,
    time::{Duration, Instant},
};

/// Time that all clones wait together. Connected members cosign within about a second.
const MAX_WAIT: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(250);

/// The end of a call's wait. Clones share it, so that a node that stays stale costs the time only once.
#[derive(Debug, Clone, Default)]
pub(crate) struct Deadline(Arc<OnceLock<Instant>>);

impl Deadline {
    /// Pauses before another attempt. Returns false if the time is used up.
    pub(crate) fn pause(&self) -> bool {
        let has_time = Instant::now() < *self.0.get_or_init(|| Instant::now() + MAX_WAIT);
        if has_time {
            sleep(PAUSE);
        }
        has_time
    }
}
