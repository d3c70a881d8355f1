//! A log that a reader has asked.

mod confirmation;
mod given;
mod opinion;

use std::{fmt, sync::Arc, time::SystemTime};

pub(crate) use self::given::GivenLog;
use self::given::Method;
use crate::{
    Anchor, Failure, Source, Verifier, Warning,
    rules::{
        advice::Advice,
        answers::{Answers, Need},
        keys::Keys,
        statement::unix_millis,
    },
    source::{
        SharedSource,
        history::history_at,
        lookup::Lookup,
        view::{Candidate, View},
    },
};

/// A log at its latest checkpoint, from [`Verifier::replay`] or [`Verifier::ask`]. One serves many files, for up to an
/// hour after the time of its checkpoint.
///
/// If the source failed or lied, every file that is [confirmed](Verifier::confirm) with it is at best unchecked.
pub struct Log {
    pub(crate) lookup: Result<Lookup, Failure>,
    pub(crate) is_replay: bool,
    is_in_conflict: bool,
    /// The view whose other nodes are asked if this one leaves a gap, and the rank of this one.
    view: Option<(View, usize)>,
    /// The source that can be asked for a later checkpoint. A replay has none, since it would read the whole log again.
    source: Option<SharedSource>,
}

impl Log {
    /// Wraps a log that was opened as a [`Lookup`]. `is_replay` says that all of it was read.
    pub const fn new(lookup: Result<Lookup, Failure>, is_replay: bool) -> Self {
        Self { lookup, is_replay, is_in_conflict: false, view: None, source: None }
    }

    /// The reason why the log could not be opened, for a caller who wants to try another source.
    pub fn failure(&self) -> Option<&Failure> {
        self.lookup.as_ref().err()
    }

    /// Returns true if the first source is a node, and the log needs no replay. The next poll may then name a file.
    pub fn takes_questions(&self) -> bool {
        self.view.as_ref().is_some_and(|(view, _)| view.is_first_a_node()) && self.proves_keys()
    }

    /// The failure, if it is that the source's history of the council conflicts with the verifier's. Rely on neither then.
    pub fn conflict(&self) -> Option<&Failure> {
        self.failure().filter(|_| self.is_in_conflict)
    }

    /// Returns a warning if the checkpoint is so old at this time that the source may be holding entries back.
    pub fn staleness(&self, now: SystemTime) -> Option<Warning> {
        self.lookup.as_ref().ok()?.staleness(unix_millis(now)).map(Warning::Stale)
    }

    /// Returns true if one of the log's nodes proves that it has records of keys. The question names no file.
    fn proves_keys(&self) -> bool {
        let has_records = |lookup: &Lookup| lookup.keys().is_some_and(Keys::has_records);
        let at_any_node = |(view, _): &(View, usize)| {
            view.nodes().any(|node| view.open(node).is_ok_and(|it| has_records(&it)))
        };
        self.lookup.as_ref().is_ok_and(has_records) || self.view.as_ref().is_some_and(at_any_node)
    }
}

/// A shared source serves several logs, queries and watches.
impl<S: Source + ?Sized> Source for Arc<S> {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        (**self).get(path, limit)
    }

    fn get_if_any(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        (**self).get_if_any(path, limit)
    }

    fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        (**self).ask(path)
    }

    fn polled_view(&self, anchor: Option<&Anchor>, needs: &[Need]) -> Option<Result<View, Failure>> {
        (**self).polled_view(anchor, needs)
    }
}

impl fmt::Debug for Log {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Log").field("size", &self.lookup.as_ref().map(Lookup::size)).finish_non_exhaustive()
    }
}

impl Verifier {
    /// Takes the questions with which the next [`ask`](Self::ask) would begin, for a caller who polls the nodes before that.
    pub fn take_expected(&mut self) -> Vec<Need> {
        std::mem::take(&mut self.expected)
    }

    /// Reads a whole log, so that its source can hide nothing. Time and memory grow with the log.
    ///
    /// The verifier learns the council's later epochs from it, so call this before you verify files. It also keeps the
    /// source, and consults it [before it trusts](Self::with_log). To rely on this `Log` alone, go [offline](Self::offline).
    pub fn replay(&mut self, source: impl Source) -> Log {
        self.open_and_keep(source, Method::Replay)
    }

