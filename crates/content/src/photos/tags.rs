//! An index of entries by kind, by signing key and by statement id, for the explorer's filters.
//!
//! Each entry has two tags of two bytes. Only the newest run's tags are in memory, and each complete run has a file. Tags
//! only rule entries out, so a missing or damaged file makes a search slower, but not wrong.

use std::{
    cell::LazyCell,
    fs::{self, File},
    hash::{BuildHasher as _, RandomState},
    io::{self, Read as _},
    ops::Range,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
};

use jurat_crypto::Digest;
use jurat_log::{Redaction, key_and_payload, lookup::LOOKUP_RUN};
use jurat_store::LogReader;
use jurat_trust::KeyBytes;
use tracing::warn;

use super::{
    run::checksum,
    withdrawn::{ShortId, Withdrawn, shortened},
};

/// Size of a run's file in bytes: the checksum, the multiplier and the tags.
const FILE_BYTES: u64 = 32 + 8 + 4 * LOOKUP_RUN;

const OTHER: u16 = 0;
const GOVERNANCE: u16 = 1;
/// The tag of a refused statement. All higher tags are hashes of keys.
const STATEMENT: u16 = 2;

/// A group of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryFilter {
    /// Attestations, including refused and erased ones.
    Statements,
    /// Registry operations, including refused ones, council changes and decisions to erase.
    Governance,
    /// The attestations of one key, under any name.
    Key(KeyBytes),
    /// The attestations that a withdrawal with this subject names.
    Statement(Digest),
}

impl EntryFilter {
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

    /// Returns true if an entry passes one of the filters.
    pub fn any_includes(filters: &[Self], entry: &[u8]) -> bool {
        let group = Self::of(entry);
        let id = LazyCell::new(|| statement_id(entry));
        filters.iter().any(|filter| match filter {
            Self::Statement(wanted) => *id == Some(*wanted),
            Self::Statements => matches!(group, Some(Self::Statements | Self::Key(_))),
            Self::Governance | Self::Key(_) => group == Some(*filter),
        })
    }
}

/// Returns [`jurat_log::withdrawal_subject`] of an encoded attestation. Decoding its key would cost more than the hashes.
pub(super) fn statement_id(entry: &[u8]) -> Option<Digest> {
    let (key, payload) = key_and_payload(entry)?;
    // The payload type follows the entry's kind, the key with its name, the signature and the type's length.
    let start = 3 + usize::from(*entry.get(2)?) + 1 + 32 + 64 + 1;
    let payload_type = entry.get(start..entry.len() - payload.len())?;
    let (before, between) = (format!("DSSEv1 {} ", payload_type.len()), format!(" {} ", payload.len()));
    let signed = Digest::of_parts(&[before.as_bytes(), payload_type, between.as_bytes(), payload]);
    Some(Digest::of_parts(&[b"jurat/v1/withdrawal\n", key, signed.as_bytes()]))
}

/// The tags of one entry.
#[derive(Debug, Clone, Copy)]
struct Tags {
    group: u16,
    statement: u16,
}

/// The tags of a run, or of its first entries.
#[derive(Debug, Clone, Default)]
struct RunTags {
    /// A random odd number for hashing keys and ids, so that nobody can bury an entry under others with its tag.
    multiplier: u64,
    tags: Vec<Tags>,
}

impl RunTags {
    fn hash(&self, id: ShortId) -> u16 {
        let [high, low, ..] = id.wrapping_mul(self.multiplier).to_be_bytes();
        u16::from_be_bytes([high, low]).max(STATEMENT + 1)
    }

    fn tag_of(&self, filter: EntryFilter) -> u16 {
        match filter {
            EntryFilter::Governance => GOVERNANCE,
            EntryFilter::Statements => STATEMENT,
            EntryFilter::Key(key) => self.hash(shortened(&key.0)),
            EntryFilter::Statement(id) => self.hash(shortened(id.as_bytes())),
        }
    }

