//! Rows that wait for their turn to enter the two tables with random keys: names and the subject map.
//!
//! In a long log, each such row would make a flush rewrite a page of its own. So a flush appends them here, and
//! brings only the fullest *shards* of a table up to date. A shard has the keys with the same first hex digit. Its
//! backlog grows with the log up to a limit. Until then, the number of rows that share a rewritten page stays the same.
//!
//! ```text
//! key   = table[1] || shard[1] || size of the log at the flush[8] || part[4]
//! value = ( key in the table[32] || index[8] )...
//! ```

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, TreeSize};
use redb::{ReadableTable, TableDefinition};

pub(super) const BACKLOG: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("backlog");

/// Maximum number of waiting rows of a table. It bounds their memory, and the time to replay them at a start.
const MAX_WAITING: usize = 250_000;
/// Minimum number of entries in the log for each waiting row.
const ENTRIES_PER_WAITING: u64 = 2;
/// Number of waiting rows in one value, so that it fills a page.
const PART: usize = 100;

/// A key and the index of its entry.
pub(in crate::log_store) type Row = (Digest, LeafIndex);

/// The backlog of one table.
#[derive(Clone, Copy)]
pub(super) enum Backlog {
    Names = 1,
    Subjects = 2,
}

pub(super) fn shard_of(key: &Digest) -> usize {
    usize::from(key.as_bytes()[0] >> 4)
}

pub(super) fn by_shard(rows: impl Iterator<Item = Row>) -> [Vec<Row>; 16] {
    let mut shards: [Vec<Row>; 16] = Default::default();
    rows.for_each(|row| shards[shard_of(&row.0)].push(row));
    shards
}

/// Returns the number of rows of a table that may wait in a log of this size.
pub(super) fn allowed(size: TreeSize) -> usize {
    usize::try_from(size.value() / ENTRIES_PER_WAITING).map_or(MAX_WAITING, |rows| rows.min(MAX_WAITING))
}

/// Returns the fewest shards to empty so that at most `allowed` rows wait: one bit for each, the lowest for 0.
pub(super) fn fullest(mut waiting: [usize; 16], allowed: usize) -> u16 {
    let mut shards = 0;
    while waiting.iter().sum::<usize>() > allowed
        && let Some((shard, rows)) = waiting.iter_mut().enumerate().max_by_key(|(_, rows)| **rows)
    {
        shards |= 1 << shard;
        *rows = 0;
    }
    shards
}

impl Backlog {
    /// Returns the waiting rows of a shard.
    pub(super) fn read(
        self,
        table: &impl ReadableTable<&'static [u8], &'static [u8]>,
        shard: u8,
    ) -> Result<Vec<Row>, redb::Error> {
        let mut rows = Vec::new();
        for part in table.range(&[self as u8, shard][..]..&[self as u8, shard + 1][..])? {
            for row in part?.1.value().chunks(40) {
                let row = decode(row).filter(|(key, _)| shard_of(key) == usize::from(shard));
                rows.push(
                    row.ok_or_else(|| redb::Error::Corrupted("a row of the backlog can't be read".into()))?,
                );
            }
        }
        Ok(rows)
    }

    /// Empties the shards with the bits in `emptied`, and adds the rows of a flush to the others.
    pub(super) fn update(
        self,
        transaction: &redb::WriteTransaction,
        emptied: u16,
        rows: &[Vec<Row>; 16],
        size: TreeSize,
    ) -> Result<(), redb::Error> {
        let (mut table, mut value) = (transaction.open_table(BACKLOG)?, Vec::new());
        for (shard, rows) in (0..).zip(rows) {
            let start = [self as u8, shard];
            if emptied >> shard & 1 == 1 {
                table.retain_in(&start[..]..&[self as u8, shard + 1][..], |_, _| false)?;
                continue;
            }
            for (part, rows) in (0_u32..).zip(rows.chunks(PART)) {
                value.clear();
                for (key, index) in rows {
                    value.extend_from_slice(key.as_bytes());
                    value.extend_from_slice(&index.value().to_be_bytes());
                }
                table.insert(
                    &*[&start[..], &size.value().to_be_bytes(), &part.to_be_bytes()].concat(),
                    &*value,
                )?;
            }
        }
        Ok(())
    }
}

fn decode(row: &[u8]) -> Option<Row> {
    let (key, index) = row.split_first_chunk()?;
    Some((Digest::from_bytes(*key), LeafIndex::new(u64::from_be_bytes(index.try_into().ok()?)).ok()?))
}
