//! The pauses between two rounds with a source.

/// Maximum time for which a peer is left alone because of its `Retry-After`, in seconds: no peer can send a
/// node away for good.
pub(crate) const MAX_RETRY_AFTER_SECONDS: u64 = 3_600;

/// Rests between two runs of syncing, in seconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SyncTimes {
    /// Rest after a run in which a peer succeeded, or that had no peer to call.
    pub after_success: u64,
    /// Rest after the first failure; each further one in a row doubles it.
    pub after_failure: u64,
    /// The longest rest after failures. 0 turns doubling off: every failure is like the first.
    pub ceiling: u64,
}

impl Default for SyncTimes {
    /// Rests of 300 seconds after a success, and of 60 after a failure, doubling up to 1 800.
    fn default() -> Self {
        Self { after_success: 300, after_failure: 60, ceiling: 1_800 }
    }
}

impl SyncTimes {
    /// Returns the rest in milliseconds after `failures` consecutive failures: at least `retry_after` seconds,
    /// and up to a tenth more by `jitter`, which is drawn evenly from 0 to 65 535.
    pub(crate) fn rest(self, failures: u32, retry_after: u64, jitter: u16) -> u64 {
        let seconds = match failures.checked_sub(1) {
            None => self.after_success,
            Some(_) if self.ceiling == 0 => self.after_failure,
            Some(doublings) => {
                let factor = 1_u64.checked_shl(doublings).unwrap_or(u64::MAX);
                self.after_failure.saturating_mul(factor).min(self.ceiling)
            }
        };
        let millis = seconds.max(retry_after.min(MAX_RETRY_AFTER_SECONDS)).saturating_mul(1_000);
        millis.saturating_add((millis / 10).saturating_mul(jitter.into()) / u64::from(u16::MAX))
    }
}
