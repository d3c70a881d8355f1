//! Reads several sorted sources of rows as one.

use std::sync::Arc;

use super::{
    block::{BLOCK_BYTES, Block, Row},
    segment::{SCAN_BLOCKS, Segment},
};
use crate::log_store::LogError;

/// Number of rows that are merged at once. They stay in the processor's cache.
const ROWS_AT_ONCE: usize = if cfg!(test) { 200 } else { 2048 };

pub(super) struct Merge<'a> {
    sources: Vec<Source<'a>>,
    buffer: Vec<Block>,
}

/// Ascending rows: first those in memory, then those of some segments.
#[derive(Default)]
struct Source<'a> {
    rows: Vec<Row>,
    /// Number of `rows` that were merged.
    taken: usize,
    segments: &'a [Arc<Segment>],
    /// Number of the first segment's blocks that were read.
    block: usize,
}

impl<'a> Merge<'a> {
    /// Merges sorted rows with parts of levels.
    pub(super) fn new(rows: Vec<Row>, levels: impl Iterator<Item = &'a [Arc<Segment>]>) -> Self {
        let stored = levels.map(|segments| Source { segments, ..Source::default() });
        Self { sources: stored.chain([Source { rows, ..Source::default() }]).collect(), buffer: Vec::new() }
    }

    /// Appends the next rows to `merged`. Returns false if none were left.
    pub(super) fn read(&mut self, merged: &mut Vec<Row>) -> Result<bool, LogError> {
        for source in &mut self.sources {
            source.refill(&mut self.buffer)?;
        }
        // Any row that is not in memory yet comes after this one.
        let Some(last) = self.sources.iter().filter_map(|source| source.ready().last()).min().copied() else {
            return Ok(false);
        };

        let start = merged.len();
        for source in &mut self.sources {
            let count = source.ready().partition_point(|row| *row <= last);
            merge_into(merged, start, &source.ready()[..count]);
            source.taken += count;
        }
        Ok(true)
    }
}

/// Merges sorted rows into the sorted part of `merged` from `start` on.
fn merge_into(merged: &mut Vec<Row>, start: usize, rows: &[Row]) {
    let mut old = merged.len();
    merged.extend_from_slice(rows);
    for (before, row) in rows.iter().enumerate().rev() {
        if old == start {
            return merged[start..=start + before].copy_from_slice(&rows[..=before]);
        }
        while old > start && merged[old - 1] > *row {
            merged[old + before] = merged[old - 1];
            old -= 1;
        }
        merged[old + before] = *row;
    }
}

impl Source<'_> {
    fn ready(&self) -> &[Row] {
        &self.rows[self.taken..self.rows.len().min(self.taken + ROWS_AT_ONCE)]
    }

    fn refill(&mut self, buffer: &mut Vec<Block>) -> Result<(), LogError> {
        let ([], [segment, later @ ..]) = (self.ready(), self.segments) else { return Ok(()) };
        self.rows.clear();
        self.taken = 0;
        buffer.resize(SCAN_BLOCKS.min(segment.blocks() - self.block), [0; BLOCK_BYTES]);
        segment.read(self.block, buffer, |row| self.rows.push(row))?;

        self.block += buffer.len();
        if self.block == segment.blocks() {
            self.segments = later;
            self.block = 0;
        }
        Ok(())
    }
}
