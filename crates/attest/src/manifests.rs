//! Manifests, plain and private. That of a file on the disk is stored before its digest is signed, because an entry whose
//! salt is lost proves nothing.
//!
//! Attested manifests are never replaced: the first is `NAME.jurat.json`, and each further one `NAME.ID.jurat.json`.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
    rc::Rc,
};

use data_encoding::HEXLOWER;
use jurat_client::key_file;
use jurat_crypto::Digest;
use jurat_verify::internal::{Evidence, LeftOut, Omissions, evidence::parent};
use serde_json::value::RawValue;

use crate::{
    Claim, Event, Failure, Warning,
    batch::{Guard, Selected},
    changes::{Changes, Finder, Line, State, Status},
    claim::on_one_line,
    event::Reporter,
    files::{self, affixed, directory_of},
    manifest::{
        self, Content, Item, Loaded, Manifest,
        exclusions::Exclusions,
        folder::{Folder, Kind},
        paths,
    },
    names,
    sidecar::{MANIFEST_SUFFIX, Sidecar, further_manifest, is_aside, with_own_name},
};

/// Writes the manifests of one batch.
pub(crate) struct Writer<'a> {
    pub(crate) claim: &'a Claim,
    pub(crate) reporter: &'a Reporter<'a>,
    pub(crate) guard: &'a Guard,
    pub(crate) omissions: &'a mut Omissions,
    pub(crate) evidence: Evidence,
    pub(crate) finder: Finder<'a>,
    pub(crate) refuses_changes: bool,
    /// The new manifests without a salt.
    pub(crate) created: &'a mut Vec<PathBuf>,
}

/// Manifests that a batch has created, and that a rerun would create again. Those without a receipt are removed when this is
/// dropped, since they would keep their files from verifying.
pub(crate) struct Provisional(pub(crate) Vec<PathBuf>);

impl Drop for Provisional {
    fn drop(&mut self) {
        let mut evidence = Evidence::default();
        for path in &self.0 {
            if evidence.named_in(parent(path), path).receipts.is_empty() {
                let _ = std::fs::remove_file(path);
            }
        }
    }
}

