//! Batches that the driver's thread checks itself.
//!
//! While little else is in progress, the driver would only wait for a worker. Changing threads costs wake-ups and cache
//! misses.

use std::time::{Duration, Instant};

use jurat_member::EntryBytes;

/// Maximum number of entries in a light batch, and in progress beside it. Their check takes about as long as their execution.
const MAX_ENTRIES: usize = 256;
/// Maximum size of an entry in a light batch, in bytes.
const MAX_BYTES: usize = 1024;
/// Light batches may take `1 / SHARES` of the driver's time, since senders choose how often they come.
const SHARES: u32 = 4;
/// Time for which the share may be used in advance.
const ADVANCE: Duration = Duration::from_millis(50);

/// Decides which batches the driver's thread checks.
#[derive(Debug, Default)]
pub(super) struct LightBatches {
    /// The time until which the share is used up.
    used_until: Option<Instant>,
}

impl LightBatches {
    /// Returns true if the driver's thread should check these entries while `in_progress` others keep the council busy.
    pub(super) fn admit<'a>(
        &self,
        now: Instant,
        mut entries: impl Iterator<Item = &'a EntryBytes>,
        in_progress: usize,
    ) -> bool {
        // Other kinds of entries may have many keys and signatures.
        let is_cheap = |entry: &EntryBytes| entry.0.len() <= MAX_BYTES && jurat_log::is_attestation(&entry.0);
        in_progress <= MAX_ENTRIES
            && self.used_until.is_none_or(|until| until <= now + ADVANCE)
            && entries.by_ref().take(MAX_ENTRIES).all(is_cheap)
            && entries.next().is_none()
    }

    /// Counts the time that a check took on the driver's thread.
    pub(super) fn charge(&mut self, began: Instant, ended: Instant) {
        let from = self.used_until.map_or(began, |until| until.max(began));
        // The charge is limited, because the machine may have been paused meanwhile.
        self.used_until = Some(from + (ended - began).min(Duration::from_secs(1)) * SHARES);
    }
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use super::*;

    /// Returns bytes that begin like an entry of a kind.
    fn entry(kind: u8, bytes: usize) -> EntryBytes {
        EntryBytes([1, kind].into_iter().cycle().take(bytes).collect())
    }

    #[test]
    fn only_few_small_attestations_of_a_quiet_council_are_light() {
        let (light, now, small) = (LightBatches::default(), Instant::now(), entry(1, MAX_BYTES));
        assert!(light.admit(now, repeat_n(&small, MAX_ENTRIES), MAX_ENTRIES));
        assert!(!light.admit(now, repeat_n(&small, MAX_ENTRIES + 1), 0));
        assert!(!light.admit(now, repeat_n(&small, 1), MAX_ENTRIES + 1));
        for other in [entry(1, MAX_BYTES + 1), entry(2, 100), entry(3, 66), entry(4, 100), entry(1, 0)] {
            assert!(!light.admit(now, [&small, &other].into_iter(), 0));
        }
    }

    #[test]
    fn endless_light_batches_take_a_quarter_of_the_time() {
        let (mut light, start, small) = (LightBatches::default(), Instant::now(), entry(1, 100));
        let (step, mut admitted) = (Duration::from_millis(5), 0);
        for now in (0..1000).map(|steps| start + step * steps) {
            if light.admit(now, repeat_n(&small, 1), 0) {
                light.charge(now, now + step);
                admitted += 1;
            }
        }
        assert!((250..=255).contains(&admitted), "{admitted} of 1000");
    }
}
