//! Searches in the subject map, and the sources of its pages.

use std::sync::Arc;

use jurat_crypto::Digest;
use jurat_log::{
    LeafIndex, SearchTerm, SubjectCache, SubjectPages, SubjectRegion, TreeSize, first_entry_about,
};

use super::{LogEntry, LogError, index::Index, shared::Shared};

/// Returns the subjects of entries with the entries' indices. `first` is the index of the first entry.
pub(super) fn subjects_of(first: u64, entries: &[LogEntry]) -> Vec<(Digest, LeafIndex)> {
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

/// Returns the first entries with a search term, from index `from` on. `list` returns those of a
/// [list](super::memory::Lists).
pub(super) fn find(
    mut pages: impl SubjectPages<Error = LogError>,
    term: SearchTerm,
    from: LeafIndex,
    list: impl FnOnce(SearchTerm) -> Result<Vec<LeafIndex>, LogError>,
) -> Result<Vec<LeafIndex>, LogError> {
    let SearchTerm::Subject(subject) = term else { return list(term) };
    let Some((first, key)) = first_entry_about(&mut pages, &subject)? else { return Ok(Vec::new()) };
    Ok((first >= from).then_some(first).into_iter().chain(list(SearchTerm::Subject(key))?).collect())
}

/// The pages of an open log. Memory is searched before the disk, so pages that are being flushed are never
/// missed.
impl SubjectPages for &Shared {
    type Error = LogError;

    fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, LogError> {
        let in_memory = self.subjects().cache.page(region);
        in_memory.map_or_else(|| self.index.subject_page(region), |page| Ok(Some(page)))
    }

    fn repeats(&mut self, key: &Digest, size: TreeSize) -> Result<Vec<LeafIndex>, LogError> {
        let repeats = self.list(SearchTerm::Subject(*key), LeafIndex::default(), usize::MAX)?;
        Ok(repeats.into_iter().filter(|index| size.contains(*index)).collect())
    }

    fn damaged(&self) -> LogError {
        self.index.damaged_subjects()
    }
}

/// The pages of a log that is not open: those in a cache, and the others on disk.
pub(super) struct Cached<'a>(pub(super) &'a SubjectCache, pub(super) &'a Index);

impl SubjectPages for Cached<'_> {
    type Error = LogError;

    fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, LogError> {
        self.0.page(region).map_or_else(|| self.1.page(region), |page| Ok(Some(page)))
    }

    fn repeats(&mut self, key: &Digest, size: TreeSize) -> Result<Vec<LeafIndex>, LogError> {
        self.1.repeats(key, size)
    }

    fn damaged(&self) -> LogError {
        self.1.damaged()
    }
}

/// The pages on disk.
impl SubjectPages for &Index {
    type Error = LogError;

    fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, LogError> {
        self.subject_page(region)
    }

    fn repeats(&mut self, key: &Digest, size: TreeSize) -> Result<Vec<LeafIndex>, LogError> {
        let repeats = self.list(SearchTerm::Subject(*key), LeafIndex::default(), usize::MAX)?;
        Ok(repeats.into_iter().filter(|index| size.contains(*index)).collect())
    }

    fn damaged(&self) -> LogError {
        self.damaged_subjects()
    }
}
