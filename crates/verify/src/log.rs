//! A log that a reader has asked.

use std::{fmt, sync::Arc};

use crate::{Failure, Source, Verifier, anchor::history_at, lookup::Lookup, source::SharedSource};

/// A log at its latest checkpoint, from [`Verifier::replay`] or [`Verifier::ask`]. One serves many files, for up to an
/// hour after the time of its checkpoint.
///
/// If the source failed or lied, every file that is [confirmed](Verifier::confirm) with it is at best unchecked.
pub struct Log {
    pub(crate) lookup: Result<Lookup, Failure>,
    pub(crate) is_replay: bool,
}

impl Log {
    #[doc(hidden)]
    pub const fn new(lookup: Result<Lookup, Failure>, is_replay: bool) -> Self {
        Self { lookup, is_replay }
    }

    /// The reason why the log could not be opened, for a caller who wants to try another source.
    pub fn failure(&self) -> Option<&Failure> {
        self.lookup.as_ref().err()
    }
}

impl fmt::Debug for Log {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Log").field("size", &self.lookup.as_ref().map(Lookup::size)).finish_non_exhaustive()
    }
}

impl Verifier {
    /// Reads a whole log, so that its source can hide nothing. Time and memory grow with the log.
    ///
    /// The verifier learns the council's later epochs from it, so call this before you verify files.
    pub fn replay(&mut self, source: impl Source) -> Log {
        let source: SharedSource = Arc::new(source);
        let lookup = self.anchor.update(&*source).and_then(|()| {
            let history = self.anchor.history().cloned().map_or_else(|| history_at(&*source), Ok)?;
            Lookup::replay(source, &self.anchor, &history)
        });
        Log::new(lookup, true)
    }

    /// Like [`replay`](Self::replay), but asks for a few proofs about each file, and so tells the source its digest.
    ///
    /// A member or follower of a log under version 5 of the rules proves all that a verdict needs. Under earlier rules it
    /// can't prove that a key was *not* reported stolen, so a file without bad news is unchecked, with
    /// [`Doubt::KeyUnproven`](crate::Doubt::KeyUnproven).
    pub fn ask(&mut self, source: impl Source) -> Log {
        let lookup =
            self.anchor.update(&source).and_then(|()| Lookup::open(Arc::new(source), Some(&self.anchor)));
        Log::new(lookup, false)
    }
}