impl Writer<'_> {
    /// Writes the manifest of a file or folder beside `base`, and returns it as the file to attest, with the changed files
    /// in it. A file that stays private gets none, since anyone who can guess it could guess a manifest without a salt.
    pub(crate) fn write(
        &mut self,
        selected: &Selected,
        base: &Path,
    ) -> Result<Option<(Selected, Vec<PathBuf>)>, Failure> {
        let file = &with_own_name(&selected.file);
        let predicate = predicate_of(self.claim)?;
        let known = self.evidence.named_in(parent(base), file).manifests;
        let known: Vec<_> = known.iter().filter_map(|path| self.evidence.manifest(path).ok()).collect();
        let described = if selected.digest.is_none() && file.is_dir() {
            self.of_folder(&selected.file, directory_of(base))
        } else {
            match self.guard.admit(selected) {
                Ok(None) => return Ok(None),
                Ok(Some(digest)) => Ok(of_file(file, &digest, self.claim)),
                Err(failure) => Err(failure),
            }
        };
        let mut manifest =
            described.map_err(|failure| self.explain(failure, &known, &selected.file, base))?;
        manifest.predicate_type.clone_from(&self.claim.predicate_type);
        manifest.predicate = Some(&predicate);

        let states = self.states(&manifest, &known, file);
        let mut changes = self.compare(&manifest, &states, &selected.file, base);
        changes.damaged.extend(self.finder.damaged(&known, parent(base), file));
        changes.judge(self.refuses_changes, self.finder.inquiry, self.reporter)?;
        self.identify(&mut manifest, &known, file)?;
        let bytes =
            manifest.to_bytes().map_err(|reason| Failure::Usage(reason).about(&names::shown(file)))?;
        let digest = Digest::of(&bytes);

        let mut earlier = self.earlier_contents(&manifest, &changes.changed, &selected.file, base);
        let last = states.iter().find(|state| state.is_own(self.finder.inquiry)).or(states.first());
        let last = last.map(|state| state.manifest.trimmed_digest).filter(|last| *last != digest);
        earlier.extend(last.map(|last| (selected.file.clone(), vec![last])));
        self.reporter.warn_of(self.finder.inquiry.withdrawals(&earlier));

        let path = store(base, &bytes, self.claim.is_private())
            .map_err(|failure| failure.map(|text| text + "; -o names another directory"))?;
        if known.iter().all(|other| other.path != path) {
            if known.iter().any(|other| other.subjects() != manifest.subjects) {
                self.reporter.warn(Warning::FurtherManifest(path.clone()));
            }
            if !self.claim.is_private() {
                self.created.push(path.clone());
            }
        }
        Ok(Some((Selected { file: path, below: PathBuf::new(), digest: Some(digest) }, changes.changed)))
    }

    /// Returns the contents that the changed files in a manifest have had in public statements. A private manifest has none,
    /// since a question about them would tell the node what its entry is about.
    fn earlier_contents(
        &mut self,
        manifest: &Manifest<'_>,
        changed: &[PathBuf],
        root: &Path,
        base: &Path,
    ) -> Vec<(PathBuf, Vec<Digest>)> {
        if self.claim.is_private() || changed.is_empty() {
            return Vec::new();
        }
        let changed: HashSet<_> = changed.iter().collect();
        let of_item = |item: &Item| {
            let (file, base) = match manifest.exclusions {
                Some(_) => (root.join(item.name()), stored(root, base, item)),
                None => (root.into(), base.into()),
            };
            let (Content::File(digest) | Content::Link(digest)) = item.content;
            let replaced = self.finder.for_manifest(changed.get(&file)?, &base, None).replaced_by(&digest)?;
            Some((file, replaced.earlier.into_iter().map(|(content, _)| content).collect()))
        };
        manifest.subjects.iter().filter_map(of_item).collect()
    }

    /// Returns the attested states of the file or folder that a manifest describes, the latest first.
    fn states(&mut self, manifest: &Manifest<'_>, known: &[Rc<Loaded>], file: &Path) -> Vec<State> {
        let is_folder = manifest.exclusions.is_some();
        let mut states = known.to_vec();
        states.retain(|other| other.exclusions().is_some() == is_folder);
        let is_alike =
            |other: &Rc<Loaded>| other.parsed.as_ref().is_ok_and(|other| other.is_of_same_folder(manifest));
        // A folder that has nothing in common with the last one in its place may be another card, or an empty mount point.
        if states.iter().any(is_alike) {
            states.retain(is_alike);
        } else {
            states.retain(|other| was_made_from(other, file));
        }
        self.finder.states(states)
    }

    /// Compares the files in the manifest of `root` with their evidence, and finds those of its latest state that it lacks.
    fn compare(&mut self, manifest: &Manifest<'_>, states: &[State], root: &Path, base: &Path) -> Changes {
        let inquiry = self.finder.inquiry;
        let mut changes = Changes::default();
        let Some(exclusions) = &manifest.exclusions else {
            for item in &manifest.subjects {
                changes.note(root, self.finder.for_manifest(root, base, None).compare(item.content, inquiry));
            }
            return changes;
        };

        let contents: HashSet<_> = manifest.subjects.iter().map(|item| item.content).collect();
        let mut new_evidence = Vec::new();
        for item in &manifest.subjects {
            let file = root.join(item.name());
            let line = State::last_line(states, item.name());
            new_evidence.extend(Sidecar::of(&file).filter(|_| line.is_none()));
            // Attesting a changed file gives it another receipt, and keeps the old one under a hidden name.
            let is_settled = |line: &Line| {
                line.confirms(item.content, inquiry)
                    || (Sidecar::of(&file).is_some() && contents.contains(&line.content()))
            };
            if line.as_ref().is_some_and(is_settled) {
                continue;
            }
            // The receipt of a link is about its target.
            let is_new_link = line.is_none() && matches!(item.content, Content::Link(_));
            let past = self.finder.for_manifest(&file, &stored(root, base, item), line);
            if !past.is_empty() {
                let status = if is_new_link {
                    past.compare_file(&file, inquiry)
                } else {
                    past.compare(item.content, inquiry)
                };
                changes.note(&file, status);
            }
        }

        let names: HashSet<_> = manifest.subjects.iter().map(Item::name).collect();
        let latest = states.first().map_or(&[][..], |state| state.manifest.subjects());
        let top = self.omissions.enter(root);
        let mut is_excluded = |name: &Path| self.omissions.cover(&top, name) || exclusions.cover_path(name);
        for name in latest.iter().map(Item::name).filter(|name| !names.contains(name)) {
            if !is_excluded(name.as_ref()) {
                changes.note(&root.join(name), Status::Missing);
            }
        }

        // These files are not in the latest state, so the manifest signs nothing away, and they stop no run.
        let mut missing = self.finder.lost_beside(&new_evidence, &contents);
        let named: HashSet<_> = changes.missing.iter().collect();
        missing.retain(|file| !named.contains(file) && !file.strip_prefix(root).is_ok_and(&mut is_excluded));
        self.reporter.warn_of(Changes { missing, ..Changes::default() }.warnings());
        changes
    }

    /// Names the losses in a file or folder that can't be described, and returns the failure of the run. Describing stops at
    /// the first file that fails, which must not hide the others.
    fn explain(&mut self, failure: Failure, known: &[Rc<Loaded>], root: &Path, base: &Path) -> Failure {
        let mut pasts = Vec::new();
        if root.is_dir() {
            let own = known.iter().filter(|other| was_made_from(other, root)).cloned().collect();
            let exclusions = self.omissions.signed(root).unwrap_or_default();
            if let Some(latest) = self.finder.states(own).first() {
                for item in latest.manifest.subjects().iter().filter(|item| !exclusions.cover(item.name())) {
                    let file = root.join(item.name());
                    let past = self.finder.for_manifest(
                        &file,
                        &stored(root, base, item),
                        Some(latest.line(item.content)),
                    );
                    pasts.push((file, past));
                }
            }
        } else {
            pasts.push((root.into(), self.finder.for_manifest(root, base, None)));
        }
        pasts.retain(|(_, past)| !past.is_empty());
        let mut changes = self.finder.compare_files(pasts);
        changes.unreadable.retain(|other| self.refuses_changes || *other != failure);
        changes.judge(self.refuses_changes, self.finder.inquiry, self.reporter).err().unwrap_or(failure)
    }

    /// Describes a folder whose manifest goes into `dir`.
    fn of_folder(&self, root: &Path, dir: &Path) -> Result<Manifest<'static>, Failure> {
        let exclusions = self.omissions.signed(root)?;
        let source = source(root, dir, &exclusions)?;
        let folder = Folder::list(root, &exclusions)?;

        let mut left_out = LeftOut::default();
        for name in &folder.excluded {
            left_out.add(&root.join(name), "excluded");
        }
        self.reporter.warn_of(left_out.describe().map(Warning::LeftOut));
        self.warn(root, &folder, &exclusions);

        let subjects = folder.into_subjects(&|files| self.reporter.tell(Event::Hashed(files)))?;
        Ok(Manifest { subjects, exclusions: Some(exclusions), source, ..Manifest::default() })
    }

    /// Says what a user may not expect of a folder's manifest.
    fn warn(&self, root: &Path, folder: &Folder, exclusions: &Exclusions) {
        if let Some(entry) = folder.entries.iter().find(|entry| !paths::suits_windows(&entry.name)) {
            self.reporter.warn(Warning::UnfitForWindows(entry.path.clone()));
        }
        if let [first, others @ ..] = folder.uncovered_links(root, exclusions).as_slice() {
            self.reporter.warn(Warning::UncoveredLinks { first: root.join(first), others: others.len() });
        }

        let manifests = folder
            .entries
            .iter()
            .filter(|entry| entry.kind == Kind::File && entry.name.ends_with(MANIFEST_SUFFIX));
        let mut private = manifests
            .filter(|entry| Evidence::default().manifest(&entry.path).is_ok_and(|it| it.is_private()));
        if !self.claim.is_private()
            && let Some(entry) = private.next()
        {
            self.reporter.warn(Warning::ListsPrivateFiles(entry.path.clone()));
        }
    }

    /// Sets the salt and the revision. Those of a known manifest that says the same give its entry again, and so its
    /// date. But a folder that has returned to an earlier state needs an entry after that of the state in between.
    fn identify(
        &mut self,
        manifest: &mut Manifest<'_>,
        known: &[Rc<Loaded>],
        file: &Path,
    ) -> Result<(), Failure> {
        let mut next_revision = None;
        for loaded in known {
            let Ok(other) = &loaded.parsed else { continue };
            let salt = other.salt.clone().filter(|salt| salt.parse::<Digest>().is_ok());
            if salt.is_some() != self.claim.is_private() || other.subjects != manifest.subjects {
                continue;
            }
            (manifest.salt, manifest.revision) = (salt, other.revision);
            if manifest.to_bytes().is_ok_and(|bytes| Digest::of(&bytes) == loaded.trimmed_digest) {
                if other.exclusions.is_none() || !self.is_outdated(loaded, manifest, known, file) {
                    return Ok(());
                }
                next_revision = next_revision.max(Some(other.revision.unwrap_or(0).saturating_add(1)));
            }
        }
        manifest.revision = next_revision;
        manifest.salt = self.claim.is_private().then(new_salt).transpose()?;
        Ok(())
    }

    /// Returns true if another manifest of the folder, which may not match it, was attested after `same`.
    fn is_outdated(
        &mut self,
        same: &Loaded,
        manifest: &Manifest<'_>,
        known: &[Rc<Loaded>],
        folder: &Path,
    ) -> bool {
        let differs = |other: &Manifest<'_>| {
            (other.subjects != manifest.subjects || other.exclusions != manifest.exclusions)
                && other.is_of_same_folder(manifest)
        };
        let rivals = known
            .iter()
            .filter(|other| !is_aside(&other.path, folder) && other.parsed.as_ref().map_or(true, differs));
        let mut later: Vec<_> = rivals.flat_map(|rival| self.evidence.positions_of(rival)).collect();
        later.extend(
            self.evidence
                .lost_manifests(parent(&same.path), folder)
                .into_iter()
                .map(|(_, position)| position),
        );
        self.evidence.positions_of(same).iter().any(|own| later.iter().any(|other| other.follows(own)))
    }
}

