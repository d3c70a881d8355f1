//! Verdicts on files: valid, not valid, or impossible to check.

use std::{
    borrow::Cow,
    path::{Path, PathBuf},
};

use jurat_client::time::{rfc3339, rfc3339_seconds};
use jurat_log::{BatchStamp, Cosigner, Endorsement, Policy, Verified};
use serde::Serialize;
use serde_json::Value;

use super::{attestor_key::AttestorKey, trust::Rule};
use crate::{Failure, names, secrets::without_values};

/// Maximum number of characters of a predicate that people are shown; `--json` has all of it.
const SHOWN_PREDICATE: usize = 400;

/// A verdict, as `--json` prints it.
#[derive(Debug, Serialize)]
pub(super) struct Verdict {
    #[serde(serialize_with = "names::serialize")]
    pub(super) file: PathBuf,
    pub(super) valid: bool,
    /// True if file, receipt and policy could be read. If not, `valid` says nothing.
    pub(super) checked: bool,
    /// The failed check.
    pub(super) failed: Option<&'static str>,
    /// The reason for the failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
    pub(super) attestor: Option<String>,
    /// True if the signature covers the attestor's name; it always covers the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    name_signed: Option<bool>,
    /// The type of the attestor's claim.
    predicate_type: Option<String>,
    /// The attestor's claim.
    predicate: Option<Value>,
    index: Option<u64>,
    log_size: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    batch_time: Option<String>,
    cosigners: Vec<String>,
    /// The epoch whose members had to sign, with --council.
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<u64>,
    /// The network whose genesis all checks are based on, with --council.
    #[serde(skip_serializing_if = "Option::is_none")]
    network: Option<String>,
    /// The standing of the attestor's key, with --registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) attestor_key: Option<AttestorKey>,
    /// The receipt, if the file has several.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "optional_path")]
    pub(super) receipt: Option<PathBuf>,
}

#[expect(clippy::ref_option, reason = "serde passes the field")]
fn optional_path<S: serde::Serializer>(path: &Option<PathBuf>, serializer: S) -> Result<S::Ok, S::Error> {
    names::serialize(path.as_deref().unwrap_or(Path::new("")), serializer)
}

/// Counts the checked files, those that are not valid, and those that could not be checked.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) all: usize,
    bad: usize,
    unchecked: usize,
}

impl Tally {
    pub(super) fn count(&mut self, checked: bool, valid: bool) {
        self.all += 1;
        self.bad += usize::from(checked && !valid);
        self.unchecked += usize::from(!checked);
    }

    /// Returns the result for all files. An invalid one outweighs one that could not be checked.
    pub(super) fn outcome(&self) -> Result<(), Failure> {
        match *self {
            Self { bad: 0, unchecked: 0, .. } => Ok(()),
            Self { all: 1, bad: 1, .. } => Err(Failure::False("the receipt does not hold".into())),
            Self { all: 1, .. } => Err(Failure::Unreachable("the receipt can't be checked".into())),
            Self { all, bad: 0, unchecked } => {
                Err(Failure::Unreachable(format!("{unchecked} of {all} receipts can't be checked")))
            }
            Self { all, bad, unchecked: 0 } => {
                Err(Failure::False(format!("{bad} of {all} receipts do not hold")))
            }
            Self { all, bad, unchecked } => Err(Failure::False(format!(
                "{bad} of {all} receipts do not hold, and {unchecked} can't be checked"
            ))),
        }
    }
}

impl Verdict {
    pub(super) fn good(file: &Path, verified: &Verified, rule: &Rule) -> Self {
        let Rule { policy, council } = rule;
        let checkpoint = &verified.endorsement.checkpoint;
        let predicate = verified.statement.predicate();
        // A number that no double can represent is shown as text.
        let predicate =
            predicate.map(|text| serde_json::from_str(text).unwrap_or_else(|_| Value::String(text.into())));
        Self {
            valid: true,
            attestor: Some(verified.attestor.to_string()),
            name_signed: Some(verified.name_is_signed()),
            predicate_type: Some(verified.statement.predicate_type().into()),
            predicate,
            index: Some(verified.index.value()),
            log_size: Some(checkpoint.size().value()),
            origin: Some(checkpoint.origin().to_string()),
            batch_time: verified.batch.map(|batch| rfc3339(batch.time.0)),
            cosigners: verified.endorsement.cosigners.iter().map(|cosigner| name(cosigner, policy)).collect(),
            epoch: council.as_ref().map(|(epoch, _)| epoch.0),
            network: council.as_ref().map(|(_, network)| network.clone()),
            ..Self::empty(file)
        }
    }

    pub(super) fn bad(file: &Path, check: &'static str, reason: String) -> Self {
        let shorter = match without_values(&reason) {
            Cow::Owned(shorter) => Some(shorter),
            Cow::Borrowed(_) => None,
        };
        Self { failed: Some(check), reason: shorter.or(Some(reason)), ..Self::empty(file) }
    }

