//! Verdicts that rest on a manifest: first its receipts are checked, then each file or folder against it.

use std::{
    path::{Path, PathBuf},
    rc::Rc,
    sync::Arc,
};

use jurat_text::names;

use super::{Content, Item, LoadedManifest};
use crate::rules::{
    assessment::{Assessment, Judged},
    criteria::Criteria,
    manifest::Differences,
    report::Report,
    statement::{is_renamed, shortened},
};

/// A manifest with its checked receipts. Without any, it is no evidence.
pub struct Endorsed {
    pub(crate) manifest: Rc<LoadedManifest>,
    pub(crate) receipts: Vec<Assessment>,
}

impl Endorsed {
    pub(crate) fn new(
        criteria: &Criteria,
        manifest: Rc<LoadedManifest>,
        receipts: Vec<(PathBuf, Judged)>,
    ) -> Self {
        let receipts =
            receipts.into_iter().map(|(path, judged)| assess(criteria, &manifest, &path, judged)).collect();
        Self { manifest, receipts }
    }

    /// Returns the assessments of a file, given the subject that vouches for it.
    pub(crate) fn of_file(&self, file: &Path, subject: Option<&Item>) -> Vec<Assessment> {
        let Some(Item { name, .. }) = subject else {
            return self.refusing(file, "subject", "it doesn't list this file with this content");
        };
        self.applied(file, |assessment| {
            let report = &mut assessment.report;
            report.renamed = name.as_ref().is_some_and(|name| is_renamed(name, file));
            if let Some(manifest) = &mut report.manifest {
                (manifest.name, manifest.is_renamed) = (name.clone(), report.renamed);
            }
        })
    }

    /// Returns the assessments of a folder.
    pub(crate) fn of_folder(&self, folder: &Path, differences: &Differences) -> Vec<Assessment> {
        self.applied(folder, |assessment| {
            if let Some(genuine) = assessment.genuine.as_mut().map(Arc::make_mut) {
                let files = self.manifest.subjects().iter().filter_map(|item| match item.content {
                    Content::File(digest) => Some(digest),
                    Content::Link(_) => None,
                });
                genuine.files = files.collect();
            }
            let mut manifest = assessment.report.manifest.take();
            if let Some(manifest) = &mut manifest {
                manifest.differences = differences.clone();
            }
            if let Some(reason) = differences.summary() {
                fail(assessment, "folder", reason);
            }
            assessment.report.manifest = manifest;
        })
    }

    /// Returns the first receipt by which a signer of a later manifest had attested this state of the same folder.
    pub(crate) fn receipt_before(
        &self,
        later: &LoadedManifest,
        receipts_of_later: &[Assessment],
    ) -> Option<&Assessment> {
        let (Ok(ours), Ok(theirs)) = (&self.manifest.parsed, &later.parsed) else { return None };
        if ours.exclusions.is_none() || !ours.is_of_same_folder(theirs) {
            return None;
        }
        let earlier =
            self.receipts.iter().filter(|one| receipts_of_later.iter().any(|later| one.precedes(later)));
        earlier.min_by_key(|one| one.report.index)
    }

    /// Returns the assessments of a file or folder that the manifest doesn't describe.
    pub(crate) fn refusing(&self, file: &Path, check: &'static str, reason: &str) -> Vec<Assessment> {
        self.applied(file, |one| fail(one, check, format!("{}: {reason}", names::shown(&self.manifest.path))))
    }

    /// Returns the assessments of the receipts for a file, with a change to the genuine ones.
    pub(crate) fn applied(&self, file: &Path, change: impl Fn(&mut Assessment)) -> Vec<Assessment> {
        let mut all = self.receipts.clone();
        for assessment in &mut all {
            assessment.report.file = file.into();
            if assessment.genuine.is_some() {
                change(assessment);
            }
        }
        all
    }
}

fn assess(criteria: &Criteria, manifest: &LoadedManifest, receipt: &Path, judged: Judged) -> Assessment {
    let path = names::shown(&manifest.path);
    // A malformed manifest has no type, and is refused for its form.
    let inner_type = manifest.parsed.as_ref().ok().map(|manifest| manifest.predicate_type.as_str());
    let mut assessment =
        criteria.assess(&manifest.path, receipt, judged, inner_type.or(criteria.predicate_type.as_deref()));

    match (assessment.genuine.as_mut().map(Arc::make_mut), &manifest.parsed) {
        (None, _) if assessment.report.failed == Some("subject") => {
            let reason = format!("the receipt is not about the manifest {path}, which may have been altered");
            fail(&mut assessment, "subject", reason);
        }
        (None, _) => {}
        (Some(genuine), _) if !genuine.is_endorsement() => {
            let reason =
                format!("{path} was attested as an ordinary file, which doesn't endorse its contents");
            fail(&mut assessment, "manifest", reason);
            assessment.is_unwanted = true;
        }
        (Some(_), Err(reason)) => fail(&mut assessment, "manifest", format!("{path}: {}", shortened(reason))),
        (Some(genuine), Ok(_)) => {
            genuine.claim = manifest.nature;
            assessment.report.renamed = false;
            assessment.report.manifest =
                genuine.verified.subject.sha256().map(|signed| manifest.report(&signed).into());
        }
    }
    assessment
}

fn fail(assessment: &mut Assessment, check: &'static str, reason: String) {
    assessment.genuine = None;
    assessment.report = Report::bad(&assessment.report.file, check, reason);
}
