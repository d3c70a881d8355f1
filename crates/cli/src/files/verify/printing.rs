//! Output of verdicts, and the exit code that follows from them.

use std::{
    io::{self, IsTerminal as _},
    path::Path,
    time::SystemTime,
};

use jurat_verify::{Doubt, Log, Outcome, Question, Tally, Verdict, Verifier, internal::Report};

use super::{Arguments, Trust, answer, indirect, total::Total, words};
use crate::{
    Failure, names,
    shared::{advice::with_flags, network::tell_once, output::Output},
};

const ONE_EPOCH: &str = "a policy holds for one epoch: if the council has changed since the receipt, verify with --council COUNCIL.json";

const REPLACED: &str = "a statement was withdrawn, but another one vouches for its file; --strict judges the file instead of each receipt";

/// Prints verdicts, and counts them for the exit code.
pub(super) struct Printer<'a> {
    arguments: &'a Arguments,
    /// Advice for a signer who is not trusted.
    advice_on_signer: Option<&'static str>,
    output: Output,
    /// True if each file gets one short answer, and not a report on each receipt.
    is_brief: bool,
    /// The log that confirms the verdicts of a pack.
    log: Option<&'a Log>,
    tally: Tally,
    /// The files of folders or of one pack, if they get a total instead of short answers.
    total: Option<Total>,
    /// The number of answers and reports so far.
    printed: usize,
    /// True if the last answer has said why its file fails.
    is_explained: bool,
    /// Advice about the first picture that is changed or unknown.
    advice_on_copy: Option<String>,
}

impl<'a> Printer<'a> {
    pub(super) fn new(trust: &Trust<'a>, output: Output) -> Self {
        let arguments = trust.arguments;
        let is_brief = !arguments.details && !output.is_json() && io::stdout().is_terminal();
        let tally = if arguments.strict { Tally::strict() } else { Tally::of_receipts() };
        let has_many = arguments.pack || arguments.files.iter().any(|path| path.is_dir());
        Self {
            arguments,
            advice_on_signer: trust.advice_on_signer(),
            output,
            is_brief,
            log: None,
            tally,
            total: (is_brief && has_many).then(Total::default),
            printed: 0,
            is_explained: false,
            advice_on_copy: None,
        }
    }

    pub(super) const fn confirm_with(&mut self, log: Option<&'a Log>) {
        self.log = log;
    }

    /// Prints a verdict of a pack, after the log has confirmed it if the user asked for that.
    pub(super) fn verdict(&mut self, verifier: &Verifier, verdict: Verdict) {
        self.print(match self.log {
            Some(log) => verifier.confirm(verdict, log, SystemTime::now()),
            None => verdict,
        });
    }

    pub(super) fn print(&mut self, mut verdict: Verdict) {
        for other in verdict.left_out() {
            let [other, file] = [other, verdict.path()].map(names::shown);
            self.output.complain(&format!("left out: {other} (about other content than {file} has)"));
        }
        let explanation = verdict.explain_mismatches(indirect::explain);
        self.tally.count(&verdict);
        self.printed += 1;
        let is_unsigned = verdict.statement().is_none() && verdict.statements_at_hand().is_empty();
        if is_unsigned && !verdict.is_of_unknown_log() && self.advice_on_copy.is_none() {
            self.advice_on_copy = crate::files::find::advice_on_copy(verdict.path());
        }

        let (is_strict, advice) = (self.arguments.strict, self.advice_on_signer);
        let mut lines = verdict.counted_lines();
        for line in &mut lines {
            if let Some(advice) = advice.filter(|_| line.report.failed == Some("attestor") && !self.is_brief)
            {
                tell_once(&format!("the receipt is genuine, but {advice}"));
            }
            if line.report.failed == Some("withdrawn")
                && verdict.trusted().is_ok()
                && !is_strict
                && !self.is_brief
            {
                tell_once(REPLACED);
            }
            add_advice(&mut line.report);
        }

        if self.is_brief {
            self.is_explained = is_strict
                || verdict.outcome() != Outcome::Trusted
                || !answer::withdrawn_entries(&verdict).is_empty();
            let context = answer::Context { is_strict, explanation: explanation.as_deref(), advice };
            let text = answer::describe(&verdict, &context);
            if let Some(total) = &mut self.total {
                let is_named = self.arguments.files.iter().any(|path| path == verdict.path());
                if !is_named && total.hold(&verdict, &text, &context) {
                    return;
                }
                total.count_shown();
            }
            self.output.say(&text);
            return;
        }
        let refused = verdict.trusted().err().filter(|_| is_strict);
        for (line, text) in lines.iter().zip(words::texts(&verdict, &lines, refused.as_ref())) {
            self.output.result(&line.report, || text);
        }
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
        }
        add_advice(&mut report);
        self.tally.count_report(&report);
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
        self.output.complain_of(self.advice_on_copy.clone());
        let reword = |message| match self.tally.refused() {
            // One answer needs no summary.
            _ if self.printed == 1 && self.is_explained => String::new(),
            1 if self.arguments.strict => "--strict refuses 1 file".into(),
            all @ 2.. if self.arguments.strict => format!("--strict refuses {all} files"),
            _ => message,
        };
        self.tally.result().map_err(|failure| failure.map(reword))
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
