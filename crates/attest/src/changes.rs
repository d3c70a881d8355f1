//! The one comparison of names with their evidence. A run that signed a changed file would vouch for any damage.
//!
//! It covers [each name that has evidence](others), whether or not the run signs it. The evidence that the run adds to decides, so
//! that a change is reported only until it is signed. Evidence of another form counts for a name that has none. The
//! signer's own is not verified, and anybody's can add a warning or a refusal. But only a colleague or a
//! [trusted](crate::Trust) signer can accept a change.

mod losses;
mod neighbours;
mod others;
mod records;

use std::{
    collections::HashSet,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use jurat_log::Attestation;
use jurat_os::files;
use jurat_verify::{files::folder, rules::manifest::Content};

pub(crate) use self::{
    losses::{Absence, Absent, Deviation, skeleton},
    neighbours::Neighbour,
    others::Scope,
    records::{AttestedState, Entry, Finder, Line, NameHistory},
};
use crate::{Digest, Event, Failure, Flaw, Warning, event::Reporter, trust::Inquiry, warning::MAX_NAMED};

/// The advice for a file that a run with `--accept-changes` wouldn't sign either.
const NEVER_SIGNED: &str = "not attested: remove it, restore it, or name it in --exclude";

/// The result of comparing a name with its evidence.
#[derive(Clone)]
pub(crate) enum Status {
    /// The name has no evidence.
    New,
    Unchanged,
    Changed,
    Missing,
    Unreadable(Failure),
    /// The name's only evidence is in these files, which can't be read.
    Unknown(Vec<PathBuf>),
}

/// A file that is signed with other content than it had before.
pub(crate) struct Replaced {
    pub(crate) file: PathBuf,
    pub(crate) digest: Digest,
    /// Its earlier contents with their statements, the latest first.
    pub(crate) earlier: Vec<(Digest, Attestation)>,
}

/// The folder with which another's first manifest is compared, as its possible original.
pub(crate) struct Origin {
    pub(crate) folder: PathBuf,
    /// The names that only this folder's manifest expects, as paths in the other.
    pub(crate) files: HashSet<PathBuf>,
}

/// The names of one statement, or of one folder, that are not as their evidence has them.
#[derive(Default)]
pub(crate) struct Changes {
    pub(crate) changed: Vec<PathBuf>,
    pub(crate) missing: Vec<PathBuf>,
    pub(crate) unreadable: Vec<(PathBuf, Failure)>,
    pub(crate) damaged: Vec<PathBuf>,
    pub(crate) origin: Option<Origin>,
    /// True if the statement is skipped even if its changes are accepted, since it would undo a retraction.
    pub(crate) stays_withdrawn: bool,
}

impl NameHistory {
    /// Reads a file that the run doesn't sign, and compares it.
    pub(crate) fn compare_file(&self, file: &Path, inquiry: &Inquiry) -> Status {
        let content = match file.symlink_metadata() {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
                return Status::Missing;
            }
            // Only a manifest can vouch for a link itself. Any other evidence is about its target.
            Ok(there) if there.is_symlink() && self.is_of_link() => {
                folder::Entry { name: String::new(), path: file.into(), kind: folder::EntryKind::Link }
                    .content()
            }
            // Opening a pipe would wait for its writer.
            Ok(_) if file.exists() && !file.is_file() => return Status::Changed,
            _ => files::digest(file).map(Content::File).map_err(Failure::from),
        };
        content.map_or_else(Status::Unreadable, |content| self.compare(content, inquiry))
    }
}

impl Changes {
    pub(crate) fn note(&mut self, file: &Path, status: Status) {
        match status {
            Status::New | Status::Unchanged => {}
            Status::Changed => self.changed.push(file.into()),
            Status::Missing => self.missing.push(file.into()),
            Status::Unreadable(failure) => self.unreadable.push((file.into(), failure)),
            Status::Unknown(evidence) => self.damaged.extend(evidence),
        }
    }

    /// Returns the warnings, which name every file.
    pub(crate) fn warnings(&self) -> Vec<Warning> {
        let is_inherited = |file: &PathBuf| self.origin.as_ref().is_some_and(|it| it.files.contains(file));
        let (mut inherited, changed): (Vec<_>, Vec<_>) = self.changed.iter().cloned().partition(is_inherited);
        let (absent, missing): (Vec<_>, Vec<_>) = self.missing.iter().cloned().partition(is_inherited);
        inherited.extend(absent);

        let changed = changed.chunks(MAX_NAMED).map(|files| Warning::Changed { files: files.into() });
        let missing = missing.chunks(MAX_NAMED).map(|files| Warning::Missing { files: files.into() });
        let differing = self.origin.iter().flat_map(|Origin { folder, .. }| {
            inherited
                .chunks(MAX_NAMED)
                .map(|files| Warning::Differs { folder: folder.clone(), files: files.into() })
        });
        let unreadable = self.unreadable.iter().map(|(_, failure)| Warning::Unreadable(failure.to_string()));
        let damaged = self
            .damaged
            .chunks(MAX_NAMED)
            .map(|evidence| Warning::DamagedEvidence { evidence: evidence.into() });
        changed.chain(missing).chain(differing).chain(unreadable).chain(damaged).collect()
    }

    /// Names the changes in what is about to be signed. A batch that refuses them fails with the last one.
    pub(crate) fn judge(
        &self,
        refuses: bool,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Result<(), Failure> {
        let mut warnings = self.warnings();
        let refused = if refuses { warnings.pop() } else { None };
        reporter.warn_of(warnings);
        let Some(refused) = refused else { return Ok(()) };
        self.tell_refused(reporter);
        let is_in_vain = self.stays_withdrawn && matches!(refused, Warning::Changed { .. });
        Err(refusal(&refused, if is_in_vain { NEVER_SIGNED } else { advice(&refused) }, inquiry))
    }

    /// Names the changes in files that the run doesn't sign, or returns them as the failures of a batch that refuses them.
    pub(crate) fn judge_unsigned(
        &self,
        refuses: bool,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Vec<Failure> {
        if !refuses {
            reporter.warn_of(self.warnings());
            return Vec::new();
        }
        self.tell_refused(reporter);
        self.warnings().iter().map(|warning| refusal(warning, advice(warning), inquiry)).collect()
    }

    fn tell_refused(&self, reporter: &Reporter<'_>) {
        let unreadable: Vec<_> = self.unreadable.iter().map(|(file, _)| file.clone()).collect();
        for (files, flaw) in [
            (&self.changed, Flaw::Changed),
            (&self.missing, Flaw::Missing),
            (&unreadable, Flaw::Unreadable),
            (&self.damaged, Flaw::Damaged),
        ] {
            for file in files {
                reporter.tell(Event::Refused { file: file.clone(), flaw });
            }
        }
    }
}

const fn advice(refused: &Warning) -> &'static str {
    match refused {
        Warning::Unreadable(_) => "not attested: restore it, or make it readable",
        Warning::Missing { .. } => {
            "restore it, or give --accept-changes once; if it is another job's, give each job its own -o"
        }
        Warning::Differs { .. } => {
            "not attested: give each folder its own -o, or give --accept-changes once if the differences are meant"
        }
        _ => "not attested: restore it, or give --accept-changes once",
    }
}

fn refusal(warning: &Warning, advice: &str, inquiry: &Inquiry) -> Failure {
    match inquiry.outage() {
        Some(outage) => outage.clone().into_inconclusive().map(|_| format!(
            "{warning}; not attested: can't look up whether a colleague has accepted that: {outage}; try again"
        )),
        None => Failure::Changed(format!("{warning}; {advice}")),
    }
}
