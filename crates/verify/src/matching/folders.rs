//! Which manifest decides about a folder. Each records one state, and the folder must have the latest: otherwise it
//! would stay valid after losing its newest files.

use std::{path::Path, rc::Rc};

use jurat_log::Verified;

use super::{Matcher, unchecked, unfinished};
use crate::{
    Failure,
    assessment::Assessment,
    evidence::{
        Enclosing, parent,
        sidecar::{is_aside, with_own_name},
    },
    manifest::{
        Endorsed, Loaded,
        folder::{Differences, Folder},
    },
    names,
    omissions::Omissions,
    targets::Target,
};

/// A manifest of a folder, compared with what the folder has today.
pub(crate) struct State {
    pub endorsed: Rc<Endorsed>,
    pub differences: Differences,
    /// True if an early release hid the manifest, which it did when it wrote a later one.
    pub is_hidden: bool,
}

/// One genuine receipt of a state.
#[derive(Clone, Copy)]
struct Attested<'a> {
    state: &'a State,
    /// The receipt's place among those of the state.
    place: usize,
    verified: &'a Verified,
}

impl State {
    fn matches(&self) -> bool {
        self.differences.summary().is_none()
    }
}

impl Attested<'_> {
    fn age(&self) -> (bool, u64) {
        (!self.state.is_hidden, self.verified.index.value())
    }

    fn manifest(&self) -> &Loaded {
        &self.state.endorsed.manifest
    }

    fn is_wanted(&self) -> bool {
        self.state.endorsed.receipts[self.place].counts()
    }

    fn has_signer_of(&self, other: &Self) -> bool {
        self.verified.attestor.key() == other.verified.attestor.key()
    }

    /// Returns true if this is a later statement about the same folder in the same log.
    fn follows(&self, other: &Self) -> bool {
        let [ours, theirs] = [self, other].map(|one| one.verified.endorsement.checkpoint.origin());
        let (Ok(later), Ok(earlier)) = (&self.manifest().parsed, &other.manifest().parsed) else {
            return false;
        };
        self.age() > other.age() && ours == theirs && later.is_of_same_folder(earlier)
    }

    fn assessment(&self, folder: &Path) -> Assessment {
        self.state.endorsed.of_folder(folder, &self.state.differences).swap_remove(self.place)
    }
}

/// Returns the assessments of a folder that follow from the genuine receipts of its states.
pub(crate) fn settle(folder: &Path, states: &[State]) -> Vec<Assessment> {
    let mut all = Vec::new();
    for state in states {
        let receipts = state.endorsed.receipts.iter().enumerate();
        all.extend(receipts.filter_map(|(place, one)| {
            Some(Attested { state, place, verified: &one.holds.as_ref()?.verified })
        }));
    }
    all.sort_by_key(Attested::age);
    // A stranger's manifest neither outdates a state nor brings it back.
    let has_wanted = all.iter().any(Attested::is_wanted);
    let decides = |one: &&Attested<'_>| one.is_wanted() || !has_wanted;
    let (matching, differing): (Vec<_>, Vec<_>) = all.into_iter().partition(|one| one.state.matches());
    let differing: Vec<_> = differing.iter().filter(decides).collect();

    if !matching.iter().filter(decides).any(|one| !differing.iter().any(|other| other.follows(one))) {
        return differs(folder, matching.iter().rfind(decides), &differing).into_iter().collect();
    }

    let mut assessments = Vec::new();
    for (place, one) in matching.iter().enumerate() {
        // Early releases left a hidden copy of a manifest that became current again.
        let has_copy =
            matching[place + 1..].iter().any(|other| other.verified.leaf_hash == one.verified.leaf_hash);
        if one.state.is_hidden && has_copy {
            continue;
        }
        let own = || matching.iter().filter(|other| other.has_signer_of(one));
        // A signer who moved on to another state doesn't vouch for this one, whoever else does.
        if own().any(|own| !differing.iter().any(|other| other.has_signer_of(own) && other.follows(own))) {
            let is_repeated = own().any(|other| {
                other.verified.index < one.verified.index && other.manifest().claim == one.manifest().claim
            });
            assessments
                .push(Assessment { is_spare: is_repeated || one.state.is_hidden, ..one.assessment(folder) });
        }
    }
    assessments
}

/// Returns the failure of a folder that doesn't have its latest state, and names the earlier one that it has.
fn differs<'a>(
    folder: &Path,
    earlier: Option<&Attested<'a>>,
    differing: &[&Attested<'a>],
) -> Option<Assessment> {
    // Among the manifests of several folders with one name, the closest is most likely this folder's.
    let closest =
        earlier.or_else(|| differing.iter().copied().min_by_key(|one| one.state.differences.count()))?;
    let mut assessment =
        differing.iter().copied().rfind(|one| one.follows(closest)).unwrap_or(closest).assessment(folder);
    if let (Some(reason), Some(earlier)) = (&mut assessment.report.reason, earlier) {
        let (path, index) = (names::shown(&earlier.manifest().path), earlier.verified.index);
        *reason += &format!("; the folder has the earlier state of {path} (entry {index})");
    }
    Some(assessment)
}