    pub(super) fn unchecked(file: &Path, check: &'static str, reason: String) -> Self {
        Self { checked: false, ..Self::bad(file, check, reason) }
    }

    fn empty(file: &Path) -> Self {
        Self {
            file: file.into(),
            valid: false,
            checked: true,
            failed: None,
            reason: None,
            attestor: None,
            name_signed: None,
            predicate_type: None,
            predicate: None,
            index: None,
            log_size: None,
            origin: None,
            batch_time: None,
            cosigners: Vec::new(),
            epoch: None,
            network: None,
            attestor_key: None,
            receipt: None,
        }
    }

    /// Returns the reason why a file's receipt proves nothing, for people.
    pub(super) fn complaint(&self) -> String {
        let (check, reason) = (self.failed.unwrap_or_default(), self.reason.as_deref().unwrap_or_default());
        let receipt = self.receipt.as_ref().map(|receipt| format!(" by {}", names::shown(receipt)));
        let file = names::shown(&self.file) + &receipt.unwrap_or_default();
        complaint(&file, self.checked, check, reason)
    }
}

/// Formats a message that something is not valid, or that it could not be checked.
pub(super) fn complaint(what: &str, checked: bool, check: &str, reason: &str) -> String {
    let reason = names::printable(reason);
    if checked {
        format!("{what}: NOT VALID\n  {check} check failed: {reason}")
    } else {
        format!("{what}: can't check\n  {reason}")
    }
}

/// Returns the policy's name for a cosigner.
pub(super) fn name(cosigner: &Cosigner, policy: &Policy) -> String {
    let witness = policy.witnesses().iter().find(|witness| witness.vkey == cosigner.vkey);
    witness.map_or_else(|| cosigner.vkey.name().to_string(), |witness| witness.name.to_string())
}

/// Describes a valid receipt, for people.
pub(super) fn describe(verdict: &Verdict, verified: &Verified, rule: &Rule) -> String {
    let Rule { policy, council } = rule;
    let (statement, checkpoint) = (&verified.statement, &verified.endorsement.checkpoint);
    let name_note =
        if verified.name_is_signed() { "" } else { "  (the signature covers the key, not the name)" };
    let receipt = verdict.receipt.as_ref().map(|receipt| format!(" by {}", names::shown(receipt)));
    let mut text = format!(
        "{}{}: valid\n  attested by  {}{name_note}\n  statement    {}\n",
        names::shown(&verdict.file),
        receipt.unwrap_or_default(),
        names::printable(&verified.attestor.to_string()),
        names::printable(statement.predicate_type())
    );
    if let Some(claim) = verdict.predicate.as_ref().and_then(|predicate| claim(predicate, verified)) {
        text += &format!("  says         {}\n", shortened(&claim));
    }
    text += &ordered(verified.batch, &verified.endorsement);
    text += &format!(
        "  log          {}, entry {} of {}\n",
        names::printable(checkpoint.origin().as_str()),
        verified.index,
        checkpoint.size()
    );
    if let Some((epoch, network)) = council {
        text += &format!("  council      epoch {epoch} of network {network}\n");
    }
    text + &cosigned_by(&verified.endorsement, policy)
}

/// Returns the content of a predicate without the attestor, if there is anything else.
fn claim(predicate: &Value, verified: &Verified) -> Option<String> {
    let Value::Object(members) = predicate else { return Some(predicate.to_string()) };
    let mut members = members.clone();
    if members.get("attestor").is_some_and(|named| *named == verified.attestor.to_string()) {
        members.remove("attestor");
    }
    (!members.is_empty()).then(|| Value::Object(members).to_string())
}

fn shortened(predicate: &str) -> String {
    let start: String = predicate.chars().take(SHOWN_PREDICATE).collect();
    let rest = if start.len() < predicate.len() { " ... (all of it with --json)" } else { "" };
    names::printable(&start) + rest
}

/// Returns the time at which the entry was ordered, or a note that nobody vouches for the one in the
/// checkpoint.
pub(super) fn ordered(batch: Option<BatchStamp>, endorsement: &Endorsement) -> String {
    match batch {
        Some(batch) => {
            format!("  ordered      no later than {}, agreed by the council\n", rfc3339(batch.time.0))
        }
        None if endorsement.checkpoint.extension_lines().next().is_some() => {
            "  ordered      this policy proves no time: a quorum of the council's own cosignatures does\n"
                .into()
        }
        None => String::new(),
    }
}

pub(super) fn cosigned_by(endorsement: &Endorsement, policy: &Policy) -> String {
    let cosigners = endorsement.cosigners.iter().map(|cosigner| {
        let name = names::printable(&name(cosigner, policy));
        match cosigner.time.value() {
            // A cosigner that does not claim to have seen no larger tree gives no date.
            0 => name,
            time => format!("{name} at {}", rfc3339_seconds(time)),
        }
    });
    let cosigners: Vec<String> = cosigners.collect();
    format!("  cosigned by  {}", cosigners.join("\n               "))
}
