//! The files and folders that a reader's paths mean, each with the evidence that is named after it.

use std::{
    collections::{HashMap, HashSet},
    io::ErrorKind,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_os::files;

use crate::{
    Failure,
    files::{
        checksums,
        evidence::{
            Claimed, Evidence, NamedEvidence, ends, parent,
            pool::digests_in,
            read_manifest,
            sidecar::{Sidecar, SidecarKind, is_hidden, is_named_like, with_own_name},
        },
        left_out::LeftOut,
        omissions::{Omissions, Root, clutter},
    },
    rules::manifest::{self, Manifest},
};

/// The files that a reader asks about, and the places of their evidence.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Request<'a> {
    pub paths: &'a [PathBuf],
    /// A list whose digests stand for files.
    pub checksums: Option<&'a Path>,
    pub exclude: &'a [String],
    /// The directory with the evidence, if it doesn't lie beside the files.
    pub store: Option<&'a Path>,
    /// The only receipt to use.
    pub receipt: Option<&'a Path>,
    /// The only manifest to use.
    pub manifest: Option<&'a Path>,
    /// Also checks a folder's hidden files, links, thumbnails and recycle bins.
    pub skips_nothing: bool,
}

/// A file or folder to check.
#[derive(Debug, Default)]
pub(crate) struct Target {
    pub file: PathBuf,
    /// The digest, if the file need not be read.
    pub digest: Option<Digest>,
    /// Only if that digest is from a list: whether the file is compared with it.
    pub listed: Option<ListedFile>,
    pub named: NamedEvidence,
    /// True if all its evidence is wanted. Naming a receipt or a manifest selects only that one.
    pub is_open: bool,
    /// The reason why the file's receipts are not known, or why it can't have any.
    pub problem: Option<String>,
}

/// The treatment of a file in a list of checksums.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListedFile {
    /// It must have the digest in the list.
    Compared,
    /// There is no such file, so only its digest in the list is judged.
    Missing,
    /// It is there, but may not be read, for this reason.
    Unreadable(&'static str),
}

impl ListedFile {
    /// `dir` is the real path of the list's directory. A stranger's list must not read the reader's other files.
    fn of(file: &Path, dir: Option<&Path>) -> Self {
        match file.canonicalize() {
            Err(error) if error.kind() == ErrorKind::NotFound => Self::Missing,
            Ok(real) if dir.is_some_and(|dir| !real.starts_with(dir)) => {
                Self::Unreadable("it is outside the list's directory")
            }
            Ok(real) if !real.is_file() => Self::Unreadable("it is not a regular file"),
            // A file that can't be reached gets its error when it is read.
            _ => Self::Compared,
        }
    }
}

/// Targets in the order in which they are named, without duplicates.
#[derive(Default)]
pub(crate) struct Targets {
    pub list: Vec<Target>,
    /// The named folders that are checked file by file.
    pub walked: Vec<PathBuf>,
    /// True if a folder was judged without a manifest, so that it may lack files.
    pub may_lack_files: bool,
    pub left_out: LeftOut,
    pub omissions: Omissions,
    pub evidence: Evidence,
    places: HashMap<(PathBuf, Option<Digest>), usize>,
    /// The named folder that is being walked.
    root: Root,
    skips_nothing: bool,
}

impl Target {
    /// Returns a file or folder with all its evidence. `below` is its directory, relative to the named one.
    pub(crate) fn of(file: &Path, below: &Path, evidence: &mut Evidence) -> Self {
        let mut named = evidence.named(file, below);
        if named.is_empty()
            && with_own_name(file).is_symlink()
            && let Ok(real) = file.canonicalize()
        {
            // The target of a link was attested in its own directory.
            named = evidence.named(&real, below);
        }
        if !named.manifests.is_empty() && file.is_dir() {
            evidence.note_whole_folder(file);
        }
        Self { file: file.into(), named, is_open: true, ..Self::default() }
    }

    fn selected(file: &Path, kind: SidecarKind, evidence: &Path) -> Self {
        Self { file: file.into(), named: NamedEvidence::one(kind, evidence.into()), ..Self::default() }
    }
}

impl Targets {
    pub(crate) fn of(request: &Request<'_>) -> Result<Self, Failure> {
        let omissions = Omissions::new(request.exclude)?;
        let mut targets = Self {
            omissions,
            evidence: Evidence::new(request.store),
            skips_nothing: request.skips_nothing,
            ..Self::default()
        };
        for path in request.paths {
            targets.name(path, request);
        }
        if let Some(list) = request.checksums {
            targets.listed(list)?;
        }

        let stored = targets.evidence.stored()?;
        if let (Some(store), [only]) = (request.store, request.paths)
            && !targets.walked.is_empty()
        {
            targets.add_gone(only, store, &stored);
        }
        targets.drop_renamed();
        Ok(targets)
    }

