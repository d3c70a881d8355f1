//! The files that the paths on the command line mean, each with the receipts and manifests named after it.

use std::{
    collections::{BTreeSet, HashMap},
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;

use super::{Arguments, pool::statement_in};
use crate::{
    Failure, checksums,
    files::{self, receipt_path},
    left_out::LeftOut,
    manifest::{exclusions::Exclusions, folder::Folder},
    sidecar::{Kind, Sidecar, Sidecars, is_hidden, with_own_name},
};

/// A file to check, or a folder that has a manifest.
#[derive(Debug, Default)]
pub(super) struct Target {
    pub(super) file: PathBuf,
    /// The digest, if the file need not be read.
    pub(super) digest: Option<Digest>,
    pub(super) receipts: BTreeSet<PathBuf>,
    pub(super) manifests: BTreeSet<PathBuf>,
    /// True if other receipts may be searched for its content. Naming a receipt selects only that one.
    pub(super) is_open: bool,
    /// The reason why the file's receipts are not known, or why it can't have any.
    pub(super) problem: Option<String>,
}

impl Target {
    pub(super) fn is_bare(&self) -> bool {
        self.receipts.is_empty() && self.manifests.is_empty()
    }
}

/// Targets in the order in which they are named, without duplicates.
#[derive(Default)]
pub(super) struct Targets {
    pub(super) list: Vec<Target>,
    pub(super) sidecars: Sidecars,
    pub(super) left_out: LeftOut,
    /// True if a folder is checked file by file.
    pub(super) has_walked: bool,
    places: HashMap<PathBuf, usize>,
    exclusions: Exclusions,
    /// The directory of `--receipts`.
    store: Option<PathBuf>,
}

impl Targets {
    pub(super) fn of(arguments: &Arguments) -> Result<Self, Failure> {
        let exclusions = Exclusions::typed(&arguments.exclude)?;
        let mut targets = Self { exclusions, store: arguments.receipts.clone(), ..Self::default() };
        for path in &arguments.files {
            targets.name(path, arguments);
        }
        if let Some(list) = &arguments.checksums {
            targets.listed(list)?;
        }
        if let Some(store) = &arguments.receipts {
            targets.stored(store, arguments)?;
        }

        // `jurat attest -r` skips keys, but `DIR/*` still names them.
        if targets.list.len() > 1 {
            for key in targets.list.extract_if(.., |target| target.is_bare() && files::is_key(&target.file)) {
                targets.left_out.add(&key.file, "a secret key");
            }
        }
        Ok(targets)
    }

    /// Adds a path that the user named.
    fn name(&mut self, path: &Path, arguments: &Arguments) {
        let digest = checksums::typed(path);
        let is_lone_manifest = |sidecar: Sidecar| {
            arguments.files.len() == 1 && sidecar.kind == Kind::Manifest && !owner(&sidecar, path).exists()
        };
        if self.exclusions.cover_named(path) {
            self.left_out.add(path, "excluded");
        } else if let Some(manifest) = named_manifest(path, arguments) {
            self.sidecars.beside(&manifest, Kind::Receipt);
            self.add(Target { file: path.into(), digest, manifests: [manifest].into(), ..Target::default() });
        } else if let Some(receipt) = arguments.receipt.clone() {
            self.add(Target { file: path.into(), digest, receipts: [receipt].into(), ..Target::default() });
        } else if digest.is_some() || Sidecar::of(path).is_some_and(is_lone_manifest) {
            let name = digest.map_or_else(|| path.into(), |digest| PathBuf::from(digest.to_string()));
            let target = self.target(&name, Path::new(""));
            self.add(Target { file: path.into(), digest, ..target });
        } else if path.is_dir() {
            self.folder(path, Path::new(""));
        } else {
            self.file(path, Path::new(""));
        }
    }

    fn listed(&mut self, list: &Path) -> Result<(), Failure> {
        for (name, digest) in checksums::read(list)? {
            if self.exclusions.cover_path(&name) {
                self.left_out.add(&name, "excluded");
            } else {
                let target = self.target(&list.with_file_name(&name), parent(&name));
                self.add(Target { digest: Some(digest), ..target });
            }
        }
        Ok(())
    }

    /// Lists the directory of `--receipts`. If it belongs to one folder, it also shows which files are gone.
    fn stored(&mut self, store: &Path, arguments: &Arguments) -> Result<(), Failure> {
        let root = arguments.files.first().filter(|_| self.has_walked && arguments.files.len() == 1);
        for entry in Folder::list(store, &Exclusions::default())?.entries {
            let Some(sidecar) = Sidecar::of(&entry.path).filter(|_| entry.path.is_file()) else { continue };
            self.sidecars.beside(&entry.path, sidecar.kind);
            if let (Some(root), Ok(name)) = (root, entry.path.strip_prefix(store))
                && !is_hidden(name)
                && !owner(&sidecar, &root.join(name)).exists()
            {
                self.sidecar(sidecar, &root.join(name), parent(name));
            }
        }
        Ok(())
    }

    /// Adds a file. `below` is its directory, relative to the one that the user named.
    fn file(&mut self, path: &Path, below: &Path) {
        let mut target = self.target(path, below);
        if target.is_bare()
            && path.is_symlink()
            && let Ok(real) = path.canonicalize()
        {
            // The target of a link was attested in its own directory.
            target = Target { file: path.into(), ..self.target(&real, below) };
        }
        match Sidecar::of(path) {
            // A receipt that has a receipt was attested itself.
            Some(sidecar) if target.is_bare() || sidecar.kind == Kind::Manifest => {
                self.sidecar(sidecar, path, below);
            }
            _ => self.add(target),
        }
    }

    /// Adds the file to which a receipt or manifest belongs, which is beside `near`.
    fn sidecar(&mut self, sidecar: Sidecar, near: &Path, below: &Path) {
        let file = owner(&sidecar, near);
        let name = file.file_name().unwrap_or_default();
        if self.exclusions.cover_path(&below.join(name)) {
            return;
        }
        let manifest = Sidecar::of(&sidecar.path.with_file_name(name)).filter(|it| it.kind == Kind::Manifest);
        match (sidecar.kind, manifest) {
            (Kind::Receipt, Some(manifest)) if manifest.path.is_file() => self.sidecar(manifest, near, below),
            // This is the receipt of a manifest that was set aside. The current one speaks for the file.
            (Kind::Receipt, Some(manifest)) if owner(&manifest, near).exists() && self.has_walked => {}
            (Kind::Receipt, _) => {
                self.add(Target { file, receipts: [sidecar.path].into(), ..Target::default() });
            }
            (Kind::Manifest, _) => {
                self.add(Target { file, manifests: [sidecar.path].into(), ..Target::default() });
            }
        }
    }

    /// Adds a folder as one thing if it has a manifest, and otherwise its files.
    fn folder(&mut self, dir: &Path, below: &Path) {
        let Target { manifests, .. } = self.target(&with_own_name(dir), parent(below));
        if !manifests.is_empty() {
            return self.add(Target { file: dir.into(), manifests, ..Target::default() });
        }
        if let Err(error) = self.walk(dir, below) {
            let problem = Some(format!("can't be listed: {error}"));
            self.add(Target { file: dir.into(), problem, ..Target::default() });
        }
    }

    /// Adds the files in a directory, as `jurat attest -r` does: no hidden files, and no links, which could
    /// lead out of it or in circles. A receipt whose file is gone is also added.
    fn walk(&mut self, dir: &Path, below: &Path) -> std::io::Result<()> {
        let mut entries = fs::read_dir(dir)?.collect::<Result<Vec<_>, _>>()?;
        entries.sort_by_cached_key(fs::DirEntry::file_name);
        self.has_walked = true;

        for entry in entries {
            let path = entry.path();
            let name = below.join(entry.file_name());
            match entry.file_type()? {
                _ if is_hidden(&path) && Sidecar::of(&path).is_some() => {}
                _ if is_hidden(&path) => self.left_out.add(&path, "hidden"),
                _ if self.exclusions.cover_path(&name) => self.left_out.add(&path, "excluded"),
                kind if kind.is_dir() && self.is_store(&path) => self.left_out.add(&path, "the receipts"),
                kind if kind.is_dir() => self.folder(&path, &name),
                kind if kind.is_file() => self.file(&path, below),
                kind => self.left_out.add(&path, if kind.is_symlink() { "a link" } else { "not a file" }),
            }
        }
        Ok(())
    }

    fn is_store(&self, dir: &Path) -> bool {
        self.store.as_ref().is_some_and(|store| store.canonicalize().ok() == dir.canonicalize().ok())
    }

    fn add(&mut self, target: Target) {
        let place = *self.places.entry(target.file.clone()).or_insert(self.list.len());
        let Some(known) = self.list.get_mut(place) else { return self.list.push(target) };
        known.receipts.extend(target.receipts);
        known.manifests.extend(target.manifests);
        known.is_open |= target.is_open;
    }

    /// Returns a file with the receipts and manifests that are named after it.
    fn target(&mut self, file: &Path, below: &Path) -> Target {
        let name = file.file_name().unwrap_or_default();
        let base = self.store.as_ref().map_or_else(|| file.into(), |store| store.join(below).join(name));
        let is_own = |path: &PathBuf| Sidecar::of(path).is_some_and(|sidecar| owner(&sidecar, file) == file);
        let [mut receipts, manifests] = [Kind::Receipt, Kind::Manifest].map(|kind| {
            self.sidecars.beside(&base, kind).into_iter().filter(is_own).collect::<BTreeSet<_>>()
        });

        // Files in a directory that can't be listed may still be readable.
        receipts.extend(Some(receipt_path(&base)).filter(|receipt| receipt.is_file()));
        Target { file: file.into(), receipts, manifests, is_open: true, ..Target::default() }
    }
}

/// Returns the manifest that the user named, itself or by its receipt.
fn named_manifest(file: &Path, arguments: &Arguments) -> Option<PathBuf> {
    let is_manifest = |path: &Path| Sidecar::of(path).is_some_and(|sidecar| sidecar.kind == Kind::Manifest);
    arguments.manifest.clone().or_else(|| {
        let receipt = Sidecar::of(arguments.receipt.as_ref()?).filter(|_| !is_manifest(file))?;
        receipt.owners().find(|owner| is_manifest(owner) && owner.is_file())
    })
}

/// Returns the file beside `near` to which a sidecar belongs. In `audit.log.20250131.jurat`, the digits may be an id
/// or part of the file's name.
fn owner(sidecar: &Sidecar, near: &Path) -> PathBuf {
    let mut owners = sidecar.owners().map(|owner| near.with_file_name(owner.file_name().unwrap_or_default()));
    let longer = owners.next().unwrap_or_default();
    let is_signed = || {
        let name = files::name_of(&longer);
        statement_in(&sidecar.path).is_some_and(|statement| {
            statement.subjects().iter().any(|subject| subject.name() == name.as_deref())
        })
    };
    owners.next().filter(|_| !longer.exists() && !is_signed()).unwrap_or(longer)
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

#[cfg(test)]
mod tests {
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
        let targets =
            Targets::of(&Arguments { files: paths, ..Arguments::default() }).unwrap().list.into_iter();
        targets
            .map(|target| (name(&target.file), target.receipts.iter().map(|r| name(r)).collect()))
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
