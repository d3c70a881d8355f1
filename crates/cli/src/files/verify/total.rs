//! The total that a terminal shows for a folder, in place of one answer for each ordinary file.

use std::{collections::BTreeSet, time::SystemTime};

use jurat_verify::{Author, Statement, Verdict};

use super::{answer, lines::line};

/// Returns true if a file is trusted, and its answer has no correction, withdrawal or warning.
pub(super) fn is_ordinary(verdict: &Verdict) -> bool {
    let is_unchanged = |author: &Author| author.replaced.is_empty() && author.withdrawals.is_empty();
    verdict.trusted().is_ok()
        && verdict.statement().is_some_and(Statement::is_plain)
        && verdict.warnings().is_empty()
        && verdict.account().is_some_and(|account| account.authors.iter().all(is_unchanged))
}

/// A summary of the ordinary files.
#[derive(Default)]
pub(super) struct Total {
    files: usize,
    /// The first file's answer, which is no longer than a summary of that file alone.
    first_answer: Option<String>,
    signers: BTreeSet<String>,
    /// The oldest checkpoint's time, with its line. The total holds only up to that time.
    oldest_check: Option<(SystemTime, String)>,
    /// The lines that limit what "trusted" means for any of the files.
    caveats: BTreeSet<String>,
}

impl Total {
    pub(super) fn add(&mut self, verdict: &Verdict, answer: String) {
        self.files += 1;
        self.first_answer.get_or_insert(answer);
        self.signers.extend(verdict.statement().map(|it| line("signed by", &answer::signer(it, true))));
        let check = verdict.as_of().zip(answer::checked(verdict));
        self.oldest_check = self.oldest_check.take().into_iter().chain(check).min();
        self.caveats.extend(verdict.vouchers().map(|words| line("backed by", &words)));
        self.caveats.extend(answer::not_checked(verdict));
    }

    /// Describes the ordinary files among `all` that were checked.
    pub(super) fn describe(&self, all: usize) -> Option<String> {
        if all <= 1 {
            return self.first_answer.clone();
        }
        let mut text = match (self.files, all - self.files) {
            (0, _) => format!("{all} files: all shown above"),
            (_, 0) => format!("{all} files: all trusted (--details lists them)\n"),
            (rest, shown) => {
                format!("{all} files: {shown} shown above, {rest} more trusted (--details lists them)\n")
            }
        };
        text += &answer::limited(self.signers.iter().cloned().collect());
        text.extend(self.oldest_check.iter().map(|(_, line)| line.as_str()));
        text.extend(self.caveats.iter().map(String::as_str));
        Some(text.trim_end().into())
    }
}
