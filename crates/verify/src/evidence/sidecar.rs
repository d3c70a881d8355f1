//! Names of the receipts and manifests that lie beside a file (`docs/formats.md`).

use std::{
    collections::HashMap,
    ffi::{OsStr, OsString},
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, Entry};

use super::claimed::Claimed;
use crate::{
    files::{self, RECEIPT_SUFFIX, affixed, receipt_path},
    manifest,
};

/// The end of a manifest's name: `NAME.jurat.json`.
pub const MANIFEST_SUFFIX: &str = ".jurat.json";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Receipt,
    Manifest,
}

/// A file that is named like a receipt or a manifest.
#[derive(Debug, Clone)]
pub struct Sidecar {
    pub path: PathBuf,
    pub kind: Kind,
    /// The path without the suffix.
    stem: PathBuf,
}

impl Sidecar {
    pub fn of(path: &Path) -> Option<Self> {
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
    pub fn owners(&self) -> Vec<PathBuf> {
        let mut owners: Vec<_> = [self.stem.clone()].into_iter().chain(without_id(&self.stem)).collect();
        owners.extend(self.former().iter().flat_map(Self::owners));
        owners
    }

    /// Returns the file beside `near` to which it belongs. In `audit.log.20250131.jurat`, the digits are part of
    /// the file's name, unless they happen to be this receipt's id.
    pub fn owner(&self, near: &Path) -> PathBuf {
        let mut owners: Vec<_> = self
            .owners()
            .iter()
            .map(|owner| near.with_file_name(owner.file_name().unwrap_or_default()))
            .collect();
        if owners.len() == 1 || owners[0].exists() {
            return owners.swap_remove(0);
        }

        let signed = match self.kind {
            Kind::Receipt => Claimed::by(&self.path).and_then(|claimed| {
                let is_dated = |owner: &&PathBuf| date_of(owner).is_some_and(|date| !claimed.has_id(date));
                if let Some(dated) = owners.iter().find(is_dated).cloned() {
                    owners.retain(|owner| {
                        owner.extension() == dated.extension()
                            || owner.as_os_str().len() > dated.as_os_str().len()
                    });
                }
                owners
                    .iter()
                    .position(|owner| files::name_of(owner).is_some_and(|name| claimed.names.contains(&name)))
            }),
            Kind::Manifest if self.has_own_id() => {
                // A manifest's name has one id at most, and perhaps a dot before it.
                owners.truncate(3);
                None
            }
            Kind::Manifest => Some(0),
        };
        // The file `.a` doesn't get the hidden receipts of `a`.
        let fits = |owner: &PathBuf| {
            owner.exists() && signed.is_none_or(|signed| is_hidden(owner) == is_hidden(&owners[signed]))
        };
        let place = owners.iter().position(fits).into_iter().chain(signed).min();
        owners.swap_remove(place.unwrap_or(owners.len() - 1))
    }

    /// Returns true if the digits in a manifest's name begin its digest. Its receipt knows that of an altered one.
    fn has_own_id(&self) -> bool {
        let fits = |digest: &Digest| self.stem.extension().is_some_and(|digits| *digits == *id(digest));
        Claimed::by(&receipt_path(&self.path)).is_some_and(|claimed| claimed.digests.iter().any(fits))
            || manifest::read(&self.path).is_ok_and(|bytes| fits(&Digest::of(manifest::trimmed(&bytes))))
    }

    /// Returns it under its former name, if this name is like that of one that was set aside.
    fn former(&self) -> Option<Self> {
        let suffix = if self.kind == Kind::Receipt { ".jurat" } else { MANIFEST_SUFFIX };
        let hidden =
            without_id(&self.path).or_else(|| Some(affixed("", &without_id(&self.stem)?, suffix)))?;
        Self::of(&hidden.with_file_name(hidden.file_name()?.to_str()?.strip_prefix('.')?))
    }
}

/// The sidecars of one directory.
#[derive(Default)]
pub struct Listing {
    /// All of them, sorted by name.
    pub all: Vec<Sidecar>,
    by_owner: HashMap<OsString, Vec<usize>>,
    /// The manifests that are gone, although their receipts are there.
    pub lost: Vec<Sidecar>,
}

impl Listing {
    /// Lists a directory. An empty path means the working directory.
    pub fn of(dir: &Path) -> Self {
        let mut listing = Self::default();
        for entry in fs::read_dir(dir.join(".")).into_iter().flatten().flatten() {
            // Opening a pipe would wait for its writer.
            let is_file = |sidecar: &Sidecar| {
                entry.file_type().is_ok_and(|kind| kind.is_file()) || sidecar.path.is_file()
            };
            listing.all.extend(Sidecar::of(&dir.join(entry.file_name())).filter(is_file));
        }
        listing.all.sort_by(|one, other| one.path.as_os_str().cmp(other.path.as_os_str()));

        for (place, sidecar) in listing.all.iter().enumerate() {
            for owner in sidecar.owners() {
                listing.by_owner.entry(owner.file_name().unwrap_or_default().into()).or_default().push(place);
            }
            let is_gone = |path: &Path| !path.exists() && !affixed(".", path, "").exists();
            listing.lost.extend(
                Sidecar::of(&sidecar.stem).filter(|it| it.kind == Kind::Manifest && is_gone(&it.path)),
            );
        }
        listing
    }

