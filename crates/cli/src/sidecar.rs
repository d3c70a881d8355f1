//! Names of the receipts and manifests that lie beside a file. A name only says where to look first: the content
//! decides what such a file is about.

use std::{
    collections::HashMap,
    ffi::{OsStr, OsString},
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;

use crate::files::{RECEIPT_SUFFIX, affixed, directory_of};

/// The end of a manifest's name: `NAME.jurat.json`.
pub(crate) const MANIFEST_SUFFIX: &str = ".jurat.json";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Receipt,
    Manifest,
}

/// A file that is named like a receipt or a manifest.
#[derive(Debug, Clone)]
pub(crate) struct Sidecar {
    pub(crate) path: PathBuf,
    pub(crate) kind: Kind,
    /// The path without the suffix.
    stem: PathBuf,
}

impl Sidecar {
    pub(crate) fn of(path: &Path) -> Option<Self> {
        let extension = path.extension()?;
        let (kind, rest) = if extension == "json" {
            (Kind::Manifest, path.with_file_name(path.file_stem()?))
        } else if is_id(extension) && is_hidden(path) {
            // A receipt that was replaced is kept as `.NAME.jurat.ID`.
            (Kind::Receipt, path.with_file_name(path.file_stem()?))
        } else {
            (Kind::Receipt, path.to_owned())
        };
        let stem = rest.with_file_name(rest.file_stem()?);
        (rest.extension()? == RECEIPT_SUFFIX).then(|| Self { path: path.into(), kind, stem })
    }

    /// Returns the files to which it could belong: for `a.0f1e2d3c.jurat`, both `a.0f1e2d3c` and `a`.
    pub(crate) fn owners(&self) -> impl Iterator<Item = PathBuf> {
        let shorter = self.stem.file_stem().filter(|_| self.stem.extension().is_some_and(is_id));
        [self.stem.clone()].into_iter().chain(shorter.map(|name| self.stem.with_file_name(name)))
    }
}

/// The sidecars of directories, each of which is listed once.
#[derive(Default)]
pub(crate) struct Sidecars(HashMap<PathBuf, HashMap<OsString, Vec<Sidecar>>>);

impl Sidecars {
    /// Returns the sidecars that are named after a file, sorted by name.
    pub(crate) fn beside(&mut self, file: &Path, kind: Kind) -> Vec<PathBuf> {
        let dir = file.parent().unwrap_or(Path::new(""));
        let by_owner = self.0.entry(dir.into()).or_insert_with(|| list(file));
        let named = file.file_name().and_then(|name| by_owner.get(name)).into_iter().flatten();
        named.filter(|sidecar| sidecar.kind == kind).map(|sidecar| sidecar.path.clone()).collect()
    }

    /// Returns the sidecars of all directories that were listed, sorted by path.
    pub(crate) fn all(&self) -> Vec<Sidecar> {
        let mut all: Vec<_> = self.0.values().flat_map(HashMap::values).flatten().cloned().collect();
        all.sort_by(|one, other| one.path.as_os_str().cmp(other.path.as_os_str()));
        all.dedup_by(|one, other| one.path == other.path);
        all
    }
}

/// Lists the sidecars in the directory of a file, by the names of their possible owners.
fn list(file: &Path) -> HashMap<OsString, Vec<Sidecar>> {
    let mut entries: Vec<_> = fs::read_dir(directory_of(file)).into_iter().flatten().flatten().collect();
    entries.sort_by_cached_key(fs::DirEntry::file_name);

    let mut by_owner: HashMap<OsString, Vec<Sidecar>> = HashMap::new();
    for entry in entries {
        let Some(sidecar) = Sidecar::of(&file.with_file_name(entry.file_name())) else { continue };
        // Opening a pipe would wait for its writer.
        if entry.file_type().is_ok_and(|kind| kind.is_file()) || sidecar.path.is_file() {
            for owner in sidecar.owners() {
                by_owner
                    .entry(owner.file_name().unwrap_or_default().into())
                    .or_default()
                    .push(sidecar.clone());
            }
        }
    }
    by_owner
}

/// Returns a path that ends with the file's or folder's own name, which `.` and `dir/` don't.
pub(crate) fn with_own_name(path: &Path) -> PathBuf {
    match path.file_name() {
        Some(_) => path.components().collect(),
        None => path.canonicalize().unwrap_or_else(|_| path.into()),
    }
}

/// Returns the path for a manifest with this digest, if the usual one is taken.
pub(crate) fn further_manifest(base: &Path, digest: &Digest) -> PathBuf {
    affixed("", base, &format!(".{}{MANIFEST_SUFFIX}", &digest.to_string()[..8]))
}

pub(crate) fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

fn is_id(text: &OsStr) -> bool {
    text.len() == 8 && text.as_encoded_bytes().iter().all(u8::is_ascii_hexdigit)
}
