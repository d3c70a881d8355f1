//! The comparison of a batch with its evidence: first the names that it won't sign, and then each file just before it is signed.

use std::{
    collections::{HashMap, HashSet, hash_map::Entry},
    path::{Path, PathBuf},
};

use jurat_os::{
    files,
    threads::{busy_threads, in_parallel},
};
use jurat_verify::rules::manifest::Content;

use super::{Files, Guard, Selected, photos::Photos, selection::Selection};
use crate::{
    Digest, Failure, Warning,
    changes::{Absence, Absent, Changes, Deviation, Finder, NameHistory, Replaced, Scope, Status, skeleton},
    event::Reporter,
    manifests::Written,
    place::Place,
    standing::{
        admission::{no_lookups, unknown_past, unshown_past},
        contents::Retraction,
        held::Held,
        replacements::Effect,
    },
    trust::Inquiry,
};

/// The earlier content of a batch's files.
#[derive(Default)]
pub(super) struct Before {
    /// The evidence about the files and renditions that have any.
    pub(super) pasts: HashMap<PathBuf, NameHistory>,
    /// If the files are manifests: what was found when each was written.
    pub(super) manifests: HashMap<PathBuf, Written>,
    /// The files that have the name of one that is gone, but not its content.
    pub(super) heirs: HashSet<PathBuf>,
    pub(super) renditions: Vec<PathBuf>,
    pub(super) refuses_changes: bool,
    /// True if the run must not undo a retraction.
    pub(super) is_routine: bool,
    /// The fates of the manifests that the log was asked about, since each has many files.
    pub(super) retractions: HashMap<Digest, Option<Retraction>>,
}

/// A file that may be signed, with the changes in its statement.
pub(super) struct Compared {
    pub(super) digest: Digest,
    pub(super) changed: Vec<PathBuf>,
    pub(super) replaced: Vec<Replaced>,
}

