//! The standing of an attestor's key, by the registry rebuilt from the log.

use jurat_client::time::rfc3339;
use jurat_crypto::VerifyingKey;
use jurat_log::Checkpoint;
use jurat_trust::{KeyStanding, Revocation};
use serde::Serialize;

use super::Arguments;
use crate::{
    Failure,
    registry::{LogChoice, Replayed},
};

/// The standing of the key that attested, as `--json` prints it.
#[derive(Debug, Serialize)]
pub(super) struct AttestorKey {
    /// `unknown` if no federation vouches for it, `in-use`, `in-grace` or `revoked`.
    standing: &'static str,
    /// Time at which the key was rotated or revoked.
    #[serde(skip_serializing_if = "Option::is_none")]
    revoked_at: Option<String>,
    /// The last moment at which an attestation by the key could be ordered.
    #[serde(skip_serializing_if = "Option::is_none")]
    grace_until: Option<String>,
    /// The size of the log from which this is known.
    log_size: u64,
    /// Time at which the log had this size. Nothing is known about later entries.
    as_of: String,
}

/// Rebuilds the registry for `--registry`, if it was given. The log's signers are judged like those of the
/// receipts.
pub(super) fn registry(arguments: &Arguments) -> Result<Option<Replayed>, Failure> {
    let Some(log) = &arguments.registry else { return Ok(None) };
    let council = arguments.council.clone().map(Into::into);
    let replayed = LogChoice::signed_by(arguments.policy.clone(), council, arguments.network).replay(log)?;
    replayed.confirm()?;
    Ok(Some(replayed))
}

/// Returns the reason why a registry says nothing about a receipt's attestor, if there is one: it belongs to
/// another log, or is older than the receipt.
pub(super) fn mismatch(receipt: &Checkpoint, replayed: &Replayed) -> Option<String> {
    let registry = &replayed.checkpoint;
    if receipt.origin() != registry.origin() {
        let (registry, receipt) = (registry.origin(), receipt.origin());
        return Some(format!("--registry leads to the log {registry}, the receipt is of {receipt}"));
    }
    (registry.size() < receipt.size()).then(|| {
        format!(
            "the log that --registry leads to ends at {} with {} entries, before the receipt with {}: what became of \
             the attestor's key is not in it; bring the copy up to date, or name another one",
            rfc3339(replayed.time().0),
            registry.size(),
            receipt.size()
        )
    })
}

impl AttestorKey {
    pub(super) fn of(key: &VerifyingKey, replayed: &Replayed) -> Self {
        let (standing, revocation) = match replayed.registry.key_standing(key) {
            KeyStanding::Unknown => ("unknown", None),
            KeyStanding::InUse => ("in-use", None),
            KeyStanding::InGrace(revocation) => ("in-grace", Some(revocation)),
            KeyStanding::Revoked(revocation) => ("revoked", Some(revocation)),
        };
        let time = |of: fn(Revocation) -> u64| revocation.map(|revocation| rfc3339(of(revocation)));
        Self {
            standing,
            revoked_at: time(|revocation| revocation.revoked_at.0),
            grace_until: time(|revocation| revocation.grace_until.0),
            log_size: replayed.checkpoint.size().value(),
            as_of: rfc3339(replayed.time().0),
        }
    }

    /// Describes the key's standing in a line for people. Attestations that were logged while the key worked
    /// stay valid.
    pub(super) fn describe(&self) -> String {
        let known = format!("as of {}, when the log had {} entries", self.as_of, self.log_size);
        match (self.standing, &self.revoked_at, &self.grace_until) {
            ("unknown", ..) => format!("  key          no federation vouches for it, {known}"),
            (_, Some(revoked), Some(until)) => format!(
                "  key          rotated or revoked at {revoked}, grace period until {until}; \
                 ordered before that, so it stays valid ({known})"
            ),
            _ => format!("  key          in use {known}"),
        }
    }
}
