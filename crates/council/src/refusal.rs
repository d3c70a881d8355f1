//! Refusals of entries at execution.

use jurat_crypto::VerifyingKey;
use jurat_log::{JsonError, JsonProblem, SearchTerm, StandingEntry, StatementError};
use jurat_trust::{KeyBytes, KeyStanding, OrderedTime, Registry, Rejection, RulesVersion};

/// Reasons for which an ordered entry has no effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OrderRefusal {
    /// The registry refuses the operation.
    #[error(transparent)]
    Operation(#[from] Rejection),
    /// The attestor's key was rotated or revoked, and its grace period has ended.
    #[error(
        "the attestor's key {} was retired, rotated or revoked; it worked until {grace_until}",
        fingerprint_of(key)
    )]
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

fn fingerprint_of(key: &KeyBytes) -> String {
    VerifyingKey::from_bytes(key.0).map_or_else(|_| key.to_string(), |key| jurat_log::fingerprint(&key))
}

/// Checks whether an attestation by this key takes effect at the registry's current time. Since the second
/// rules, each of its subjects must be findable, so that no attested file can be proven absent.
pub fn judge_attestation(
    registry: &Registry,
    key: impl Into<KeyBytes>,
    check_findable: impl FnOnce() -> Result<(), StatementError>,
) -> Result<(), OrderRefusal> {
    let key = key.into();
    match registry.key_standing(key) {
        KeyStanding::Revoked(revocation) => {
            return Err(OrderRefusal::RevokedKey { key, grace_until: revocation.grace_until });
        }
        KeyStanding::Unknown | KeyStanding::InUse | KeyStanding::InGrace(_) => {}
    }
    if registry.version() >= RulesVersion::SECOND {
        check_findable()?;
    }
    Ok(())
}

/// Checks that an attestation with these terms names no subject that the rules in force reserve. It would hide the last
/// record of a key's standing.
pub fn judge_subjects(registry: &Registry, terms: &[SearchTerm]) -> Result<(), StatementError> {
    let is_reserved =
        |term: &SearchTerm| matches!(term, SearchTerm::Subject(subject) if StandingEntry::reserves(subject));
    if registry.version() >= RulesVersion::FIFTH && terms.iter().any(is_reserved) {
        let problem = JsonProblem::NotA("a file's digest: it is reserved for the standing of keys");
        return Err(JsonError { place: "a subject's sha256".into(), problem }.into());
    }
    Ok(())
}
