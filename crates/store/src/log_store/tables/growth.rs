//! Adds rows to the levels, and moves segments down from those that are too full.
//!
//! A flush does this itself, a segment at a time. So no work is left over, and none of it rewrites a whole large level.

use std::{ops::Range, sync::Arc};

use jurat_log::TreeSize;

use super::{
    DIRECTORY, Level, Tables,
    block::{BLOCK_BYTES, ROW_BYTES, Row},
    merge::Merge,
    segment::{NewSegment, Segment},
};
use crate::log_store::LogError;

/// Capacity of the first level, in blocks. A flush of a few entries rewrites no more than this.
const FIRST_LEVEL_BLOCKS: usize = if cfg!(test) { 1 } else { 32 };
/// Ratio of a level's capacity to that of the previous one. A higher one means more writes and fewer reads.
const RATIO: usize = if cfg!(test) { 3 } else { 8 };
/// Number of segments to aim for, because each is an open file.
const SEGMENTS: usize = 48;
/// Limits on the size at which a segment ends, in blocks. The upper one bounds the work of one move.
const MIN_SEGMENT_BLOCKS: usize = if cfg!(test) { 5 } else { 4 << 10 };
const MAX_SEGMENT_BLOCKS: usize = 256 << 10;
/// More rows than a block can hold. So some are left over after each block, unless the merge has ended.
const ROWS_TO_FILL: usize = BLOCK_BYTES / 8;

impl Tables {
    /// Returns the tables with the sorted rows of the next entries, up to this size of the log. Their files are
    /// durable, but count only once the [manifest](Self::manifest) is stored.
    pub(in crate::log_store) fn with(&self, rows: Vec<Row>, size: TreeSize) -> Result<Self, LogError> {
        let mut next = Self { size, ..self.clone() };
        if rows.is_empty() {
            return Ok(next);
        }
        let path = self.dir.join(DIRECTORY);
        if self.levels.is_empty() {
            self.dir.vfs().create_dir_all(&path)?;
            self.dir.vfs().sync_dir(self.dir.path())?;
        }

        // Rows skip the levels that are too small for them, and take their content along. So a busy log reads few levels.
        let mut level = (0..usize::MAX).take_while(|level| capacity(*level) < blocks_for(&rows)).count();
        next.ensure(level);
        let sources: Vec<Level> = next.levels[..=level].iter_mut().rev().map(std::mem::take).collect();
        next.levels[level] = next.write(rows, &sources)?;

        while level < next.levels.len() {
            while blocks_in(&next.levels[level]) > capacity(level) {
                next.move_down(level)?;
            }
            level += 1;
        }
        self.dir.vfs().sync_dir(&path)?;
        Ok(next)
    }

    fn ensure(&mut self, level: usize) {
        self.levels.resize_with(self.levels.len().max(level + 1), Level::new);
    }

    /// Merges one segment into the next level: the one that rewrites the least there, for its own size.
    fn move_down(&mut self, level: usize) -> Result<(), LogError> {
        self.ensure(level + 1);
        let below = &self.levels[level + 1];
        let cost = |segment: &Segment| {
            ((blocks_in(&below[overlap(below, segment)]) as u64) << 8) / segment.blocks() as u64
        };
        let cheapest = self.levels[level].iter().enumerate().min_by_key(|(_, segment)| cost(segment));
        let Some((place, segment)) = cheapest else { return Ok(()) };

        let mut replaced = overlap(below, segment);
        // Small neighbours join in, so that the number of files stays bounded whatever the keys are.
        let is_small =
            |place: usize| below.get(place).is_some_and(|other| other.blocks() < self.segment_blocks() / 2);
        replaced.start -= usize::from(replaced.start.checked_sub(1).is_some_and(is_small));
        replaced.end += usize::from(is_small(replaced.end));

        let sources = [below[replaced.clone()].to_vec(), vec![Arc::clone(segment)]];
        let merged = self.write(Vec::new(), &sources)?;
        self.levels[level].remove(place);
        self.levels[level + 1].splice(replaced, merged);
        Ok(())
    }

    /// Returns the size in blocks at which new segments end.
    fn segment_blocks(&self) -> usize {
        let total: usize = self.levels.iter().map(|level| blocks_in(level)).sum();
        (total / SEGMENTS).clamp(MIN_SEGMENT_BLOCKS, MAX_SEGMENT_BLOCKS)
    }

    /// Merges rows and segments into new segments of about equal size.
    fn write(&mut self, rows: Vec<Row>, sources: &[Level]) -> Result<Level, LogError> {
        let total = blocks_for(&rows) + sources.iter().map(|level| blocks_in(level)).sum::<usize>();
        let blocks = total.div_ceil(total.div_ceil(self.segment_blocks())) + 1;

        let mut merge = Merge::new(rows, sources.iter().map(Vec::as_slice));
        let mut written = Level::new();
        let mut rows = Vec::new();
        let mut taken = 0;
        merge.read(&mut rows)?;
        while taken < rows.len() {
            let mut segment = NewSegment::create(&self.dir, self.next_number)?;
            self.next_number += 1;
            while taken < rows.len() && segment.blocks() < blocks {
                if rows.len() - taken < ROWS_TO_FILL {
                    rows.drain(..std::mem::take(&mut taken));
                    while rows.len() < ROWS_TO_FILL && merge.read(&mut rows)? {}
                }
                taken += segment.add_block(&rows[taken..])?;
            }
            written.push(Arc::new(segment.finish()?));
        }
        Ok(written)
    }
}

fn capacity(level: usize) -> usize {
    (0..level).fold(FIRST_LEVEL_BLOCKS, |blocks, _| blocks.saturating_mul(RATIO))
}

/// Returns the number of blocks that rows need at most.
const fn blocks_for(rows: &[Row]) -> usize {
    rows.len().div_ceil(BLOCK_BYTES / ROW_BYTES)
}

fn blocks_in(segments: &[Arc<Segment>]) -> usize {
    segments.iter().map(|segment| segment.blocks()).sum()
}

/// Returns the places in a level of the segments that overlap another.
fn overlap(level: &[Arc<Segment>], other: &Segment) -> Range<usize> {
    level.partition_point(|segment| segment.last < other.first)
        ..level.partition_point(|segment| segment.first <= other.last)
}
