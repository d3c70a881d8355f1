//! `GET /records?order=newest`: the log read backwards, with the filters and times that an explorer needs.

use std::num::NonZeroU32;

use data_encoding::BASE64;
use jurat_api::{NewestRecords, RecordPosition, SizeSeries, Stretch, time::rfc3339};
use jurat_config::Withheld;
use jurat_log::{LeafIndex, UnixMillis, lookup::LOOKUP_RUN};
use jurat_store::LogError;

use super::{
    Span,
    selection::{PublicEntries, Selection},
};
use crate::http::{LogView, PAGE_BYTES};

/// Maximum number of entries that are read for one page.
const MAX_SCANNED: usize = 16_384;
/// Size of the entries at which a search of their text ends, in bytes.
const SEARCHED_BYTES: usize = 8 << 20;
/// Maximum number of entries whose tags are searched for one page.
const MAX_COVERED: u64 = 64 * LOOKUP_RUN;
/// Number of intervals in a series of sizes.
const INTERVALS: u64 = 60;

/// Reads the matching records from `span.start` backwards.
pub(super) fn read(
    log: &LogView,
    withheld: &Withheld,
    span: &Span,
    selection: &Selection,
) -> Result<Stretch, LogError> {
    let reader = &log.reader;
    let log_size = reader.public_size().value();
    let period = selection.period(reader)?;
    let first = period.start.max(log.minimum_index.value());
    let end = log_size.min(span.start.saturating_add(1)).min(period.end);
    let oldest = end.saturating_sub(MAX_COVERED).max(first);
    let count = usize::try_from(span.count).unwrap_or(MAX_SCANNED);
    let max_read = if selection.needs_text() { SEARCHED_BYTES } else { PAGE_BYTES };

    let mut records = Vec::new();
    let next = if oldest > first { Some(oldest - 1) } else { None };
    let mut newest = NewestRecords { positions: Vec::new(), next, growth: None };
    let mut entries = PublicEntries::new(log, withheld);
    let mut bytes = 0;
    let candidates = selection.candidates(log, oldest..end)?.filter_map(|index| LeafIndex::new(index).ok());
    for (scanned, index) in candidates.enumerate() {
        let is_full = records.len() == count || bytes >= PAGE_BYTES;
        if is_full || scanned == MAX_SCANNED || entries.bytes_read >= max_read {
            newest.next = Some(index.value());
            break;
        }
        let entry = entries.read(index)?;
        if !selection.matches(&mut entries, index, &entry)? {
            continue;
        }
        bytes += entry.len();
        records.push(BASE64.encode(&entry));
        let batch_time = rfc3339(reader.batch_of(index)?.time.0);
        newest.positions.push(RecordPosition { index: index.value(), batch_time });
    }

    newest.growth = span.interval.map(|seconds| growth(log, seconds)).transpose()?;
    let start = newest.positions.first().map_or(span.start, |first| first.index);
    Ok(Stretch { log_size, start, records, newest: Some(newest) })
}

/// Returns the log's size at the bounds of the latest intervals.
fn growth(log: &LogView, seconds: NonZeroU32) -> Result<SizeSeries, LogError> {
    let interval = u64::from(seconds.get()) * 1000;
    let until = (jurat_engine::unix_millis() + 1).next_multiple_of(interval);
    let sizes = (0..=INTERVALS).rev().map(|back| {
        let size = log.reader.size_before(UnixMillis(until.saturating_sub(back * interval)))?;
        Ok(size.min(log.reader.public_size()).max(log.minimum_index).value())
    });
    Ok(SizeSeries { until: rfc3339(until), sizes: sizes.collect::<Result<_, LogError>>()? })
}
