//! The signatures that count: always the same, or those of the members of the checkpoint's epoch.

use jurat_log::{BatchStamp, Check, Checkpoint, Failed, Note, Policy};
use jurat_member::CouncilHistory;
use jurat_pbft::Epoch;

use super::Arguments;
use crate::{Failure, council::read_pinned_history, files, secrets::without_values};

/// The signers that a receipt must have.
pub(super) enum Trust {
    /// The signers in a policy, for all checkpoints.
    Policy(Policy),
    /// The members of the checkpoint's epoch.
    Council(Box<CouncilHistory>),
}

/// The rule by which one checkpoint is checked.
pub(super) struct Rule {
    pub(super) policy: Policy,
    /// The epoch and the network's id, if the council's history is known.
    pub(super) council: Option<(Epoch, String)>,
}

/// A failed check, with the reason.
#[derive(Debug)]
pub(super) struct FailedCheck {
    pub(super) check: &'static str,
    pub(super) reason: String,
    /// False if the policy or the receipt can't be parsed, which says nothing about the file.
    pub(super) checked: bool,
}

/// Verifies something with the policy that applies to its checkpoint. Also returns that policy.
pub(super) fn check<T>(
    arguments: &Arguments,
    checkpoint: Option<&Checkpoint>,
    verify: impl FnOnce(&Policy) -> Result<T, Failed>,
) -> Result<Result<(T, Policy), FailedCheck>, Failure> {
    let trust = match Trust::of(arguments) {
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

impl Trust {
    pub(super) fn of(arguments: &Arguments) -> Result<Self, Failure> {
        let Some(path) = &arguments.council else {
            let policy = arguments.policy.as_deref().ok_or_else(|| Failure::Usage("no --policy".into()))?;
            return files::read_policy(policy).map(Self::Policy);
        };
        let history = read_pinned_history(path, arguments.network)?;
        Ok(Self::Council(Box::new(history)))
    }

    /// Returns the rule for a checkpoint; the inner error is the reason why there is none. Without a checkpoint
    /// another check fails, whatever the policy.
    pub(super) fn rule(&self, checkpoint: Option<&Checkpoint>) -> Result<Result<Rule, String>, Failure> {
        let history = match self {
            Self::Policy(policy) => return Ok(Ok(Rule { policy: policy.clone(), council: None })),
            Self::Council(history) => history,
        };
        let epoch = match checkpoint.map_or(Ok(Epoch(0)), |checkpoint| history.epoch_of(checkpoint)) {
            Ok(epoch) => epoch,
            Err(error) => return Ok(Err(error.to_string())),
        };
        let policy = history.policy_of(epoch).map_err(Failure::unreachable)?;
        let council = Some((epoch, history.genesis().network().to_string()));
        Ok(policy.map(|policy| Rule { policy, council }).ok_or_else(|| format!("no policy of epoch {epoch}")))
    }

    /// Explains a failed check, and mentions possible faults of the policy.
    pub(super) fn explain(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> FailedCheck {
        let (check, checked) = (failed.check().as_str(), failed.check() != Check::Receipt);
        FailedCheck { check, reason: self.reason(failed, checkpoint), checked }
    }

    fn reason(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> String {
        let stamp = checkpoint.and_then(|checkpoint| BatchStamp::of(checkpoint).ok().flatten());
        match (self, stamp) {
            (Self::Policy(_), Some(stamp))
                if stamp.epoch > 0 && matches!(failed.check(), Check::LogSignature | Check::Quorum) =>
            {
                format!(
                    "{failed}; the checkpoint is of epoch {} of its council, whose members have changed: verify \
                     with --council COUNCIL.json, from a node's /api/v1/council, instead of --policy",
                    stamp.epoch
                )
            }
            _ => failed.to_string(),
        }
    }
}

/// Parses the checkpoint in a note, without verifying it.
pub(super) fn checkpoint(note: &str) -> Option<Checkpoint> {
    Checkpoint::parse(Note::parse(note.as_bytes()).ok()?.text()).ok()
}