    /// Like [`ask`](Self::ask), but replays a log whose source can't prove the standing of keys: a published copy, or a log
    /// under rules 1 to 4.
    pub fn ask_or_replay(&mut self, source: impl Source) -> Log {
        self.open_and_keep(source, Method::AskOrReplay)
    }

    fn open_and_keep(&mut self, source: impl Source, method: Method) -> Log {
        let given = GivenLog::new(Arc::new(source), method);
        let log = given.open(self);
        self.log = Some(given);
        log
    }

    fn replay_shared(&mut self, source: SharedSource) -> Log {
        self.open(source, None, |view, anchor| {
            let replayed = view.open_files(|source| {
                let advice = |message| format!("{message}; {}", Advice::UseHistory);
                let history = match anchor.history() {
                    Some(history) => history.clone(),
                    None => history_at(&*source).map_err(|failure| failure.map(advice))?,
                };
                let nodes = view.nodes().map(|node| node.source.clone());
                let spares = nodes.filter(|other| !Arc::ptr_eq(other, &source)).collect();
                Ok(Lookup::replay(source, anchor, &history)?.with_spares(spares))
            });
            // A reader who replays the log tells no node about a file, so the view is not kept.
            Ok(Log::new(replayed, true))
        })
    }

    /// Like [`replay`](Self::replay), but asks for a few proofs about each file, and so tells the source its digest.
    ///
    /// A member or follower of a log under version 5 of the rules proves all that a verdict needs. Under earlier rules it
    /// can't prove that a key was *not* reported stolen, so a file without bad news is unchecked, with
    /// [`Doubt::KeyUnproven`](crate::Doubt::KeyUnproven).
    pub fn ask(&mut self, source: impl Source) -> Log {
        self.open_and_keep(source, Method::Ask)
    }

    /// Opens an asked log at its source's latest checkpoint. Returns `None` if the source can't prove that this extends the
    /// earlier one, and fails if they conflict.
    pub(crate) fn ask_again(&mut self, earlier: &Log) -> Result<Option<Log>, Failure> {
        let (Ok(known), Some(source)) = (&earlier.lookup, &earlier.source) else { return Ok(None) };
        let later = self.ask_shared(source.clone());
        if let Some(conflict) = later.conflict() {
            return Err(conflict.clone().into_inconclusive());
        }
        let Ok(lookup) = &later.lookup else { return Ok(None) };
        match lookup.has_in_history(&known.log.checkpoint) {
            Ok(true) => Ok(Some(later)),
            Ok(false) => Err(Failure::Fork(format!(
                "the log has forked: its checkpoints at sizes {} and {} are both signed, but conflict",
                known.size(),
                lookup.size()
            ))),
            Err(_) => Ok(None),
        }
    }

    fn ask_shared(&mut self, source: SharedSource) -> Log {
        let mut needs = self.take_expected();
        needs.push(Need::Start);
        self.open(source.clone(), Some(&needs), |view, _| {
            // A later node learns of a file only when it is asked for a verdict.
            let open = |node: &Candidate| view.open_for(node, if node.rank == 0 { &needs } else { &[] });
            let (lookup, rank) =
                view.read(|node| Ok((open(node)?, node.rank)), |(lookup, _)| lookup.lag().is_none())?;
            Ok(Log { view: Some((view, rank)), source: Some(source), ..Log::new(Ok(lookup), false) })
        })
    }

    /// Polls a source. A replay has no `needs`, since it tells the source nothing.
    fn open(
        &mut self,
        source: SharedSource,
        needs: Option<&[Need]>,
        open: impl FnOnce(View, &Anchor) -> Result<Log, Failure>,
    ) -> Log {
        let failed = |failure| Log::new(Err(failure), needs.is_none());
        let view = View::expecting(source, Some(&self.criteria.anchor), needs.unwrap_or_default());
        let opened = view.and_then(|view| match view.update(&mut self.criteria.anchor) {
            Ok(()) => open(view, &self.criteria.anchor),
            Err(conflict) => Ok(Log { is_in_conflict: true, ..failed(conflict) }),
        });
        opened.unwrap_or_else(failed)
    }
}
