//! An index of entries by kind and by signing key, for the explorer's filters.
//!
//! Each entry has a tag of two bytes. Only the newest run's tags are in memory, and each complete run has a file. Tags
//! only rule entries out, so a missing or damaged file makes a search slower, but not wrong.

use std::{
    fs::{self, File},
    hash::{BuildHasher as _, RandomState},
    io::{self, Read as _},
    ops::Range,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
};

use jurat_log::{LOOKUP_RUN, internal::Redaction};
use jurat_store::LogReader;
use jurat_trust::KeyBytes;
use tracing::warn;

use super::run::checksum;

/// Size of a run's file in bytes: the checksum, the multiplier and the tags.
const FILE_BYTES: u64 = 32 + 8 + 2 * LOOKUP_RUN;

const OTHER: u16 = 0;
const GOVERNANCE: u16 = 1;
/// The tag of a refused statement. All higher tags are hashes of keys.
const STATEMENT: u16 = 2;

/// A group of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Filter {
    /// Attestations, including refused and erased ones.
    Statements,
    /// Registry operations, including refused ones, council changes and decisions to erase.
    Governance,
    /// The attestations of one key, under any name.
    Key(KeyBytes),
}

impl Filter {
    /// Returns an entry's narrowest group. The numbers are the kinds in `docs/formats.md`.
    fn of(entry: &[u8]) -> Option<Self> {
        // A placeholder stays in its entry's group, so that no list hides a gap.
        if let Some(Redaction { tombstone, .. }) = Redaction::decode(entry) {
            return Some(match (tombstone.is_attestation(), tombstone.signer == [0; 32]) {
                (true, _) => Self::Key(KeyBytes(tombstone.signer)),
                (false, false) => Self::Statements,
                (false, true) => Self::Governance,
            });
        }
        match entry {
            [1, 1, name_length, rest @ ..] => {
                // The key follows its name and its type.
                let key = rest.get(usize::from(*name_length) + 1..)?.first_chunk()?;
                Some(Self::Key(KeyBytes(*key)))
            }
            [1, 0x81, ..] => Some(Self::Statements),
            [1, 2 | 4 | 6 | 0x82, ..] => Some(Self::Governance),
            _ => None,
        }
    }

    pub(crate) fn includes(self, entry: &[u8]) -> bool {
        let group = Self::of(entry);
        group == Some(self) || matches!((self, group), (Self::Statements, Some(Self::Key(_))))
    }
}

/// The tags of a run, or of its first entries.
#[derive(Debug, Clone, Default)]
struct RunTags {
    /// A random odd number for hashing keys, so that nobody can bury a key's entries under others with its tag.
    multiplier: u64,
    tags: Vec<u16>,
}

impl RunTags {
    fn tag_of(&self, filter: Filter) -> u16 {
        match filter {
            Filter::Governance => GOVERNANCE,
            Filter::Statements => STATEMENT,
            Filter::Key(key) => {
                let prefix = key.0.first_chunk().copied().map_or(0, u64::from_be_bytes);
                let [high, low, ..] = prefix.wrapping_mul(self.multiplier).to_be_bytes();
                u16::from_be_bytes([high, low]).max(STATEMENT + 1)
            }
        }
    }
}

/// The tags of one log.
#[derive(Debug)]
pub(crate) struct EntryTags {
    log: LogReader,
    dir: PathBuf,
    /// The run that was read last, with its number.
    newest: Mutex<Option<(u64, RunTags)>>,
}

impl EntryTags {
    pub(super) const fn new(log: LogReader, dir: PathBuf) -> Self {
        Self { log, dir, newest: Mutex::new(None) }
    }

    /// Adds the next entries of a run, the first of which has the index `first`.
    pub(super) fn add(&self, first: u64, entries: &[Arc<[u8]>]) {
        let number = first / LOOKUP_RUN;
        let mut run = self
            .in_memory(number)
            .unwrap_or_else(|| RunTags { multiplier: RandomState::new().hash_one(()) | 1, tags: Vec::new() });
        for entry in entries {
            let tag = Filter::of(entry).map_or(OTHER, |group| run.tag_of(group));
            run.tags.push(tag);
        }
        if run.tags.len() as u64 == LOOKUP_RUN
            && let Err(error) = self.save(number, &run)
        {
            warn!(%error, run = number, "the explorer's index can't be stored, so its filters will be slow");
        }
        *self.newest.lock().unwrap_or_else(PoisonError::into_inner) = Some((number, run));
    }

    /// Returns the indexes in a range that may pass a filter, the newest first. It reads each file when it gets there.
    pub(crate) fn candidates(&self, filter: Filter, range: Range<u64>) -> impl Iterator<Item = u64> {
        let numbers = range.start / LOOKUP_RUN..range.end.div_ceil(LOOKUP_RUN);
        numbers.rev().flat_map(move |number| {
            let run = self.in_memory(number).or_else(|| self.load(number)).unwrap_or_default();
            let lowest = run.tag_of(filter);
            let highest = if filter == Filter::Statements { u16::MAX } else { lowest };
            let first = number * LOOKUP_RUN;
            (range.start.max(first)..range.end.min(first + LOOKUP_RUN)).rev().filter(move |index| {
                let tag = usize::try_from(index - first).ok().and_then(|place| run.tags.get(place));
                tag.is_none_or(|tag| (lowest..=highest).contains(tag))
            })
        })
    }

    pub(super) fn is_stored(&self, number: u64) -> bool {
        self.load(number).is_some()
    }

    fn in_memory(&self, number: u64) -> Option<RunTags> {
        match &*self.newest.lock().unwrap_or_else(PoisonError::into_inner) {
            Some((newest, run)) if *newest == number => Some(run.clone()),
            _ => None,
        }
    }

    fn load(&self, number: u64) -> Option<RunTags> {
        let mut content = Vec::new();
        File::open(self.path(number)).ok()?.take(FILE_BYTES).read_to_end(&mut content).ok()?;
        let (sum, body) = content.split_first_chunk::<32>()?;
        if checksum(body, number, &self.log).ok()?.as_bytes() != sum {
            return None;
        }
        let (multiplier, tags) = body.split_first_chunk()?;
        let tags = tags.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
        Some(RunTags { multiplier: u64::from_be_bytes(*multiplier), tags })
    }

    fn save(&self, number: u64, run: &RunTags) -> io::Result<()> {
        let mut body = run.multiplier.to_be_bytes().to_vec();
        body.extend(run.tags.iter().flat_map(|tag| tag.to_be_bytes()));
        let sum = checksum(&body, number, &self.log)?;
        fs::create_dir_all(&self.dir)?;
        fs::write(self.path(number), [sum.as_bytes().as_slice(), &body].concat())
    }

    fn path(&self, number: u64) -> PathBuf {
        self.dir.join(format!("{number}.tags"))
    }
}
