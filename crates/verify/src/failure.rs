//! The error of this crate.

use std::fmt::Display;

/// The reason why something could not be done, in words for people. A file that fails a check is no such error: it gets
/// a [`Verdict`](crate::Verdict).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Failure {
    /// A check has failed, or a request was refused.
    #[error("{0}")]
    False(String),
    /// The arguments are malformed, or don't fit together.
    #[error("{0}")]
    Usage(String),
    /// Something can't be reached, read or written. Another attempt may succeed.
    #[error("{0}")]
    Unreachable(String),
}

impl Failure {
    /// Wraps an error of a disk or a network.
    pub fn unreachable(error: impl Display) -> Self {
        Self::Unreachable(error.to_string())
    }
}

#[doc(hidden)]
impl Failure {
    pub fn message(&self) -> &str {
        let (Self::False(message) | Self::Usage(message) | Self::Unreachable(message)) = self;
        message
    }

    /// Puts the name of the thing that failed before the message.
    #[must_use]
    pub fn about(self, what: &dyn Display) -> Self {
        self.map(|message| format!("{what}: {message}"))
    }

    /// Returns the same kind of failure with another message.
    #[must_use]
    pub fn map(self, change: impl FnOnce(String) -> String) -> Self {
        match self {
            Self::False(message) => Self::False(change(message)),
            Self::Usage(message) => Self::Usage(change(message)),
            Self::Unreachable(message) => Self::Unreachable(change(message)),
        }
    }
}
