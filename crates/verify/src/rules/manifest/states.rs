//! Which manifest decides about a folder. Each records one state, and the folder must have the latest: otherwise it
//! would stay valid after losing its newest files.
//!
//! Only the log can tell who is in a federation, so a verdict keeps the states and settles them again when it is asked.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_text::names;
use jurat_trust::KeyBytes;

use crate::rules::{
    assessment::{Assessment, VerifiedReceipt, unchecked},
    criteria::Criteria,
    keys::Keys,
    manifest::{Differences, Endorsed, Manifest},
    statement::EntryPosition,
};

/// The digests that no receipt has published, each with the keys that have attested it privately.
pub(crate) type PrivateParts = BTreeMap<Digest, BTreeSet<KeyBytes>>;

/// All evidence about a folder.
#[derive(Debug, Default)]
pub(crate) struct States {
    attested: Vec<Attested>,
    /// The manifests and receipts that are damaged.
    pub(crate) faults: Vec<Assessment>,
    /// Failures that matter only if there is nothing else to report.
    pub(crate) reserve: Vec<Assessment>,
    /// The manifests that are gone, with the entries that their receipts claim.
    pub(crate) lost: Vec<(PathBuf, EntryPosition)>,
    pub(crate) private: PrivateParts,
}

/// A manifest of a folder, compared with what the folder has today.
#[derive(Debug)]
struct FolderState {
    path: PathBuf,
    /// The digest of the predicate and its type.
    claim: Digest,
    /// The parts of the manifest that tell its type, and its folder from others of that name.
    outline: Manifest<'static>,
    /// Number of files in which the folder differs.
    differences: usize,
    /// True if an early release hid the manifest, which it did when it wrote a later one.
    is_hidden: bool,
}

/// One genuine receipt of a state.
#[derive(Debug)]
struct Attested {
    state: Arc<FolderState>,
    genuine: Arc<VerifiedReceipt>,
    /// The verdict on the folder if this receipt decides.
    assessment: Assessment,
}

impl Attested {
    fn index(&self) -> u64 {
        self.genuine.verified.index.value()
    }

    fn age(&self) -> (bool, u64) {
        (!self.state.is_hidden, self.index())
    }

    fn has_signer_of(&self, other: &Self) -> bool {
        self.genuine.verified.attestor.key() == other.genuine.verified.attestor.key()
    }

    /// Returns true if this is a later statement about the same folder in the same log.
    fn follows(&self, other: &Self) -> bool {
        let [ours, theirs] = [self, other].map(|one| one.genuine.verified.endorsement.checkpoint.origin());
        self.age() > other.age()
            && ours == theirs
            && self.state.outline.is_of_same_folder(&other.state.outline)
    }

    fn is_unwanted(&self, criteria: &Criteria, keys: Option<&Keys>) -> bool {
        criteria.objection(&self.genuine, Some(&self.state.outline.predicate_type), keys).is_some()
    }

    /// Returns true unless the statement is known not to be one that the reader relies on.
    fn may_be_theirs(&self, criteria: &Criteria, keys: Option<&Keys>) -> bool {
        let signer = self.genuine.verified.attestor.key().into();
        let is_outside_term =
            criteria.names(&signer, keys) == Some(true) && !criteria.trusts(&signer, self.index(), keys);
        !self.is_unwanted(criteria, keys) && !is_outside_term
    }
}

impl States {
    /// Adds the genuine receipts of a manifest. `amend` may add to the verdict by each of them.
    pub(crate) fn add(
        &mut self,
        folder: &Path,
        endorsed: &Endorsed,
        differences: &Differences,
        is_hidden: bool,
        amend: impl Fn(&mut Assessment),
    ) {
        let loaded = &endorsed.manifest;
        let Ok(manifest) = &loaded.parsed else { return };
        let outline = Manifest {
            // Only a manifest that is stored away from its folder is compared by its files.
            subjects: if manifest.source.is_some() { manifest.subjects.clone() } else { Vec::new() },
            source: manifest.source.clone(),
            predicate_type: manifest.predicate_type.clone(),
            ..Manifest::default()
        };
        let state = Arc::new(FolderState {
            path: loaded.path.clone(),
            claim: loaded.claim,
            outline,
            differences: differences.count(),
            is_hidden,
        });

        for (receipt, mut assessment) in endorsed.receipts.iter().zip(endorsed.of_folder(folder, differences))
        {
            let Some(genuine) = receipt.genuine.clone() else { continue };
            amend(&mut assessment);
            self.attested.push(Attested { state: state.clone(), genuine, assessment });
        }
    }

