//! The log that a verifier was given, and asks before it trusts a file.

use std::{
    fmt,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};

use crate::{
    Anchor, Log, Source, Verdict, Verifier,
    rules::{Need, verdict::Unconfirmed},
    source::SharedSource,
};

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
    /// True if the last log [took questions](Log::takes_questions).
    takes_questions: Arc<AtomicBool>,
}

struct Opened {
    log: Log,
    /// The anchor with the epochs that the log has shown.
    anchor: Anchor,
    at: Instant,
}

impl GivenLog {
    pub(super) fn new(source: SharedSource, method: Method) -> Self {
        Self { source, method, last: Arc::default(), takes_questions: Arc::default() }
    }

    /// Opens the log at its latest checkpoint.
    pub(crate) fn open(&self, verifier: &mut Verifier) -> Log {
        let source = self.source.clone();
        match self.method {
            Method::Ask => verifier.ask_shared(source),
            Method::Replay => verifier.replay_shared(source),
            Method::AskOrReplay => {
                // A source that turns out to be replayed must have learnt nothing about a file.
                if !self.takes_questions.load(Ordering::Relaxed) {
                    verifier.expected.clear();
                }
                let log = verifier.ask_shared(source.clone());
                self.takes_questions.store(log.takes_questions(), Ordering::Relaxed);
                if log.failure().is_some() || log.proves_keys() {
                    log
                } else {
                    verifier.replay_shared(source)
                }
            }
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

    /// Has an offline verifier judge a file, and the log confirm the verdict. The file is judged first, so that its questions
    /// go with the poll, and again if the log shows a later epoch.
    pub(crate) fn judge_with_log<E>(
        &self,
        mut judge: impl FnMut(&Self) -> Result<Verdict, E>,
    ) -> Result<Verdict, E> {
        if self.log.is_none() {
            return judge(self);
        }
        let first = Unconfirmed::from(judge(&self.discreet())?);
        self.with_open_log(first.first_needs(|_| true), |verifier, log| {
            let has_grown = verifier.anchor().epoch() > self.anchor().epoch();
            let file = if has_grown { judge(verifier)?.into() } else { first };
            Ok(match log {
                Some(log) => verifier.confirm_one(&file, log, SystemTime::now()),
                None => file.offline(),
            })
        })
    }

    /// Confirms some verdicts if there is a log.
    pub(crate) fn confirm_if_asked(&self, verdicts: Vec<Verdict>, log: Option<&Log>) -> Vec<Verdict> {
        match log {
            Some(log) => self.confirm_all(verdicts, log, SystemTime::now()),
            None => verdicts,
        }
    }

    fn discreet(&self) -> Self {
        let mut verifier = self.clone().offline();
        verifier.criteria.is_discreet = true;
        verifier
    }

    /// Calls `judge` with the log, if there is one, and an offline verifier that knows its epochs.
    pub(crate) fn with_open_log<T>(
        &self,
        needs: Vec<Need>,
        judge: impl FnOnce(&Self, Option<&Log>) -> T,
    ) -> T {
        let Some(given) = &self.log else { return judge(self, None) };
        let mut verifier = Self { expected: needs, ..self.discreet() };
        let kept = given.swap_last(None).filter(|last| last.at.elapsed() < REPLAY_LIFETIME);
        let opened = kept.unwrap_or_else(|| {
            let log = given.open(&mut verifier);
            Opened { log, anchor: verifier.criteria.anchor.clone(), at: Instant::now() }
        });
        verifier.criteria.anchor.clone_from(&opened.anchor);

        let result = judge(&verifier, Some(&opened.log));
        if opened.log.is_replay && opened.log.failure().is_none() {
            given.swap_last(Some(opened));
        }
        result
    }
}