impl Before {
    /// Finds the evidence about some files, and about the `renditions` of the only one.
    pub(super) fn of(
        placed: &[(Selected, Place)],
        (renditions, photos): (&[PathBuf], &Photos),
        finder: &mut Finder<'_>,
    ) -> Self {
        let mut before = Self::default();
        let mut add = |file: &Path, place: &Place| {
            let past = finder.for_receipt(file, place);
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

    /// Returns the skip of a file that only manifests have vouched for, if their author has withdrawn them all, or may have. A
    /// look-up of the file's own digest doesn't show that.
    pub(super) fn withdrawn_in_manifests(
        &mut self,
        file: &Path,
        digest: &Digest,
        inquiry: &Inquiry,
        vouches_again: bool,
    ) -> Result<Option<Warning>, Failure> {
        let Some(past) = self.pasts.get(file) else { return Ok(None) };
        let mut skipped = None;
        for line in past.only_manifests_of(digest, inquiry) {
            let manifest = line.subject;
            let retraction = match self.retractions.entry(manifest) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    if !vouches_again {
                        inquiry.demand_entries(vec![(line.entry.index, line.entry.receipt.as_path())])?;
                    }
                    let found = inquiry.retractions(&[manifest].into());
                    let mut found = found.map_err(|outage| unknown_past(file, &outage))?.remove(&manifest);
                    if matches!(found, Some(Retraction::Unknown(_) | Retraction::Hidden { .. })) {
                        let receipts = vec![&*line.entry];
                        let held = Held { digest: manifest, receipts, listed_by: None, is_unnamed: false };
                        let cleared =
                            inquiry.cleared(&[held]).map_err(|outage| unknown_past(file, &outage))?;
                        found.take_if(|_| cleared.contains(&manifest));
                    }
                    new.insert(found)
                }
            };
            let obstacle = match retraction {
                Some(Retraction::Withdrawn { reason, .. }) => {
                    Warning::Skipped { file: file.into(), size: None, reason: reason.clone() }
                }
                Some(Retraction::Hidden { index, is_erased }) => {
                    Warning::Hidden { file: file.into(), size: None, index: *index, is_erased: *is_erased }
                }
                Some(Retraction::Unknown(gap)) => {
                    Warning::MayBeWithdrawn { file: file.into(), reason: gap.to_string() }
                }
                Some(Retraction::Unshown) if !vouches_again => return Err(unshown_past(file, &no_lookups())),
                Some(Retraction::Unshown) | None => return Ok(None),
            };
            skipped.get_or_insert(obstacle);
        }
        Ok(skipped)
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

        let digest = digest.map_or_else(|| files::digest(file), Ok).map_err(Failure::from);
        // That saves reading the receipt of each unchanged file again.
        if !digest.as_ref().is_ok_and(|digest| place.vouches_for(digest)) {
            compare(file, &digest);
        }
        for size in self.renditions.iter().filter(|size| self.pasts.contains_key(*size)) {
            compare(size, &files::digest(size).map_err(Failure::from));
        }

        if digest.as_ref().is_ok_and(|digest| self.only_seems_new(file, digest, &replaced, inquiry)) {
            changes.note(file, Status::Changed);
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
        let changed = self.manifests.get(file).map_or(changes.changed, |written| written.changed.clone());
        Ok(Compared { digest: digest?, changed, replaced })
    }

    /// Returns true for a file whose name has no current evidence, but which may be a damaged heir or a withdrawn file that
    /// has returned with a change. Evidence that an earlier run has set aside says nothing else about the name.
    fn only_seems_new(&self, file: &Path, digest: &Digest, replaced: &[Replaced], inquiry: &Inquiry) -> bool {
        let is_heir = self.heirs.contains(file);
        let Some(past) = self.pasts.get(file) else { return is_heir };
        let was_withdrawn = |Replaced { earlier, .. }: &Replaced| {
            let earlier = earlier.iter().take(1).cloned().collect();
            let effect = inquiry.effect_of(&Replaced { file: file.into(), digest: *digest, earlier });
            matches!(effect, Effect::Signed(_) | Effect::Skipped(Warning::SamePicture { .. }))
        };
        let own = replaced.iter().find(|it| self.refuses_changes && it.file == file);
        (is_heir || own.is_some())
            && matches!(past.compare(Content::File(*digest), inquiry), Status::New)
            && (is_heir || (past.publications(digest).is_empty() && own.is_some_and(was_withdrawn)))
    }
}

/// The result of comparing the names that a run doesn't sign.
pub(super) struct Others {
    /// The failures of these names, and of the selection.
    pub(super) failures: Vec<Failure>,
    pub(super) heirs: HashSet<PathBuf>,
    /// The differences that the user has accepted.
    pub(super) accepted: Vec<Deviation>,
}

/// Takes the private files out of a selection, and compares all names that have evidence and won't be signed.
pub(super) fn compare_unsigned(
    selection: &mut Selection,
    request: &Files,
    guard: &Guard,
    finder: &mut Finder<'_>,
    reporter: &Reporter<'_>,
) -> Others {
    // Otherwise `out` would get empty directories with the names of private ones.
    let mut unsigned: Vec<_> = selection.files.extract_if(.., |it| !guard.admits_path(&it.file)).collect();
    unsigned.append(&mut selection.unread);
    // A listed file need not be at hand.
    unsigned.retain(|it| it.file.is_file());
    // With -r, `DIR/*` stands for the folder. Otherwise each name accounts only for itself.
    let mut noted = Changes::default();
    if request.recursive {
        unsigned.extend(selection.gone.drain(..).map(|file| Selected {
            file,
            below: PathBuf::new(),
            digest: None,
        }));
    }
    noted.missing.append(&mut selection.gone);
    noted.missing.dedup();

    let mut omissions = std::mem::take(&mut selection.omissions);
    let scope = Scope { folders: selection.folders(), signed: &selection.files, unsigned };
    let mut deviations = finder.compare_others(scope, &mut omissions);
    selection.omissions = omissions;

    let mut changes = Changes::default();
    let mut absent = Vec::new();
    for Deviation { file, status, traces, .. } in &deviations {
        match status {
            Status::Missing => absent.push(Absent { file: file.clone(), traces: traces.clone() }),
            status => changes.note(file, status.clone()),
        }
    }
    let mut moved = Vec::new();
    let mut vanished = Vec::new();
    let present = if absent.is_empty() { HashSet::new() } else { hash_all(&mut selection.files) };
    for (one, fate) in absent.iter().zip(Absent::fates(&absent, &present, finder.inquiry)) {
        match fate {
            // The manifest of a folder above or below the named one has other paths for good.
            Absence::Moved if one.deciding(finder.inquiry).is_some_and(|trace| trace.is_line) => {}
            Absence::Moved => {
                moved.push(one.file.clone());
                vanished.push(one);
            }
            Absence::Withdrawn => {}
            Absence::Foreign => noted.missing.push(one.file.clone()),
            Absence::Lost => {
                changes.missing.push(one.file.clone());
                vanished.push(one);
            }
        }
    }
    reporter.warn_of(noted.warnings());
    reporter
        .warn_of((!moved.is_empty() && !request.accepts_changes).then_some(Warning::Moved { files: moved }));

    // A file that the selection couldn't read either is named once, with the right exit code.
    let refuses = request.is_guarded();
    if refuses {
        selection.unreadable.retain(|failure| changes.unreadable.iter().all(|(_, other)| other != failure));
    } else {
        changes.unreadable.retain(|(_, failure)| !selection.unreadable.contains(failure));
    }
    let mut failures = changes.judge_unsigned(refuses, finder.inquiry, reporter);
    failures.append(&mut selection.unreadable);

    deviations.retain(|_| request.accepts_changes && request.recursive);
    Others {
        failures,
        heirs: heirs(&selection.files, &vanished, &absent, finder.inquiry),
        accepted: deviations,
    }
}

/// Returns the contents of the selected files, and keeps their digests. Signing reports a file that can't be read.
fn hash_all(files: &mut Vec<Selected>) -> HashSet<Content> {
    let hash = |it: Selected| Selected { digest: it.digest.or_else(|| files::digest(&it.file).ok()), ..it };
    *files = in_parallel(busy_threads(), std::mem::take(files), |some| some.into_iter().map(hash).collect());
    files.iter().filter_map(|it| it.digest).map(Content::File).collect()
}

/// Returns the files that may be `vanished` ones, damaged on their way to a new path. Name and content are matched together,
/// and each file only once, since a duplicate or an empty file elsewhere must not excuse the damage.
fn heirs(files: &[Selected], vanished: &[&Absent], absent: &[Absent], inquiry: &Inquiry) -> HashSet<PathBuf> {
    if vanished.is_empty() {
        return HashSet::new();
    }
    let identity = |it: &Selected| Some((skeleton(&it.file), Content::File(it.digest?)));
    let mut present: HashMap<_, usize> = HashMap::new();
    for file in files.iter().filter_map(identity) {
        *present.entry(file).or_default() += 1;
    }
    let mut unmatched = HashSet::new();
    for one in vanished {
        let name = skeleton(&one.file);
        match one.deciding(inquiry).and_then(|trace| present.get_mut(&(name.clone(), trace.content))) {
            Some(left) if *left > 0 => *left -= 1,
            _ => drop(unmatched.insert(name)),
        }
    }

    let known: HashSet<_> = absent
        .iter()
        .flat_map(|it| it.traces.iter().map(|trace| (skeleton(&it.file), trace.content)))
        .collect();
    let is_heir = |it: &&Selected| {
        identity(it).is_some_and(|file| unmatched.contains(&file.0) && !known.contains(&file))
    };
    files.iter().filter(is_heir).map(|it| it.file.clone()).collect()
}
