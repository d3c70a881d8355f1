//! The comparison of a batch with its evidence: first the names that it won't sign, and then each file just before it is signed.

use std::{
    collections::{HashMap, HashSet},
    path::{Path, PathBuf},
};

use super::{Files, Guard, Selected, photos::Photos, selection::Selection};
use crate::{
    Digest, Failure, Warning,
    changes::{Changes, Finder, Past, Replaced, Scope, Status},
    event::Reporter,
    files,
    manifest::Content,
    place::Place,
    standing::replacements::Effect,
    trust::Inquiry,
};

/// The earlier content of a batch's files.
#[derive(Default)]
pub(super) struct Before {
    /// The evidence about the files and renditions that have any.
    pub(super) pasts: HashMap<PathBuf, Past>,
    /// If the files are manifests: the changed files that each lists, which were compared when it was written.
    pub(super) in_manifests: HashMap<PathBuf, Vec<PathBuf>>,
    pub(super) renditions: Vec<PathBuf>,
    pub(super) refuses_changes: bool,
    /// True if the run must not undo a retraction.
    pub(super) is_routine: bool,
}

/// A file that may be signed, with the changes in its statement.
pub(super) struct Compared {
    pub(super) digest: Digest,
    pub(super) changed: Vec<PathBuf>,
    pub(super) replaced: Vec<Replaced>,
}

impl Before {
    /// Finds the evidence about some files, and about the `renditions` of the only one. `namesakes` are listed names that may
    /// not mean the files at their paths.
    pub(super) fn of(
        placed: &[(Selected, Place)],
        (renditions, photos): (&[PathBuf], &Photos),
        namesakes: &HashSet<PathBuf>,
        finder: &mut Finder<'_>,
    ) -> Self {
        let mut before = Self::default();
        let mut add = |file: &Path, place: &Place| {
            let past = if namesakes.contains(file) {
                finder.at_place(file, place)
            } else {
                finder.for_receipt(file, place)
            };
            if !past.is_empty() {
                before.pasts.insert(file.into(), past);
            }
        };
        let mut sizes = Vec::new();
        for (Selected { file, .. }, place) in placed {
            add(file, place);
            // A pattern of the shell may name the original again.
            for size in renditions.iter().filter(|size| *size != file) {
                add(size, &photos.place_of_size(size, place).unwrap_or_else(|| Place::beside(size)));
                sizes.push(size.clone());
            }
        }
        Self { renditions: sizes, ..before }
    }

    /// Hashes a file and its renditions, and names their changes. `place` has read the signer's statements.
    pub(super) fn compare(
        &self,
        Selected { file, digest, .. }: &Selected,
        place: &Place,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Result<Compared, Failure> {
        let mut changes = Changes::default();
        let mut replaced = Vec::new();
        let mut compare = |file: &Path, digest: &Result<Digest, Failure>| {
            let Some(past) = self.pasts.get(file) else { return };
            match digest {
                Ok(digest) => {
                    changes.note(file, past.compare(Content::File(*digest), inquiry));
                    if self.is_routine && !place.vouches_for(digest) {
                        replaced.extend(past.replaced_by(digest));
                    }
                }
                Err(failure) if self.refuses_changes => {
                    changes.note(file, Status::Unreadable(failure.clone()));
                }
                // Signing it fails, with the same message.
                Err(_) => {}
            }
        };

        let digest = digest.map_or_else(|| files::digest(file), Ok);
        // That saves reading the receipt of each unchanged file again.
        if !digest.as_ref().is_ok_and(|digest| place.vouches_for(digest)) {
            compare(file, &digest);
        }
        for size in self.renditions.iter().filter(|size| self.pasts.contains_key(*size)) {
            compare(size, &files::digest(size));
        }

        // A refused file never reaches the sieve, which tells of withdrawals.
        if self.refuses_changes && !changes.changed.is_empty() {
            for effect in replaced.iter().map(|replaced| inquiry.effect_of(replaced)) {
                match effect {
                    Effect::None | Effect::Unchecked(_) => {}
                    // A node with the whole log may let the file pass.
                    Effect::Signed(warning) | Effect::Skipped(warning @ Warning::Pruned { .. }) => {
                        reporter.warn(warning);
                    }
                    Effect::Skipped(warning) => {
                        changes.stays_withdrawn = true;
                        reporter.warn(warning);
                    }
                }
            }
        }
        changes.judge(self.refuses_changes, inquiry, reporter)?;
        let changed = self.in_manifests.get(file).cloned().unwrap_or(changes.changed);
        Ok(Compared { digest: digest?, changed, replaced })
    }
}

/// Takes the private files out of a selection, and compares all names that have evidence and won't be signed. Returns the
/// failures of these, and of the selection.
pub(super) fn compare_unsigned(
    selection: &mut Selection,
    request: &Files,
    guard: &Guard,
    finder: &mut Finder<'_>,
    reporter: &Reporter<'_>,
) -> Vec<Failure> {
    // Otherwise `out` would get empty directories with the names of private ones.
    let mut unsigned: Vec<_> = selection.files.extract_if(.., |it| !guard.admits_path(&it.file)).collect();
    unsigned.append(&mut selection.unread);
    for (line, file) in std::mem::take(&mut selection.doubtful) {
        reporter.warn(Warning::DiffersFromLine { file: file.clone(), line });
        // A receipt beside the file is about that file, whatever the line means.
        if request.out.is_none() {
            unsigned.push(Selected { file, below: PathBuf::new(), digest: None });
        }
    }
    // A listed file need not be at hand.
    unsigned.retain(|it| it.file.is_file());

    let mut omissions = std::mem::take(&mut selection.omissions);
    let scope = Scope { folders: selection.folders(), signed: &selection.files, unsigned };
    let mut changes = finder.compare_others(scope, &mut omissions);
    selection.omissions = omissions;
    changes.missing.append(&mut selection.gone);
    changes.missing.sort();
    changes.missing.dedup();
    // A file that the selection couldn't read either is named once, with the right exit code.
    if request.refuses_changes {
        selection.unreadable.retain(|failure| !changes.unreadable.contains(failure));
    } else {
        changes.unreadable.retain(|failure| !selection.unreadable.contains(failure));
    }

    let mut failures = changes.judge_unsigned(request.refuses_changes, finder.inquiry, reporter);
    failures.append(&mut selection.unreadable);
    failures
}
