//! Receipts and manifests near the checked files, found by what they are about. Nothing here is verified: the pool
//! only proposes candidates.

use std::{cell::OnceCell, collections::HashMap, path::Path};

use jurat_crypto::Digest;
use jurat_log::{Attestation, MAX_RECEIPT_BYTES, Receipt, Statement, Subject, validate_attestation};

use crate::{
    files,
    manifest::{self, Content, Manifest},
    sidecar::{Kind, Sidecar},
};

/// Positions of sidecars by the digests that they name.
type Index = HashMap<Digest, Vec<usize>>;

/// The sidecars of some directories. They are read only when they are needed, and only once.
pub(super) struct Pool {
    sidecars: Vec<Sidecar>,
    all: OnceCell<Index>,
    strays: OnceCell<Index>,
}

impl Pool {
    pub(super) fn new(sidecars: Vec<Sidecar>) -> Self {
        Self { sidecars, all: OnceCell::new(), strays: OnceCell::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sidecars.is_empty()
    }

    /// Returns all sidecars about a digest.
    pub(super) fn about(&self, digest: &Digest) -> Vec<&Sidecar> {
        self.find(&self.all, digest, |_| true)
    }

    /// Returns the receipts about a digest that were set aside, or whose file has another name by now.
    ///
    /// `a.20250131.jurat` is one for the file `a`, which may be the renamed `a.20250131`.
    pub(super) fn strays_about(&self, digest: &Digest, file: &Path) -> Vec<&Sidecar> {
        let mut strays = self.find(&self.strays, digest, |sidecar| {
            sidecar.kind == Kind::Receipt && sidecar.owners().next().is_some_and(|owner| !owner.exists())
        });
        strays.retain(|stray| stray.owners().all(|owner| owner == file || !owner.exists()));
        strays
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
pub(super) fn digests_in(path: &Path, kind: Kind) -> Vec<Digest> {
    if kind == Kind::Receipt {
        return statement_in(path).iter().flat_map(Statement::subjects).filter_map(Subject::sha256).collect();
    }
    let bytes = manifest::read(path).unwrap_or_default();
    let manifest = Manifest::parse(manifest::trimmed(&bytes)).ok().filter(|it| it.exclusions.is_none());
    match manifest.and_then(|manifest| Some(manifest.subjects.first()?.content)) {
        Some(Content::File(digest)) => vec![digest],
        _ => Vec::new(),
    }
}

/// Returns the unverified statement in a receipt.
pub(super) fn statement_in(path: &Path) -> Option<Statement> {
    // A pipe can be read only once.
    let bytes = files::read_content(Some(path).filter(|path| path.is_file())?, MAX_RECEIPT_BYTES, "receipt");
    let receipt = Receipt::parse(&files::restore_signed(bytes.ok()?, files::is_receipt)).ok()?;
    validate_attestation(&Attestation::from_envelope(receipt.extra()).ok()?).ok()
}
