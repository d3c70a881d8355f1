//! The error of a log that can't be read.

/// An error reading or appending to the log. Nothing can go on without it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct LedgerError(pub String);
