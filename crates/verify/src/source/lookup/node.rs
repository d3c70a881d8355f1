//! Searches at a node, and proofs that their results are complete.

use jurat_api::{
    RedactedEntry,
    evidence::{LIST_PAGE, proof_path},
    log_json::{Found, FoundAttestation, ProvenSubject},
    url::escape,
};
use jurat_crypto::{Digest, Vkey};
use jurat_log::{Checkpoint, LeafIndex};
use serde::de::DeserializeOwned;
use std::collections::VecDeque;

use crate::{
    Failure, Source,
    rules::answers::{
        limits::MAX_LISTED,
        proofs::{entries_in, nonsense},
    },
    source::SharedSource,
};

/// Maximum number of pages without a result in one search. Each covers thousands of entries.
const MAX_EMPTY_PAGES: usize = 1000;
/// Number of results after which a search for the last ones gives up, since a node could send them for ever.
const MAX_PASSED: usize = 1 << 22;

/// A blocking client of a node.
#[derive(Clone)]
pub struct Node {
    source: SharedSource,
    /// True if the list about a subject is read past [`MAX_LISTED`], up to the size of the log.
    pub(super) reads_whole_lists: bool,
}

/// One result of a search at a node.
pub(crate) enum Hit {
    Served(FoundAttestation),
    Redacted(RedactedEntry),
}

impl Hit {
    pub(crate) const fn index(&self) -> u64 {
        let (Self::Served(FoundAttestation { index, .. }) | Self::Redacted(RedactedEntry { index, .. })) =
            self;
        *index
    }
}

/// A node's list of the entries about a subject.
pub struct EntryList {
    /// The places of the entries in the log.
    pub indexes: Vec<u64>,
    /// `None` if the subject map proves that these are all.
    pub shortfall: Option<Shortfall>,
}

/// The part that is missing from a list of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shortfall {
    /// The list is too long to read to its end. Strangers can cause that.
    End,
    /// The list lacks the first entry, as at a node that has pruned it.
    Beginning,
    /// The node has failed, is stale, or lies.
    Other,
}

/// Returns the query for the attestations of a key under one name.
pub(crate) fn by_attestor(attestor: &Vkey) -> String {
    format!("attestor={}", escape(&attestor.to_string()))
}

impl Node {
    /// Wraps a source. Nothing is sent yet.
    pub fn new(source: SharedSource) -> Self {
        Self { source, reads_whole_lists: false }
    }

    pub(crate) fn source(&self) -> &dyn Source {
        &*self.source
    }

