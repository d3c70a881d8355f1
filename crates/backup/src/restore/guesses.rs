//! Guesses at the leaf hashes of a damaged bundle that no tile of hashes confirms. Only the log's root tells the right one.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::redaction::item_hash;

use super::fragments::{FIRST_BYTE, split_item};

/// Maximum number of guesses at one bundle that choose among the readings leaf by leaf.
const MAX_MIXTURES: usize = 64;

/// The leaf hashes that one source suggests for a bundle, from its first place on.
pub(super) type Reading = Vec<Option<Digest>>;

/// Splits off an item, if some content seems to begin with one.
fn split_plausible(content: &[u8]) -> Option<(&[u8], &[u8])> {
    split_item(content).filter(|(item, _)| item.first() == Some(&FIRST_BYTE))
}

/// Reads a bundle of some width from its beginning. If the lengths don't add up, a second reading adds the items that
/// lead to its end.
pub(super) fn readings(content: &[u8], width: usize) -> Vec<Reading> {
    let (mut front, mut starts, mut rest) = (Reading::new(), vec![0], content);
    while front.len() < width
        && let Some((item, after)) = split_plausible(rest)
    {
        front.push(Some(item_hash(item)));
        rest = after;
        starts.push(content.len() - rest.len());
    }
    if rest.is_empty() && front.len() == width {
        return vec![front];
    }

    let (start, back) = last_items(content, width.saturating_sub(1));
    let mut joined = front.clone();
    joined.resize(width - back.len(), None);
    // The bytes between the two parts may be an item whose own length is damaged.
    let between = starts.get(joined.len().saturating_sub(1)).and_then(|at| content.get(at + 2..start));
    if let (Some(leaf), Some(item)) = (joined.last_mut(), between) {
        *leaf = Some(item_hash(item));
    }
    joined.extend(back);
    vec![front, joined]
}

/// Returns the offset and the leaves of the longest run of items that ends with some content, and has at most `limit`.
fn last_items(content: &[u8], limit: usize) -> (usize, Reading) {
    let mut counts = vec![None::<u8>; content.len()];
    counts.push(Some(0));
    let mut start = content.len();
    for at in (0..content.len()).rev() {
        let after = split_plausible(&content[at..]).and_then(|(_, rest)| counts[content.len() - rest.len()]);
        counts[at] =
            after.and_then(|count| count.checked_add(1)).filter(|count| usize::from(*count) <= limit);
        if counts[at] >= counts[start] {
            start = at;
        }
    }
    let items = std::iter::successors(split_item(&content[start..]), |(_, rest)| split_item(rest));
    (start, items.map(|(item, _)| Some(item_hash(item))).collect())
}

/// Returns the lists of leaves that some readings suggest for a bundle of some width. There is none if a place is unknown.
pub(super) fn guesses(readings: &[Reading], width: usize) -> BTreeSet<Vec<Digest>> {
    let leaf = |reading: &Reading, place: usize| *reading.get(place)?;
    // A version of another branch is wrong in many places, so each reading is the last resort once.
    let overlays = (0..readings.len()).filter_map(|first| {
        let order = readings[first..].iter().chain(&readings[..first]);
        (0..width).map(|place| order.clone().find_map(|reading| leaf(reading, place))).collect()
    });
    // Several readings may each be wrong in a few places.
    let choices_at =
        |place| readings.iter().filter_map(|reading| leaf(reading, place)).collect::<BTreeSet<_>>();
    let choices: Vec<_> = (0..width).map(|place| Vec::from_iter(choices_at(place))).collect();
    let mixtures = combinations(&choices).take(MAX_MIXTURES);
    overlays.chain(mixtures).collect()
}

/// Returns each way of choosing one element from each list.
pub(super) fn combinations<T: Clone>(lists: &[Vec<T>]) -> impl Iterator<Item = Vec<T>> {
    let count = lists.iter().fold(1_usize, |count, list| count.saturating_mul(list.len()));
    (0..count).map(move |mut number| {
        let choose = |list: &Vec<T>| {
            let chosen = list[number % list.len()].clone();
            number /= list.len();
            chosen
        };
        lists.iter().map(choose).collect()
    })
}

#[cfg(test)]
mod tests {
    use jurat_log::{Entry, PrivateCommitment, leaf_hash, push_entry};

    use super::*;

    const WIDTH: usize = 6;

    /// Returns the leaves and the content of a bundle, whose items have one size.
    fn bundle() -> (Vec<Digest>, Vec<u8>) {
        let (mut leaves, mut content) = (Vec::new(), Vec::new());
        for n in 0..WIDTH {
            let commitment = Digest::of(&n.to_be_bytes());
            let entry = Entry::PrivateCommitment(PrivateCommitment { commitment, tag: commitment }).encode();
            leaves.push(leaf_hash(&entry));
            push_entry(&mut content, &entry).unwrap();
        }
        (leaves, content)
    }

    #[test]
    fn a_flipped_bit_needs_at_most_the_receipt_of_its_own_item() {
        let (leaves, sound) = bundle();
        let size = sound.len() / WIDTH;
        for (at, bit) in (0..sound.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
            let mut content = sound.clone();
            content[at] ^= 1 << bit;
            let mut found = readings(&content, WIDTH);
            if at % size >= 2 {
                found.push((0..WIDTH).map(|place| (place == at / size).then_some(leaves[place])).collect());
            }
            assert!(guesses(&found, WIDTH).contains(&leaves), "bit {bit} of byte {at}");
        }
    }

    #[test]
    fn a_version_of_another_branch_hides_no_sound_one() {
        let branch = |salt: u8| (0..40).map(|n| Digest::of(&[salt, n])).collect::<Vec<_>>();
        let found = [0, 1].map(|salt| branch(salt).into_iter().map(Some).collect());
        assert!(guesses(&found, 40).is_superset(&[branch(0), branch(1)].into()));
    }

    #[test]
    fn a_shorter_version_fills_a_blank_stretch_and_nothing_fills_a_lost_end() {
        let (leaves, sound) = bundle();
        let size = sound.len() / WIDTH;
        let mut content = sound.clone();
        content[size / 2..size * 5 / 2].fill(0);
        let found = [readings(&content, WIDTH), readings(&sound[..size * 3], 3)].concat();
        assert!(guesses(&found, WIDTH).contains(&leaves));

        for length in 0..sound.len() {
            assert!(!guesses(&readings(&sound[..length], WIDTH), WIDTH).contains(&leaves));
        }
    }
}
