//! Refusals as values, with the delay that their headers ask for.

use std::time::Duration;

use super::Problem;

/// A response with an error status, from a node or from a proxy in front of it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct Refusal {
    problem: Problem,
    retry_after: Option<Duration>,
}

impl Refusal {
    /// Wraps a problem that came inside a response, such as that of one entry among several.
    #[must_use]
    pub const fn new(problem: Problem, retry_after: Option<Duration>) -> Self {
        Self { problem, retry_after }
    }

    /// Returns the HTTP status. If a request had several entries, it is the status of this entry.
    #[must_use]
    pub const fn status(&self) -> u16 {
        self.problem.status
    }

    /// Returns the cause, if it is one that a program may handle.
    #[must_use]
    pub fn kind(&self) -> RefusalKind {
        self.problem.kind()
    }

    /// Returns true if the same request may succeed later, or at another node.
    #[must_use]
    pub const fn may_pass(&self) -> bool {
        self.problem.may_pass()
    }

    /// Returns the title of the problem, such as `allowance used up`. A node's titles never change, so compare them freely.
    /// If the response isn't a node's, the title only repeats the status.
    #[must_use]
    pub fn title(&self) -> &str {
        &self.problem.title
    }

    /// Returns the delay in the header `Retry-After`, counted from the response.
    #[must_use]
    pub const fn retry_after(&self) -> Option<Duration> {
        self.retry_after
    }

    /// Returns the problem with its details.
    #[must_use]
    pub const fn problem(&self) -> &Problem {
        &self.problem
    }
}

/// The cause of a [`Refusal`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RefusalKind {
    /// A quota or rate limit is used up. [`Refusal::retry_after`] may say for how long.
    Quota,
    /// The node asks for a proof of work, or for a harder one than the client computes unasked.
    StampNeeded,
    /// The log takes only known writers, so the key has to be enrolled.
    UnknownWriter,
    /// The log takes no captions or names from this writer. A private statement has none.
    NoFreeText,
    /// The key was retired, rotated or revoked.
    KeyNotInUse,
    /// The node has too much work. Try again.
    Overloaded,
    /// The node doesn't serve this route, as a follower doesn't serve the registry.
    NoSuchPath,
    /// Any other cause, which the status and the title tell.
    Other,
}

impl Problem {
    /// Returns the cause, if it is one that a program may handle.
    #[must_use]
    pub fn kind(&self) -> RefusalKind {
        // A title is the code of a problem, and never changes.
        match (self.status, self.title.as_str()) {
            (429, _) => RefusalKind::Quota,
            (402, _) => RefusalKind::StampNeeded,
            (_, "not a known writer") => RefusalKind::UnknownWriter,
            (_, "no free text") => RefusalKind::NoFreeText,
            (_, "the key is not in use") => RefusalKind::KeyNotInUse,
            (_, "overloaded") => RefusalKind::Overloaded,
            (_, "no such path") => RefusalKind::NoSuchPath,
            _ => RefusalKind::Other,
        }
    }
}
