//! Verdicts on files: valid, not valid, or impossible to check.

use std::{
    borrow::Cow,
    path::{Path, PathBuf},
};

use jurat_client::time::rfc3339;
use jurat_log::{Verified, internal::fingerprint};
use serde::Serialize;
use serde_json::value::RawValue;

use super::{
    Holds, PackScope,
    lines::{complaint, cosigned_by, line, name, no_later_than, ordered},
    manifest_report::ManifestReport,
};
use crate::{
    Failure,
    lookup::AttestorKey,
    names,
    secrets::without_values,
    signers::Rule,
    statement::{claim, is_renamed, predicate_json, signed_name},
    withdrawal::{Status, Withdrawal},
};

/// A verdict, as `--json` prints it.
#[derive(Debug, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a field of the JSON")]
pub(super) struct Verdict {
    /// The file.
    #[serde(serialize_with = "names::serialize")]
    pub(super) file: PathBuf,
    /// True if every check passed.
    pub(super) valid: bool,
    /// False if there is no verdict, because the file, its receipt or the policy can't be read, the history is too
    /// old, or the log gives no answer; `valid` then says nothing about the file.
    pub(super) checked: bool,
    /// The first check that failed: `receipt`, `attestation`, `attestor-signature`, `subject`, `inclusion`,
    /// `log-signature`, `quorum` or `policy`, which [formats](formats.md#receipts) describes. Also `epoch`, with
    /// `--council`; `attestor` or `type`, if it does not match `--attestor`, `--federation` or `--type`; `history`,
    /// if the log contradicts the receipt; `withdrawn`, or `withdrawal` if that is unknown, with all other fields
    /// filled; `registry`, if the log of `--registry` can't be read or ends before the receipt; and `file`, if the
    /// file can't be read.
    pub(super) failed: Option<&'static str>,
    /// The reason for a failure, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
    /// The attestor's vkey.
    pub(super) attestor: Option<String>,
    /// True if the signature covers the attestor's name; it always covers the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    name_signed: Option<bool>,
    /// The [fingerprint](formats.md#withdrawals) of the attestor's key.
    fingerprint: Option<String>,
    /// True if `--attestor` or `--federation` names the key.
    pub(super) pinned: bool,
    /// The name under which the file was attested, or null.
    subject_name: Option<String>,
    /// True if the file has another name; folders and Unicode normal forms don't count.
    pub(super) renamed: bool,
    /// URI of the kind of claim.
    predicate_type: Option<String>,
    /// The claim itself, which may be that a check failed; null if there is none.
    predicate: Option<Box<RawValue>>,
    /// The entry's place in the log.
    index: Option<u64>,
    /// The log size in the checkpoint.
    log_size: Option<u64>,
    /// The log's origin.
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    /// Time of the batch that the checkpoint names, by the primary's clock. Null if the checkpoint names none, or
    /// if the policy [proves no time](formats.md#what-the-extension-lines-prove).
    batch_time: Option<String>,
    /// The [time](formats.md#times) by which the entry was logged, or null.
    no_later_than: Option<String>,
    /// The witnesses with valid cosignatures, by their names in the policy.
    cosigners: Vec<String>,
    /// Only with `--council`: the epoch whose members had to sign.
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<u64>,
    /// Only with `--council`: the network whose genesis verification started from.
    #[serde(skip_serializing_if = "Option::is_none")]
    network: Option<String>,
    /// Only with `--registry`, or a member as `--node`: the standing of the attestor's key. Fields without a value
    /// are left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) attestor_key: Option<AttestorKey>,
    /// Only with `--registry` or `--node`: whether the statement was withdrawn. With `--node`, the status is only
    /// the node's word if `ignored` is above 0 or `federation` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    withdrawal: Option<Withdrawal>,
    /// Only with `--registry` or `--node`: the index of the proven decision by which the council
    /// [erased](withholding.md) the entry. A source can conceal an erasure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) erased_by: Option<u64>,
    /// Only if a [manifest](formats.md#manifests) lists the file or folder. It is absent if `failed` is `manifest`,
    /// and present if that is `folder`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) manifest: Option<Box<ManifestReport>>,
    /// Only in the first line for a [pack](formats.md#packs), which judges its completeness. It is absent if
    /// `failed` is `pack`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pack: Option<PackScope>,
    /// Only if the file has several receipts, or one under another name: the one that this line is about.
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
    /// Those of the bad ones whose receipt is genuine, but whose statement was withdrawn.
    withdrawn: usize,
    unchecked: usize,
}

