//! The recent answers of a node about one checkpoint, which all threads that ask it share.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use jurat_api::evidence::{EvidenceQuery, parts};

use crate::{Failure, Source, source::SharedSource};

/// Maximum size of the kept answers and their paths, in bytes.
const MAX_BYTES: usize = 32 << 20;

/// Memory that any kept answer takes beside those, in bytes.
const ENTRY_BYTES: usize = 256;
/// Number of bytes that are read of a response with evidence. An honest one ends with the part that fills it.
const MAX_EVIDENCE_BYTES: usize = 2 * EvidenceQuery::FULL_BYTES;
/// Number of its parts that are read. Honest ones have hundreds of bytes, and each takes some memory beyond its own.
const MAX_PARTS: usize = EvidenceQuery::FULL_BYTES / 256;

type CachedResponse = Result<Option<Vec<u8>>, Failure>;

/// A source that is asked for each path once, even by several threads at the same time.
pub(crate) struct Cache {
    source: SharedSource,
    kept: Mutex<CacheEntries>,
}

#[derive(Default)]
struct CacheEntries {
    answers: HashMap<String, Arc<OnceLock<CachedResponse>>>,
    /// The path and size of each finished answer, the oldest first.
    sizes: VecDeque<(String, usize)>,
    bytes: usize,
    /// True once the source has failed to answer many questions at once.
    lacks_evidence: bool,
}

impl Cache {
    pub(crate) fn new(source: SharedSource) -> Self {
        Self { source, kept: Mutex::default() }
    }

    fn kept(&self) -> MutexGuard<'_, CacheEntries> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns true if a path needs no request.
    pub(super) fn has(&self, path: &str) -> bool {
        self.kept().answers.get(path).is_some_and(|slot| slot.get().is_some())
    }

    /// Returns the answer for a path, if it needs no request.
    pub(super) fn peek(&self, path: &str) -> Option<Vec<u8>> {
        let slot = self.kept().answers.get(path)?.clone();
        slot.get()?.clone().ok()?
    }

    pub(crate) fn offers_evidence(&self) -> bool {
        !self.kept().lacks_evidence
    }

    /// Has the source asked singly from now on.
    pub(crate) fn forgo_evidence(&self) {
        self.kept().lacks_evidence = true;
    }

    /// Asks many questions at once. Fails only if the source is down, since any other can still answer them singly.
    pub(super) fn ask_for_evidence(&self, query: &EvidenceQuery) -> Result<(), Failure> {
        let response = self.source.ask(&query.path());
        match &response {
            Ok(response) => self.add_evidence(response),
            Err(_) => self.forgo_evidence(),
        }
        match response {
            Err(failure @ Failure::Unreachable { .. }) => Err(failure),
            _ => Ok(()),
        }
    }

    /// Keeps the parts of a response as the answers for their paths, which are all checked where they are used.
    pub(crate) fn add_evidence(&self, response: &[u8]) {
        let mut parts = parts(&response[..response.len().min(MAX_EVIDENCE_BYTES)]).take(MAX_PARTS).peekable();
        let mut kept = self.kept();
        kept.lacks_evidence |= parts.peek().is_none() && !response.is_empty();
        for (path, body) in parts {
            if !kept.answers.contains_key(path) {
                let answer = Ok(Some(body.to_vec()));
                kept.note(path, &answer);
                kept.answers.insert(path.into(), Arc::new(answer.into()));
            }
        }
    }

    fn answer(&self, path: &str, fetch: impl FnOnce() -> CachedResponse) -> CachedResponse {
        let slot = self.kept().answers.entry(path.into()).or_default().clone();
        let answer = slot.get_or_init(|| {
            let answer = fetch();
            self.kept().note(path, &answer);
            answer
        });
        answer.clone()
    }
}

impl CacheEntries {
    fn note(&mut self, path: &str, answer: &CachedResponse) {
        // A failure may pass, so only the threads that have waited for it share it.
        let Ok(Some(content)) = answer else {
            self.answers.remove(path);
            return;
        };
        let size = ENTRY_BYTES + path.len() + content.len();
        self.sizes.push_back((path.into(), size));
        self.bytes += size;
        while self.bytes > MAX_BYTES
            && let Some((oldest, size)) = self.sizes.pop_front()
        {
            self.answers.remove(&oldest);
            self.bytes -= size;
        }
    }
}

impl Source for Cache {
    fn get(&self, path: &str, limit: usize) -> CachedResponse {
        self.answer(path, || self.source.get(path, limit))
    }

    fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        self.answer(path, || self.source.ask(path).map(Some)).map(Option::unwrap_or_default)
    }
}