    /// Adds a path that the user named.
    fn name(&mut self, path: &Path, request: &Request<'_>) {
        let digest = checksums::typed(path);
        let is_lone_manifest = |sidecar: Sidecar| {
            request.paths.len() == 1 && sidecar.kind == SidecarKind::Manifest && !sidecar.owner(path).exists()
        };
        self.root = Root::default();
        if self.omissions.cover_named(path) {
            self.left_out.add(path, "excluded");
        } else if let Some(manifest) = named_manifest(path, request) {
            self.add(Target { digest, ..Target::selected(path, SidecarKind::Manifest, &manifest) });
        } else if let Some(receipt) = request.receipt {
            self.add(Target { digest, ..Target::selected(path, SidecarKind::Receipt, receipt) });
        } else if digest.is_some() || Sidecar::of(path).is_some_and(is_lone_manifest) {
            let name = digest.map_or_else(|| path.into(), |digest| PathBuf::from(digest.to_string()));
            let target = Target::of(&name, Path::new(""), &mut self.evidence);
            self.add(Target { file: path.into(), digest, ..target });
        } else if path.is_dir() {
            self.folder(path, Path::new(""));
        } else {
            self.file(path, Path::new(""));
        }
    }

    fn listed(&mut self, list: &Path) -> Result<(), Failure> {
        let dir = checksums::base_of(list).join(".");
        let real_dir = dir.canonicalize().ok();
        let root = Root::of(&dir);
        for line in checksums::read(list)? {
            if self.omissions.cover_listed(&root, &line) {
                self.left_out.add(&line.name, "excluded");
            } else {
                let mut target = Target::of(&line.file, &line.below, &mut self.evidence);
                let listed = match (ListedFile::of(&target.file, real_dir.as_deref()), line.copy) {
                    (ListedFile::Missing | ListedFile::Unreadable(_), Some(copy)) => {
                        target.file = copy;
                        ListedFile::Compared
                    }
                    (listed, _) => listed,
                };
                self.add(Target { digest: Some(line.digest), listed: Some(listed), ..target });
            }
        }
        Ok(())
    }

    /// Adds the files of a folder that are gone, although the store has their evidence.
    fn add_gone(&mut self, dir: &Path, store: &Path, stored: &[Sidecar]) {
        // The store may mirror a folder above this one.
        let real = dir.canonicalize().unwrap_or_default();
        let end =
            ends(&real).map(|(_, end)| end).find(|end| store.join(end).is_dir() && !dir.join(end).is_dir());
        let used =
            self.list.iter().flat_map(|target| target.named.receipts.iter().chain(&target.named.manifests));
        let used: HashSet<_> = used.cloned().collect();
        let mirror =
            end.map(|end| store.join(end)).filter(|mirror| used.iter().all(|path| path.starts_with(mirror)));
        let mut taken: HashSet<_> =
            self.evidence.enclosing(dir).into_iter().flat_map(|above| above.manifests).collect();
        for target in &self.list {
            taken.extend(target.named.manifests.iter().cloned());
            // With receipts in several places, those of a file that is gone may only share this file's name.
            let places: HashSet<_> = target.named.receipts.iter().map(|receipt| parent(receipt)).collect();
            taken.extend(
                target
                    .named
                    .receipts
                    .iter()
                    .filter(|receipt| places.len() == 1 || is_only_match(receipt, target))
                    .cloned(),
            );
        }

        for sidecar in stored {
            let Ok(name) = sidecar.path.strip_prefix(mirror.as_deref().unwrap_or(store)) else { continue };
            let is_taken =
                taken.contains(&sidecar.path) || sidecar.owners().iter().any(|owner| taken.contains(owner));
            if !is_taken && !is_hidden(name) && !sidecar.owner(&dir.join(name)).exists() {
                self.sidecar(sidecar, &dir.join(name), parent(name));
            }
        }
    }

    /// Adds a file. `below` is its directory, relative to the one that the user named.
    fn file(&mut self, path: &Path, below: &Path) {
        let target = Target::of(path, below, &mut self.evidence);
        match Sidecar::of(path) {
            // A receipt that has a receipt was attested itself.
            Some(sidecar) if target.named.is_empty() || sidecar.kind == SidecarKind::Manifest => {
                self.sidecar(&sidecar, path, below);
            }
            _ => self.add(target),
        }
    }

