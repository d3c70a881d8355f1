//! The signatures that count: always the same, or those of the members of the checkpoint's epoch.

pub(crate) mod memory;
mod recency;
mod verified_notes;
mod witnesses;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use jurat_council::{CouncilHistory, EpochStep, Genesis};
use jurat_log::{
    BatchStamp, Check, Checkpoint, CosignedTimes, Endorsement, EndorsementError, Failed, Note, Policy,
    read_saved_text, restore_text,
};
use jurat_pbft::Epoch;
use jurat_text::without_values;

use self::verified_notes::VerifiedNotes;
pub use self::{memory::Memory, recency::Recency};
use crate::{
    Failure,
    rules::{advice::Advice, anchor::witnesses::Witnesses},
};

const HISTORY_MEMBER: &[u8] = b"\"genesis\"";

/// The council that a reader relies on: its history, or a policy.
///
/// Prefer the history, `council.json`. It is right for receipts of every epoch, and a policy for those of one. Get it
/// from someone you trust, or compare its [network](Self::network) with the id that you know.
#[derive(Debug, Clone)]
pub struct Anchor {
    signers: Arc<Signers>,
    /// The reader's demand on top of a history.
    witnesses: Option<Arc<Witnesses>>,
    /// The rule of each epoch so far. Clones share them while their witnesses are the same, and their histories too.
    rules: Arc<Mutex<BTreeMap<Epoch, Arc<Rule>>>>,
    memory: Option<Memory>,
}

/// The signers that a receipt must have.
#[derive(Debug)]
pub enum Signers {
    /// The signers in a policy, for all checkpoints.
    Policy(Policy),
    /// The members of the checkpoint's epoch.
    Council(Box<CouncilHistory>),
}

/// The rule by which one checkpoint is checked.
#[derive(Debug)]
#[non_exhaustive]
pub struct Rule {
    /// A checkpoint that this accepts must also pass [`check_witnesses`](Self::check_witnesses).
    pub policy: Policy,
    /// The cosignatures that the reader requires on top of a history.
    pub witnesses: Option<Policy>,
    /// The epoch and the network's id, if the council's history is known.
    pub council: Option<(Epoch, String)>,
    /// The present council's policy, if the epoch has ended. A receipt from before a solo log grew has a caveat of its own.
    pub(crate) successors: Option<Policy>,
    endorsed: VerifiedNotes,
    witnessed: VerifiedNotes,
}

impl Rule {
    fn new(policy: Policy, witnesses: Option<Policy>, council: Option<(Epoch, String)>) -> Self {
        Self {
            policy,
            witnesses,
            council,
            successors: None,
            endorsed: VerifiedNotes::default(),
            witnessed: VerifiedNotes::default(),
        }
    }

    /// Checks a note against the policy. The signatures of equal notes are verified once.
    pub fn check(&self, note: &Note) -> Result<Endorsement, EndorsementError> {
        self.endorsed.get_or_check(note, || self.policy.check(note))
    }

    /// Like [`check`](Self::check), for the reader's witnesses, if there are any.
    pub(crate) fn witnessed(&self, note: &Note) -> Option<Result<Endorsement, EndorsementError>> {
        let witnesses = self.witnesses.as_ref()?;
        Some(self.witnessed.get_or_check(note, || witnesses.check(note)))
    }

    #[cfg(test)]
    pub(crate) fn checked_bytes(&self) -> usize {
        self.endorsed.checked_bytes()
    }

    /// Checks the reader's witnesses on a note that the policy has accepted, and adds them to its cosigners.
    pub fn check_witnesses(&self, note: &str, endorsement: &mut Endorsement) -> Result<(), FailedCheck> {
        if self.witnesses.is_none() {
            return Ok(());
        }
        let refusal = |reason: String| FailedCheck { check: Check::Quorum.as_str(), reason, checked: true };
        let note = Note::parse(note.as_bytes()).map_err(|error| refusal(error.to_string()))?;
        let witnessed = self.witnessed(&note).transpose().map_err(|error| match error {
            EndorsementError::NoQuorum { .. } => FailedCheck {
                checked: false,
                ..refusal(format!(
                    "the council has signed, but your witnesses have given {error}; {}",
                    Advice::AskWitnesses
                ))
            },
            _ => refusal(error.to_string()),
        })?;

        for cosigner in witnessed.into_iter().flat_map(|witnessed| witnessed.cosigners) {
            if !endorsement.cosigners.contains(&cosigner) {
                endorsement.cosigners.push(cosigner);
            }
        }
        Ok(())
    }
}

