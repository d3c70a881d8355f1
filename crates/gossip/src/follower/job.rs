//! Jobs of a follower, done one after the other: finding a smaller checkpoint in our own tree, or copying what
//! a larger one adds to it.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::{fmt, mem};

use jurat_log::{Checkpoint, ForkEvidence, TILE_WIDTH, TileCoord, TileKind, TreeSize};

use super::{Follower, Turn};
use crate::{
    FollowOutput, MAX_RESOURCES_AT_ONCE, SourceFailure, Supplier,
    followed_source::{FollowedSource, Offer},
    reading::{Prefix, Reading, Stop, Verified},
};

#[derive(Debug)]
pub(super) struct Job {
    /// The source of the checkpoint.
    source: usize,
    reading: Reading,
    /// True if our own tree is the one being read.
    is_back: bool,
    /// Set once the larger tree has shown that ours is part of it.
    copying: Option<Copying>,
    last: Option<Arrival>,
}

/// The last resource received. If something is wrong now, this is the cause.
#[derive(Debug)]
struct Arrival {
    from: Supplier,
    path: String,
    is_missing: bool,
}

struct Copying {
    offer: Offer,
    work: Box<dyn Iterator<Item = TileCoord> + Send>,
    active: Vec<TileCoord>,
    /// Paths of resources that the local store lacks.
    not_stored: BTreeSet<String>,
    /// The supplier that lacks the one partial bundle and has to be asked for the full one.
    without_partial: Option<Supplier>,
    /// First entry that each pruned source still has (C2SP tlog-tiles, "Pruning"). Only a log that is new here
    /// can begin later.
    begins: BTreeMap<usize, TreeSize>,
    /// The first bundle received.
    first_copied: Option<u64>,
    /// Sources that sent something from another tree, with a description of the fault.
    misfits: BTreeMap<usize, String>,
}

impl fmt::Debug for Copying {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Copying").field("active", &self.active).finish_non_exhaustive()
    }
}

/// The state in which a job stops.
pub(super) enum Run {
    /// It waits for answers.
    Waits,
    /// It is over; the standing of its source, or our own checkpoint, has changed.
    Over,
}

impl Job {
    /// Returns the next job. Smaller checkpoints come first, because they cost little; then the largest.
    pub(super) fn next(head: Option<&Checkpoint>, sources: &[FollowedSource]) -> Option<Self> {
        let size = |source: &FollowedSource| Some(source.offer()?.checkpoint.size());
        let offers = || sources.iter().enumerate().filter_map(|(at, source)| Some((at, size(source)?)));
        let job = |source, checkpoint: &Checkpoint, is_back| Self {
            source,
            reading: Reading::new(checkpoint.clone()),
            is_back,
            copying: None,
            last: None,
        };
        if let Some(head) = head
            && let Some((source, _)) = offers().find(|(_, size)| *size < head.size())
        {
            return Some(job(source, head, true));
        }
        let (source, _) = offers().max_by_key(|(_, size)| *size)?;
        Some(job(source, &sources[source].offer()?.checkpoint, false))
    }

    /// Records a resource, or its absence at the supplier.
    pub(super) fn take(&mut self, from: Supplier, path: String, content: Option<Vec<u8>>) {
        let is_missing = content.is_none();
        if let Some(copying) = self.copying.as_mut().filter(|_| is_missing) {
            if from == Supplier::Stored {
                copying.not_stored.insert(path);
                return;
            }
            copying.without_partial = Some(from);
        }
        self.last = Some(Arrival { from, path: path.clone(), is_missing });
        self.reading.put(path, content);
    }

    /// Allows missing resources to be requested again: their source was given up, and others may have them.
    pub(super) fn ask_again(&mut self) {
        self.reading.forget_missing();
    }
}

impl Copying {
    fn new(offer: Offer, old: TreeSize) -> Self {
        let size = offer.checkpoint.size();
        // Tiles of level 0 come with the entries.
        let upper = TileCoord::new_tree_tiles(old, size).filter(|tile| tile.kind() != TileKind::Hashes(0));
        let work = Box::new(TileCoord::new_entry_tiles(old, size).chain(upper));
        Self {
            offer,
            work,
            active: Vec::new(),
            not_stored: BTreeSet::new(),
            without_partial: None,
            begins: BTreeMap::new(),
            first_copied: None,
            misfits: BTreeMap::new(),
        }
    }

