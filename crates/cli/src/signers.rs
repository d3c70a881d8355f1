//! The signatures that count: always the same, or those of the members of the checkpoint's epoch.

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

use clap::{ArgGroup, Args};
use jurat_log::{
    BatchStamp, Check, Checkpoint, Endorsement, EndorsementError, Failed, Note, Policy,
    internal::CosignedTimes,
};
use jurat_member::CouncilHistory;
use jurat_pbft::Epoch;

use crate::{
    Failure, files,
    history::{TypedNetwork, anchor::first_conflict, read_history, read_pinned_history},
};

pub(crate) const UPDATE_ADVICE: &str =
    "'jurat council show URL --keep council.json' gets a newer one from a node's /api/v1/council";

/// Arguments that name the signers of a log's checkpoint.
#[derive(Debug, Args)]
pub(crate) struct SignerArguments {
    /// Refuse a checkpoint that this policy does not accept
    #[arg(short = 'p', long, value_name = "FILE")]
    pub(crate) policy: Option<PathBuf>,
    /// Or one that the council with this history has not certified
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
}

impl SignerArguments {
    pub(crate) fn read_council(&self) -> Result<Option<Trust>, Failure> {
        Trust::read(None, self.council.as_deref(), None)
    }
}

/// Returns the demand for `--council` or `--policy`.
pub(crate) fn required() -> ArgGroup {
    ArgGroup::new("trusted").args(["council", "policy"]).required(true).multiple(true)
}

/// The signers that a receipt must have.
pub(crate) enum Trust {
    /// The signers in a policy, for all checkpoints.
    Policy(Policy),
    /// The members of the checkpoint's epoch.
    Council(Box<CouncilHistory>),
}

/// The rule by which one checkpoint is checked.
pub(crate) struct Rule {
    pub(crate) policy: Policy,
    /// The epoch and the network's id, if the council's history is known.
    pub(crate) council: Option<(Epoch, String)>,
}

/// A failed check, with the reason.
#[derive(Debug)]
pub(crate) struct FailedCheck {
    pub(crate) check: &'static str,
    pub(crate) reason: String,
    /// False if the policy or the receipt can't be parsed, or the history is too old. That says nothing about the file.
    pub(crate) checked: bool,
}

impl Trust {
    /// Reads a council's history or else a policy, if there is either.
    pub(crate) fn read(
        policy: Option<&Path>,
        council: Option<&Path>,
        network: Option<TypedNetwork>,
    ) -> Result<Option<Self>, Failure> {
        match council {
            Some(path) => Ok(Some(Self::Council(Box::new(read_pinned_history(path, network)?)))),
            None => Ok(policy.map(files::read_policy).transpose()?.map(Self::Policy)),
        }
    }

    /// Learns the council's later epochs from a source of the log.
    pub(crate) fn update(&mut self, source: &OsStr) -> Result<(), Failure> {
        match self {
            Self::Policy(_) => Ok(()),
            Self::Council(history) => update_history(history, source),
        }
    }

    pub(crate) fn epoch(&self) -> Option<Epoch> {
        match self {
            Self::Policy(_) => None,
            Self::Council(history) => Some(history.epoch()),
        }
    }

    pub(crate) fn network(&self) -> Option<String> {
        match self {
            Self::Policy(_) => None,
            Self::Council(history) => Some(history.genesis().network().to_string()),
        }
    }

    /// Checks the signatures of a log's checkpoint, and returns the times that they prove.
    pub(crate) fn endorse(&self, note: &Note) -> Result<(Endorsement, Option<CosignedTimes>), Failure> {
        let about = |reason: String| format!("the checkpoint: {reason}");
        let checkpoint = Checkpoint::parse(note.text()).ok();
        let rule = self.rule(checkpoint.as_ref())?.map_err(|reason| Failure::False(about(reason)))?;
        let endorsement = rule.policy.check(note).map_err(|error| {
            let FailedCheck { reason, checked, .. } = self.explain(&error.into(), checkpoint.as_ref());
            if checked { Failure::False(about(reason)) } else { Failure::Unreachable(about(reason)) }
        })?;
        let times = CosignedTimes::of(&endorsement, &rule.policy);
        Ok((endorsement, times))
    }

    /// Returns the epoch that a checkpoint claims, if it lies beyond the history and the checkpoint's size fits that.
    fn later_epoch(&self, checkpoint: Option<&Checkpoint>) -> Option<u64> {
        let (Self::Council(history), Some(checkpoint)) = (self, checkpoint) else { return None };
        let claimed = BatchStamp::of(checkpoint).ok()??.epoch;
        let fits = history.steps().last().is_none_or(|step| step.size < checkpoint.size());
        (fits && claimed > history.epoch().0).then_some(claimed)
    }

