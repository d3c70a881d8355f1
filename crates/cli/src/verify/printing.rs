//! Output of verdicts, after the log that the user named has confirmed them.

use std::time::SystemTime;

use jurat_verify::{
    Anchor, Doubt, Log, Outcome, Verdict, Verifier,
    internal::{Assessment, Report},
};

pub(crate) use super::words::refusal;
use super::{
    Arguments, indirect,
    tally::{Refused, Tally},
    words,
};
use crate::{
    Failure,
    advice::with_flags,
    log_source::{lookup_at_node, warn_if_stale},
    names,
    network::tell_once,
    output::Output,
    registry::replay_all,
};

const ONE_EPOCH: &str = "a policy holds for one epoch: if the council has changed since the receipt, verify with --council COUNCIL.json";

const NOT_REMEMBERED: &str = "the receipt is genuine, but your settings don't trust its signer; if you know the key from its owner, add it with 'jurat use --attestor'";

const REPLACED: &str = "a statement was withdrawn, but another one vouches for its file; --strict judges the file instead of each receipt";

/// Prints verdicts, and counts them for the exit code.
pub(super) struct Printer<'a> {
    arguments: &'a Arguments,
    output: Output,
    log: Option<Log>,
    tally: Tally,
    refused: Refused,
}

impl<'a> Printer<'a> {
    pub(super) fn new(arguments: &'a Arguments, output: Output) -> Self {
        Self { arguments, output, log: None, tally: Tally::default(), refused: Refused::default() }
    }

    /// Opens the log, if the user named one.
    pub(super) fn ask_log(&mut self, anchor: &Anchor) -> Result<(), Failure> {
        let lookup = match (&self.arguments.registry, &self.arguments.node) {
            (Some(log), _) => replay_all(log, anchor),
            (None, Some(node)) => lookup_at_node(node, Some(anchor)),
            (None, None) => return Ok(()),
        };
        match &lookup {
            Ok(lookup) => warn_if_stale(lookup, self.output),
            Err(failure @ Failure::Usage(_)) => return Err(failure.clone()),
            Err(_) => {}
        }
        self.log = Some(Log::new(lookup, self.arguments.registry.is_some()));
        Ok(())
    }

    pub(super) fn verdict(&mut self, verifier: &Verifier, mut verdict: Verdict) {
        if let Some(log) = &self.log {
            verdict = verifier.confirm(verdict, log, SystemTime::now());
        }
        for other in verdict.left_out() {
            let [other, file] = [other, verdict.path()].map(names::shown);
            self.output.complain(&format!("left out: {other} (about other content than {file} has)"));
        }
        let refused = verdict.trusted().err().filter(|_| self.arguments.strict);
        if refused.is_some() {
            self.refused.count(verdict.outcome());
        }

        let mut lines = verdict.lines();
        if self.log.is_none() && !self.arguments.federation.is_empty() {
            leave_unpinned_open(&mut lines);
        }
        for Assessment { report, source, .. } in &mut lines {
            if matches!(report.failed, Some("subject" | "attestation"))
                && let Some(reason) = indirect::explain(&report.file, source)
            {
                report.fail("receipt", reason, false);
            }
            if report.failed == Some("attestor") && self.arguments.has_remembered_signers {
                tell_once(NOT_REMEMBERED);
            }
            if report.failed == Some("withdrawn") && verdict.trusted().is_ok() && !self.arguments.strict {
                tell_once(REPLACED);
            }
            add_advice(report);
        }
        for (line, text) in lines.iter().zip(words::texts(&verdict, &lines, refused.as_ref())) {
            self.tally.count(&line.report);
            self.output.result(&line.report, || text);
        }
    }

    /// Prints a report that belongs to no verdict: on a pack as a whole, or on a file without a usable policy.
    pub(super) fn report(&mut self, mut report: Report, text: Option<String>) {
        if !report.valid {
            let outcome = if report.checked { Outcome::Invalid } else { Outcome::Unchecked };
            report.conclusion.outcome = Some(outcome);
            report.conclusion.doubt = (!report.checked).then_some(Doubt::NoEvidence);
            report.conclusion.outcome_reason.clone_from(&report.reason);
            self.refused.count(outcome);
        }
        add_advice(&mut report);
        self.tally.count(&report);
        self.output.result(&report, || text.unwrap_or_else(|| refusal(&report)));
    }

    pub(super) fn finish(&self) -> Result<(), Failure> {
        if self.tally.all == 0 {
            return Err(Failure::Unreachable("there is no file to check".into()));
        }
        if self.arguments.strict { self.refused.outcome() } else { self.tally.outcome() }
    }
}

/// Keeps the receipts of unpinned keys from passing. Offline, a trusted federation's attestor looks like any stranger.
fn leave_unpinned_open(lines: &mut Vec<Assessment>) {
    let is_open = |line: &Assessment| line.report.valid && !line.report.pinned;
    if lines.iter().any(|line| line.report.valid && line.report.pinned) {
        lines.retain(|line| !is_open(line));
    }
    for line in lines.iter_mut().filter(|line| is_open(line)) {
        let reason =
            "only the log can tell whether its signer belongs to a federation that you trust: add --online";
        line.report.fail("registry", reason.into(), false);
    }
}

fn add_advice(report: &mut Report) {
    for reason in report.reason.iter_mut().chain(&mut report.conclusion.outcome_reason) {
        *reason = with_flags(reason);
    }
    if report.may_need_history {
        tell_once(ONE_EPOCH);
    }
}
