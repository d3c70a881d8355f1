//! A *segment*: a file of sorted rows in [blocks](super::block), which never changes once it is written.

use std::{
    ops::Range,
    path::{Path, PathBuf},
};

use super::{
    block::{self, BLOCK_BYTES, Block, Row, Table},
    filter::Filter,
};
use crate::{
    DataDir, VfsFile,
    log_store::{Damage, LogError},
};

/// Number of blocks that a scan reads at once.
pub(super) const SCAN_BLOCKS: usize = 32;
/// Number of blocks that a look-up reads at once.
const LOOK_UP_BLOCKS: usize = 3;
/// Number of blocks after which a new segment is synced. Each vote's sync of the journal may have to wait for them.
const SYNC_BLOCKS: usize = 1024;

pub(super) struct Segment {
    pub(super) number: u64,
    pub(super) first: Row,
    pub(super) last: Row,
    /// Checksum over the checksums of the blocks.
    pub(super) check: u32,
    /// Number of rows of each table.
    counts: [u64; 3],
    /// Rank of the first row of each block.
    ranks: Box<[u64]>,
    /// Checksum of the block that belongs in each place. A block that the disk has misplaced is sound by itself.
    checks: Box<[u32]>,
    /// Fingerprints of the names. Nearly all look-ups are for new entries, and end here.
    pub(super) names: Filter,
    file: Box<dyn VfsFile>,
    path: PathBuf,
}

/// The part of a segment that stays in memory, collected from its blocks.
#[derive(Default)]
struct Summary {
    first: Option<Row>,
    last: Option<Row>,
    check: u32,
    counts: [u64; 3],
    ranks: Vec<u64>,
    checks: Vec<u32>,
    names: Vec<u64>,
}

impl Summary {
    fn add(&mut self, block: &Block, rows: &[Row]) {
        self.first = self.first.or(rows.first().copied());
        self.last = rows.last().copied();
        self.check = crc32c::crc32c_append(self.check, &block::check_of(block).to_be_bytes());
        self.checks.push(block::check_of(block));
        self.ranks.extend(rows.first().map(Row::rank));
        for rows in rows.chunk_by(|one, other| one.table == other.table) {
            self.counts[rows[0].table as usize - 1] += rows.len() as u64;
            if rows[0].table == Table::Names {
                self.names.extend(rows.iter().map(Row::fingerprint));
            }
        }
    }

    fn finish(self, number: u64, file: Box<dyn VfsFile>, path: PathBuf) -> Result<Segment, LogError> {
        let Self { first: Some(first), last: Some(last), check, counts, ranks, checks, names } = self else {
            return Err(damaged(&path));
        };
        Ok(Segment {
            number,
            first,
            last,
            check,
            counts,
            ranks: ranks.into(),
            checks: checks.into(),
            names: Filter::of(&names),
            file,
            path,
        })
    }
}

impl Segment {
    /// Reads and verifies a whole segment.
    pub(super) fn open(dir: &DataDir, number: u64, check: u32) -> Result<Self, LogError> {
        let path = path_of(dir, number);
        let file = match dir.vfs().open(&path) {
            Err(error) if error.is_not_found() => return Err(damaged(&path)),
            file => file?,
        };
        let count = usize::try_from(file.len()? / BLOCK_BYTES as u64).map_err(|_| damaged(&path))?;

        let mut summary = Summary::default();
        let mut buffer = vec![[0; BLOCK_BYTES]; SCAN_BLOCKS];
        let mut rows = Vec::new();
        for first in (0..count).step_by(SCAN_BLOCKS) {
            buffer.truncate(count - first);
            file.read_at(offset_of(first), buffer.as_flattened_mut())?;
            for block in &buffer {
                rows.clear();
                block::decode(block, |row| rows.push(row)).ok_or_else(|| damaged(&path))?;
                summary.add(block, &rows);
            }
        }
        if summary.check == check { summary.finish(number, file, path) } else { Err(damaged(&path)) }
    }

    pub(super) fn blocks(&self) -> usize {
        self.ranks.len()
    }

    pub(super) const fn count(&self, table: Table) -> u64 {
        self.counts[table as usize - 1]
    }