    /// Adds the file to which a receipt or manifest belongs, which is beside `near`.
    fn sidecar(&mut self, sidecar: &Sidecar, near: &Path, below: &Path) {
        let file = sidecar.owner(near);
        let name = file.file_name().unwrap_or_default();
        if self.omissions.cover(&self.root, &below.join(name))
            || (self.walked.is_empty() && self.omissions.cover_named(&file))
        {
            return;
        }
        let manifest =
            Sidecar::of(&sidecar.path.with_file_name(name)).filter(|it| it.kind == SidecarKind::Manifest);
        match (sidecar.kind, manifest) {
            (SidecarKind::Receipt, Some(manifest)) if manifest.path.is_file() => {
                self.sidecar(&manifest, near, below);
            }
            // The manifest is hidden or lost. Whether that matters shows when its file is checked.
            (SidecarKind::Receipt, Some(manifest))
                if manifest.owner(near).exists()
                    && !self.walked.is_empty()
                    && self.is_evidence(&sidecar.path) => {}
            (kind, _) => self.add(Target::selected(&file, kind, &sidecar.path)),
        }
    }

    /// Adds a folder as one thing if it has a manifest, and otherwise its files.
    fn folder(&mut self, dir: &Path, below: &Path) {
        let target = Target::of(dir, parent(below), &mut self.evidence);
        if !target.named.manifests.is_empty() {
            return self.add(target);
        }
        if below.as_os_str().is_empty() {
            self.root = self.omissions.enter(dir);
            self.walked.push(dir.into());
        }
        if let Err(error) = self.walk(dir, below) {
            self.add(Target { problem: Some(format!("can't be listed: {error}")), ..target });
        }
    }

    /// Adds the files in a directory, as `jurat attest -r` does: no hidden files, and no links, which could
    /// lead out of it or in circles. A receipt whose file is gone is also added.
    fn walk(&mut self, dir: &Path, below: &Path) -> std::io::Result<()> {
        for (name, kind) in files::sorted_entries(dir)? {
            let path = dir.join(&name);
            let name = below.join(name);
            match kind? {
                _ if is_hidden(&path) && self.is_evidence(&path) => {}
                _ if self.omissions.cover(&self.root, &name) => self.left_out.add(&path, "excluded"),
                _ if is_hidden(&path) && !self.skips_nothing => self.left_out.add(&path, "hidden"),
                kind if kind.is_dir() && self.evidence.is_store(&path) => {
                    self.left_out.add(&path, "the receipts");
                }
                kind if (kind.is_dir() || kind.is_file()) && self.skips(&path) => self.clutter(&path, &name),
                kind if kind.is_dir() => self.folder(&path, &name),
                kind if kind.is_file() => self.file(&path, below),
                kind => self.irregular(path, if kind.is_symlink() { "a link" } else { "not a file" }),
            }
        }
        Ok(())
    }

    /// Returns true for a receipt or a manifest. If nothing may be skipped, its name is not enough.
    fn is_evidence(&self, path: &Path) -> bool {
        let parses = |kind: SidecarKind| match kind {
            SidecarKind::Receipt => Claimed::by(path).is_some(),
            SidecarKind::Manifest => {
                read_manifest(path).is_ok_and(|it| Manifest::parse(manifest::trimmed(&it)).is_ok())
            }
        };
        Sidecar::of(path)
            .is_some_and(|sidecar| !self.skips_nothing || (path.is_file() && parses(sidecar.kind)))
    }

    /// Leaves out a link or a special file. If nothing may be skipped, it is unchecked instead.
    fn irregular(&mut self, file: PathBuf, what: &str) {
        if self.skips_nothing {
            let problem = Some(format!("it is {what}, which no receipt covers: exclude it"));
            self.add(Target { file, problem, is_open: true, ..Target::default() });
        } else {
            self.left_out.add(&file, what);
        }
    }

    /// Returns true for a recycle bin or the like, unless the manifest of a folder above it decides about its files.
    fn skips(&mut self, path: &Path) -> bool {
        !self.skips_nothing
            && path.file_name().and_then(clutter).is_some()
            && self.evidence.enclosing(path).is_empty()
    }

    /// Adds only those files of a recycle bin or the like that have evidence, and names it if it has others.
    fn clutter(&mut self, path: &Path, name: &Path) {
        let known = self.list.len();
        if path.is_dir() {
            self.folder(path, name);
        } else {
            self.file(path, parent(name));
        }

        let mut has_others = false;
        for target in self.list.split_off(known) {
            self.places.remove(&(target.file.clone(), target.digest));
            // A bin also has the receipts of files that are elsewhere.
            if target.named.is_empty() || !target.is_open {
                has_others = true;
            } else {
                self.add(target);
            }
        }
        if has_others && let Some(what) = path.file_name().and_then(clutter) {
            self.left_out.add(path, &format!("{what}, without receipts"));
        }
    }

    fn add(&mut self, target: Target) {
        // A list may give one name several digests, and each is checked.
        let place = *self.places.entry((target.file.clone(), target.digest)).or_insert(self.list.len());
        let Some(known) = self.list.get_mut(place) else { return self.list.push(target) };
        known.named.extend(target.named);
        known.is_open |= target.is_open;
    }

