//! Look-up of entries by their names, which are their leaf hashes as submitted.
//!
//! Names are random, so they enter their table through the [backlog](super::backlog). The [table](super::prefixes) has
//! only the first 8 bytes of each name; the tiles have the rest.

use std::sync::PoisonError;

use jurat_crypto::Digest;
use jurat_log::LeafIndex;
use redb::{ReadOnlyTable, ReadableTableMetadata as _, TableDefinition};

use super::{
    Index,
    backlog::{self, BACKLOG, Backlog, Row, shard_of},
    failed,
    filter::Filter,
    prefixes::{self, RUNS},
};
use crate::log_store::{LogError, memory::Generation, rows::Rows};

/// Index of the entries that the runs lack, by whole name: refused entries, whose names are not in the tiles, entries whose
/// prefix was taken, and those of an upgraded index.
const WHOLE: TableDefinition<'_, &[u8; 32], u64> = TableDefinition::new("leaves");

/// Number of runs, with about 8 million names, up to which filters are used. It bounds their memory, and the time to
/// read one.
const MAX_FILTERED: u64 = 200_000;

/// The result of looking up a name.
#[derive(Clone, Copy, Debug)]
pub(in crate::log_store) enum Named {
    /// This entry has the name.
    Certain(LeafIndex),
    /// This entry's leaf hash begins like the name, and no other entry has the name.
    Likely(LeafIndex),
}

/// The tables of names, as of one commit.
pub(super) struct NameTables {
    runs: ReadOnlyTable<u64, &'static [u8]>,
    whole: ReadOnlyTable<&'static [u8; 32], u64>,
}

impl NameTables {
    pub(super) fn of(transaction: &redb::ReadTransaction) -> Result<Self, redb::Error> {
        Ok(Self { runs: transaction.open_table(RUNS)?, whole: transaction.open_table(WHOLE)? })
    }
}

/// All names, as of one commit.
pub(super) struct Names {
    tables: NameTables,
    shards: [Shard; 16],
}

#[derive(Default)]
struct Shard {
    waiting: Rows,
    /// The prefixes in the table and of the waiting names, once a flush has read them. Nearly all look-ups are for
    /// new entries, and end here.
    filter: Option<Filter>,
}

/// The changes that a flush makes to the names.
pub(super) struct NameChanges {
    added: [Vec<Row>; 16],
    /// The shards whose backlog enters the table.
    emptied: u16,
}

impl Names {
    pub(super) fn of(transaction: &redb::ReadTransaction) -> Result<Self, redb::Error> {
        let mut names = Self { tables: NameTables::of(transaction)?, shards: Default::default() };
        let backlog = transaction.open_table(BACKLOG)?;
        for (digit, shard) in (0..).zip(&mut names.shards) {
            shard.waiting.extend(Backlog::Names.read(&backlog, digit)?);
        }
        Ok(names)
    }

    /// Returns an index, and true if it is certain.
    fn find(&self, name: &Digest) -> Result<Option<(u64, bool)>, redb::StorageError> {
        if let Some(index) = self.tables.whole.get(name.as_bytes())? {
            return Ok(Some((index.value(), true)));
        }
        let (shard, prefix) = (&self.shards[shard_of(name)], prefix_of(name));
        if shard.filter.as_ref().is_some_and(|filter| !filter.may_have(prefix)) {
            return Ok(None);
        }
        if let Some(index) = shard.waiting.get(name) {
            return Ok(Some((index.value(), true)));
        }
        Ok(prefixes::get(&self.tables.runs, prefix)?.map(|index| (index, false)))
    }

    pub(super) fn plan(&self, generation: &Generation) -> NameChanges {
        let accepted = generation.entries.indexed().filter(|(_, name)| !name.is_refused);
        let added = backlog::by_shard(accepted.map(|(index, name)| (name.digest, index)));
        let waiting = std::array::from_fn(|shard| self.shards[shard].waiting.len() + added[shard].len());
        NameChanges { added, emptied: backlog::fullest(waiting, backlog::allowed(generation.end.size)) }
    }

    /// Advances to the commit that has these changes.
    pub(super) fn advance(&mut self, tables: NameTables, changes: NameChanges) {
        self.tables = tables;
        for ((digit, shard), added) in self.shards.iter_mut().enumerate().zip(changes.added) {
            if let Some(filter) = &mut shard.filter {
                for (name, _) in &added {
                    filter.insert(prefix_of(name));
                }
            }
            if changes.emptied >> digit & 1 == 1 {
                shard.waiting = Rows::default();
            } else {
                shard.waiting.extend(added);
            }
        }
    }

