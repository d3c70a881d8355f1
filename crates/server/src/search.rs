//! Search for attestations in the log by subject, attestor and time.

use std::ops::Range;

use jurat_api::log_json::{Found, FoundAttestation, FoundSubject};
use jurat_client::time::rfc3339;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{Entry, LeafIndex, SearchTerm, Tombstone, UnixMillis, leaf_hash, validate_attestation};
use jurat_store::{LogError, LogReader, MAX_FOUND};

use jurat_config::Withheld;

/// Maximum number of attestations in one answer.
pub const MAX_SEARCH_RESULTS: usize = 1000;
/// Maximum number of entries read for one answer.
const MAX_LOOKED_AT: usize = 4096;

/// Criteria of a search. Attestations have to match all that are set.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Search {
    /// SHA-256 digest of a file that the attestation is about.
    pub subject: Option<Digest>,
    /// Key of the attestor, with its name.
    pub attestor: Option<Vkey>,
    /// Earliest time at which the attestation was ordered.
    pub since: Option<UnixMillis>,
    /// Time before which the attestation was ordered.
    pub until: Option<UnixMillis>,
    /// Search only after this entry.
    pub after: Option<LeafIndex>,
    /// Maximum number of attestations in the answer, up to [`MAX_SEARCH_RESULTS`].
    pub limit: usize,
}

/// Searches the log for attestations.
pub fn search(reader: &LogReader, search: &Search) -> Result<Found, LogError> {
    search_without(reader, search, &Withheld::default(), usize::MAX).map(|(found, _)| found)
}

/// Like [`search`], and names withheld and erased matches without their content. The page ends once it has read
/// `max_bytes` of entries. Also returns the bytes that it has read.
pub(crate) fn search_without(
    reader: &LogReader,
    search: &Search,
    withheld: &Withheld,
    max_bytes: usize,
) -> Result<(Found, usize), LogError> {
    let size = reader.public_size();
    let begin = search.after.map_or(0, |after| after.size_through().value());
    let since = search.since.map(|since| reader.size_before(since)).transpose()?;
    let until = search.until.map(|until| reader.size_before(until)).transpose()?;
    let range = begin.max(since.unwrap_or_default().value())..until.unwrap_or(size).min(size).value();
    let limit = search.limit.min(MAX_SEARCH_RESULTS);
    let candidates = candidates(reader, search, range.clone())?;
    let (mut attestations, mut next) = (Vec::new(), None);
    let mut redacted = Vec::new();
    let mut attested = search.subject.and(search.attestor.as_ref()).map(Attested::by);
    let mut bytes = 0;
    for index in candidates.iter().copied() {
        if attestations.len() + redacted.len() == limit || bytes >= max_bytes {
            break;
        }
        next = Some(index.value());
        // Clients take an empty page for the end, so other attestors' entries about the file must not use up a page.
        if let Some(attested) = &mut attested
            && !attested.contains(reader, index)?
        {
            continue;
        }

        let entry = reader.entry(index)?;
        bytes += entry.len();
        match withheld.redaction(reader, index, &entry) {
            None => attestations.extend(look_at(reader, search, index, &entry)?),
            Some(redaction) if matches(search, &redaction.tombstone) => redacted.push((&redaction).into()),
            Some(_) => {}
        }
    }
    // The search is complete if the last candidate was read and the number of candidates was not limited.
    let all_seen = next == candidates.last().map(|last| last.value());
    if all_seen && (candidates.len() < MAX_LOOKED_AT || next.is_some_and(|last| last + 1 >= range.end)) {
        next = None;
    }
    let root = reader.root_at(size)?.to_string();
    Ok((Found { log_size: size.value(), root, attestations, next, redacted }, bytes))
}

/// The entries of one attestor, which are read from the search tables as far as they are needed.
struct Attested {
    term: SearchTerm,
    /// The result of the last look-up.
    found: Option<Vec<LeafIndex>>,
}

impl Attested {
    fn by(attestor: &Vkey) -> Self {
        Self { term: SearchTerm::attestor(attestor), found: None }
    }

    /// Returns true if an entry is the attestor's. Indices must ascend from call to call.
    fn contains(&mut self, reader: &LogReader, index: LeafIndex) -> Result<bool, LogError> {
        let known = self.found.take().filter(|found| found.len() < MAX_FOUND || found.last() >= Some(&index));
        let found = known.map_or_else(|| reader.find(self.term, index, MAX_FOUND), Ok)?;
        Ok(self.found.insert(found).binary_search(&index).is_ok())
    }
}

fn matches(search: &Search, tombstone: &Tombstone) -> bool {
    let terms = [search.subject.map(SearchTerm::Subject), search.attestor.as_ref().map(SearchTerm::attestor)];
    tombstone.is_attestation() && terms.into_iter().flatten().all(|term| tombstone.has(term))
}

/// Returns the entries in a range that may match, at most [`MAX_LOOKED_AT`].
fn candidates(reader: &LogReader, search: &Search, range: Range<u64>) -> Result<Vec<LeafIndex>, LogError> {
    let subject = search.subject.map(SearchTerm::Subject);
    let Some(term) = subject.or_else(|| search.attestor.as_ref().map(SearchTerm::attestor)) else {
        return Ok(range.take(MAX_LOOKED_AT).map_while(|index| LeafIndex::new(index).ok()).collect());
    };
    let mut found: Vec<LeafIndex> = Vec::new();
    let mut from = range.start;
    while found.len() < MAX_LOOKED_AT
        && from < range.end
        && let Ok(index) = LeafIndex::new(from)
    {
        let more = reader.find(term, index, MAX_LOOKED_AT - found.len())?;
        let Some(last) = more.last() else { break };
        from = last.size_through().value();
        found.extend(more.into_iter().filter(|index| range.contains(&index.value())));
    }
    Ok(found)
}

/// Returns the attestation in an entry if it matches.
fn look_at(
    reader: &LogReader,
    search: &Search,
    index: LeafIndex,
    bytes: &[u8],
) -> Result<Option<FoundAttestation>, LogError> {
    // Only valid attestations are ordered, and only attestations can match.
    let Ok(Entry::Attestation(attestation)) = Entry::decode(bytes) else { return Ok(None) };
    let Ok(statement) = validate_attestation(&attestation) else { return Ok(None) };
    let by = search.attestor.as_ref().is_none_or(|attestor| attestor == attestation.attestor());
    let about = search.subject.is_none_or(|subject| statement.subject(&subject).is_some());
    if !by || !about {
        return Ok(None);
    }
    let subject = |subject: &jurat_log::Subject| FoundSubject {
        name: subject.name().map(Into::into),
        sha256: subject.sha256().map(|digest| digest.to_string()),
    };
    Ok(Some(FoundAttestation {
        index: index.value(),
        leaf_hash: leaf_hash(bytes).to_string(),
        attestor: attestation.attestor().to_string(),
        batch_time: rfc3339(reader.batch_of(index)?.time.0),
        predicate_type: statement.predicate_type().into(),
        subjects: statement.subjects().iter().map(subject).collect(),
    }))
}
