//! The rows of entries' search terms, and the subject map's view of them.

use jurat_crypto::Digest;
use jurat_log::{
    LeafIndex, SearchTerm,
    subject::{SubjectBatch, SubjectRow, SubjectRows},
};

use super::{
    LogEntry, LogError,
    marks::mark_of,
    rebuild::indices,
    shared::Shared,
    tables::{Row, Table, Tables},
};

/// Returns the keys that entries add to the subject map. `first` is the index of the first entry.
pub(super) fn keys_of(first: u64, entries: &[LogEntry]) -> SubjectBatch {
    let batch = SubjectBatch::of_subjects(&subjects_of(first, entries));
    let mut erased = Vec::new();
    for tombstone in entries.iter().filter_map(LogEntry::tombstone) {
        erased.extend(tombstone.keys().iter().map(|key| (*key, tombstone.index)));
    }
    if erased.is_empty() { batch } else { SubjectBatch::of_keys([batch.keys(), &erased].concat()) }
}

/// Returns the subjects of entries with the entries' indices. `first` is the index of the first entry.
fn subjects_of(first: u64, entries: &[LogEntry]) -> Vec<(Digest, LeafIndex)> {
    let indices = (first..).map_while(|index| LeafIndex::new(index).ok());
    let pairs =
        indices.zip(entries).flat_map(|(index, entry)| entry.terms().iter().map(move |term| (*term, index)));
    let mut subjects = Vec::with_capacity(entries.len());
    subjects.extend(pairs.filter_map(|(term, index)| subject(term).map(|subject| (subject, index))));
    subjects
}

/// Returns the digest if the term is a subject.
pub(super) fn subject(term: SearchTerm) -> Option<Digest> {
    match term {
        SearchTerm::Subject(digest) => Some(digest),
        SearchTerm::Attestor(_) => None,
    }
}

/// Returns the rows for the search terms of entries, whose subjects have these [keys](keys_of).
pub(super) fn term_rows(first: u64, entries: &[LogEntry], keys: &SubjectBatch) -> impl Iterator<Item = Row> {
    subject_rows_of(keys).chain(attestor_rows(first, entries))
}

/// Returns the rows for all search terms of entries but their subjects. `first` is the index of the first entry.
pub(super) fn attestor_rows(first: u64, entries: &[LogEntry]) -> impl Iterator<Item = Row> {
    indices(first).zip(entries).flat_map(|(index, entry)| {
        let terms = entry.terms().iter().copied().filter(|term| subject(*term).is_none());
        terms.chain(mark_of(entry.bytes()).map(SearchTerm::Attestor)).map(move |term| row_of(term, index))
    })
}

/// Returns the rows for subjects with these [keys](keys_of).
pub(super) fn subject_rows_of(keys: &SubjectBatch) -> impl Iterator<Item = Row> {
    keys.keys().iter().map(|(key, index)| Table::Subjects.row(key, *index))
}

/// Returns the row by which a search term finds an entry.
pub(super) fn row_of(term: SearchTerm, index: LeafIndex) -> Row {
    match term {
        SearchTerm::Attestor(attestor) => Table::Attestors.row(&attestor, index),
        SearchTerm::Subject(subject) => {
            Table::Subjects.row(&SubjectBatch::of_subjects(&[(subject, index)]).keys()[0].0, index)
        }
    }
}

/// Looks up a range of subjects with a function that finds the rows between two others.
fn subject_rows(
    (key, index): SubjectRow,
    last: &Digest,
    find: impl FnOnce(&Row, &Row) -> Result<Vec<Row>, LogError>,
) -> Result<Vec<SubjectRow>, LogError> {
    let rows = find(&Table::Subjects.row(&key, index), &Table::Subjects.row(last, LeafIndex::MAX))?;
    Ok(rows.iter().map(|row| (row.key(), row.index)).collect())
}

/// The subjects of all appended entries.
impl SubjectRows for Shared {
    type Error = LogError;

    fn rows(&self, first: SubjectRow, last: &Digest, limit: usize) -> Result<Vec<SubjectRow>, LogError> {
        subject_rows(first, last, |first, last| self.find(first, last, limit))
    }

    fn damaged(&self) -> LogError {
        self.damage.note(self.tables().damaged())
    }
}

/// The subjects of the flushed entries.
impl SubjectRows for Tables {
    type Error = LogError;

    fn rows(&self, first: SubjectRow, last: &Digest, limit: usize) -> Result<Vec<SubjectRow>, LogError> {
        subject_rows(first, last, |first, last| self.find(first, last, limit, Vec::new()))
    }

    fn damaged(&self) -> LogError {
        Self::damaged(self)
    }
}
