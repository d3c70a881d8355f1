//! Search for attestations in the files of a log, without a node.

use std::collections::{BTreeSet, VecDeque};

use jurat_api::RedactionList;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    Attestation, Entry, Fetch as _, Redaction, SearchTerm, TILE_WIDTH,
    lookup::{LOOKUP_RUN, MAX_LOOKUP_BYTES, looked_up, lookup_path},
    validate_attestation, withdrawal_subject,
};

use crate::{
    Failure,
    source::{
        lookup::{EntrySource, Lookup, by_attestor},
        subject_index::SubjectIndex,
        tiles::{OpenedLog, scan},
    },
};

/// Maximum number of bundles that are read in place of a node's proofs.
const MAX_SKIMMED: usize = 512;
const WIDTH: u64 = TILE_WIDTH as u64;
/// Maximum number of stand-ins that a search reports.
const MAX_REDACTED: usize = 4096;

/// The matches of a search, up to its limit.
#[derive(Default)]
pub(crate) struct Matches {
    pub entries: Vec<(u64, Attestation)>,
    /// Stand-ins that match, or are withheld.
    pub redacted: Vec<Redaction>,
    pub is_cut: bool,
}

/// The term to look for.
pub(crate) enum SearchTarget {
    File(Digest),
    Attestor(Vkey),
}

impl SearchTarget {
    /// Returns true if a stand-in describes a matching attestation.
    pub(crate) fn matches_redacted(&self, Redaction { tombstone, .. }: &Redaction) -> bool {
        match self {
            Self::File(digest) => tombstone.has(SearchTerm::Subject(*digest)),
            Self::Attestor(attestor) => {
                tombstone.is_attestation() && tombstone.signer == *attestor.key().as_bytes()
            }
        }
    }

    /// Returns a file's first matches in a log, or a key's last. Afterwards the lookup knows the withdrawals that were passed.
    pub(crate) fn search(&self, lookup: &mut Lookup, limit: usize) -> Result<Matches, Failure> {
        match self {
            Self::File(digest) => by_subject(lookup, digest, limit),
            Self::Attestor(attestor) => by_key(lookup, attestor, limit),
        }
    }

    /// Returns the term as a node's query parameter.
    pub(crate) fn query(&self) -> String {
        match self {
            Self::File(digest) => format!("subject={digest}"),
            Self::Attestor(attestor) => by_attestor(attestor),
        }
    }

    pub(crate) fn matches(&self, attestation: &Attestation) -> bool {
        match self {
            Self::File(digest) => {
                validate_attestation(attestation).is_ok_and(|statement| statement.subject(digest).is_some())
            }
            Self::Attestor(attestor) => attestor.key() == attestation.attestor().key(),
        }
    }
}

fn by_key(lookup: &mut Lookup, attestor: &Vkey, limit: usize) -> Result<Matches, Failure> {
    let mut matches = Matches::default();
    let mut seen = SubjectIndex::default();
    let what = SearchTarget::Attestor(attestor.clone());
    let mut newest = VecDeque::new();
    scan::each_entry(&mut lookup.log, 0, |index, entry| {
        seen.note(index, entry);
        matches.note_redacted(entry, &what);
        if let Some(attestation) = scan::signed_by(attestor.key(), entry) {
            newest.push_front((index, attestation));
            matches.is_cut |= newest.len() > limit;
            newest.truncate(limit);
        }
        Ok(())
    })?;
    matches.entries = newest.into();
    lookup.claims = EntrySource::All(seen);
    Ok(matches)
}

fn by_subject(lookup: &mut Lookup, digest: &Digest, limit: usize) -> Result<Matches, Failure> {
    let (mut search, log) = (Search::default(), &lookup.log);
    let matches = search.about(log, digest, limit)?;
    for (_, attestation) in &matches.entries {
        if matches.is_cut || search.has_read_all(log) {
            break;
        }
        search.about(log, &withdrawal_subject(attestation), usize::MAX)?;
    }

    // Look-up files are not signed, so they can show a withdrawal, but not that there is none.
    lookup.claims = if search.has_read_all(log) {
        EntrySource::All(search.seen)
    } else {
        EntrySource::Partial(search.seen)
    };
    Ok(matches)
}

impl Matches {
    fn note_redacted(&mut self, item: &[u8], what: &SearchTarget) {
        let matters =
            |redaction: &Redaction| redaction.decision().is_none() || what.matches_redacted(redaction);
        if let Some(redaction) = Redaction::decode(item).filter(matters) {
            if self.redacted.len() < MAX_REDACTED {
                self.redacted.push(redaction);
            } else {
                self.is_cut = true;
            }
        }
    }

