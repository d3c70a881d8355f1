//! `GET /records?order=newest`: the log read backwards, with the filters and times that an explorer needs.

use std::num::NonZeroU32;

use data_encoding::BASE64;
use jurat_api::{
    internal::{NewestRecords, RecordPosition, SizeSeries, Stretch},
    time::rfc3339,
};
use jurat_log::{LOOKUP_RUN, LeafIndex, UnixMillis};
use jurat_store::LogError;
use serde::Deserialize;

use super::Span;
use crate::{
    http::{LogView, PAGE_BYTES},
    photos::tags::Filter,
    redactions::Withheld,
};

/// Maximum number of entries that are read for one page.
const MAX_SCANNED: usize = 2048;
/// Maximum number of entries whose tags are searched for one page.
const MAX_COVERED: u64 = 64 * LOOKUP_RUN;
/// Number of intervals in a series of sizes.
const INTERVALS: u64 = 60;

/// The groups of entries that a page can be limited to.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Statements,
    Governance,
}

/// Reads the matching records from `span.start` backwards.
pub(super) fn read(
    log: &LogView,
    withheld: &Withheld,
    span: &Span,
    filter: Option<Filter>,
) -> Result<Stretch, LogError> {
    let reader = &log.reader;
    let log_size = reader.public_size().value();
    let end = log_size.min(span.start.saturating_add(1));
    let oldest = end.saturating_sub(MAX_COVERED).max(log.minimum_index.value());
    let count = usize::try_from(span.count).unwrap_or(MAX_SCANNED);

    let candidates: Box<dyn Iterator<Item = u64> + '_> = if let Some(filter) = filter {
        // Entries without a tag are all candidates, so the page is right even if this fails.
        drop(log.photos.catch_up());
        Box::new(log.photos.tags.candidates(filter, oldest..end))
    } else {
        Box::new((oldest..end).rev())
    };

    let mut records = Vec::new();
    let next = if oldest > log.minimum_index.value() { Some(oldest - 1) } else { None };
    let mut newest = NewestRecords { positions: Vec::new(), next, growth: None };
    let mut bytes = 0;
    for (scanned, index) in candidates.filter_map(|index| LeafIndex::new(index).ok()).enumerate() {
        if records.len() == count || scanned == MAX_SCANNED || bytes >= PAGE_BYTES {
            newest.next = Some(index.value());
            break;
        }
        let entry = reader.entry(index)?;
        bytes += entry.len();
        if filter.is_some_and(|filter| !filter.includes(&entry)) {
            continue;
        }
        records.push(match withheld.redaction(reader, index, &entry) {
            Some(redaction) => BASE64.encode(&redaction.encode()),
            None => BASE64.encode(&entry),
        });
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
