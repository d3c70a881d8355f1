//! The files of a pack, and the manifests that `jurat verify` would use for them.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    fs, mem,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_os::files::{located, unreadable};
use jurat_text::names;

use super::{
    Pack, PackError, PackEvent, Packer,
    folder_manifests::{FolderManifest, split_by_need},
    packer::not_valid,
};
use crate::{
    Failure, Verifier,
    files::{
        evidence::{
            Claimed, Evidence, parent,
            privacy::PrivateFiles,
            sidecar::{Sidecar, SidecarKind, is_hidden, receipt_path, with_own_name},
        },
        folder::{self, Folder},
        left_out::LeftOut,
        matching::Matcher,
        omissions::{clutter, is_litter},
        targets::Target,
    },
    rules::{
        assessment::Assessment,
        manifest::{Item, LoadedManifest, ManifestReport, paths},
        report::Report,
        statement::StatementKind,
    },
};

/// Maximum number of files in a pack. Each needs proofs of its own.
const MAX_FILES: usize = 10_000;
const UNFIT: &str = "a link, a device or a name that is not UTF-8";

/// A file to pack.
#[derive(Debug)]
pub(super) struct Chosen {
    pub(super) path: PathBuf,
    pub(super) digest: Digest,
    /// True for a manifest that is packed only for the sake of another file.
    pub(super) is_evidence: bool,
}

pub(super) struct PackSelection {
    /// The files by their names in the pack.
    pub(super) sources: BTreeMap<String, Chosen>,
    /// The receipts at hand, by the index of their entry.
    pub(super) receipts: HashMap<u64, BTreeSet<PathBuf>>,
    /// The failures of files that don't match their own evidence, by their names in the pack.
    pub(super) changed: HashMap<PathBuf, Report>,
    /// The manifests that the user named apart from their files.
    chosen: HashSet<PathBuf>,
    /// The manifests that are packed only if a first draft needs them.
    folder_manifests: Vec<FolderManifest>,
    notices: BTreeSet<String>,
    left_out: LeftOut,
    /// The recycle bins and folders of thumbnails that `left_out` names.
    named_bins: HashSet<PathBuf>,
    holds_key: fn(&Path) -> bool,
}