    /// Returns the assessments of the folder, each of which keeps these states.
    pub(crate) fn assess(
        self: &Arc<Self>,
        folder: &Path,
        criteria: &Criteria,
        keys: Option<&Keys>,
    ) -> Vec<Assessment> {
        let mut assessments = self.settle(criteria, keys);
        let mut faults = self.faults.clone();
        if assessments.iter().any(Assessment::counts) {
            // An altered manifest may have been the latest, so it must not pass for one of other content.
            for altered in faults.iter_mut().filter(|fault| fault.is_about_other_content()) {
                altered.report.failed = Some("manifest");
            }
            faults.extend(self.lost_after(folder, &assessments));
        }
        assessments.extend(faults);
        if assessments.is_empty() {
            assessments.clone_from(&self.reserve);
        }

        for assessment in &mut assessments {
            assessment.states = Some(self.clone());
        }
        assessments
    }

    /// Returns the failures of a part of a folder. Its files have verdicts of their own, so a signer who may be a stranger
    /// can show a fault, but not hide one.
    pub(crate) fn faults_of_part(mut self, criteria: &Criteria, keys: Option<&Keys>) -> Vec<Assessment> {
        let faults = |states: &Self| -> Vec<Assessment> {
            states.settle(criteria, keys).into_iter().filter(|one| one.genuine.is_none()).collect()
        };
        let found = faults(&self);
        if !found.is_empty() {
            return found;
        }
        self.attested
            .retain(|one| criteria.trusts(&one.genuine.verified.attestor.key().into(), one.index(), keys));
        faults(&self)
    }

    /// Returns the assessments that follow from the genuine receipts.
    fn settle(&self, criteria: &Criteria, keys: Option<&Keys>) -> Vec<Assessment> {
        let mut all: Vec<_> = self.attested.iter().collect();
        all.sort_by_key(|one| one.age());

        // A stranger's manifest neither outdates a state nor brings it back.
        let mut deciding: Vec<_> =
            all.iter().copied().filter(|one| one.may_be_theirs(criteria, keys)).collect();
        if deciding.is_empty() {
            deciding.clone_from(&all);
        }
        let (current, differing): (Vec<_>, Vec<_>) =
            deciding.into_iter().partition(|one| one.state.differences == 0);
        let is_outdated = |one: &&Attested| differing.iter().any(|other| other.follows(one));
        if current.iter().all(is_outdated) {
            return differs(current.last().copied(), &differing).into_iter().collect();
        }

        all.retain(|one| one.state.differences == 0);
        let mut assessments = Vec::new();
        for (place, one) in all.iter().enumerate() {
            // Early releases left a hidden copy of a manifest that became current again.
            let has_copy = all[place + 1..]
                .iter()
                .any(|other| other.genuine.verified.leaf_hash == one.genuine.verified.leaf_hash);
            if one.state.is_hidden && has_copy {
                continue;
            }
            let own = || all.iter().filter(|other| other.has_signer_of(one));
            // A signer who moved on to another state doesn't vouch for this one, whoever else does.
            if own().all(|own| differing.iter().any(|other| other.has_signer_of(own) && other.follows(own))) {
                continue;
            }
            let is_repeated =
                own().any(|other| other.index() < one.index() && other.state.claim == one.state.claim);
            assessments.push(Assessment {
                is_spare: is_repeated || one.state.is_hidden,
                is_unwanted: one.is_unwanted(criteria, keys),
                ..one.assessment.clone()
            });
        }
        assessments
    }

    /// Returns a failure if a receipt shows that there was a later manifest than all that count.
    fn lost_after(&self, folder: &Path, found: &[Assessment]) -> Option<Assessment> {
        let (path, _) = self.lost.iter().find(|(_, position)| {
            let mut reports = found.iter().filter(|one| one.counts()).map(|one| &one.report);
            reports.all(|report| {
                report.origin.as_ref() == Some(&position.origin) && report.index < Some(position.index)
            })
        })?;
        let reason =
            format!("the later manifest {} is gone, although its receipt is there", names::shown(path));
        Some(unchecked(folder, "manifest", reason, path))
    }
}

/// Returns the failure of a folder that doesn't have its latest state, and names the earlier one that it has.
fn differs<'a>(earlier: Option<&'a Attested>, differing: &[&'a Attested]) -> Option<Assessment> {
    // Among the manifests of several folders with one name, the closest is most likely this folder's.
    let closest = earlier.or_else(|| differing.iter().copied().min_by_key(|one| one.state.differences))?;
    let latest = differing.iter().copied().rfind(|one| one.follows(closest)).unwrap_or(closest);

    let mut assessment = latest.assessment.clone();
    if let (Some(reason), Some(earlier)) = (&mut assessment.report.reason, earlier) {
        let path = names::shown(&earlier.state.path);
        *reason += &format!("; the folder has the earlier state of {path} (entry {})", earlier.index());
    }
    Some(assessment)
}
