//! Search for attestations in the files of a log, without a node.

use std::ffi::OsStr;

use jurat_log::{
    Entry, Fetch as _, LOOKUP_RUN, MAX_LOOKUP_BYTES, SearchTerm, TILE_WIDTH, looked_up, lookup_path,
};

use super::Arguments;
use crate::{
    Failure,
    log::{LogArguments, describe_entry, shown_entry},
    output::Output,
};

/// Prints the entries of a log that match a term. Returns their number.
pub(super) fn run(
    arguments: &Arguments,
    log: &OsStr,
    term: SearchTerm,
    output: Output,
) -> Result<usize, Failure> {
    let mut log = LogArguments::latest_of(log).open(arguments.policy.as_deref())?;
    let mut source = log.reader.source_mut().clone();
    let (size, width, mut shown) = (log.checkpoint.size().value(), TILE_WIDTH as u64, 0);
    for first in (0..size).step_by(usize::try_from(LOOKUP_RUN).unwrap_or(usize::MAX)) {
        // The last run, which is still growing, has no look-up files. Neither have logs that no node has
        // published.
        let (path, is_whole) = (lookup_path(first / LOOKUP_RUN, term), first + LOOKUP_RUN <= size);
        let file = is_whole.then(|| source.fetch(&path, MAX_LOOKUP_BYTES)).transpose();
        let places = file.map_err(Failure::unreachable)?.flatten().and_then(|file| looked_up(&file, term));
        let mut bundles: Vec<u64> = match places {
            Some(places) => places.iter().map(|place| (first + u64::from(*place)) / width).collect(),
            None => (first / width..size.min(first + LOOKUP_RUN).div_ceil(width)).collect(),
        };
        bundles.dedup();
        for bundle in bundles {
            if shown == arguments.limit {
                return Ok(shown);
            }
            for (index, bytes) in (bundle * width..).zip(log.bundle(bundle)?) {
                // Look-up files may also lead to entries that don't match.
                if !SearchTerm::of_entry(&bytes).contains(&term) {
                    continue;
                }
                if shown == arguments.limit {
                    return Ok(shown);
                }
                let entry = Entry::decode(&bytes).map_err(|error| Failure::False(error.to_string()))?;
                let entry = shown_entry(index, &bytes, &entry);
                let entry = entry.map_err(|error| Failure::False(error.to_string()))?;
                output.result(&entry, || describe_entry(&entry));
                shown += 1;
            }
        }
    }
    Ok(shown)
}
