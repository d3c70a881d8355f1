//! Reports on single receipts: valid, not valid, or impossible to check.

use std::{
    borrow::Cow,
    path::{Path, PathBuf},
};

use jurat_api::time::{rfc3339, rfc3339_seconds};
use jurat_log::{CosignedTimes, Cosigner, Endorsement, Policy, fingerprint};
use jurat_text::{names, without_values};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::rules::{
    account::json::AccountJson,
    anchor::Rule,
    assessment::VerifiedReceipt,
    dated_by::DatedBy,
    keys::attestor_key::AttestorKey,
    manifest::ManifestReport,
    outcome::{Doubt, Outcome, Question},
    pack_scope::PackScope,
    statement::{NameCheck, Statement, predicate_json, signed_name},
    withdrawal::{Withdrawal, WithdrawalStatus},
};

/// The checks of one receipt against one file, as `--json` prints them.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "each is a field of the JSON")]
#[non_exhaustive]
pub struct Report {
    /// The file.
    #[serde(serialize_with = "names::serialize")]
    pub file: PathBuf,
    /// True if this receipt passed every check. That doesn't make the file trusted: read `valid`.
    #[serde(rename = "receipt_valid")]
    pub valid: bool,
    /// False if there is no verdict, because the file, its receipt or the policy can't be read, the history is too
    /// old, or the log gives no answer; `receipt_valid` then says nothing about the file.
    pub checked: bool,
    /// The first check that failed: `receipt`, `attestation`, `attestor-signature`, `subject`, `inclusion`,
    /// `log-signature`, `quorum` or `policy`, which [formats](formats.md#receipts) describes. Also `epoch`, with
    /// `--council`; `attestor` or `type`, if it does not match `--attestor`, `--federation` or `--type`; `history`,
    /// if the log contradicts the receipt; `withdrawn`, or `withdrawal` if that is unknown, with all other fields
    /// filled; `registry`, if the log of `--registry` can't be read or ends before the receipt; and `file`, if the
    /// file can't be read.
    pub failed: Option<&'static str>,
    /// The reason for a failure, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The attestor's vkey.
    pub attestor: Option<String>,
    /// True if the signature covers the attestor's name; it always covers the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name_signed: Option<bool>,
    /// The [fingerprint](formats.md#withdrawals) of the attestor's key.
    pub fingerprint: Option<String>,
    /// True if `--attestor` or `--federation` names the key.
    pub pinned: bool,
    /// The name under which the file was attested, or null if the signer has not published it.
    pub subject_name: Option<String>,
    /// True if the file has another name; folders and Unicode normal forms don't count.
    pub renamed: bool,
    /// URI of the kind of claim.
    pub predicate_type: Option<String>,
    /// The claim itself, which may be that a check failed; null if there is none.
    pub predicate: Option<Box<RawValue>>,
    /// The entry's place in the log.
    pub index: Option<u64>,
    /// The log size in the checkpoint.
    pub log_size: Option<u64>,
    /// The log's origin.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// Time of the batch that the checkpoint names, by the primary's clock. Null if the checkpoint names none, or
    /// if the policy [proves no time](formats.md#what-the-extension-lines-prove).
    pub batch_time: Option<String>,
    /// The [time](formats.md#times) by which the entry was logged, or null.
    pub no_later_than: Option<String>,
    /// Those who vouch for that time.
    pub dated_by: DatedBy,
    /// The witnesses with valid cosignatures, by their names in the policy.
    pub cosigners: Vec<String>,
    /// Only with `--council`: the epoch whose members had to sign.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// Only with `--council`: the network whose genesis verification started from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<String>,
    /// Only for a receipt from before a solo log [grew](growing.md#early-receipts): the operator who alone signed it.
    /// If the file has no receipt, this is about the deciding statement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sole_operator: Option<String>,
    /// Only with `sole_operator`, if the log was asked: the [time](formats.md#times) since which the council
    /// vouches that the entry is in its log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub council_since: Option<String>,
    /// Only from the log or a pack: the standing of the attestor's key. Fields without a value
    /// are left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attestor_key: Option<AttestorKey>,
    /// Only from the log or a pack: whether the statement was withdrawn. If a node proves no keys, the status
    /// is only the node's word if `ignored` is above 0 or `federation` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<Withdrawal>,
    /// Only if the log was asked: the index of the proven decision by which the council
    /// [erased](withholding.md) the entry. A source can conceal an erasure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub erased_by: Option<u64>,
    /// Only if a [manifest](formats.md#manifests) lists the file or folder. It is absent if `failed` is `manifest`,
    /// and present if that is `folder`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub manifest: Option<Box<ManifestReport>>,
    /// Only in the first line for a [pack](formats.md#packs), which judges its completeness. It is absent if
    /// `failed` is `pack`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pack: Option<PackScope>,
    /// Only if the file has several receipts, or one under another name: the one that this line is about.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "optional_path")]
    pub receipt: Option<PathBuf>,
    /// Only with `--checksums`: true if the file was read and compared with its line, and false if only the line's digest
    /// was judged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<bool>,
    /// The part that is about the file as a whole.
    #[serde(flatten)]
    pub conclusion: Conclusion,
    /// A reason why a valid receipt is not enough.
    #[serde(skip)]
    pub caveat: Option<String>,
    /// Further lines for people, with their labels.
    #[serde(skip)]
    pub notes: Vec<(&'static str, String)>,
    /// True if the statement binds the name that the file has.
    #[serde(skip)]
    pub has_signed_name: bool,
    /// True if the file has no evidence at all.
    #[serde(skip)]
    pub is_absent: bool,
    /// True if the receipt may have failed only because the policy is of a later epoch.
    #[serde(skip)]
    pub may_need_history: bool,
}

/// The part of a report that is about the file as a whole.
#[derive(Debug, Clone, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Conclusion {
    /// True if the command accepts the file, the same in all of its lines. In the first line for a pack, true if it accepts
    /// the pack and all of its files.
    pub valid: bool,
    /// The [outcome](verifying.md#outcomes) for the file, the same in all of its lines. Null only in the first line for
    /// a complete pack.
    pub outcome: Option<Outcome>,
    /// The reason for the outcome, for people.
    pub outcome_reason: Option<String>,
    /// The kind of doubt if the outcome is `unchecked`, or else null.
    pub doubt: Option<Doubt>,
    /// False if the check was offline.
    pub log_asked: bool,
    /// The [time](formats.md#times) up to which the log is known, from that source or from the pack, or null.
    pub as_of: Option<String>,
    /// What neither the log nor a pack was [asked](verifying.md#what-happened-since), so that the outcome may miss it.
    pub not_asked: Vec<Question>,
    /// Number of statements about the file that are not by a key that you trust.
    pub strangers: usize,
    /// The statement on which the outcome rests, or null. It may be one that only the log has.
    pub decisive: Option<Decisive>,
    /// The file's [account](verifying.md#corrections). Null if it is invalid, and after its first 64 lines.
    pub account: Option<AccountJson>,
}

