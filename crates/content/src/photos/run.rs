//! The photos, keys and withdrawals in one run of 65 536 entries, and the file that keeps them between starts.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_api::{PhotoKind, PhotoList, PhotoStatement};
use jurat_codec::MAX_ENCODED;
use jurat_council::standing::standing_in;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{Entry, TreeSize, lookup::LOOKUP_RUN};
use jurat_photo::{Hash, Row, Rows, Shape};
use jurat_store::LogReader;
use jurat_trust::KeyBytes;
use serde_json::Value;

use super::withdrawn::{ShortId, named_by};

/// The name of [`Stored`] in a file's checksum. A file with another layout fails the check, so its entries are read again.
const LAYOUT: &[u8] = b"photos, findings, standings, withdrawn";

/// The layout of a run's file after its checksum: the photos, the findings, the entries of standing, and the withdrawn ids.
type Stored = (StoredLists, StoredLists, Vec<Vec<u8>>, Vec<ShortId>);
/// Keys with their rows.
type StoredLists = Vec<([u8; 32], Vec<u8>)>;

/// A run, or some of its entries.
#[derive(Debug, Default)]
pub(super) struct Run {
    /// The rows of each list, by index.
    rows: BTreeMap<PhotoList, Vec<Row>>,
    /// The entries that say whose a key is.
    standings: Vec<Vec<u8>>,
    /// The statements that the run's withdrawals name.
    withdrawn: Vec<ShortId>,
}

/// Returns the list and the row of an entry, if it has a picture's hash.
pub fn row_of(index: u64, entry: &[u8]) -> Option<(PhotoList, Row)> {
    let (list, PhotoStatement { pdq, size: (width, height), .. }) = PhotoStatement::of_entry(entry)?;
    if is_renamed_copy(entry) {
        return None;
    }
    Some((list, Row::new(Hash::from_bytes(pdq), Shape::new(width, height)?, index)?))
}

/// Returns true if a statement has signed another name than its envelope has. Anyone can log such copies, which would crowd
/// out other hits, and bring a withheld hash back.
fn is_renamed_copy(entry: &[u8]) -> bool {
    let Ok(Entry::Attestation(attestation)) = Entry::decode(entry) else { return false };
    let statement: Value = serde_json::from_slice(attestation.payload()).unwrap_or_default();
    let named = statement["predicate"]["attestor"].as_str().and_then(|vkey| vkey.parse::<Vkey>().ok());
    named.is_some_and(|named| named.key() == attestation.attestor().key() && named != *attestation.attestor())
}

impl Run {
    /// Reads entries, the first of which has the index `first`.
    pub(super) fn of_entries(first: u64, entries: &[Arc<[u8]>]) -> Self {
        let mut run = Self::default();
        for (index, entry) in (first..).zip(entries) {
            run.withdrawn.extend(named_by(entry));
            if let Some((list, row)) = row_of(index, entry) {
                // Most strangers have one photo, and a list would begin with room for four.
                run.rows.entry(list).or_insert_with(|| Vec::with_capacity(1)).push(row);
            } else if standing_in(entry).is_some() {
                run.standings.push(entry.to_vec());
            }
        }
        run
    }

    pub(super) fn append(&mut self, later: Self) {
        for (list, rows) in later.rows {
            self.rows.entry(list).and_modify(|known| known.extend(&rows)).or_insert(rows);
        }
        self.standings.extend(later.standings);
        self.withdrawn.extend(later.withdrawn);
    }

    /// Removes the rows of some entries. Returns true if it had any.
    pub(super) fn remove(&mut self, indexes: &BTreeSet<u64>) -> bool {
        let before = self.count();
        self.rows.retain(|_, rows| {
            rows.retain(|row| !indexes.contains(&row.index()));
            !rows.is_empty()
        });
        self.count() < before
    }

    pub(super) fn count(&self) -> usize {
        self.rows.values().map(Vec::len).sum()
    }

    pub(super) fn rows_of(&self, list: &PhotoList) -> &[Row] {
        self.rows.get(list).map_or(&[], Vec::as_slice)
    }

    /// Returns each list that has a row from an index on, after the index of its first such row.
    pub(super) fn lists_from(&self, from: u64) -> Vec<(u64, PhotoList)> {
        let first = |rows: &[Row]| Some(rows.get(rows.partition_point(|row| row.index() < from))?.index());
        self.rows.iter().filter_map(|(list, rows)| Some((first(rows)?, *list))).collect()
    }

    pub(super) fn standings(&self) -> &[Vec<u8>] {
        &self.standings
    }

    pub(super) fn withdrawn(&self) -> &[ShortId] {
        &self.withdrawn
    }

    /// Reads the file of a complete run. Returns `None` if it is missing, damaged, or of another log than this one.
    pub(super) fn load(dir: &Path, number: u64, log: &LogReader) -> Option<Self> {
        let mut content = Vec::new();
        File::open(path(dir, number)).ok()?.take(MAX_ENCODED as u64).read_to_end(&mut content).ok()?;
        let (sum, body) = content.split_first_chunk::<32>()?;
        if checksum(body, number, log).ok()?.as_bytes() != sum {
            return None;
        }

        let (photos, findings, standings, withdrawn): Stored = jurat_codec::decode(body).ok()?;
        let mut rows = BTreeMap::new();
        for (kind, lists) in [(PhotoKind::Photo, photos), (PhotoKind::Finding, findings)] {
            for (key, bytes) in lists {
                rows.insert(kind.of(KeyBytes(key)), Rows::parse(&bytes).ok()?.iter().collect());
            }
        }
        Some(Self { rows, standings, withdrawn })
    }

    /// Writes the file of a complete run. It is not synced: after a crash, its checksum decides.
    pub(super) fn save(&self, dir: &Path, number: u64, log: &LogReader) -> io::Result<()> {
        let bytes_of = |rows: &[Row]| rows.iter().flat_map(|row| row.to_bytes()).collect();
        let stored = |kind| {
            let lists = self.rows.iter().filter(|(list, _)| list.kind == kind);
            lists.map(|(list, rows)| (list.key.0, bytes_of(rows))).collect()
        };
        let body = jurat_codec::encode::<Stored>(&(
            stored(PhotoKind::Photo),
            stored(PhotoKind::Finding),
            self.standings.clone(),
            self.withdrawn.clone(),
        ));

        fs::create_dir_all(dir)?;
        fs::write(path(dir, number), [checksum(&body, number, log)?.as_bytes().as_slice(), &body].concat())
    }
}

fn path(dir: &Path, number: u64) -> PathBuf {
    dir.join(number.to_string())
}

/// The checksum covers the log's root at the end of the run, so the file fits no other log.
pub(super) fn checksum(body: &[u8], number: u64, log: &LogReader) -> io::Result<Digest> {
    let end = TreeSize::new((number + 1) * LOOKUP_RUN).map_err(io::Error::other)?;
    let root = log.root_at(end).map_err(io::Error::other)?;
    Ok(Digest::of(&[LAYOUT, root.as_bytes(), body].concat()))
}

#[cfg(test)]
mod pins {
    use jurat_pins::check;

    use super::*;

    #[test]
    fn run() {
        let run: Stored = (vec![([1; 32], vec![2])], vec![([3; 32], vec![4])], vec![vec![5]], vec![6]);
        check("photo run", &[run]);
    }
}
