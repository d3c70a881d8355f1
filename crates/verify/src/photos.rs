//! The search for the signed and the disputed pictures that a copy resembles.

pub(crate) mod lists;
pub(crate) mod originals;
mod ranking;
mod signed;
mod source;

use std::{cmp::Reverse, collections::BTreeSet, ffi::OsStr, path::Path, sync::Arc, time::SystemTime};

use jurat_api::PhotoKind;
use jurat_photo::{CLOSE_DISTANCE, Picture, RELATED_DISTANCE, Search};
use jurat_text::names;

pub use self::{
    lists::scan_photos_of,
    originals::{FORMAT_BYTES, format_of, read_picture},
    ranking::Resemblance,
    signed::{Searched, SignedPhoto},
};
use self::{
    originals::{Compared, Originals},
    source::PhotoSource,
};
use crate::{Digest, Failure, Outcome, Source, Verifier};

/// A search for the pictures that one copy resembles. This is `jurat find --similar`.
///
/// The copy and its hash stay on this machine. A source learns whose lists are read, and which hits are checked. It can hide
/// a picture, but can't forge one, so ask several if you can.
#[derive(Debug)]
#[must_use]
pub struct PhotoSearch {
    copy: Digest,
    photos: Search,
    /// Findings have candidates of their own, so that they crowd out no photo.
    findings: Search,
    originals: Originals,
    hits: Vec<NearPhoto>,
    /// The counts so far.
    similar: Similar,
}

/// The result of a [`PhotoSearch`]. A resemblance never verifies a copy, and a miss proves nothing.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Similar {
    /// The signed photos that the copy resembles, the best match first.
    pub photos: Vec<Resemblance>,
    /// The disputed pictures that it resembles, the best match first. A copy of a genuine photo resembles its fakes too.
    pub findings: Vec<Resemblance>,
    /// Withdrawn or disputed photos, and findings, that may be other pictures: they are 32 to 60 bits away, and no file
    /// could be compared. The nearest is first.
    pub possible: Vec<Resemblance>,
    /// Number of other candidates that are too distant to be listed without a comparison.
    pub distant: usize,
    /// The origins that [`PhotoSearch::files_from`] would have to allow for further comparisons.
    pub origins: BTreeSet<String>,
    /// Number of candidates that were not checked, at the source that has the most.
    pub left_out: u64,
    /// Number of candidates whose entries or signers were not proven.
    pub unproven: usize,
}

/// The size of the lists that one source has served.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Scanned {
    /// Number of photo statements.
    pub photos: usize,
    /// Number of findings, or `None` if the source keeps no lists of them.
    pub findings: Option<usize>,
}

/// A proven picture whose hash is near that of the copy.
#[derive(Debug)]
struct NearPhoto {
    signed: SignedPhoto,
    distance: u32,
}

impl PhotoSearch {
    /// Reads a copy in JPEG, PNG or WebP. One with too little detail to search by is a [`Failure::Malformed`].
    pub fn of_file(copy: impl AsRef<Path>) -> Result<Self, Failure> {
        Self::of_bytes(&names::shown(copy.as_ref()), &read_picture(copy.as_ref())?)
    }

    /// Like [`of_file`](Self::of_file), for content in memory. The name is only for messages.
    pub fn of_bytes(name: &str, content: &[u8]) -> Result<Self, Failure> {
        let picture =
            Picture::decode(content).map_err(|error| Failure::Unsupported(format!("{name}: {error}")))?;
        let photos = Search::new(&picture);
        if photos.is_plain() {
            return Err(Failure::Malformed(format!(
                "{name} has too little detail to search by, which proves nothing"
            )));
        }
        Ok(Self {
            copy: Digest::of(content),
            photos,
            findings: Search::new(&picture),
            originals: Originals::default(),
            hits: Vec::new(),
            similar: Similar::default(),
        })
    }

    /// Compares hits with their signed files from a directory, or from an origin such as `https://images.example`, which
    /// learns the file. Nothing is fetched from any other. Without signed files, the search misses many crops.
    pub fn files_from(mut self, origin_or_directory: impl AsRef<OsStr>) -> Result<Self, Failure> {
        self.originals.add(origin_or_directory.as_ref())?;
        Ok(self)
    }

    /// Searches a node's lists, and proves each hit. It searches the signers whom the verifier trusts, or else the seated
    /// and admitted federations. If this fails, you can still ask another source.
    pub fn ask(
        &mut self,
        verifier: &Verifier,
        node: impl Source,
        now: SystemTime,
    ) -> Result<Scanned, Failure> {
        self.add_from(PhotoSource::new(verifier.clone(), Arc::new(node), false), now)
    }

