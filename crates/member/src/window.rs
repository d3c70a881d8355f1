//! The window: the most that a node's own clients may have waiting to be ordered.
//!
//! Every accepted entry is queued on every link, so the window keeps those queues short, however much clients offer.
//! Its size in bytes is what the council has ordered for this node in the last timeout, within fixed limits. A single
//! size would either slow down fast lines, or take thin ones many terms.

use std::collections::VecDeque;

/// The largest window: a full batch.
const MAX: Load = Load { entries: 2048, bytes: 4 << 20 };
/// Size of the smallest window, in bytes.
const MIN_BYTES: usize = 512 << 10;
/// The piece of a request that may enter however little room is left. It holds an entry of any size.
const MIN_PIECE: Load = Load { entries: 128, bytes: 64 << 10 };

/// A number of entries, and their total size.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Load {
    /// Number of entries.
    pub entries: usize,
    /// Total size, in bytes.
    pub bytes: usize,
}

impl Load {
    /// Returns the sum of two loads.
    #[must_use]
    pub const fn plus(self, other: Self) -> Self {
        Self { entries: self.entries + other.entries, bytes: self.bytes + other.bytes }
    }

    /// Returns the room that another load leaves of this one.
    #[must_use]
    pub const fn minus(self, other: Self) -> Self {
        Self {
            entries: self.entries.saturating_sub(other.entries),
            bytes: self.bytes.saturating_sub(other.bytes),
        }
    }

    /// Returns true if either number is zero, so that nothing fits.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.entries == 0 || self.bytes == 0
    }

    /// Returns the first entries of a request that may enter this room, given their sizes, or `None` if it must wait.
    pub fn piece_of(self, sizes: impl Iterator<Item = usize>) -> Option<Self> {
        if self.is_empty() {
            return None;
        }
        let mut piece = Self::default();
        for bytes in sizes.take(self.entries.max(MIN_PIECE.entries)) {
            if piece.entries > 0 && piece.bytes + bytes > self.bytes.max(MIN_PIECE.bytes) {
                break;
            }
            piece = piece.plus(Self { entries: 1, bytes });
        }
        Some(piece)
    }
}

/// This node's recently executed entries, which determine the size of its window.
#[derive(Debug, Default)]
pub(crate) struct Window {
    /// For each batch, the time until which it counts and the bytes of this node's entries.
    recent: VecDeque<(u64, usize)>,
    bytes: usize,
}

impl Window {
    /// Counts executed bytes until some time.
    pub(crate) fn widen(&mut self, bytes: usize, until: u64) {
        self.recent.push_back((until, bytes));
        self.bytes += bytes;
    }

    /// Forgets the batches that no longer count.
    pub(crate) fn expire(&mut self, now: u64) {
        while let Some((_, bytes)) = self.recent.pop_front_if(|(until, _)| *until <= now) {
            self.bytes -= bytes;
        }
    }

    pub(crate) fn size(&self) -> Load {
        Load { bytes: self.bytes.clamp(MIN_BYTES, MAX.bytes), ..MAX }
    }
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use super::*;

    #[test]
    fn a_window_follows_the_last_timeout_within_its_limits() {
        let mut window = Window::default();
        window.widen(9 << 20, 1_000);
        window.widen(1 << 20, 1_500);
        for (now, bytes) in [(999, MAX.bytes), (1_000, 1 << 20), (1_500, MIN_BYTES)] {
            window.expire(now);
            assert_eq!(window.size().bytes, bytes);
        }
    }

    #[test]
    fn a_piece_fills_the_room_and_is_never_tiny() {
        let piece =
            |entries, bytes, size| Some(Load { entries, bytes }.piece_of(repeat_n(size, 999))?.entries);
        assert_eq!([piece(0, 9, 1), piece(9, 0, 1)], [None; 2]);
        assert_eq!([piece(500, 1 << 20, 1), piece(500, 1 << 20, 4 << 10)], [500, 256].map(Some));
        assert_eq!([piece(1, 1, 1), piece(1, 1, 4 << 10), piece(1, 1, 1 << 20)], [128, 16, 1].map(Some));
    }
}
