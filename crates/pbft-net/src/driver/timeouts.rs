//! Adapts the timeouts of snapshot transfers to a slow network, but not to slow liars.

use std::collections::BTreeMap;

use crate::VerifyingKey;

/// Maximum number of times that the timeouts double. The lowest rate of a download is then 1 kB/s.
const MAX_DOUBLINGS: u32 = 10;

/// The number of doublings that each late peer would have needed.
#[derive(Default)]
pub(super) struct Timeouts(BTreeMap<VerifyingKey, u32>);

impl Timeouts {
    /// Records that a peer was late although the timeouts were doubled this often.
    pub(super) fn record_late(&mut self, peer: VerifyingKey, doublings: u32) {
        self.0.insert(peer, MAX_DOUBLINGS.min(doublings + 1));
    }

    /// Returns the doublings that f + 1 of the sources need, or all if they are fewer. A liar that was the only source
    /// thus loses its extra time as soon as an honest one connects.
    pub(super) fn doublings(
        &self,
        sources: impl IntoIterator<Item = VerifyingKey>,
        max_faulty: usize,
    ) -> u32 {
        let mut needed: Vec<_> =
            sources.into_iter().map(|key| self.0.get(&key).copied().unwrap_or(0)).collect();
        needed.sort_unstable_by(|a, b| b.cmp(a));
        needed.get(max_faulty).or(needed.last()).copied().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SigningKey;

    #[test]
    fn a_liar_gains_time_only_while_it_is_the_only_source() {
        let [liar, slow, fast] = [0, 1, 2].map(|seed| SigningKey::from_seed(&[seed; 32]).verifying_key());
        let mut timeouts = Timeouts::default();
        for _ in 0..12 {
            timeouts.record_late(liar, timeouts.doublings([liar], 1));
        }
        assert_eq!(timeouts.doublings([liar], 1), MAX_DOUBLINGS);
        assert_eq!(timeouts.doublings([liar, slow], 1), 0);
        assert_eq!(timeouts.doublings([liar, slow], 2), 0);

        timeouts.record_late(slow, 0);
        assert_eq!(timeouts.doublings([liar, slow, fast], 1), 1);
        assert_eq!(timeouts.doublings([liar, slow, fast], 2), 0);
    }
}
