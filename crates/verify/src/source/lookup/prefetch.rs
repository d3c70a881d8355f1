//! Requests for responses that are about to be needed. They only fill the cache, so each response is still
//! checked where it is used.

use std::collections::{BTreeSet, HashSet};

use jurat_api::evidence::{EvidenceQuery, tiles_above};
use jurat_council::standing::standing_subject;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Fetch as _, MAX_ENTRY_BYTES, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize};
use jurat_os::threads::in_parallel;
use jurat_trust::{KeyBytes, standing::Topic};

use super::{Cache, EntrySource, Lookup, Node, Prover, evidence};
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
            Self::Entry(index) | Self::Held(index) => {
                let bundle = TileCoord::in_tree(TileKind::Entries, index / WIDTH, size);
                let mut requests = Self::Tree(index).requests(size);
                requests.extend(bundle.map(|tile| Prefetch::Tile { path: tile.path(), limit: BUNDLE_BYTES }));
                requests
            }
            Self::Tree(leaf) => {
                tiles_above(leaf, size).filter(|tile| tile.is_full()).map(Prefetch::of_hashes).collect()
            }
            Self::Proof(subject) | Self::Dated(subject) => vec![Prefetch::Proof(subject)],
            Self::List(subject) => vec![Prefetch::List(subject)],
            Self::Key(key) => vec![Prefetch::Key(key)],
            Self::Start => vec![Prefetch::Proof(standing_subject(&Topic::Start))],
            Self::Receipt(leaf) => vec![Prefetch::Receipt(leaf)],
            Self::Photos(_) => Vec::new(),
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

/// One of the requests that are sent side by side to a node that offers evidence.
enum Request {
    Evidence(EvidenceQuery),
    Tile(TileCoord),
}

impl Prefetch {
    fn of_hashes(tile: TileCoord) -> Self {
        Self::Tile { path: tile.path(), limit: TILE_BYTES }
    }

    fn is_in(&self, cache: &Cache) -> bool {
        matches!(self, Self::Tile { path, .. } if cache.has(path))
    }
}

impl Lookup {
    /// Fetches independent things from a node: in a few requests, and then in parallel those that it has left out.
    pub fn prefetch(&self, needs: impl IntoIterator<Item = Need>) {
        let (EntrySource::Node, Some(cache), false) =
            (&self.claims, &self.cache, self.has_prefetch_failed.get())
        else {
            return;
        };
        let is_open = |need: &Need| match need {
            Need::Key(key) if self.keys.records.as_ref().is_none_or(|records| records.has_asked(key)) => {
                false
            }
            _ => !need.has_come(cache, self.size()),
        };
        let mut needs: Vec<_> = needs.into_iter().filter(is_open).collect();
        if cache.offers_evidence() {
            self.fetch_evidence(cache, &needs);
            needs.retain(is_open);
        }

        let mut requests: BTreeSet<_> = BTreeSet::new();
        let mut bundles = BTreeSet::new();
        for need in needs {
            if let Need::Entry(index) | Need::Held(index) = need {
                bundles.insert(index / WIDTH);
                if bundles.len() > Need::ENTRIES_AT_ONCE {
                    continue;
                }
            }
            requests.extend(self.requests_for(need).into_iter().filter(|request| !request.is_in(cache)));
        }
        if requests.len() > 1 && !self.has_prefetch_failed.get() {
            self.fetch_singly(requests);
        }
    }

    /// Asks all questions in a few requests. The tiles go singly beside them, so that none comes twice.
    fn fetch_evidence(&self, cache: &Cache, needs: &[Need]) {
        let trees =
            needs.iter().filter_map(|need| if let Need::Tree(size) = need { Some(*size) } else { None });
        let tiles =
            BTreeSet::from_iter(trees).into_iter().flat_map(|tree| tiles_above(tree, self.log.size()));
        let mut seen = HashSet::new();
        let tiles = tiles.filter(|tile| tile.is_full() && seen.insert(*tile) && !cache.has(&tile.path()));
        let queries = evidence::queries(needs, Some(self.size()));
        let requests = queries.into_iter().map(Request::Evidence).chain(tiles.map(Request::Tile)).collect();

        let tiles = &self.log.source;
        let succeeds = |request: &Request| match request {
            Request::Evidence(query) => !cache.offers_evidence() || cache.ask_for_evidence(query).is_ok(),
            Request::Tile(tile) => tiles.clone().fetch(&tile.path(), TILE_BYTES).is_ok(),
        };
        let successes = in_parallel(OPEN_REQUESTS, requests, |some| vec![some.iter().all(succeeds)]);
        self.has_prefetch_failed.set(successes.contains(&false));
    }

    fn fetch_singly(&self, requests: BTreeSet<Prefetch>) {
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
            Need::Held(index) if !self.may_be_redacted(index) => Vec::new(),
            Need::Held(index) => self.requests_for(Need::Entry(index)),
            _ => need.requests(self.log.size()),
        }
    }
}

/// Fetches the tiles on a tree's right edge, and the record with which every question about a key begins. That proof
/// also makes the node keep this size's proofs cheap, although the next may come only after a large file is hashed.
///
/// The first request of each need goes with them, as far as all fit into one round trip. Returns false if one of those
/// has failed.
pub(super) fn for_opening(
    cache: &Cache,
    tiles: &Tiles,
    node: &Node,
    note: &Note,
    needs: &[Need],
) -> Result<bool, Failure> {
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
    let open = needs.iter().filter(|need| !need.has_come(cache, size.value()) && !cache.offers_evidence());
    for request in open.flat_map(|need| need.requests(size)) {
        if requests.len() < OPEN_REQUESTS {
            requests.insert(request);
        }
    }
    requests.retain(|request| !request.is_in(cache));
    let results = in_parallel(OPEN_REQUESTS, Vec::from_iter(&requests), |some| {
        // A thread stops at its first failure, since each may take a timeout.
        vec![some.into_iter().map(fetch).find(|result| *result != Ok(true)).unwrap_or(Ok(true))]
    });
    results.into_iter().try_fold(true, |all, result| Ok(all & result?))
}