    /// Returns the sidecars that are named after a file, which may lie in another directory.
    pub fn named_after<'a>(&'a self, file: &'a Path) -> impl Iterator<Item = &'a Sidecar> {
        let places = file.file_name().and_then(|name| self.by_owner.get(name)).into_iter().flatten();
        places.map(|place| &self.all[*place]).filter(move |sidecar| sidecar.owner(file) == file)
    }
}

/// Returns true if a file's sidecar was set aside under a hidden name.
pub fn is_aside(sidecar: &Path, file: &Path) -> bool {
    let dots = |path: &Path| {
        path.file_name()
            .unwrap_or_default()
            .as_encoded_bytes()
            .iter()
            .take_while(|byte| **byte == b'.')
            .count()
    };
    dots(sidecar) > dots(file)
}

/// Returns true if a path is named like a sidecar of this kind.
pub fn is_named_like(kind: Kind, path: &Path) -> bool {
    Sidecar::of(path).is_some_and(|sidecar| sidecar.kind == kind)
}

/// Returns a path that ends with the file's or folder's own name, which `.` and `dir/` don't.
pub fn with_own_name(path: &Path) -> PathBuf {
    match path.file_name() {
        Some(_) => path.components().collect(),
        None => path.canonicalize().unwrap_or_else(|_| path.into()),
    }
}

/// Returns the path for a manifest with this digest, if the usual one is taken.
pub fn further_manifest(base: &Path, digest: &Digest) -> PathBuf {
    affixed("", base, &format!(".{}{MANIFEST_SUFFIX}", id(digest)))
}

pub fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// Returns 8 hex digits that identify an entry in a log.
pub fn entry_id(attestation: &Attestation, origin: &str) -> String {
    let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
    id(&Digest::of_parts(&[leaf.as_bytes(), origin.as_bytes()]))
}

/// Returns the end of a name like `audit.log.20250131`.
fn date_of(path: &Path) -> Option<&str> {
    let digits = path.extension().filter(|end| is_id(end))?.to_str()?;
    matches!(digits.parse::<u32>(), Ok(19_000_000..21_000_000)).then_some(digits)
}

fn is_id(text: &OsStr) -> bool {
    text.len() == 8 && text.as_encoded_bytes().iter().all(u8::is_ascii_hexdigit)
}

fn id(digest: &Digest) -> String {
    digest.to_string()[..8].into()
}

fn without_id(path: &Path) -> Option<PathBuf> {
    path.file_stem().filter(|_| path.extension().is_some_and(is_id)).map(|name| path.with_file_name(name))
}