    /// Requests a path, and parses the JSON. The response is not verified.
    pub fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        let path = path.trim_start_matches('/');
        let body = self.source.ask(path)?;
        serde_json::from_slice(&body).map_err(nonsense)
    }

    /// Returns the first `limit` results of a query.
    pub(crate) fn search(&self, query: &str, limit: usize) -> Result<Vec<Hit>, Failure> {
        self.search_keeping(query, limit, |hit| hit)
    }

    /// Returns the last results of a search, oldest first. The node's index can only be read forwards, from `after` on.
    pub(crate) fn search_last(
        &self,
        query: &str,
        after: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Hit>, Failure> {
        let mut last = VecDeque::new();
        let count = self.each_hit(query, after, MAX_PASSED, |hit| {
            last.push_back(hit);
            if last.len() > limit {
                last.pop_front();
            }
        })?;
        if count == MAX_PASSED {
            return Err(Failure::Usage(format!("over {MAX_PASSED} entries match: search a shorter period")));
        }
        Ok(last.into())
    }

    /// Like [`search`](Self::search), but keeps only a part of each result.
    fn search_keeping<T>(&self, query: &str, limit: usize, part: fn(Hit) -> T) -> Result<Vec<T>, Failure> {
        let mut results = Vec::new();
        self.each_hit(query, None, limit, |hit| results.push(part(hit)))?;
        Ok(results)
    }

    /// Visits the results after an index in order, up to a limit, and returns their number.
    fn each_hit(
        &self,
        query: &str,
        mut after: Option<u64>,
        limit: usize,
        mut visit: impl FnMut(Hit),
    ) -> Result<usize, Failure> {
        let (mut count, mut empty_pages) = (0, 0);
        while count < limit {
            let wanted = (limit - count).min(LIST_PAGE);
            let from = after.map_or_else(String::new, |after: u64| format!("&after={after}"));
            let page: Found = self.get(&format!("/api/v1/attestations?{query}&limit={wanted}{from}"))?;
            let mut hits: Vec<_> = page.attestations.into_iter().map(Hit::Served).collect();
            hits.extend(page.redacted.into_iter().map(Hit::Redacted));
            hits.sort_by_key(Hit::index);
            empty_pages += usize::from(hits.is_empty());
            count += hits.len().min(wanted);
            hits.into_iter().take(wanted).for_each(&mut visit);

            if page.next.is_none() {
                break;
            }
            if page.next <= after || empty_pages > MAX_EMPTY_PAGES {
                return Err(nonsense("its list does not end"));
            }
            after = page.next;
        }
        Ok(count)
    }

    /// Returns the node's proof about a subject, unchecked.
    pub(crate) fn proof(&self, subject: &Digest, checkpoint: &Checkpoint) -> Result<ProvenSubject, Failure> {
        self.proof_at(subject, checkpoint.size().value())
    }

    /// Like [`proof`](Self::proof), for the log at any certified size.
    pub(super) fn proof_at(&self, subject: &Digest, size: u64) -> Result<ProvenSubject, Failure> {
        self.get(&proof_path(subject, size))
    }

    /// Returns the entry about a subject if the node proves that there is exactly one. That is true of most files, and takes
    /// no search, whose rate a reverse proxy limits.
    pub(crate) fn only_entry(&self, subject: &Digest, checkpoint: &Checkpoint) -> Option<u64> {
        self.short_list(subject, checkpoint)?.indexes.pop()
    }

    /// Returns the list about a subject if the proof alone shows it, since it has no entry or one.
    pub fn short_list(&self, subject: &Digest, checkpoint: &Checkpoint) -> Option<EntryList> {
        let indexes = match entries_in(&self.proof(subject, checkpoint).ok()?, subject, checkpoint).ok()? {
            None => Vec::new(),
            Some(entries) if entries.are(&[entries.first]) => vec![entries.first.value()],
            Some(_) => return None,
        };
        Some(EntryList { indexes, shortfall: None })
    }

    /// Lists the entries about a subject that a checkpoint covers. Strangers can make the list too long to read,
    /// so the entries of `preferred` are then fetched separately.
    pub fn entries_about(
        &self,
        subject: &Digest,
        preferred: Option<&Vkey>,
        checkpoint: &Checkpoint,
    ) -> Result<EntryList, Failure> {
        let size = checkpoint.size().value();
        let entries = entries_in(&self.proof(subject, checkpoint)?, subject, checkpoint);
        let Ok(Some(entries)) = entries else {
            // Either the proof is false, or it shows that there are no entries.
            return Ok(EntryList {
                indexes: Vec::new(),
                shortfall: entries.is_err().then_some(Shortfall::Other),
            });
        };

        let mut limit = MAX_LISTED;
        if self.reads_whole_lists {
            limit = limit.max(usize::try_from(size).unwrap_or(usize::MAX));
        }
        let covered = |query: String| -> Result<Vec<u64>, Failure> {
            let mut indexes = self.search_keeping(&query, limit, |hit| hit.index())?;
            indexes.retain(|index| *index < size);
            Ok(indexes)
        };
        let mut indexes = covered(format!("subject={subject}"))?;
        let leaves: Vec<LeafIndex> = indexes.iter().filter_map(|index| LeafIndex::new(*index).ok()).collect();
        if entries.are(&leaves) {
            return Ok(EntryList { indexes, shortfall: None });
        }

        let mut shortfall = if indexes.len() >= limit && !self.reads_whole_lists {
            Shortfall::End
        } else if leaves.contains(&entries.first) {
            Shortfall::Other
        } else {
            Shortfall::Beginning
        };
        if let Some(attestor) = preferred {
            match covered(format!("subject={subject}&{}", by_attestor(attestor))) {
                Ok(own) => indexes.extend(own),
                Err(_) => shortfall = Shortfall::Other,
            }
        }
        Ok(EntryList { indexes, shortfall: Some(shortfall) })
    }
}
