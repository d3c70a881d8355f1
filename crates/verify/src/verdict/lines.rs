//! The lines of a verdict: the log's answer about each receipt at hand, and which receipts are reported.

use super::Asked;
use crate::{
    Failure, Verifier,
    advice::Advice,
    assessment::{Assessment, Holds},
    lookup::Lookup,
    report::Report,
    withdrawal::{Status, Withdrawal},
};

/// The reason for refusing a receipt that the log contradicts.
pub(super) const FORKED: &str = "the receipt belongs to another history than this log, although both are signed: keep it as evidence of a fork";

/// Adds the reader's demands and the log's answer to the report on a genuine receipt.
pub(super) fn answer(given: &Assessment, verifier: &Verifier, asked: Option<Asked<'_>>) -> Assessment {
    let mut line = given.clone();
    let Some(holds) = &given.holds else { return line };
    let covers = |lookup: &&Lookup| lookup.mismatch(&holds.verified.endorsement.checkpoint).is_none();
    let lookup = asked.and_then(|asked| asked.lookup.ok().filter(covers));

    let inner_type = given.report.manifest.as_ref().map(|manifest| manifest.predicate_type.as_str());
    let objection = verifier.objection(holds, inner_type, lookup);
    line.is_unwanted = objection.is_some();
    let is_named = verifier.names(&holds.verified.attestor.key().into(), lookup);
    line.report.pinned = is_named == Some(true);
    match (objection, asked) {
        (Some((check, reason)), _) => line.report.fail(check, reason, true),
        (None, Some(asked)) => {
            line.report = looked_up(line.report.without_withdrawal(), holds, asked);
            if let Some(packed) =
                given.report.withdrawal.as_ref().filter(|packed| prevails(packed, &line.report))
            {
                line.report = line.report.with_withdrawal(packed.clone());
            }
            if is_named.is_none() && line.report.valid {
                let (by, replay) = (&holds.verified.attestor, Advice::Replay);
                line.report.fail(
                    "registry",
                    format!("this source can't prove the federation of {by}; {replay}"),
                    false,
                );
            }
        }
        (None, None) => {}
    }
    line
}

fn looked_up(mut report: Report, holds: &Holds, asked: Asked<'_>) -> Report {
    let manifest = report.manifest.take();
    let extended = asked.lookup.map_err(Failure::clone).and_then(|lookup| {
        let extends = lookup.has_in_history(&holds.verified.endorsement.checkpoint);
        Ok(extends.map_err(Failure::Unreachable)?.then_some(lookup))
    });
    match extended {
        Ok(Some(lookup)) => {
            report.attestor_key = lookup.standing(
                holds.verified.attestor.key(),
                holds.verified.index.value(),
                holds.logged_by(),
            );
            report.erased_by = lookup.erased_by(&holds.verified);
            report = report.with_withdrawal(lookup.withdrawal(&holds.attestation));
        }
        Ok(None) => report.fail("history", FORKED.into(), true),
        Err(failure) if asked.is_replay => {
            report.fail("registry", failure.to_string(), matches!(failure, Failure::False(_)));
        }
        Err(failure) => report = report.with_withdrawal(Withdrawal::unknown(failure.message())),
    }
    Report { manifest, ..report }
}

/// Returns true if a pack's answer replaces that of the reader's log. An older log can't settle a doubt.
fn prevails(packed: &Withdrawal, report: &Report) -> bool {
    match packed.status {
        Status::Withdrawn => true,
        Status::Unknown => {
            report.valid && report.withdrawal.as_ref().is_some_and(|told| told.log_size < packed.log_size)
        }
        Status::NotWithdrawn => false,
    }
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
