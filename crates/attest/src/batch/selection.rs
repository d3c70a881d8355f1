//! The selection of files to attest in a directory.

use std::{
    collections::HashSet,
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_os::files::{self, unreadable};
use jurat_text::names;
use jurat_verify::files::{
    Evidence, LeftOut, Omissions, Root,
    checksums::{self, Line},
    clutter,
    folder::Folder,
    sidecar::{Sidecar, SidecarKind, is_aside, is_hidden},
};

use super::lists::{self, RefusedLine};
use crate::{Claim, Failure, secrets::is_key};

/// Maximum size of a key file, in bytes. Larger files are not opened to look for a key.
const MAX_KEY_BYTES: usize = 4096;

/// The files of a [`Batch`](crate::Batch), and the place of their receipts.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Files {
    /// Files, folders, or digests written as `sha256:HEX` or `NAME@sha256:HEX`. A folder needs `recursive`, or a claim with a manifest.
    pub paths: Vec<PathBuf>,
    /// A list such as `SHA256SUMS`, whose digests are attested (`--checksums`). A line fails if its file is at hand, and differs.
    pub checksums: Option<PathBuf>,
    /// Attests every file in the folders, except receipts, links, hidden files, recycle bins, thumbnails and secret keys (`-r`).
    pub recursive: bool,
    /// Names and paths to leave out, with wildcards (`--exclude`).
    pub exclude: Vec<String>,
    /// A directory for the receipts and manifests, or the path of the only receipt (`-o`). By default they lie beside the
    /// files.
    pub out: Option<PathBuf>,
    /// Signs [changed](crate::Warning::Changed) files, and settles the loss of [missing](crate::Warning::Missing) ones
    /// (`--accept-changes`). Otherwise a run over a folder fails for them, and signs no manifest of that folder.
    pub accepts_changes: bool,
    /// Refuses changes in files that are named one by one too, unless they are accepted (`--refuse-changed`).
    pub refuses_changes: bool,
}

impl Files {
    /// Names files, with all options off.
    pub fn new(paths: impl IntoIterator<Item = impl Into<PathBuf>>) -> Self {
        Self { paths: paths.into_iter().map(Into::into).collect(), ..Self::default() }
    }

    /// Returns true if a difference from the evidence fails the run.
    pub(super) fn is_guarded(&self) -> bool {
        !self.accepts_changes
            && (self.refuses_changes || self.recursive || self.paths.iter().any(|path| path.is_dir()))
    }
}

/// A file to attest.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Selected {
    pub(crate) file: PathBuf,
    /// The file's directory, relative to the one that the user named.
    pub(crate) below: PathBuf,
    /// The digest, if the user gave it or the file was already read.
    pub(crate) digest: Option<Digest>,
}

impl Selected {
    /// Returns the path after which its evidence is named. For `NAME@sha256:HEX`, that is the digest alone.
    pub(super) fn base(&self) -> PathBuf {
        files::reference(&self.file)
            .map_or_else(|| self.file.clone(), |(_, digest)| digest.to_string().into())
    }
}

/// The files to attest, and the skipped ones.
#[derive(Debug, Default)]
pub(super) struct Selection {
    pub(super) files: Vec<Selected>,
    pub(super) left_out: LeftOut,
    pub(super) omissions: Omissions,
    /// The directories whose files were selected one by one.
    pub(super) walked: Vec<PathBuf>,
    /// Files and directories that can't be read, and stale lines of a list.
    pub(super) unreadable: Vec<Failure>,
    /// The listed files that can't be read.
    pub(super) unread: Vec<Selected>,
    /// The place in `walked` of each folder that the user named.
    starts: Vec<usize>,
    /// The files that are gone, although the user has named their receipts.
    pub(super) gone: Vec<PathBuf>,
    /// True if the user has named a receipt or manifest, which is skipped since it lies beside its file.
    pub(super) skips_named: bool,
}

impl Selection {
    /// Selects the files that the user named. Those in directories are sorted by name, so that every run is the same.
    pub(super) fn of(request: &Files, claim: &Claim) -> Result<Self, Failure> {
        let mut selection = Self { omissions: Omissions::new(&request.exclude)?, ..Self::default() };
        let named: HashSet<&PathBuf> = request.paths.iter().collect();
        let is_routine =
            claim.is_routine || request.recursive || request.checksums.is_some() || request.paths.len() > 1;
        let names_files = named.iter().any(|path| Sidecar::of(path).is_none());
        for path in &request.paths {
            match Sidecar::of(path).filter(|_| is_routine) {
                Some(sidecar) => selection.add_sidecar(&sidecar, names_files, request, claim)?,
                None => selection.add_named(path, request, claim)?,
            }
        }
        if let Some(store) = request.out.as_deref().filter(|out| out.is_dir() && !claim.has_manifest()) {
            // At the top of the store, the receipt of `docs/en/index` would stand for `docs/index`.
            let mut evidence = Evidence::new(Some(store));
            for selected in selection.files.iter_mut().filter(|selected| named.contains(&selected.file)) {
                selected.below = evidence.stored_below(&selected.file);
            }
        }
        if let Some(list) = &request.checksums {
            selection.add_listed(list)?;
        }
        for rendition in claim.photo.iter().flat_map(|photo| &photo.renditions) {
            if selection.omissions.cover_named(rendition) {
                let message =
                    format!("the rendition {} is excluded; nothing was sent", names::shown(rendition));
                return Err(Failure::Usage(message));
            }
        }
        Ok(selection)
    }

