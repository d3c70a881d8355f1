//! One answer for many files, which is the exit code of `jurat verify`.

use super::{NotTrusted, Verdict};
use crate::{
    Failure,
    rules::{outcome::Outcome, statement::Statement},
};

/// Sums up verdicts, as the exit code of `jurat verify` does.
///
/// The default demands that every file is [trusted under any name](Verdict::trusted_under_any_name).
#[derive(Debug, Default)]
pub struct Tally {
    is_strict: bool,
    files: usize,
    /// The number of files that are not accepted.
    refused: usize,
    /// The number of those that are unchecked.
    unchecked: usize,
    /// True if one of those has changed, or has forged evidence.
    has_invalid: bool,
}

impl Tally {
    /// Demands that every file is [trusted](Verdict::trusted) under its signed name, as `jurat verify --strict` does.
    pub fn strict() -> Self {
        Self { is_strict: true, ..Self::default() }
    }

    /// Returns the statement by which a file passes, without counting it.
    pub fn judge<'a>(&self, verdict: &'a Verdict) -> Result<&'a Statement, NotTrusted> {
        if self.is_strict { verdict.trusted() } else { verdict.trusted_under_any_name() }
    }

    /// Adds a file's verdict.
    pub fn count(&mut self, verdict: &Verdict) {
        match self.judge(verdict) {
            Ok(_) => self.files += 1,
            Err(_) => self.refuse(verdict.outcome()),
        }
    }

    /// Adds a failure that has no verdict, such as a pack that is damaged or incomplete.
    pub fn refuse(&mut self, outcome: Outcome) {
        self.files += 1;
        self.refused += 1;
        self.unchecked += usize::from(outcome == Outcome::Unchecked);
        self.has_invalid |= outcome == Outcome::Invalid;
    }

    /// The number of files that don't pass.
    pub const fn refused(&self) -> usize {
        self.refused
    }

    /// Returns [`Failure::CheckFailed`] if a file is invalid, or else [`Failure::NotTrusted`] if one is refused. Otherwise it
    /// returns [`Failure::Incomplete`] if one can't be checked, and [`Failure::NotFound`] if there was none.
    pub fn result(&self) -> Result<(), Failure> {
        let some = |count: usize| match self.files {
            1 => "the file".to_owned(),
            files => format!("{count} of {files} files"),
        };
        let refusal = if self.has_invalid { Failure::CheckFailed } else { Failure::NotTrusted };
        match (self.refused - self.unchecked, self.unchecked) {
            _ if self.files == 0 => Err(Failure::NotFound("there is no file to check".into())),
            (0, 0) => Ok(()),
            (0, unchecked) => Err(Failure::Incomplete(format!("{} can't be checked", some(unchecked)))),
            (bad, 0) => Err(refusal(format!("{} failed the check", some(bad)))),
            (bad, unchecked) => {
                Err(refusal(format!("{} failed the check, and {unchecked} can't be checked", some(bad))))
            }
        }
    }
}
