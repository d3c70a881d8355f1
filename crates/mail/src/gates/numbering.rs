//! Numbers in posts, by which a reader's node notices those that never arrived.
//!
//! ```text
//! content = 00 "jurat" 00 03 || number among the author's posts (u32) || epoch of its previous post (u64) || post
//! ```

use std::collections::{BTreeMap, VecDeque};

use jurat_crypto::{ByteReader, Digest};
use jurat_gates::Post;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

const MARK: [u8; 8] = *b"\0jurat\0\x03";
/// Maximum number of remembered gaps in a gate.
const MAX_GAPS: usize = 1_024;

/// Posts that were skipped, with numbers from `first` up to and without `end`.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SkippedPosts {
    author: [u8; 32],
    first: u32,
    end: u32,
    /// Number of the posts that have not come since.
    missing: u32,
    /// The post that followed them.
    before: Digest,
}

/// The numbers of the posts in one gate.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Numbering {
    /// The epoch in which this node joined. It does not miss the posts of earlier ones.
    pub(super) joined: u64,
    /// Number and epoch of this node's last post.
    own: (u32, u64),
    /// The highest number of each other member.
    highest: BTreeMap<[u8; 32], u32>,
    gaps: VecDeque<SkippedPosts>,
}

impl Numbering {
    /// Returns the content with the number of this node's next post.
    pub(super) fn numbered(&self, content: &[u8]) -> Zeroizing<Vec<u8>> {
        let (last, epoch) = self.own;
        Zeroizing::new(
            [&MARK[..], &last.saturating_add(1).to_be_bytes(), &epoch.to_be_bytes(), content].concat(),
        )
    }

    /// Records that this node has made a numbered post.
    pub(super) const fn count_own(&mut self, epoch: u64) {
        self.own = (self.own.0.saturating_add(1), epoch);
    }

    /// Takes the number off a post, if it has one, and records it.
    pub(super) fn receive(&mut self, post: &mut Post) {
        let mut reader = ByteReader(post.content.strip_prefix(&MARK).unwrap_or_default());
        let Some((number, previous_epoch)) = reader.u32().zip(reader.u64()) else { return };
        post.content = reader.0.to_vec().into();

        // Of an author that is new here, only the previous post is known to have been meant for this node.
        let unseen = if previous_epoch >= self.joined { 2 } else { 1 };
        let author = *post.author.as_bytes();
        let highest = self.highest.entry(author).or_insert(number.saturating_sub(unseen));
        let first = highest.saturating_add(1);
        *highest = number.max(*highest);

        if number > first {
            self.gaps.truncate(MAX_GAPS - 1);
            self.gaps.push_front(SkippedPosts {
                author,
                first,
                end: number,
                missing: number - first,
                before: post.id,
            });
        } else if let Some(gap) =
            self.gaps.iter_mut().find(|gap| gap.author == author && (gap.first..gap.end).contains(&number))
        {
            gap.missing = gap.missing.saturating_sub(1);
            self.gaps.retain(|gap| gap.missing > 0);
        }
    }

    /// Forgets a member that has joined or left, since its numbers begin anew.
    pub(super) fn forget(&mut self, member: &[u8; 32]) {
        self.highest.remove(member);
    }

    /// Returns the number of its author's posts that are known to be missing before a post.
    pub(super) fn missing_before(&self, post: &Digest) -> u32 {
        self.gaps.iter().find(|gap| gap.before == *post).map_or(0, |gap| gap.missing)
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, digest};

    use super::*;

    #[test]
    fn numbering() {
        let gaps = [SkippedPosts { author: [1; 32], first: 2, end: 3, missing: 4, before: digest(5) }].into();
        check(
            "gate numbering",
            &[Numbering { joined: 6, own: (7, 8), highest: [([9; 32], 10)].into(), gaps }],
        );
    }
}
