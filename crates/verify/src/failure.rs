//! The error of this crate.

use std::fmt::Display;

use jurat_os::files::FileError;

#[cfg(feature = "online")]
use jurat_client::Refusal;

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
    /// Like `Unreachable`, if the user's own node is down or stuck. Only the commands make this variant.
    #[error("{0}")]
    NodeAbsent(String),
    /// A server has refused a request. Only a caller who asks for it gets this variant, with
    /// [`Location::with_refusals`](crate::Location::with_refusals). Any other gets the `failure` in it.
    #[cfg(feature = "online")]
    #[error("{failure}")]
    #[non_exhaustive]
    Refused {
        /// The response's status, title and `Retry-After`.
        refusal: Box<Refusal>,
        /// The message, as `Unreachable` if another attempt may succeed, and otherwise as `False`.
        failure: Box<Self>,
    },
}

impl Failure {
    /// Wraps an error of a disk or a network.
    pub fn unreachable(error: impl Display) -> Self {
        Self::Unreachable(error.to_string())
    }

    /// Returns true if another attempt may succeed.
    #[must_use]
    pub fn may_pass(&self) -> bool {
        matches!(self.plain(), Self::Unreachable(_) | Self::NodeAbsent(_))
    }

    /// Returns the server's refusal, if this is [`Refused`](Self::Refused).
    #[cfg(feature = "online")]
    #[must_use]
    pub fn refusal(&self) -> Option<&Refusal> {
        if let Self::Refused { refusal, .. } = self { Some(refusal) } else { None }
    }
}

impl Failure {
    /// The text for people.
    pub fn message(&self) -> &str {
        match self {
            Self::False(message)
            | Self::Usage(message)
            | Self::Unreachable(message)
            | Self::NodeAbsent(message) => message,
            #[cfg(feature = "online")]
            Self::Refused { failure, .. } => failure.message(),
        }
    }

    /// Returns this failure without its refusal, as `False`, `Usage` or `Unreachable`.
    #[must_use]
    pub fn plain(&self) -> &Self {
        #[cfg(feature = "online")]
        if let Self::Refused { failure, .. } = self {
            return failure;
        }
        self
    }

    /// Like [`plain`](Self::plain), for a caller who hasn't asked for refusals.
    #[must_use]
    pub(crate) fn into_plain(self) -> Self {
        #[cfg(feature = "online")]
        if let Self::Refused { failure, .. } = self {
            return *failure;
        }
        self
    }

    /// Adds the refusal that has caused this failure.
    #[cfg(feature = "online")]
    #[must_use]
    pub fn caused_by(self, refusal: Refusal) -> Self {
        Self::Refused { refusal: Box::new(refusal), failure: Box::new(self.into_plain()) }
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
            Self::NodeAbsent(message) => Self::NodeAbsent(change(message)),
            #[cfg(feature = "online")]
            Self::Refused { refusal, failure } => failure.map(change).caused_by(*refusal),
        }
    }
}

impl From<FileError> for Failure {
    fn from(error: FileError) -> Self {
        match error {
            FileError::Io(error) => Self::unreachable(error),
            FileError::TooLarge(message) => Self::False(message),
            FileError::Malformed(message) => Self::Usage(message),
        }
    }
}
