//! Batches of requests, which consensus orders. They are identified by digest.

use alloc::vec::Vec;

use jurat_crypto::Digest;
use serde::{Deserialize, Serialize};

use crate::BatchTime;

/// Digest that identifies a request. The application chooses it; requests with equal digests are the same
/// request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestDigest(pub Digest);

/// Digest of a [`Batch`], computed from its layout in `docs/formats.md`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct BatchDigest(pub Digest);

/// Digest of the application's state after a sequence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct StateDigest(pub Digest);

/// Requests in their order of execution, with a time assigned by the primary.
///
/// The bodies of requests are sent separately. A batch contains only digests, so a proposal is small however
/// large the requests are.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Batch {
    /// Time at which the primary proposed the batch.
    pub time: BatchTime,
    /// Digests of the requests, without duplicates.
    pub requests: Vec<RequestDigest>,
}

impl Batch {
    /// The batch that fills a gap in a new view (section 4.4 of the TOCS paper).
    #[must_use]
    pub const fn null() -> Self {
        Self { time: BatchTime(0), requests: Vec::new() }
    }

    /// Returns true if this is the null batch.
    #[must_use]
    pub const fn is_null(&self) -> bool {
        self.requests.is_empty()
    }

    /// Returns the time at which this batch counts as ordered if the previous batch was ordered at `earlier`.
    /// A later view may propose an older batch again, so the batches' own times can decrease; the time of the
    /// order never does.
    pub(crate) fn time_after(&self, earlier: BatchTime) -> BatchTime {
        if self.is_null() { earlier } else { BatchTime(self.time.0.max(earlier.0.saturating_add(1))) }
    }

    /// Computes SHA-256 over the label `jurat/v1/batch` and LF, the time (8 bytes, big-endian), the number of
    /// requests (8, big-endian) and their digests.
    #[must_use]
    pub fn digest(&self) -> BatchDigest {
        let time = self.time.0.to_be_bytes();
        let count = (self.requests.len() as u64).to_be_bytes();
        // One long piece is hashed much faster than many short ones.
        let requests: Vec<[u8; 32]> = self.requests.iter().map(|request| *request.0.as_bytes()).collect();
        BatchDigest(Digest::of_parts(&[b"jurat/v1/batch\n", &time, &count, requests.as_flattened()]))
    }

    /// Returns true if a primary may propose this batch: it is not null, has a time, is within the limit and
    /// contains no request twice.
    #[must_use]
    pub fn is_well_formed(&self, max_requests: usize) -> bool {
        // Prefixes of 8 bytes sort faster than digests, and rarely collide.
        let start = |request: &RequestDigest| u64::from_le_bytes(request.0.as_bytes().as_chunks().0[0]);
        !self.is_null()
            && self.time > BatchTime(0)
            && self.requests.len() <= max_requests
            && (are_distinct(self.requests.iter().map(start).collect())
                || are_distinct(self.requests.clone()))
    }
}

fn are_distinct<T: Ord>(mut items: Vec<T>) -> bool {
    items.sort_unstable();
    items.windows(2).all(|pair| pair[0] != pair[1])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(time: u64, requests: &[u8]) -> Batch {
        let requests = requests.iter().map(|i| RequestDigest(Digest::of(&[*i]))).collect();
        Batch { time: BatchTime(time), requests }
    }

    #[test]
    fn time_order_and_number_of_requests_change_the_digest() {
        let digests = [
            Batch::null().digest(),
            batch(1, &[1, 2]).digest(),
            batch(2, &[1, 2]).digest(),
            batch(1, &[2, 1]).digest(),
            batch(1, &[1]).digest(),
        ];
        for (i, a) in digests.iter().enumerate() {
            assert!(digests[..i].iter().all(|b| a != b));
        }
    }

    #[test]
    fn only_dated_bounded_batches_without_repeats_can_be_proposed() {
        assert!(batch(1, &[1, 2]).is_well_formed(2));
        assert!(!batch(1, &[1, 2]).is_well_formed(1));
        assert!(!batch(0, &[1]).is_well_formed(2));
        assert!(!batch(1, &[1, 2, 1]).is_well_formed(9));
        assert!(!Batch::null().is_well_formed(9));
    }
}