impl Tally {
    pub(super) fn count(&mut self, verdict: &Verdict) {
        self.all += 1;
        self.bad += usize::from(verdict.checked && !verdict.valid);
        self.withdrawn += usize::from(verdict.failed == Some("withdrawn"));
        self.unchecked += usize::from(!verdict.checked);
    }

    /// Returns the result for all files. An invalid one outweighs one that could not be checked.
    pub(super) fn outcome(&self) -> Result<(), Failure> {
        match *self {
            Self { bad: 0, unchecked: 0, .. } => Ok(()),
            Self { bad: 1, withdrawn: 1, unchecked: 0, .. } => {
                Err(Failure::False("a statement was withdrawn, though its receipt is genuine".into()))
            }
            Self { bad, withdrawn, unchecked: 0, .. } if bad == withdrawn => Err(Failure::False(format!(
                "{bad} statements were withdrawn, though their receipts are genuine"
            ))),
            Self { all: 1, bad: 1, .. } => Err(Failure::False("the receipt does not hold".into())),
            Self { all: 1, .. } => Err(Failure::Unreachable("the receipt can't be checked".into())),
            Self { all, bad: 0, unchecked, .. } => {
                Err(Failure::Unreachable(format!("{unchecked} of {all} receipts can't be checked")))
            }
            Self { all, bad, unchecked: 0, .. } => {
                Err(Failure::False(format!("{bad} of {all} receipts do not hold")))
            }
            Self { all, bad, unchecked, .. } => Err(Failure::False(format!(
                "{bad} of {all} receipts do not hold, and {unchecked} can't be checked"
            ))),
        }
    }
}

