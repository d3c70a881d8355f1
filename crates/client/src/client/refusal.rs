//! Refusals as values, with the delay that their headers ask for.

use std::time::Duration;

use hyper::body::Bytes;

use super::{Answer, ClientError, Problem};

/// A response with an error status, from a node or from a proxy in front of it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct Refusal {
    problem: Problem,
    retry_after: Option<Duration>,
}

impl Refusal {
    #[doc(hidden)]
    #[must_use]
    pub const fn new(problem: Problem, retry_after: Option<Duration>) -> Self {
        Self { problem, retry_after }
    }

    /// Returns the HTTP status. If a request had several entries, it is the status of this entry.
    #[must_use]
    pub const fn status(&self) -> u16 {
        self.problem.status
    }

    /// Returns the kind of problem, such as `allowance used up`. A node's titles never change, so compare them freely.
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

impl From<Refusal> for ClientError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal.problem)
    }
}

/// An [`Answer`] with its header `Retry-After`.
#[derive(Debug)]
#[non_exhaustive]
pub struct Reply {
    /// The status and the body.
    pub answer: Answer,
    /// The delay that the header asks for.
    pub retry_after: Option<Duration>,
}

impl Reply {
    /// Returns the body of a successful response, or the refusal.
    pub fn success(self) -> Result<Bytes, Refusal> {
        if self.answer.status.is_success() { Ok(self.answer.body) } else { Err(self.refusal()) }
    }

    /// Reads the response as a refusal, whatever its status.
    #[must_use]
    pub fn refusal(&self) -> Refusal {
        let mut problem = self.answer.problem();
        // RFC 9457 lets a problem leave out its status.
        if problem.status == 0 {
            problem.status = self.answer.status.as_u16();
        }
        Refusal::new(problem, self.retry_after)
    }
}