    /// Fills `buffer` with the blocks from number `first` on, and passes their rows to `visit`.
    pub(super) fn read(
        &self,
        first: usize,
        buffer: &mut [Block],
        mut visit: impl FnMut(Row),
    ) -> Result<(), LogError> {
        self.file.read_at(offset_of(first), buffer.as_flattened_mut())?;
        if !buffer.iter().zip(&self.checks[first..]).all(|(block, check)| block::check_of(block) == *check) {
            return Err(damaged(&self.path));
        }
        buffer
            .iter()
            .try_for_each(|block| block::decode(block, &mut visit))
            .ok_or_else(|| damaged(&self.path))
    }

    /// Appends the rows from `first` to `last` to `found`, but stops soon after it has `enough`.
    pub(super) fn find(
        &self,
        first: &Row,
        last: &Row,
        enough: usize,
        found: &mut Vec<Row>,
    ) -> Result<(), LogError> {
        let mut buffer = [[0; BLOCK_BYTES]; LOOK_UP_BLOCKS];
        let mut next = self.block_of(first)?;
        while found.len() < enough {
            let ahead = self.ranks[next..].iter().take(LOOK_UP_BLOCKS);
            let count = ahead.take_while(|rank| **rank <= last.rank()).count();
            if count == 0 {
                break;
            }
            self.read(next, &mut buffer[..count], |row| {
                if (first.rank()..=last.rank()).contains(&row.rank()) && (first..=last).contains(&&row) {
                    found.push(row);
                }
            })?;
            next += count;
            if count < LOOK_UP_BLOCKS || self.begins_after(next, last)? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the number of the last block that begins at or before a row, or else of the first one.
    fn block_of(&self, row: &Row) -> Result<usize, LogError> {
        let start = self.ranks.partition_point(|rank| *rank < row.rank());
        // Ranks can't tell the blocks of a long list apart.
        let is_tied = self.ranks.get(start) == Some(&row.rank());
        let mut open: Range<usize> = start..if is_tied { self.blocks() } else { start };
        while !open.is_empty() {
            let middle = open.start.midpoint(open.end);
            if self.begins_after(middle, row)? {
                open.end = middle;
            } else {
                open.start = middle + 1;
            }
        }
        Ok(open.start.saturating_sub(1))
    }

    /// Returns true if a block has only higher rows. It is read only if its rank leaves that open.
    fn begins_after(&self, block: usize, row: &Row) -> Result<bool, LogError> {
        let mut is_after = self.ranks.get(block).is_none_or(|rank| *rank >= row.rank());
        if self.ranks.get(block) == Some(&row.rank()) {
            self.read(block, &mut [[0; BLOCK_BYTES]], |stored| is_after &= stored > *row)?;
        }
        Ok(is_after)
    }
}

/// A segment that is being written.
pub(super) struct NewSegment {
    number: u64,
    file: Box<dyn VfsFile>,
    path: PathBuf,
    summary: Summary,
    unwritten: Vec<Block>,
}

impl NewSegment {
    pub(super) fn create(dir: &DataDir, number: u64) -> Result<Self, LogError> {
        let path = path_of(dir, number);
        let file = dir.vfs().create(&path)?;
        Ok(Self { number, file, path, summary: Summary::default(), unwritten: Vec::new() })
    }

    pub(super) fn blocks(&self) -> usize {
        self.summary.ranks.len()
    }

    /// Adds a block with the first of these sorted rows, and returns their number.
    pub(super) fn add_block(&mut self, rows: &[Row]) -> Result<usize, LogError> {
        if self.unwritten.len() == SYNC_BLOCKS {
            self.write()?;
        }
        let (block, count) = block::encode(rows);
        self.summary.add(&block, &rows[..count]);
        self.unwritten.push(block);
        Ok(count)
    }

    /// Makes the file's content durable, but not its name.
    pub(super) fn finish(mut self) -> Result<Segment, LogError> {
        self.write()?;
        self.summary.finish(self.number, self.file, self.path)
    }

    fn write(&mut self) -> Result<(), LogError> {
        self.file.write_at(offset_of(self.blocks() - self.unwritten.len()), self.unwritten.as_flattened())?;
        self.unwritten.clear();
        Ok(self.file.sync()?)
    }
}

const fn offset_of(block: usize) -> u64 {
    block as u64 * BLOCK_BYTES as u64
}

fn path_of(dir: &DataDir, number: u64) -> PathBuf {
    dir.join(super::DIRECTORY).join(number.to_string())
}

pub(super) fn damaged(path: &Path) -> LogError {
    LogError::Damaged { path: path.to_owned(), damage: Damage::SubjectMap }
}
