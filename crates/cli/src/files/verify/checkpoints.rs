//! The check of a lone receipt or proof, in the log that its checkpoint names.

use jurat_log::{Endorsement, Failed, Policy, VerifiedLeaf, VerifiedSubject};
use jurat_verify::{
    Anchor,
    rules::{FailedCheck, checkpoint},
};

use super::Trust;
use crate::{Failure, shared::keys::secrets::without_values};

/// The thing that was verified, with the policy that applied, and the anchor that it is from.
type Checked<T> = Result<(T, Policy, Anchor), FailedCheck>;

/// Something that was verified under a checkpoint.
pub(super) trait Endorsed {
    fn endorsement(&mut self) -> &mut Endorsement;
}

impl Endorsed for VerifiedLeaf {
    fn endorsement(&mut self) -> &mut Endorsement {
        &mut self.endorsement
    }
}

impl Endorsed for VerifiedSubject {
    fn endorsement(&mut self) -> &mut Endorsement {
        &mut self.endorsement
    }
}

/// Verifies something by the rule that applies to its checkpoint, which is in `note`.
pub(super) fn check<T: Endorsed>(
    trust: &Trust<'_>,
    note: &str,
    verify: impl Fn(&Policy) -> Result<T, Failed>,
) -> Result<Checked<T>, Failure> {
    let mut anchors = match trust.anchors() {
        Ok(anchors) => anchors,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        Err(failure) => {
            let reason = without_values(failure.message()).into_owned();
            return Ok(Err(FailedCheck { check: "policy", reason, checked: false }));
        }
    };
    // If it fails in all logs, the one that it names gives the reason.
    let checkpoint = checkpoint(note);
    anchors.sort_by_key(|anchor| {
        checkpoint.as_ref().is_none_or(|own| !anchor.has_origin(own.origin().as_str()))
    });
    let results = anchors.iter().map(|anchor| check_in(anchor, note, &verify));
    let results = results.collect::<Result<Vec<_>, _>>()?;
    results.into_iter().min_by_key(Result::is_err).ok_or_else(|| Failure::Usage("no --policy".into()))
}

fn check_in<T: Endorsed>(
    anchor: &Anchor,
    note: &str,
    verify: impl Fn(&Policy) -> Result<T, Failed>,
) -> Result<Checked<T>, Failure> {
    let checkpoint = checkpoint(note);
    let rule = match anchor.rule(checkpoint.as_ref())? {
        Ok(rule) => rule,
        Err(reason) => return Ok(Err(FailedCheck { check: "epoch", reason, checked: true })),
    };
    Ok(match verify(&rule.policy) {
        Ok(mut verified) => rule
            .check_witnesses(note, verified.endorsement())
            .map(|()| (verified, rule.policy.clone(), anchor.clone())),
        Err(failed) => Err(anchor.explain(&failed, checkpoint.as_ref())),
    })
}