impl Verdict {
    pub(super) fn good(file: &Path, Holds { verified, rule, .. }: &Holds) -> Self {
        let Rule { policy, council } = rule;
        let checkpoint = &verified.endorsement.checkpoint;
        let signed_name =
            verified.subject.sha256().and_then(|sha256| signed_name(&verified.statement, &sha256, file));
        Self {
            valid: true,
            attestor: Some(verified.attestor.to_string()),
            name_signed: Some(verified.name_is_signed()),
            predicate_type: Some(verified.statement.predicate_type().into()),
            predicate: verified.statement.predicate().and_then(predicate_json),
            fingerprint: Some(fingerprint(verified.attestor.key())),
            subject_name: signed_name.map(Into::into),
            renamed: signed_name.is_some_and(|name| is_renamed(name, file)),
            no_later_than: no_later_than(&verified.endorsement, policy),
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

    /// Adds what the log shows about a withdrawal. Only a statement that is known to stand stays valid.
    pub(super) fn with_withdrawal(mut self, withdrawal: Withdrawal) -> Self {
        if withdrawal.status != Status::NotWithdrawn {
            self.valid = false;
            self.checked = withdrawal.status == Status::Withdrawn;
            self.failed = Some(if self.checked { "withdrawn" } else { "withdrawal" });
            self.reason = Some(withdrawal.describe());
        }
        Self { withdrawal: Some(withdrawal), ..self }
    }

    /// Returns the verdict on a pack that is complete.
    pub(super) fn complete(file: &Path, scope: PackScope) -> Self {
        Self { valid: true, pack: Some(scope), ..Self::empty(file) }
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
            fingerprint: None,
            pinned: false,
            subject_name: None,
            renamed: false,
            no_later_than: None,
            withdrawal: None,
            erased_by: None,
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
            manifest: None,
            pack: None,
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

/// Describes the verdict on a genuine receipt, for people.
pub(super) fn describe(verdict: &Verdict, Holds { verified, rule, .. }: &Holds) -> String {
    let outcome = match verdict.withdrawal.as_ref().map(|withdrawal| withdrawal.status) {
        Some(Status::Withdrawn) => "WITHDRAWN",
        Some(Status::Unknown) => "can't check",
        _ if verdict.valid => valid_in_words(verdict),
        _ => return verdict.complaint(),
    };
    let receipt = verdict.receipt.as_ref().map(|receipt| format!(" by {}", names::shown(receipt)));
    let mut text = format!("{}{}: {outcome}\n", names::shown(&verdict.file), receipt.unwrap_or_default());

    text += &signer(verdict, verified);
    text += &statement(verdict, verified);

    let checkpoint = &verified.endorsement.checkpoint;
    text += &ordered(&verified.endorsement, &rule.policy);
    text +=
        &line("log", &format!("{}, entry {} of {}", checkpoint.origin(), verified.index, checkpoint.size()));
    if let Some(decision) = verdict.erased_by {
        text += &line(
            "ERASED",
            &format!("the council erased this entry by decision {decision}; the receipt stays genuine"),
        );
    }
    if let Some((epoch, network)) = &rule.council {
        text += &line("council", &format!("epoch {epoch} of network {network}"));
    }
    text + &cosigned_by(&verified.endorsement, &rule.policy)
}

/// Returns the outcome of a valid receipt, with the gravest doubt, since many readers stop at the first line.
fn valid_in_words(verdict: &Verdict) -> &'static str {
    if verdict.attestor_key.as_ref().is_some_and(|key| key.signed_after_theft) {
        "valid, but its key was reported STOLEN"
    } else if verdict.withdrawal.as_ref().is_some_and(|withdrawal| withdrawal.is_hearsay) {
        "valid, but another key claims to withdraw it"
    } else {
        "valid"
    }
}

fn signer(verdict: &Verdict, verified: &Verified) -> String {
    let attestor = &verified.attestor;
    let identity = if verdict.pinned {
        "a key that you pinned".into()
    } else {
        format!("NOT CHECKED: a key that calls itself {}; --attestor pins one", attestor.name())
    };
    let note = if verified.name_is_signed() { "" } else { "  (the signature covers the key, not the name)" };

    let mut text = line("identity", &identity);
    text += &line("fingerprint", &fingerprint(attestor.key()));
    text += &line("attested by", &format!("{attestor}{note}"));
    match &verdict.attestor_key {
        Some(key) => text.extend(key.lines().iter().map(|(label, value)| line(label, value))),
        None if verdict.withdrawal.is_some() => {
            text += &line("key", "whether it was revoked is not known; --registry can tell");
        }
        None => {}
    }
    text
}

fn statement(verdict: &Verdict, verified: &Verified) -> String {
    let mut text = match verdict.subject_name.as_deref().map(|name| names::shown(Path::new(name))) {
        Some(name) if verdict.renamed => {
            line("WARNING", &format!("the file was attested under another name: {name}"))
        }
        Some(name) => line("signed name", &name),
        None => String::new(),
    };
    text += &match (&verdict.manifest, verified.statement.predicate_type()) {
        (Some(manifest), _) => manifest.describe(),
        (None, kind @ crate::manifest::PREDICATE_TYPE) => {
            line("statement", &format!("{kind}; the files that this manifest lists were NOT CHECKED"))
        }
        (None, kind) => line("statement", kind),
    };
    if let Some(claim) =
        verified.statement.predicate().and_then(|predicate| claim(predicate, &verified.attestor))
    {
        text += &line("says", &claim);
    }
    if let Some(withdrawal) = &verdict.withdrawal {
        text += &line("status", &withdrawal.describe());
    }
    text
}
