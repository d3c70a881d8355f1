//! The exit code for all checked files.

use std::collections::BTreeSet;

use jurat_verify::{Outcome, internal::Report};

use crate::Failure;

/// Counts the checked files, those that are not valid, and those that could not be checked.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) all: usize,
    bad: usize,
    /// The checks that the bad ones failed.
    failed: BTreeSet<Option<&'static str>>,
    unchecked: usize,
}

impl Tally {
    pub(super) fn count(&mut self, report: &Report) {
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
    pub(super) fn outcome(&self) -> Result<(), Failure> {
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
