//! Recently executed batches, for members that are behind and for rewriting the journal.

use std::collections::{BTreeMap, HashMap};

use jurat_pbft::{Batch, CommitProof, Decision, RequestDigest, Sequence};

use crate::{bundle::Bundle, state::weight};

pub(crate) struct Decided {
    pub(crate) batch: Batch,
    pub(crate) proof: CommitProof,
    pub(crate) bundles: Vec<Bundle>,
    /// Value of `History::weight` before this batch.
    offset: u64,
}

/// Consecutive batches up to the last executed one.
#[derive(Default)]
pub(crate) struct History {
    batches: BTreeMap<Sequence, Decided>,
    /// The latest batch that contains each bundle, and the bundle's index there.
    places: HashMap<RequestDigest, (Sequence, usize)>,
    /// Total weight of all batches that were ever added, in bytes.
    weight: u64,
}

impl History {
    pub(crate) fn push(&mut self, decision: Decision, bundles: Vec<Bundle>) {
        let Decision { sequence, batch, proof, .. } = decision;
        let offset = self.weight;
        self.weight += weight(&bundles);
        self.places
            .extend(bundles.iter().enumerate().map(|(index, bundle)| (bundle.id.digest, (sequence, index))));
        self.batches.insert(sequence, Decided { batch, proof, bundles, offset });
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

    pub(crate) fn weight_after(&self, sequence: Sequence) -> u64 {
        self.after(sequence).next().map_or(0, |first| self.weight - first.offset)
    }

    pub(crate) fn forget_through(&mut self, sequence: Sequence) {
        self.batches = self.batches.split_off(&sequence.next());
        self.places.retain(|_, (place, _)| *place > sequence);
    }
}
