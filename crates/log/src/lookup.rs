//! Look-up files of a published log. They lead to the entries about a file or by an attestor, so that nobody
//! has to read the whole log.
//!
//! Each run of 65 536 entries has one file for each first byte of a digest. The digest is that of a subject,
//! or the SHA-256 digest of an attestor's vkey.
//!
//! ```text
//! find/<run>/<first byte in hex>
//! file   = record..., sorted
//! record = digest[1..5] || place in the run[2]
//! ```
//!
//! Places are big-endian. These files are unsigned; readers check the entries that they lead to.

use alloc::{format, string::String, vec::Vec};

use crate::{SearchTerm, TILE_WIDTH};

/// Number of entries in a run: those below one tile of level 1.
pub const LOOKUP_RUN: u64 = (TILE_WIDTH * TILE_WIDTH) as u64;
/// Maximum number of records in a run. A run with more has no files and must be read as a whole.
const MAX_RECORDS: usize = 1 << 22;
const RECORD_BYTES: usize = 6;
/// Maximum size of a look-up file, in bytes.
pub const MAX_LOOKUP_BYTES: usize = MAX_RECORDS * RECORD_BYTES;

/// Builder for the look-up files of a run.
#[derive(Debug, Default)]
pub struct LookupRun {
    /// Records, each preceded by the first byte of its digest.
    records: Vec<[u8; 1 + RECORD_BYTES]>,
    next_place: u16,
    has_more: bool,
}

impl LookupRun {
    /// Adds the run's next entry with its search terms.
    pub fn add(&mut self, terms: &[SearchTerm]) {
        let place = self.next_place.to_be_bytes();
        self.next_place = self.next_place.wrapping_add(1);
        if self.records.len() + terms.len() > MAX_RECORDS {
            self.has_more = true;
            return;
        }
        self.records.extend(terms.iter().map(|term| {
            let mut record = [0; 1 + RECORD_BYTES];
            record[..5].copy_from_slice(&term.to_bytes()[1..6]);
            record[5..].copy_from_slice(&place);
            record
        }));
    }

    /// Returns the look-up files with their paths, or nothing if the run has too many records. `run` is the
    /// number of the run.
    #[must_use]
    pub fn into_files(mut self, run: u64) -> Vec<(String, Vec<u8>)> {
        if self.has_more {
            return Vec::new();
        }
        self.records.sort_unstable();
        let file = |first: u8| {
            let start = self.records.partition_point(|record| record[0] < first);
            let records = self.records[start..].iter().take_while(|record| record[0] == first);
            (path(run, first), records.flat_map(|record| &record[1..]).copied().collect())
        };
        (0..=u8::MAX).map(file).collect()
    }
}

/// Path of the look-up file for a run's entries with this term.
#[must_use]
pub fn lookup_path(run: u64, term: SearchTerm) -> String {
    path(run, term.to_bytes()[1])
}

fn path(run: u64, first: u8) -> String {
    format!("find/{run}/{first:02x}")
}

/// Returns the places of a run's entries that may have this term, in order, or `None` if the file is damaged.
#[must_use]
pub fn looked_up(file: &[u8], term: SearchTerm) -> Option<Vec<u16>> {
    let (records, []) = file.as_chunks::<RECORD_BYTES>() else { return None };
    let digest = term.to_bytes();
    let found = records.iter().filter(|record| record[..4] == digest[2..6]);
    Some(found.map(|record| u16::from_be_bytes([record[4], record[5]])).collect())
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use jurat_crypto::Digest;

    use super::*;

    fn term(number: u32) -> SearchTerm {
        SearchTerm::Subject(Digest::of(&number.to_be_bytes()))
    }

    #[test]
    fn entries_are_found_by_their_terms() {
        let mut run = LookupRun::default();
        for entry in 0..2_000 {
            run.add(&[term(entry / 2), term(1_000_000)]);
        }
        let files = run.into_files(7);
        assert_eq!((files.len(), files.iter().map(|(_, file)| file.len()).sum::<usize>()), (256, 4_000 * 6));
        let find = |term| {
            let file = files.iter().find(|(path, _)| *path == lookup_path(7, term)).unwrap();
            looked_up(&file.1, term).unwrap()
        };
        assert_eq!(find(term(0)), [0, 1]);
        assert_eq!(find(term(999)), [1998, 1999]);
        assert_eq!(find(term(1_000_000)), (0..2_000).collect::<Vec<_>>());
        assert!(find(term(1_000)).is_empty());
        assert_eq!(lookup_path(7, SearchTerm::Attestor(Digest::from_bytes([0xab; 32]))), "find/7/ab");
    }

    #[test]
    fn a_file_that_was_cut_off_is_not_believed() {
        assert_eq!(looked_up(&[0; 13], term(0)), None);
        assert_eq!(looked_up(&[], term(0)), Some(vec![]));
    }

    #[test]
    fn a_run_with_too_many_terms_has_no_files() {
        let (mut run, terms) = (LookupRun::default(), vec![term(1); 1 << 16]);
        for _ in 0..64 {
            run.add(&terms);
        }
        assert!(!run.has_more);
        run.add(&terms[..1]);
        assert_eq!(run.into_files(0), []);
    }
}
