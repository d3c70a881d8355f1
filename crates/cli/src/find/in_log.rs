//! Search for attestations in the files of a log, without a node.

use std::{collections::BTreeSet, ffi::OsStr};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    Attestation, Entry, Fetch as _, LOOKUP_RUN, MAX_LOOKUP_BYTES, SearchTerm, TILE_WIDTH,
    internal::{Redaction, withdrawal_subject},
    looked_up, lookup_path,
};
use jurat_server::internal::RedactionList;

use super::{Arguments, Listed, What, redacted, row::Row, scan};
use crate::{
    Failure,
    log_source::OpenedLog,
    lookup::{Claims, Lookup},
    output::Output,
    withdrawal::SeenClaims,
};

const WIDTH: u64 = TILE_WIDTH as u64;
/// Maximum number of stand-ins that a search reports.
const MAX_REDACTED: usize = 4096;

/// The matches of a search, up to its limit.
#[derive(Default)]
struct Matches {
    entries: Vec<(u64, Attestation)>,
    /// Stand-ins that match, or are withheld.
    redacted: Vec<Redaction>,
    is_cut: bool,
}

/// Prints the matching entries of a log.
pub(super) fn run(
    arguments: &Arguments,
    place: &OsStr,
    what: &What,
    output: Output,
) -> Result<Listed, Failure> {
    let mut lookup = Lookup::of_log(place, arguments.trust(place)?.as_ref())?;
    if let Some(warning) = lookup.staleness() {
        output.complain(&warning);
    }

    let matches = match what {
        What::Attestor(attestor) => by_key(&mut lookup, attestor, arguments.limit)?,
        What::File(digest) => by_subject(&mut lookup, digest, arguments.limit)?,
    };
    for (index, attestation) in &matches.entries {
        Row::looked_up(*index, attestation, None, &lookup).print(output);
    }
    let has_gap = matches.redacted.iter().any(|redaction| redaction.decision().is_none());
    let mut listed = Listed { shown: matches.entries.len(), is_cut: matches.is_cut, has_gap };
    for redaction in &matches.redacted {
        let is_match = what.matches_redacted(redaction);
        if is_match && listed.shown == arguments.limit {
            listed.is_cut = true;
            continue;
        }
        redacted::report(redaction, is_match, output);
        listed.shown += usize::from(is_match);
    }
    Ok(listed)
}

fn by_key(lookup: &mut Lookup, attestor: &Vkey, limit: usize) -> Result<Matches, Failure> {
    let mut matches = Matches::default();
    let mut seen = SeenClaims::default();
    let what = What::Attestor(attestor.clone());
    scan::each_entry(&mut lookup.log, 0, |index, entry| {
        seen.note(index, entry);
        matches.note_redacted(entry, &what);
        if !matches.is_cut
            && let Some(attestation) = scan::signed_by(attestor.key(), entry)
        {
            matches.add(index, attestation, limit);
        }
        Ok(())
    })?;
    lookup.claims = Claims::All(seen);
    Ok(matches)
}

fn by_subject(lookup: &mut Lookup, digest: &Digest, limit: usize) -> Result<Matches, Failure> {
    let mut search =
        Search { log: &mut lookup.log, read: BTreeSet::new(), seen: SeenClaims::default(), erased: None };
    let matches = search.about(digest, limit)?;
    for (_, attestation) in &matches.entries {
        if matches.is_cut || search.has_read_all() {
            break;
        }
        search.about(&withdrawal_subject(attestation), usize::MAX)?;
    }

    // Look-up files are not signed, so they can show a withdrawal, but not that there is none.
    lookup.claims =
        if search.has_read_all() { Claims::All(search.seen) } else { Claims::Partial(search.seen) };
    Ok(matches)
}

impl Matches {
    fn note_redacted(&mut self, item: &[u8], what: &What) {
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
struct Search<'a> {
    log: &'a mut OpenedLog,
    read: BTreeSet<u64>,
    seen: SeenClaims,
    erased: Option<BTreeSet<u64>>,
}

impl Search<'_> {
    fn has_read_all(&self) -> bool {
        self.read.len() as u64 == self.log.bundles()
    }

    fn about(&mut self, digest: &Digest, limit: usize) -> Result<Matches, Failure> {
        let term = SearchTerm::Subject(*digest);
        let mut matches = Matches::default();
        for run in 0..self.log.checkpoint.size().value().div_ceil(LOOKUP_RUN) {
            for bundle in self.candidates(run, term)? {
                if matches.entries.len() == limit {
                    return Ok(Matches { is_cut: true, ..matches });
                }
                self.read.insert(bundle);
                for (index, entry) in (bundle * WIDTH..).zip(self.log.bundle(bundle)?) {
                    if Redaction::decode(&entry).is_some() && self.log.redaction(&entry).is_none() {
                        continue;
                    }
                    self.seen.note(index, &entry);
                    matches.note_redacted(&entry, &What::File(*digest));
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
    fn erased(&mut self) -> &BTreeSet<u64> {
        self.erased.get_or_insert_with(|| {
            let json =
                self.log.reader.source_mut().fetch("api/v1/redactions", MAX_LOOKUP_BYTES).ok().flatten();
            let list: RedactionList =
                json.and_then(|json| serde_json::from_slice(&json).ok()).unwrap_or_default();
            list.redacted.iter().filter(|entry| entry.decision.is_some()).map(|entry| entry.index).collect()
        })
    }

    /// Returns the unread bundles of a run that may match a term.
    fn candidates(&mut self, run: u64, term: SearchTerm) -> Result<BTreeSet<u64>, Failure> {
        let size = self.log.checkpoint.size().value();
        let first = run * LOOKUP_RUN;
        // The last run, which is still growing, has no look-up files. Neither have logs that no node has published.
        let is_whole = first + LOOKUP_RUN <= size;
        let file =
            is_whole.then(|| self.log.reader.source_mut().fetch(&lookup_path(run, term), MAX_LOOKUP_BYTES));
        let file = file.transpose().map_err(Failure::unreachable)?.flatten();

        let bundles: BTreeSet<u64> = match file.and_then(|file| looked_up(&file, term)) {
            Some(places) => {
                let indices = places.iter().map(|place| first + u64::from(*place));
                indices
                    .chain(self.erased().range(first..first + LOOKUP_RUN).copied())
                    .map(|index| index / WIDTH)
                    .collect()
            }
            None => (first / WIDTH..size.min(first + LOOKUP_RUN).div_ceil(WIDTH)).collect(),
        };
        Ok(&bundles - &self.read)
    }
}
