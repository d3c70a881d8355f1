//! `GET /records?order=newest`: the log read backwards, with the filters and times that an explorer needs.

use std::{num::NonZeroU32, ops::Range};

use data_encoding::BASE64;
use jurat_api::{
    internal::{NewestRecords, RecordPosition, SizeSeries, Stretch},
    time::rfc3339,
};
use jurat_crypto::Vkey;
use jurat_log::{LeafIndex, SearchTerm, UnixMillis};
use jurat_store::LogError;
use serde::Deserialize;

use super::Span;
use crate::{
    http::{LogView, PAGE_BYTES},
    redactions::Withheld,
};

/// Maximum number of entries that are read for one page.
const MAX_SCANNED: usize = 2048;
/// Maximum number of one attestor's entries on a page. Twice as many must fit into one look-up.
const MAX_OF_ATTESTOR: usize = 256;
/// Number of intervals in a series of sizes.
const INTERVALS: u64 = 60;

/// The groups of entries that a page can be limited to.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    /// Attestations, including refused ones.
    Statements,
    /// Registry operations, including refused ones, council changes and decisions to erase.
    Governance,
}

impl Kind {
    /// Returns true if an entry belongs to the group. The numbers are the kinds in `docs/formats.md`.
    const fn includes(self, entry: &[u8]) -> bool {
        match self {
            Self::Statements => matches!(entry, [1, 1 | 0x81, ..]),
            Self::Governance => matches!(entry, [1, 2 | 4 | 6 | 0x82, ..]),
        }
    }
}

/// Reads the matching records from `span.start` backwards.
pub(super) fn read(
    log: &LogView,
    withheld: &Withheld,
    span: &Span,
    attestor: Option<&Vkey>,
) -> Result<Stretch, LogError> {
    let reader = &log.reader;
    let log_size = reader.public_size().value();
    let range = log.minimum_index.value()..log_size.min(span.start.saturating_add(1));
    let mut count = usize::try_from(span.count).unwrap_or(MAX_SCANNED);

    // One candidate more than can be read tells whether there is another page.
    let (candidates, readable) = if let Some(attestor) = attestor {
        count = count.min(MAX_OF_ATTESTOR);
        let term = SearchTerm::attestor(attestor);
        (last_matches(&range, count + 1, |from, limit| reader.find(term, from, limit))?, count)
    } else {
        let indexes = range.rev().take(MAX_SCANNED + 1);
        (indexes.filter_map(|index| LeafIndex::new(index).ok()).collect(), MAX_SCANNED)
    };

    let mut records = Vec::new();
    let mut newest = NewestRecords { positions: Vec::new(), next: None, growth: None };
    let mut bytes = 0;
    for (scanned, index) in candidates.into_iter().enumerate() {
        if records.len() == count || scanned == readable || bytes >= PAGE_BYTES {
            newest.next = Some(index.value());
            break;
        }
        let entry = reader.entry(index)?;
        bytes += entry.len();
        records.push(match withheld.redaction(reader, index, &entry) {
            // Stand-ins pass the filter by kind, so that no list hides a gap.
            Some(redaction) => BASE64.encode(&redaction.encode()),
            None if span.kind.is_none_or(|kind| kind.includes(&entry)) => BASE64.encode(&entry),
            None => continue,
        });
        let batch_time = rfc3339(reader.batch_of(index)?.time.0);
        newest.positions.push(RecordPosition { index: index.value(), batch_time });
    }

    newest.growth = span.interval.map(|seconds| growth(log, seconds)).transpose()?;
    let start = newest.positions.first().map_or(span.start, |first| first.index);
    Ok(Stretch { log_size, start, records, newest: Some(newest) })
}

/// Returns the last `count` matches in a range, the newest first. The search tables only read forwards, so this bisects
/// for a start from which there are enough matches, but few more.
fn last_matches<E>(
    range: &Range<u64>,
    count: usize,
    mut find: impl FnMut(LeafIndex, usize) -> Result<Vec<LeafIndex>, E>,
) -> Result<Vec<LeafIndex>, E> {
    let mut starts = range.clone();
    let mut from = range.start;
    let mut found = Vec::new();
    while !starts.is_empty()
        && let Ok(index) = LeafIndex::new(from)
    {
        found = find(index, 2 * count)?;
        found.retain(|index| index.value() < range.end);
        if found.len() == 2 * count {
            starts.start = from + 1;
        } else if found.len() < count {
            starts.end = from;
        } else {
            break;
        }
        from = starts.start.midpoint(starts.end);
    }
    Ok(found.into_iter().rev().take(count).collect())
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the last matches among these indexes, and the number of look-ups.
    fn search(all: &[u64], range: &Range<u64>, count: usize) -> (Vec<u64>, usize) {
        let mut lookups = 0;
        let found = last_matches(range, count, |from, limit| {
            lookups += 1;
            let later = &all[all.partition_point(|index| *index < from.value())..];
            later.iter().take(limit).map(|index| LeafIndex::new(*index)).collect()
        });
        (found.unwrap().into_iter().map(LeafIndex::value).collect(), lookups)
    }

    #[test]
    fn bisection_agrees_with_a_scan_in_all_small_logs() {
        for set in 0..1_u64 << 10 {
            let all: Vec<u64> = (0..10).filter(|bit| (set >> bit) & 1 == 1).collect();
            for range in [0..10, 0..7, 3..10, 4..5, 5..5] {
                for count in 1..5 {
                    let scanned = all.iter().copied().rev().filter(|index| range.contains(index)).take(count);
                    assert_eq!(search(&all, &range, count).0, scanned.collect::<Vec<_>>());
                }
            }
        }
    }

    #[test]
    fn a_million_matches_take_few_lookups() {
        let all: Vec<u64> = (0..1_000_000).collect();
        let (found, lookups) = search(&all, &(0..2_000_000), 2);
        assert_eq!(found, [999_999, 999_998]);
        assert!(lookups <= 22, "{lookups}");
    }
}
