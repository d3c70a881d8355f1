//! Files that have changed since they were attested under their names. A run that signs one would vouch for any damage.
//!
//! The evidence that a run adds to decides, so that a change is reported only until it is signed. Evidence of another form
//! counts for a name that has none. Nothing is verified, since evidence can only add a warning or a refusal.

use std::{
    cmp::Reverse,
    collections::HashMap,
    iter::once,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_verify::internal::{Evidence, evidence::parent};

use crate::{
    Digest, Failure, Files, Warning,
    batch::{Prepared, Selected},
    manifest::{Content, Loaded, paths},
    manifests,
    place::Place,
    sidecar::Kind,
};

/// The earlier content of a batch's files.
pub(crate) enum Before {
    /// The files are manifests. Each has the changed files that it lists.
    Compared(HashMap<PathBuf, Vec<PathBuf>>),
    /// The files are compared once they are hashed. Some have contents in manifests.
    Listed { lines: HashMap<PathBuf, Vec<Content>>, refuses_changes: bool },
}

impl Before {
    pub(crate) fn of(placed: &[(Selected, Place)], request: &Files) -> Self {
        let mut manifests = Lines::new(request.out.as_deref());
        let mut lines = HashMap::new();
        for (Selected { file, .. }, place) in placed {
            let contents = manifests.of(file, parent(place.path()));
            if !contents.is_empty() {
                lines.insert(file.clone(), contents);
            }
        }
        Self::Listed { lines, refuses_changes: request.refuses_changes }
    }

    /// Notes the changed files of a statement, whose own file has this digest, and [judges](judge) them.
    pub(crate) fn compare(
        &self,
        prepared: &mut Prepared,
        digest: &Digest,
    ) -> Result<Option<Warning>, Failure> {
        let (lines, refuses_changes) = match self {
            Self::Compared(changed) => {
                prepared.changed = changed.get(&prepared.file).cloned().unwrap_or_default();
                return Ok(None);
            }
            Self::Listed { lines, refuses_changes } => (lines, *refuses_changes),
        };

        let signer = prepared.attestation.attestor();
        let mut damaged = Vec::new();
        let sizes = prepared.sizes.iter().map(|(file, place)| (file, place));
        for (file, place) in once((&prepared.file, &prepared.place)).chain(sizes) {
            let content = place.content().unwrap_or(*digest);
            let has_changed = place
                .has_other_content(file, &content, Some(signer))
                .or_else(|| differs(lines.get(file)?, Content::File(content)));
            match has_changed {
                Some(true) => prepared.changed.push(file.clone()),
                Some(false) => {}
                None => damaged.extend(place.damaged_receipt().map(PathBuf::from)),
            }
        }
        judge(&prepared.changed, damaged, refuses_changes)
    }
}

/// The lines that attested manifests have about files.
pub(crate) struct Lines {
    evidence: Evidence,
    /// The attested folders around each directory that was asked about, the nearest first.
    around: HashMap<PathBuf, Vec<AttestedFolder>>,
}

struct AttestedFolder {
    /// The start of the names in its manifests that lie in the directory.
    prefix: String,
    /// Its manifests, the latest first.
    states: Vec<Rc<Loaded>>,
}

impl Lines {
    /// Searches beside the files, and in the directory that `-o` names.
    pub(crate) fn new(out: Option<&Path>) -> Self {
        Self { evidence: Evidence::new(out.filter(|out| out.is_dir())), around: HashMap::new() }
    }

    /// Returns the contents that a file has in its own manifests in `dir`, or else in the nearest folder's.
    pub(crate) fn of(&mut self, file: &Path, dir: &Path) -> Vec<Content> {
        let listing = self.evidence.listing(dir);
        let own = listing.named_after(file).filter(|sidecar| sidecar.kind == Kind::Manifest);
        let own = own.filter_map(|sidecar| self.evidence.manifest(&sidecar.path).ok()).collect();
        let mut own = self.latest_first(own);
        own.retain(|manifest| manifest.exclusions().is_none());
        if !own.is_empty() {
            return own.iter().flat_map(|manifest| manifest.subjects()).map(|item| item.content).collect();
        }

        if !self.around.contains_key(parent(file)) {
            let folders = self.folders_around(file);
            self.around.insert(parent(file).into(), folders);
        }
        let name = Path::new(file.file_name().unwrap_or_default());
        let line = |folder: &AttestedFolder| {
            last_line(&folder.states, &format!("{}{}", folder.prefix, paths::spell(name)))
        };
        Vec::from_iter(self.around[parent(file)].iter().find_map(line))
    }

    fn folders_around(&mut self, file: &Path) -> Vec<AttestedFolder> {
        let mut folders = Vec::new();
        for above in self.evidence.enclosing(file) {
            let all = above.manifests.iter().filter_map(|path| self.evidence.manifest(path).ok());
            let states = all.filter(|manifest| manifests::was_made_from(manifest, &above.folder)).collect();
            let prefix = above.name.trim_end_matches(|letter| letter != '/').into();
            folders.push(AttestedFolder { prefix, states: self.latest_first(states) });
        }
        folders
    }

    /// Returns the unreadable ones among some manifests and their receipts, unless one of the manifests is intact and logged.
    pub(crate) fn damaged(&mut self, manifests: &[Rc<Loaded>]) -> Vec<PathBuf> {
        let mut damaged = Vec::new();
        for manifest in manifests {
            if manifest.parsed.is_err() {
                damaged.push(manifest.path.clone());
            } else if self.evidence.positions_of(manifest).is_empty() {
                damaged.extend(Place::beside(&manifest.path).damaged_receipt().map(PathBuf::from));
            } else {
                return Vec::new();
            }
        }
        damaged
    }

    /// Sorts manifests by their entries, and drops those without a receipt, which may never have been signed.
    pub(crate) fn latest_first(&mut self, manifests: Vec<Rc<Loaded>>) -> Vec<Rc<Loaded>> {
        let mut logged = Vec::new();
        for manifest in manifests {
            let index = self.evidence.positions_of(&manifest).iter().map(|position| position.index).max();
            logged.extend(index.map(|index| (index, manifest)));
        }
        logged.sort_by_key(|(index, _)| Reverse(*index));
        logged.into_iter().map(|(_, manifest)| manifest).collect()
    }
}

/// Returns the content that a name had in the latest of a folder's states that lists it.
pub(crate) fn last_line(states: &[Rc<Loaded>], name: &str) -> Option<Content> {
    states.iter().find_map(|state| Some(state.at(name)?.content))
}

/// Returns whether a file has none of its attested contents, or `None` if it was never attested.
pub(crate) fn differs(attested: &[Content], present: Content) -> Option<bool> {
    (!attested.is_empty()).then(|| !attested.contains(&present))
}

/// Returns the warning about some changed files, or else about `damaged` evidence, which may hide a change. A batch that
/// [refuses](crate::Files::refuses_changes) changes fails instead.
pub(crate) fn judge(
    files: &[PathBuf],
    damaged: Vec<PathBuf>,
    refuses_changes: bool,
) -> Result<Option<Warning>, Failure> {
    let (warning, remedy) = match (files.is_empty(), damaged.is_empty()) {
        (true, true) => return Ok(None),
        (true, false) => (Warning::DamagedEvidence { evidence: damaged }, "it"),
        (false, _) => (Warning::Changed { files: files.into() }, "the earlier content"),
    };
    if refuses_changes {
        return Err(Failure::False(format!(
            "{warning}; not attested: restore {remedy}, or leave out --refuse-changed to accept the change"
        )));
    }
    Ok(Some(warning))
}
