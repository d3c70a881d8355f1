//! `jurat verify --proof`: a log's attestations of a file, or the proof that it has none.

use std::{path::Path, time::SystemTime};

use jurat_client::time::rfc3339;
use jurat_crypto::Digest;
use jurat_log::{MAX_SUBJECT_PROOF_BYTES, Policy, SubjectProof, VerifiedSubject, verify_subject};
use jurat_text::{names, printable};
use jurat_verify::{
    Anchor, DatedBy, Doubt, Outcome, Selection, Survey, Verdict,
    rules::{is_proof, is_receipt, manifest::NOT_DISCOVERED, restore_signed},
};
use serde::Serialize;

use super::{
    Trust, absence, checkpoints,
    lines::{backers, complaint, cosigned_by, line, name},
    printing::Printer,
};
use crate::{
    Failure,
    shared::{files, output::Output},
};

/// The verdict on a proof about a file, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "each is a field of the JSON")]
pub(crate) struct SubjectVerdict {
    /// The digest of the file's content.
    sha256: String,
    /// True if the command succeeds: with `--absent` if nobody attested the file, and otherwise if it is trusted.
    valid: bool,
    /// True if the proof passed every check.
    proof_valid: bool,
    /// The file's [outcome](verifying.md#outcomes), if the proof shows entries and `--absent` was not given.
    outcome: Option<Outcome>,
    /// False if the proof or the policy can't be read: exit code 3.
    checked: bool,
    /// The first check that failed: `receipt`, `subject`, `inclusion`, `log-signature`, `quorum` or `policy`, which
    /// [formats](formats.md#subject-map) describes.
    failed: Option<&'static str>,
    /// The reason for a failure, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// The first entry that names the file's SHA-256 digest, or null if none does.
    first_index: Option<u64>,
    /// The number of such entries among the first `log_size`.
    entries: Option<u64>,
    /// True if nobody attested the file before then, and false if somebody did. Null if the proof does not show it,
    /// because the log [may contain](formats.md#the-statement) attestations without SHA-256 digests.
    absent: Option<bool>,
    /// The log size in the checkpoint.
    log_size: Option<u64>,
    /// The log's origin.
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    /// Time at which the council ordered the batch that the checkpoint names.
    batch_time: Option<String>,
    /// The [time](formats.md#times) up to which the proof holds, or null.
    as_of: Option<String>,
    /// True if the proof shows no entry, and that time is null, over an hour ago or the word of former members. The file may have been attested since.
    stale: bool,
    /// Those who vouch for that time.
    dated_by: DatedBy,
    /// The witnesses with valid cosignatures, by their names in the policy.
    cosigners: Vec<String>,
}

pub(super) fn run(what: &Path, proof: &Path, trust: &Trust<'_>, output: Output) -> Result<(), Failure> {
    // A file that is named like a digest need not have that digest.
    let sha256 = if what.is_file() { files::digest(what)? } else { files::digest_or_hex(what.as_os_str())? };
    let text = files::read_up_to(proof, MAX_SUBJECT_PROOF_BYTES + 1, "proof")?;
    let text = restore_signed(text, is_proof);
    let parsed = SubjectProof::parse(&text).ok();
    let note = parsed.as_ref().and_then(SubjectProof::checkpoint).unwrap_or_default();
    let arguments = trust.arguments;
    let verified = checkpoints::check(trust, note, |policy| verify_subject(&text, &sha256, policy))?;
    let mut verdict = SubjectVerdict {
        sha256: sha256.to_string(),
        valid: false,
        proof_valid: verified.is_ok(),
        outcome: None,
        checked: true,
        failed: None,
        reason: None,
        first_index: None,
        entries: None,
        absent: None,
        log_size: None,
        origin: None,
        batch_time: None,
        as_of: None,
        stale: false,
        dated_by: DatedBy::default(),
        cosigners: Vec::new(),
    };
    let (verified, policy, anchor) = match verified {
        Ok(verified) => verified,
        Err(mut failed) => {
            if failed.check == "receipt" && is_receipt(&text) {
                failed.reason += "; this is a receipt: give it with --receipt";
            }
            let complaint = complaint(&names::shown(what), failed.checked, failed.check, &failed.reason);
            (verdict.checked, verdict.failed) = (failed.checked, Some(failed.check));
            verdict.reason = Some(failed.reason);
            output.result(&verdict, || complaint);
            return Err(if verdict.checked {
                Failure::CheckFailed("the proof does not hold".into())
            } else {
                Failure::Incomplete("the proof can't be checked".into())
            });
        }
    };
    let VerifiedSubject { entries, endorsement, batch } = &verified;
    let mut is_absent = verified.is_absent();
    if arguments.absent && entries.is_none() && !is_absent {
        if let Err(failure) =
            absence::confirm(trust.context, what, &endorsement.checkpoint, arguments.log.as_deref())
        {
            let reason = failure.message().to_owned();
            (verdict.proof_valid, verdict.checked) = (false, failure.is_negative());
            let complaint = complaint(&names::shown(what), verdict.checked, "digests", &reason);
            (verdict.failed, verdict.reason) = (Some("digests"), Some(reason));
            output.result(&verdict, || complaint);
            return Err(failure.map(|_| "the proof does not show that nobody attested the file".into()));
        }
        is_absent = true;
    }
    verdict.absent = (is_absent || entries.is_some()).then_some(is_absent);
    verdict.first_index = entries.map(|entries| entries.first.value());
    verdict.entries = Some(entries.map_or(0, |entries| entries.count));
    verdict.log_size = Some(endorsement.checkpoint.size().value());
    verdict.origin = Some(endorsement.checkpoint.origin().to_string());
    verdict.batch_time = batch.map(|batch| rfc3339(batch.time.0));
    let recency = anchor.recency(endorsement);
    let staleness = recency.staleness_of_saved_proof(SystemTime::now()).filter(|_| entries.is_none());
    verdict.stale = staleness.is_some();
    verdict.as_of = recency.as_of();
    verdict.dated_by = recency.dated_by;
    verdict.cosigners = endorsement.cosigners.iter().map(|cosigner| name(cosigner, &policy)).collect();

    let mut text = describe(&verified, &policy, &verdict);
    if let Some(name) = anchor.sole_operator(&endorsement.checkpoint) {
        text += &format!("\n  backed by    ONE OPERATOR, {name}: the proof is older than the council");
    }
    let file = names::shown(what);
    let (text, result) = match (entries, arguments.absent) {
        (None, true) => (format!("{file}: {text}"), Ok(())),
        (None, false) => {
            let advice = "nobody vouches for the file; give --absent if that is what you want to prove";
            (format!("{file}: {text}"), Err(Failure::CheckFailed(advice.into())))
        }
        (Some(entries), true) => {
            let reason = format!("the file was attested: first by entry {}", entries.first);
            (format!("{file}: {text}"), Err(Failure::CheckFailed(reason)))
        }
        (Some(_), false) => {
            let of_file = judge_file(what, &sha256, &anchor, trust, output)?;
            verdict.outcome = Some(of_file.outcome());
            let (answer, result) = conclude(&of_file, trust, output);
            (format!("{answer}\n  proof        {text}"), result)
        }
    };
    verdict.valid = result.is_ok();
    output.result(&verdict, || text);
    output.complain_of(staleness);
    result
}

