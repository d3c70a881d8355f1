//! Verdicts that rest on a manifest: first its receipt is checked, then the file or folder against it.

use std::{
    cell::LazyCell,
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use serde_json::value::RawValue;

use super::{Demands, Judged, finding::Finding, manifest_report::ManifestReport, verdict::Verdict};
use crate::{
    Failure,
    manifest::{
        self, Content, Item, Manifest,
        exclusions::Exclusions,
        folder::{Differences, Folder},
    },
    names,
    output::Output,
    statement::{is_renamed, predicate_json, shortened},
};

/// Maximum size of a predicate that a verdict repeats, in bytes.
const MAX_SHOWN_PREDICATE: usize = 65_536;

/// The thing that is compared with a manifest.
#[derive(Clone, Copy)]
pub(super) enum Checked<'a> {
    /// One file, with its path in the manifest's folder if it lies there.
    File(&'a Digest, Option<&'a str>),
    Folder(Output),
    /// The files of a folder in a pack.
    Packed(&'a BTreeMap<&'a str, Digest>),
}

/// A manifest that was read but not yet verified.
pub(super) struct Loaded {
    pub(super) path: PathBuf,
    pub(super) digest: Digest,
    /// The digest without the additions of an editor.
    pub(super) trimmed_digest: Digest,
    /// The manifest without its predicate, or the reason for refusing it. A folder's subjects are sorted.
    pub(super) parsed: Result<Manifest<'static>, String>,
    predicate: Option<Box<RawValue>>,
}

impl Loaded {
    pub(super) fn new(path: &Path, bytes: &[u8]) -> Self {
        let trimmed = manifest::trimmed(bytes);
        let digest = Digest::of(bytes);
        let trimmed_digest = if trimmed.len() == bytes.len() { digest } else { Digest::of(trimmed) };

        let mut shown = None;
        let parsed = Manifest::parse(trimmed).map(
            |Manifest { mut subjects, exclusions, salt, predicate_type, predicate }| {
                shown = predicate
                    .map(RawValue::get)
                    .filter(|text| text.len() <= MAX_SHOWN_PREDICATE)
                    .and_then(predicate_json);
                if exclusions.is_some() {
                    subjects.sort_by(|one, other| one.name.cmp(&other.name));
                }
                Manifest { subjects, exclusions, salt, predicate_type, predicate: None }
            },
        );
        Self { path: path.into(), digest, trimmed_digest, parsed, predicate: shown }
    }

    /// Returns a finding on a file or folder for each judged receipt of this manifest.
    pub(super) fn findings(
        &self,
        demands: &Demands<'_>,
        file: &Path,
        receipts: Vec<(PathBuf, Judged)>,
        checked: Checked<'_>,
    ) -> Vec<Finding> {
        // A folder is hashed once, and only for a receipt that holds.
        let report = LazyCell::new(|| self.compare(file, checked));
        let inner_type = self.parsed.as_ref().ok().map(|manifest| manifest.predicate_type.as_str());
        // A malformed manifest has no type, and is refused for its form.
        let inner_type = inner_type.or(demands.arguments.predicate_type.as_deref());

        let finding = |(receipt, judged): (PathBuf, Judged)| {
            let mut finding = demands.finding(file, &receipt, self.endorsed(file, judged), inner_type);
            let Some(signed) = finding.holds.as_ref().and_then(|holds| holds.verified.subject.sha256())
            else {
                return finding;
            };
            match &*report {
                Err((check, Failure::False(reason))) => {
                    Finding::failed(Verdict::bad(file, check, reason.clone()), &receipt)
                }
                Err((check, failure)) => {
                    Finding::failed(Verdict::unchecked(file, check, failure.message().into()), &receipt)
                }
                Ok(report) => {
                    if let Some(reason) = report.differences.summary() {
                        finding = Finding::failed(Verdict::bad(file, "folder", reason), &receipt);
                    }
                    finding.verdict.renamed = report.is_renamed;
                    finding.verdict.manifest =
                        Some(Box::new(ManifestReport { sha256: signed.to_string(), ..report.clone() }));
                    finding
                }
            }
        };
        receipts.into_iter().map(finding).collect()
    }

    /// Returns true if the manifest is well-formed and doesn't list the checked file's content.
    pub(super) fn is_outdated(&self, file: &Path, checked: Checked<'_>) -> bool {
        let (Ok(manifest), Checked::File(digest, _)) = (&self.parsed, checked) else { return false };
        manifest.subject(digest, file).is_none()
    }

    /// Refuses a receipt that attests the manifest only as a file.
    fn endorsed(&self, file: &Path, judged: Judged) -> Judged {
        let path = names::shown(&self.path);
        match judged {
            Judged::Holds(holds) if holds.verified.statement.predicate_type() != manifest::PREDICATE_TYPE => {
                let reason =
                    format!("{path} was attested as an ordinary file, which doesn't endorse its contents");
                Judged::Other(Verdict::bad(file, "manifest", reason))
            }
            Judged::Fails(verdict) if verdict.failed == Some("subject") => {
                let reason =
                    format!("the receipt is not about the manifest {path}, which may have been altered");
                Judged::Fails(Verdict::bad(file, "subject", reason))
            }
            judged => judged,
        }
    }

    /// Compares a file or folder with the manifest. An error names the check that failed.
    fn compare(&self, file: &Path, checked: Checked<'_>) -> Result<ManifestReport, (&'static str, Failure)> {
        let refused =
            |check, reason: &str| (check, Failure::False(format!("{}: {reason}", names::shown(&self.path))));
        let manifest = self.parsed.as_ref().map_err(|reason| refused("manifest", &shortened(reason)))?;

        let (name, differences) = match (checked, &manifest.exclusions) {
            (Checked::File(digest, name), _) => {
                let item = subject(manifest, digest, file, name);
                let item =
                    item.ok_or_else(|| refused("subject", "it doesn't list this file with this content"))?;
                (item.name.clone(), Differences::default())
            }
            (_, None) => return Err(refused("manifest", "it is not about a folder")),
            (Checked::Packed(files), Some(exclusions)) => {
                (None, Differences::of_packed(files, &manifest.subjects, exclusions))
            }
            (Checked::Folder(output), Some(exclusions)) => {
                let compared = Folder::list(file, exclusions)
                    .and_then(|folder| folder.compare(&manifest.subjects, output));
                (None, compared.map_err(|failure| ("file", failure))?)
            }
        };
        Ok(ManifestReport {
            path: self.path.clone(),
            sha256: self.digest.to_string(),
            private: manifest.salt.is_some(),
            folder: manifest.exclusions.is_some(),
            subjects: manifest.subjects.len(),
            predicate_type: manifest.predicate_type.clone(),
            predicate: self.predicate.clone(),
            exclude: manifest.exclusions.as_ref().map(Exclusions::texts).unwrap_or_default(),
            is_renamed: name.as_ref().is_some_and(|name| is_renamed(name, file)),
            name,
            differences,
        })
    }
}

/// Returns a file's subject. A file inside the folder must have the content that is listed under its own path.
fn subject<'a>(
    manifest: &'a Manifest<'_>,
    digest: &Digest,
    file: &Path,
    name: Option<&str>,
) -> Option<&'a Item> {
    match name.and_then(|name| manifest.subjects.binary_search_by_key(&name, Item::name).ok()) {
        Some(place) => manifest.subjects.get(place).filter(|item| item.content == Content::File(*digest)),
        None => manifest.subject(digest, file),
    }
}
