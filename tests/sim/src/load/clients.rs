//! The requests of clients, their entries, and the report of what they saw.

use std::{
    collections::{BTreeMap, HashMap},
    fmt,
    ops::Range,
};

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, KeyName, NetworkId, SignatureType, SigningKey, Vkey};
use jurat_log::{Attestation, Entry, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_member::{CheckedEntry, check_entries};
use rand::{SeedableRng as _, rngs::StdRng};

/// Length of the periods in a report, in milliseconds.
const PERIOD: u64 = 10_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Client {
    /// Submits one small attestation until it is accepted. Reports show the waits of these clients.
    Single,
    /// Comes at a fixed rate, and leaves if it is refused.
    Steady,
    /// Follows each request with another.
    Import,
}

#[derive(Clone, Copy)]
pub(super) struct Request {
    pub(super) client: Client,
    pub(super) began: u64,
    /// Number of entries that have yet to enter the window.
    pub(super) left: usize,
}

/// Attestations, each signed and checked once for all members.
#[derive(Default)]
pub(super) struct Stock {
    unused: BTreeMap<u64, Vec<CheckedEntry>>,
    by_leaf: HashMap<Digest, CheckedEntry>,
}

impl Stock {
    /// Returns a new attestation whose predicate has about `padding` bytes.
    pub(super) fn take(&mut self, padding: u64) -> CheckedEntry {
        let unused = self.unused.entry(padding).or_default();
        if unused.is_empty() {
            *unused = attest(self.by_leaf.len()..self.by_leaf.len() + 64, padding);
            self.by_leaf.extend(unused.iter().map(|entry| (*entry.leaf(), entry.clone())));
        }
        unused.pop().expect("valid attestations")
    }

    pub(super) fn check(&self, entries: &[EntryBytes]) -> Vec<CheckedEntry> {
        let check = |(leaf, entry): (Digest, &EntryBytes)| match self.by_leaf.get(&leaf) {
            Some(known) => known.clone(),
            // Only a request to rejoin comes from elsewhere.
            None => checked(vec![entry.clone()]).pop().expect("a valid entry"),
        };
        jurat_log::leaf_hashes(entries).into_iter().zip(entries).map(check).collect()
    }
}

fn attest(numbers: Range<usize>, padding: u64) -> Vec<CheckedEntry> {
    let (key, name) = (SigningKey::from_seed(&[99; 32]), KeyName::new("ana.example").expect("a name"));
    let vkey = Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key());
    let predicate = format!(r#"{{"text":"{}"}}"#, "a".repeat(padding.try_into().expect("a size")));
    let entries = numbers.map(|number| {
        let subject = Subject::unnamed(&Digest::of(&number.to_be_bytes()));
        let payload =
            Statement::compose(&[subject], "urn:example", Some(&predicate), &vkey).expect("a statement");
        let signed =
            Attestation::sign(&key, name.clone(), STATEMENT_PAYLOAD_TYPE, payload).expect("a short entry");
        EntryBytes(Entry::Attestation(signed).encode().into())
    });
    checked(entries.collect())
}

fn checked(entries: Vec<EntryBytes>) -> Vec<CheckedEntry> {
    check_entries(
        entries,
        NetworkId(Digest::of(b"")),
        StdRng::seed_from_u64(7),
        &mut jurat_crypto::KeyCache::new(),
    )
    .into_iter()
    .flatten()
    .collect()
}

/// The measurements of one history. Times are in milliseconds.
#[derive(Debug, Default)]
pub struct Report {
    /// The start of each single attestation, and its wait for the receipt or for the end of the history.
    pub(super) waits: Vec<(u64, u64)>,
    pub(super) disturbed_at: u64,
    pub(super) end: u64,
    /// Time from the end of the disturbance until the last member votes, and lacks only the batches in flight.
    pub back_after: Option<u64>,
    /// Bytes of the distinct entries that have reached the last member since the disturbance began.
    pub received: u64,
    /// Bytes of further copies of these entries.
    pub received_again: u64,
    /// The highest view of a member.
    pub views: u64,
    /// Number of requests that found no room in time.
    pub refused: u64,
    /// Executed entries, in percent of those that all lines could carry if they carried nothing else.
    pub used: u64,
    /// The bytes on all lines, by kind of frame.
    pub bytes: BTreeMap<&'static str, u64>,
}

impl Report {
    fn median(&self, began: Range<u64>) -> u64 {
        let mut waits: Vec<_> =
            self.waits.iter().filter(|(at, _)| began.contains(at)).map(|(_, wait)| *wait).collect();
        waits.sort_unstable();
        waits.get(waits.len() / 2).copied().unwrap_or(u64::MAX)
    }

    /// Returns the median wait before the disturbance, and in the last ten seconds.
    #[must_use]
    pub fn medians(&self) -> [u64; 2] {
        [0..self.disturbed_at.saturating_sub(1_000), self.end.saturating_sub(PERIOD)..self.end]
            .map(|began| self.median(began))
    }

    /// Returns the longest wait of a single attestation from some second on.
    #[must_use]
    pub fn longest_wait(&self, from: u64) -> u64 {
        self.waits
            .iter()
            .filter(|(at, _)| *at >= from * 1_000)
            .map(|(_, wait)| *wait)
            .max()
            .unwrap_or(u64::MAX)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { views, refused, used, received, received_again, .. } = self;
        let medians: Vec<_> =
            (0..self.end / PERIOD).map(|at| self.median(at * PERIOD..(at + 1) * PERIOD)).collect();
        let ([first, _], longest) = (self.medians(), self.longest_wait(0));
        let last = self.longest_wait(self.end.saturating_sub(PERIOD) / 1_000);
        writeln!(
            f,
            "median wait in ms: {first} at first, by ten seconds {medians:?}; longest {longest}, at last {last}"
        )?;
        let back =
            self.back_after.map_or_else(|| "is not back".into(), |after| format!("is back after {after} ms"));
        writeln!(
            f,
            "the last member {back}; it got {received} bytes of entries, and {received_again} of further copies"
        )?;
        write!(f, "{views} view changes, {refused} refusals, {used} % of the lines' limit; kB:")?;
        self.bytes.iter().try_for_each(|(kind, bytes)| write!(f, " {kind} {}", bytes / 1_000))
    }
}