/// The statement on which an outcome rests.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Decisive {
    /// Its place in the log.
    index: u64,
    /// The attestor's vkey.
    attestor: String,
    /// URI of the kind of claim.
    predicate_type: String,
    /// The claim itself; null if there is none.
    predicate: Option<Box<RawValue>>,
    /// True if it only vouches for the file, with at most a caption.
    plain: bool,
}

impl From<&Statement> for Decisive {
    fn from(statement: &Statement) -> Self {
        Self {
            index: statement.index(),
            attestor: statement.attestor().to_string(),
            predicate_type: statement.predicate_type().into(),
            predicate: statement.predicate().and_then(predicate_json),
            plain: statement.is_plain(),
        }
    }
}

#[expect(clippy::ref_option, reason = "serde passes the field")]
fn optional_path<S: serde::Serializer>(path: &Option<PathBuf>, serializer: S) -> Result<S::Ok, S::Error> {
    names::serialize(path.as_deref().unwrap_or(Path::new("")), serializer)
}

impl Report {
    pub(crate) fn good(
        file: &Path,
        VerifiedReceipt { verified, rule, attestation, dated_by, .. }: &VerifiedReceipt,
    ) -> Self {
        let Rule { policy, council, .. } = &**rule;
        let checkpoint = &verified.endorsement.checkpoint;
        let digest = verified.subject.sha256();
        let signed_name = digest.and_then(|digest| signed_name(&verified.statement, &digest, file));
        let name_check = digest.map(|digest| NameCheck::of(attestation, &digest, file));
        Self {
            valid: true,
            attestor: Some(verified.attestor.to_string()),
            name_signed: Some(verified.name_is_signed()),
            predicate_type: Some(verified.statement.predicate_type().into()),
            predicate: verified.statement.predicate().and_then(predicate_json),
            fingerprint: Some(fingerprint(verified.attestor.key())),
            subject_name: signed_name.map(Into::into),
            renamed: name_check == Some(NameCheck::Renamed),
            has_signed_name: name_check == Some(NameCheck::Same),
            no_later_than: no_later_than(&verified.endorsement, policy),
            dated_by: dated_by.clone(),
            index: Some(verified.index.value()),
            log_size: Some(checkpoint.size().value()),
            origin: Some(checkpoint.origin().to_string()),
            batch_time: verified.batch.map(|batch| rfc3339(batch.time.0)),
            cosigners: verified
                .endorsement
                .cosigners
                .iter()
                .map(|cosigner| cosigner_name(cosigner, policy))
                .collect(),
            epoch: council.as_ref().map(|(epoch, _)| epoch.0),
            network: council.as_ref().map(|(_, network)| network.clone()),
            ..Self::empty(file)
        }
    }