/// A failed check, with the reason.
#[derive(Debug)]
pub struct FailedCheck {
    /// The name of the check, as in [`Report::failed`](super::Report::failed).
    pub check: &'static str,
    /// The reason for people.
    pub reason: String,
    /// False if the policy or the receipt can't be parsed, the history is too old, or a witness is lacking. That says nothing
    /// about the file.
    pub checked: bool,
}

impl FailedCheck {
    /// Returns true if a checkpoint may only lack an outside witness. It proves nothing, and accuses nobody.
    pub(crate) fn lacks_witness(&self) -> bool {
        !self.checked && self.check == Check::Quorum.as_str()
    }
}

impl From<Policy> for Anchor {
    fn from(policy: Policy) -> Self {
        Self {
            signers: Arc::new(Signers::Policy(policy)),
            witnesses: None,
            rules: Arc::default(),
            memory: None,
        }
    }
}

impl From<CouncilHistory> for Anchor {
    fn from(history: CouncilHistory) -> Self {
        Self {
            signers: Arc::new(Signers::Council(Box::new(history))),
            witnesses: None,
            rules: Arc::default(),
            memory: None,
        }
    }
}

impl Anchor {
    /// Parses the content of a `council.json`, a `genesis.json` or a policy. Each step of a history is verified.
    pub fn parse(content: impl AsRef<[u8]>) -> Result<Self, Failure> {
        Self::of_file(content.as_ref(), "the anchor")
    }

    /// Like [`parse`](Self::parse), with a name for the content in errors.
    pub fn of_file(content: &[u8], name: &str) -> Result<Self, Failure> {
        let text = restore_text(content);
        let parsed = if text.trim_ascii_start().starts_with(b"{") {
            parse_history(&text).map(Self::from)
        } else {
            let policy = read_saved_text(content, Policy::parse);
            policy
                .map(Self::from)
                .map_err(|error| Failure::Malformed(format!("neither a history nor a policy: {error}")))
        };
        parsed.map_err(|failure| failure.map(|reason| format!("{name} is {}", without_values(&reason))))
    }

    /// Requires the outside witnesses of a policy on top of this history. Unlike the policy alone, the result proves
    /// times and absence even for a log of one member, and holds in every epoch.
    ///
    /// The policy has either no `log` lines, or those and the group `council` of one of the history's epochs. That
    /// group then stands for the members of each checkpoint's own epoch. Any other policy is refused.
    pub fn require_witnesses(&self, policy: &Self) -> Result<Self, Failure> {
        let (Some(history), Signers::Policy(policy), None) =
            (self.history(), policy.signers(), &self.witnesses)
        else {
            return Err(Failure::Usage("requiring witnesses takes one history and one policy".into()));
        };
        Ok(Self {
            witnesses: Some(Arc::new(Witnesses::of(policy, history)?)),
            rules: Arc::default(),
            ..self.clone()
        })
    }

    /// The network's id in hex. A policy names none.
    pub fn network(&self) -> Option<String> {
        self.history().map(|history| history.genesis().network().to_string())
    }

    /// The council's history, unless this is a policy.
    pub fn history(&self) -> Option<&CouncilHistory> {
        match self.signers() {
            Signers::Policy(_) => None,
            Signers::Council(history) => Some(history),
        }
    }
}

impl Anchor {
    /// The history or the policy.
    pub fn signers(&self) -> &Signers {
        &self.signers
    }

    /// Returns the policy whose witnesses are required on top of the history.
    pub fn witness_policy(&self) -> Option<&Policy> {
        self.witnesses.as_deref().map(|witnesses| &witnesses.given)
    }

    /// Drops the demand for witnesses, whom a node doesn't ask before it gives a receipt.
    #[must_use]
    pub fn without_witnesses(self) -> Self {
        Self { witnesses: None, rules: Arc::default(), ..self }
    }

    /// Returns the policy itself, or that of a history's last epoch.
    pub fn present_policy(&self) -> Result<Policy, Failure> {
        match self.signers() {
            Signers::Policy(policy) => Ok(policy.clone()),
            Signers::Council(history) => {
                let policy = history
                    .policy_of(history.epoch())
                    .map_err(|error| Failure::Malformed(error.to_string()))?;
                policy.ok_or_else(|| Failure::Malformed("the council has no policy".into()))
            }
        }
    }

    /// The last epoch of the history. A policy has none.
    pub fn epoch(&self) -> Option<Epoch> {
        self.history().map(CouncilHistory::epoch)
    }

