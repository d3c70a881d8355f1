//! Receipts and manifests near the checked files, found by what they are about. Nothing here is verified: the pool
//! only proposes candidates.

use std::{cell::OnceCell, collections::HashMap, path::Path};

use jurat_crypto::Digest;

use super::{
    Claimed,
    sidecar::{Sidecar, SidecarKind, is_hidden},
};
use crate::{
    files::evidence::read_manifest,
    rules::manifest::{self, Content, Manifest},
};

/// Positions of sidecars by the digests that they name.
type Index = HashMap<Digest, Vec<usize>>;

/// The sidecars of some directories. They are read only when they are needed, and only once.
pub(crate) struct Pool {
    sidecars: Vec<Sidecar>,
    all: OnceCell<Index>,
    strays: OnceCell<Index>,
}

impl Pool {
    pub(crate) fn new(sidecars: Vec<Sidecar>) -> Self {
        Self { sidecars, all: OnceCell::new(), strays: OnceCell::new() }
    }

    /// Returns all sidecars about a digest.
    pub(crate) fn about(&self, digest: &Digest) -> Vec<&Sidecar> {
        self.find(&self.all, digest, |_| true)
    }

    /// Returns the sidecars about a digest that were set aside, or whose file has another name by now.
    pub(crate) fn strays_about(&self, digest: &Digest) -> Vec<&Sidecar> {
        self.find(&self.strays, digest, |sidecar| {
            is_hidden(&sidecar.path) || !sidecar.owner(&sidecar.path).exists()
        })
    }

    fn find(
        &self,
        index: &OnceCell<Index>,
        digest: &Digest,
        is_wanted: fn(&Sidecar) -> bool,
    ) -> Vec<&Sidecar> {
        let index = index.get_or_init(|| {
            let mut index = Index::new();
            for (place, sidecar) in self.sidecars.iter().enumerate().filter(|(_, sidecar)| is_wanted(sidecar))
            {
                for digest in digests_in(&sidecar.path, sidecar.kind) {
                    index.entry(digest).or_default().push(place);
                }
            }
            index
        });
        index.get(digest).into_iter().flatten().map(|place| &self.sidecars[*place]).collect()
    }
}

/// Returns the digests that a receipt, or the manifest of one file, claims to be about.
pub(crate) fn digests_in(path: &Path, kind: SidecarKind) -> Vec<Digest> {
    if kind == SidecarKind::Receipt {
        return Claimed::by(path).map_or_default(|claimed| claimed.digests);
    }
    let bytes = read_manifest(path).unwrap_or_default();
    let manifest = Manifest::parse(manifest::trimmed(&bytes)).ok().filter(|it| it.exclusions.is_none());
    match manifest.and_then(|manifest| Some(manifest.subjects.first()?.content)) {
        Some(Content::File(digest)) => vec![digest],
        _ => Vec::new(),
    }
}
