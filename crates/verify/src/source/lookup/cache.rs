//! The recent answers of a node about one checkpoint, which all threads that ask it share.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use crate::{Failure, Source, source::SharedSource};

/// Maximum size of the kept answers and their paths, in bytes.
const MAX_BYTES: usize = 32 << 20;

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
}

impl Cache {
    pub(crate) fn new(source: SharedSource) -> Self {
        Self { source, kept: Mutex::default() }
    }

    fn kept(&self) -> MutexGuard<'_, CacheEntries> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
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
        let size = path.len() + content.len();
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
