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
    Council, Digest, Signer, Warning, files,
    place::Place,
    standing::{LogView, Plain},
};

/// Finds earlier photo statements.
#[derive(Default)]
pub(crate) struct EarlierPhotos {
    /// Without a council, the receipts at hand decide.
    pub(crate) council: Option<Council>,
    /// The log, once a picture has needed it.
    log: OnceLock<Option<Mutex<LogView>>>,
}

impl EarlierPhotos {
    /// Returns the subjects of the signer's latest standing photo statement about a file.
    ///
    /// Among several files, the log is asked only about those whose receipts have renditions.
    pub(crate) fn of(
        &self,
        signer: &Signer,
        (file, digest): (&Path, &Digest),
        place: &Place,
        is_alone: bool,
    ) -> Option<Described> {
        let vkey = signer.vkey().ok()?;
        let at_hand =
            place.statements_by(vkey).into_iter().rev().find(|known| photo_about(known, digest).is_some());
        let has_renditions = at_hand
            .as_ref()
            .and_then(|known| photo_about(known, digest))
            .is_some_and(|it| !it.renditions.is_empty());
        let needs_log = has_renditions || (is_alone && format_of(file).is_some());

        let log = if needs_log { self.log(signer) } else { None };
        let Some(log) = log else { return describe(&at_hand?, file, digest) };
        let log = log.lock().unwrap_or_else(PoisonError::into_inner);
        let (logged, gap) = log.plain_statements(digest, vkey);
        let unlisted = at_hand.filter(|_| gap.is_some());
        let mut candidates = logged.into_iter().rev().map(|found| found.attestation).chain(unlisted);

        // A new caption must not vouch again for sizes that were withdrawn.
        let standing =
            candidates.find(|known| photo_about(known, digest).is_some() && !log.is_withdrawn(known))?;
        describe(&standing, file, digest)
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

fn photo_about(attestation: &Attestation, digest: &Digest) -> Option<PhotoStatement> {
    let photo = PhotoStatement::parse(attestation.payload())?;
    Plain::of(attestation)?.digests.contains(digest).then_some(photo)
}

/// Takes over a statement's subjects byte for byte, so that the same caption gives the same statement.
fn describe(attestation: &Attestation, file: &Path, digest: &Digest) -> Option<Described> {
    #[derive(Deserialize)]
    struct Fields {
        subject: Box<RawValue>,
    }
    let Fields { subject } = serde_json::from_slice(attestation.payload()).ok()?;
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
        subjects: subject.get().into(),
        first: (file.into(), *digest),
        others,
        warnings: warnings.into_iter().collect(),
    })
}
