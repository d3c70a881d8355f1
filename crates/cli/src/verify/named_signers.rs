//! The signers that the flags of `jurat verify` name.

use std::ffi::OsStr;

use jurat_log::{Checkpoint, Failed, Policy};

use super::Arguments;
use crate::{
    Failure,
    output::Output,
    secrets::without_values,
    signers::{FailedCheck, Rule, Trust, UPDATE_ADVICE},
};

/// Reads the policy or the history, and learns later epochs from the named source of the log.
pub(super) fn read(arguments: &Arguments) -> Result<Trust, Failure> {
    let trust = Trust::read(arguments.policy.as_deref(), arguments.council.as_deref(), arguments.network)?;
    let mut trust = trust.ok_or_else(|| Failure::Usage("no --policy".into()))?;
    if let Some(source) = arguments.registry.as_deref().or(arguments.node.as_deref().map(OsStr::new)) {
        let before = trust.epoch();
        trust.update(source)?;
        if trust.epoch() > before {
            Output::new(false)
                .complain(&format!("the council has changed since your history; {UPDATE_ADVICE}"));
        }
    }
    Ok(trust)
}

/// Verifies something with the policy that applies to its checkpoint. Also returns that policy.
pub(super) fn check<T>(
    arguments: &Arguments,
    checkpoint: Option<&Checkpoint>,
    verify: impl FnOnce(&Policy) -> Result<T, Failed>,
) -> Result<Result<(T, Policy), FailedCheck>, Failure> {
    let trust = match read(arguments) {
        Ok(trust) => trust,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        Err(failure) => {
            let reason = without_values(failure.message()).into_owned();
            return Ok(Err(FailedCheck { check: "policy", reason, checked: false }));
        }
    };
    Ok(match trust.rule(checkpoint)? {
        Err(reason) => Err(FailedCheck { check: "epoch", reason, checked: true }),
        Ok(Rule { policy, .. }) => match verify(&policy) {
            Ok(verified) => Ok((verified, policy)),
            Err(failed) => Err(trust.explain(&failed, checkpoint)),
        },
    })
}
