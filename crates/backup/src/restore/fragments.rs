//! The entries that have survived in a damaged bundle, or in a shorter version of it. Their leaf hashes prove them.

use jurat_crypto::Digest;
use jurat_log::{
    Redaction, TILE_WIDTH, TileCoord, leaf_hash,
    redaction::{item_hash, redacted_path},
};

use super::{
    LogFiles,
    files::{BUNDLES_AT_ONCE, MAX_BUNDLE_BYTES},
};

/// The first byte of every entry and stand-in.
pub(super) const FIRST_BYTE: u8 = 1;
/// Maximum number of times that a search hashes a bundle's size. Each of its bytes could begin an item.
const MAX_HASHED_SIZES: usize = 32;

/// Splits off the item that some content begins with, after its length.
pub(super) fn split_item(content: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = content.split_first_chunk()?;
    rest.split_at_checked(usize::from(u16::from_be_bytes(*length)))
}

/// Returns the items of a bundle with their indexes, up to the first one that is cut off.
pub(super) fn legible_items(number: u64, mut content: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    let items = std::iter::from_fn(move || {
        let (item, rest) = split_item(content)?;
        content = rest;
        Some(item)
    });
    (number * TILE_WIDTH as u64..).zip(items).take(TILE_WIDTH)
}

/// Returns the item that a bundle has for each of its leaves. A damaged length hides no item, since the search goes on
/// at the next byte.
pub(super) fn find_items<'a>(number: u64, content: &'a [u8], leaves: &[Digest]) -> Vec<Option<&'a [u8]>> {
    let mut items = vec![None; leaves.len()];
    let mut budget = content.len().saturating_mul(MAX_HASHED_SIZES);
    let mut take = |item: &'a [u8]| {
        if budget == 0 || item.first() != Some(&FIRST_BYTE) {
            return None;
        }
        budget = budget.saturating_sub(item.len());
        let hash = item_hash(item);
        let mut places = items.iter_mut().zip(leaves).zip(number * TILE_WIDTH as u64..);
        let ((place, _), _) = places.find(|((place, leaf), index)| {
            place.is_none() && **leaf == hash && is_item_of(item, *index, leaf)
        })?;
        *place = Some(item);
        Some(())
    };

    // The bytes between two items may be one whose own length is damaged.
    let (mut unread, mut at) = (0, 0);
    while at < content.len() {
        if let Some((item, rest)) = split_item(&content[at..])
            && take(item).is_some()
        {
            content.get(unread + 2..at).and_then(&mut take);
            at = content.len() - rest.len();
            unread = at;
        } else {
            at += 1;
        }
    }
    content.get(unread + 2..).and_then(take);
    items
}

/// Returns true if an item is the entry with an index and a leaf hash, or a stand-in for it.
pub(super) fn is_item_of(item: &[u8], index: u64, leaf: &Digest) -> bool {
    leaf_hash(item) == *leaf || Redaction::of_leaf(item, index, leaf).is_some()
}

/// Returns those of some versions of a bundle that a copy has, the last first, and then those with stand-ins.
pub(super) fn versions<'a>(
    files: &'a dyn LogFiles,
    wanted: &'a [TileCoord],
) -> impl Iterator<Item = (TileCoord, Vec<u8>)> {
    [TileCoord::path, redacted_path].into_iter().flat_map(move |path_of: fn(TileCoord) -> String| {
        let read = move |group: &'a [TileCoord]| {
            let paths: Vec<_> = group.iter().copied().map(path_of).collect();
            // A mirror's server may refuse an unknown path in any way.
            Some(group.iter().zip(files.get_all(&paths, MAX_BUNDLE_BYTES).ok()?).rev())
        };
        let found = wanted.rchunks(BUNDLES_AT_ONCE).map_while(read).flatten();
        found.filter_map(|(version, content)| Some((*version, content?)))
    })
}

#[cfg(test)]
mod tests {
    use jurat_log::{Entry, LeafIndex, PrivateCommitment, Tombstone, push_entry, redaction::Cause};

    use super::*;

    /// Returns the items, the leaves and the content of bundle 1. Its third item is a stand-in.
    fn bundle() -> (Vec<Vec<u8>>, Vec<Digest>, Vec<u8>) {
        let entry = |n: u8| {
            let commitment = Digest::of(&[n]);
            Entry::PrivateCommitment(PrivateCommitment { commitment, tag: commitment }).encode()
        };
        let mut items: Vec<_> = (0..6).map(entry).collect();
        let leaves = items.iter().map(|item| leaf_hash(item)).collect();
        let tombstone = Tombstone::of(LeafIndex::new(258).unwrap(), &items[2]).unwrap();
        items[2] = Redaction { tombstone, cause: Cause::Withheld("order".into()) }.encode();
        let mut content = Vec::new();
        for item in &items {
            push_entry(&mut content, item).unwrap();
        }
        (items, leaves, content)
    }

    #[test]
    fn a_flipped_bit_costs_at_most_its_own_item_and_in_a_length_it_costs_none() {
        let (items, leaves, sound) = bundle();
        let owner_of_bytes =
            |(place, item): (usize, &Vec<u8>)| [vec![None; 2], vec![Some(place); item.len()]].concat();
        for (at, owner) in items.iter().enumerate().flat_map(owner_of_bytes).enumerate() {
            for bit in 0..8 {
                let mut content = sound.clone();
                content[at] ^= 1 << bit;
                for (place, found) in find_items(1, &content, &leaves).into_iter().enumerate() {
                    if owner != Some(place) {
                        // Nothing proves a stand-in's reason, so a damaged length may shorten it.
                        assert_eq!(found.map(item_hash), Some(leaves[place]), "bit {bit} of byte {at}");
                    } else if place != 2 {
                        assert_eq!(found, None, "bit {bit} of byte {at}");
                    }
                }
            }
        }
    }

    #[test]
    fn the_items_after_a_blank_stretch_are_found_and_a_stand_in_counts_only_at_its_index() {
        let (_, leaves, mut content) = bundle();
        content[..100].fill(0);
        let found =
            |number| find_items(number, &content, &leaves).iter().map(Option::is_some).collect::<Vec<_>>();
        assert_eq!(found(1), [false, false, true, true, true, true]);
        assert_eq!(found(0), [false, false, false, true, true, true]);
    }

    #[test]
    fn a_search_gives_up_in_content_where_every_byte_could_begin_an_item() {
        let (_, leaves, sound) = bundle();
        let content = [vec![FIRST_BYTE; 1 << 14], sound].concat();
        assert_eq!(find_items(1, &content, &leaves), [None; 6]);
    }
}