    /// Returns a test of whether an entry with some tags may pass one of the filters, and be `among` the withdrawn ones.
    fn sieve(&self, filters: &[EntryFilter], among: Option<&Withdrawn>) -> impl Fn(Tags) -> bool + use<> {
        let mut groups = vec![false; 1 << u16::BITS];
        let mut statements = groups.clone();
        for filter in filters {
            let tag = usize::from(self.tag_of(*filter));
            match filter {
                EntryFilter::Statement(_) => statements[tag] = true,
                EntryFilter::Statements => groups[tag..].fill(true),
                EntryFilter::Governance | EntryFilter::Key(_) => groups[tag] = true,
            }
        }
        // More ids than tags would rule out few entries.
        let among = among.filter(|withdrawn| withdrawn.0.len() < 1 << u16::BITS);
        let mut allowed = vec![among.is_none(); 1 << u16::BITS];
        for id in among.iter().flat_map(|withdrawn| &withdrawn.0) {
            allowed[usize::from(self.hash(*id))] = true;
        }
        move |tags| {
            let statement = usize::from(tags.statement);
            (groups[usize::from(tags.group)] || statements[statement]) && allowed[statement]
        }
    }
}

/// The tags of one log.
#[derive(Debug)]
pub struct EntryTags {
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
            let group = EntryFilter::of(entry).map_or(OTHER, |group| run.tag_of(group));
            let statement = statement_id(entry).map_or(OTHER, |id| run.tag_of(EntryFilter::Statement(id)));
            run.tags.push(Tags { group, statement });
        }
        if run.tags.len() as u64 == LOOKUP_RUN
            && let Err(error) = self.save(number, &run)
        {
            warn!(%error, run = number, "the explorer's index can't be stored, so its filters will be slow");
        }
        *self.newest.lock().unwrap_or_else(PoisonError::into_inner) = Some((number, run));
    }

    /// Returns the indexes in a range that may pass one of the filters, and be `among` the withdrawn statements if those are
    /// given. The newest come first, and each file is read when its turn comes.
    pub fn candidates(
        &self,
        filters: &[EntryFilter],
        among: Option<&Withdrawn>,
        range: Range<u64>,
    ) -> impl Iterator<Item = u64> {
        let numbers = range.start / LOOKUP_RUN..range.end.div_ceil(LOOKUP_RUN);
        numbers.rev().flat_map(move |number| {
            let run = self.in_memory(number).or_else(|| self.load(number)).unwrap_or_default();
            let may_pass = run.sieve(filters, among);
            let first = number * LOOKUP_RUN;
            (range.start.max(first)..range.end.min(first + LOOKUP_RUN)).rev().filter(move |index| {
                let tags = usize::try_from(index - first).ok().and_then(|place| run.tags.get(place));
                tags.is_none_or(|tags| may_pass(*tags))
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
        // A shorter file has one tag for each entry, and is made again.
        if content.len() as u64 != FILE_BYTES || checksum(body, number, &self.log).ok()?.as_bytes() != sum {
            return None;
        }
        let (multiplier, tags) = body.split_first_chunk()?;
        let tags = tags.as_chunks().0.iter().map(|&[a, b, c, d]| Tags {
            group: u16::from_be_bytes([a, b]),
            statement: u16::from_be_bytes([c, d]),
        });
        Some(RunTags { multiplier: u64::from_be_bytes(*multiplier), tags: tags.collect() })
    }

    fn save(&self, number: u64, run: &RunTags) -> io::Result<()> {
        let mut body = run.multiplier.to_be_bytes().to_vec();
        body.extend(run.tags.iter().flat_map(|tags| [tags.group, tags.statement]).flat_map(u16::to_be_bytes));
        let sum = checksum(&body, number, &self.log)?;
        fs::create_dir_all(&self.dir)?;
        fs::write(self.path(number), [sum.as_bytes().as_slice(), &body].concat())
    }

    fn path(&self, number: u64) -> PathBuf {
        self.dir.join(format!("{number}.tags"))
    }
}
