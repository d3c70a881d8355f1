//! Lists of entries by attestor and by subject.
//!
//! The subject map contains the first entry about each subject, so only further ones are listed here, under the
//! subject's key in the map.
//!
//! ```text
//! key   = search term[33] || last index[8]
//! value = lower half of an index[4]...      ascending; the upper half is that of the last index
//! ```

use jurat_log::{LeafIndex, SearchTerm};
use redb::{ReadableDatabase as _, ReadableTable as _, TableDefinition};

use super::{Index, failed};
use crate::log_store::{LogError, memory::Lists};

/// Parts of the lists. Each flush adds its own, so rows never change.
pub(super) const LISTS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("term-lists");

/// Maximum number of indices in a row, so that several rows share a page.
const ROW: usize = 128;

/// First bytes of the search terms.
pub(super) const SUBJECT: u8 = 1;
pub(super) const ATTESTOR: u8 = 2;

/// Continues lists with later entries.
pub(super) fn insert(transaction: &redb::WriteTransaction, lists: &Lists) -> Result<(), redb::Error> {
    let mut table = transaction.open_table(LISTS)?;
    for (term, indices) in lists {
        let parts = indices.chunk_by(|one, other| one.value() >> 32 == other.value() >> 32);
        for row in parts.flat_map(|part| part.chunks(ROW)) {
            let mut value = Vec::with_capacity(4 * row.len());
            for index in row {
                value.extend_from_slice(&index.value().to_be_bytes()[4..]);
            }
            table.insert(&*key(*term, row[row.len() - 1]), &*value)?;
        }
    }
    Ok(())
}

fn key(term: SearchTerm, last: LeafIndex) -> Vec<u8> {
    [&term.to_bytes()[..], &last.value().to_be_bytes()].concat()
}

impl Index {
    /// Returns the first entries of a list, from index `from` on.
    pub(in crate::log_store) fn list(
        &self,
        term: SearchTerm,
        from: LeafIndex,
        limit: usize,
    ) -> Result<Vec<LeafIndex>, LogError> {
        let read = || {
            let (table, mut found) = (self.database.begin_read()?.open_table(LISTS)?, Vec::new());
            for row in table.range(&*key(term, from)..=&*key(term, LeafIndex::MAX))? {
                let (key, value) = row?;
                let upper = key.value().last_chunk().map_or(0, |last| u64::from_be_bytes(*last) >> 32 << 32);
                let indices = value
                    .value()
                    .as_chunks()
                    .0
                    .iter()
                    .map(|lower| upper | u64::from(u32::from_be_bytes(*lower)));
                found.extend(indices.filter(|index| *index >= from.value()).take(limit - found.len()));
                if found.len() == limit {
                    break;
                }
            }
            Ok(found)
        };
        let index = |index| LeafIndex::new(index).map_err(|error| failed(&self.path, error));
        self.done(read())?.into_iter().map(index).collect()
    }

    /// Returns the number of entries with an attestor, and the number of further entries about subjects.
    pub(in crate::log_store) fn term_counts(&self) -> Result<(u64, u64), LogError> {
        let read = || {
            let (mut attested, mut repeats) = (0, 0);
            for row in self.database.begin_read()?.open_table(LISTS)?.iter()? {
                let (key, value) = row?;
                let count = if key.value().starts_with(&[ATTESTOR]) { &mut attested } else { &mut repeats };
                *count += value.value().len() as u64 / 4;
            }
            Ok((attested, repeats))
        };
        self.done(read())
    }
}
