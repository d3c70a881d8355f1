//! The pages of a [subject map](crate::SubjectMap) on disk. Each page stores the current content of one
//! region of the trie.
//!
//! ```text
//! page   = 1 || leaf...       of a region with few subjects
//!        | 2 || link...       to the pages of the regions below
//! leaf   = key[32] || first index[8] || 0
//!        | key[32] || first index[8] || 1 || count[8] || last index[8] || chain[32]
//! link   = digit[1] || hash[32] || last index[8] || check[8]
//! check  = a checksum of the page
//! ```
//!
//! Numbers are big-endian, and leaves and links are sorted by key. A link stores the hash of the region's
//! topmost node and the index of the last entry that changed the region.

use alloc::{boxed::Box, sync::Arc, vec::Vec};

use jurat_crypto::Digest;

use crate::{
    LeafIndex,
    subject_node::{EMPTY_CHAIN, Leaf, chain_of, common_bits, take_digest, take_u64},
};

const LEAVES: u8 = 1;
const LINKS: u8 = 2;
/// Size of the leaf of a subject with one entry, in bytes.
const LEAF_BYTES: usize = 41;
/// Size of a link, in bytes.
const LINK_BYTES: usize = 49;

/// A region of a subject map: all keys that begin with the same hex digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SubjectRegion {
    digits: u8,
    prefix: Digest,
}

impl SubjectRegion {
    /// The region of all keys.
    pub const WHOLE: Self = Self { digits: 0, prefix: Digest::from_bytes([0; 32]) };
    /// Number of hex digits in a key.
    const MAX_DIGITS: u8 = 64;

    /// Returns the part of this region in which the next digit of all keys is `digit`.
    #[inline]
    pub(crate) fn below(self, digit: u8) -> Self {
        let mut prefix = *self.prefix.as_bytes();
        let shift = if self.digits.is_multiple_of(2) { 4 } else { 0 };
        // Write all bytes: a wide load after a store of one byte would stall the processor.
        for (byte, place) in prefix.iter_mut().zip(0..32) {
            *byte |= u8::from(place == self.digits / 2).wrapping_neg() & ((digit & 0xf) << shift);
        }
        Self { digits: (self.digits + 1).min(Self::MAX_DIGITS), prefix: Digest::from_bytes(prefix) }
    }

    /// Returns the next digit of a key after this region's digits.
    pub(crate) fn digit_of(self, key: &Digest) -> u8 {
        let byte = key.as_bytes().get(usize::from(self.digits / 2)).copied().unwrap_or_default();
        if self.digits.is_multiple_of(2) { byte >> 4 } else { byte & 0xf }
    }

    /// Number of hex digits that the region's keys share.
    pub(crate) const fn digits(self) -> u8 {
        self.digits
    }

    /// Returns true if a key begins with the region's digits.
    pub(crate) fn contains(self, key: &Digest) -> bool {
        common_bits(&self.prefix, key) >= 4 * u16::from(self.digits)
    }

    /// Returns true if the region can have only one key.
    pub(crate) const fn is_single(self) -> bool {
        self.digits == Self::MAX_DIGITS
    }

    /// The region's digits, followed by zeros.
    pub(crate) const fn prefix(&self) -> &Digest {
        &self.prefix
    }

    /// Encodes the region as a key for its page in a store: the number of digits in one byte, then the
    /// digits, two per byte.
    #[must_use]
    pub fn to_bytes(self) -> Vec<u8> {
        let mut bytes = Vec::from([self.digits]);
        bytes.extend_from_slice(&self.prefix.as_bytes()[..usize::from(self.digits).div_ceil(2)]);
        bytes
    }
}

/// A subject's record on a page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PageLeaf {
    pub(crate) key: Digest,
    pub(crate) first: LeafIndex,
    /// Number, last index and chain of the entries, if there are several. Most subjects have one.
    pub(crate) several: Option<Box<(u64, LeafIndex, Digest)>>,
}

impl PageLeaf {
    /// Returns the subject's leaf in the trie.
    pub(crate) fn leaf(&self) -> Leaf {
        let (count, chain) = match self.several.as_deref() {
            Some(&(count, _, chain)) => (count, chain),
            None => (1, chain_of(EMPTY_CHAIN, [&self.first])),
        };
        Leaf { key: self.key, first: self.first, count, chain }
    }

