//! The records of sequences.
//!
//! A record usually lists the leaf hashes of its batch, which the tiles have too. Such a list is left out, and
//! readers put it back.

use std::sync::Arc;

use redb::{ReadableDatabase as _, ReadableTable as _, TableDefinition};

use super::Index;
use crate::log_store::{LogError, SequenceRecord, memory::Generation, new_entries::Name};

/// Index of the first leaf, number of leaves and record of each sequence.
const SEQUENCES: TableDefinition<'_, u64, (u64, u64, &[u8])> = TableDefinition::new("sequences");
/// Offset at which the leaf hashes were left out of a record, by sequence.
const GAPS: TableDefinition<'_, u64, u64> = TableDefinition::new("record-gaps");

/// Minimum number of leaf hashes for which leaving them out is worth a row.
const MIN_GAP: usize = 4;

pub(super) fn make_tables(transaction: &redb::WriteTransaction) -> Result<(), redb::Error> {
    transaction.open_table(SEQUENCES)?;
    transaction.open_table(GAPS)?;
    Ok(())
}

/// Adds the records of a generation.
pub(super) fn insert(
    transaction: &redb::WriteTransaction,
    generation: &Generation,
) -> Result<(), redb::Error> {
    let (mut records, mut gaps) = (transaction.open_table(SEQUENCES)?, transaction.open_table(GAPS)?);
    let mut rest = generation.entries.names();
    for (sequence, SequenceRecord { first, count, record }) in &generation.sequences {
        let entries =
            usize::try_from(*count).ok().and_then(|count| rest.split_off(..count)).unwrap_or_default();
        let mut kept = record.to_vec();
        if let Some(offset) = offset_of_hashes(record, entries) {
            kept.drain(offset..offset + 32 * entries.len());
            gaps.insert(sequence, offset as u64)?;
        }
        records.insert(sequence, (first.value(), *count, &*kept))?;
    }
    Ok(())
}

/// Returns the offset at which a record lists the leaf hashes of all these entries.
fn offset_of_hashes(record: &[u8], entries: &[Name]) -> Option<usize> {
    let first = entries.first().filter(|_| entries.len() >= MIN_GAP)?.digest;
    let offset = record.array_windows().position(|bytes| bytes == first.as_bytes())?;
    let listed = record[offset..].as_chunks().0.get(..entries.len())?;
    listed
        .iter()
        .zip(entries)
        .all(|(hash, entry)| !entry.is_refused && hash == entry.digest.as_bytes())
        .then_some(offset)
}

impl Index {
    /// Returns a record as it is stored, with the offset at which its leaf hashes belong if they were left out.
    pub(in crate::log_store) fn sequence(
        &self,
        sequence: u64,
    ) -> Result<Option<(SequenceRecord, Option<usize>)>, LogError> {
        let read = || {
            let transaction = self.database.begin_read()?;
            let (sequences, gaps) = (transaction.open_table(SEQUENCES)?, transaction.open_table(GAPS)?);
            let Some(row) = sequences.get(sequence)? else { return Ok(None) };
            let (first, count, record) = row.value();
            let gap = gaps.get(sequence)?.map(|offset| usize::try_from(offset.value()).unwrap_or(usize::MAX));
            if gap > Some(record.len()) {
                return Err(redb::Error::Corrupted("the record of a sequence is cut short".into()));
            }
            Ok(Some((first, count, Arc::from(record), gap)))
        };
        let Some((first, count, record, gap)) = self.done(read())? else { return Ok(None) };
        Ok(Some((SequenceRecord { first: self.size(first)?, count, record }, gap)))
    }

    /// Passes the number, first leaf and leaf count of each sequence to `show`, in order.
    pub(in crate::log_store) fn for_each_sequence(
        &self,
        mut show: impl FnMut(u64, u64, u64),
    ) -> Result<(), LogError> {
        let mut read = || {
            for row in self.database.begin_read()?.open_table(SEQUENCES)?.iter()? {
                let (sequence, row) = row?;
                let (first, count, _) = row.value();
                show(sequence.value(), first, count);
            }
            Ok(())
        };
        self.done(read())
    }
}