    /// Returns the rule for a checkpoint; the inner error is the reason why there is none. Without a checkpoint
    /// another check fails, whatever the policy.
    pub(crate) fn rule(&self, checkpoint: Option<&Checkpoint>) -> Result<Result<Rule, String>, Failure> {
        let history = match self {
            Self::Policy(policy) => return Ok(Ok(Rule { policy: policy.clone(), council: None })),
            Self::Council(history) => history,
        };
        let epoch = match checkpoint.map_or(Ok(Epoch(0)), |checkpoint| history.epoch_of(checkpoint)) {
            Ok(epoch) => epoch,
            // Enough of the last known members may still be on the council.
            Err(_) if self.later_epoch(checkpoint).is_some() => history.epoch(),
            Err(error) => return Ok(Err(error.to_string())),
        };
        let policy = history.policy_of(epoch).map_err(Failure::unreachable)?;
        let council = Some((epoch, history.genesis().network().to_string()));
        Ok(policy.map(|policy| Rule { policy, council }).ok_or_else(|| format!("no policy of epoch {epoch}")))
    }

    /// Explains a failed check, and mentions possible faults of the policy.
    pub(crate) fn explain(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> FailedCheck {
        if lacks_signers(failed)
            && let Some(epoch) = self.later_epoch(checkpoint)
        {
            let reason = format!(
                "don't rely on it yet: it claims epoch {epoch}, whose members your history of the council doesn't \
                 know; {UPDATE_ADVICE}"
            );
            return FailedCheck { check: "epoch", reason, checked: false };
        }
        let (check, checked) = (failed.check().as_str(), failed.check() != Check::Receipt);
        FailedCheck { check, reason: self.reason(failed, checkpoint), checked }
    }

    /// Returns advice for a receipt of the founders that may have failed only because the policy is of a later epoch. A
    /// policy with outside witnesses gets none, since a history would drop the demand for them.
    pub(crate) fn advice(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> Option<&'static str> {
        let Self::Policy(policy) = self else { return None };
        let is_of_founders = BatchStamp::of(checkpoint?).ok()??.epoch == 0;
        (is_of_founders && lacks_signers(failed) && has_only_members(policy)).then_some(
            "a policy holds for one epoch: if the council has changed since the receipt, verify with --council COUNCIL.json",
        )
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
            (Self::Council(_), _)
                if let Failed::Endorsement(EndorsementError::UnknownOrigin(origin)) = failed =>
            {
                format!("it is of another log than this council's: {origin}")
            }
            _ => failed.to_string(),
        }
    }
}

fn has_only_members(policy: &Policy) -> bool {
    let is_member = |name: &str| policy.origins().any(|origin| name.starts_with(&format!("{origin}/")));
    policy.witnesses().iter().all(|witness| is_member(witness.vkey.name().as_str()))
}

/// Returns true if too few known keys have signed, and none of them falsely.
const fn lacks_signers(failed: &Failed) -> bool {
    matches!(
        failed,
        Failed::Endorsement(EndorsementError::NoLogSignature(_) | EndorsementError::NoQuorum { .. })
    )
}

/// Replaces a history by the longer one of a source, if it has one. The source needs no trust, since each step is
/// signed by the council before it.
pub(crate) fn update_history(known: &mut CouncilHistory, source: &OsStr) -> Result<(), Failure> {
    let offered =
        read_history(source).ok().filter(|offered| offered.genesis().network() == known.genesis().network());
    offered.map_or(Ok(()), |offered| extend_history(known, offered))
}

/// Replaces a history by a longer one of the same network, unless they conflict.
pub(crate) fn extend_history(known: &mut CouncilHistory, offered: CouncilHistory) -> Result<(), Failure> {
    if let Some(epoch) = first_conflict(known, &offered) {
        return Err(Failure::False(format!(
            "the source's history of the council conflicts with yours at the end of epoch {epoch}: keep both with \
             'jurat council show SOURCE --keep council.json', and ask the council's members"
        )));
    }
    if offered.epoch() > known.epoch() {
        *known = offered;
    }
    Ok(())
}

/// Parses the checkpoint in a note, without verifying it.
pub(crate) fn checkpoint(note: &str) -> Option<Checkpoint> {
    Checkpoint::parse(Note::parse(note.as_bytes()).ok()?.text()).ok()
}
