//! The unverified content of a receipt. It says which file to check the receipt for, and proves nothing.

use std::path::Path;

use jurat_crypto::Digest;
use jurat_log::{Attestation, MAX_RECEIPT_BYTES, Receipt, Subject, validate_attestation};
use jurat_os::files;

use super::sidecar::entry_id;
use crate::rules::{
    saved::{is_receipt, restore_signed},
    statement::{EntryPosition, SignedFile},
};

/// The files and the entry that a receipt claims to be about.
pub(crate) struct Claimed {
    pub digests: Vec<Digest>,
    pub position: EntryPosition,
    attestation: Attestation,
}

impl Claimed {
    pub(crate) fn by(receipt: &Path) -> Option<Self> {
        // A pipe can be read only once.
        let bytes =
            files::read_content(Some(receipt).filter(|path| path.is_file())?, MAX_RECEIPT_BYTES, "receipt");
        let receipt = Receipt::parse(&restore_signed(bytes.ok()?, is_receipt)).ok()?;
        let attestation = Attestation::from_envelope(receipt.extra()).ok()?;
        let statement = validate_attestation(&attestation).ok()?;
        Some(Self {
            digests: statement.subjects().iter().filter_map(Subject::sha256).collect(),
            position: EntryPosition {
                origin: receipt.checkpoint().lines().next()?.into(),
                index: receipt.index().value(),
            },
            attestation,
        })
    }

    /// Returns true if the statement binds this file's name.
    pub(super) fn has_name_of(&self, file: &Path) -> bool {
        SignedFile::all_in(&self.attestation).iter().any(|subject| subject.has_name_of(file))
    }

    /// Returns true if `jurat attest` could have put these digits into the receipt's name.
    pub(super) fn has_id(&self, digits: &str) -> bool {
        digits == self.attestation.attestor().id().to_string()
            || digits == entry_id(&self.attestation, &self.position.origin)
    }

    /// Returns true if a receipt claims to be about this content.
    pub(crate) fn names_digest(receipt: &Path, digest: &Digest) -> bool {
        Self::by(receipt).is_some_and(|claimed| claimed.digests.contains(digest))
    }
}
