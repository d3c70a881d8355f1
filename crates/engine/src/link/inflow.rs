//! Limits on the data that a member may send. They persist when its link is replaced.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use jurat_codec::MAX_ENCODED;
use jurat_gossip::{Budget, Verdict};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::sleep,
};

use super::counters::Count;

/// Maximum number of bytes per second, and at once.
const BYTES_PER_SECOND: u64 = 128 << 20;
const BYTES_AT_ONCE: u64 = 256 << 20;
/// Minimum cost of a frame or an encrypted message, in bytes. It limits a member to 8 192 a second.
const MIN_PRICE: usize = 16 << 10;
/// Minimum pause of a link in milliseconds, so that a flood wakes its thread rarely.
const MIN_PAUSE: u64 = 10;
/// Maximum size of the frames that wait for the driver, in bytes. Beyond that, the link is not read.
const WAITING_BYTES: usize = 2 * MAX_ENCODED;
/// Decoding a member's frames may take `1 / SHARES` of the time. Many tiny items cost far more than their bytes.
const SHARES: u32 = 8;
/// Time for which a member may use that share in advance.
const ADVANCE: Duration = Duration::from_secs(1);
/// Maximum time that is charged for a byte, in nanoseconds. The machine may have been paused meanwhile.
const MAX_NANOS_PER_BYTE: u64 = 20;
/// Maximum size of a frame that is decoded on the thread of all links, in bytes.
const QUICK_BYTES: usize = 256 << 10;

/// The limits on frames from one member.
#[derive(Debug)]
pub(crate) struct Inflow {
    /// The member's part of [`LinkCounters::received_bytes`](super::LinkCounters::received_bytes).
    pub(super) received_bytes: Count,
    start: Instant,
    budget: Mutex<Budget>,
    room: Arc<Semaphore>,
    /// Time until which the share for decoding is used up. It is locked while a frame is decoded.
    used_until: Arc<tokio::sync::Mutex<Instant>>,
}

/// The room of a frame that waits for the driver.
pub(crate) type Room = OwnedSemaphorePermit;

impl Default for Inflow {
    fn default() -> Self {
        Self {
            received_bytes: Count::default(),
            start: Instant::now(),
            budget: Mutex::new(Budget::new(BYTES_PER_SECOND, BYTES_AT_ONCE, 0)),
            room: Arc::new(Semaphore::new(WAITING_BYTES)),
            used_until: Arc::new(Instant::now().into()),
        }
    }
}

impl Inflow {
    /// Returns the cost in bytes of a frame that arrived in a number of encrypted messages.
    pub(super) fn price(bytes: usize, messages: usize) -> usize {
        messages.saturating_mul(MIN_PRICE).clamp(MIN_PRICE, MAX_ENCODED).max(bytes)
    }

    /// Waits until this many bytes may be decoded. Returns true if it had to wait.
    pub(super) async fn pay_for(&self, bytes: usize) -> bool {
        let debt = self.used_until.lock().await.saturating_duration_since(Instant::now() + ADVANCE);
        let mut has_waited = !debt.is_zero();
        if has_waited {
            sleep(debt).await;
        }

        loop {
            let now = u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX);
            let verdict = self.budget.lock().unwrap_or_else(PoisonError::into_inner).spend(bytes as u64, now);
            let Verdict::Wait(wait) = verdict else { return has_waited };
            has_waited = true;
            sleep(Duration::from_millis(wait.max(MIN_PAUSE))).await;
        }
    }

    /// Runs a decoder. Its time is charged even if the bytes are malformed, or if their link ends meanwhile.
    pub(super) async fn decode<T: Send + 'static>(
        &self,
        bytes: &[u8],
        decoder: impl FnOnce(&[u8]) -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let mut used_until = self.used_until.clone().lock_owned().await;
        let decode = move |bytes: &[u8]| {
            let began = Instant::now();
            let decoded = decoder(bytes);
            let took = began.elapsed().min(Duration::from_nanos(MAX_NANOS_PER_BYTE * bytes.len() as u64));
            *used_until = began.max(*used_until) + took * SHARES;
            decoded
        };
        if bytes.len() <= QUICK_BYTES {
            return decode(bytes);
        }

        let bytes = bytes.to_vec();
        tokio::task::spawn_blocking(move || decode(&bytes)).await.ok()?
    }

    /// Waits until there is room for a frame of this many bytes, at most [`MAX_ENCODED`].
    pub(super) async fn room_for(&self, bytes: usize) -> Option<Room> {
        self.room.clone().acquire_many_owned(u32::try_from(bytes).ok()?).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use jurat_member::Frame;

    use super::*;

    #[test]
    fn small_and_scattered_frames_cost_more_than_their_size() {
        assert_eq!(Inflow::price(100, 0), MIN_PRICE);
        assert_eq!(Inflow::price(100, 100), 100 * MIN_PRICE);
        assert_eq!(Inflow::price(1 << 20, 17), 1 << 20);
    }

    #[tokio::test]
    async fn decoding_is_charged_even_in_vain_and_delays_the_next_frame() {
        let inflow = Inflow::default();
        *inflow.used_until.lock().await += Duration::from_hours(1);
        for count in [QUICK_BYTES / 16, QUICK_BYTES / 4] {
            let frame = Frame::Entries(vec![jurat_codec::EntryBytes([].into()); count]);
            let bytes = frame.encode();
            for (bytes, expected) in [(&bytes[..], Some(frame)), (&bytes[..bytes.len() - 1], None)] {
                let before = *inflow.used_until.lock().await;
                assert_eq!(inflow.decode(bytes, |bytes| Frame::decode(bytes).ok()).await, expected);
                assert!(*inflow.used_until.lock().await > before);
            }
        }
        assert!(tokio::time::timeout(Duration::from_millis(20), inflow.pay_for(1)).await.is_err());
    }

    #[tokio::test]
    async fn a_member_fills_no_more_than_its_room() {
        let inflow = Inflow::default();
        let frames = [inflow.room_for(MAX_ENCODED).await, inflow.room_for(MAX_ENCODED).await];
        assert!(frames.iter().all(Option::is_some));
        let more = tokio::time::timeout(Duration::from_millis(20), inflow.room_for(1)).await;
        assert!(more.is_err(), "the link is not read meanwhile");
        drop(frames);
        assert!(inflow.room_for(1).await.is_some());
    }

    #[tokio::test]
    async fn who_sends_too_much_waits_for_all_of_it() {
        let inflow = Inflow::default();
        assert!(!inflow.pay_for(256 << 20).await);
        // The budget refills while this thread pauses, so the first frames may pass at once.
        let mut frames = 1_u32;
        while !inflow.pay_for(8 << 20).await {
            frames += 1;
            assert!(frames < 10_000, "nobody waits");
        }
        assert!(inflow.start.elapsed() >= Duration::from_millis(50) * frames);
    }
}
