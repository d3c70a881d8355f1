//! The order of the pictures that a copy resembles. Frames of a burst, or a photo and its fake, have nearly the same hash,
//! so the pixels decide wherever they were compared.

use jurat_photo::Comparison;

use super::SignedPhoto;
use crate::Digest;

/// A picture that covers this share of what the widest one covers lacks only a rim, which is an error of alignment.
const NEARLY_ALL: f64 = 0.95;
/// Share of the copy by which two mismatches must differ before one picture is called closer.
const LEAST_LEAD: f64 = 0.001;

/// A signed or disputed picture that a copy resembles.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Resemblance {
    /// The picture's statement, and what has become of it.
    pub signed: SignedPhoto,
    /// Number of bits in which the hashes differ, of 256.
    pub distance: u32,
    /// The address or path of a signed file with the comparison of its pixels, or the reason why none was compared.
    pub compared: Result<(String, Comparison), String>,
    /// Its place among all results of the search. The best match has 1.
    pub rank: usize,
    /// A number that is smaller for a picture that was logged earlier.
    pub seniority: usize,
    /// The share of the copy that differs from the picture, or that only another picture covers.
    pub(super) mismatch: Option<f64>,
}

/// The kinds of matches, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    /// The copy is one of its files, byte for byte.
    Itself,
    Unmarked,
    /// It has no file, as after a retraction, but no compared picture has a nearer hash.
    Nearest,
    Marked,
    NotCompared,
}

impl Resemblance {
    /// Returns true if the files of both were compared, and the copy clearly differs less from this one.
    pub fn is_closer_than(&self, other: &Self) -> bool {
        self.mismatch.zip(other.mismatch).is_some_and(|(own, other)| own + LEAST_LEAD < other)
    }

    fn comparison(&self) -> Option<&Comparison> {
        self.compared.as_ref().ok().map(|(_, comparison)| comparison)
    }
}

/// Measures the mismatches, and puts the best match first. Equals keep their order.
pub(super) fn sort(all: &mut [Resemblance], copy: Digest) {
    let widest =
        all.iter().filter_map(Resemblance::comparison).map(|it| it.shared.copy.size()).fold(0.0, f64::max);
    for found in &mut *all {
        found.mismatch = found.comparison().map(|comparison| mismatch(comparison, widest));
    }

    let nearest_compared = all.iter().filter(|it| it.compared.is_ok()).map(|it| it.distance).min();
    let tier = |found: &Resemblance| match found.mismatch {
        _ if found.signed.files.iter().any(|file| file.digest == copy) => Tier::Itself,
        Some(mismatch) if mismatch > 0.0 => Tier::Marked,
        Some(_) => Tier::Unmarked,
        None if Some(found.distance) <= nearest_compared => Tier::Nearest,
        None => Tier::NotCompared,
    };
    let agreement = |found: &Resemblance| found.comparison().map_or(0.0, |comparison| comparison.agreement);
    all.sort_by(|a, b| {
        tier(a)
            .cmp(&tier(b))
            .then(a.mismatch.unwrap_or_default().total_cmp(&b.mismatch.unwrap_or_default()))
            .then(agreement(b).total_cmp(&agreement(a)))
            .then(a.distance.cmp(&b.distance))
    });
}

/// A replaced edge gets no mark, since the comparison takes it for a frame around the photo.
fn mismatch(comparison: &Comparison, widest: f64) -> f64 {
    let shared = comparison.shared.copy.size();
    let uncovered = if shared < NEARLY_ALL * widest { widest - shared } else { 0.0 };
    uncovered + comparison.marks.iter().map(|mark| mark.copy.size()).sum::<f64>()
}
