//! Names of the receipts and manifests that lie beside a file (`docs/formats.md`).

use std::{
    collections::HashMap,
    ffi::{OsStr, OsString},
    fs,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, Entry};
use jurat_os::files::affixed;

use super::claimed::Claimed;
use crate::{files::evidence::read_manifest, rules::manifest};

/// The end of a manifest's name: `NAME.jurat.json`.
pub const MANIFEST_SUFFIX: &str = ".jurat.json";

/// The kind of evidence that a file's name announces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SidecarKind {
    /// `NAME.jurat`.
    Receipt,
    /// `NAME.jurat.json`.
    Manifest,
}

/// A file that is named like a receipt or a manifest.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Sidecar {
    /// The path of the receipt or manifest itself.
    pub path: PathBuf,
    /// Its kind.
    pub kind: SidecarKind,
    /// The path without the suffix.
    stem: PathBuf,
}

impl Sidecar {
    /// Returns `None` if the path is named like neither. The disk is not read.
    pub fn of(path: &Path) -> Option<Self> {
        let extension = path.extension()?;
        let kind = if extension == "json" { SidecarKind::Manifest } else { SidecarKind::Receipt };
        // A receipt that was replaced is kept as `.NAME.jurat.ID`.
        let is_replaced = is_id(extension) && is_hidden(path);
        let up_to_suffix = if kind == SidecarKind::Manifest || is_replaced {
            without_extension(path)?
        } else {
            path.to_owned()
        };

        if up_to_suffix.extension()? != RECEIPT_SUFFIX {
            return None;
        }
        Some(Self { path: path.into(), kind, stem: without_extension(&up_to_suffix)? })
    }

    /// Returns true if a file to which it could belong exists.
    pub fn is_beside_owner(&self) -> bool {
        self.owners().iter().any(|owner| owner.symlink_metadata().is_ok())
    }

    /// Returns the files to which it could belong, the most literal reading first: for `a.0f1e2d3c.jurat`, both
    /// `a.0f1e2d3c` and `a`.
    pub fn owners(&self) -> Vec<PathBuf> {
        let mut owners = vec![self.stem.clone()];
        owners.extend(without_id(&self.stem));
        if let Some(former) = self.former() {
            owners.extend(former.owners());
        }
        owners
    }

    /// Returns the file beside `near` to which it belongs, even if that is gone.
    pub fn owner(&self, near: &Path) -> PathBuf {
        let beside = |owner: &PathBuf| near.with_file_name(owner.file_name().unwrap_or_default());
        let mut owners: Vec<_> = self.owners().iter().map(beside).collect();
        if owners.len() == 1 || owners[0].exists() {
            return owners.swap_remove(0);
        }

        match self.kind {
            SidecarKind::Receipt => self.owner_of_receipt(owners),
            SidecarKind::Manifest if self.has_own_id() => {
                // A manifest's name has one id at most, and perhaps a dot before it.
                owners.truncate(3);
                first_existing(owners)
            }
            // The digits are part of the file's name.
            SidecarKind::Manifest => owners.swap_remove(0),
        }
    }

    /// Chooses among several possible owners by what the receipt claims.
    fn owner_of_receipt(&self, mut owners: Vec<PathBuf>) -> PathBuf {
        let Some(claimed) = Claimed::by(&self.path) else { return first_existing(owners) };

        // In `audit.log.20250131.jurat`, the digits are part of the file's name, unless they happen to be this
        // receipt's id. Then no reading that drops them is right.
        let is_dated = |owner: &&PathBuf| date_of(owner).is_some_and(|date| !claimed.has_id(date));
        if let Some(dated) = owners.iter().find(is_dated).cloned() {
            owners.retain(|owner| {
                owner.extension() == dated.extension() || owner.as_os_str().len() > dated.as_os_str().len()
            });
        }

        let is_signed = |owner: &PathBuf| claimed.has_name_of(owner);
        let Some(place) = owners.iter().position(is_signed) else { return first_existing(owners) };
        let signed = &owners[place];

        // A file that exists under a more literal reading comes before the signed name.
        for owner in &owners[..place] {
            // The file `.a` doesn't get the hidden receipts of `a`.
            if owner.exists() && is_hidden(owner) == is_hidden(signed) {
                return owner.clone();
            }
        }
        signed.clone()
    }

