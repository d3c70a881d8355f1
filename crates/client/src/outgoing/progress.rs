//! The progress of one response, which tells a stalled server from a slow link.

use std::time::Duration;

use tokio::{
    sync::watch,
    time::{Instant, timeout_at},
};

/// Bytes per second below which a response counts as stalled.
const LEAST_SPEED: u64 = 256;

/// The time up to which a response has kept the [`LEAST_SPEED`], once it has begun. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Progress(watch::Sender<Option<Instant>>);

impl Progress {
    /// Records the arrival of the header, or of some bytes of the body. A fast start earns no time for a later stall.
    pub(crate) fn advance(&self, bytes: usize) {
        let now = Instant::now();
        let earned = Duration::from_millis(bytes as u64 * 1000 / LEAST_SPEED);
        self.0.send_modify(|mark| *mark = Some(mark.map_or(now, |mark| now.min(mark + earned))));
    }

    pub(super) fn has_begun(&self) -> bool {
        self.0.borrow().is_some()
    }

    /// Returns when the response has stalled for `limit`, or has not begun by `begin_by`.
    pub(super) async fn until_overdue(&self, begin_by: Option<Instant>, limit: Duration) {
        let mut marks = self.0.subscribe();
        loop {
            let mark = *marks.borrow_and_update();
            if let Some(deadline) = mark.map(|mark| mark + limit).or(begin_by) {
                if timeout_at(deadline, marks.changed()).await.is_err() {
                    return;
                }
            } else {
                // The channel can't close, since `self` is its sender.
                let _ = marks.changed().await;
            }
        }
    }
}