/// Returns the path after which the receipt of a folder's file is named by a run over its files with the same `-o`.
fn stored(root: &Path, base: &Path, item: &Item) -> PathBuf {
    if base == with_own_name(root) { root.join(item.name()) } else { parent(base).join(item.name()) }
}

/// Returns the content of a new manifest for one file, without looking for an earlier one.
pub(crate) fn of_content(file: &Path, digest: &Digest, claim: &Claim) -> Result<Vec<u8>, Failure> {
    let predicate = predicate_of(claim)?;
    let manifest = Manifest {
        predicate_type: claim.predicate_type.clone(),
        predicate: Some(&predicate),
        salt: claim.is_private().then(new_salt).transpose()?,
        ..of_file(file, digest, claim)
    };
    manifest.to_bytes().map_err(|reason| Failure::Usage(reason).about(&names::shown(file)))
}

fn of_file(file: &Path, digest: &Digest, claim: &Claim) -> Manifest<'static> {
    let item = Item { name: claim.name_of(file, digest), content: Content::File(*digest) };
    Manifest { subjects: vec![item], ..Manifest::default() }
}

fn predicate_of(claim: &Claim) -> Result<Box<RawValue>, Failure> {
    RawValue::from_string(on_one_line(claim.predicate.as_deref().unwrap_or("{}")))
        .map_err(Failure::unreachable)
}