impl Matcher<'_> {
    pub(super) fn folder(&mut self, target: &Target) -> Result<Vec<Assessment>, Failure> {
        let (dir, named) = (&target.file, with_own_name(&target.file));
        let (mut states, mut faults, mut reserve) = (Vec::new(), Vec::new(), Vec::new());
        for path in &target.named.manifests {
            let is_hidden = target.is_open && is_aside(path, &named);
            let failures = if is_hidden { &mut reserve } else { &mut faults };
            let endorsed = match self.endorsed(path) {
                Ok(endorsed) => endorsed,
                Err(failure) => {
                    failures.push(unchecked(dir, "manifest", failure.message().into(), path));
                    continue;
                }
            };

            failures.extend(endorsed.applied(dir, |_| {}).into_iter().filter(|one| one.holds.is_none()));
            if endorsed.receipts.is_empty() {
                // Alone, it would fail either way, so the folder need not be hashed.
                let has_others = target.named.manifests.len() > 1;
                let matches = has_others
                    && self.compare(dir, "", &endorsed.manifest)?.is_some_and(|found| found.count() == 0);
                if matches { failures } else { &mut reserve }.push(unfinished(dir, path));
            } else if endorsed.receipts.iter().any(|one| one.holds.is_some()) {
                match self.compare(dir, "", &endorsed.manifest)? {
                    Some(differences) => states.push(State { endorsed, differences, is_hidden }),
                    None => reserve.extend(endorsed.refusing(dir, "manifest", "it is not about a folder")),
                }
            }
        }

        let mut assessments = settle(dir, &states);
        if assessments.iter().any(Assessment::counts) {
            // An altered manifest may have been the latest, so it must not pass for one of other content.
            for altered in faults.iter_mut().filter(|fault| fault.is_about_other_content()) {
                altered.report.failed = Some("manifest");
            }
            faults.extend(self.lost(target, &named, &assessments));
        }
        assessments.extend(faults);
        Ok(if assessments.is_empty() { reserve } else { assessments })
    }

    /// Returns a failure if a receipt shows that there was a later manifest.
    fn lost(&mut self, target: &Target, named: &Path, found: &[Assessment]) -> Option<Assessment> {
        let dir = parent(target.named.manifests.first().filter(|_| target.is_open)?);
        let (path, _) = self.evidence.lost_manifests(dir, named).into_iter().find(|(_, position)| {
            let mut reports = found.iter().filter(|one| one.counts()).map(|one| &one.report);
            reports.all(|report| {
                report.origin.as_ref() == Some(&position.origin) && report.index < Some(position.index)
            })
        })?;
        let reason =
            format!("the later manifest {} is gone, although its receipt is there", names::shown(&path));
        Some(unchecked(&target.file, "manifest", reason, &path))
    }

    /// Returns the failure of a part of an attested folder, if it has one that the verdicts on its files can't show.
    /// `None` means that no manifest covers the directory.
    pub(super) fn subfolder(
        &mut self,
        dir: &Path,
        omissions: &mut Omissions,
    ) -> Result<Option<Vec<Assessment>>, Failure> {
        let root = omissions.enter(dir);
        for Enclosing { folder, manifests, name } in
            self.evidence.enclosing(&dir.canonicalize().unwrap_or_default())
        {
            let prefix = format!("{name}/");
            let mut all: Vec<_> = manifests.iter().filter_map(|path| self.endorsed(path).ok()).collect();
            all.retain(|endorsed| endorsed.receipts.iter().any(Assessment::counts));
            if all.iter().all(|endorsed| endorsed.manifest.below(&prefix).is_empty()) {
                continue;
            }

            let mut states = Vec::new();
            for endorsed in
                all.iter().filter(|one| one.manifest.exclusions().is_some_and(|it| !it.cover(&name)))
            {
                let mut differences = self.compare(dir, &prefix, &endorsed.manifest)?.unwrap_or_default();
                let Differences { missing, added, changed, .. } = &mut differences;
                // A new file has a verdict of its own, and so has one that was attested by itself.
                added.retain(|name| all.iter().any(|other| other.manifest.at(name).is_some()));
                for list in [missing, added, changed] {
                    list.retain(|name| {
                        let inner = Path::new(name.strip_prefix(&prefix).unwrap_or(name));
                        let file = dir.join(inner);
                        !omissions.cover(&root, inner)
                            && (!file.exists() || self.evidence.named(&file, parent(inner)).is_empty())
                    });
                }
                let is_hidden = is_aside(&endorsed.manifest.path, &folder);
                states.push(State { endorsed: endorsed.clone(), differences, is_hidden });
            }
            return Ok(Some(settle(dir, &states).into_iter().filter(|one| one.holds.is_none()).collect()));
        }
        Ok(None)
    }

    /// Compares a directory with the part of a manifest below `prefix`, unless the manifest is not about a folder.
    fn compare(
        &mut self,
        dir: &Path,
        prefix: &str,
        manifest: &Loaded,
    ) -> Result<Option<Differences>, Failure> {
        let Some(exclusions) = manifest.exclusions() else { return Ok(None) };
        let folder = Folder::list_part(dir, prefix, exclusions)?;
        let uncovered_links =
            if prefix.is_empty() { folder.uncovered_links(dir, exclusions) } else { Vec::new() };
        Ok(Some(Differences { uncovered_links, ..folder.compare(manifest.below(prefix), &mut self.hashes)? }))
    }
}