    /// Removes the files that seem to be gone, but were only renamed: a file without a receipt has their content.
    fn drop_renamed(&mut self) {
        let is_gone = |target: &Target| !target.is_open && target.digest.is_none() && !target.file.exists();
        if !self.list.iter().any(is_gone) {
            return;
        }

        let mut unclaimed = HashSet::new();
        for target in self.list.iter_mut().filter(|target| target.named.is_empty() && target.file.is_file()) {
            target.digest = target.digest.or_else(|| files::digest(&target.file).ok());
            unclaimed.extend(target.digest);
        }
        self.list.retain(|target| {
            let receipts =
                target.named.receipts.iter().flat_map(|path| digests_in(path, SidecarKind::Receipt));
            let manifests =
                target.named.manifests.iter().flat_map(|path| digests_in(path, SidecarKind::Manifest));
            !(is_gone(target) && receipts.chain(manifests).any(|digest| unclaimed.contains(&digest)))
        });
    }
}

/// Returns true if no other receipt of a target is about the content that it has.
fn is_only_match(receipt: &Path, target: &Target) -> bool {
    files::digest(&target.file).is_ok_and(|digest| {
        target.named.receipts.iter().filter(|own| Claimed::names_digest(own, &digest)).eq([receipt])
    })
}

/// Returns the manifest that the user named, itself or by its receipt.
fn named_manifest(file: &Path, request: &Request<'_>) -> Option<PathBuf> {
    request.manifest.map(Into::into).or_else(|| {
        let receipt =
            Sidecar::of(request.receipt?).filter(|_| !is_named_like(SidecarKind::Manifest, file))?;
        receipt
            .owners()
            .into_iter()
            .find(|owner| is_named_like(SidecarKind::Manifest, owner) && owner.is_file())
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Returns the targets for these paths in a directory with these files.
    fn meant(files: &[&str], paths: &[&str]) -> Vec<(String, Vec<String>)> {
        let dir = tempfile::tempdir().unwrap();
        for file in files {
            let file = dir.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        let name = |path: &Path| path.strip_prefix(dir.path()).unwrap().to_str().unwrap().to_owned();
        let paths: Vec<PathBuf> = paths.iter().map(|path| dir.path().join(path)).collect();
        let targets = Targets::of(&Request { paths: &paths, ..Request::default() }).unwrap().list.into_iter();
        targets
            .map(|target| (name(&target.file), target.named.receipts.iter().map(|r| name(r)).collect()))
            .collect()
    }

    fn target(file: &str, receipts: &[&str]) -> (String, Vec<String>) {
        (file.into(), receipts.iter().map(|receipt| (*receipt).to_owned()).collect())
    }

    #[test]
    fn what_a_shell_finds_is_each_file_once_with_all_its_receipts() {
        let files = ["a", "a.jurat", "a.0f1e2d3c.jurat", "a.b", "a.b.jurat", "lost.jurat", "new"];
        let all = [
            target("a", &["a.0f1e2d3c.jurat", "a.jurat"]),
            target("a.b", &["a.b.jurat"]),
            target("lost", &["lost.jurat"]),
            target("new", &[]),
        ];
        assert_eq!(
            meant(&files, &["a", "a.0f1e2d3c.jurat", "a.b", "a.b.jurat", "a.jurat", "lost.jurat", "new"]),
            all
        );
        assert_eq!(meant(&files, &[""]), all);
        assert_eq!(meant(&files, &["a"]), all[..1]);
        // Naming one receipt selects only that one.
        assert_eq!(meant(&files, &["a.jurat"]), [target("a", &["a.jurat"])]);
        assert_eq!(meant(&files, &["a.0f1e2d3c.jurat"]), [target("a", &["a.0f1e2d3c.jurat"])]);
        assert_eq!(meant(&files, &["none"]), [target("none", &[])]);
    }

    #[test]
    fn names_that_look_like_others_are_told_apart() {
        // One receipt was attested itself, and the name of one file ends like a key's id.
        let files = ["a", "a.jurat", "a.jurat.jurat", "b.0f1e2d3c", "b.0f1e2d3c.jurat"];
        assert_eq!(meant(&files, &["a.jurat"]), [target("a.jurat", &["a.jurat.jurat"])]);
        assert_eq!(meant(&files, &["b.0f1e2d3c.jurat"]), [target("b.0f1e2d3c", &["b.0f1e2d3c.jurat"])]);
        let deep = ["dir/.hidden", "dir/x", "dir/x.jurat", "dir/sub/y", "dir/sub/y.jurat"];
        let all = [target("dir/sub/y", &["dir/sub/y.jurat"]), target("dir/x", &["dir/x.jurat"])];
        assert_eq!(meant(&deep, &["dir"]), all);
    }
}
