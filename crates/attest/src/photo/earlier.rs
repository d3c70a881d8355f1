//! The search for earlier statements about a photo, among the receipts at hand and in the log.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    sync::{Mutex, OnceLock, PoisonError},
};

use jurat_api::PhotoStatement;
use jurat_log::Attestation;
use jurat_os::files;
use jurat_text::names::shown;
use jurat_verify::{files::checksums, rules::Need};

use super::{
    Described, format_of, has_other_sizes,
    inheritance::{Inherited, Lineage},
};
use crate::{
    Claim, Council, Digest, Failure, Signer, Warning,
    council::CheckedLog,
    place::Place,
    standing::{Plain, Reader, digests_in, past::Past},
};

/// Finds earlier photo statements.
pub(crate) struct EarlierPhotos {
    pub(crate) council: Option<Council>,
    /// True if the batch has one file.
    is_alone: bool,
    /// The log, once a picture has needed it.
    log: OnceLock<Result<Option<Mutex<Reader>>, Failure>>,
    /// The log with which receipts are compared, once one has needed it.
    checked: OnceLock<Result<CheckedLog, Failure>>,
}

impl EarlierPhotos {
    pub(crate) const fn new(is_alone: bool) -> Self {
        Self { council: None, is_alone, log: OnceLock::new(), checked: OnceLock::new() }
    }

    /// Drops the opened log, so that a long batch sees later withdrawals. A log that is empty or has failed is not tried again.
    pub(crate) fn refresh(&mut self) {
        if matches!(self.log.get(), Some(Ok(Some(_)))) {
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
        let at_hand = self.at_hand(signer, digest, place)?;
        let has_sizes =
            at_hand.and_then(|known| photo_about(known, digest)).is_some_and(|it| has_other_sizes(&it));
        // An original can have any format, but a run over documents must not ask about each.
        let may_be_photo = || self.is_alone || checksums::typed(file).is_some() || format_of(file).is_some();
        let needs_log = has_sizes || (asks_always && may_be_photo());

        if needs_log && let Some(lineage) = self.lineage(signer, claim, file, digest)? {
            let inherited = lineage.inherit(claim);
            if lineage.is_conclusive() || !inherited.files.is_empty() {
                return Ok(inherited);
            }
        }
        if has_sizes {
            return Err(Failure::Incomplete(format!(
                "{} is a photo in several sizes, and only the log can tell whether they still stand: try again with a \
                 node, or name them with --photo and --rendition",
                shown(file)
            )));
        }
        Ok(at_hand.map_or_default(Inherited::of))
    }

    /// Returns the newest photo statement in a file's receipts. That of another log doesn't count, since it may have names
    /// and addresses that nobody has asked this log to publish.
    fn at_hand<'p>(
        &self,
        signer: &Signer,
        digest: &Digest,
        place: &'p Place,
    ) -> Result<Option<&'p Attestation>, Failure> {
        for known in place.statements().rev() {
            if photo_about(known, digest).is_none() || known.verify_signature().is_err() {
                continue;
            }
            let Some(council) = &self.council else { return Ok(Some(known)) };
            let log = self.checked.get_or_init(|| council.check(Some(signer)));
            if place.has_logged(known, log.as_ref().map_err(Failure::clone)?) {
                return Ok(Some(known));
            }
        }
        Ok(None)
    }

    pub(crate) fn lineage<'a>(
        &self,
        signer: &Signer,
        claim: &Claim,
        file: &'a Path,
        digest: &Digest,
    ) -> Result<Option<Lineage<'a>>, Failure> {
        let Some(log) = self.log(signer, &[*digest])? else { return Ok(None) };
        Lineage::of(&log.lock().unwrap_or_else(PoisonError::into_inner), signer.vkey()?, claim, file, digest)
    }

    /// Returns the past of a statement's files, if the log shows it at once. The decision to send it rests on another look.
    pub(crate) fn past(&self, signer: &Signer, new: &Attestation) -> Option<Past> {
        let log = self.log(signer, &digests_in(new)).ok()??;
        let past = Past::of(&log.lock().unwrap_or_else(PoisonError::into_inner), new);
        past.ok().filter(|past| past.outage().is_none())
    }

    /// Opens the log, unless there is no council or the log is empty. The caller is about to ask about `files`.
    fn log(&self, signer: &Signer, files: &[Digest]) -> Result<Option<&Mutex<Reader>>, Failure> {
        let open = || {
            let Some(council) = &self.council else { return Ok(None) };
            let files = files.iter().copied().map(Need::Proof);
            let needs: Vec<_> = files.chain([Need::Key(signer.vkey()?.key().into())]).collect();
            let has_entries = council.check_expecting(Some(signer), &needs)?.had(0);
            Ok(has_entries.then(|| Mutex::new(Reader::of(council).expecting(needs))))
        };
        self.log.get_or_init(open).as_ref().map(Option::as_ref).map_err(Failure::clone)
    }
}

fn photo_about(attestation: &Attestation, digest: &Digest) -> Option<PhotoStatement> {
    let photo = PhotoStatement::parse(attestation.payload())?;
    Plain::of(attestation)?.digests.contains(digest).then_some(photo)
}

/// Returns the new statement's subjects with the files at hand, if it inherits any. Only `searches` finds the files whose
/// names are hashed, which a run over their folder meets anyway.
pub(crate) fn describe(
    inherited: &Inherited,
    file: &Path,
    digest: &Digest,
    searches: bool,
) -> Option<Described> {
    let subjects = inherited.subjects()?;

    // The other sizes get the new receipt if they lie beside the file, under their signed names.
    let mut others = Vec::new();
    for (other, subject) in &inherited.files {
        let name = match subject.plain_name() {
            Some(name) => Path::new(name).file_name().map(Into::into),
            None if searches && subject.name.is_some() && !subject.has_name_of(file) => {
                let entries = fs::read_dir(files::directory_of(file)).into_iter().flatten().flatten();
                entries.map(|entry| entry.file_name()).find(|name| subject.has_name_of(name.as_ref()))
            }
            None => None,
        };
        let Some(path) = name.map(|name| file.with_file_name(name)) else { continue };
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