    /// Returns the index of the last entry about the subject.
    pub(crate) fn last(&self) -> LeafIndex {
        self.several.as_deref().map_or(self.first, |(_, last, _)| *last)
    }

    /// Adds a later entry about the subject.
    pub(crate) fn repeat(&mut self, index: LeafIndex) {
        let Leaf { count, chain, .. } = self.leaf();
        self.several = Some(Box::new((count.saturating_add(1), index, chain_of(chain, [&index]))));
    }
}

/// A link from a page to a region below it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PageLink {
    pub(crate) digit: u8,
    pub(crate) hash: Digest,
    pub(crate) last: LeafIndex,
    pub(crate) check: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Page {
    Leaves(Vec<PageLeaf>),
    Links(Vec<PageLink>),
}

/// Returns a checksum that shows damage to a page; proofs rest on hashes instead. Each step can be undone, so a
/// change within eight aligned bytes always shows.
pub(crate) fn check_of(page: &[u8]) -> u64 {
    let mix = |check: u64, word: u64| (check ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
    let (words, rest) = page.as_chunks();
    let check = words.iter().map(|word| u64::from_le_bytes(*word)).fold(page.len() as u64, mix);
    mix(check, rest.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)))
}

impl Page {
    pub(crate) fn encode_leaves(leaves: &[PageLeaf]) -> Arc<[u8]> {
        let mut bytes = Vec::with_capacity(1 + leaves.len() * LEAF_BYTES);
        bytes.push(LEAVES);
        for PageLeaf { key, first, several } in leaves {
            bytes.extend_from_slice(key.as_bytes());
            bytes.extend_from_slice(&first.value().to_be_bytes());
            bytes.push(u8::from(several.is_some()));
            if let Some((count, last, chain)) = several.as_deref() {
                bytes.extend_from_slice(&count.to_be_bytes());
                bytes.extend_from_slice(&last.value().to_be_bytes());
                bytes.extend_from_slice(chain.as_bytes());
            }
        }
        bytes.into()
    }

    pub(crate) fn encode_links(links: &[Option<PageLink>; 16]) -> Arc<[u8]> {
        let mut bytes = Vec::with_capacity(1 + links.len() * LINK_BYTES);
        bytes.push(LINKS);
        for PageLink { digit, hash, last, check } in links.iter().flatten() {
            bytes.push(*digit);
            bytes.extend_from_slice(hash.as_bytes());
            bytes.extend_from_slice(&last.value().to_be_bytes());
            bytes.extend_from_slice(&check.to_be_bytes());
        }
        bytes.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (kind, mut rest) = bytes.split_first()?;
        let rest = &mut rest;
        let index = |rest: &mut &[u8]| LeafIndex::new(take_u64(rest)?).ok();
        match *kind {
            LEAVES => {
                // Most pages are read in order to add a leaf.
                let mut leaves = Vec::with_capacity(rest.len() / LEAF_BYTES + 1);
                while !rest.is_empty() {
                    let (key, first) = (take_digest(rest)?, index(rest)?);
                    let leaf = match *rest.split_off_first()? {
                        0 => PageLeaf { key, first, several: None },
                        1 => {
                            let (count, last) = (take_u64(rest)?, index(rest)?);
                            PageLeaf {
                                key,
                                first,
                                several: Some(Box::new((count, last, take_digest(rest)?))),
                            }
                        }
                        _ => return None,
                    };
                    leaves.push(leaf);
                }
                leaves.is_sorted_by(|a, b| a.key < b.key).then_some(Self::Leaves(leaves))
            }
            LINKS => {
                let mut links = Vec::with_capacity(rest.len() / LINK_BYTES);
                while !rest.is_empty() {
                    let digit = *rest.split_off_first().filter(|digit| **digit < 16)?;
                    let (hash, last) = (take_digest(rest)?, index(rest)?);
                    links.push(PageLink { digit, hash, last, check: take_u64(rest)? });
                }
                links.is_sorted_by(|a, b| a.digit < b.digit).then_some(Self::Links(links))
            }
            _ => None,
        }
    }
}
