//! The portions in which the tiles and bundles of a flush are synced.
//!
//! A disk completes a sync only after all earlier writes, whatever their file. If a flush wrote megabytes at once, each
//! vote's sync of the journal would wait for them.

/// Minimum size of a portion, in bytes.
const MIN_BYTES: usize = 128 << 10;
/// Maximum ratio of the bytes already synced to a portion's size. So a large flush needs few syncs, and a slow disk
/// catches up.
const SHARE: usize = 64;

/// Divides a series of writes into portions.
#[derive(Debug, Default)]
pub(super) struct Portions {
    /// Number of bytes in the complete portions.
    complete: usize,
    /// Number of bytes in the current portion.
    current: usize,
}

impl Portions {
    /// Counts a write, and returns true if it completes a portion.
    pub(super) fn add(&mut self, bytes: usize) -> bool {
        self.current += bytes;
        let is_complete = self.current >= MIN_BYTES.max(self.complete / SHARE);
        if is_complete {
            self.complete += std::mem::take(&mut self.current);
        }
        is_complete
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn portions_are_small_but_few() {
        let syncs = |bytes: usize| {
            let mut portions = Portions::default();
            (0..bytes / 4096).filter(|_| portions.add(4096)).count()
        };
        assert_eq!([syncs(MIN_BYTES - 1), syncs(8 << 20)], [0, 64]);
        assert!(syncs(1 << 30) < 400);
    }
}