impl PackSelection {
    pub(super) fn of(
        named: &[PathBuf],
        packer: &Packer,
        verifier: &Verifier,
        report: &(dyn Fn(PackEvent<'_>) + Sync),
    ) -> Result<Self, PackError> {
        let mut selection = Self {
            sources: BTreeMap::new(),
            receipts: HashMap::new(),
            changed: HashMap::new(),
            chosen: HashSet::new(),
            folder_manifests: Vec::new(),
            notices: BTreeSet::new(),
            left_out: LeftOut::default(),
            named_bins: HashSet::new(),
            holds_key: packer.holds_key,
        };
        let mut evidence = Evidence::new(packer.store.as_deref());
        evidence.stored()?;
        let named: BTreeSet<_> = named.iter().map(|path| with_own_name(path)).collect();
        let mut targets = Vec::new();
        for path in &named {
            match Sidecar::of(path) {
                Some(sidecar) if sidecar.kind == SidecarKind::Receipt => selection.left_out.receipts += 1,
                // A shell's `*` also names the manifests of earlier versions.
                Some(sidecar) if named.contains(&sidecar.owner(path)) => {}
                Some(_) => {
                    selection.chosen.extend(located(path));
                    selection.add_manifest(Path::new(""), &*evidence.manifest(path)?)?;
                }
                None => selection.find(
                    path,
                    path.file_name().unwrap_or_default().as_ref(),
                    None,
                    &mut evidence,
                    &mut targets,
                )?,
            }
        }

        let progress = |files| report(PackEvent::Hashed(files));
        let mut matcher = Matcher::new(verifier, &mut evidence, &progress);
        for (name, target) in &targets {
            let (_, assessments) = matcher.assess(target)?;
            for one in &assessments {
                // A pipe can't be read again.
                if let Some(genuine) = &one.genuine
                    && one.source.is_file()
                {
                    selection
                        .receipts
                        .entry(genuine.verified.index.value())
                        .or_default()
                        .insert(one.source.clone());
                }
            }
            if target.file.is_dir() {
                selection.add_folder(name, target, &assessments, &mut matcher)?;
            } else {
                selection.add_file(name, target, &assessments, &mut matcher)?;
            }
        }

        if !packer.is_public {
            selection.refuse_private(&mut Evidence::new(packer.store.as_deref()))?;
        }
        if let Some(name) = selection.sources.keys().find(|name| !paths::suits_windows(name)) {
            let name = names::shown(name.as_ref());
            selection.notices.insert(format!(
                "Windows can't store a name like {name}, so the pack won't verify if it is unpacked there"
            ));
        }
        for notice in selection.left_out.describe().iter().chain(&selection.notices) {
            report(PackEvent::Notice(notice));
        }
        paths::check_all(selection.sources.keys().map(String::as_str)).map_err(Failure::Usage)?;
        Ok(selection)
    }

    /// Adds the folders' manifests that a first draft needs. Returns true if there are any.
    pub(super) fn add_needed_manifests(
        &mut self,
        draft: &mut Pack,
        report: &dyn Fn(PackEvent<'_>),
    ) -> Result<bool, Failure> {
        let (needed, needless) = split_by_need(mem::take(&mut self.folder_manifests), draft);
        let (count, mut notices) = (self.sources.len(), BTreeSet::new());
        for FolderManifest { name, path, digest, .. } in needed {
            if !self.sources.contains_key(&paths::spell(&name)) {
                notices.insert(disclosure(&path));
            }
            self.add(&name, Chosen { path, digest, is_evidence: true })?;
        }
        for manifest in needless.iter().filter(|it| !self.sources.contains_key(&paths::spell(&it.name))) {
            let shown = names::shown(&manifest.path);
            notices.insert(format!(
                "{shown} proves an earlier date, but lists a whole folder: name it too if it may be packed"
            ));
        }
        for notice in &notices {
            report(PackEvent::Notice(notice));
        }
        Ok(self.sources.len() > count)
    }

    fn refuse_private(&self, evidence: &mut Evidence) -> Result<(), PackError> {
        let files: Vec<_> = self.sources.values().filter(|file| !file.is_evidence).collect();
        let paths: Vec<_> = files.iter().map(|file| file.path.as_path()).collect();
        let private = PrivateFiles::of_named(evidence, &paths);
        for Chosen { path, digest, .. } in files {
            if let Some(manifest) = private.manifest_of_secret(evidence, path, digest) {
                return Err(PackError::Private { file: path.clone(), manifest: manifest.into() });
            }
        }
        Ok(())
    }

    /// Finds the single files and the attested folders at a path, with their names in the pack.
    ///
    /// `bin` is the recycle bin or folder of thumbnails that the path is in. There, only files with evidence are packed.
    fn find(
        &mut self,
        path: &Path,
        name: &Path,
        bin: Option<&Path>,
        evidence: &mut Evidence,
        found: &mut Vec<(PathBuf, Target)>,
    ) -> Result<(), Failure> {
        let target = Target::of(path, &parent(name).iter().skip(1).collect::<PathBuf>(), evidence);
        if (self.holds_key)(path) {
            self.left_out.add(path, "a secret key");
            return Ok(());
        }
        if !path.is_dir() || !target.named.manifests.is_empty() {
            match bin {
                Some(bin) if target.named.is_empty() => self.leave_out_rest_of(bin),
                _ => found.push((name.into(), target)),
            }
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
                _ if kind.is_file()
                    && let Some(sidecar) = Sidecar::of(&path) =>
                {
                    let is_stray = sidecar.kind == SidecarKind::Receipt && !sidecar.is_beside_owner();
                    self.left_out.receipts += usize::from(is_stray);
                }
                Some(text) if is_hidden(&path) || is_litter(text) => self.left_out.add(&path, "excluded"),
                _ if kind.is_dir() && evidence.is_store(&path) => self.left_out.add(&path, "the receipts"),
                Some(text) => {
                    let bin = bin.or_else(|| clutter(&own_name).map(|_| path.as_path()));
                    self.find(&path, &name.join(text), bin, evidence, found)?;
                }
            }
        }
        Ok(())
    }

    fn leave_out_rest_of(&mut self, bin: &Path) {
        if self.named_bins.insert(bin.into())
            && let Some(what) = bin.file_name().and_then(clutter)
        {
            self.left_out.add(bin, &format!("{what}, without receipts"));
        }
    }

    fn add_file(
        &mut self,
        name: &Path,
        target: &Target,
        assessments: &[Assessment],
        matcher: &mut Matcher<'_>,
    ) -> Result<(), Failure> {
        let digest = matcher.digest(&target.file)?;
        self.add(name, Chosen { path: target.file.clone(), digest, is_evidence: false })?;
        self.changed.extend(change(assessments).map(|report| (paths::spell(name).into(), report.clone())));

        // The log may have the receipt of a manifest that has none here.
        for path in &target.named.manifests {
            let manifest = matcher.manifest(path)?;
            if manifest.with_content(&digest).is_some() && manifest.exclusions().is_none() {
                self.add_manifest(parent(name), &manifest)?;
            }
        }

        // Any other manifest tells of other names, so it is packed only if the file has no evidence without it, if it
        // is a finding, or if it is public and proves its signer's earliest date.
        let is_packed = |path: &Path| {
            target.named.manifests.contains(path)
                || located(path).is_some_and(|path| self.chosen.contains(&path))
        };
        let mut holding: Vec<_> = assessments.iter().filter(|one| one.genuine.is_some()).collect();
        holding.sort_by_key(|one| one.report.index);
        let unpacked: Vec<Option<&ManifestReport>> = holding
            .iter()
            .map(|one| one.report.manifest.as_deref().filter(|it| !is_packed(&it.path)))
            .collect();

        if unpacked.iter().all(Option::is_some)
            && let Some(needed) = unpacked.iter().flatten().min_by_key(|it| (it.private, it.folder))
        {
            self.add_other_manifest(name, needed, matcher)?;
        }
        for (assessment, manifest) in holding.iter().zip(&unpacked) {
            let is_finding =
                assessment.genuine.as_ref().is_some_and(|genuine| genuine.claim == StatementKind::Finding);
            if is_finding && let Some(manifest) = manifest {
                self.add_other_manifest(name, manifest, matcher)?;
            }
        }
        // The packer doesn't know whom the reader trusts, so a stranger's receipt must not displace another's manifest.
        let mut dated_signers = HashSet::new();
        for (assessment, manifest) in holding.iter().zip(&unpacked) {
            if manifest.is_some_and(|manifest| manifest.private) {
                continue;
            }
            let is_earliest = dated_signers.insert(&assessment.report.fingerprint);
            if is_earliest
                && let Some(manifest) = manifest
                && !self.sources.contains_key(&paths::spell(&place_of(manifest, name)))
            {
                if manifest.folder
                    && let Some(genuine) = &assessment.genuine
                {
                    self.folder_manifests.push(FolderManifest {
                        file: name.into(),
                        signer: *genuine.verified.attestor.key(),
                        name: place_of(manifest, name),
                        path: manifest.path.clone(),
                        digest: matcher.manifest(&manifest.path)?.digest,
                    });
                } else {
                    self.add_other_manifest(name, manifest, matcher)?;
                }
            }
        }
        Ok(())
    }

    /// Adds a manifest that lists a file, and is not named after it.
    fn add_other_manifest(
        &mut self,
        name: &Path,
        report: &ManifestReport,
        matcher: &mut Matcher<'_>,
    ) -> Result<(), Failure> {
        let shown = names::shown(&report.path);
        if report.folder && report.private {
            self.notices.insert(format!(
                "{shown} is private and lists a whole folder: name it too if it may be packed"
            ));
            return Ok(());
        }
        if report.folder {
            self.notices.insert(disclosure(&report.path));
        }
        self.add_manifest(parent(&place_of(report, name)), &*matcher.manifest(&report.path)?)
    }

    /// Adds the files that a folder's latest manifest covers, and the manifests that list exactly these.
    fn add_folder(
        &mut self,
        name: &Path,
        target: &Target,
        assessments: &[Assessment],
        matcher: &mut Matcher<'_>,
    ) -> Result<(), PackError> {
        if let Some(report) = change(assessments) {
            return Err(not_valid(report, 0));
        }
        let all = &target.named.manifests;
        let without_receipt =
            all.iter().filter(|path| all.len() == 1 || assessments.iter().any(|one| one.source == **path));
        let attested = assessments.iter().filter_map(|one| Some(&one.report.manifest.as_ref()?.path));
        let manifests: Vec<Rc<LoadedManifest>> =
            without_receipt.chain(attested).map(|path| matcher.manifest(path)).collect::<Result<_, _>>()?;
        let Some((latest, exclusions)) =
            manifests.last().and_then(|latest| Some((latest, latest.exclusions()?)))
        else {
            return Err(PackError::NoManifest(target.file.clone()));
        };
        for manifest in manifests.iter().filter(|manifest| manifest.subjects() == latest.subjects()) {
            self.add_manifest(parent(name), manifest)?;
        }
        self.add_earlier_manifests(parent(name), target, latest, assessments, matcher)?;

        let folder = Folder::list(&target.file, exclusions)?;
        for excluded in &folder.excluded {
            self.left_out.add(&target.file.join(excluded), "excluded");
        }
        for entry in folder.entries {
            if entry.kind != folder::EntryKind::File {
                self.left_out.add(&entry.path, UNFIT);
            } else if (self.holds_key)(&entry.path) {
                return Err(PackError::SecretKey(entry.path));
            } else {
                self.keep_receipt(&receipt_path(&entry.path));
                let digest = matcher.digest(&entry.path)?;
                self.add(&name.join(entry.name), Chosen { path: entry.path, digest, is_evidence: false })?;
            }
        }
        Ok(())
    }

    /// Adds the earlier manifests of a folder's signers that are the first to list one of its files.
    fn add_earlier_manifests(
        &mut self,
        dir: &Path,
        target: &Target,
        latest: &LoadedManifest,
        assessments: &[Assessment],
        matcher: &mut Matcher<'_>,
    ) -> Result<(), Failure> {
        let mut earlier = Vec::new();
        for endorsed in target.named.manifests.iter().filter_map(|path| matcher.endorsed(path).ok()) {
            if let Some(receipt) = endorsed.receipt_before(latest, assessments) {
                earlier.push((receipt.report.index, receipt.source.clone(), endorsed.manifest.clone()));
            }
        }
        earlier.sort_by_key(|(index, ..)| *index);

        let mut undated: HashSet<_> = latest.subjects().iter().map(Item::name).collect();
        for (_, receipt, manifest) in &earlier {
            let unchanged: Vec<_> = manifest.unchanged_in(latest).map(Item::name).collect();
            if !unchanged.iter().any(|name| undated.contains(name)) {
                continue;
            }
            let shown = names::shown(&manifest.path);
            if unchanged.len() < manifest.subjects().len() {
                if manifest.is_private() {
                    self.notices.insert(format!(
                        "{shown} proves earlier dates, but is left out: it is private, and lists files that have changed or are gone"
                    ));
                    continue;
                }
                self.notices.insert(format!(
                    "{shown} is packed for its earlier dates, with the names and digests of files that have changed or are gone"
                ));
            }
            for name in unchanged {
                undated.remove(name);
            }
            self.keep_receipt(receipt);
            self.add_manifest(dir, manifest)?;
        }
        Ok(())
    }

    fn add_manifest(&mut self, dir: &Path, manifest: &LoadedManifest) -> Result<(), Failure> {
        let name = dir.join(manifest.path.file_name().unwrap_or_default());
        self.add(&name, Chosen { path: manifest.path.clone(), digest: manifest.digest, is_evidence: true })
    }

    fn add(&mut self, name: &Path, source: Chosen) -> Result<(), Failure> {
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

fn disclosure(manifest: &Path) -> String {
    format!("{} is packed too, with the names and digests of its whole folder", names::shown(manifest))
}

/// Returns the path in the pack for a manifest that lists a file. That of a folder goes to the top.
fn place_of(manifest: &ManifestReport, file: &Path) -> PathBuf {
    let dir = if manifest.folder { Path::new("") } else { parent(file) };
    dir.join(manifest.path.file_name().unwrap_or_default())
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
