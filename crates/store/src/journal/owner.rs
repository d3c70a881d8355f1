//! The owner of a segment, as part of its id.
//!
//! ```text
//! id = owner * 10^10 + number of the segment
//! ```
//!
//! The id is the file's name, and is covered by all its checksums. So a node recognises the journal of another node or
//! network, even one with hardly any records. Owner 0 is unknown: anybody may use such a segment.

use crate::DataDir;

/// Number of ids that each owner has.
const IDS: u64 = 10_000_000_000;
const OWNERS: u64 = 999_999_999;

/// Returns the id before those of a directory's node, or 0 if the directory was not opened for one.
pub(super) fn base(dir: &DataDir) -> u64 {
    let number =
        dir.owner_digest().and_then(|digest| Some(u64::from_be_bytes(*digest.as_bytes().first_chunk()?)));
    number.map_or(0, |number| (number % OWNERS + 1) * IDS)
}

/// Returns true if two ids are known to have different owners.
pub(super) const fn differ(one: u64, other: u64) -> bool {
    one >= IDS && other >= IDS && one / IDS != other / IDS
}

/// Returns true if the mark of segment `marked` may be about the journal whose newest segment is `newest`. Segments
/// gain an owner, and never lose or change it.
pub(super) const fn may_mark(marked: u64, newest: u64) -> bool {
    marked < IDS || marked / IDS == newest / IDS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_mark_without_an_owner_fits_every_journal() {
        let ids = [3, IDS + 2, 2 * IDS + 1];
        let fits = ids.map(|marked| ids.map(|newest| may_mark(marked, newest)));
        assert_eq!(fits, [[true, true, true], [false, true, false], [false, false, true]]);
    }
}
