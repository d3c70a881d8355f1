//! Manifests, plain and private. That of a file on the disk is stored before its digest is signed, because an entry whose
//! salt is lost proves nothing.
//!
//! Attested manifests are never replaced: the first is `NAME.jurat.json`, and each further one `NAME.ID.jurat.json`.

mod comparison;
mod written;

use std::{
    cmp::Reverse,
    collections::HashSet,
    io::ErrorKind,
    path::{Path, PathBuf},
    rc::Rc,
};

use data_encoding::HEXLOWER;
use jurat_client::key_file;
use jurat_crypto::Digest;
use jurat_os::files::{self, affixed, directory_of};
use jurat_text::names;
use jurat_verify::{
    files::{
        Evidence, LeftOut, Omissions,
        folder::{EntryKind, Folder},
        parent, read_manifest,
        sidecar::{MANIFEST_SUFFIX, further_manifest, is_aside, with_own_name},
    },
    rules::manifest::{self, Content, Item, LoadedManifest, Manifest, exclusions::Exclusions, paths},
};
use serde_json::value::RawValue;

use self::written::Vouched;
pub(crate) use self::written::Written;
use crate::{
    Claim, Event, Failure, Warning,
    batch::{Guard, Selected},
    changes::{AttestedState, Finder, Origin},
    claim::on_one_line,
    event::Reporter,
    standing::{admission::unknown_past, contents::Retraction},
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
    /// The files and folders of the run, each of which accounts for its own manifests.
    pub(crate) named: &'a [Selected],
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
    /// Writes the manifest of a file or folder beside `base`, and returns it as the file to attest.
    /// A file that stays private gets none, since anyone who can guess it could guess a manifest without a salt.
    pub(crate) fn write(
        &mut self,
        selected: &Selected,
        base: &Path,
    ) -> Result<Option<(Selected, Written)>, Failure> {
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

        let states = self.states(&manifest, &known);
        let mut changes = self.compare(&manifest, &states, &selected.file, base);
        let (strays, mut origin) = self.lost_strays(&manifest, &states, &selected.file, base);
        let settles_strays = !strays.is_empty();
        if let Some(Origin { files, .. }) = &mut origin {
            for own in changes.changed.iter().chain(&changes.missing) {
                files.remove(own);
            }
        }
        changes.origin = origin;
        let (changed, missing): (Vec<_>, _) =
            strays.into_iter().partition(|it| it.symlink_metadata().is_ok());
        for (files, more) in [(&mut changes.changed, changed), (&mut changes.missing, missing)] {
            files.extend(more);
            files.sort();
            files.dedup();
        }
        changes.damaged.extend(self.finder.damaged(&known, parent(base), file));
        changes.judge(self.refuses_changes, self.finder.inquiry, self.reporter)?;
        self.identify(&mut manifest, &known, file, settles_strays)?;
        if self.claim.vouches_again && self.is_withdrawn(&manifest, &states, file)? {
            self.identify(&mut manifest, &known, file, true)?;
        }
        let bytes =
            manifest.to_bytes().map_err(|reason| Failure::Usage(reason).about(&names::shown(file)))?;
        let digest = Digest::of(&bytes);

        let (vouched, earlier) =
            self.past_in_log(&manifest, &digest, &states, &changes.changed, (&selected.file, base));
        let path = store(base, &bytes, self.claim.is_private())
            .map_err(|failure| failure.remarking(&"-o names another directory"))?;
        let is_new = known.iter().all(|other| other.path != path);
        if is_new && !self.claim.is_private() {
            self.created.push(path.clone());
        }
        let written = Written {
            root: selected.file.clone(),
            changed: changes.changed,
            vouched,
            earlier,
            is_new,
            is_private: self.claim.is_private(),
            is_routine: self.claim.is_routine,
            vouches_again: self.claim.vouches_again,
        };
        Ok(Some((Selected { file: path, below: PathBuf::new(), digest: Some(digest) }, written)))
    }

    /// Returns the things that a manifest with this digest vouches for, and the earlier contents of its changed files.
    /// A private manifest has no earlier contents, since a question about them would tell the node what its entry is about.
    fn past_in_log(
        &mut self,
        manifest: &Manifest<'_>,
        digest: &Digest,
        states: &[AttestedState],
        changed: &[PathBuf],
        (root, base): (&Path, &Path),
    ) -> (Vec<Vouched>, Vec<(PathBuf, Digest)>) {
        let (mut vouched, mut earlier) = (Vec::new(), Vec::new());
        let inquiry = self.finder.inquiry;
        let mut own = states.iter().filter(|state| state.is_own(inquiry));
        if own.clone().any(|state| state.manifest.trimmed_digest == *digest) {
            return (vouched, earlier);
        }
        let contents = |state: Option<&AttestedState>| -> HashSet<_> {
            state.iter().flat_map(|it| it.manifest.subjects()).map(|item| item.content).collect()
        };
        if let Some(latest) = states.first() {
            let digest = latest.manifest.trimmed_digest;
            let listed = contents(states.first());
            if manifest.subjects.iter().any(|item| listed.contains(&item.content)) {
                vouched.push(Vouched {
                    path: root.into(),
                    digest,
                    entries: vec![latest.entry()],
                    listed_by: None,
                    is_unnamed: false,
                });
            } else {
                earlier.push((root.into(), digest));
            }
        }

        let last = own.next();
        let listed = contents(last);
        let changed: HashSet<_> = changed.iter().collect();
        for item in &manifest.subjects {
            let (file, base) = match manifest.exclusions {
                Some(_) => (root.join(item.name()), stored(root, base, item)),
                None => (root.into(), base.into()),
            };
            let (Content::File(digest) | Content::Link(digest)) = item.content;
            let past = self.finder.for_manifest(&file, &base, None);
            if changed.contains(&file) && !self.claim.is_private() {
                let contents = past.replaced_by(&digest).into_iter().flat_map(|replaced| replaced.earlier);
                earlier.extend(contents.map(|(content, _)| (file.clone(), content)));
            }
            let entries = past.publications(&digest);
            let listed_by = last.filter(|_| listed.contains(&item.content)).map(AttestedState::index);
            let is_unnamed = self.claim.is_private();
            vouched.push(Vouched { path: file, digest, entries, listed_by, is_unnamed });
        }
        (vouched, earlier)
    }

    /// Returns the attested states of the file or folder that a manifest describes, the latest first. They need not have been
    /// made from the same path, since the folder may have moved.
    fn states(&mut self, manifest: &Manifest<'_>, known: &[Rc<LoadedManifest>]) -> Vec<AttestedState> {
        let mut states = known.to_vec();
        states.retain(|other| other.exclusions().is_some() == manifest.exclusions.is_some());
        self.finder.states(states)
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
            .filter(|entry| entry.kind == EntryKind::File && entry.name.ends_with(MANIFEST_SUFFIX));
        let mut private = manifests
            .filter(|entry| Evidence::default().manifest(&entry.path).is_ok_and(|it| it.is_private()));
        if !self.claim.is_private()
            && let Some(entry) = private.next()
        {
            self.reporter.warn(Warning::ListsPrivateFiles(entry.path.clone()));
        }
    }

    /// Sets the salt and the revision. Those of a known manifest that says the same give its entry again, and so its
    /// date. But a folder that has returned to an earlier state needs an entry after that of the state in between, and
    /// so does a manifest that `settles` the loss of other evidence, or a withdrawal.
    fn identify(
        &mut self,
        manifest: &mut Manifest<'_>,
        known: &[Rc<LoadedManifest>],
        file: &Path,
        settles: bool,
    ) -> Result<(), Failure> {
        let mut next_revision = None;
        let mut newest_first: Vec<_> = known.iter().collect();
        newest_first.sort_by_key(|it| Reverse(it.parsed.as_ref().ok().and_then(|it| it.revision)));
        for loaded in newest_first {
            let Ok(other) = &loaded.parsed else { continue };
            let salt = other.salt.clone().filter(|salt| salt.parse::<Digest>().is_ok());
            if salt.is_some() != self.claim.is_private() || other.subjects != manifest.subjects {
                continue;
            }
            (manifest.salt, manifest.revision) = (salt, other.revision);
            if manifest.to_bytes().is_ok_and(|bytes| Digest::of(&bytes) == loaded.trimmed_digest) {
                if !settles
                    && (other.exclusions.is_none() || !self.is_outdated(loaded, manifest, known, file))
                {
                    return Ok(());
                }
                next_revision = next_revision.max(Some(other.revision.unwrap_or(0).saturating_add(1)));
            }
        }
        manifest.revision = next_revision;
        manifest.salt = self.claim.is_private().then(new_salt).transpose()?;
        Ok(())
    }

    /// Returns true if a manifest is the latest state, and is withdrawn. A log takes the same bytes only once.
    fn is_withdrawn(
        &self,
        manifest: &Manifest<'_>,
        states: &[AttestedState],
        file: &Path,
    ) -> Result<bool, Failure> {
        let is_it = |latest: &Digest| manifest.to_bytes().is_ok_and(|bytes| Digest::of(&bytes) == *latest);
        let Some(latest) = states.first().map(|it| it.manifest.trimmed_digest).filter(is_it) else {
            return Ok(false);
        };
        let found = self.finder.inquiry.retractions(&[latest].into());
        let found = found.map_err(|outage| unknown_past(file, &outage))?;
        Ok(matches!(found.get(&latest), Some(Retraction::Withdrawn { .. })))
    }

    /// Returns true if another manifest of the folder, which may not match it, was attested after `same`.
    fn is_outdated(
        &mut self,
        same: &LoadedManifest,
        manifest: &Manifest<'_>,
        known: &[Rc<LoadedManifest>],
        folder: &Path,
    ) -> bool {
        let differs = |other: &Manifest<'_>| {
            other.subjects != manifest.subjects || other.exclusions != manifest.exclusions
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
    let item = Item {
        name: claim.name_of(file, digest).and_then(|name| name.plain().map(Into::into)),
        content: Content::File(*digest),
    };
    Manifest { subjects: vec![item], ..Manifest::default() }
}

fn predicate_of(claim: &Claim) -> Result<Box<RawValue>, Failure> {
    RawValue::from_string(on_one_line(claim.predicate.as_deref().unwrap_or("{}"))).map_err(Failure::internal)
}

/// Stores a manifest durably beside `base` without replacing any file, and returns its path.
pub(crate) fn store(base: &Path, bytes: &[u8], is_private: bool) -> Result<PathBuf, Failure> {
    let places = [affixed("", base, MANIFEST_SUFFIX), further_manifest(base, &Digest::of(bytes))];
    let has_it = |path: &Path| {
        path.is_file() && read_manifest(path).is_ok_and(|known| manifest::trimmed(&known) == bytes)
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
    Err(Failure::io(
        base,
        &ErrorKind::AlreadyExists.into(),
        format!("other files have the names for the manifest of {}", names::shown(base)),
    ))
}

fn new_salt() -> Result<String, Failure> {
    let mut salt = [0; 32];
    key_file::fill(&mut salt).map_err(Failure::local)?;
    Ok(HEXLOWER.encode(&salt))
}

/// Returns false if a manifest is that of a file, or of another folder with the same name.
pub(crate) fn was_made_from(manifest: &LoadedManifest, folder: &Path) -> bool {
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

    Ok(label(folder, &dir))
}

/// Returns true if a manifest has the label of a folder, which need not exist.
pub(crate) fn has_source(manifest: &LoadedManifest, folder: &Path) -> bool {
    let dir = directory_of(&manifest.path).canonicalize();
    matches!((&manifest.parsed, dir), (Ok(parsed), Ok(dir)) if parsed.source == label(folder, &dir))
}

/// Returns a folder's label in a canonical directory. It stays the same if the two move together.
fn label(folder: &Path, dir: &Path) -> Option<String> {
    let place = files::located(folder).unwrap_or_default();
    let way = dir.ancestors().find_map(|common| place.strip_prefix(common).ok()).unwrap_or(&place);
    (parent(&place) != dir).then(|| Digest::of(paths::spell(way).as_bytes()).to_string()[..8].into())
}