    /// Returns the folders that the user named, each with the directories that were walked in it.
    pub(super) fn folders(&self) -> Vec<&[PathBuf]> {
        let ends = self.starts.iter().copied().skip(1).chain([self.walked.len()]);
        let folders = self.starts.iter().zip(ends).map(|(start, end)| &self.walked[*start..end]);
        folders.filter(|dirs| !dirs.is_empty()).collect()
    }

    /// Adds a receipt or manifest that is named in a routine run. `DIR/*` names those of the last run, even of files that are gone.
    fn add_sidecar(
        &mut self,
        sidecar: &Sidecar,
        names_files: bool,
        request: &Files,
        claim: &Claim,
    ) -> Result<(), Failure> {
        let path = &sidecar.path;
        let is_beside = path.is_file() && sidecar.is_beside_owner();
        if !is_beside && path.is_file() {
            let owner = sidecar.owner(path);
            if !is_aside(path, &owner) && !self.omissions.cover_named(&owner) {
                self.gone.push(owner);
            }
        }
        if path.is_dir() || !(is_beside || names_files) {
            return self.add_named(path, request, claim);
        }
        self.skips_named |= is_beside;
        match sidecar.kind {
            SidecarKind::Receipt if request.paths.len() == 1 => self.left_out.add(path, "a receipt"),
            _ => self.skip(sidecar),
        }
        Ok(())
    }

    fn add_named(&mut self, path: &Path, request: &Files, claim: &Claim) -> Result<(), Failure> {
        if let Some(digest) = checksums::typed(path) {
            let file = if files::reference(path).is_some() { path.into() } else { digest.to_string().into() };
            self.files.push(Selected { file, below: PathBuf::new(), digest: Some(digest) });
            return Ok(());
        }

        let is_dir = fs::metadata(path).map_err(|error| unreadable(path, &error))?.is_dir();
        if self.omissions.cover_named(path) {
            self.left_out.add(path, "excluded");
        } else if !is_dir || claim.has_manifest() {
            if is_dir && !request.exclude.is_empty() {
                self.try_exclusions(path)?;
            }
            self.files.push(Selected { file: path.into(), below: PathBuf::new(), digest: None });
        } else if request.recursive {
            let root = self.omissions.enter(path);
            self.starts.push(self.walked.len());
            self.add_directory(&root, path, Path::new(""));
        } else {
            return Err(Failure::Usage(format!(
                "{} is a directory: add -r to attest what is in it, or --manifest to attest it as one thing",
                path.display()
            )));
        }
        Ok(())
    }

    /// Notes which exclusions apply in a folder that gets a manifest.
    fn try_exclusions(&mut self, dir: &Path) -> Result<(), Failure> {
        let root = self.omissions.enter(dir);
        let folder = Folder::list(dir, &self.omissions.signed(dir)?)?;
        for name in folder.excluded {
            self.omissions.cover(&root, name.as_ref());
        }
        Ok(())
    }

    /// Stops the batch if an exclusion can't mean what the user typed.
    pub(super) fn check_exclusions(&self, request: &Files) -> Result<(), Failure> {
        if let Some((path, _)) = self.omissions.unused().find(|(_, exists)| *exists) {
            return Err(Failure::Usage(format!(
                "--exclude {path} excludes nothing: that path is not among the files to attest; nothing was sent"
            )));
        }

        // A shell turns `DIR --exclude DIR/*.raw` into one exclusion, and further files to attest.
        let excluded: Vec<_> = request.exclude.iter().map(Path::new).filter(|path| path.exists()).collect();
        let mut seen = HashSet::new();
        let paths = request.paths.iter().filter(|_| !excluded.is_empty());
        let mut located: Vec<_> = paths.filter_map(|path| Some((files::located(path)?, path))).collect();
        // A folder comes before its files, wherever it was typed.
        located.sort();
        for (real, path) in located {
            let is_repeated = real.ancestors().any(|above| seen.contains(above)) && !is_hidden(path);
            if is_repeated && excluded.iter().any(|first| first.iter().count() == path.iter().count()) {
                let path = names::shown(path);
                return Err(Failure::Usage(format!(
                    "{path} is selected twice, as if the shell had expanded a pattern of --exclude: put the pattern in quotes; nothing was sent"
                )));
            }
            seen.insert(real);
        }
        Ok(())
    }

