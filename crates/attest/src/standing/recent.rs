//! The entries that a writer has just read or logged. They tell which requests a look at the same files will take, so
//! that those can be sent together. No result depends on them.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use jurat_log::{Attestation, Entry, withdrawal_subject};
use jurat_verify::rules::Need;

use super::{digests_in, public_files_in};
use crate::Digest;

/// Maximum number of entries, and of new files, that are remembered.
const MAX_REMEMBERED: usize = 128;

/// A writer's memory of one log. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Recent(Arc<Mutex<Memory>>);

#[derive(Debug, Default)]
struct Memory {
    entries: VecDeque<(u64, Attestation)>,
    /// The files about which the author had no statement when the log was last asked.
    new_files: VecDeque<Digest>,
}

impl Recent {
    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn note_entry(&self, index: u64, attestation: &Attestation) {
        let entries = &mut self.memory().entries;
        if entries.iter().all(|(known, _)| *known != index) {
            push_bounded(entries, (index, attestation.clone()));
        }
    }

    /// Notes whether the log has proven that a file and its other sizes have no statement by their author.
    pub(crate) fn note_file(&self, file: Digest, is_new: bool) {
        let new_files = &mut self.memory().new_files;
        new_files.retain(|known| *known != file);
        if is_new {
            push_bounded(new_files, file);
        }
    }

    pub(crate) fn was_new(&self, file: &Digest) -> bool {
        self.memory().new_files.contains(file)
    }

    /// Returns what the verdicts on some files need, if the log has only the remembered entries about them. The needs
    /// that take several requests come first.
    pub(crate) fn needs_of_verdicts(&self, files: &[Digest]) -> Vec<Need> {
        let entries = self.memory().entries.clone();
        let mut needs: Vec<_> = files.iter().copied().map(Need::List).collect();
        let mut single_requests = Vec::new();
        let mut withdrawable = BTreeSet::new();
        for (index, attestation) in &entries {
            let sizes = public_files_in(attestation);
            if sizes.iter().any(|size| files.contains(size)) {
                let subject = withdrawal_subject(attestation);
                withdrawable.insert(subject);
                needs.extend([Need::Key(attestation.attestor().key().into()), Need::List(subject)]);
                needs.extend(sizes.into_iter().map(Need::List));
                let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
                single_requests.extend([Need::Entry(*index), Need::Receipt(leaf)]);
            }
        }
        for (index, attestation) in &entries {
            if digests_in(attestation).iter().any(|subject| withdrawable.contains(subject)) {
                single_requests.push(Need::Entry(*index));
            }
        }
        [needs, single_requests].concat()
    }
}

fn push_bounded<T>(queue: &mut VecDeque<T>, item: T) {
    if queue.len() == MAX_REMEMBERED {
        queue.pop_front();
    }
    queue.push_back(item);
}