    /// Like [`ask`](Self::ask), for a published copy. All of it is read to judge a hit, or if its lists are missing or behind.
    pub fn replay(
        &mut self,
        verifier: &Verifier,
        log: impl Source,
        now: SystemTime,
    ) -> Result<Scanned, Failure> {
        self.add_from(PhotoSource::new(verifier.clone(), Arc::new(log), true), now)
    }

    fn add_from(&mut self, mut source: PhotoSource, now: SystemTime) -> Result<Scanned, Failure> {
        let mut photos = 0;
        let mut findings = 0;
        let has_findings = source.scan(&mut |kind, rows| {
            let (search, count) = match kind {
                PhotoKind::Photo => (&mut self.photos, &mut photos),
                PhotoKind::Finding => (&mut self.findings, &mut findings),
            };
            search.scan(rows);
            *count += rows.len();
        });
        // The candidates of one source must not push out those of the next, even if it fails.
        let all = [
            (PhotoKind::Photo, self.photos.take_candidates()),
            (PhotoKind::Finding, self.findings.take_candidates()),
        ];
        let scanned = Scanned { photos, findings: has_findings?.then_some(findings) };
        let left_out = all.iter().map(|(_, candidates)| candidates.left_out).sum();
        self.similar.left_out = self.similar.left_out.max(left_out);

        // Each source is asked about its own hits, since another may be behind, or leave the outcome open.
        for (kind, candidates) in all {
            for candidate in candidates.kept {
                match source.check(kind, candidate.row, now)? {
                    Some(signed) => self.hits.push(NearPhoto { signed, distance: candidate.distance }),
                    None => self.similar.unproven += 1,
                }
            }
        }
        Ok(scanned)
    }

    /// Compares the hits with their signed files, and ranks them.
    pub fn finish(mut self) -> Similar {
        let mut similar = self.similar;
        let mut matches = Vec::new();
        for (seniority, NearPhoto { signed, distance }) in earliest(self.hits).into_iter().enumerate() {
            if signed.is_finding() && signed.outcome == Outcome::Withdrawn {
                continue;
            }
            let compared = match self.originals.compare(&signed, &mut self.photos) {
                Compared::Resembles(file, comparison) => Ok((file, *comparison)),
                Compared::Differs => continue,
                Compared::Unavailable { reason, origin } => {
                    similar.origins.extend(origin);
                    Err(reason)
                }
            };

            // Whoever retracts a picture also deletes it, so bad news is worth a rare false alarm.
            let is_bad_news =
                signed.is_finding() || matches!(signed.outcome, Outcome::Withdrawn | Outcome::Disputed);
            let found = Resemblance { signed, distance, compared, seniority, rank: 0, mismatch: None };
            if found.compared.is_ok() || distance <= CLOSE_DISTANCE {
                matches.push(found);
            } else if is_bad_news && distance <= RELATED_DISTANCE {
                similar.possible.push(found);
            } else {
                similar.distant += 1;
            }
        }

        ranking::sort(&mut matches, self.copy);
        similar.possible.sort_by_key(|found| found.distance);
        for (found, rank) in matches.iter_mut().chain(&mut similar.possible).zip(1..) {
            found.rank = rank;
        }
        (similar.findings, similar.photos) = matches.into_iter().partition(|found| found.signed.is_finding());
        similar
    }
}

/// Returns each finding and each author's photo once, with its first statement and the newest answer, the earliest first.
fn earliest(mut hits: Vec<NearPhoto>) -> Vec<NearPhoto> {
    hits.sort_by_key(|NearPhoto { signed, .. }| {
        (signed.origin.clone(), signed.statement.index(), !signed.is_settled(), Reverse(signed.log_size))
    });
    let mut seen = BTreeSet::new();
    hits.retain(|NearPhoto { signed, .. }| {
        let federation = signed.author.as_ref().and_then(|author| author.federation.clone());
        let key = federation.is_none().then(|| *signed.statement.attestor().key().as_bytes());
        seen.insert((
            signed.origin.clone(),
            (federation, key, signed.searched == Searched::Trusted),
            signed.photo.original.digest,
            signed.photo.pdq,
            signed.is_finding().then(|| signed.statement.index()),
        ))
    });

    // Within a log the index decides. Between logs, only the times can.
    let is_one_log = hits.iter().all(|hit| hit.signed.origin == hits[0].signed.origin);
    if !is_one_log {
        hits.sort_by_key(|hit| {
            let time = hit.signed.statement.no_later_than();
            (time.is_none(), time)
        });
    }
    hits
}
