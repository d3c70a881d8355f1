//! The evidence in a pack about those sizes of a photo that are not packed.
//!
//! Readers that don't link sizes refuse such evidence in the payload. So it goes into lines of `bag-info.txt`, which they
//! don't read, unless it has a standing finding by the photo's own signer: then they must not accept the pack.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::BASE64;
use jurat_api::PhotoStatement;
use jurat_crypto::Digest;
use jurat_log::Attestation;

use super::records::values_of;

/// The label of evidence about a size that one statement names together with a packed file.
pub(super) const NEAR: &str = "Jurat-Linked:";
/// The label of evidence about a size that only shares the original. Readers that follow no such links would refuse it
/// under the other label.
pub(super) const FAR: &str = "Jurat-Related:";

/// Returns the digests of all files in the photo statements among these, in their order and each once.
pub(super) fn sizes_in<'a>(attestations: impl IntoIterator<Item = &'a Attestation>) -> Vec<Digest> {
    let photos =
        attestations.into_iter().filter_map(|attestation| PhotoStatement::parse(attestation.payload()));
    let mut seen = BTreeSet::new();
    photos.flat_map(|photo| photo.digests()).filter(|digest| seen.insert(*digest)).collect()
}

/// Returns the line for a receipt, stand-in or proof with this path below `data/`.
pub(super) fn to_line(label: &str, name: &str, content: &[u8]) -> String {
    format!("{label} {name}:{}\n", BASE64.encode(content))
}

/// Reads the evidence in a `bag-info.txt` by path, or returns `None` if a line is damaged.
pub fn parse_linked(info: &[u8]) -> Option<BTreeMap<String, Vec<u8>>> {
    let read = |value: String| {
        let (name, content) = value.split_once(':')?;
        Some((name.into(), BASE64.decode(content.as_bytes()).ok()?))
    };
    [NEAR, FAR].into_iter().flat_map(|label| values_of(info, label)).map(read).collect()
}