    /// Returns true if a source lacks a tile because it was pruned, and remembers where its log begins. That
    /// can't be the reason once anything before the end of the tile has been copied.
    fn is_pruned(&mut self, source: usize, path: &str) -> bool {
        let Ok(tile) = path.parse::<TileCoord>() else { return false };
        let TileKind::Hashes(level) = tile.kind() else { return false };
        let bundles = 1_u64.checked_shl(8 * u32::from(level));
        let end = bundles.and_then(|bundles| bundles.checked_mul(tile.index() + 1));
        let begin = end.and_then(|end| TreeSize::new(end.checked_mul(TILE_WIDTH as u64)?).ok());
        let Some((end, begin)) = end.zip(begin) else { return false };
        if !tile.is_full() || self.first_copied.is_some_and(|first| first < end) {
            return false;
        }
        let known = self.begins.entry(source).or_insert(begin);
        *known = begin.max(*known);
        true
    }

    /// Returns false if the source has pruned the tile.
    fn keeps(&self, source: usize, tile: TileCoord) -> bool {
        self.begins.get(&source).is_none_or(|begin| !tile.may_be_pruned(*begin))
    }

    /// Returns true if the tile lies before the first entry that any source still has.
    fn is_gone(&self, tile: TileCoord) -> bool {
        self.begins.values().min().is_some_and(|begin| tile.may_be_pruned(*begin))
    }

    fn fill(&mut self) {
        let room = MAX_RESOURCES_AT_ONCE - self.active.len();
        self.active.extend(self.work.by_ref().take(room));
    }
}

/// Runs jobs.
impl Follower {
    pub(super) fn run(&mut self, job: &mut Job, turn: &mut Turn) -> Run {
        if job.copying.is_some() {
            return self.copy(job, turn);
        }
        // The source may have failed in the meantime.
        let Some(offer) = self.sources[job.source].offer().cloned() else { return Run::Over };
        let known = if job.is_back { Some(&offer.checkpoint) } else { self.head() };
        let prefix = match known {
            Some(known) => job.reading.prefix(known.size(), known.root()),
            None => job.reading.open().map(|()| Prefix::Same),
        };
        match prefix {
            Ok(Prefix::Same) if job.is_back || self.sources[job.source].sent_wrong.is_some() => {
                self.in_step(job.source, turn);
                Run::Over
            }
            Ok(Prefix::Same) => {
                job.copying = Some(Copying::new(offer, self.size()));
                self.copy(job, turn)
            }
            Ok(Prefix::Forked(proof)) => {
                // Without a head there is nothing to contradict.
                let Some(head) = self.head.as_ref().map(|head| head.note.clone()) else { return Run::Over };
                let (smaller, larger) = if job.is_back { (offer.note, head) } else { (head, offer.note) };
                let evidence = ForkEvidence::different_sizes(smaller, larger, proof);
                self.forked(job.source, evidence.map_err(|error| error.to_string()), true, turn);
                Run::Over
            }
            Err(Stop::Needs { path, limit }) => {
                let from = if job.is_back { Supplier::Stored } else { Supplier::Source(job.source) };
                self.ask(from, path, limit, turn);
                Run::Waits
            }
            Err(Stop::Wrong(error)) if job.is_back => {
                let text = format!("what is stored here can't be compared with it: {error}");
                self.counts.damaged += 1;
                turn.outputs.push(FollowOutput::Damaged { error });
                self.sources[job.source].failed(text, 0, self.times, turn.now, turn.jitter);
                Run::Over
            }
            // All tiles so far came from this source.
            Err(Stop::Wrong(error)) => {
                self.fail(job.source, failure(job.last.as_ref()), error, 0, turn);
                Run::Over
            }
        }
    }