    /// Returns true if both are known to accept the same checkpoints.
    #[cfg(feature = "online")]
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let has_same_signers = match self.history().zip(other.history()) {
            Some((ours, theirs)) => {
                ours.genesis() == theirs.genesis()
                    && ours.epoch() == theirs.epoch()
                    && first_conflict(ours, theirs).is_none()
            }
            None => Arc::ptr_eq(&self.signers, &other.signers),
        };
        has_same_signers
            && self.witnesses.as_ref().map(Arc::as_ptr) == other.witnesses.as_ref().map(Arc::as_ptr)
    }

    /// Replaces the history by a longer one, unless they conflict. A policy stays as it is.
    pub fn extend(&mut self, offered: CouncilHistory) -> Result<(), Failure> {
        let Some(known) = self.history() else { return Ok(()) };
        if offered.genesis().network() != known.genesis().network() {
            return Err(Failure::CheckFailed("it belongs to another network than your council".into()));
        }
        if let Some(epoch) = first_conflict(known, &offered) {
            return Err(Failure::Fork(format!(
                "the source's history of the council conflicts with yours at the end of epoch {epoch}: {}, and ask \
                 the council's members",
                Advice::KeepBoth
            )));
        }

        if offered.epoch() > known.epoch() {
            self.signers = Self::from(offered).signers;
            self.rules = Arc::default();
        }
        Ok(())
    }

    /// Checks the signatures of a log's checkpoint, and returns the times that they prove.
    pub fn endorse(&self, note: &Note) -> Result<(Endorsement, Option<CosignedTimes>), Failure> {
        let about = |reason: String| format!("the checkpoint: {reason}");
        let checkpoint = Checkpoint::parse(note.text()).ok();
        let rule = self.rule(checkpoint.as_ref())?.map_err(|reason| Failure::CheckFailed(about(reason)))?;
        let refusal = |FailedCheck { reason, checked, .. }| {
            if checked { Failure::CheckFailed(about(reason)) } else { Failure::Incomplete(about(reason)) }
        };
        let mut endorsement =
            rule.check(note).map_err(|error| refusal(self.explain(&error.into(), checkpoint.as_ref())))?;
        if rule.witnesses.is_some() {
            rule.check_witnesses(&note.to_string(), &mut endorsement).map_err(refusal)?;
        }
        let times = CosignedTimes::of(&endorsement, &rule.policy);
        Ok((endorsement, times))
    }

    /// Returns the epoch that a checkpoint claims, if it lies beyond the history and the checkpoint's size fits that.
    fn later_epoch(&self, checkpoint: Option<&Checkpoint>) -> Option<u64> {
        let (Signers::Council(history), Some(checkpoint)) = (self.signers(), checkpoint) else { return None };
        let claimed = BatchStamp::of(checkpoint).ok()??.epoch;
        let fits = history.steps().last().is_none_or(|step| step.size < checkpoint.size());
        (fits && claimed > history.epoch().0).then_some(claimed)
    }

    /// Returns the rule for a checkpoint; the inner error is the reason why there is none. Without a checkpoint
    /// another check fails, whatever the policy.
    pub fn rule(&self, checkpoint: Option<&Checkpoint>) -> Result<Result<Arc<Rule>, String>, Failure> {
        let mut rules = self.rules.lock().unwrap_or_else(PoisonError::into_inner);
        let history = match self.signers() {
            Signers::Policy(policy) => {
                let only =
                    rules.entry(Epoch(0)).or_insert_with(|| Rule::new(policy.clone(), None, None).into());
                return Ok(Ok(only.clone()));
            }
            Signers::Council(history) => history,
        };
        let epoch = match checkpoint.map_or(Ok(Epoch(0)), |checkpoint| history.epoch_of(checkpoint)) {
            Ok(epoch) => epoch,
            // Enough of the last known members may still be on the council.
            Err(_) if self.later_epoch(checkpoint).is_some() => history.epoch(),
            Err(error) => return Ok(Err(error.to_string())),
        };
        if let Some(known) = rules.get(&epoch) {
            return Ok(Ok(known.clone()));
        }
        let policy = history.policy_of(epoch).map_err(Failure::internal)?;
        let council = Some((epoch, history.genesis().network().to_string()));
        let Some(policy) = policy else { return Ok(Err(format!("no policy of epoch {epoch}"))) };
        let witnesses = self.witnesses.as_ref().map(|witnesses| witnesses.policy(&policy)).transpose()?;
        let is_solo_past = history.growth().is_some_and(|step| epoch <= step.change.epoch());
        let successors =
            (epoch < history.epoch() && !is_solo_past).then(|| self.present_policy()).transpose()?;
        let rule = Arc::new(Rule { successors, ..Rule::new(policy, witnesses, council) });
        rules.insert(epoch, rule.clone());
        Ok(Ok(rule))
    }

    /// Explains a failed check, and mentions possible faults of the policy.
    pub fn explain(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> FailedCheck {
        if lacks_signers(failed)
            && let Some(epoch) = self.later_epoch(checkpoint)
        {
            let reason = format!(
                "don't rely on it yet: it claims epoch {epoch}, whose members your history of the council doesn't \
                 know; {}",
                Advice::NewerHistory
            );
            return FailedCheck { check: "epoch", reason, checked: false };
        }
        let lacks_witness = matches!(failed, Failed::Endorsement(EndorsementError::NoQuorum { .. }))
            && matches!(self.signers(), Signers::Policy(policy) if !has_only_members(policy));
        let (check, checked) = (failed.check().as_str(), failed.check() != Check::Receipt && !lacks_witness);
        FailedCheck { check, reason: self.reason(failed, checkpoint), checked }
    }

    /// Returns true if a receipt of the founders may have failed only because the policy is of a later epoch. That is
    /// never said of a policy with outside witnesses, since a history would drop the demand for them.
    pub(crate) fn may_be_too_new(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> bool {
        let stamp = checkpoint.and_then(|checkpoint| BatchStamp::of(checkpoint).ok()?);
        stamp.is_some_and(|stamp| stamp.epoch == 0)
            && lacks_signers(failed)
            && matches!(self.signers(), Signers::Policy(policy) if has_only_members(policy))
    }

    fn reason(&self, failed: &Failed, checkpoint: Option<&Checkpoint>) -> String {
        let stamp = checkpoint.and_then(|checkpoint| BatchStamp::of(checkpoint).ok().flatten());
        match (self.signers(), stamp) {
            (Signers::Policy(_), _) if matches!(failed, Failed::NotAgreed) => {
                format!("{failed}, or {}", Advice::AddHistory)
            }
            (Signers::Policy(policy), Some(stamp))
                if stamp.epoch > 0 && matches!(failed.check(), Check::LogSignature | Check::Quorum) =>
            {
                // A history in place of the policy would drop the demand for outside witnesses.
                let advice = if has_only_members(policy) { Advice::UseHistory } else { Advice::AddHistory };
                format!(
                    "{failed}; the checkpoint is of epoch {} of its council, whose members have changed: {advice}",
                    stamp.epoch
                )
            }
            (Signers::Council(_), _)
                if let Failed::Endorsement(EndorsementError::UnknownOrigin(origin)) = failed =>
            {
                format!("it is of another log than this council's: {origin}")
            }
            _ => failed.to_string(),
        }
    }
}

pub(crate) fn has_only_members(policy: &Policy) -> bool {
    let is_member =
        |name: &str| policy.native_origins().any(|origin| name.starts_with(&format!("{origin}/")));
    policy.witnesses().iter().all(|witness| is_member(witness.vkey.name().as_str()))
}

/// Returns true if too few known keys have signed, and none of them falsely.
const fn lacks_signers(failed: &Failed) -> bool {
    matches!(
        failed,
        Failed::Endorsement(EndorsementError::NoLogSignature(_) | EndorsementError::NoQuorum { .. })
    )
}

/// Returns the first epoch that two histories of one network end differently. Their signatures may differ without a
/// conflict, since each node keeps the first quorum that it saw.
pub fn first_conflict(ours: &CouncilHistory, theirs: &CouncilHistory) -> Option<Epoch> {
    let certified = |step: &EpochStep| step.link.certificate.checkpoint;
    let members = |history: &CouncilHistory, epoch| -> Vec<_> {
        history.members_of(epoch).map(|seat| seat.member.clone()).collect()
    };

    (0..).zip(ours.steps().iter().zip(theirs.steps())).find_map(|(epoch, (our, their))| {
        let next = Epoch(epoch + 1);
        (certified(our) != certified(their) || members(ours, next) != members(theirs, next))
            .then_some(Epoch(epoch))
    })
}

/// Parses and verifies a history, or a genesis alone.
pub fn parse_history(json: &[u8]) -> Result<CouncilHistory, Failure> {
    // A history contains its genesis as a JSON member; a genesis alone has no member of that name.
    if !json.windows(HISTORY_MEMBER.len()).any(|text| text == HISTORY_MEMBER) {
        let not_one = |error: &dyn std::fmt::Display| {
            Failure::Malformed(format!("neither a genesis nor a council's history: {error}"))
        };
        let genesis: Genesis = serde_json::from_slice(json).map_err(|error| not_one(&error))?;
        return CouncilHistory::new(genesis).map_err(|error| not_one(&error));
    }
    CouncilHistory::from_json(json).map_err(|error| {
        Failure::Malformed(format!("not valid: {error}; take a fresh copy from a node's /api/v1/council"))
    })
}

/// Parses the checkpoint in a note, without verifying it.
pub fn checkpoint(note: &str) -> Option<Checkpoint> {
    Checkpoint::parse(Note::parse(note.as_bytes()).ok()?.text()).ok()
}
