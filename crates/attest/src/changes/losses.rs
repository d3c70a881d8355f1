//! The evidence whose file is not at its path. It is matched by content, so it doesn't matter how the paths came to differ.

use std::{
    collections::HashSet,
    fs,
    path::{Path, PathBuf},
};

use jurat_os::files;
use jurat_verify::{
    files::parent,
    rules::manifest::{Content, paths},
};

use super::{NameHistory, Status, records::Trace};
use crate::{Failure, place, standing::contents::Retraction, trust::Inquiry};

/// A name that has evidence, and no file.
pub(crate) struct Absent {
    pub(crate) file: PathBuf,
    pub(crate) traces: Vec<Trace>,
}

/// The explanation of an absent name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Absence {
    /// Another file has its content.
    Moved,
    Withdrawn,
    /// The writer's author has not vouched for it.
    Foreign,
    Lost,
}

impl Absent {
    /// Returns the statement that says which content the name had last.
    pub(crate) fn deciding(&self, inquiry: &Inquiry) -> Option<&Trace> {
        self.traces.iter().find(|trace| inquiry.is_own(&trace.entry)).or(self.traces.first())
    }

    /// Explains each name. If the log can't tell whether one is withdrawn, it is lost.
    pub(crate) fn fates(all: &[Self], present: &HashSet<Content>, inquiry: &Inquiry) -> Vec<Absence> {
        let fate = |absent: &Self| match absent.deciding(inquiry) {
            Some(trace) if present.contains(&trace.content) => Absence::Moved,
            _ if absent.traces.iter().any(|trace| inquiry.may_be_authors(&trace.entry)) => Absence::Lost,
            _ => Absence::Foreign,
        };
        let mut fates: Vec<_> = all.iter().map(fate).collect();

        let lost = all.iter().zip(&fates).filter(|(_, fate)| **fate == Absence::Lost);
        let subjects = lost.flat_map(|(absent, _)| &absent.traces).map(|trace| trace.subject).collect();
        let retractions = inquiry.retractions(&subjects).unwrap_or_default();
        let is_withdrawn =
            |trace: &Trace| matches!(retractions.get(&trace.subject), Some(Retraction::Withdrawn { .. }));
        for (absent, fate) in all.iter().zip(&mut fates) {
            if *fate == Absence::Lost && absent.traces.iter().any(is_withdrawn) {
                *fate = Absence::Withdrawn;
            }
        }
        fates
    }
}

/// Returns the part of a file's name that survives a change of case, normal form or encoding.
pub(crate) fn skeleton(file: &Path) -> String {
    let name = paths::normal(&file.file_name().unwrap_or_default().to_string_lossy());
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

/// A name that a run over files doesn't sign, and that is not as its evidence has it.
pub(crate) struct Deviation {
    pub(crate) file: PathBuf,
    pub(crate) status: Status,
    /// The statements about it that no earlier run has settled.
    pub(crate) traces: Vec<Trace>,
    /// The path after which the run would name its receipt.
    base: PathBuf,
    /// Its visible receipts in that place.
    receipts: Vec<PathBuf>,
}

impl Deviation {
    /// Compares a name with its evidence. Returns `None` if they agree, or if the difference is settled.
    pub(super) fn of(file: PathBuf, base: PathBuf, past: &NameHistory, inquiry: &Inquiry) -> Option<Self> {
        let status = past.compare_file(&file, inquiry);
        if matches!(status, Status::New | Status::Unchanged) {
            return None;
        }
        let receipts = past.visible_receipts(parent(&base));
        let is_settled = |trace: &Trace| {
            let receipt = &trace.entry.receipt;
            !receipts.contains(receipt) && place::aside_of(receipt, &base).is_some_and(|copy| copy.exists())
        };
        let (settled, traces): (Vec<_>, Vec<_>) = past.traces(inquiry).into_iter().partition(is_settled);
        (settled.is_empty() || !traces.is_empty()).then_some(Self { file, status, traces, base, receipts })
    }

    /// Puts the name's receipts where those of an earlier content lie. Evidence that the run has not written stays in its
    /// place, and a copy of its receipt there marks it as settled.
    pub(crate) fn settle(&self) -> Result<(), Failure> {
        if matches!(self.status, Status::Unreadable(_)) {
            return Ok(());
        }
        let others = self.traces.iter().map(|trace| &trace.entry.receipt);
        for receipt in others.filter(|receipt| !self.receipts.contains(receipt)) {
            let Some(copy) = place::aside_of(receipt, &self.base) else { continue };
            let content = fs::read(receipt).map_err(|error| files::unreadable(receipt, &error))?;
            fs::create_dir_all(files::directory_of(&copy))
                .map_err(|error| files::unwritable(&copy, &error))?;
            files::write_new(&copy, &content)?;
        }
        self.receipts.iter().try_for_each(|receipt| place::set_aside(receipt, &self.base))
    }
}
