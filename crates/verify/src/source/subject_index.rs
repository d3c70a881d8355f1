//! An index of the subjects in the entries that were read.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::{Redaction, SearchTerm, Tombstone};

use crate::rules::withdrawal::LoggedWithdrawal;

/// The positions of the entries that were noted while reading a log, by subject.
#[derive(Debug, Clone, Default)]
pub struct SubjectIndex {
    /// The first bytes of a subject, with an entry about it. Readers compare the whole subject with the entry.
    entries: BTreeSet<([u8; 8], u64)>,
    erased: Vec<Tombstone>,
    /// The first withheld entry. It may be about anything, unlike an erased one.
    withheld: Option<u64>,
}

impl SubjectIndex {
    /// Remembers an entry if it is a withdrawal, or may be one.
    pub fn note(&mut self, index: u64, entry: &[u8]) {
        if Redaction::decode(entry).is_some_and(|redaction| redaction.decision().is_none()) {
            self.withheld.get_or_insert(index);
        }
        let subjects = LoggedWithdrawal::of_entry(index, entry).into_iter().flat_map(|claim| claim.subjects);
        self.entries.extend(subjects.map(|subject| (start_of(&subject), index)));
    }

    /// Remembers a statement of any type. Unlike [`note`](Self::note), this parses every entry.
    pub(crate) fn note_any(&mut self, index: u64, entry: &[u8]) {
        match Redaction::decode(entry) {
            Some(erased) if erased.decision().is_some() => self.erased.push(erased.tombstone),
            Some(_) => self.withheld = self.withheld.or(Some(index)),
            None => {
                for term in SearchTerm::of_entry(entry) {
                    if let SearchTerm::Subject(subject) = term {
                        self.entries.insert((start_of(&subject), index));
                    }
                }
            }
        }
    }

    pub(crate) const fn has_withheld(&self) -> bool {
        self.withheld.is_some()
    }

    /// Returns true if nothing was noted.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.erased.is_empty() && self.withheld.is_none()
    }

    /// Returns the entries that may be about a subject.
    pub fn about(&self, subject: &Digest) -> Vec<u64> {
        let start = start_of(subject);
        let served = self.entries.range((start, 0)..=(start, u64::MAX)).map(|(_, index)| *index);
        let erased = self.erased.iter().filter(|erased| erased.has(SearchTerm::Subject(*subject)));
        served.chain(erased.map(|erased| erased.index.value())).chain(self.withheld).collect()
    }
}

fn start_of(subject: &Digest) -> [u8; 8] {
    subject.as_bytes().first_chunk().copied().unwrap_or_default()
}
