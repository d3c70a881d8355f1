//! The links between a file and the other sizes of its photo.
//!
//! An author's statements with one original describe one photo. Links end there, so they never chain.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use jurat_api::{PhotoFile, PhotoStatement};
use jurat_crypto::Digest;
use jurat_log::{Subject, validate_attestation};

use super::{AuthorId, Size};
use crate::rules::statement::Statement;

/// A trusted photo statement, unless it is void.
#[derive(Debug, Clone)]
pub(crate) struct Link {
    pub(crate) index: u64,
    pub(crate) author: AuthorId,
    pub(crate) photo: PhotoStatement,
    /// The strength with which it ties its own files together.
    pub(crate) tie: Tie,
}

/// The strength of the tie between two sizes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tie {
    /// Standing statements name both.
    Firm,
    /// It depends on a withdrawn statement, which may have named a wrong file.
    Loose,
    /// It depends on a statement that a thief may have signed, who could name any file.
    Undecided,
}

/// The links of one file.
#[derive(Debug, Clone, Default)]
pub(crate) struct Links {
    /// The file's tie to each photo, by original and author.
    photos: BTreeMap<Digest, BTreeMap<AuthorId, Tie>>,
    all: Vec<Link>,
}

impl Links {
    /// Adds a statement that names the file.
    pub(crate) fn add_near(&mut self, link: Link) {
        let authors = self.photos.entry(link.photo.original.digest).or_default();
        let tie = authors.entry(link.author.clone()).or_insert(link.tie);
        *tie = link.tie.min(*tie);
        self.all.push(link);
    }

    /// Adds a statement that doesn't name the file. It counts if its author has tied the file to the same original.
    pub(crate) fn add_far(&mut self, link: Link) {
        self.all.push(link);
    }

    #[cfg(test)]
    pub(crate) const fn count(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn has_original(&self, original: &Digest) -> bool {
        self.photos.contains_key(original)
    }

    /// Returns the files of the links that have this strength.
    pub(crate) fn digests(&self, wanted: Tie) -> BTreeSet<Digest> {
        self.tied().filter(|(tie, _)| *tie == wanted).flat_map(|(_, link)| link.photo.digests()).collect()
    }

    /// Returns the index of an undecided link on the way to a finding: the oldest that names its size, or else the oldest.
    pub(crate) fn undecided_to(&self, finding: &Statement) -> Option<u64> {
        let statement = validate_attestation(&finding.attestation).ok()?;
        let disputed: BTreeSet<_> = statement.subjects().iter().filter_map(Subject::sha256).collect();
        let names_it = |link: &Link| link.photo.files().any(|size| disputed.contains(&size.digest));
        let photo_of = |link: &Link| (link.photo.original.digest, link.author.clone());

        let links = || self.tied().map(|(_, link)| link);
        let photos: BTreeSet<_> = links().filter(|link| names_it(link)).map(photo_of).collect();
        let undecided = links().filter(|link| link.tie == Tie::Undecided && photos.contains(&photo_of(link)));
        undecided.min_by_key(|link| (!names_it(link), link.index)).map(|link| link.index)
    }

    /// Returns an author's sizes, each as its newest firm link describes it, or else its newest loose one.
    pub(super) fn sizes_by(&self, author: &AuthorId) -> Vec<Size> {
        let mut links: Vec<_> =
            self.tied().filter(|(tie, link)| *tie != Tie::Undecided && link.author == *author).collect();
        links.sort_by_key(|(tie, link)| (*tie, Reverse(link.index)));

        let mut seen = BTreeSet::new();
        let mut sizes = Vec::new();
        for (tie, link) in links {
            for PhotoFile { digest, name, url, .. } in link.photo.files().cloned() {
                if seen.insert(digest) {
                    sizes.push(Size { digest, name, url, stands: tie == Tie::Firm });
                }
            }
        }
        sizes
    }

    fn tied(&self) -> impl Iterator<Item = (Tie, &Link)> {
        self.all.iter().filter_map(|link| {
            let to_original = self.photos.get(&link.photo.original.digest)?.get(&link.author)?;
            Some((link.tie.max(*to_original), link))
        })
    }
}