    /// Returns a new filter for a shard, or `None` if the log is too long for filters.
    fn read_filter(&self, shard: usize) -> Result<Option<Filter>, redb::StorageError> {
        if self.tables.runs.len()? > MAX_FILTERED {
            return Ok(None);
        }
        let mut known: Vec<u64> = self.shards[shard].waiting.names().map(prefix_of).collect();
        let first = (shard as u64) << 60;
        prefixes::visit(&self.tables.runs, &(first..=first | u64::MAX >> 4), |prefix| known.push(prefix))?;
        Ok(Some(Filter::of(&known)))
    }
}

pub(super) fn make_tables(transaction: &redb::WriteTransaction) -> Result<(), redb::Error> {
    transaction.open_table(RUNS)?;
    transaction.open_table(WHOLE)?;
    Ok(())
}

/// Adds the names of a generation's entries.
pub(super) fn insert(
    transaction: &redb::WriteTransaction,
    generation: &Generation,
    changes: &NameChanges,
) -> Result<(), redb::Error> {
    let (mut runs, mut whole) = (transaction.open_table(RUNS)?, transaction.open_table(WHOLE)?);
    for (index, refused) in generation.entries.indexed().filter(|(_, name)| name.is_refused) {
        whole.insert(refused.digest.as_bytes(), index.value())?;
    }
    for (shard, added) in (0..).zip(&changes.added).filter(|(shard, _)| changes.emptied >> shard & 1 == 1) {
        let mut rows = Backlog::Names.read(&transaction.open_table(BACKLOG)?, shard)?;
        rows.extend(added);
        rows.sort_unstable_by_key(|(name, index)| (prefix_of(name), *index));
        let prefixed: Vec<_> = rows.iter().map(|(name, index)| (prefix_of(name), index.value())).collect();
        for position in prefixes::insert(&mut runs, &prefixed)? {
            let (name, index) = rows[position];
            whole.insert(name.as_bytes(), index.value())?;
        }
    }
    Backlog::Names.update(transaction, changes.emptied, &changes.added, generation.end.size)
}

fn prefix_of(name: &Digest) -> u64 {
    name.as_bytes().first_chunk().map_or(0, |prefix| u64::from_be_bytes(*prefix))
}

impl Index {
    /// Replaces missing and full filters. Only the thread that commits may call this, so that no name is added
    /// meanwhile.
    pub(super) fn renew_filters(&self) -> Result<(), LogError> {
        for shard in 0..16 {
            if self
                .look_up(|views| Ok(views.names.shards[shard].filter.as_ref().is_none_or(Filter::is_full)))?
            {
                let filter = self.look_up(|views| views.names.read_filter(shard))?;
                self.views.write().unwrap_or_else(PoisonError::into_inner).names.shards[shard].filter =
                    filter;
            }
        }
        Ok(())
    }

    /// Returns the only entry that may have this name.
    pub(in crate::log_store) fn named(&self, name: &Digest) -> Result<Option<Named>, LogError> {
        let Some((index, is_certain)) = self.look_up(|views| views.names.find(name))? else {
            return Ok(None);
        };
        let index = LeafIndex::new(index).map_err(|error| failed(&self.path, error))?;
        Ok(Some(if is_certain { Named::Certain(index) } else { Named::Likely(index) }))
    }

    /// Marks the names that the index may have, including those whose look-up fails.
    pub(in crate::log_store) fn mark_possible(&self, names: &[Digest], marks: &mut [bool]) {
        let views = self.views.read().unwrap_or_else(PoisonError::into_inner);
        let Names { tables, shards } = &views.names;
        for (mark, name) in marks.iter_mut().zip(names) {
            *mark |=
                shards[shard_of(name)].filter.as_ref().is_none_or(|filter| filter.may_have(prefix_of(name)));
        }
        if !tables.whole.is_empty().is_ok_and(|is_empty| is_empty) {
            for (mark, name) in marks.iter_mut().zip(names) {
                *mark = *mark || !tables.whole.get(name.as_bytes()).is_ok_and(|row| row.is_none());
            }
        }
    }

    /// Number of names.
    pub(in crate::log_store) fn leaf_count(&self) -> Result<u64, LogError> {
        self.look_up(|views| {
            let Names { tables, shards } = &views.names;
            let mut count: u64 = shards.iter().map(|shard| shard.waiting.len() as u64).sum();
            prefixes::visit(&tables.runs, &(0..=u64::MAX), |_| count += 1)?;
            Ok(count + tables.whole.len()?)
        })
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
