//! The room that the letters of each author take.

use std::collections::BTreeMap;

/// Maximum number of letters of one author that a member keeps for others, or unread for its own reader.
pub const MAX_INBOX_OF_ONE: usize = 4_096;
/// Maximum size of these letters, as they are kept, in bytes.
pub const MAX_INBOX_BYTES_OF_ONE: usize = 16 << 20;
/// The letters and bytes of a share that files leave free for words.
pub(super) const RESERVE: (usize, usize) = (MAX_INBOX_OF_ONE / 8, MAX_INBOX_BYTES_OF_ONE / 8);

/// Number of letters and bytes of each author.
#[derive(Debug, Default)]
pub(super) struct Shares(BTreeMap<[u8; 32], (usize, usize)>);

impl Shares {
    /// Returns true if an author has room for `letters` more letters with `bytes` bytes in all.
    pub(super) fn has_room(&self, author: &[u8; 32], letters: usize, bytes: usize) -> bool {
        let (kept, taken) = self.0.get(author).copied().unwrap_or_default();
        kept + letters <= MAX_INBOX_OF_ONE && taken + bytes <= MAX_INBOX_BYTES_OF_ONE
    }

    pub(super) fn add(&mut self, author: [u8; 32], bytes: usize) {
        let share = self.0.entry(author).or_default();
        *share = (share.0 + 1, share.1 + bytes);
    }

    pub(super) fn subtract(&mut self, author: &[u8; 32], bytes: usize) {
        let Some(share) = self.0.get_mut(author) else { return };
        *share = (share.0.saturating_sub(1), share.1.saturating_sub(bytes));
        if share.0 == 0 {
            self.0.remove(author);
        }
    }
}
