//! Detection of a slow link, on which repeated frames are left out.
//!
//! The core repeats a message if it has no effect within about a timeout. On a slow line the original is then
//! still under way, and the copies would fill the line until nothing new gets through.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
    time::Duration,
};

use tokio::time::Instant;

/// Time for which frames must wait without a break for the link to be slow.
const BUSY: Duration = Duration::from_millis(500);
/// Time for which a link stays slow after that, and time between two copies of a frame while the link is behind.
/// Copies must pass eventually, because the member may have dropped the original.
const REST: Duration = Duration::from_secs(5);
/// Time after the last write for which copies are still left out, because the kernel may hold the original.
const LINGER: Duration = Duration::from_secs(1);
/// Size in bytes below which copies cost too little to be left out. Votes are smaller.
const SMALL: usize = 512;
/// Maximum number of frames that are remembered.
const MAX_RECENT: usize = 1024;

/// The recent load of one link.
#[derive(Debug, Default)]
pub(super) struct Congestion {
    /// The time since which frames have been waiting or being written.
    busy_since: Option<Instant>,
    /// End of the last period in which the link was busy for too long.
    drained_at: Option<Instant>,
    /// Keyed hashes of the frames that were queued while the link was slow, each with its time.
    recent: HashMap<u64, Instant>,
    hasher: RandomState,
}

impl Congestion {
    pub(super) fn is_slow(&self) -> bool {
        self.was_behind(REST)
    }

    fn was_behind(&self, within: Duration) -> bool {
        self.is_behind() || self.drained_at.is_some_and(|at| at.elapsed() < within)
    }

    pub(super) fn is_behind(&self) -> bool {
        self.busy_since.is_some_and(|since| since.elapsed() > BUSY)
    }

    /// Records a frame for the link. Returns false if it is a copy that is to be left out.
    pub(super) fn admit(&mut self, frame: &[u8]) -> bool {
        if frame.len() >= SMALL && self.is_slow() {
            let hash = self.hasher.hash_one(frame);
            if self.was_behind(LINGER) && self.recent.get(&hash).is_some_and(|at| at.elapsed() < REST) {
                return false;
            }
            if self.recent.len() >= MAX_RECENT {
                self.recent.clear();
            }
            self.recent.insert(hash, Instant::now());
        }
        self.busy_since.get_or_insert_with(Instant::now);
        true
    }

    /// Records that all admitted frames are written.
    pub(super) fn drain(&mut self) {
        if self.is_behind() {
            self.drained_at = Some(Instant::now());
        }
        self.busy_since = None;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_link_that_keeps_up_carries_every_copy() {
        let mut link = Congestion::default();
        for _ in 0..10 {
            assert!(link.admit(&[1; SMALL]) && link.admit(&[1; SMALL]));
            sleep(BUSY / 2).await;
            link.drain();
        }
        assert!(!link.is_slow());
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_link_carries_large_copies_rarely() {
        let mut link = Congestion::default();
        link.admit(&[0]);
        sleep(2 * BUSY).await;
        let frames = [&[1; SMALL][..], &[2; SMALL], &[3; SMALL - 1]];
        assert_eq!(frames.map(|frame| link.admit(frame)), [true; 3]);
        assert_eq!(frames.map(|frame| link.admit(frame)), [false, false, true]);
        sleep(REST).await;
        assert_eq!(frames.map(|frame| link.admit(frame)), [true; 3]);
        // The kernel still holds the last frames.
        link.drain();
        assert!(!link.admit(frames[0]));
        sleep(LINGER).await;
        assert!(link.admit(frames[0]) && link.is_slow());
        link.drain();
        sleep(REST).await;
        assert!(!link.is_slow());
    }
}
