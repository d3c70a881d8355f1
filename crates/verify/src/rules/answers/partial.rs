//! Answers that may lack something.

use std::cell::Cell;

use crate::Failure;

/// An answer from a source that may have left something out. Its content is out of reach until the gap has a place to go.
#[must_use = "a missing entry may be a finding or a withdrawal"]
pub(crate) struct Partial<T> {
    found: T,
    gap: Option<Failure>,
}

impl<T> Partial<T> {
    /// `gap` is the reason why something may be missing.
    pub(crate) const fn new(found: T, gap: Option<Failure>) -> Self {
        Self { found, gap }
    }

    /// Returns the content, and puts the reason for any gap into `doubt`, unless that has an earlier one.
    pub(crate) fn noting_gap(self, doubt: &mut Option<Failure>) -> T {
        *doubt = doubt.take().or(self.gap);
        self.found
    }

    /// Returns the content if it is proven to be complete.
    pub(crate) fn whole(self) -> Result<T, Failure> {
        self.gap.map_or(Ok(self.found), Err)
    }

    /// Returns the content, to a caller who draws no conclusion from anything that it lacks.
    pub(crate) fn at_least(self) -> T {
        self.found
    }
}

/// The gaps that a source has left. Its single answers note them here, so their callers can't drop one.
#[derive(Default)]
pub(crate) struct Gaps(Cell<u64>);

impl Gaps {
    pub(crate) fn note(&self) {
        self.0.update(|count| count + 1);
    }

    /// Returns the result of some work, which is partial for this reason if the source has left a gap meanwhile.
    pub(crate) fn during<T>(&self, reason: &str, work: impl FnOnce() -> T) -> Partial<T> {
        let before = self.0.get();
        let found = work();
        Partial::new(found, (self.0.get() != before).then(|| Failure::incomplete(reason)))
    }
}
