//! The files of a pack, and the manifests that `jurat verify` would use for them.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    fs,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_verify::{
    Verifier,
    internal::{
        Assessment, Evidence, LeftOut, Matcher, Report, Target,
        evidence::{Claimed, parent},
        is_litter,
    },
};

use super::refused;
use crate::{
    Failure,
    files::{self, located, unreadable},
    manifest::{
        Loaded,
        folder::{self, Folder},
        paths,
    },
    names,
    output::Output,
    sidecar::{Kind, Sidecar, is_hidden, is_named_like, with_own_name},
};

/// Maximum number of files in a pack. Each needs proofs of its own.
const MAX_FILES: usize = 10_000;
const UNFIT: &str = "a link, a device or a name that is not UTF-8";

/// A file to pack.
pub(super) struct Source {
    pub(super) path: PathBuf,
    pub(super) digest: Digest,
    /// True for a manifest that is packed only for the sake of another file.
    pub(super) is_evidence: bool,
}

#[derive(Default)]
pub(super) struct Selection {
    /// The files by their names in the pack.
    pub(super) sources: BTreeMap<String, Source>,
    /// The receipts at hand, by the index of their entry.
    pub(super) receipts: HashMap<u64, BTreeSet<PathBuf>>,
    /// The failures of files that don't match their own evidence, by their names in the pack.
    pub(super) changed: HashMap<PathBuf, Report>,
    /// The manifests that the user named apart from their files.
    chosen: HashSet<PathBuf>,
    notices: BTreeSet<String>,
    left_out: LeftOut,
}

impl Selection {
    pub(super) fn of(
        named: &[PathBuf],
        store: Option<&Path>,
        verifier: &Verifier,
        output: Output,
    ) -> Result<Self, Failure> {
        let (mut selection, mut evidence) = (Self::default(), Evidence::new(store));
        evidence.stored()?;
        let named: BTreeSet<_> = named.iter().map(|path| with_own_name(path)).collect();
        let mut targets = Vec::new();
        for path in &named {
            match Sidecar::of(path) {
                Some(sidecar) if sidecar.kind == Kind::Receipt => selection.left_out.receipts += 1,
                // A shell's `*` also names the manifests of earlier versions.
                Some(sidecar) if named.contains(&sidecar.owner(path)) => {}
                Some(_) => {
                    selection.chosen.extend(located(path));
                    selection.add_manifest(Path::new(""), &*evidence.manifest(path)?)?;
                }
                None => selection.find(
                    path,
                    path.file_name().unwrap_or_default().as_ref(),
                    &mut evidence,
                    &mut targets,
                )?,
            }
        }

        let progress = output.hashing();
        let mut matcher = Matcher::new(verifier, &mut evidence, &progress);
        for (name, target) in &targets {
            let (_, assessments) = matcher.assess(target)?;
            for one in assessments.iter().filter(|one| one.holds.is_some()) {
                selection.keep_receipt(&one.source);
            }
            if target.file.is_dir() {
                selection.add_folder(name, target, &assessments, &mut matcher)?;
            } else {
                selection.add_file(name, target, &assessments, &mut matcher)?;
            }
        }

        output.complain_of(selection.left_out.describe().into_iter().chain(selection.notices.clone()));
        paths::check_all(selection.sources.keys().map(String::as_str)).map_err(Failure::Usage)?;
        Ok(selection)
    }

