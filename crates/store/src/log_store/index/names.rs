//! Look-up of entries by their names, which are their leaf hashes as submitted.
//!
//! Names are random, so a flush rewrites most pages of their table, and its cost grows with the table's size. The
//! table therefore has only the first 8 bytes of each name; the tiles have the rest.

use std::sync::{Mutex, PoisonError};

use jurat_crypto::Digest;
use jurat_log::LeafIndex;
use redb::{ReadOnlyTable, ReadableTableMetadata as _, TableDefinition};

use super::{Index, failed};
use crate::log_store::{LogError, memory::Generation, rows::Rows};

/// Index of an entry, by the first 8 bytes of its leaf hash.
const PREFIXES: TableDefinition<'_, u64, u64> = TableDefinition::new("leaf-prefixes");
/// Index of every other entry, by its whole name: refused entries, whose names are not in the tiles, entries whose
/// prefix was taken, and those of an upgraded index.
const WHOLE: TableDefinition<'_, &[u8; 32], u64> = TableDefinition::new("leaves");

/// Maximum number of names that are remembered as absent.
const MAX_ABSENT: usize = 14_000;

/// The result of looking up a name.
#[derive(Clone, Copy, Debug)]
pub(in crate::log_store) enum Named {
    /// This entry has the name.
    Certain(LeafIndex),
    /// This entry's leaf hash begins like the name, and no other entry has the name.
    Likely(LeafIndex),
}

/// The tables of names, as of one commit.
pub(super) struct Names {
    prefixes: ReadOnlyTable<u64, u64>,
    whole: ReadOnlyTable<&'static [u8; 32], u64>,
    /// Names that were not found. A new entry is looked up several times on its way into the log.
    absent: Mutex<Rows<Digest, ()>>,
}

impl Names {
    pub(super) fn of(transaction: &redb::ReadTransaction) -> Result<Self, redb::Error> {
        let (prefixes, whole) = (transaction.open_table(PREFIXES)?, transaction.open_table(WHOLE)?);
        Ok(Self { prefixes, whole, absent: Mutex::new(Rows::new()) })
    }

    /// Returns an index, and true if it is certain.
    fn find(&self, name: &Digest) -> Result<Option<(u64, bool)>, redb::StorageError> {
        let absent = || self.absent.lock().unwrap_or_else(PoisonError::into_inner);
        if absent().get(name).is_some() {
            return Ok(None);
        }
        if let Some(index) = self.whole.get(name.as_bytes())? {
            return Ok(Some((index.value(), true)));
        }
        let likely = self.prefixes.get(prefix_of(name))?.map(|index| (index.value(), false));
        if likely.is_none() {
            absent().insert_within(MAX_ABSENT, *name, ());
        }
        Ok(likely)
    }
}

pub(super) fn make_tables(transaction: &redb::WriteTransaction) -> Result<(), redb::Error> {
    transaction.open_table(PREFIXES)?;
    transaction.open_table(WHOLE)?;
    Ok(())
}

/// Adds the names of a generation's entries.
pub(super) fn insert(
    transaction: &redb::WriteTransaction,
    generation: &Generation,
) -> Result<(), redb::Error> {
    let (mut prefixes, mut whole) = (transaction.open_table(PREFIXES)?, transaction.open_table(WHOLE)?);
    let mut rows: Vec<(u64, usize)> =
        generation.entries.iter().map(|entry| prefix_of(&entry.name())).zip(0..).collect();
    // In the order of the table, so that each of its pages is visited only once.
    rows.sort_unstable();
    for (prefix, place) in rows {
        let (entry, index) = (&generation.entries[place], generation.start.size.value() + place as u64);
        if entry.name() == entry.leaf_hash() {
            let Some(owner) = prefixes.insert(prefix, index)?.map(|owner| owner.value()) else { continue };
            prefixes.insert(prefix, owner)?;
        }
        whole.insert(entry.name().as_bytes(), index)?;
    }
    Ok(())
}

fn prefix_of(name: &Digest) -> u64 {
    name.as_bytes().first_chunk().map_or(0, |prefix| u64::from_be_bytes(*prefix))
}

impl Index {
    /// Returns the only entry that may have this name.
    pub(in crate::log_store) fn named(&self, name: &Digest) -> Result<Option<Named>, LogError> {
        let Some((index, is_certain)) = self.look_up(|views| views.names.find(name))? else {
            return Ok(None);
        };
        let index = LeafIndex::new(index).map_err(|error| failed(&self.path, error))?;
        Ok(Some(if is_certain { Named::Certain(index) } else { Named::Likely(index) }))
    }

    /// Number of names.
    pub(in crate::log_store) fn leaf_count(&self) -> Result<u64, LogError> {
        self.look_up(|views| Ok(views.names.prefixes.len()? + views.names.whole.len()?))
    }
}

#[cfg(test)]
mod tests {
    use std::{path::Path, sync::Arc};

    use jurat_crypto::NetworkId;
    use jurat_log::UnixMillis;

    use super::*;
    use crate::{Batch, DataDir, LogEntry, LogStore, MemFs};

    /// Finding two entries with one prefix takes only 2^32 attempts.
    #[test]
    fn names_that_begin_alike_are_told_apart() {
        let name = |number: u16| {
            let mut bytes = [7; 32];
            bytes[30..].copy_from_slice(&number.to_be_bytes());
            Digest::from_bytes(bytes)
        };
        let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), NetworkId(name(0))).unwrap();
        let (mut store, _) = LogStore::open(&dir).unwrap();
        for (sequence, numbers) in (0..).zip([0..1, 1..3, 3..300]) {
            let entry = |number| LogEntry {
                leaf_hash: name(number),
                name: name(number),
                ..LogEntry::new([]).unwrap()
            };
            let entries = numbers.clone().map(entry).collect();
            store.append(Batch { sequence, time: UnixMillis(0), record: [].into(), entries }).unwrap();
            store.plan_flush([], None).unwrap().unwrap().write().unwrap();
            for number in 0..=300 {
                let found = store.reader().index_of(&name(number)).unwrap().map(LeafIndex::value);
                assert_eq!(found, (number < numbers.end).then_some(number.into()));
            }
        }
    }
}
