//! Errors of requests to a node.

use std::fmt;

use jurat_text::printable;
use serde::Deserialize;

use super::Refusal;
use crate::outgoing::TlsError;

/// An error from a request to a node.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The address is not a valid node address.
    #[error("{0}")]
    Address(String),
    /// The certificates for `https` can't be read.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The answer did not arrive, or only a part of it.
    #[error("can't reach the node at {node}: {reason}")]
    Unreachable {
        /// The node's address.
        node: String,
        /// The innermost cause, and a question that may lead to a remedy.
        reason: String,
    },
    /// The node refused the request, or can't serve it now.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The answer does not have the form expected at this path.
    #[error("the node's answer makes no sense: {0}")]
    Nonsense(String),
    /// The receipt is not about the submitted entry, or proves nothing.
    #[error("{0}")]
    Receipt(String),
}

impl ClientError {
    /// Returns the server's refusal, with its status and `Retry-After`, if that is the error.
    #[must_use]
    pub const fn refusal(&self) -> Option<&Refusal> {
        if let Self::Refused(refusal) = self { Some(refusal) } else { None }
    }
}

/// A problem reported by a node (RFC 9457).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Problem {
    /// Title, which is the same for every problem of this kind.
    pub title: String,
    /// Description of this occurrence.
    pub detail: String,
    /// The invalid part of the request.
    #[serde(default)]
    pub field: Option<String>,
    /// The price that a bulletin has to pay at the moment.
    #[serde(default)]
    pub price: Option<u32>,
    /// The HTTP status.
    #[serde(default)]
    pub status: u16,
}

impl Problem {
    /// Returns true if the same request may succeed later, or at another node.
    #[must_use]
    pub const fn may_pass(&self) -> bool {
        self.status >= 500 || self.status == 429 || self.status == 404
    }
}

impl std::error::Error for Problem {}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A line of the node's own could pass for a command that this program advises.
        f.write_str(&printable(&match &self.field {
            Some(field) => format!("{} ({field}): {}", self.title, self.detail),
            None => format!("{}: {}", self.title, self.detail),
        }))
    }
}
