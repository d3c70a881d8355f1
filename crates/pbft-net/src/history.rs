//! Recently executed batches, for members that are behind and for rewriting the journal.

use std::{
    collections::{BTreeMap, HashMap},
    ops::Range,
};

use jurat_pbft::{Batch, CommitProof, Decision, RequestDigest, Sequence};

use crate::{bundle::Bundle, state::weight};

/// Approximate memory that a batch takes beside its bundles and signatures, and that each of those adds, in bytes.
const OVERHEAD: usize = 192;

pub(crate) struct Decided {
    pub(crate) batch: Batch,
    pub(crate) proof: CommitProof,
    pub(crate) bundles: Vec<Bundle>,
    /// Indexes of the bundles that were ordered, but not applied.
    pub(crate) skipped: Vec<usize>,
    /// Value of `History::weight` before this batch.
    offset: u64,
    /// Value of `History::bytes` before this batch.
    bytes_before: u64,
}

impl Decided {
    /// Returns the bundles that were applied, with their indexes.
    pub(crate) fn applied(&self) -> impl Iterator<Item = (usize, &Bundle)> {
        self.bundles.iter().enumerate().filter(|(index, _)| !self.skipped.contains(index))
    }

    fn has_updates(&self) -> bool {
        self.applied().any(|(_, bundle)| bundle.has_updates())
    }
}

/// Consecutive batches up to the last executed one.
#[derive(Default)]
pub(crate) struct History {
    batches: BTreeMap<Sequence, Decided>,
    /// The latest batch that contains each bundle, and the bundle's index there.
    places: HashMap<RequestDigest, (Sequence, usize)>,
    /// Total weight of all batches that were ever added, in bytes.
    weight: u64,
    /// Total memory of all batches that were ever added, in bytes. That of a small batch is far below its weight.
    bytes: u64,
    /// Dropped batches that have applied no update, such as those of reads. A subscriber misses nothing by skipping them.
    pub(crate) quiet: Range<u64>,
}

impl History {
    pub(crate) fn push(&mut self, decision: Decision, bundles: Vec<Bundle>, skipped: Vec<usize>) {
        let Decision { sequence, batch, proof, .. } = decision;
        let offset = self.weight;
        self.weight += weight(&bundles);
        let bytes_before = self.bytes;
        let overhead = OVERHEAD * (1 + bundles.len() + proof.commits.len());
        self.bytes += (overhead + bundles.iter().map(Bundle::size).sum::<usize>()) as u64;
        self.places
            .extend(bundles.iter().enumerate().map(|(index, bundle)| (bundle.id.digest, (sequence, index))));
        self.batches.insert(sequence, Decided { batch, proof, bundles, skipped, offset, bytes_before });
    }

    pub(crate) fn get(&self, sequence: Sequence) -> Option<&Decided> {
        self.batches.get(&sequence)
    }

    pub(crate) fn bundle(&self, digest: &RequestDigest) -> Option<&Bundle> {
        let (sequence, index) = self.places.get(digest)?;
        self.get(*sequence)?.bundles.get(*index)
    }

    pub(crate) fn after(&self, sequence: Sequence) -> impl Iterator<Item = &Decided> {
        self.batches.range(sequence.next()..).map(|(_, decided)| decided)
    }

    /// Returns the batches up to a sequence that are known to follow its last update.
    pub(crate) fn quiet_through(&self, last: Sequence) -> Range<u64> {
        let end = last.next().0;
        let mut first = end;
        while self.get(Sequence(first - 1)).is_some_and(|decided| !decided.has_updates()) {
            first -= 1;
        }
        if self.quiet.contains(&(first - 1)) { self.quiet.start..end } else { first..end }
    }

    pub(crate) fn weight_after(&self, sequence: Sequence) -> u64 {
        self.after(sequence).next().map_or(0, |first| self.weight - first.offset)
    }

    /// Returns the memory of the batches up to a sequence, in bytes.
    pub(crate) fn bytes_through(&self, sequence: Sequence) -> u64 {
        let before = |decided: Option<&Decided>| decided.map_or(self.bytes, |decided| decided.bytes_before);
        before(self.after(sequence).next()) - before(self.batches.values().next())
    }

    pub(crate) fn forget_through(&mut self, sequence: Sequence) {
        while self.batches.keys().next().is_some_and(|first| *first <= sequence) {
            self.forget_first();
        }
    }

    /// Drops the oldest batches until those up to a sequence take at most this many bytes.
    pub(crate) fn limit_through(&mut self, sequence: Sequence, max_bytes: u64) {
        while self.bytes_through(sequence) > max_bytes {
            self.forget_first();
        }
    }

    fn forget_first(&mut self) {
        if let Some(&first) = self.batches.keys().next() {
            self.quiet = self.quiet_through(first);
        }
        let Some((sequence, decided)) = self.batches.pop_first() else { return };
        for digest in &decided.batch.requests {
            if self.places.get(digest).is_some_and(|(place, _)| *place == sequence) {
                self.places.remove(digest);
            }
        }
    }
}