/// Stores a manifest durably beside `base` without replacing any file, and returns its path.
pub(crate) fn store(base: &Path, bytes: &[u8], is_private: bool) -> Result<PathBuf, Failure> {
    let places = [affixed("", base, MANIFEST_SUFFIX), further_manifest(base, &Digest::of(bytes))];
    let has_it = |path: &Path| {
        path.is_file() && manifest::read(path).is_ok_and(|known| manifest::trimmed(&known) == bytes)
    };
    if let Some(path) = places.iter().find(|path| has_it(path)) {
        return Ok(path.clone());
    }

    let write = if is_private { files::write_new_private } else { files::write_new };
    for path in places {
        if write(&path, bytes)? {
            return Ok(path);
        }
    }
    Err(Failure::Unreachable(format!(
        "other files have the names for the manifest of {}",
        names::shown(base)
    )))
}

fn new_salt() -> Result<String, Failure> {
    let mut salt = [0; 32];
    key_file::fill(&mut salt).map_err(Failure::unreachable)?;
    Ok(HEXLOWER.encode(&salt))
}

/// Returns false if a manifest is that of a file, or of another folder with the same name.
pub(crate) fn was_made_from(manifest: &Loaded, folder: &Path) -> bool {
    let Ok(Manifest { exclusions: Some(exclusions), source: label, .. }) = &manifest.parsed else {
        return false;
    };
    label.is_none() || source(folder, directory_of(&manifest.path), exclusions).is_ok_and(|own| own == *label)
}

/// Returns the label of a folder whose manifest goes into `dir`, unless that is beside it. A manifest inside its folder
/// is refused, since it would be an added file.
fn source(folder: &Path, dir: &Path, exclusions: &Exclusions) -> Result<Option<String>, Failure> {
    let real = |path: &Path| path.canonicalize().map_err(|error| files::unreadable(path, &error));
    let dir = real(dir)?;
    if dir.strip_prefix(real(folder)?).is_ok_and(|below| !exclusions.cover_path(below)) {
        return Err(Failure::Usage(format!(
            "the manifest would change {}: give -o a directory outside it, or one that --exclude names",
            names::shown(folder)
        )));
    }

    // The label stays the same if the folder and the directory move together.
    let place = files::located(folder).unwrap_or_default();
    let way = dir.ancestors().find_map(|common| place.strip_prefix(common).ok()).unwrap_or(&place);
    Ok((parent(&place) != dir).then(|| Digest::of(paths::spell(way).as_bytes()).to_string()[..8].into()))
}
