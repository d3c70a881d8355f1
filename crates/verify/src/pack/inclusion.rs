//! The proofs that tie the entries of earlier epochs to a pack's own checkpoint.
//!
//! The subject map commits only to the indexes of entries, and the keys of an ended epoch can sign a receipt for any entry
//! at one of their indexes. So such a receipt gives only the date. The proofs are lines of `bag-info.txt`, which earlier
//! releases don't read.

use std::collections::BTreeMap;

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, InclusionProof};

use super::records::values_of;

const LABEL: &str = "Jurat-Inclusion:";

/// Unchecked proofs under the pack's checkpoint, by the index of their entry.
pub(super) type Inclusions = BTreeMap<u64, InclusionProof>;

/// Returns true if other members have signed a receipt's checkpoint than the pack's.
pub(super) fn is_needed(receipt: &Checkpoint, pack: &Checkpoint) -> bool {
    let epoch = |checkpoint| BatchStamp::of(checkpoint).ok().flatten().map(|stamp| stamp.epoch);
    epoch(receipt) != epoch(pack)
}

/// Returns the lines for `bag-info.txt`.
pub(super) fn to_lines(inclusions: &Inclusions) -> impl Iterator<Item = String> {
    inclusions.iter().map(|(index, proof)| {
        let hashes: Vec<u8> = proof.hashes().iter().flat_map(|hash| *hash.as_bytes()).collect();
        format!("{LABEL} {index}:{}\n", BASE64.encode(&hashes))
    })
}

/// Reads the proofs in a `bag-info.txt`, or returns `None` if a line is damaged.
pub(super) fn parse(info: &[u8]) -> Option<Inclusions> {
    let read = |value: String| {
        let (index, hashes) = value.split_once(':')?;
        let bytes = BASE64.decode(hashes.as_bytes()).ok()?;
        let (hashes, []) = bytes.as_chunks() else { return None };
        let proof = InclusionProof::new(hashes.iter().copied().map(Digest::from_bytes).collect()).ok()?;
        Some((index.parse().ok()?, proof))
    };
    values_of(info, LABEL).into_iter().map(read).collect()
}
