//! Output of verdicts, and the exit code that follows from them.

use std::{collections::BTreeSet, path::Path};

use jurat_text::names;
use jurat_verify::{Doubt, Outcome, Question, Tally, Verdict, rules::Report};

use super::{Arguments, Trust, answer, indirect, total::Total, words};
use crate::{
    Failure,
    shared::{network::tell_once, output::Output},
};

const ONE_EPOCH: &str = "a policy holds for one epoch: if the council has changed since the receipt, verify with --council COUNCIL.json";

const OFFLINE: &str = "the log gave no current response; --offline checks without it, and so misses withdrawals, findings and thefts";

const ONLINE: &str = "--online asks the log about a file without a receipt, and so tells the node its digest";

/// Prints verdicts, and counts them for the exit code.
pub(super) struct Printer<'a> {
    arguments: &'a Arguments,
    /// Advice for a signer who is not trusted.
    advice_on_signer: Option<&'static str>,
    /// False if a file without evidence was not looked up.
    asks_about_any_file: bool,
    output: Output,
    tally: Tally,
    /// The files of folders or of one pack, if they get a total instead of short answers.
    total: Option<Total>,
    /// The number of answers and reports so far.
    printed: usize,
    /// Advice on flags, which follows the last file.
    advice: BTreeSet<&'static str>,
    /// Advice about the first picture that is changed or unknown.
    advice_on_copy: Option<String>,
}

impl<'a> Printer<'a> {
    pub(super) fn new(trust: &Trust<'a>, output: Output) -> Self {
        let arguments = trust.arguments;
        let has_many = arguments.pack || arguments.files.iter().any(|path| path.is_dir());
        Self {
            arguments,
            advice_on_signer: trust.advice_on_signer(),
            asks_about_any_file: trust.asks_about_any_file() || arguments.registry.is_some(),
            output,
            tally: if arguments.strict { Tally::strict() } else { Tally::default() },
            total: (has_many && !arguments.details && !output.is_json()).then(Total::default),
            printed: 0,
            advice: BTreeSet::new(),
            advice_on_copy: None,
        }
    }

    pub(super) fn accepts(&self, verdict: &Verdict) -> bool {
        self.tally.judge(verdict).is_ok()
    }

    /// Counts a verdict, and returns what the answer about it needs.
    fn count<'c>(&mut self, verdict: &Verdict, explanation: Option<&'c str>) -> answer::Circumstances<'c> {
        self.tally.count(verdict);
        self.printed += 1;
        let is_unsigned = verdict.statement().is_none() && verdict.statements_at_hand().is_empty();
        if is_unsigned && !verdict.is_of_unknown_log() && self.advice_on_copy.is_none() {
            self.advice_on_copy = crate::files::find::advice_on_copy(verdict.path());
        }
        self.advice.extend(match verdict.doubt().filter(|_| verdict.log_asked()) {
            // Even an old response shows more than none.
            Some(Doubt::Stale | Doubt::Incomplete) if verdict.as_of().is_none() => Some(OFFLINE),
            Some(Doubt::NoEvidence) if !self.asks_about_any_file => {
                verdict.checks().all(|report| report.is_absent).then_some(ONLINE)
            }
            _ => None,
        });

        answer::Circumstances {
            refusal: self.tally.judge(verdict).err(),
            is_any_signer: self.arguments.any_signer,
            explanation: explanation.filter(|_| verdict.outcome() == Outcome::Invalid),
            advice: self
                .advice_on_signer
                .filter(|_| verdict.statement().is_none() && answer::other_type(verdict).is_none()),
        }
    }

    pub(super) fn print(&mut self, mut verdict: Verdict) {
        for other in verdict.left_out() {
            let [other, file] = [other, verdict.path()].map(names::shown);
            self.output.complain(&format!("left out: {other} (about other content than {file} has)"));
        }
        let explanation = verdict.explain_mismatches(indirect::explain);
        let context = self.count(&verdict, explanation.as_deref());
        verdict.checks().for_each(advise);

        if self.output.is_json() || self.arguments.details {
            let mut lines = verdict.lines();
            for line in &mut lines {
                line.report.conclusion.valid = context.refusal.is_none();
            }
            if let Some(advice) = context.advice.filter(|_| verdict.outcome() == Outcome::UnknownSigner) {
                tell_once(&format!("the receipt is genuine, but {advice}"));
            }
            if !self.output.is_json() {
                return self.output.say(&words::describe(&verdict, &lines, &context));
            }
            for line in &lines {
                self.output.result(&line.report, String::new);
            }
            return;
        }

        if let Some(total) = &mut self.total {
            let is_named = self.arguments.files.iter().any(|path| path == verdict.path());
            if !is_named && total.hold(&verdict, &context) {
                return;
            }
            total.count_shown();
        }
        self.output.say(&answer::describe(&verdict, &context));
    }

    /// Returns the short answer about the command's only file, and the command's result.
    pub(super) fn conclude(mut self, verdict: &Verdict) -> (String, Result<(), Failure>) {
        let context = self.count(verdict, None);
        (answer::describe(verdict, &context), self.finish())
    }

    /// Reports a file that can't be checked, because the history or the policy can't be used.
    pub(super) fn unverifiable(&mut self, file: &Path, failure: &Failure) {
        self.report(Report::unchecked(file, "policy", failure.message().into()), None);
    }

    /// Prints a report that belongs to no verdict: on a pack as a whole, or on a file without a usable policy.
    pub(super) fn report(&mut self, mut report: Report, text: Option<String>) {
        if !report.valid {
            let outcome = if report.checked { Outcome::Invalid } else { Outcome::Unchecked };
            report.conclusion.outcome = Some(outcome);
            report.conclusion.doubt = (!report.checked).then_some(Doubt::NoEvidence);
            report.conclusion.outcome_reason.clone_from(&report.reason);
            report.conclusion.not_asked = vec![Question::Findings, Question::Withdrawals, Question::Keys];
            self.tally.refuse(outcome);
        }
        advise(&report);
        self.printed += 1;
        self.output.result(&report, || text.unwrap_or_else(|| words::refusal(&report)));
    }

    /// Prints the total of the files so far, and starts a new one.
    pub(super) fn sum_up(&mut self) {
        let Some(total) = &mut self.total else { return };
        for text in std::mem::take(total).describe() {
            self.output.say(&text);
        }
    }

    pub(super) fn finish(&mut self) -> Result<(), Failure> {
        self.sum_up();
        self.output.complain_of(self.advice.iter().map(|advice| (*advice).to_owned()));
        self.output.complain_of(self.advice_on_copy.clone());
        // One answer needs no summary.
        let is_explained = self.printed == 1 && self.tally.refused() == 1 && !self.output.is_json();
        self.tally
            .result()
            .map_err(|failure| if is_explained { failure.map(|_| String::new()) } else { failure })
    }
}

fn advise(report: &Report) {
    if report.may_need_history {
        tell_once(ONE_EPOCH);
    }
}