    fn add_listed(&mut self, list: &Path) -> Result<(), Failure> {
        let root = Root::of(&checksums::base_of(list).join("."));
        let mut lines = Vec::new();
        let mut seen = HashSet::new();
        let all = checksums::read(list)?;
        let listed: HashSet<_> = all.iter().map(|line| line.file.clone()).collect();
        // A list of `DIR/*` also has the receipts of the last run.
        let is_beside =
            |sidecar: &Sidecar| sidecar.owners().iter().any(|owner| listed.contains(owner) || owner.exists());
        for line in all {
            if self.omissions.cover_listed(&root, &line) {
                self.left_out.add(&line.name, "excluded");
            } else if line.file.strip_prefix(".").unwrap_or(&line.file)
                == list.strip_prefix(".").unwrap_or(list)
            {
                self.left_out.add(&line.name, "the list itself");
            } else if let Some(sidecar) = Sidecar::of(&line.file).filter(is_beside) {
                self.skip(&sidecar);
            } else if seen.insert((line.file.clone(), line.digest)) {
                lines.push(line);
            }
        }

        for checked in lists::check(list, lines) {
            match checked {
                Ok(Line { file, below, digest, .. }) => {
                    self.files.push(Selected { file, below, digest: Some(digest) });
                }
                Err(RefusedLine::Stale(failure)) => self.unreadable.push(failure),
                Err(RefusedLine::Unreadable(file, failure)) => {
                    self.unread.push(file);
                    self.unreadable.push(failure);
                }
            }
        }
        Ok(())
    }

    fn skip(&mut self, sidecar: &Sidecar) {
        match sidecar.kind {
            SidecarKind::Receipt => self.left_out.receipts += 1,
            SidecarKind::Manifest => self.left_out.add(&sidecar.path, "a manifest"),
        }
    }

    fn add_directory(&mut self, root: &Root, dir: &Path, below: &Path) {
        let entries = match files::sorted_entries(dir) {
            Ok(entries) => entries,
            Err(error) => return self.unreadable.push(unreadable(dir, &error).into()),
        };
        self.walked.push(dir.into());

        for (name, kind) in entries {
            let path = dir.join(&name);
            let kind = match kind {
                Ok(kind) => kind,
                Err(error) => {
                    self.unreadable.push(unreadable(&path, &error).into());
                    continue;
                }
            };
            let reason = if self.omissions.cover(root, &below.join(&name)) {
                "excluded"
            } else if is_hidden(&path) {
                "hidden"
            } else if let Some(what) = clutter(&name) {
                what
            } else if kind.is_dir() {
                self.add_directory(root, &path, &below.join(&name));
                continue;
            } else if kind.is_symlink() {
                // A link could lead out of the directory, or in circles.
                "a link"
            } else if !kind.is_file() {
                "not a file"
            } else if let Some(sidecar) = Sidecar::of(&path) {
                // Nobody misses the receipts of the last run.
                if !sidecar.is_beside_owner() {
                    self.skip(&sidecar);
                }
                continue;
            } else {
                let content = read_small(&path);
                if !content.as_deref().is_some_and(is_key) {
                    let digest = content.as_deref().map(Digest::of);
                    self.files.push(Selected { file: path, below: below.into(), digest });
                    continue;
                }
                "a secret key"
            };
            self.left_out.add(&path, reason);
        }
    }
}

/// Reads a file that is small enough to be a key. An error is reported when the file is hashed.
fn read_small(path: &Path) -> Option<Vec<u8>> {
    path.metadata().ok().filter(|metadata| metadata.len() <= MAX_KEY_BYTES as u64)?;
    files::read_content(path, MAX_KEY_BYTES, "file").ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn select(path: &Path, recursive: bool) -> Result<Selection, Failure> {
        Selection::of(&Files { recursive, ..Files::new([path]) }, &Claim::plain())
    }

    #[test]
    fn what_is_left_out_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        fs::create_dir_all(at("sub/.git")).unwrap();
        for name in ["b", "a", "a.jurat", "stray.jurat", ".hidden", "sub/c", "sub/.git/config"] {
            fs::write(at(name), name).unwrap();
        }
        fs::write(at("ana.key"), "PRIVATE+KEY+ana+00000000+AAAA\n").unwrap();
        std::os::unix::fs::symlink(at("a"), at("link")).unwrap();
        let selection = select(dir.path(), true).unwrap();
        let files: Vec<_> =
            selection.files.iter().map(|file| (file.file.clone(), file.below.to_str().unwrap())).collect();
        assert_eq!(files, [(at("a"), ""), (at("b"), ""), (at("sub/c"), "sub")]);
        assert_eq!(selection.files[0].digest, Some(Digest::of(b"a")));
        let said = selection.left_out.describe().unwrap();
        for part in
            [".hidden (hidden)", "ana.key (a secret key)", "link (a link)", ".git (hidden)", "1 receipt"]
        {
            assert!(said.contains(part), "{part} in {said}");
        }
        assert!(select(dir.path(), false).is_err());
        assert_eq!(select(&at("a"), false).unwrap().left_out.describe(), None);
    }
}
