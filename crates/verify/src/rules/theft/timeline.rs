//! Lower bounds on the times of entries, from the batch times in certified checkpoints.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

use jurat_log::{BatchStamp, Endorsement, UnixMillis};

use crate::rules::anchor::Anchor;

/// Time by which a batch may be dated ahead of an honest member's clock, in milliseconds. Members refuse to order one
/// that is further ahead.
const MAX_CLOCK_SKEW: u64 = 30_000;

/// The batch that made the log grow to a size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stamp {
    sequence: u64,
    size: u64,
    time: UnixMillis,
}

impl Stamp {
    /// Returns the stamp of a checkpoint, if a quorum of the members has signed it.
    pub(crate) fn of(endorsement: &Endorsement) -> Option<Self> {
        if !endorsement.extensions_agreed {
            return None;
        }
        let BatchStamp { sequence, time, .. } = BatchStamp::of(&endorsement.checkpoint).ok()??;
        Some(Self { sequence, size: endorsement.checkpoint.size().value(), time })
    }

    /// Returns true if the batch can't have been ordered before a time.
    pub(crate) const fn is_later_than(self, time: UnixMillis) -> bool {
        is_later(self.time, time)
    }
}

const fn is_later(batch: UnixMillis, time: UnixMillis) -> bool {
    batch.0.saturating_sub(MAX_CLOCK_SKEW) >= time.0
}

/// Returns the time that every batch dated `time` or later is proven to come after.
pub(crate) const fn without_skew(time: UnixMillis) -> UnixMillis {
    UnixMillis(time.0.saturating_sub(MAX_CLOCK_SKEW))
}

/// The stamps of checkpoints that are proven to be in one log's history.
#[derive(Default)]
pub(crate) struct Timeline {
    stamps: RefCell<BTreeSet<Stamp>>,
    /// The entries from each index on were ordered in a batch with this time, or in a later one.
    bounds: RefCell<BTreeMap<u64, UnixMillis>>,
}

impl Timeline {
    /// Adds a checkpoint. The caller has proven it to be in the log's history.
    pub(crate) fn add(&self, endorsement: &Endorsement) {
        if let Some(stamp) = Stamp::of(endorsement) {
            self.insert(stamp);
        }
    }

    /// Adds the checkpoints that another source has proven to be in the same history.
    pub(crate) fn merge(&self, other: &Self) {
        for stamp in other.stamps.borrow().iter() {
            self.insert(*stamp);
        }
    }

    fn insert(&self, stamp: Stamp) {
        if !self.stamps.borrow_mut().insert(stamp) {
            return;
        }
        // A checkpoint shows only that its last entry is of its batch. The sequence before it shows where the batch begins.
        self.bound(stamp.size.saturating_sub(1), stamp.time);
        for before in self.of_sequence(stamp.sequence.checked_sub(1)) {
            self.bound(before.size, stamp.time);
        }
        for next in self.of_sequence(stamp.sequence.checked_add(1)) {
            self.bound(stamp.size, next.time);
        }
    }

    fn of_sequence(&self, sequence: Option<u64>) -> Vec<Stamp> {
        let Some(sequence) = sequence else { return Vec::new() };
        let first = Stamp { sequence, size: 0, time: UnixMillis(0) };
        self.stamps.borrow().range(first..).take_while(|stamp| stamp.sequence == sequence).copied().collect()
    }

    fn bound(&self, index: u64, time: UnixMillis) {
        let mut bounds = self.bounds.borrow_mut();
        let known = bounds.entry(index).or_insert(time);
        *known = time.max(*known);
    }

    /// Returns true if the entry at an index can't have been ordered before a time.
    pub(crate) fn proves_later(&self, index: u64, time: UnixMillis) -> bool {
        self.bounds.borrow().range(..=index).rev().any(|(_, batch)| is_later(*batch, time))
    }

    /// Returns true if no checkpoint that covers an entry denies that it was ordered after a time. Batch times only rise, so
    /// only former members can make such a checkpoint beside a proof of the opposite.
    pub(crate) fn allows_later(&self, index: u64, time: UnixMillis) -> bool {
        self.stamps.borrow().iter().all(|stamp| stamp.size <= index || stamp.is_later_than(time))
    }

    /// Returns true if the present council's own checkpoints prove an entry to be later than a time. For an entry of an ended
    /// epoch, they must prove that of the council's first entry.
    pub(crate) fn confirms_later(&self, index: u64, time: UnixMillis, anchor: &Anchor) -> bool {
        let Some(step) = anchor.history().and_then(|history| history.steps().last()) else {
            return self.proves_later(index, time);
        };
        let change = Stamp { sequence: step.link.sequence().0, size: step.size.value(), time: UnixMillis(0) };
        let present = Self::default();
        present.insert(change);
        for stamp in self.stamps.borrow().iter().filter(|stamp| stamp.size > change.size) {
            present.insert(*stamp);
        }
        present.proves_later(index.max(change.size), time)
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    proptest! {
        /// Each batch has a number of entries, a delay, a clock that is ahead, and may be hidden from the reader.
        #[test]
        fn no_choice_of_checkpoints_proves_an_earlier_entry_to_be_later(
            batches in vec((0..4_u64, 1..40_000_u64, 0..=MAX_CLOCK_SKEW, any::<bool>()), 1..12),
            theft in 100_000..300_000_u64,
            is_reversed: bool,
        ) {
            let mut now = 100_000;
            let mut true_times = Vec::new();
            let mut shown = Vec::new();
            for (sequence, (entries, delay, ahead, is_shown)) in (1..).zip(batches) {
                now += delay;
                true_times.extend((0..entries).map(|_| now));
                if is_shown && entries > 0 {
                    shown.push(Stamp { sequence, size: true_times.len() as u64, time: UnixMillis(now + ahead) });
                }
            }
            if is_reversed {
                shown.reverse();
            }
            let timeline = Timeline::default();
            for stamp in &shown {
                timeline.insert(*stamp);
            }

            for (index, true_time) in (0..).zip(true_times) {
                let follows_earlier = |late: &Stamp| {
                    shown.iter().any(|before| before.sequence + 1 == late.sequence && before.size <= index)
                };
                let mut late = shown.iter().filter(|stamp| stamp.time.0 >= theft + MAX_CLOCK_SKEW);
                let is_void = late.any(|late| late.size <= index + 1 || follows_earlier(late));
                prop_assert_eq!(timeline.proves_later(index, UnixMillis(theft)), is_void);
                prop_assert!(!is_void || true_time >= theft);
            }
        }
    }
}
