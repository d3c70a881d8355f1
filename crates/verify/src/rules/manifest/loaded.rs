//! A manifest that was read, and the search for a file in it.

use std::{
    cell::OnceCell,
    collections::HashMap,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use serde_json::value::RawValue;

use super::{Content, Item, Manifest, ManifestReport, exclusions::Exclusions, paths, trimmed};
use crate::rules::{
    manifest::Differences,
    statement::{StatementKind, predicate_json},
};

/// Maximum size of a predicate that a verdict repeats, in bytes.
const MAX_SHOWN_PREDICATE: usize = 65_536;

/// A manifest that was read but not yet verified.
#[non_exhaustive]
pub struct LoadedManifest {
    /// The manifest's own path.
    pub path: PathBuf,
    /// The digest of its bytes.
    pub digest: Digest,
    /// The digest without the additions of an editor.
    pub trimmed_digest: Digest,
    /// The manifest without its predicate, or the reason for refusing it. A folder's subjects are sorted.
    pub parsed: Result<Manifest<'static>, String>,
    /// The meaning of its predicate.
    pub nature: StatementKind,
    /// The digest of the predicate and its type.
    pub(crate) claim: Digest,
    predicate: Option<Box<RawValue>>,
    by_content: OnceCell<HashMap<Content, usize>>,
    /// The subjects' names in normal form with their places, sorted by their parts from the last to the first.
    by_end: OnceCell<Vec<(String, usize)>>,
}

impl LoadedManifest {
    pub(crate) fn new(path: &Path, bytes: &[u8]) -> Self {
        let trimmed = trimmed(bytes);
        let digest = Digest::of(bytes);
        let parsed = Manifest::parse(trimmed);
        let kind = parsed.as_ref().map_or("", |manifest| &manifest.predicate_type);
        let predicate = parsed.as_ref().ok().and_then(|manifest| manifest.predicate).map(RawValue::get);
        Self {
            path: path.into(),
            digest,
            trimmed_digest: if trimmed.len() == bytes.len() { digest } else { Digest::of(trimmed) },
            nature: StatementKind::of(kind, predicate),
            claim: Digest::of_parts(&[kind.as_bytes(), b"\n", predicate.unwrap_or_default().as_bytes()]),
            predicate: predicate.filter(|text| text.len() <= MAX_SHOWN_PREDICATE).and_then(predicate_json),
            parsed: parsed.map(
                |Manifest { mut subjects, exclusions, salt, source, revision, predicate_type, .. }| {
                    if exclusions.is_some() {
                        subjects.sort_by(|one, other| one.name.cmp(&other.name));
                    }
                    Manifest { subjects, exclusions, salt, source, revision, predicate_type, predicate: None }
                },
            ),
            by_content: OnceCell::new(),
            by_end: OnceCell::new(),
        }
    }

    /// Returns true if this is the manifest's digest, with or without the additions of an editor.
    pub fn has_digest(&self, digest: &Digest) -> bool {
        [self.digest, self.trimmed_digest].contains(digest)
    }

    /// The files and links. A malformed manifest has none.
    pub fn subjects(&self) -> &[Item] {
        self.parsed.as_ref().map_or(&[], |manifest| &manifest.subjects)
    }

    /// Returns the signed patterns, which only the manifest of a folder has.
    pub fn exclusions(&self) -> Option<&Exclusions> {
        self.parsed.as_ref().ok()?.exclusions.as_ref()
    }

    /// Returns true if it has a salt, so that nobody can guess what it lists.
    pub fn is_private(&self) -> bool {
        self.parsed.as_ref().is_ok_and(|manifest| manifest.salt.is_some())
    }

    /// Returns the subjects of a folder whose paths begin with `prefix`.
    pub fn below(&self, prefix: &str) -> &[Item] {
        let all = self.exclusions().map_or(&[][..], |_| self.subjects());
        let rest = &all[all.partition_point(|item| item.name() < prefix)..];
        &rest[..rest.partition_point(|item| item.name().starts_with(prefix))]
    }

    /// Returns the subject with this path in the folder.
    pub fn at(&self, name: &str) -> Option<&Item> {
        self.below(name).first().filter(|item| item.name() == name)
    }

    /// Returns the subjects of a folder that a later manifest has with the same content.
    pub(crate) fn unchanged_in<'a>(&'a self, later: &'a Self) -> impl Iterator<Item = &'a Item> {
        self.subjects().iter().filter(|item| later.at(item.name()) == Some(*item))
    }

    /// Returns the first subject with this content.
    pub fn with_content(&self, digest: &Digest) -> Option<&Item> {
        let places = self.subjects().iter().enumerate().rev().map(|(place, item)| (item.content, place));
        self.subjects().get(*self.by_content.get_or_init(|| places.collect()).get(&Content::File(*digest))?)
    }

    /// Returns the subject that vouches for a file whose place in the folder is not known. The subjects whose paths
    /// end most like the file's are its own. Only a file without any is matched by content.
    pub(crate) fn subject_for(&self, file: &Path, digest: &Digest) -> Option<&Item> {
        let mut candidates = self
            .by_end
            .get_or_init(|| {
                let mut names: Vec<_> =
                    self.subjects().iter().map(|item| paths::normal(item.name())).zip(0..).collect();
                names.sort_by(|(one, _), (other, _)| one.rsplit('/').cmp(other.rsplit('/')));
                names
            })
            .as_slice();

        for (depth, part) in paths::spell(file).rsplit('/').enumerate() {
            let order = |(name, _): &(String, usize)| name.rsplit('/').nth(depth).cmp(&Some(part));
            let rest = &candidates[candidates.partition_point(|one| order(one).is_lt())..];
            match &rest[..rest.partition_point(|one| order(one).is_eq())] {
                [] if depth == 0 => return self.with_content(digest),
                [] => break,
                closer => candidates = closer,
            }
        }
        candidates.iter().map(|(_, place)| &self.subjects()[*place]).find(|item| item.is_file(digest))
    }

    /// Describes the manifest, whose receipt names the digest `signed`.
    pub fn report(&self, signed: &Digest) -> ManifestReport {
        ManifestReport {
            path: self.path.clone(),
            sha256: signed.to_string(),
            private: self.is_private(),
            folder: self.exclusions().is_some(),
            subjects: self.subjects().len(),
            predicate_type: self.parsed.as_ref().map_or_default(|it| it.predicate_type.clone()),
            predicate: self.predicate.clone(),
            exclude: self.exclusions().map_or_default(Exclusions::texts),
            name: None,
            differences: Differences::default(),
            earlier: Vec::new(),
            is_renamed: false,
        }
    }
}