    /// Finds the single files and the attested folders at a path, with their names in the pack.
    fn find(
        &mut self,
        path: &Path,
        name: &Path,
        evidence: &mut Evidence,
        found: &mut Vec<(PathBuf, Target)>,
    ) -> Result<(), Failure> {
        let target = Target::of(path, &parent(name).iter().skip(1).collect::<PathBuf>(), evidence);
        if files::holds_key(path) {
            self.left_out.add(path, "a secret key");
            return Ok(());
        }
        if !path.is_dir() || !target.named.manifests.is_empty() {
            found.push((name.into(), target));
            return check_count(found.len());
        }

        let entries = fs::read_dir(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let mut entries = entries.map_err(|error| unreadable(path, &error))?;
        entries.sort_by_cached_key(fs::DirEntry::file_name);
        for entry in entries {
            let (path, own_name) = (entry.path(), entry.file_name());
            let kind = entry.file_type().map_err(|error| unreadable(&path, &error))?;
            match own_name.to_str().filter(|_| kind.is_file() || kind.is_dir()) {
                None => self.left_out.add(&path, UNFIT),
                _ if kind.is_file() && Sidecar::of(&path).is_some() => {
                    self.left_out.receipts += usize::from(is_named_like(Kind::Receipt, &path));
                }
                Some(text) if is_hidden(&path) || is_litter(text) => self.left_out.add(&path, "excluded"),
                _ if kind.is_dir() && evidence.is_store(&path) => self.left_out.add(&path, "the receipts"),
                Some(text) => self.find(&path, &name.join(text), evidence, found)?,
            }
        }
        Ok(())
    }

    fn add_file(
        &mut self,
        name: &Path,
        target: &Target,
        assessments: &[Assessment],
        matcher: &mut Matcher<'_>,
    ) -> Result<(), Failure> {
        let digest = matcher.digest(&target.file)?;
        self.add(name, Source { path: target.file.clone(), digest, is_evidence: false })?;
        self.changed.extend(change(assessments).map(|report| (paths::spell(name).into(), report.clone())));

        // The log may have the receipt of a manifest that has none here.
        for path in &target.named.manifests {
            let manifest = matcher.manifest(path)?;
            if manifest.with_content(&digest).is_some() && manifest.exclusions().is_none() {
                self.add_manifest(parent(name), &manifest)?;
            }
        }

        // Any other manifest tells of other names, so it is packed only if the file has no evidence without it.
        let is_packed = |path: &Path| {
            target.named.manifests.contains(path)
                || located(path).is_some_and(|path| self.chosen.contains(&path))
        };
        let needed: Option<Vec<_>> = assessments
            .iter()
            .filter(|one| one.holds.is_some())
            .map(|one| {
                Some((one.report.manifest.as_ref().filter(|it| !is_packed(&it.path))?, one.report.index))
            })
            .collect();
        let Some((report, _)) =
            needed.into_iter().flatten().min_by_key(|(it, index)| (it.private, it.folder, *index))
        else {
            return Ok(());
        };
        let shown = names::shown(&report.path);
        if report.folder && report.private {
            self.notices.insert(format!(
                "{shown} is private and lists a whole folder: name it too if it may be packed"
            ));
            return Ok(());
        }
        self.notices.extend(
            report
                .folder
                .then(|| format!("{shown} is packed too, with the names and digests of its whole folder")),
        );
        self.add_manifest(
            if report.folder { Path::new("") } else { parent(name) },
            &*matcher.manifest(&report.path)?,
        )
    }

    /// Adds the files that a folder's latest manifest covers, and the manifests that list exactly these.
    fn add_folder(
        &mut self,
        name: &Path,
        target: &Target,
        assessments: &[Assessment],
        matcher: &mut Matcher<'_>,
    ) -> Result<(), Failure> {
        if let Some(report) = change(assessments) {
            return Err(refused(report, 0));
        }
        let all = &target.named.manifests;
        let without_receipt =
            all.iter().filter(|path| all.len() == 1 || assessments.iter().any(|one| one.source == **path));
        let attested = assessments.iter().filter_map(|one| Some(&one.report.manifest.as_ref()?.path));
        let manifests: Vec<Rc<Loaded>> =
            without_receipt.chain(attested).map(|path| matcher.manifest(path)).collect::<Result<_, _>>()?;
        let Some((latest, exclusions)) =
            manifests.last().and_then(|latest| Some((latest, latest.exclusions()?)))
        else {
            return Err(Failure::False(format!(
                "{} has no manifest that holds; 'jurat verify' says why",
                names::shown(&target.file)
            )));
        };
        for manifest in manifests.iter().filter(|manifest| manifest.subjects() == latest.subjects()) {
            self.add_manifest(parent(name), manifest)?;
        }

        let folder = Folder::list(&target.file, exclusions)?;
        for excluded in &folder.excluded {
            self.left_out.add(&target.file.join(excluded), "excluded");
        }
        for entry in folder.entries {
            if entry.kind != folder::Kind::File {
                self.left_out.add(&entry.path, UNFIT);
            } else if files::holds_key(&entry.path) {
                let key = names::shown(&entry.path);
                return Err(Failure::False(format!(
                    "{key} holds a secret key, which is never packed: attest its folder again with --exclude"
                )));
            } else {
                self.keep_receipt(&files::receipt_path(&entry.path));
                let digest = matcher.digest(&entry.path)?;
                self.add(&name.join(entry.name), Source { path: entry.path, digest, is_evidence: false })?;
            }
        }
        Ok(())
    }

    fn add_manifest(&mut self, dir: &Path, manifest: &Loaded) -> Result<(), Failure> {
        let name = dir.join(manifest.path.file_name().unwrap_or_default());
        self.add(&name, Source { path: manifest.path.clone(), digest: manifest.digest, is_evidence: true })
    }

    fn add(&mut self, name: &Path, source: Source) -> Result<(), Failure> {
        let digest = source.digest;
        if self.sources.entry(paths::spell(name)).or_insert(source).digest != digest {
            return Err(Failure::Usage(format!(
                "two files would have the name {} in the pack",
                names::shown(name)
            )));
        }
        check_count(self.sources.len())
    }

    fn keep_receipt(&mut self, path: &Path) {
        if let Some(claimed) = Claimed::by(path) {
            self.receipts.entry(claimed.position.index).or_default().insert(path.into());
        }
    }
}

/// Returns the report that a file or folder has changed since it was attested.
fn change(assessments: &[Assessment]) -> Option<&Report> {
    let mut reports = assessments.iter().map(|one| &one.report);
    reports
        .find(|report| matches!(report.failed, Some("subject" | "folder")))
        .filter(|_| !assessments.iter().any(Assessment::counts))
}

fn check_count(files: usize) -> Result<(), Failure> {
    if files > MAX_FILES { Err(Failure::Usage(format!("a pack has 1 to {MAX_FILES} files"))) } else { Ok(()) }
}
