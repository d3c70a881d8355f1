//! The files of which a statement may be withdrawn, corrected or hidden, from one pass over a log. Only these need a question.

use std::collections::{BTreeSet, HashMap};

use jurat_crypto::KeyCache;
use jurat_log::{Attestation, Entry, Redaction, Tombstone, withdrawal_subject};
use jurat_verify::source::{Lookup, SubjectIndex, each_entry};

use super::digests_in;
use crate::{Digest, Failure};

/// Number of entries that cost about as much in bundles as one question about a file.
const ENTRIES_PER_QUESTION: u64 = 16;

/// The log's entries about the files in a statement that is to be sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Precedent {
    /// There is none, or the statement itself is among several.
    Harmless,
    /// The statement itself is the only one.
    Itself,
    /// There are others, but not the statement itself.
    Others,
    /// Anybody's statement may be withdrawn, or is hidden.
    Suspect,
}

#[derive(Default)]
pub(super) struct Suspects {
    /// Number of entries that were read.
    read: u64,
    /// The subjects under which a file's statements would be withdrawn. The start of its digest is enough, since a
    /// collision only costs a question.
    statements: HashMap<[u8; 8], Vec<Digest>>,
    withdrawals: SubjectIndex,
    /// The keys in the subject map of the erased and withheld entries.
    hidden: BTreeSet<Digest>,
}

impl Suspects {
    /// Leaves out the statements before an entry.
    pub(super) fn starting_at(index: u64) -> Self {
        Self { read: index, ..Self::default() }
    }

    /// Reads the entries that are new, unless questions about this many files cost less. Returns true if it did.
    pub(super) fn catch_up(&mut self, lookup: &Lookup, files: usize) -> Result<bool, Failure> {
        lookup.lag().map_or(Ok(()), Err)?;
        if lookup.size().saturating_sub(self.read) > ENTRIES_PER_QUESTION.saturating_mul(files as u64) {
            return Ok(false);
        }
        if lookup.size() > self.read {
            let mut keys = KeyCache::new();
            each_entry(&mut lookup.log.reopen()?, self.read, |index, entry| {
                self.note(index, entry, &mut keys);
                Ok(())
            })?;
        }
        Ok(true)
    }

    fn note(&mut self, index: u64, entry: &[u8], keys: &mut KeyCache) {
        self.read = index + 1;
        self.withdrawals.note(index, entry);
        if let Some(stand_in) = Redaction::decode(entry) {
            self.hidden.extend(stand_in.tombstone.keys());
        }
        if let Ok(Entry::Attestation(attestation)) = Entry::decode_with(entry, keys) {
            let subject = withdrawal_subject(&attestation);
            for file in digests_in(&attestation) {
                self.statements.entry(start_of(&file)).or_insert_with(|| Vec::with_capacity(1)).push(subject);
            }
        }
    }

    pub(super) fn precedent_of(&self, new: &Attestation) -> Precedent {
        let files = digests_in(new);
        if files.iter().any(|file| self.include_file(file)) {
            return Precedent::Suspect;
        }
        let mut earlier =
            files.iter().filter_map(|file| self.statements.get(&start_of(file))).flatten().peekable();
        if earlier.peek().is_none() {
            return Precedent::Harmless;
        }
        let own = withdrawal_subject(new);
        if earlier.clone().all(|subject| *subject == own) {
            Precedent::Itself
        } else if earlier.any(|subject| *subject == own) {
            Precedent::Harmless
        } else {
            Precedent::Others
        }
    }

    /// Returns true if anybody's statement about a file may be withdrawn, or is hidden.
    pub(super) fn include_file(&self, file: &Digest) -> bool {
        let mut subjects = self.statements.get(&start_of(file)).into_iter().flatten();
        subjects.any(|subject| !self.withdrawals.about(subject).is_empty())
            || (!self.hidden.is_empty() && self.hidden.contains(&Tombstone::key_of(file)))
    }

    /// Returns true if a statement may be withdrawn. Its own entry need not have been read.
    pub(super) fn include_statement(&self, statement: &Attestation) -> bool {
        let subject = withdrawal_subject(statement);
        !self.withdrawals.about(&subject).is_empty() || self.hidden.contains(&Tombstone::key_of(&subject))
    }
}

fn start_of(digest: &Digest) -> [u8; 8] {
    digest.as_bytes().first_chunk().copied().unwrap_or_default()
}
