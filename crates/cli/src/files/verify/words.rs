//! The long report of `--details`: every check of each receipt.

use std::path::Path;

use jurat_log::{Verified, fingerprint};
use jurat_text::names;
use jurat_verify::{
    Verdict,
    rules::{Assessment, Report, VerifiedReceipt, WithdrawalStatus, claim},
};

use super::{
    answer::{self, Circumstances},
    lines::{complaint, cosigned_by, line, ordered},
    manifest_report,
};

/// Describes a file: its headline, each reported receipt, and the grounds of its outcome.
pub(super) fn describe(verdict: &Verdict, lines: &[Assessment], context: &Circumstances<'_>) -> String {
    let is_shown = |index| lines.iter().any(|line| line.report.index == Some(index));
    let unshown_finding = verdict.finding().filter(|finding| !is_shown(finding.index()));

    let mut ending = String::new();
    if let Some(finding) = unshown_finding {
        ending += &line("FINDING", &finding.to_string());
    } else if let Some(statement) = verdict.statement().filter(|statement| !is_shown(statement.index())) {
        ending += &line("see also", &statement.to_string());
        ending.extend(verdict.vouchers().map(|words| line("backed by", &words)));
    }
    ending += &answer::further_statements(verdict);
    ending.extend(verdict.doubtful_corrections().map(|warning| line("WARNING", &warning)));
    if verdict.strangers() > 0 && lines.iter().any(|line| line.report.pinned) {
        ending += &line("others", &format!("statements that don't count: {}", verdict.strangers()));
    }
    if verdict.log_asked()
        && verdict.statement().is_some()
        && verdict.path().is_dir()
        && !verdict.covers_parts()
    {
        ending += &line("NOT CHECKED", "findings about single files in the folder; name a file to see them");
    }
    ending += &line("outcome", &format!("{} ({})", verdict.outcome(), verdict.basis()));

    let mut text = answer::headline(verdict, context);
    for Assessment { report, genuine, source, .. } in lines.iter().filter(|line| !line.report.is_absent) {
        text += &line("evidence", &format!("{}: {}", names::shown(source), result(report)));
        match genuine.as_ref().filter(|_| report.index.is_some()) {
            Some(genuine) => text += &(describe_genuine(report, genuine) + "\n"),
            None => text.extend(report.manifest.as_deref().map(manifest_report::describe)),
        }
        text.extend(report.notes.iter().map(|(label, value)| line(label, value)));
    }
    (text + &ending).trim_end().into()
}

/// Returns the result of one receipt.
fn result(report: &Report) -> String {
    let (check, reason) = (report.failed.unwrap_or_default(), report.reason.as_deref().unwrap_or_default());
    match report.withdrawal.as_ref().map(|withdrawal| withdrawal.status) {
        Some(WithdrawalStatus::Withdrawn) => "WITHDRAWN".into(),
        _ if report.valid => {
            reservation(report).map_or_else(|| "genuine".into(), |but| format!("genuine, but {but}"))
        }
        _ if report.checked => format!("{check} check failed: {reason}"),
        _ => format!("can't check: {reason}"),
    }
}

/// Describes a failure that belongs to no verdict.
pub(super) fn refusal(report: &Report) -> String {
    let (check, reason) = (report.failed.unwrap_or_default(), report.reason.as_deref().unwrap_or_default());
    complaint(&names::shown(&report.file), report.checked, check, reason)
}

/// Describes a genuine receipt.
fn describe_genuine(report: &Report, VerifiedReceipt { verified, rule, .. }: &VerifiedReceipt) -> String {
    let mut text = signer(report, verified);
    text += &statement(report, verified);

    let checkpoint = &verified.endorsement.checkpoint;
    text += &ordered(&verified.endorsement, report.no_later_than.as_deref(), &report.dated_by);
    text +=
        &line("log", &format!("{}, entry {} of {}", checkpoint.origin(), verified.index, checkpoint.size()));
    if let Some(decision) = report.erased_by {
        text += &line(
            "ERASED",
            &format!("the council erased this entry by decision {decision}; the receipt stays genuine"),
        );
    }
    if let Some((epoch, network)) = &rule.council {
        text += &line("council", &format!("epoch {epoch} of network {network}"));
    }
    text.extend(report.vouchers().map(|words| line("backed by", &words)));
    text + &cosigned_by(&verified.endorsement, &rule.policy)
}

/// Returns the gravest doubt about a genuine receipt.
fn reservation(report: &Report) -> Option<&str> {
    let suspect = report.attestor_key.as_ref().filter(|key| key.signed_after_theft);
    if let Some(key) = suspect {
        Some(if key.shown.stolen_since.is_some() {
            "its key was reported STOLEN"
        } else {
            "its key may have been STOLEN"
        })
    } else if report.withdrawal.as_ref().is_some_and(|withdrawal| withdrawal.is_hearsay) {
        Some("another key claims to withdraw it")
    } else {
        report.caveat.as_deref()
    }
}

fn signer(report: &Report, verified: &Verified) -> String {
    let attestor = &verified.attestor;
    let is_enrolled = report.attestor_key.as_ref().is_some_and(|key| key.shown.federation.is_some());
    let identity = if report.pinned && is_enrolled {
        "a key that you pinned, by itself or by its federation".into()
    } else if report.pinned {
        "a key that you pinned".into()
    } else {
        format!("NOT CHECKED: a key that calls itself {}; --attestor pins one", attestor.name())
    };
    let note = if verified.name_is_signed() { "" } else { "  (the signature covers the key, not the name)" };

    let mut text = line("identity", &identity);
    text += &line("fingerprint", &fingerprint(attestor.key()));
    text += &line("attested by", &format!("{attestor}{note}"));
    match &report.attestor_key {
        Some(key) => text.extend(key.lines().iter().map(|(label, value)| line(label, value))),
        None if report.withdrawal.is_some() => {
            text += &line("key", "whether it was revoked is not known; --registry can tell");
        }
        None => {}
    }
    text
}

fn statement(report: &Report, verified: &Verified) -> String {
    let mut text = match report.subject_name.as_deref().map(|name| names::shown(Path::new(name))) {
        name if report.renamed => {
            let name = jurat_verify::rules::other_name(name.as_deref());
            line("WARNING", &format!("the file was attested under another name{name}"))
        }
        Some(name) => line("signed name", &name),
        None => String::new(),
    };
    text += &match (&report.manifest, verified.statement.predicate_type()) {
        (Some(manifest), _) => manifest_report::describe(manifest),
        (None, kind @ jurat_verify::rules::manifest::PREDICATE_TYPE) => {
            line("statement", &format!("{kind}; the files that this manifest lists were NOT CHECKED"))
        }
        (None, kind) => line("statement", kind),
    };
    if let Some(claim) =
        verified.statement.predicate().and_then(|predicate| claim(predicate, &verified.attestor))
    {
        text += &line("says", &claim);
    }
    if let Some(withdrawal) = &report.withdrawal {
        text += &line("status", &withdrawal.describe());
    }
    text
}
