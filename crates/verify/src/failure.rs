//! The error of this crate.

use std::{fmt::Display, io, path::Path};

#[cfg(feature = "online")]
use jurat_client::{ClientError, Refusal, key_file::KeyFileIoError};
#[cfg(feature = "online")]
use jurat_crypto::KeyFileError;
use jurat_os::files::{FileError, IoError};
use jurat_text::Message;

/// The reason why something could not be done. A file that fails a check is no such error: it gets a
/// [`Verdict`](crate::Verdict). Each variant displays a message for people, whose words may change.
///
/// | what to do | how to tell | variants |
/// |---|---|---|
/// | try again, or ask another node | [`may_pass`](Self::may_pass) | `Unreachable`, `BadResponse`, `Incomplete`, `Stale`, `ShorterLog`, `BadEvidence`, and some `Refused` |
/// | raise an alarm | [`is_alarm`](Self::is_alarm) | `CheckFailed`, `Fork`, `BadEvidence` |
/// | ask a person whether it is meant | by the variant | `Changed`, `Withdrawn`, `Private`, `StillTrusted` |
/// | don't use the files | by the variant | `NotTrusted` |
/// | fix the input or the machine | none of these | all others |
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Failure {
    /// A signature, proof or digest is wrong, or the log is not the one that the anchor names.
    #[error("{0}")]
    CheckFailed(String),
    /// Two checkpoints or two histories of the council conflict, although both are signed. Keep both as evidence.
    #[error("{0}")]
    Fork(String),
    /// A source has given a false proof or a conflicting history in a step that only prepared the call. The call has no answer,
    /// and another node may give one.
    #[error("{0}")]
    BadEvidence(String),
    /// Nothing is forged, but a file is withdrawn or disputed, or no trusted signer vouches for it.
    #[error("{0}")]
    NotTrusted(String),

    /// A node or a copy of the log can't be reached.
    #[error("{message}")]
    #[non_exhaustive]
    Unreachable {
        /// The text for people.
        message: String,
    },
    /// A server has refused a request.
    #[cfg(feature = "online")]
    #[error("{message}")]
    #[non_exhaustive]
    Refused {
        /// The response's status, kind and `Retry-After`.
        refusal: Box<Refusal>,
        /// True if the request only prepared the call, so that the refusal is not the call's answer.
        is_indirect: bool,
        /// The text for people.
        message: String,
    },
    /// A response is malformed, or lacks its proof.
    #[error("{0}")]
    BadResponse(String),
    /// A source leaves a question open: it withholds an entry, has pruned one, or proves too little.
    #[error("{0}")]
    Incomplete(String),
    /// A source's checkpoint is too old to rely on, is behind that of another node, or doesn't extend a remembered one.
    #[error("{0}")]
    Stale(String),
    /// The log has fewer entries than an earlier checkpoint or a receipt proves. If that lasts, it has lost some.
    #[error("{message}")]
    #[non_exhaustive]
    ShorterLog {
        /// The number of entries that the source shows.
        shown: u64,
        /// The number of entries that are proven.
        known: u64,
        /// The text for people.
        message: String,
    },

    /// A file was attested with other content, or is missing from an attested folder.
    #[error("{0}")]
    Changed(String),
    /// A file was withdrawn or corrected, or may have been, and attesting it would undo that.
    #[error("{0}")]
    Withdrawn(String),
    /// A file was attested privately, and the call would publish its digest.
    #[error("{0}")]
    Private(String),
    /// Your statements are withdrawn, but another one still vouches for the file.
    #[error("{0}")]
    StillTrusted(String),

    /// The arguments are wrong, or don't fit together.
    #[error("{0}")]
    Usage(String),
    /// A file or text is not of the expected kind, such as a history or a picture.
    #[error("{0}")]
    Malformed(String),
    /// The call doesn't fit the state of the log, or the key has no right to it.
    #[error("{0}")]
    Rejected(String),
    /// There is nothing to work on, such as a file to check or a statement to withdraw.
    #[error("{0}")]
    NotFound(String),
    /// A key is encrypted, and the passphrase is wrong or missing.
    #[error("{0}")]
    Passphrase(String),
    /// This version, or this kind of source, can't do that.
    #[error("{0}")]
    Unsupported(String),
    /// A local file can't be read or written.
    #[error(transparent)]
    Io(#[from] IoError),
    /// Something else on this machine has failed, such as `ssh-agent` or the start of a thread.
    #[error("{0}")]
    Local(String),
    /// Something has failed that should not be able to. Please report it.
    #[error("{0}")]
    Internal(String),
}

/// Deciding what to do.
impl Failure {
    /// Returns true if the same call may succeed later, or at another node. Wait for a [refusal](Self::refusal)'s `retry_after`.
    #[must_use]
    pub fn may_pass(&self) -> bool {
        match self {
            #[cfg(feature = "online")]
            Self::Refused { refusal, is_indirect, .. } => *is_indirect || refusal.may_pass(),
            Self::Unreachable { .. }
            | Self::BadEvidence(_)
            | Self::BadResponse(_)
            | Self::Incomplete(_)
            | Self::Stale(_)
            | Self::ShorterLog { .. } => true,
            _ => false,
        }
    }

    /// Returns true if somebody may have forged or altered something.
    #[must_use]
    pub const fn is_alarm(&self) -> bool {
        matches!(self, Self::CheckFailed(_) | Self::Fork(_) | Self::BadEvidence(_))
    }

    /// Returns true if the call has got a definite no. The command then exits with 1.
    #[must_use]
    pub fn is_negative(&self) -> bool {
        match self {
            #[cfg(feature = "online")]
            Self::Refused { .. } => !self.may_pass(),
            Self::CheckFailed(_)
            | Self::Fork(_)
            | Self::NotTrusted(_)
            | Self::Changed(_)
            | Self::Withdrawn(_)
            | Self::Private(_)
            | Self::StillTrusted(_)
            | Self::Malformed(_)
            | Self::Rejected(_) => true,
            _ => false,
        }
    }

    /// Returns true if the call has got no answer, so that it shows nothing about a file or a log. The command then exits with 3.
    #[must_use]
    pub fn is_inconclusive(&self) -> bool {
        !(self.is_negative() || matches!(self, Self::Usage(_)))
    }

    /// Returns the server's refusal, if this is [`Refused`](Self::Refused).
    #[cfg(feature = "online")]
    #[must_use]
    pub fn refusal(&self) -> Option<&Refusal> {
        if let Self::Refused { refusal, .. } = self { Some(refusal) } else { None }
    }

    /// The text for people.
    pub fn message(&self) -> &str {
        match self {
            Self::Io(error) => error.message(),
            #[cfg(feature = "online")]
            Self::Refused { message, .. } => message,
            Self::Unreachable { message }
            | Self::ShorterLog { message, .. }
            | Self::CheckFailed(message)
            | Self::Fork(message)
            | Self::BadEvidence(message)
            | Self::NotTrusted(message)
            | Self::Malformed(message)
            | Self::Rejected(message)
            | Self::Changed(message)
            | Self::Withdrawn(message)
            | Self::Private(message)
            | Self::StillTrusted(message)
            | Self::BadResponse(message)
            | Self::Incomplete(message)
            | Self::Stale(message)
            | Self::NotFound(message)
            | Self::Local(message)
            | Self::Internal(message)
            | Self::Passphrase(message)
            | Self::Unsupported(message)
            | Self::Usage(message) => message,
        }
    }
}

/// Making a failure, as a [`Source`](crate::Source) of your own has to.
impl Failure {
    /// Wraps an error as [`Unreachable`](Self::Unreachable).
    pub fn unreachable(error: impl Display) -> Self {
        Self::Unreachable { message: error.to_string() }
    }

    /// Wraps an error as [`BadResponse`](Self::BadResponse).
    pub fn bad_response(error: impl Display) -> Self {
        Self::BadResponse(error.to_string())
    }

    /// Wraps an error as [`Incomplete`](Self::Incomplete).
    pub fn incomplete(error: impl Display) -> Self {
        Self::Incomplete(error.to_string())
    }

    /// Wraps an error as [`Local`](Self::Local).
    pub fn local(error: impl Display) -> Self {
        Self::Local(error.to_string())
    }

    /// Wraps an error as [`Internal`](Self::Internal).
    pub fn internal(error: impl Display) -> Self {
        Self::Internal(error.to_string())
    }

    /// Wraps the system's error about a path as [`Io`](Self::Io). `message` is the whole text for people.
    pub fn io(path: impl AsRef<Path>, source: &io::Error, message: String) -> Self {
        Self::Io(IoError::new(path, source, message))
    }

    /// Returns the failure of a call for which this step was only a preparation. It is [inconclusive](Self::is_inconclusive),
    /// and keeps its cause if that allows it.
    #[must_use]
    pub fn into_inconclusive(self) -> Self {
        match self {
            #[cfg(feature = "online")]
            Self::Refused { refusal, message, .. } => Self::Refused { refusal, is_indirect: true, message },
            Self::CheckFailed(message) | Self::Fork(message) => Self::BadEvidence(message),
            failure if failure.is_inconclusive() => failure,
            failure => Self::incomplete(failure),
        }
    }

    /// Puts the name of the thing that failed before the message.
    #[must_use]
    pub fn about(self, what: &dyn Display) -> Self {
        self.map(|message| format!("{what}: {message}"))
    }

    /// Adds a remark to the message. It goes before any commands, which must stay on lines of their own.
    #[must_use]
    pub fn remarking(self, remark: &dyn Display) -> Self {
        self.map(|message| {
            let (prose, commands) = Message::parse(&message).split();
            format!("{prose}; {remark}{commands}")
        })
    }

    /// Returns the same cause with another message.
    #[must_use]
    pub fn map(mut self, change: impl FnOnce(String) -> String) -> Self {
        let message = match &mut self {
            Self::Io(error) => return Self::Io(error.clone().map_message(change)),
            #[cfg(feature = "online")]
            Self::Refused { message, .. } => message,
            Self::Unreachable { message }
            | Self::ShorterLog { message, .. }
            | Self::CheckFailed(message)
            | Self::Fork(message)
            | Self::BadEvidence(message)
            | Self::NotTrusted(message)
            | Self::Malformed(message)
            | Self::Rejected(message)
            | Self::Changed(message)
            | Self::Withdrawn(message)
            | Self::Private(message)
            | Self::StillTrusted(message)
            | Self::BadResponse(message)
            | Self::Incomplete(message)
            | Self::Stale(message)
            | Self::NotFound(message)
            | Self::Local(message)
            | Self::Internal(message)
            | Self::Passphrase(message)
            | Self::Unsupported(message)
            | Self::Usage(message) => message,
        };
        *message = change(std::mem::take(message));
        self
    }
}

impl From<FileError> for Failure {
    fn from(error: FileError) -> Self {
        match error {
            FileError::Io(error) => Self::Io(error),
            FileError::TooLarge(message) => Self::Malformed(message),
            FileError::Malformed(message) => Self::Usage(message),
        }
    }
}

#[cfg(feature = "online")]
impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        Self::Refused { message: refusal.to_string(), refusal: Box::new(refusal), is_indirect: false }
    }
}

