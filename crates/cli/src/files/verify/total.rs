//! The total for a folder or a pack, in place of one answer for each ordinary file.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::SystemTime,
};

use jurat_verify::{
    Author, Doubt, Outcome, Statement, Verdict,
    rules::{WithdrawalStatus, shortened},
};

use super::{
    answer::{self, Circumstances},
    lines::line,
};

/// Maximum number of untrusted files by the same signers that are listed as exceptions.
const MAX_LISTED: usize = 10;

/// The files of a folder or a pack so far.
#[derive(Default)]
pub(super) struct Total {
    /// Number of files whose answers were printed.
    shown: usize,
    trusted: Trusted,
    /// The answers for files whose only flaw is their signer. Only the end tells whether they are the rule or exceptions.
    untrusted: BTreeMap<GroupSummary, Vec<String>>,
}

/// The properties that a group of files shares.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupSummary {
    outcome: &'static str,
    lines: String,
}

impl Total {
    /// Holds back a file's answer. Returns false if the file is an exception, which the caller prints.
    pub(super) fn hold(&mut self, verdict: &Verdict, context: &Circumstances<'_>) -> bool {
        if !is_uneventful(verdict) {
            return false;
        }
        if context.refusal.is_none() && verdict.statement().is_some_and(Statement::is_plain) {
            self.trusted.add(verdict, context);
            return true;
        }
        let Some(summary) = GroupSummary::of_untrusted(verdict, context) else { return false };
        self.untrusted.entry(summary).or_default().push(answer::describe(verdict, context));
        true
    }

    pub(super) const fn count_shown(&mut self) {
        self.shown += 1;
    }

    /// Returns the remaining exceptions, and then the total.
    pub(super) fn describe(self) -> Vec<String> {
        let Self { shown, trusted, untrusted } = self;
        let all = shown + trusted.files + untrusted.values().map(Vec::len).sum::<usize>();
        if all <= 1 {
            return untrusted.into_values().flatten().chain(trusted.first_answer).collect();
        }

        let mut texts = Vec::new();
        let mut groups = Vec::new();
        for (summary, answers) in untrusted {
            if answers.len() > MAX_LISTED.min(all / 2) {
                groups.push((answers.len(), summary));
            } else {
                texts.extend(answers);
            }
        }
        if trusted.files > 0 {
            groups.push((trusted.files, trusted.summary()));
        }

        let shown = shown + texts.len();
        if groups.is_empty() {
            texts.push(format!("{all} files: all shown above"));
        }
        for (position, (files, GroupSummary { outcome, lines })) in groups.into_iter().enumerate() {
            let count = match (position, shown) {
                _ if files == all => format!("{all} files: all"),
                (0, 0) => format!("{all} files: {files}"),
                (0, _) => format!("{all} files: {shown} shown above, {files} more"),
                _ => format!("{files} more"),
            };
            texts.push(format!("{count} {outcome} (--details lists them)\n{}", lines.trim_end()));
        }
        texts
    }
}

/// Returns true if a file's answer has no correction, withdrawal or warning.
fn is_uneventful(verdict: &Verdict) -> bool {
    let is_unchanged = |author: &Author| {
        author.replaced.is_empty() && author.replaced_by.is_none() && author.withdrawals.is_empty()
    };
    verdict.warnings().is_empty()
        && verdict.account().is_some_and(|account| account.authors.iter().all(is_unchanged))
}

impl GroupSummary {
    /// Returns `None` if anything but its signers keeps a file from being an ordinary one.
    fn of_untrusted(verdict: &Verdict, context: &Circumstances<'_>) -> Option<Self> {
        let (outcome, last_line) = match (verdict.outcome(), verdict.doubt()) {
            (Outcome::UnknownSigner, _) if answer::other_type(verdict).is_none() => {
                ("by an UNKNOWN SIGNER", context.advice_on_signer())
            }
            (Outcome::Unchecked, Some(Doubt::KeyUnproven)) => {
                ("UNCHECKED", line("reason", &answer::reason(verdict)))
            }
            _ => return None,
        };

        // The account may lack the corrections and withdrawals of signers who are not trusted.
        let statements = verdict.statements_at_hand();
        let captions: BTreeSet<_> = statements.iter().filter_map(Statement::caption).collect();
        let mut withdrawals = verdict.checks().filter_map(|report| report.withdrawal.as_ref());
        let is_ordinary = verdict.statement().is_none()
            && !statements.is_empty()
            && statements.iter().all(Statement::is_plain)
            && captions.len() <= 1
            && withdrawals.all(|it| it.status != WithdrawalStatus::Withdrawn);
        if !is_ordinary {
            return None;
        }
        let signers: BTreeSet<_> =
            statements.iter().map(|it| line("signed by", &answer::signer(it, false))).collect();
        Some(Self { outcome, lines: answer::limited(Vec::from_iter(signers)) + &last_line })
    }
}

/// The ordinary files that are trusted.
#[derive(Default)]
struct Trusted {
    files: usize,
    /// True if the log was not asked about one of them.
    is_offline: bool,
    /// The first file's answer, which is no longer than a summary of that file alone.
    first_answer: Option<String>,
    signers: BTreeSet<String>,
    /// The oldest checkpoint's time, with its line. The total holds only up to that time.
    oldest_check: Option<(SystemTime, String)>,
    /// The lines that limit what "trusted" means for any of the files.
    caveats: BTreeSet<String>,
}

impl Trusted {
    fn add(&mut self, verdict: &Verdict, context: &Circumstances<'_>) {
        self.files += 1;
        self.is_offline |= !verdict.log_asked();
        self.first_answer.get_or_insert_with(|| answer::describe(verdict, context));
        self.signers.extend(
            verdict.statement().map(|it| line("signed by", &answer::signer(it, !context.is_any_signer))),
        );
        let check = verdict.as_of().zip(answer::checked(verdict));
        self.oldest_check = self.oldest_check.take().into_iter().chain(check).min();
        self.caveats.extend(verdict.vouchers().map(|words| line("backed by", &words)));
        if verdict.statement().is_some_and(|it| it.dated_by().former_members) {
            self.caveats.insert(line("dated by", "former members or keys alone, for one or more files"));
        }
        self.caveats.extend(answer::not_checked(verdict));
        let types = verdict.further_statements().map(|it| shortened(it.predicate_type()));
        self.caveats.extend(types.map(|kind| line("also states", &kind)));
    }

    fn summary(self) -> GroupSummary {
        let mut lines = answer::limited(Vec::from_iter(self.signers));
        lines.extend(self.oldest_check.map(|(_, line)| line));
        lines.extend(self.caveats);
        GroupSummary { outcome: if self.is_offline { "trusted, checked offline" } else { "trusted" }, lines }
    }
}
