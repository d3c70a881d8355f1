//! One answer for many files, which is the exit code of `jurat verify`.

use std::collections::BTreeSet;

use super::Verdict;
use crate::{Failure, Outcome, Question, advice::Advice, assessment::Assessment, report::Report};

/// Sums up verdicts, as the exit code of `jurat verify` does.
#[derive(Debug)]
pub struct Tally {
    is_strict: bool,
    receipts: Receipts,
    /// The number of files that are not [trusted](Verdict::trusted).
    refused: usize,
    /// The number of those that are unchecked.
    unchecked: usize,
}

/// Counts the checked receipts, those that are not valid, and those that could not be checked.
#[derive(Debug, Default)]
struct Receipts {
    all: usize,
    bad: usize,
    /// The checks that the bad ones failed.
    failed: BTreeSet<Option<&'static str>>,
    unchecked: usize,
}

impl Tally {
    /// Demands that every file is [trusted](Verdict::trusted), as `jurat verify --strict` does.
    pub fn strict() -> Self {
        Self { is_strict: true, ..Self::of_receipts() }
    }

    /// Demands that every receipt holds, and is not known to be withdrawn. A file may pass although it is disputed, or
    /// although a thief signed it. Any signer passes if the verifier names none. So prefer [`strict`](Self::strict).
    pub fn of_receipts() -> Self {
        Self { is_strict: false, receipts: Receipts::default(), refused: 0, unchecked: 0 }
    }

    /// Adds a file's verdict.
    pub fn count(&mut self, verdict: &Verdict) {
        for line in verdict.counted_lines() {
            self.receipts.count(&line.report);
        }
        if verdict.trusted().is_err() {
            self.refuse(verdict.outcome());
        }
    }

    /// Adds a report that belongs to no verdict: on a pack as a whole, or on a file without a usable anchor.
    #[doc(hidden)]
    pub fn count_report(&mut self, report: &Report) {
        self.receipts.count(report);
        if !report.valid {
            self.refuse(if report.checked { Outcome::Invalid } else { Outcome::Unchecked });
        }
    }

    fn refuse(&mut self, outcome: Outcome) {
        self.refused += 1;
        self.unchecked += usize::from(outcome == Outcome::Unchecked);
    }

    /// The number of files that are not [trusted](Verdict::trusted).
    pub const fn refused(&self) -> usize {
        self.refused
    }

    /// Returns [`Failure::False`] if a file fails. Otherwise it returns [`Failure::Unreachable`] if one can't be checked,
    /// or if there was none.
    pub fn result(&self) -> Result<(), Failure> {
        if self.receipts.all == 0 {
            return Err(Failure::Unreachable("there is no file to check".into()));
        }
        if !self.is_strict {
            return self.receipts.result();
        }
        let message = match self.refused {
            0 => return Ok(()),
            1 => "1 file is refused".into(),
            refused => format!("{refused} files are refused"),
        };
        Err(if self.unchecked == self.refused {
            Failure::Unreachable(message)
        } else {
            Failure::False(message)
        })
    }
}

#[doc(hidden)]
impl Verdict {
    /// Returns the [lines](Self::lines) that a tally counts. Without records of keys, a trusted federation's attestor looks
    /// like any stranger, so the receipts of unpinned keys don't pass.
    pub fn counted_lines(&self) -> Vec<Assessment> {
        let mut lines = self.lines();
        let pack_has_keys = self.is_by_pack && !self.not_asked().contains(&Question::Keys);
        if self.log_asked || pack_has_keys || self.case.verifier.federations.is_empty() {
            return lines;
        }
        let is_open = |line: &Assessment| line.report.valid && !line.report.pinned;
        if lines.iter().any(|line| line.report.valid && line.report.pinned) {
            lines.retain(|line| !is_open(line));
        }
        for line in lines.iter_mut().filter(|line| is_open(line)) {
            let reason = "only the log can tell whether its signer belongs to a federation that you trust";
            line.report.fail("registry", format!("{reason}: {}", Advice::AskLog), false);
        }
        lines
    }
}

impl Receipts {
    fn count(&mut self, report: &Report) {
        self.all += 1;
        if report.checked && !report.valid {
            self.bad += 1;
            self.failed.insert(report.failed);
        }
        self.unchecked += usize::from(!report.checked);
    }

    /// Says what is wrong with the bad statements, if all their receipts are genuine.
    fn objections(&self) -> Option<String> {
        let objections = self.failed.iter().map(|check| match (*check)? {
            "attestor" => Some("signed by someone else"),
            "type" => Some("of another type"),
            "withdrawn" => Some("withdrawn"),
            _ => None,
        });
        Some(objections.collect::<Option<Vec<_>>>()?.join(" or "))
    }

    /// Returns the result for all files. An invalid one outweighs one that could not be checked.
    fn result(&self) -> Result<(), Failure> {
        match *self {
            Self { bad: 0, unchecked: 0, .. } => Ok(()),
            Self { bad, unchecked: 0, .. } if let Some(objections) = self.objections() => {
                Err(Failure::False(if bad == 1 {
                    format!("a statement was {objections}, though its receipt is genuine")
                } else {
                    format!("{bad} statements were {objections}, though their receipts are genuine")
                }))
            }
            Self { all: 1, bad: 1, .. } => Err(Failure::False("the receipt does not hold".into())),
            Self { all: 1, .. } => Err(Failure::Unreachable("the receipt can't be checked".into())),
            Self { all, bad: 0, unchecked, .. } => {
                Err(Failure::Unreachable(format!("{unchecked} of {all} receipts can't be checked")))
            }
            Self { all, bad, unchecked: 0, .. } => {
                Err(Failure::False(format!("{bad} of {all} receipts do not hold")))
            }
            Self { all, bad, unchecked, .. } => Err(Failure::False(format!(
                "{bad} of {all} receipts do not hold, and {unchecked} can't be checked"
            ))),
        }
    }
}