    /// Copies what the followed checkpoint adds to ours.
    fn copy(&mut self, job: &mut Job, turn: &mut Turn) -> Run {
        let Job { source, reading, copying: Some(copying), last, .. } = job else { return Run::Over };
        let mut at = 0;
        loop {
            copying.fill();
            let Some(coord) = copying.active.get(at) else { break };
            match reading.read(*coord, self.takes_redacted) {
                Ok(files) => {
                    if coord.kind() == TileKind::Entries {
                        let first =
                            copying.first_copied.map_or(coord.index(), |first| first.min(coord.index()));
                        copying.first_copied = Some(first);
                    }
                    for Verified { coord, bytes } in files {
                        copying.not_stored.remove(&coord.path());
                        turn.outputs.push(FollowOutput::Store { coord, bytes });
                    }
                    copying.active.swap_remove(at);
                }
                Err(Stop::Needs { path, limit }) => {
                    if let Some(from) = self.supplier(&path, copying) {
                        self.ask(from, path, limit, turn);
                        at += 1;
                    } else if copying.is_gone(*coord) {
                        copying.active.swap_remove(at);
                    } else {
                        if !copying.begins.is_empty() {
                            let error = format!("no source has {path}, which even a pruned log keeps");
                            self.fail(*source, SourceFailure::Missing, error, 0, turn);
                        }
                        return Run::Over;
                    }
                }
                Err(Stop::Wrong(error)) => {
                    reading.forget_missing();
                    at = 0;
                    let failure = failure(last.as_ref());
                    match last.take() {
                        Some(Arrival { from: Supplier::Stored, path, .. }) => {
                            copying.not_stored.insert(path);
                        }
                        Some(Arrival { from: Supplier::Source(from), path, is_missing: true })
                            if self.takes_pruned && self.head.is_none() && copying.is_pruned(from, &path) => {
                        }
                        // The source's own checkpoint may be of another history, which shows once there is a
                        // copy.
                        Some(Arrival { from: Supplier::Source(from), is_missing: false, .. })
                            if self.offers_other(from, &copying.offer) =>
                        {
                            copying.misfits.insert(from, error);
                        }
                        Some(Arrival { from: Supplier::Source(from), .. }) => {
                            self.fail(from, failure, error, 0, turn);
                        }
                        None => {
                            self.fail(*source, failure, error, 0, turn);
                            return Run::Over;
                        }
                    }
                }
            }
        }
        if !copying.active.is_empty() {
            return Run::Waits;
        }
        let (old, offer) = (self.size(), copying.offer.clone());
        let new = offer.checkpoint.size();
        let first = copying.first_copied.map_or(0, |first| first * TILE_WIDTH as u64);
        self.counts.entries += new.value() - old.value().max(first);
        for (source, error) in mem::take(&mut copying.misfits) {
            self.sources[source].sent_wrong = Some(error);
        }
        turn.outputs.push(FollowOutput::Publish { note: offer.note.clone(), old, new });
        self.head = Some(offer);
        Run::Over
    }

    /// Returns true if a source has a checkpoint of another tree that was not yet compared with ours.
    fn offers_other(&self, source: usize, followed: &Offer) -> bool {
        let theirs = self.sources[source].offer();
        theirs.is_some_and(|theirs| theirs.checkpoint.root() != followed.checkpoint.root())
    }

    fn ask(&mut self, from: Supplier, path: String, limit: usize, turn: &mut Turn) {
        let is_asked = self.requests.values().any(|request| request.path.as_ref() == Some(&path));
        if !is_asked {
            self.get(from, Some(path), limit, turn);
        }
    }

    /// Chooses the supplier of a resource: the local store first, then the source with the fewest open requests
    /// among those that should have it.
    fn supplier(&self, path: &str, copying: &Copying) -> Option<Supplier> {
        let coord: TileCoord = path.parse().ok()?;
        if !coord.is_within(copying.offer.checkpoint.size()) {
            return copying.without_partial;
        }
        if coord.is_full() && !copying.not_stored.contains(path) {
            return Some(Supplier::Stored);
        }
        // A source has partial tiles only in the widths of its own checkpoint.
        let has = |source: &FollowedSource| {
            let there = source.has().and_then(|size| TileCoord::in_tree(coord.kind(), coord.index(), size));
            there.is_some_and(|there| there.is_full() || there == coord)
        };
        let able = (0..self.sources.len()).filter(|source| {
            has(&self.sources[*source])
                && copying.keeps(*source, coord)
                && !copying.misfits.contains_key(source)
        });
        let asked = |source: &usize| {
            self.requests.values().filter(|request| request.from == Supplier::Source(*source)).count()
        };
        able.min_by_key(asked).map(Supplier::Source)
    }
}

fn failure(last: Option<&Arrival>) -> SourceFailure {
    if last.is_some_and(|last| last.is_missing) { SourceFailure::Missing } else { SourceFailure::Wrong }
}
