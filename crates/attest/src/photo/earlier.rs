//! A key's earlier statement about a photo, whose hash and renditions a new caption keeps.

use std::{
    path::Path,
    sync::{Mutex, OnceLock, PoisonError},
};

use jurat_log::Attestation;
use jurat_verify::internal::PhotoStatement;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::{Described, format_of};
use crate::{
    Council, Digest, Failure, Signer, Vkey, Warning, files,
    names::shown,
    place::Place,
    standing::{LogView, Plain},
};

/// Finds earlier photo statements.
#[derive(Default)]
pub(crate) struct EarlierPhotos {
    pub(crate) council: Option<Council>,
    /// The log, once a picture has needed it.
    log: OnceLock<Option<Mutex<LogView>>>,
}

impl EarlierPhotos {
    /// Returns the subjects of the signer's latest standing photo statement about a file.
    ///
    /// Unless `asks_always`, the log is asked only if a receipt at hand has renditions.
    pub(crate) fn of(
        &self,
        signer: &Signer,
        (file, digest): (&Path, &Digest),
        place: &Place,
        asks_always: bool,
    ) -> Result<Option<Described>, Failure> {
        let vkey = signer.vkey()?;
        let at_hand =
            place.statements_by(vkey).into_iter().rev().find(|known| photo_about(known, digest).is_some());
        let has_renditions = at_hand
            .as_ref()
            .and_then(|known| photo_about(known, digest))
            .is_some_and(|it| !it.renditions.is_empty());
        let needs_log = has_renditions || (asks_always && format_of(file).is_some());

        let log = if needs_log { self.log(signer) } else { None };
        let kept = match log {
            Some(log) => {
                let log = log.lock().unwrap_or_else(PoisonError::into_inner);
                standing_photo(&log, vkey, digest, at_hand)
            }
            None if has_renditions => {
                return Err(Failure::Unreachable(format!(
                    "{} is a photo in several sizes, and only the log can tell whether they still stand: try again with a \
                     node, or name them with --photo and --rendition",
                    shown(file)
                )));
            }
            None => at_hand,
        };
        Ok(kept.and_then(|kept| describe(&kept, file, digest)))
    }

    /// Opens the log, unless it is not the right one, is empty, or fails. The submission reports any such failure.
    fn log(&self, signer: &Signer) -> Option<&Mutex<LogView>> {
        let open = || {
            let council = self.council.as_ref()?;
            let checked = council.check(Some(signer)).ok()?;
            LogView::open(council, checked.anchor.as_ref()).ok().map(Mutex::new)
        };
        self.log.get_or_init(open).as_ref()
    }
}

/// Returns a key's latest photo statement about a digest, unless it is withdrawn: a new caption must not vouch again for
/// such sizes. The statement `at_hand` counts if the log's list has gaps.
pub(crate) fn standing_photo(
    log: &LogView,
    signer: &Vkey,
    digest: &Digest,
    at_hand: Option<Attestation>,
) -> Option<Attestation> {
    let (logged, gap) = log.plain_statements(digest, signer);
    let unlisted = at_hand.filter(|_| gap.is_some());
    let mut candidates = logged.into_iter().rev().map(|found| found.attestation).chain(unlisted);
    candidates.find(|known| photo_about(known, digest).is_some() && !log.is_withdrawn(known))
}

fn photo_about(attestation: &Attestation, digest: &Digest) -> Option<PhotoStatement> {
    let photo = PhotoStatement::parse(attestation.payload())?;
    Plain::of(attestation)?.digests.contains(digest).then_some(photo)
}

/// Returns a statement's subjects byte for byte, so that the same caption gives the same statement.
pub(crate) fn subjects_of(attestation: &Attestation) -> Option<String> {
    #[derive(Deserialize)]
    struct Fields {
        subject: Box<RawValue>,
    }
    serde_json::from_slice(attestation.payload()).ok().map(|fields: Fields| fields.subject.get().into())
}

fn describe(attestation: &Attestation, file: &Path, digest: &Digest) -> Option<Described> {
    let subjects = subjects_of(attestation)?;
    let photo = photo_about(attestation, digest)?;

    // The other sizes get the new receipt if they lie beside the file, under their signed names.
    let mut others = Vec::new();
    for other in photo.files() {
        let Some(name) = other.name.as_ref().and_then(|name| Path::new(name).file_name()) else { continue };
        let path = file.with_file_name(name);
        if path != file && path.is_file() && files::digest(&path).is_ok_and(|there| there == other.digest) {
            others.push((path, other.digest));
        }
    }

    let sizes = photo.files().count();
    let warnings = (sizes > 1).then(|| Warning::KeepsSizes { file: file.into(), sizes });
    Some(Described {
        subjects,
        first: (file.into(), *digest),
        others,
        warnings: warnings.into_iter().collect(),
    })
}