#[cfg(feature = "online")]
impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Address(message) => Self::Usage(message),
            ClientError::Refused(refusal) => refusal.into(),
            ClientError::Receipt(message) => Self::CheckFailed(message),
            ClientError::Nonsense(_) => Self::bad_response(error),
            ClientError::Tls(_) => Self::local(error),
            _ => Self::unreachable(error),
        }
    }
}

#[cfg(feature = "online")]
impl From<KeyFileIoError> for Failure {
    fn from(error: KeyFileIoError) -> Self {
        let message = error.to_string();
        match error {
            KeyFileIoError::Read { path, error } | KeyFileIoError::Write { path, error } => {
                Self::io(path, &error, message)
            }
            KeyFileIoError::Open { path, .. } => {
                Self::io(path, &io::ErrorKind::PermissionDenied.into(), message)
            }
            KeyFileIoError::Content {
                error: KeyFileError::PassphraseNeeded | KeyFileError::WrongPassphrase,
                ..
            } => Self::Passphrase(message),
            KeyFileIoError::Content { path, .. } | KeyFileIoError::Encoding { path, .. } => {
                Self::io(path, &io::ErrorKind::InvalidData.into(), message)
            }
            _ => Self::Local(message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forgery_in_a_preparing_step_stays_an_alarm() {
        for forgery in [Failure::CheckFailed, Failure::Fork] {
            let failure = forgery("false".into()).into_inconclusive();
            assert!(failure.is_alarm() && failure.is_inconclusive() && failure.may_pass(), "{failure:?}");
        }
        assert!(!Failure::Rejected("no".into()).into_inconclusive().is_alarm());
    }
}
