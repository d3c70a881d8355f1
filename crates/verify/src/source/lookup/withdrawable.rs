//! The check of a withdrawal before it is signed.

use jurat_crypto::Vkey;
use jurat_log::{Attestation, Receipt};

use super::Lookup;
use crate::{
    Failure,
    rules::{anchor::checkpoint, withdrawal::LoggedWithdrawal},
};

/// Refuses a withdrawal that readers would ignore. The log itself accepts any.
pub fn check_withdrawable(
    receipt: &Receipt,
    statement: &Attestation,
    by: &Vkey,
    lookup: &Lookup,
) -> Result<(), Failure> {
    if LoggedWithdrawal::of(receipt.index().value(), statement).is_some() {
        return Err(Failure::Rejected(
            "a withdrawal is final: attest the file again, with another predicate".into(),
        ));
    }
    if statement.verify_signature().is_err() {
        return Err(Failure::CheckFailed(
            "the attestor's signature does not verify: the receipt was altered".into(),
        ));
    }

    let origin = lookup.log.checkpoint.origin();
    if checkpoint(receipt.checkpoint()).is_none_or(|checkpoint| checkpoint.origin() != origin) {
        return Err(Failure::Rejected(format!("the receipt does not belong to this node's log, {origin}")));
    }

    let signer = statement.attestor();
    if by.key() == signer.key() {
        return Ok(());
    }
    match lookup.administers(by.key(), signer.key()) {
        Ok(Some(_)) => Ok(()),
        Ok(None) => {
            Err(Failure::Rejected(format!("only {signer} or an admin of its federation can withdraw this")))
        }
        Err(_) => {
            Err(Failure::Incomplete("the node can't say whether this is an admin's key: ask a member".into()))
        }
    }
}
