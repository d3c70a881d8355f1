//! A reader that takes from a copy what a restore takes, and verifies it.

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize,
    internal::{item_hash, redacted_path},
    node_hash, split_bundle,
};

use super::store::Files;
use crate::{batches::published_batches, publisher::bucket_reader::unless_shadow};

/// The log that a copy restores.
pub(super) struct Restored {
    pub(super) checkpoint: Checkpoint,
    /// The leaf hash and the time of each entry.
    pub(super) entries: Vec<(Digest, u64)>,
}

fn checkpoint_in(note: &[u8]) -> Option<Checkpoint> {
    Checkpoint::parse(Note::parse(note).ok()?.text()).ok()
}

fn root_of(hashes: &[Digest]) -> Digest {
    if let [leaf] = hashes {
        return *leaf;
    }
    let (left, right) = hashes.split_at(hashes.len().next_power_of_two() / 2);
    node_hash(&root_of(left), &root_of(right))
}

/// Returns the leaf hashes in a bundle's file, or `None` if it is malformed.
fn leaves_in(coord: TileCoord, bundle: &[u8]) -> Option<Vec<Digest>> {
    Some(split_bundle(coord, bundle).ok()?.into_iter().map(item_hash).collect())
}

/// Returns the file that a restore takes for a tile, with its coordinates.
fn read(files: &Files, wanted: TileCoord) -> Result<(TileCoord, Vec<u8>), String> {
    let get = |name: &str| unless_shadow(name, |name| Ok::<_, ()>(files.get(name).cloned())).unwrap();
    let find = |coord: TileCoord| Some((coord, get(&coord.path()).or_else(|| get(&redacted_path(coord)))?));
    find(wanted).or_else(|| find(wanted.full())).ok_or_else(|| format!("{} is missing", wanted.path()))
}

/// Returns the log at the last checkpoint of a copy, or the reason why it can't be restored with all dates.
pub(super) fn restore(files: &Files) -> Result<Restored, String> {
    let batches: Vec<_> = published_batches(1, |name, _| files.get(name).cloned()).collect();
    let decided = batches.iter().rev().find_map(|batch| checkpoint_in(batch.checkpoint.as_ref()?.as_bytes()));
    let shown = files.get("checkpoint").and_then(|note| checkpoint_in(note));
    let checkpoint =
        decided.into_iter().chain(shown).max_by_key(Checkpoint::size).ok_or("there is no checkpoint")?;
    let size: TreeSize = checkpoint.size();

    let mut leaves = Vec::new();
    for wanted in TileCoord::entry_tiles(size) {
        let (coord, bundle) = read(files, wanted)?;
        let found = leaves_in(coord, &bundle).ok_or_else(|| format!("{} is malformed", coord.path()))?;
        leaves.extend(&found[..wanted.width()]);
    }
    if root_of(&leaves) != *checkpoint.root() {
        return Err(format!("the entries don't lead to the root of size {size}"));
    }
    for wanted in TileCoord::tree_tiles(size) {
        let TileKind::Hashes(level) = wanted.kind() else { unreachable!() };
        let below = leaves.chunks_exact(TILE_WIDTH.pow(level.into()));
        let hashes = below.skip(usize::try_from(wanted.index()).unwrap() * TILE_WIDTH).take(wanted.width());
        let expected: Vec<u8> = hashes.flat_map(|leaves| *root_of(leaves).as_bytes()).collect();
        if !read(files, wanted)?.1.starts_with(&expected) {
            return Err(format!("{} is wrong", wanted.path()));
        }
    }

    let times: Vec<_> =
        batches.iter().flat_map(|batch| (batch.first..batch.end).map(|_| batch.time)).collect();
    if times.len() < leaves.len() {
        return Err(format!("the dates from entry {} on are lost", times.len()));
    }
    Ok(Restored { checkpoint, entries: leaves.into_iter().zip(times).collect() })
}
