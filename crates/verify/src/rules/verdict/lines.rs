//! The lines of a verdict: the log's answer about each receipt at hand, and which receipts are reported.

use std::sync::Arc;

use jurat_api::time::rfc3339_seconds;

use super::{Asked, Way};
use crate::{
    Failure,
    rules::{
        advice::Advice,
        anchor::Anchor,
        answers::Answers,
        assessment::{Assessment, VerifiedReceipt},
        criteria::Criteria,
        dated_by::{Date, DatedBy},
        report::Report,
        withdrawal::Withdrawal,
    },
};

/// The reason for refusing a receipt that the log contradicts.
pub(super) const FORKED: &str = "the receipt belongs to another history than this log, although both are signed: keep it as evidence of a fork";

/// Adds the reader's demands and the log's answer to the report on a genuine receipt.
pub(super) fn answer(given: &Assessment, criteria: &Criteria, asked: Option<Asked<'_>>) -> Assessment {
    let mut line = given.clone();
    let Some(genuine) = &given.genuine else { return line };
    let checkpoint = &genuine.verified.endorsement.checkpoint;
    let answers = asked.and_then(|asked| asked.answers.ok());
    let keys = answers.filter(|answers| answers.reaches(checkpoint)).and_then(|answers| answers.keys());

    let inner_type = given.report.manifest.as_ref().map(|manifest| manifest.predicate_type.as_str());
    let objection = criteria.objection(genuine, inner_type, keys);
    line.is_unwanted = objection.is_some();
    let is_named = criteria.names(&genuine.verified.attestor.key().into(), keys);
    line.report.pinned = is_named == Some(true);
    match (objection, asked) {
        (Some((check, reason)), _) => line.report.fail(check, reason, true),
        (None, Some(asked)) => {
            line.report = looked_up(line.report, genuine, asked);
            // Without records of keys, a pack leaves the question as open as a receipt does.
            let asks_about_keys = asked.way != Way::Pack || keys.is_some();
            if asks_about_keys && is_named.is_none() && line.report.valid {
                let (by, replay) = (&genuine.verified.attestor, Advice::Replay);
                line.report.fail(
                    "registry",
                    format!("this source can't prove the federation of {by}; {replay}"),
                    false,
                );
            }
        }
        (None, None) => {}
    }

    if let Some(answers) = answers.filter(|_| line.report.index.is_some()) {
        correct_date(&mut line, answers, &criteria.anchor);
    }

    // A report of a failed check has no index, and says nothing about the receipt.
    if let Some(operator) = criteria.anchor.sole_operator(checkpoint).filter(|_| line.report.index.is_some())
    {
        let confirming = answers.filter(|answers| answers.has_in_history(checkpoint) == Ok(true));
        let since = confirming.and_then(|answers| answers.council_since(&criteria.anchor));
        line.report.sole_operator = Some(operator.into());
        line.report.council_since = since.map(|time| rfc3339_seconds(time.0 / 1000));
    }
    line
}

/// Replaces a date that only former members give, if the log proves that the entry was ordered later.
fn correct_date(line: &mut Assessment, answers: &dyn Answers, anchor: &Anchor) {
    let Some(genuine) = line.genuine.as_mut().filter(|it| it.dated_by.former_members).map(Arc::make_mut)
    else {
        return;
    };
    let later = genuine.logged_by.and_then(|time| answers.date_if_later(&genuine.verified, time, anchor));
    let Some(Date { time, by }) = later else { return };
    genuine.logged_by = Some(time);
    genuine.dated_by = DatedBy { witnesses: std::mem::take(&mut genuine.dated_by.witnesses), ..by };
    line.report.no_later_than = Some(rfc3339_seconds(time.0 / 1000));
    line.report.dated_by = genuine.dated_by.clone();
}

fn looked_up(mut report: Report, genuine: &VerifiedReceipt, asked: Asked<'_>) -> Report {
    let manifest = report.manifest.take();
    let extended = asked.answers.map_err(Failure::clone).and_then(|answers| {
        let extends = answers.has_in_history(&genuine.verified.endorsement.checkpoint);
        Ok(extends.map_err(Failure::Incomplete)?.then_some(answers))
    });
    match extended {
        Ok(Some(answers)) => {
            report.attestor_key = answers.keys().and_then(|keys| {
                keys.standing(
                    genuine.verified.attestor.key(),
                    genuine.verified.index.value(),
                    genuine.logged_by,
                )
            });
            report.erased_by = answers.erased_by(&genuine.verified);
            report = report.with_withdrawal(answers.withdrawal(&genuine.attestation));
        }
        Ok(None) => report.fail("history", FORKED.into(), true),
        Err(failure) if asked.way == Way::Replay => {
            report.fail("registry", failure.to_string(), failure.is_negative());
        }
        Err(failure) => report = report.with_withdrawal(Withdrawal::unknown(failure.message())),
    }
    Report { manifest, ..report }
}

/// If one receipt counts, removes those that are beside the point, and the spare ones that add nothing.
pub(super) fn sift(mut lines: Vec<Assessment>) -> Vec<Assessment> {
    if !lines.iter().any(Assessment::counts) {
        return lines;
    }
    lines.retain(|line| !line.is_beside_the_point());

    let is_outdone = |spare: &Assessment| {
        lines.iter().any(|other| other.report.valid && (!spare.report.valid || other.precedes(spare)))
    };
    let outdone: Vec<bool> = lines.iter().map(|line| line.is_spare && is_outdone(line)).collect();
    lines.into_iter().zip(outdone).filter_map(|(line, is_outdone)| (!is_outdone).then_some(line)).collect()
}
