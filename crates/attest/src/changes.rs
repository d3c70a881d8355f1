//! The one comparison of names with their evidence. A run that signed a changed file would vouch for any damage.
//!
//! It covers [each name that has evidence](others), whether or not the run signs it. The evidence that the run adds to decides, so
//! that a change is reported only until it is signed. Evidence of another form counts for a name that has none. The
//! signer's own is not verified, and anybody's can add a warning or a refusal. But only a colleague or a
//! [trusted](crate::Trust) signer can accept a change.

mod others;
mod records;

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
};

use jurat_log::Attestation;

pub(crate) use self::{
    others::Scope,
    records::{Entry, Finder, Line, Past, State},
};
use crate::{
    Digest, Failure, Warning,
    event::Reporter,
    files,
    manifest::{Content, folder},
    trust::Inquiry,
    warning::MAX_NAMED,
};

/// The advice for a file that a run without `--refuse-changed` wouldn't sign either.
const NEVER_SIGNED: &str = "not attested: restore it, or name it in --exclude";

/// The result of comparing a name with its evidence.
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

/// The names of one statement, or of one folder, that are not as their evidence has them.
#[derive(Default)]
pub(crate) struct Changes {
    pub(crate) changed: Vec<PathBuf>,
    pub(crate) missing: Vec<PathBuf>,
    pub(crate) unreadable: Vec<Failure>,
    pub(crate) damaged: Vec<PathBuf>,
    /// True if the statement is skipped even if its changes are accepted, since it would undo a retraction.
    pub(crate) stays_withdrawn: bool,
}

impl Past {
    /// Reads a file that the run doesn't sign, and compares it.
    pub(crate) fn compare_file(&self, file: &Path, inquiry: &Inquiry) -> Status {
        let content = match file.symlink_metadata() {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
                return Status::Missing;
            }
            // Only a manifest can vouch for a link itself. Any other evidence is about its target.
            Ok(there) if there.is_symlink() && self.is_of_link() => {
                folder::Entry { name: String::new(), path: file.into(), kind: folder::Kind::Link }.content()
            }
            // Opening a pipe would wait for its writer.
            Ok(_) if file.exists() && !file.is_file() => return Status::Changed,
            _ => files::digest(file).map(Content::File),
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
            Status::Unreadable(failure) => self.unreadable.push(failure),
            Status::Unknown(evidence) => self.damaged.extend(evidence),
        }
    }

    /// Returns the warnings, which name every file.
    pub(crate) fn warnings(&self) -> Vec<Warning> {
        let changed = self.changed.chunks(MAX_NAMED).map(|files| Warning::Changed { files: files.into() });
        let missing = self.missing.chunks(MAX_NAMED).map(|files| Warning::Missing { files: files.into() });
        let unreadable = self.unreadable.iter().map(|failure| Warning::Unreadable(failure.to_string()));
        let damaged = self
            .damaged
            .chunks(MAX_NAMED)
            .map(|evidence| Warning::DamagedEvidence { evidence: evidence.into() });
        changed.chain(missing).chain(unreadable).chain(damaged).collect()
    }

    /// Names the changes in what is about to be signed. A batch that [refuses](crate::Files::refuses_changes) them fails
    /// with the last one.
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
        let advice = match refused {
            Warning::Changed { .. } if self.stays_withdrawn => NEVER_SIGNED,
            Warning::Changed { .. } => {
                "not attested: restore the earlier content, or leave out --refuse-changed to accept the change"
            }
            Warning::Unreadable(_) => "not attested: restore it, or make it readable",
            _ => "not attested: restore it, or leave out --refuse-changed to accept the change",
        };
        Err(refusal(&refused, advice, inquiry))
    }

    /// Names the changes in files that the run doesn't sign, and returns the failures of a batch that refuses them. A
    /// missing file is no such failure, since the run vouches for nothing in its place.
    pub(crate) fn judge_unsigned(
        &self,
        refuses: bool,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Vec<Failure> {
        let mut failures = Vec::new();
        for warning in self.warnings() {
            if refuses && !matches!(warning, Warning::Missing { .. }) {
                failures.push(refusal(&warning, NEVER_SIGNED, inquiry));
            } else {
                reporter.warn(warning);
            }
        }
        failures
    }
}

fn refusal(warning: &Warning, advice: &str, inquiry: &Inquiry) -> Failure {
    match inquiry.outage() {
        Some(outage) => Failure::Unreachable(format!(
            "{warning}; not attested: can't look up whether a colleague has accepted that: {outage}; try again"
        )),
        None => Failure::False(format!("{warning}; {advice}")),
    }
}
