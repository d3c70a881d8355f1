//! Parallel requests for responses that are about to be needed. They only fill the cache, so each response is still
//! checked where it is used.

use std::collections::BTreeSet;

use jurat_council::standing::standing_subject;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Fetch as _, MAX_ENTRY_BYTES, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize};
use jurat_os::threads::in_parallel;
use jurat_trust::{KeyBytes, standing::Topic};

use super::{EntrySource, Lookup, Node, Prover};
use crate::{
    Failure,
    rules::{
        answers::{Need, limits::OPEN_REQUESTS},
        keys::records::Records,
    },
    source::tiles::Tiles,
};

const WIDTH: u64 = TILE_WIDTH as u64;
/// Maximum size of a tile of hashes, in bytes.
const TILE_BYTES: usize = size_of::<Digest>() * TILE_WIDTH;
/// Maximum size of a bundle of entries, in bytes.
const BUNDLE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);

impl Need {
    /// Returns the work for this need in a log whose partial tiles of hashes are known.
    fn requests(self, size: TreeSize) -> Vec<Prefetch> {
        match self {
            Self::Entry(index) => {
                let bundle = TileCoord::in_tree(TileKind::Entries, index / WIDTH, size);
                let mut requests = Self::Tree(index).requests(size);
                requests.extend(bundle.map(|tile| Prefetch::Tile { path: tile.path(), limit: BUNDLE_BYTES }));
                requests
            }
            Self::Tree(leaf) => {
                tiles_above(leaf, size).filter(|tile| tile.is_full()).map(Prefetch::of_hashes).collect()
            }
            Self::Proof(subject) => vec![Prefetch::Proof(subject)],
            Self::List(subject) => vec![Prefetch::List(subject)],
            Self::Key(key) => vec![Prefetch::Key(key)],
            Self::Receipt(leaf) => vec![Prefetch::Receipt(leaf)],
        }
    }
}

/// The work for a [`Need`]. Neighbouring entries share their tiles.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Prefetch {
    Tile { path: String, limit: usize },
    Proof(Digest),
    List(Digest),
    Key(KeyBytes),
    Receipt(Digest),
}

impl Prefetch {
    fn of_hashes(tile: TileCoord) -> Self {
        Self::Tile { path: tile.path(), limit: TILE_BYTES }
    }
}

impl Lookup {
    /// Fetches independent things from a node in parallel.
    pub fn prefetch(&self, needs: impl IntoIterator<Item = Need>) {
        if !matches!(self.claims, EntrySource::Node) || self.has_prefetch_failed.get() {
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
            let succeeds = |request: &Prefetch| match request {
                Prefetch::Tile { path, limit } => tiles.clone().fetch(path, *limit).is_ok(),
                Prefetch::Proof(subject) => node.proof(subject, checkpoint).is_ok_and(|proof| {
                    proof.entries < 2 || node.entries_about(subject, None, checkpoint).is_ok()
                }),
                Prefetch::List(subject) => node.entries_about(subject, None, checkpoint).is_ok(),
                Prefetch::Key(key) => records.membership(key).is_some() || !records.has_failed(),
                Prefetch::Receipt(leaf) => tiles.receipt(leaf).is_ok(),
            };
            vec![requests.iter().all(succeeds)]
        });
        self.has_prefetch_failed.set(successes.contains(&false));
    }

    fn requests_for(&self, need: Need) -> Vec<Prefetch> {
        match need {
            Need::Entry(index) if matches!(*self.bundle.borrow(), Some((last, _)) if last == index / WIDTH) => {
                Vec::new()
            }
            Need::Entry(index) if self.is_offered(index) => Need::Tree(index).requests(self.log.size()),
            Need::Key(key) if self.keys.records.as_ref().is_none_or(|records| records.has_asked(&key)) => {
                Vec::new()
            }
            _ => need.requests(self.log.size()),
        }
    }
}

/// Fetches the tiles on a tree's right edge, and the record with which every question about a key begins. That proof
/// also makes the node keep this size's proofs cheap, although the next may come only after a large file is hashed.
///
/// The first request of each need goes with them, as far as all fit into one round trip. Returns false if one of those
/// has failed.
pub(super) fn for_opening(tiles: &Tiles, node: &Node, note: &Note, needs: &[Need]) -> Result<bool, Failure> {
    let Ok(checkpoint) = Checkpoint::parse(note.text()) else { return Ok(true) };
    let size = checkpoint.size();
    let start = standing_subject(&Topic::Start);
    let edge: BTreeSet<_> = tiles_above(size.value(), size).map(Prefetch::of_hashes).collect();
    let fetch = |request: &Prefetch| match request {
        Prefetch::Tile { path, limit } => match tiles.clone().fetch(path, *limit) {
            Err(failure) if edge.contains(request) => Err(failure.about(path).into_inconclusive()),
            fetched => Ok(fetched.is_ok()),
        },
        // A published log has no proofs, and can still be opened.
        Prefetch::Proof(subject) | Prefetch::List(subject) => {
            Ok(node.proof(subject, &checkpoint).is_ok() || *subject == start)
        }
        Prefetch::Key(key) => Ok(node.proof(&standing_subject(&Topic::Key(*key)), &checkpoint).is_ok()),
        Prefetch::Receipt(leaf) => Ok(tiles.receipt(leaf).is_ok()),
    };

    let mut requests: BTreeSet<_> = tiles_above(size.value(), size).map(Prefetch::of_hashes).collect();
    requests.insert(Prefetch::Proof(start));
    for request in needs.iter().flat_map(|need| need.requests(size)) {
        if requests.len() < OPEN_REQUESTS {
            requests.insert(request);
        }
    }
    let results = in_parallel(OPEN_REQUESTS, Vec::from_iter(&requests), |some| {
        // A thread stops at its first failure, since each may take a timeout.
        vec![some.into_iter().map(fetch).find(|result| *result != Ok(true)).unwrap_or(Ok(true))]
    });
    results.into_iter().try_fold(true, |all, result| Ok(all & result?))
}

/// Returns the tiles of hashes between a leaf's position and the root.
fn tiles_above(leaf: u64, size: TreeSize) -> impl Iterator<Item = TileCoord> {
    (0..7).filter_map(move |level: u8| {
        TileCoord::in_tree(TileKind::Hashes(level), leaf / WIDTH.pow(u32::from(level) + 1), size)
    })
}
