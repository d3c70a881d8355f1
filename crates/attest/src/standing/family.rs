//! The statements that belong to one photo. Two photos can share a size, such as a placeholder for their thumbnails.

use std::collections::BTreeSet;

use jurat_api::PhotoStatement;
use jurat_log::Attestation;

use super::digests_in;
use crate::Digest;

/// A file, with the originals and sizes that some photo statements give it.
pub(crate) struct Family {
    file: Digest,
    originals: BTreeSet<Digest>,
    /// All files of the photo, with the file itself and the originals.
    pub(crate) sizes: BTreeSet<Digest>,
}

impl Family {
    pub(crate) fn of<'a>(file: Digest, statements: impl IntoIterator<Item = &'a Attestation>) -> Self {
        let mut family = Self { file, originals: BTreeSet::new(), sizes: BTreeSet::from([file]) };
        for photo in statements.into_iter().filter_map(|it| PhotoStatement::parse(it.payload())) {
            family.originals.insert(photo.original.digest);
            family.sizes.extend(photo.digests());
        }
        family
    }

    /// Returns true if a statement names the file, or begins with one of its originals.
    pub(crate) fn owns(&self, statement: &Attestation) -> bool {
        let files = digests_in(statement);
        files.contains(&self.file) || files.first().is_some_and(|first| self.originals.contains(first))
    }

    /// Returns true if a statement is about another photo: it has another original, and a file that this photo lacks.
    pub(crate) fn is_other_photo(&self, statement: &Attestation) -> bool {
        !self.owns(statement) && digests_in(statement).iter().any(|file| !self.sizes.contains(file))
    }
}
