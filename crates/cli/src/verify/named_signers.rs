//! The signers that the flags of `jurat verify` name.

use std::ffi::OsStr;

use jurat_log::{Checkpoint, Failed, Policy};
use jurat_verify::{
    Anchor,
    internal::{Advice, FailedCheck, Rule},
};

use super::Arguments;
use crate::{Failure, advice::with_flags, output::Output, secrets::without_values, signers};

/// Reads the policy or the history, and learns later epochs from the named source of the log.
pub(super) fn read(arguments: &Arguments) -> Result<Anchor, Failure> {
    let anchor = signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), arguments.network)?;
    let mut anchor = anchor.ok_or_else(|| Failure::Usage("no --policy".into()))?;
    if let Some(source) = arguments.registry.as_deref().or(arguments.node.as_deref().map(OsStr::new)) {
        let before = anchor.epoch();
        signers::update(&mut anchor, source)?;
        if anchor.epoch() > before {
            Output::new(false)
                .complain(&format!("the council has changed since your history; {}", Advice::NewerHistory));
        }
    }
    Ok(anchor)
}

/// Verifies something with the policy that applies to its checkpoint. Also returns that policy.
pub(super) fn check<T>(
    arguments: &Arguments,
    checkpoint: Option<&Checkpoint>,
    verify: impl FnOnce(&Policy) -> Result<T, Failed>,
) -> Result<Result<(T, Policy), FailedCheck>, Failure> {
    let anchor = match read(arguments) {
        Ok(anchor) => anchor,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        Err(failure) => {
            let reason = without_values(failure.message()).into_owned();
            return Ok(Err(FailedCheck { check: "policy", reason, checked: false }));
        }
    };
    Ok(match anchor.rule(checkpoint)? {
        Err(reason) => Err(FailedCheck { check: "epoch", reason, checked: true }),
        Ok(Rule { policy, .. }) => match verify(&policy) {
            Ok(verified) => Ok((verified, policy)),
            Err(failed) => {
                let failed = anchor.explain(&failed, checkpoint);
                Err(FailedCheck { reason: with_flags(&failed.reason), ..failed })
            }
        },
    })
}
