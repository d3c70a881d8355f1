//! The tables that find entries by name, subject and attestor: one sorted set of rows, in the directory `index`.
//!
//! Keys are random, so in a B-tree each row would rewrite a page. Here rows are merged in bulk through *levels* of
//! growing capacity, as in LevelDB. Rows never change or go away, so a look-up simply joins what each level has.
//! They contain only hashes and indices, and can be [rebuilt](super::rebuild) from the bundles.
//!
//! Each level is eight times as large as the last. `index.redb` commits the list of files, and a filter in memory
//! recognises nearly all new entries.
//!
//! The subject map's hashes are never stored. Memory holds the top of the trie, down to *buckets* of at most 64 rows. A
//! new subject reads its bucket, with one read from each level, and hashes it again. Up to 1.5 million rows, the buckets
//! stay in memory too.
//!
//! The library `fjall` has such levels too, but it opens files and starts threads by itself. The simulator, the tests of
//! power cuts and the read-only `doctor` need every access to go through the store's file-system trait.

mod block;
mod filter;
mod growth;
mod merge;
mod segment;
#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, TreeSize};

pub(super) use self::block::{Row, Table};
use self::{merge::Merge, segment::Segment};
use super::LogError;
use crate::DataDir;

pub(super) const DIRECTORY: &str = "index";

/// Segments that don't overlap, in ascending order.
type Level = Vec<Arc<Segment>>;

/// The tables at one size of the log. They stay readable after later ones have replaced their files.
#[derive(Clone)]
pub(super) struct Tables {
    dir: DataDir,
    size: TreeSize,
    levels: Vec<Level>,
    next_number: u64,
}

/// The description of the tables that is stored with each flush.
#[derive(Default)]
pub(super) struct Manifest {
    /// Number of entries whose rows the tables have. It is below the log's size only during a rebuild.
    pub(super) size: TreeSize,
    /// Number and checksum of each level's segments.
    pub(super) levels: Vec<Vec<(u64, u32)>>,
}

impl Tables {
    /// Reads and verifies all segments. A missing one counts as [damaged](LogError::Damaged).
    pub(super) fn open(dir: &DataDir, manifest: &Manifest) -> Result<Self, LogError> {
        let open = |&(number, check): &(u64, u32)| Segment::open(dir, number, check).map(Arc::new);
        let levels = manifest.levels.iter().map(|level| level.iter().map(open).collect());
        let numbers = manifest.levels.iter().flatten().map(|(number, _)| number.saturating_add(1));
        Ok(Self {
            dir: dir.clone(),
            size: manifest.size,
            levels: levels.collect::<Result<_, _>>()?,
            next_number: numbers.max().unwrap_or(0),
        })
    }

    pub(super) fn manifest(&self) -> Manifest {
        let list = |level: &Level| level.iter().map(|segment| (segment.number, segment.check)).collect();
        Manifest { size: self.size, levels: self.levels.iter().map(list).collect() }
    }

    /// Removes replaced segments, and those that a crash left behind. The manifest must be stored.
    pub(super) fn remove_unused(&self) -> Result<(), LogError> {
        let names = match self.dir.vfs().list(&self.path()) {
            Err(error) if error.is_not_found() => return Ok(()),
            names => names?,
        };
        let used: BTreeSet<u64> = self.levels.iter().flatten().map(|segment| segment.number).collect();
        for name in names.iter().filter(|name| name.parse().is_ok_and(|number| !used.contains(&number))) {
            self.dir.vfs().remove_file(&self.path().join(name))?;
        }
        Ok(())
    }

    /// Number of entries whose rows the tables have.
    pub(super) const fn size(&self) -> TreeSize {
        self.size
    }

    pub(super) fn path(&self) -> PathBuf {
        self.dir.join(DIRECTORY)
    }

    /// Returns the error for rows that contradict the log.
    pub(super) fn damaged(&self) -> LogError {
        segment::damaged(&self.path())
    }

    /// Number of rows of a table.
    pub(super) fn count(&self, table: Table) -> u64 {
        self.levels.iter().flatten().map(|segment| segment.count(table)).sum()
    }

    /// Returns the lowest `limit` rows from `first` to `last`, among the stored ones and those already `found`.
    pub(super) fn find(
        &self,
        first: &Row,
        last: &Row,
        limit: usize,
        mut found: Vec<Row>,
    ) -> Result<Vec<Row>, LogError> {
        for level in self.levels.iter().rev() {
            let enough = found.len().saturating_add(limit);
            for segment in from(level, first).iter().take_while(|segment| segment.first <= *last) {
                segment.find(first, last, enough, &mut found)?;
            }
        }
        found.sort();
        found.dedup();
        found.truncate(limit);
        Ok(found)
    }

    /// Returns the index of the entry with this name.
    pub(super) fn index_of(&self, name: &Digest) -> Result<Option<LeafIndex>, LogError> {
        let row = Table::Names.row(name, LeafIndex::default());
        let mut found = Vec::new();
        for segment in self.levels.iter().rev().filter_map(|level| candidate(level, &row)) {
            segment.find(&row, &row.end_of_key(), 1, &mut found)?;
        }
        Ok(found.first().map(|row| row.index))
    }

    /// Marks the names that the tables may have, without reading the disk.
    pub(super) fn mark_possible(&self, names: &[Digest], marks: &mut [bool]) {
        for level in self.levels.iter().filter(|level| !level.is_empty()) {
            for (mark, name) in marks.iter_mut().zip(names) {
                *mark |= candidate(level, &Table::Names.row(name, LeafIndex::default())).is_some();
            }
        }
    }

    /// Passes all rows of a table to `visit` in order, some at a time.
    pub(super) fn scan(
        &self,
        table: Table,
        mut visit: impl FnMut(&[Row]) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        let parts = self.levels.iter().map(|level| {
            let start = level.partition_point(|segment| segment.last.table < table);
            &level[start..level.partition_point(|segment| segment.first.table <= table)]
        });
        let mut merge = Merge::new(Vec::new(), parts.rev());
        let mut rows = Vec::new();
        while merge.read(&mut rows)? {
            rows.retain(|row| row.table == table);
            visit(&rows)?;
            rows.clear();
        }
        Ok(())
    }
}

/// Returns the segments of a level that have this row or higher ones.
fn from<'a>(level: &'a [Arc<Segment>], row: &Row) -> &'a [Arc<Segment>] {
    let rest = &level[level.partition_point(|segment| segment.last.rank() < row.rank())..];
    &rest[rest.iter().take_while(|segment| segment.last < *row).count()..]
}

/// Returns the only segment of a level that may have a name.
fn candidate<'a>(level: &'a [Arc<Segment>], name: &Row) -> Option<&'a Arc<Segment>> {
    from(level, name).first().filter(|segment| segment.names.may_have(name.fingerprint()))
}
