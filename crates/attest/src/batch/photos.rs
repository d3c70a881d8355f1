//! The photos of a batch: which files are pictures, and where the receipts of their other sizes go.

use std::{
    collections::HashSet,
    num::NonZero,
    path::{Path, PathBuf},
    thread,
};

use jurat_text::names;
use jurat_verify::{files::checksums, photos::format_of};

use super::{
    Files, Prepared,
    publication::Guard,
    selection::{Selected, Selection},
};
use crate::{
    Claim, Digest, Failure, Photo, Signer, Warning,
    event::Reporter,
    photo::{
        Described, MAX_DECODERS,
        earlier::{self, EarlierPhotos},
    },
    place::Place,
};

/// Number of photos in a round. Each takes far longer than a file that is only hashed.
const PHOTOS_AT_ONCE: usize = 64;

/// Leaves out the files in folders that are not pictures, and refuses a request that doesn't fit photos.
pub(super) fn select(photo: &Photo, request: &Files, selection: &mut Selection) -> Result<(), Failure> {
    if request.checksums.is_some() || request.paths.iter().any(|path| checksums::typed(path).is_some()) {
        return Err(Failure::Usage("a photo's hash is made from its pixels, so a digest won't do".into()));
    }
    if !photo.renditions.is_empty() && (request.paths.len() > 1 || !selection.walked.is_empty()) {
        return Err(Failure::Usage(
            "renditions belong to one photo: name only its original, and give --rendition before each other size".into(),
        ));
    }

    let Selection { files, left_out, .. } = selection;
    files.retain(|Selected { file, .. }| {
        // A file that can't be read stays, so that it is reported as a failure.
        let stays =
            format_of(file).is_some() || request.paths.contains(file) || std::fs::File::open(file).is_err();
        if !stays {
            left_out.add(file, "not a picture");
        }
        stays
    });
    Ok(())
}

/// Returns the size of a round. Photos that get addresses are all decoded first, so that every warning of a GPS position
/// comes before anything is logged.
pub(super) const fn round_size(photo: &Photo) -> usize {
    if photo.prefix.is_some() { usize::MAX } else { PHOTOS_AT_ONCE }
}

pub(super) fn decoders() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get).min(MAX_DECODERS)
}

/// Signs the statements of photos.
pub(super) struct Photos {
    pub(super) earlier: EarlierPhotos,
    /// The files that were named, and not found in a folder.
    named: HashSet<PathBuf>,
    /// True if the batch has one file.
    pub(super) is_alone: bool,
    /// True if receipts go to another place than beside their files.
    is_stored: bool,
}

impl Photos {
    pub(super) fn new(request: &Files, is_alone: bool) -> Self {
        let named = request.paths.iter().cloned().collect();
        let earlier = EarlierPhotos::new(is_alone);
        Self { earlier, named, is_alone, is_stored: request.out.is_some() }
    }

    /// Returns the subjects for a file that has passed the guard, if its statement is that of a photo.
    pub(super) fn describe(
        &self,
        signer: &Signer,
        claim: &Claim,
        guard: &Guard,
        (selected, digest): (&Selected, &Digest),
        place: &Place,
        reporter: &Reporter<'_>,
    ) -> Result<Option<Described>, Failure> {
        // The first import of an archive would otherwise ask about each of its photos.
        let asks_always = self.is_alone || claim.photo.is_none() || claim.has_caption();
        if claim.keeps_photo() {
            let inherited = self.earlier.of(signer, claim, (&selected.file, digest), place, asks_always)?;
            let described =
                earlier::describe(&inherited, &selected.file, digest, self.named.contains(&selected.file));
            // Among several files, one without a standing statement is skipped, with a warning of its own.
            if self.is_alone || described.is_some() {
                reporter.warn_of(inherited.warnings);
            }
            if described.is_some() {
                return Ok(described);
            }
        }
        let Some(photo) = &claim.photo else { return Ok(None) };

        // With `-o`, a file that was named has a folder in the store, which is no part of its address.
        let below = if self.named.contains(&selected.file) { Path::new("") } else { &selected.below };
        let described = photo.describe(&selected.file, below, claim)?;
        for (file, content) in std::iter::once(&described.first).chain(&described.others) {
            let rendition = Selected { file: file.clone(), below: PathBuf::new(), digest: Some(*content) };
            if guard.admit(&rendition)?.is_none() {
                let file = names::shown(file);
                return Err(Failure::Private(format!(
                    "{file} was attested privately, and --public attests it in public; nothing was sent"
                )));
            }
        }
        if claim.has_caption()
            && !claim.keeps_photo()
            && let Some(lineage) = self.earlier.lineage(signer, claim, &selected.file, digest)?
        {
            let given = described.others.iter().map(|(_, content)| *content).chain([*digest]);
            reporter.warn_of(lineage.left_out(claim, given.collect()));
        }
        Ok(Some(described))
    }

    /// Signs a photo statement, and reports the warnings about its files.
    pub(super) fn sign(
        &self,
        signer: &Signer,
        claim: &Claim,
        Described { subjects, first: (file, digest), others, mut warnings }: Described,
        place: &Place,
        reporter: &Reporter<'_>,
    ) -> Result<Prepared, Failure> {
        let attestation = signer
            .sign_subjects(&subjects, &claim.predicate_type, claim.predicate.as_deref())
            .map_err(|failure| failure.about(&names::shown(&file)))?;

        let mut sizes = Vec::new();
        for (other, content) in others {
            let beside = self.place_of_size(&other, place);
            sizes.extend(beside.map(|beside| (other, beside.of_content(content))));
        }
        warnings.retain(|warning| self.is_alone || !matches!(warning, Warning::KeepsSizes { .. }));
        reporter.warn_of(warnings);
        Ok(Prepared { sizes, ..Prepared::new(file, place.clone().of_content(digest), attestation) })
    }

    /// Returns the place for the receipt of another size of the photo whose own goes to `place`.
    pub(super) fn place_of_size(&self, size: &Path, place: &Place) -> Option<Place> {
        if self.is_stored { place.neighbour(size) } else { Some(Place::beside(size)) }
    }
}
