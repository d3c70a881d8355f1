//! The check of a lone receipt or proof, in the log that its checkpoint names.

use jurat_log::{Checkpoint, Failed, Policy};
use jurat_verify::{Anchor, internal::FailedCheck};

use super::Arguments;
use crate::{Failure, advice::with_flags, secrets::without_values};

/// The thing that was verified, with the policy that applied, and its sole operator if the log has grown since.
type Checked<T> = Result<(T, Policy, Option<String>), FailedCheck>;

/// Verifies something with the policy that applies to its checkpoint.
pub(super) fn check<T>(
    arguments: &Arguments,
    checkpoint: Option<&Checkpoint>,
    verify: impl Fn(&Policy) -> Result<T, Failed>,
) -> Result<Checked<T>, Failure> {
    let mut anchors = match arguments.anchors() {
        Ok(anchors) => anchors,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        Err(failure) => {
            let reason = without_values(failure.message()).into_owned();
            return Ok(Err(FailedCheck { check: "policy", reason, checked: false }));
        }
    };
    // If it fails in all logs, the one that it names gives the reason.
    anchors.sort_by_key(|anchor| checkpoint.is_none_or(|own| !anchor.has_origin(own.origin().as_str())));
    let results = anchors.iter().map(|anchor| check_in(anchor, checkpoint, &verify));
    let results = results.collect::<Result<Vec<_>, _>>()?;
    results.into_iter().min_by_key(Result::is_err).ok_or_else(|| Failure::Usage("no --policy".into()))
}

fn check_in<T>(
    anchor: &Anchor,
    checkpoint: Option<&Checkpoint>,
    verify: impl Fn(&Policy) -> Result<T, Failed>,
) -> Result<Checked<T>, Failure> {
    Ok(match anchor.rule(checkpoint)? {
        Err(reason) => Err(FailedCheck { check: "epoch", reason, checked: true }),
        Ok(rule) => match verify(&rule.policy) {
            Ok(verified) => {
                let operator = anchor
                    .history()
                    .zip(checkpoint)
                    .and_then(|(history, own)| history.sole_operator(own.size()));
                Ok((verified, rule.policy, operator.map(|seat| seat.member.name.to_string())))
            }
            Err(failed) => {
                let failed = anchor.explain(&failed, checkpoint);
                Err(FailedCheck { reason: with_flags(&failed.reason), ..failed })
            }
        },
    })
}
