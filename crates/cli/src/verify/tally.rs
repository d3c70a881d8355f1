//! The exit code for all checked files.

use jurat_verify::{Outcome, internal::Report};

use crate::Failure;

/// Counts the checked files, those that are not valid, and those that could not be checked.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) all: usize,
    bad: usize,
    /// Those of the bad ones whose receipt is genuine, but whose statement was withdrawn.
    withdrawn: usize,
    unchecked: usize,
}

impl Tally {
    pub(super) fn count(&mut self, report: &Report) {
        self.all += 1;
        self.bad += usize::from(report.checked && !report.valid);
        self.withdrawn += usize::from(report.failed == Some("withdrawn"));
        self.unchecked += usize::from(!report.checked);
    }

    /// Returns the result for all files. An invalid one outweighs one that could not be checked.
    pub(super) fn outcome(&self) -> Result<(), Failure> {
        match *self {
            Self { bad: 0, unchecked: 0, .. } => Ok(()),
            Self { bad: 1, withdrawn: 1, unchecked: 0, .. } => {
                Err(Failure::False("a statement was withdrawn, though its receipt is genuine".into()))
            }
            Self { bad, withdrawn, unchecked: 0, .. } if bad == withdrawn => Err(Failure::False(format!(
                "{bad} statements were withdrawn, though their receipts are genuine"
            ))),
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

/// Counts the files that `--strict` does not accept.
#[derive(Debug, Default)]
pub(super) struct Refused {
    all: usize,
    unchecked: usize,
}

impl Refused {
    pub(super) fn count(&mut self, outcome: Outcome) {
        self.all += 1;
        self.unchecked += usize::from(outcome == Outcome::Unchecked);
    }

    pub(super) fn outcome(&self) -> Result<(), Failure> {
        let message = match self.all {
            0 => return Ok(()),
            1 => "--strict refuses 1 file".into(),
            all => format!("--strict refuses {all} files"),
        };
        Err(if self.unchecked == self.all { Failure::Unreachable(message) } else { Failure::False(message) })
    }
}
