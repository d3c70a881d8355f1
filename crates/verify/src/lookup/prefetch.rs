//! Parallel requests for responses that are about to be needed. They only fill the cache, so each response is still
//! checked where it is used.

use std::collections::BTreeSet;

use jurat_council::internal::standing_subject;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Fetch as _, MAX_ENTRY_BYTES, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize};
use jurat_trust::{KeyBytes, internal::Topic};

use super::{Claims, Lookup, Node, Prover, Records};
use crate::{
    Failure,
    threads::{OPEN_REQUESTS, in_parallel},
    tiles::Tiles,
};

const WIDTH: u64 = TILE_WIDTH as u64;
/// Maximum size of a tile of hashes, in bytes.
const TILE_BYTES: usize = size_of::<Digest>() * TILE_WIDTH;
/// Maximum size of a bundle of entries, in bytes.
const BUNDLE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);

/// Something that a reader is about to look up.
#[derive(Debug, Clone, Copy)]
pub enum Need {
    /// The entry at an index.
    Entry(u64),
    /// The root of the log at an earlier size.
    Tree(u64),
    /// The proof about a subject, and the list of its entries if there are several.
    Proof(Digest),
    /// The proof about a subject, and the list of its entries.
    List(Digest),
    /// The records of a key and of its federation.
    Key(KeyBytes),
    /// The receipt of the entry with a leaf hash.
    Receipt(Digest),
}

impl Need {
    /// Number of entries that are fetched together. Their bundles have to fit into the cache.
    pub const ENTRIES_AT_ONCE: usize = 4 * OPEN_REQUESTS;
}

/// The work for a [`Need`]. Neighbouring entries share their tiles.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Request {
    Tile { path: String, limit: usize },
    Proof(Digest),
    List(Digest),
    Key(KeyBytes),
    Receipt(Digest),
}

impl Lookup {
    /// Fetches independent things from a node in parallel.
    pub fn prefetch(&self, needs: impl IntoIterator<Item = Need>) {
        if !matches!(self.claims, Claims::Node) || self.has_prefetch_failed.get() {
            return;
        }
        let requests: BTreeSet<_> = needs.into_iter().flat_map(|need| self.requests_for(need)).collect();
        if requests.len() < 2 {
            return;
        }

        let node = &self.node;
        let tiles = &self.log.source;
        let checkpoint = &self.log.checkpoint;
        let prover = Prover::new(node.clone(), &self.log);
        let successes = in_parallel(OPEN_REQUESTS, Vec::from_iter(requests), |requests| {
            let prover = prover.clone();
            let records = Records::new(checkpoint.clone(), move |subject| prover.ask(subject));
            let succeeds = |request: &Request| match request {
                Request::Tile { path, limit } => tiles.clone().fetch(path, *limit).is_ok(),
                Request::Proof(subject) => node.proof(subject, checkpoint).is_ok_and(|proof| {
                    proof.proven.entries < 2 || node.entries_about(subject, None, checkpoint).is_ok()
                }),
                Request::List(subject) => node.entries_about(subject, None, checkpoint).is_ok(),
                Request::Key(key) => records.membership(key).is_some() || !records.has_failed(),
                Request::Receipt(leaf) => tiles.receipt(leaf).is_ok(),
            };
            vec![requests.iter().all(succeeds)]
        });
        self.has_prefetch_failed.set(successes.contains(&false));
    }

    fn requests_for(&self, need: Need) -> Vec<Request> {
        let size = self.log.size();
        // The partial tiles were read when the log was opened.
        let hashes = |leaf| {
            let full = tiles_above(leaf, size).filter(|tile| tile.is_full());
            full.map(|tile| Request::Tile { path: tile.path(), limit: TILE_BYTES })
        };
        match need {
            Need::Entry(index) if matches!(*self.bundle.borrow(), Some((last, _)) if last == index / WIDTH) => {
                Vec::new()
            }
            Need::Entry(index) => {
                let bundle = TileCoord::in_tree(TileKind::Entries, index / WIDTH, size);
                hashes(index)
                    .chain(bundle.map(|tile| Request::Tile { path: tile.path(), limit: BUNDLE_BYTES }))
                    .collect()
            }
            Need::Tree(size) => hashes(size).collect(),
            Need::Proof(subject) => vec![Request::Proof(subject)],
            Need::List(subject) => vec![Request::List(subject)],
            Need::Key(key) if self.keys.records.as_ref().is_none_or(|records| records.has_asked(&key)) => {
                Vec::new()
            }
            Need::Key(key) => vec![Request::Key(key)],
            Need::Receipt(leaf) => vec![Request::Receipt(leaf)],
        }
    }
}

/// Fetches the tiles on a tree's right edge, and the record with which every question about a key begins. That proof
/// also makes the node keep this size's proofs cheap, although the next may come only after a large file is hashed.
pub(super) fn for_opening(tiles: &Tiles, node: &Node, note: &Note) -> Result<(), Failure> {
    let Ok(checkpoint) = Checkpoint::parse(note.text()) else { return Ok(()) };
    let size = checkpoint.size();
    let fetch = |tile: Option<TileCoord>| {
        let Some(path) = tile.map(TileCoord::path) else {
            // A published log has no proofs, and can still be opened.
            let _ = node.proof(&standing_subject(&Topic::Start), &checkpoint);
            return Ok(());
        };
        let fetched = tiles.clone().fetch(&path, TILE_BYTES);
        fetched.map(drop).map_err(|failure| Failure::unreachable(failure.about(&path)))
    };
    let requests = tiles_above(size.value(), size).map(Some).chain([None]).collect();
    in_parallel(OPEN_REQUESTS, requests, |some| some.into_iter().map(fetch).collect()).into_iter().collect()
}

/// Returns the tiles of hashes between a leaf's position and the root.
fn tiles_above(leaf: u64, size: TreeSize) -> impl Iterator<Item = TileCoord> {
    (0..7).filter_map(move |level: u8| {
        TileCoord::in_tree(TileKind::Hashes(level), leaf / WIDTH.pow(u32::from(level) + 1), size)
    })
}