    fn add(&mut self, index: u64, attestation: Attestation, limit: usize) {
        if self.entries.len() < limit {
            self.entries.push((index, attestation));
        } else {
            self.is_cut = true;
        }
    }
}

/// A search with look-up files. It reads no bundle twice, and notes the withdrawals that it passes.
#[derive(Default)]
pub(crate) struct Search {
    read: BTreeSet<u64>,
    seen: SubjectIndex,
    erased: Option<BTreeSet<u64>>,
}

impl Search {
    /// Returns as many entries about a subject as a limited effort finds, beginning with the newest bundles.
    pub(crate) fn skim(&mut self, log: &OpenedLog, subject: &Digest) -> Vec<u64> {
        'runs: for run in (0..log.size().value().div_ceil(LOOKUP_RUN)).rev() {
            let Ok(bundles) = self.candidates(log, run, SearchTerm::Subject(*subject)) else { break };
            for bundle in bundles.into_iter().rev() {
                let entries = (self.read.len() < MAX_SKIMMED).then(|| log.bundle(bundle));
                let Some(Ok(entries)) = entries else { break 'runs };

                self.read.insert(bundle);
                for (index, entry) in (bundle * WIDTH..).zip(entries) {
                    self.seen.note_any(index, &entry);
                }
            }
        }
        self.seen.about(subject)
    }

    fn has_read_all(&self, log: &OpenedLog) -> bool {
        self.read.len() as u64 == log.bundles()
    }

    fn about(&mut self, log: &OpenedLog, digest: &Digest, limit: usize) -> Result<Matches, Failure> {
        let term = SearchTerm::Subject(*digest);
        let mut matches = Matches::default();
        for run in 0..log.checkpoint.size().value().div_ceil(LOOKUP_RUN) {
            for bundle in self.candidates(log, run, term)? {
                if matches.entries.len() == limit {
                    return Ok(Matches { is_cut: true, ..matches });
                }
                self.read.insert(bundle);
                for (index, entry) in (bundle * WIDTH..).zip(log.bundle(bundle)?) {
                    if Redaction::decode(&entry).is_some() && log.redaction(&entry).is_none() {
                        continue;
                    }
                    self.seen.note(index, &entry);
                    matches.note_redacted(&entry, &SearchTarget::File(*digest));
                    // Look-up files may also lead to entries that don't match.
                    if SearchTerm::of_entry(&entry).contains(&term)
                        && let Ok(Entry::Attestation(attestation)) = Entry::decode(&entry)
                    {
                        matches.add(index, attestation, limit);
                    }
                }
            }
        }
        Ok(matches)
    }

    /// Returns the entries that the source lists as erased. Look-up files that were made after the decision lack them.
    fn erased(&mut self, log: &OpenedLog) -> &BTreeSet<u64> {
        self.erased.get_or_insert_with(|| {
            let json = log.source.clone().fetch("api/v1/redactions", MAX_LOOKUP_BYTES).ok().flatten();
            let list: RedactionList =
                json.and_then(|json| serde_json::from_slice(&json).ok()).unwrap_or_default();
            list.redacted.iter().filter(|entry| entry.decision.is_some()).map(|entry| entry.index).collect()
        })
    }

    /// Returns the unread bundles of a run that may match a term.
    fn candidates(&mut self, log: &OpenedLog, run: u64, term: SearchTerm) -> Result<BTreeSet<u64>, Failure> {
        let size = log.checkpoint.size().value();
        let first = run * LOOKUP_RUN;
        // The last run, which is still growing, has no look-up files. Neither have logs that no node has published.
        let is_whole = first + LOOKUP_RUN <= size;
        let file = is_whole.then(|| log.source.clone().fetch(&lookup_path(run, term), MAX_LOOKUP_BYTES));
        let file = file.transpose()?.flatten();

        let bundles: BTreeSet<u64> = match file.and_then(|file| looked_up(&file, term)) {
            Some(places) => {
                let indices = places.iter().map(|place| first + u64::from(*place));
                indices
                    .chain(self.erased(log).range(first..first + LOOKUP_RUN).copied())
                    .map(|index| index / WIDTH)
                    .collect()
            }
            None => (first / WIDTH..size.min(first + LOOKUP_RUN).div_ceil(WIDTH)).collect(),
        };
        Ok(&bundles - &self.read)
    }
}