    /// Returns true if the digits in a manifest's name begin its digest.
    fn has_own_id(&self) -> bool {
        let Some(digits) = self.stem.extension() else { return false };
        let fits = |digest: &Digest| *digits == *id(digest);

        // The receipt still knows the digest of a manifest that was altered or lost.
        if let Some(claimed) = Claimed::by(&receipt_path(&self.path))
            && claimed.digests.iter().any(fits)
        {
            return true;
        }
        read_manifest(&self.path).is_ok_and(|bytes| fits(&Digest::of(manifest::trimmed(&bytes))))
    }

    /// Returns this sidecar under its former name, if it is named like one that was set aside.
    fn former(&self) -> Option<Self> {
        // The id follows the suffix, as in `.a.jurat.ID`, or comes before it, as in `.a.ID.jurat`.
        let hidden = match without_id(&self.path) {
            Some(path) => path,
            None => {
                let suffix = if self.kind == SidecarKind::Receipt { ".jurat" } else { MANIFEST_SUFFIX };
                affixed("", &without_id(&self.stem)?, suffix)
            }
        };
        let visible = hidden.file_name()?.to_str()?.strip_prefix('.')?;
        Self::of(&hidden.with_file_name(visible))
    }

    /// Returns the manifest of which this is the receipt, if that is gone, and was not just hidden.
    fn lost_manifest(&self) -> Option<Self> {
        let manifest = Self::of(&self.stem)?;
        let is_lost = manifest.kind == SidecarKind::Manifest
            && !manifest.path.exists()
            && !affixed(".", &manifest.path, "").exists();
        is_lost.then_some(manifest)
    }
}

/// Returns the first of these paths that exists, or else the last.
fn first_existing(mut owners: Vec<PathBuf>) -> PathBuf {
    match owners.iter().position(|owner| owner.exists()) {
        Some(place) => owners.swap_remove(place),
        None => owners.pop().unwrap_or_default(),
    }
}

/// The sidecars of one directory.
#[derive(Default)]
#[non_exhaustive]
pub struct Sidecars {
    /// All of them, sorted by name.
    pub all: Vec<Sidecar>,
    /// The places in `all` of those that could belong to each file's name.
    by_owner: HashMap<OsString, Vec<usize>>,
    /// The manifests that are gone, although their receipts are there.
    pub lost: Vec<Sidecar>,
}

impl Sidecars {
    /// Lists a directory. An empty path means the working directory.
    pub(crate) fn of(dir: &Path) -> Self {
        let mut listing = Self::default();
        for entry in fs::read_dir(dir.join(".")).into_iter().flatten().flatten() {
            let Some(sidecar) = Sidecar::of(&dir.join(entry.file_name())) else { continue };
            // Opening a pipe would wait for its writer. The entry's type needs no system call, but doesn't follow links.
            let is_plain_file = entry.file_type().is_ok_and(|kind| kind.is_file());
            if is_plain_file || sidecar.path.is_file() {
                listing.all.push(sidecar);
            }
        }
        listing.all.sort_by(|one, other| one.path.as_os_str().cmp(other.path.as_os_str()));

        for (place, sidecar) in listing.all.iter().enumerate() {
            for owner in sidecar.owners() {
                listing.by_owner.entry(owner.file_name().unwrap_or_default().into()).or_default().push(place);
            }
            listing.lost.extend(sidecar.lost_manifest());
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
    leading_dots(sidecar) > leading_dots(file)
}

fn leading_dots(path: &Path) -> usize {
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    name.iter().take_while(|byte| **byte == b'.').count()
}

/// Returns true if a path is named like a sidecar of this kind.
pub(crate) fn is_named_like(kind: SidecarKind, path: &Path) -> bool {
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

/// Returns true if a file's name begins with a dot.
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
    let end = path.extension()?;
    let digits = end.to_str()?;
    let is_date = is_id(end) && matches!(digits.parse::<u32>(), Ok(19_000_000..21_000_000));
    is_date.then_some(digits)
}

fn is_id(text: &OsStr) -> bool {
    text.len() == 8 && text.as_encoded_bytes().iter().all(u8::is_ascii_hexdigit)
}

fn id(digest: &Digest) -> String {
    digest.to_string()[..8].into()
}

fn without_id(path: &Path) -> Option<PathBuf> {
    if is_id(path.extension()?) { without_extension(path) } else { None }
}

fn without_extension(path: &Path) -> Option<PathBuf> {
    Some(path.with_file_name(path.file_stem()?))
}

/// The extension of receipts. The receipt of a file lies beside it: `NAME.jurat`.
pub const RECEIPT_SUFFIX: &str = "jurat";

/// Returns the path for the receipt of a file.
pub fn receipt_path(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".");
    name.push(RECEIPT_SUFFIX);
    file.with_file_name(name)
}