/// Returns the verdict on a file in the log of its proof, which shows that somebody signed it, but not who.
fn judge_file(
    what: &Path,
    sha256: &Digest,
    anchor: &Anchor,
    trust: &Trust<'_>,
    output: Output,
) -> Result<Verdict, Failure> {
    let mut selection = Selection::default();
    let has_name = what.is_file() || files::reference(what).is_some();
    selection.paths.push(if has_name { what.into() } else { format!("sha256:{sha256}").into() });
    selection.receipt.clone_from(&trust.arguments.receipt);
    let logs = trust.logs(&trust.arguments.keys()?, Some(anchor), output)?;

    let mut found = None;
    Survey::of(&selection)?.verify(&logs, &|_| {}, |verdict| found = Some(verdict))?;
    let is_same_file = |verdict: &Verdict| verdict.path() == selection.paths[0];
    found
        .filter(is_same_file)
        .ok_or_else(|| Failure::Usage("--proof is for a file, not for its receipt".into()))
}

/// Returns the answer about an attested file, and the command's result.
fn conclude(verdict: &Verdict, trust: &Trust<'_>, output: Output) -> (String, Result<(), Failure>) {
    let has_only_proof = verdict.doubt() == Some(Doubt::NoEvidence)
        && !verdict.log_asked()
        && verdict.checks().all(|report| report.is_absent);
    let file = names::shown(verdict.path());
    let arguments = trust.arguments;
    match (has_only_proof, arguments.any_signer && arguments.predicate_type.is_none() && !arguments.strict) {
        (true, true) => (format!("{file}: attested (you accept ANY SIGNER), checked offline"), Ok(())),
        (true, false) => {
            let reason = "a proof doesn't show who signed: add the receipt or --node, or --any-signer for the date alone";
            let answer = format!("{file}: CAN'T CHECK\n{}", line("reason", reason).trim_end());
            (answer, Err(Failure::Incomplete(reason.into())))
        }
        (false, _) => Printer::new(trust, output).conclude(verdict),
    }
}

fn describe(verified: &VerifiedSubject, policy: &Policy, verdict: &SubjectVerdict) -> String {
    let VerifiedSubject { entries, endorsement, .. } = verified;
    let size = endorsement.checkpoint.size();
    let time = verdict.as_of.as_ref().map_or_else(String::new, |time| format!(", as of {time}"));
    let finding = match entries {
        None => format!("no attestation in this log names its SHA-256 digest before size {size}{time}"),
        Some(entries) => {
            let (first, count) = (entries.first, entries.count);
            format!("first attested by entry {first}, {count} in all before size {size}{time}")
        }
    };
    let log = printable(endorsement.checkpoint.origin().as_str());
    format!(
        "{finding}\n{}  scope        {NOT_DISCOVERED}\n  log          {log}\n{}",
        backers(&verdict.dated_by),
        cosigned_by(endorsement, policy)
    )
}
