//! The entries that one batch adds to a subject map.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{LeafIndex, hash::hash_short_messages, subject_node::key_message};

/// Keys of subjects in the map, each with the index of an entry about it. Sorted, and without duplicates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubjectBatch(Vec<(Digest, LeafIndex)>);

impl SubjectBatch {
    /// Creates a batch from the digests of subjects.
    #[must_use]
    pub fn of_subjects(subjects: &[(Digest, LeafIndex)]) -> Self {
        let keys = hash_short_messages(subjects.iter().map(|(subject, _)| key_message(subject)));
        Self::of_keys(keys.into_iter().zip(subjects).map(|(key, (_, index))| (key, *index)).collect())
    }

    /// Creates a batch from the [keys](Self::keys) of other batches.
    #[must_use]
    pub fn of_keys(mut keys: Vec<(Digest, LeafIndex)>) -> Self {
        keys.sort_unstable();
        keys.dedup();
        Self(keys)
    }

    /// The keys with their entries.
    #[must_use]
    pub fn keys(&self) -> &[(Digest, LeafIndex)] {
        &self.0
    }
}
