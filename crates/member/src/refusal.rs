//! Refusals of entries at execution.

use jurat_log::StatementError;
use jurat_trust::{KeyBytes, OrderedTime, Rejection};

/// Reasons for which an ordered entry has no effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OrderRefusal {
    /// The registry refuses the operation.
    #[error(transparent)]
    Operation(#[from] Rejection),
    /// The attestor's key was rotated or revoked, and its grace period has ended.
    #[error("the attestor's key {key} was rotated or revoked; it worked until {grace_until}")]
    RevokedKey {
        /// The attestor's key.
        key: KeyBytes,
        /// Last time at which the key was valid.
        grace_until: OrderedTime,
    },
    /// A subject of the attestation could not be found in the log later.
    #[error(transparent)]
    Unfindable(#[from] StatementError),
}
