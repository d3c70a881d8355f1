//! The search for earlier statements about a photo, among the receipts at hand and in the log.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{Mutex, OnceLock, PoisonError},
};

use jurat_log::Attestation;
use jurat_verify::internal::{Need, PhotoStatement};

use super::{
    Described, format_of, has_other_sizes,
    inheritance::{Inherited, Lineage},
};
use crate::{
    Claim, Council, Digest, Failure, Signer, Warning, checksums, files,
    names::shown,
    place::Place,
    standing::{Plain, Reader, digests_in, past::Past},
};

/// Finds earlier photo statements.
pub(crate) struct EarlierPhotos {
    pub(crate) council: Option<Council>,
    /// True if the batch has one file.
    is_alone: bool,
    /// The log, once a picture has needed it.
    log: OnceLock<Option<Mutex<Reader>>>,
}

impl EarlierPhotos {
    pub(crate) const fn new(is_alone: bool) -> Self {
        Self { council: None, is_alone, log: OnceLock::new() }
    }

    /// Drops the opened log, so that a long batch sees later withdrawals. A log that is empty or has failed is not tried again.
    pub(crate) fn refresh(&mut self) {
        if matches!(self.log.get(), Some(Some(_))) {
            self.log.take();
        }
    }

    /// Returns the subjects that a claim about a file takes over.
    ///
    /// Unless `asks_always`, the log is asked only if a receipt at hand has other sizes.
    pub(crate) fn of(
        &self,
        signer: &Signer,
        claim: &Claim,
        (file, digest): (&Path, &Digest),
        place: &Place,
        asks_always: bool,
    ) -> Result<Inherited, Failure> {
        let at_hand = place
            .statements()
            .rev()
            .find(|known| photo_about(known, digest).is_some() && known.verify_signature().is_ok());
        let has_sizes =
            at_hand.and_then(|known| photo_about(known, digest)).is_some_and(|it| has_other_sizes(&it));
        // An original can have any format, but a run over documents must not ask about each.
        let may_be_photo = || self.is_alone || checksums::typed(file).is_some() || format_of(file).is_some();
        let needs_log = has_sizes || (asks_always && may_be_photo());

        if needs_log && let Some(lineage) = self.lineage(signer, claim, file, digest) {
            let inherited = lineage.inherit(claim);
            if lineage.is_conclusive() || !inherited.files.is_empty() {
                return Ok(inherited);
            }
        }
        if has_sizes {
            return Err(Failure::Unreachable(format!(
                "{} is a photo in several sizes, and only the log can tell whether they still stand: try again with a \
                 node, or name them with --photo and --rendition",
                shown(file)
            )));
        }
        Ok(at_hand.map(Inherited::of).unwrap_or_default())
    }

    pub(crate) fn lineage<'a>(
        &self,
        signer: &Signer,
        claim: &Claim,
        file: &'a Path,
        digest: &Digest,
    ) -> Option<Lineage<'a>> {
        let log = self.log(signer, &[*digest])?.lock().unwrap_or_else(PoisonError::into_inner);
        Lineage::of(&log, signer.vkey().ok()?, claim, file, digest)
    }

    pub(crate) fn past(&self, signer: &Signer, new: &Attestation) -> Option<Past> {
        Past::of(&self.log(signer, &digests_in(new))?.lock().unwrap_or_else(PoisonError::into_inner), new)
            .ok()
    }

    /// Opens the log, unless it is not the right one, is empty, or fails. The submission reports any such failure.
    /// The caller is about to ask about `files`.
    fn log(&self, signer: &Signer, files: &[Digest]) -> Option<&Mutex<Reader>> {
        let open = || {
            let council = self.council.as_ref()?;
            council.check(Some(signer)).ok().filter(|log| log.had(0))?;
            let key = Need::Key(signer.vkey().ok()?.key().into());
            Some(Mutex::new(
                Reader::of(council).expecting(files.iter().copied().map(Need::Proof).chain([key])),
            ))
        };
        self.log.get_or_init(open).as_ref()
    }
}

fn photo_about(attestation: &Attestation, digest: &Digest) -> Option<PhotoStatement> {
    let photo = PhotoStatement::parse(attestation.payload())?;
    Plain::of(attestation)?.digests.contains(digest).then_some(photo)
}

/// Returns the new statement's subjects with the files at hand, if it inherits any.
pub(crate) fn describe(inherited: &Inherited, file: &Path, digest: &Digest) -> Option<Described> {
    let subjects = inherited.subjects()?;

    // The other sizes get the new receipt if they lie beside the file, under their signed names.
    let mut others = Vec::new();
    for (other, _) in &inherited.files {
        let Some(name) = other.name.as_ref().and_then(|name| Path::new(name).file_name()) else { continue };
        let path = file.with_file_name(name);
        if path != file && path.is_file() && files::digest(&path).is_ok_and(|there| there == other.digest) {
            others.push((path, other.digest));
        }
    }

    let sizes = inherited.files.iter().map(|(size, _)| size.digest).collect::<BTreeSet<_>>().len();
    let warnings = (sizes > 1).then(|| Warning::KeepsSizes { file: file.into(), sizes });
    Some(Described {
        subjects,
        first: (file.into(), *digest),
        others,
        warnings: warnings.into_iter().collect(),
    })
}
