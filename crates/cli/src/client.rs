//! Conversion of a node's refusals to failures of a command.

pub(super) use jurat_client::{Client, LoggedReceipt, Problem};

use super::Failure;
use jurat_client::ClientError;

/// Requests that may succeed later end with exit code 3, refused ones with 1.
impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Address(message) => Self::Usage(message),
            ClientError::Refused(problem) => problem.into(),
            ClientError::Receipt(message) => Self::False(message),
            ClientError::Tls(_) | ClientError::Unreachable { .. } | ClientError::Nonsense(_) => {
                Self::unreachable(error)
            }
        }
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let message = problem.to_string();
        if problem.may_pass() { Self::Unreachable(message) } else { Self::False(message) }
    }
}
