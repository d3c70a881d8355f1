//! The log that a verifier was given, and asks before it trusts a file.

use std::{
    fmt,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant, SystemTime},
};

use crate::{Anchor, Log, Source, Verdict, Verifier, source::SharedSource};

/// Time for which one replay serves further calls, since each reads the whole log.
const REPLAY_LIFETIME: Duration = Duration::from_mins(1);

/// The way in which a source is read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Method {
    Ask,
    Replay,
    AskOrReplay,
}

/// A source, with its last replay. Clones share that.
#[derive(Clone)]
pub(crate) struct GivenLog {
    source: SharedSource,
    method: Method,
    last: Arc<Mutex<Option<Opened>>>,
}

struct Opened {
    log: Log,
    /// The anchor with the epochs that the log has shown.
    anchor: Anchor,
    at: Instant,
}

impl GivenLog {
    pub(super) fn new(source: SharedSource, method: Method) -> Self {
        Self { source, method, last: Arc::default() }
    }

    /// Opens the log at its latest checkpoint.
    pub(crate) fn open(&self, verifier: &mut Verifier) -> Log {
        let source = self.source.clone();
        match self.method {
            Method::Ask => verifier.ask_shared(source),
            Method::Replay => verifier.replay_shared(source),
            Method::AskOrReplay => match verifier.ask_shared(source.clone()) {
                log if log.failure().is_some() || log.proves_keys() => log,
                _ => verifier.replay_shared(source),
            },
        }
    }

    fn swap_last(&self, opened: Option<Opened>) -> Option<Opened> {
        std::mem::replace(&mut self.last.lock().unwrap_or_else(PoisonError::into_inner), opened)
    }
}

impl fmt::Debug for GivenLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GivenLog").field("method", &self.method).finish_non_exhaustive()
    }
}

impl Verifier {
    /// Asks a log before a file is trusted, as `jurat verify` asks a pinned node. If the source fails, files are unchecked.
    ///
    /// The source learns the digests of files that have a public receipt, or that a trusted signer's public manifest lists.
    /// A published copy, or a log under rules 1 to 4, is [replayed](Self::replay) instead, at most once a minute.
    #[must_use]
    pub fn with_log(mut self, source: impl Source) -> Self {
        self.log = Some(GivenLog::new(Arc::new(source), Method::AskOrReplay));
        self
    }

    /// Forgets the log, so that verdicts rest on the evidence at hand. They then miss withdrawals, findings and thefts.
    #[must_use]
    pub fn offline(mut self) -> Self {
        self.log = None;
        self
    }

    /// Calls `judge` with an offline verifier that knows the log's epochs, and a function that confirms its verdicts.
    pub(crate) fn with_open_log<T>(&self, judge: impl FnOnce(&Self, &dyn Fn(Verdict) -> Verdict) -> T) -> T {
        let Some(given) = &self.log else { return judge(self, &|verdict| verdict) };
        let mut verifier = self.clone().offline();
        verifier.criteria.is_discreet = true;
        let kept = given.swap_last(None).filter(|last| last.at.elapsed() < REPLAY_LIFETIME);
        let opened = kept.unwrap_or_else(|| {
            let log = given.open(&mut verifier);
            Opened { log, anchor: verifier.criteria.anchor.clone(), at: Instant::now() }
        });
        verifier.criteria.anchor.clone_from(&opened.anchor);

        let result = judge(&verifier, &|verdict| verifier.confirm(verdict, &opened.log, SystemTime::now()));
        if opened.log.is_replay && opened.log.failure().is_none() {
            given.swap_last(Some(opened));
        }
        result
    }
}