    /// Adds what the log shows about a withdrawal. Only a statement that is known to stand stays valid.
    #[must_use]
    pub(crate) fn with_withdrawal(mut self, withdrawal: Withdrawal) -> Self {
        if withdrawal.status != WithdrawalStatus::NotWithdrawn {
            self.valid = false;
            self.checked = withdrawal.status == WithdrawalStatus::Withdrawn;
            self.failed = Some(if self.checked { "withdrawn" } else { "withdrawal" });
            self.reason = Some(withdrawal.describe());
        }
        Self { withdrawal: Some(withdrawal), ..self }
    }

    /// Turns this into the report of a failed check on the same receipt.
    pub(crate) fn fail(&mut self, check: &'static str, reason: String, checked: bool) {
        let (receipt, conclusion) = (self.receipt.take(), std::mem::take(&mut self.conclusion));
        *self =
            Self { checked, receipt, read: self.read, conclusion, ..Self::bad(&self.file, check, reason) };
    }

    /// Returns the verdict on a pack that is complete.
    pub fn complete(file: &Path, scope: PackScope) -> Self {
        Self { valid: true, pack: Some(scope), ..Self::empty(file) }
    }

    /// Reports a check that has failed.
    pub fn bad(file: &Path, check: &'static str, reason: String) -> Self {
        let shorter = match without_values(&reason) {
            Cow::Owned(shorter) => Some(shorter),
            Cow::Borrowed(_) => None,
        };
        Self { failed: Some(check), reason: shorter.or(Some(reason)), ..Self::empty(file) }
    }

    /// Reports a check that could not be made.
    pub fn unchecked(file: &Path, check: &'static str, reason: String) -> Self {
        Self { checked: false, ..Self::bad(file, check, reason) }
    }

    pub(crate) fn empty(file: &Path) -> Self {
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
            dated_by: DatedBy::default(),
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
            sole_operator: None,
            council_since: None,
            attestor_key: None,
            manifest: None,
            pack: None,
            receipt: None,
            read: None,
            conclusion: Conclusion::default(),
            caveat: None,
            notes: Vec::new(),
            has_signed_name: false,
            is_absent: false,
            may_need_history: false,
        }
    }
}

/// Returns the policy's name for a cosigner.
pub fn cosigner_name(cosigner: &Cosigner, policy: &Policy) -> String {
    let witness = policy.witnesses().iter().find(|witness| witness.vkey == cosigner.vkey);
    witness.map_or_else(|| cosigner.vkey.name().to_string(), |witness| witness.name.to_string())
}

/// Returns the time by which a checkpoint's entries existed, if enough members have dated it.
pub fn no_later_than(endorsement: &Endorsement, policy: &Policy) -> Option<String> {
    CosignedTimes::of(endorsement, policy).map(|times| rfc3339_seconds(times.no_later_than.0 / 1000))
}
