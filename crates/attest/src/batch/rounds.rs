//! Preparation of attestations. Files are hashed and signed in rounds, so that the council need not wait for the last.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    vec,
};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{Statement, Subject};
use jurat_os::{
    files::{self, directory_of},
    threads::{busy_threads, in_parallel},
};
use jurat_text::names;
use jurat_verify::files::{
    Evidence, Omissions,
    sidecar::{Sidecar, receipt_path, with_own_name},
};

use super::{
    Files, Pause, Prepared,
    comparison::{Before, Compared, Others, compare_unsigned},
    envelopes,
    photos::{self, Photos},
    publication::Guard,
    selection::{Selected, Selection},
};
use crate::{
    Claim, Council, Event, Failure, Signer, Trust, Warning,
    changes::{Deviation, Finder},
    event::Reporter,
    manifests::{self, Provisional},
    naming::SignedFile,
    place::{Place, Sent, note_vacancies, retain_writable},
    revision::Reviser,
    standing::{digests_in, retractions::ResignPolicy},
    trust::Inquiry,
};

/// Number of files in a round.
const FILES_AT_ONCE: usize = 2048;

/// The attestations that a batch has yet to prepare.
pub(super) enum Rounds<'a> {
    /// Envelopes that were signed elsewhere.
    Signed(Vec<Prepared>),
    Files(Box<Unsigned<'a>>),
}

/// The files that are not yet hashed and signed.
pub(super) struct Unsigned<'a> {
    signer: &'a Signer,
    claim: Claim,
    purpose: Purpose,
    guard: Guard,
    photos: Photos,
    revival: ResignPolicy,
    before: Before,
    inquiry: Inquiry,
    /// The manifests that are new, and have no salt.
    created: Vec<PathBuf>,
    /// True once a file has passed the guard.
    has_signed: bool,
    placed: vec::IntoIter<(Selected, Place)>,
}

/// The caller's choices for the files.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Receipts,
    /// Only the signed statements.
    Envelopes,
}

impl<'a> Rounds<'a> {
    /// Selects the files, writes their manifests, and chooses the places of their receipts.
    pub(super) fn of_files(
        signer: &'a Signer,
        request: &Files,
        claim: &Claim,
        purpose: Purpose,
        trust: Option<&Trust>,
        reporter: &mut Reporter<'_>,
    ) -> Result<Self, Failure> {
        // A mistake in the claim must not wait until all files are read.
        let vkey = signer.vkey()?;
        reporter.warn_of(claim.check()?);
        if !claim.has_manifest() {
            let subjects = [Subject::unnamed(&Digest::of(b""))];
            Statement::compose(&subjects, &claim.predicate_type, claim.predicate.as_deref(), vkey)
                .map_err(|error| Failure::Usage(error.to_string()))?;
        }

        let mut selection = Selection::of(request, claim)?;
        if let Some(photo) = &claim.photo {
            photos::select(photo, request, &mut selection)?;
        }
        reporter.warn_of(selection.left_out.describe().map(Warning::LeftOut));
        selection.check_exclusions(request)?;
        let renditions = claim.photo.as_ref().map_or(&[][..], |photo| &photo.renditions);
        let mut guard = if claim.is_private() || claim.is_public {
            Guard::default()
        } else {
            Guard::new(request, &selection, claim)
        };
        let inquiry = Inquiry::new(vkey, trust);
        let mut finder = Finder::new(request.out.as_deref(), &inquiry);
        let Others { failures, heirs, accepted } =
            compare_unsigned(&mut selection, request, &guard, &mut finder, reporter);
        let Selection { files, mut omissions, walked, skips_named, .. } = selection;
        reporter.has_several_files = files.len() + failures.len() > 1;
        for failure in failures {
            reporter.fail(failure);
        }

        let are_named = request.checksums.is_none() && walked.is_empty();
        let revival = if !claim.vouches_in_public() {
            ResignPolicy::Unasked
        } else if !claim.is_routine && request.paths.len() == 1 && are_named {
            ResignPolicy::Refused
        } else {
            ResignPolicy::Prevented
        };
        if revival == ResignPolicy::Prevented && claim.vouches_again {
            return Err(Failure::Usage("--vouch-again is for one file at a time, or for a manifest".into()));
        }
        let photos = Photos::new(request, !reporter.has_several_files);
        let mut created = Vec::new();
        let is_manifest = claim.has_manifest();
        let (mut placed, claim, before) = if is_manifest {
            let writer = manifests::Writer {
                claim,
                reporter,
                guard: &guard,
                omissions: &mut omissions,
                evidence: Evidence::default(),
                finder,
                refuses_changes: request.is_guarded(),
                named: &files,
                created: &mut created,
            };
            let (placed, before) = write_manifests(writer, &files, request, purpose)?;
            // From here on the files are manifests, whose digests reveal nothing.
            std::mem::take(&mut guard).report(reporter);
            (placed, Claim::about_manifest(), before)
        } else {
            let places = places(&files, request, claim, purpose)?;
            let placed: Vec<_> = files.into_iter().zip(places).collect();
            let before = Before {
                refuses_changes: request.is_guarded(),
                heirs,
                is_routine: revival == ResignPolicy::Prevented,
                ..Before::of(&placed, (renditions, &photos), &mut finder)
            };
            let claim = match revival {
                ResignPolicy::Prevented if are_named => claim.clone().among_others(),
                ResignPolicy::Prevented => claim.clone().routine(),
                ResignPolicy::Refused | ResignPolicy::Unasked => claim.clone(),
            };
            (placed, claim, before)
        };

        // Exclusions are judged last, since one may have had its only effect on a file that is missing.
        if !is_manifest {
            refuse_near_miss(&omissions, &placed)?;
        }
        reporter.warn_of(omissions.unused().map(|(pattern, _)| Warning::IdleExclusion(pattern.into())));
        if placed.is_empty() {
            guard.report(reporter);
        }
        demand_files(!placed.is_empty() || skips_named, reporter)?;
        if purpose == Purpose::Receipts {
            accepted.iter().try_for_each(Deviation::settle)?;
            reporter.warn_of(attested_folder(&placed).map(Warning::AddsToFolder));
        }
        note_vacancies(placed.iter_mut().map(|(_, place)| place));
        Ok(Self::Files(
            Unsigned {
                signer,
                claim,
                purpose,
                guard,
                photos,
                revival,
                before,
                inquiry,
                created,
                has_signed: false,
                placed: placed.into_iter(),
            }
            .into(),
        ))
    }

    pub(super) fn of_envelopes(
        path: &Path,
        signer: Option<&Vkey>,
        out: Option<&Path>,
    ) -> Result<Self, Failure> {
        envelopes::prepare(path, signer, out).map(Self::Signed)
    }

    /// Returns the manifests that must not stay without a receipt.
    pub(super) fn provisional(&self) -> Provisional {
        match self {
            Self::Signed(_) => Provisional(Vec::new()),
            Self::Files(unsigned) => Provisional(unsigned.created.clone()),
        }
    }

    /// Lets the rounds ask a council for the earlier statements about photos, and about the receipts of colleagues.
    pub(super) fn may_ask(&mut self, council: &Council) {
        if let Self::Files(unsigned) = self {
            unsigned.photos.earlier.council = Some(council.clone());
            unsigned.inquiry.trust.get_or_insert_with(|| Trust::new(council));
        }
    }

    pub(super) fn revival(&self) -> ResignPolicy {
        match self {
            Self::Signed(_) => ResignPolicy::Unasked,
            Self::Files(unsigned) => unsigned.revival,
        }
    }

    pub(super) fn reviser(&self) -> Option<Reviser<'a>> {
        match self {
            Self::Files(unsigned) => Some(Reviser { signer: unsigned.signer, claim: unsigned.claim.clone() }),
            Self::Signed(_) => None,
        }
    }

    /// Returns the number of attestations that are left.
    pub(super) fn left(&self) -> usize {
        match self {
            Self::Signed(prepared) => prepared.len(),
            Self::Files(unsigned) => unsigned.placed.len(),
        }
    }

    /// Prepares the next round. A file that can't be read is reported; any other failure concerns all files.
    pub(super) fn prepare(&mut self, reporter: &Reporter<'_>) -> Result<Vec<Prepared>, Failure> {
        match self {
            Self::Signed(prepared) => Ok(std::mem::take(prepared)),
            Self::Files(unsigned) => unsigned.sign_round(reporter),
        }
    }

    /// Like [`prepare`](Self::prepare), without the files whose receipts can't be written.
    pub(super) fn prepare_writable(
        &mut self,
        sent: Sent,
        pause: &Pause,
        reporter: &Reporter<'_>,
    ) -> Result<Vec<Prepared>, Failure> {
        let mut round = self.prepare(reporter)?;

        // A pause waits until the trial files are removed, but not for a caller who is slow to take events.
        let mut failures = Vec::new();
        let busy = pause.busy();
        retain_writable(&mut round, sent, |failure| failures.push(failure));
        drop(busy);

        for failure in failures {
            reporter.fail(failure);
        }
        Ok(round)
    }
}

impl Unsigned<'_> {
    fn sign_round(&mut self, reporter: &Reporter<'_>) -> Result<Vec<Prepared>, Failure> {
        self.photos.earlier.refresh();
        let has_photos = self.claim.photo.is_some();
        let size = self.claim.photo.as_ref().map_or(FILES_AT_ONCE, photos::round_size);
        let threads = if has_photos { photos::decoders() } else { busy_threads() };
        let round: Vec<_> = self.placed.by_ref().take(size).collect();
        let count = round.len();

        // After the first round, the receipts show the progress.
        let shows_progress = has_photos && !self.has_signed && count > 1;
        let sign = |(selected, place)| {
            let signed = self.sign(selected, place, reporter);
            if shows_progress {
                reporter.tell(Event::Hashed(count));
            }
            signed
        };
        let mut prepared = Vec::with_capacity(count);
        for signed in in_parallel(threads, round, |files| files.into_iter().map(sign).collect()) {
            match signed {
                Ok(signed) => prepared.extend(signed),
                Err(failure) if failure.is_inconclusive() => reporter.fail(failure),
                Err(refusal) if has_photos && refusal.is_negative() => {
                    reporter.fail(refusal);
                }
                Err(failure) => return Err(failure),
            }
        }

        self.guard.report(reporter);
        self.has_signed |= !prepared.is_empty() || !self.before.manifests.is_empty();
        demand_files(self.has_signed || self.placed.len() > 0, reporter)?;
        if self.revival != ResignPolicy::Unasked {
            prepared.retain_mut(|it| self.passes_manifests(it, reporter));
        }
        Ok(prepared)
    }

    /// Returns false if a statement would undo the withdrawal of its file's manifest, and reports that.
    fn passes_manifests(&mut self, prepared: &mut Prepared, reporter: &Reporter<'_>) -> bool {
        let Prepared { file, place, attestation, revivals, .. } = prepared;
        if !self.before.pasts.contains_key(file.as_path()) {
            return true;
        }
        let content = place.content().or_else(|| digests_in(attestation).first().copied());
        let Some(digest) = content.filter(|digest| !place.vouches_for(digest)) else { return true };
        match self.before.withdrawn_in_manifests(file, &digest, &self.inquiry, self.claim.vouches_again) {
            Ok(None) => return true,
            Ok(Some(skipped)) if self.claim.vouches_again => {
                revivals.push(skipped.overruled());
                return true;
            }
            Ok(Some(skipped)) if self.revival == ResignPolicy::Prevented => reporter.warn(skipped),
            Ok(Some(skipped)) => reporter.fail(skipped.refusal()),
            Err(failure) => reporter.fail(failure),
        }
        false
    }

    /// Hashes and signs a file. Returns `None` if it stays private, can't be read, or is refused.
    fn sign(
        &self,
        selected: Selected,
        place: Place,
        reporter: &Reporter<'_>,
    ) -> Result<Option<Prepared>, Failure> {
        let Self { signer, claim, guard, photos, before, inquiry, .. } = self;
        let place = place.with_statements_by(signer.vkey()?);
        let Compared { digest, changed, replaced } =
            match before.compare(&selected, &place, inquiry, reporter) {
                Ok(compared) => compared,
                Err(failure) => {
                    reporter.fail(failure);
                    return Ok(None);
                }
            };
        let revivals = match before
            .manifests
            .get(&selected.file)
            .map(|it| it.admit(&selected.file, inquiry, reporter))
        {
            None => Vec::new(),
            Some(Ok(Some(revivals))) => revivals,
            Some(Ok(None)) => return Ok(None),
            Some(Err(failure)) => {
                reporter.fail(failure);
                return Ok(None);
            }
        };
        let selected = Selected { digest: Some(digest), ..selected };
        if guard.admit(&selected)?.is_none() {
            return Ok(None);
        }
        let described = photos.describe(signer, claim, guard, (&selected, &digest), &place, reporter)?;
        let mut prepared = if let Some(photo) = described {
            photos.sign(signer, claim, photo, &place, reporter)?
        } else {
            // A receipt's signature is not verified here, so only a log may get it.
            let attestation = match self.purpose {
                Purpose::Receipts => claim.sign_for(&place, signer, &selected.file, &digest)?,
                Purpose::Envelopes => claim.sign(signer, &selected.file, &digest)?,
            };
            Prepared::new(selected.file, place, attestation)
        };

        // A photo is read once more to be decoded.
        if prepared.place.content().is_some_and(|signed| signed != digest) {
            let error =
                std::io::Error::other("it changed while it was read; try again when nothing writes to it");
            return Err(files::unreadable(&prepared.file, &error).into());
        }
        prepared.prefer_receipt();
        if self.purpose == Purpose::Envelopes
            && let Err(refusal) = refuse_unasked_names(&prepared, claim, &digest)
        {
            reporter.fail(refusal);
            return Ok(None);
        }
        prepared.changed = changed;
        prepared.replaced = replaced;
        prepared.revivals = revivals;

        // The check of a place that the user named needs the final statement.
        if photos.is_alone && prepared.discreet.is_none() {
            let reviser = Reviser { signer, claim: claim.clone() };
            if reviser.may_change(&prepared.attestation)
                && let Some(past) = photos.earlier.past(signer, &prepared.attestation)
            {
                reporter.warn_of(reviser.revise(&mut prepared, &past)?);
            }
        }
        Ok(Some(prepared))
    }
}

/// Refuses an envelope with names that only a receipt has brought in, since it may go to any log. A new statement without
/// them could undo a withdrawal or a correction in the receipt's log, so the user has to choose.
fn refuse_unasked_names(prepared: &Prepared, claim: &Claim, digest: &Digest) -> Result<(), Failure> {
    let is_asked = claim.name_of(&prepared.file, digest).is_some_and(|name| name.plain().is_some());
    if is_asked || SignedFile::all_in(&prepared.attestation).iter().all(|it| it.plain_name().is_none()) {
        return Ok(());
    }
    Err(Failure::Usage(format!(
        "{} has a receipt with its name, and an envelope can go to any log: give --names for that receipt's log, or \
         move the receipt away for another",
        names::shown(&prepared.file)
    )))
}

/// Returns the place that `-o` gives for one receipt: a file, or a directory for `NAME.jurat`. A name that ends with a
/// slash is a directory, which is made if it is missing.
pub(super) fn place_of(out: &Path, file: &Path) -> Result<Place, Failure> {
    make_directory(Some(out).filter(|out| out.as_os_str().as_encoded_bytes().ends_with(b"/")))?;
    Ok(if out.is_dir() {
        Place::beside(&out.join(file.file_name().unwrap_or_default()))
    } else {
        Place::named(out)
    })
}

pub(super) fn make_directory(dir: Option<&Path>) -> Result<(), Failure> {
    dir.map_or(Ok(()), fs::create_dir_all).map_err(|error| {
        let dir = dir.unwrap_or(Path::new("")).display();
        Failure::Local(format!("-o names a directory for the receipts; can't make {dir}: {error}"))
    })
}

/// Fails if all files were left out.
fn demand_files(has_files: bool, reporter: &Reporter<'_>) -> Result<(), Failure> {
    if has_files || reporter.has_failure() { Ok(()) } else { Err(Failure::Usage("no file to attest".into())) }
}

/// Returns a folder with a manifest into which receipts go. They count as added files there.
fn attested_folder(placed: &[(Selected, Place)]) -> Option<PathBuf> {
    let mut evidence = Evidence::default();
    let samples: BTreeMap<_, _> =
        placed.iter().map(|(_, place)| (directory_of(place.path()).as_os_str(), place.path())).collect();
    for receipt in samples.into_values().filter(|receipt| !receipt.exists()) {
        for above in evidence.enclosing(receipt) {
            let mut manifests = above.manifests.iter().filter_map(|path| evidence.manifest(path).ok());
            if manifests.all(|manifest| manifest.exclusions().is_some_and(|it| !it.cover(&above.name))) {
                return Some(above.folder);
            }
        }
    }
    None
}

/// Writes a manifest for each file or folder, and returns the manifests as the files to attest.
fn write_manifests(
    mut writer: manifests::Writer<'_>,
    files: &[Selected],
    request: &Files,
    purpose: Purpose,
) -> Result<(Vec<(Selected, Place)>, Before), Failure> {
    let manifests::Writer { claim, reporter, .. } = writer;
    if request.out.as_deref().and_then(Sidecar::of).is_some() {
        return Err(Failure::Usage("a manifest and its receipt are two files: give -o a directory".into()));
    }

    let bases = bases(files, request, claim, purpose)?;
    let mut before = Before::default();
    let mut placed = Vec::new();
    for (selected, base) in files.iter().zip(bases) {
        match writer.write(selected, &base) {
            Ok(None) => {}
            Ok(Some((manifest, written))) => {
                before.manifests.insert(manifest.file.clone(), written);
                let place = Place::beside(&manifest.file);
                placed.push((manifest, place));
            }
            Err(failure) => reporter.fail(failure),
        }
    }
    Ok((placed, before))
}

/// Stops the batch before it publishes a file that an idle exclusion was probably meant for.
fn refuse_near_miss(omissions: &Omissions, placed: &[(Selected, Place)]) -> Result<(), Failure> {
    // It is too late for a name that has a receipt, and a job must go on when the thing that it excludes is gone.
    let new = placed.iter().filter(|(_, place)| !place.path().exists());
    let files =
        new.map(|(it, _)| (it.file.as_path(), it.below.join(it.file.file_name().unwrap_or_default())));
    let Some((pattern, file)) = omissions.near_miss(&files) else { return Ok(()) };
    Err(Failure::Usage(format!(
        "--exclude {pattern} doesn't match {}, so nothing was sent; a pattern is case-sensitive, and is a whole path, or \
         a whole name such as '*.tmp'. To attest that file, leave the pattern out, or write it as a path that begins with ./",
        names::shown(file)
    )))
}

fn places(
    files: &[Selected],
    request: &Files,
    claim: &Claim,
    purpose: Purpose,
) -> Result<Vec<Place>, Failure> {
    let is_list = || request.checksums.is_some() || request.paths.iter().any(|file| file.is_dir());
    match (&request.out, files) {
        (Some(out), [only])
            if request.paths.len() == 1 && !is_list() && only.below.as_os_str().is_empty() =>
        {
            Ok(vec![place_of(out, &only.base())?])
        }
        _ => Ok(bases(files, request, claim, purpose)?.iter().map(|base| Place::beside(base)).collect()),
    }
}

/// Returns the paths after which the files' receipts are named, and creates their directories.
fn bases(
    files: &[Selected],
    request: &Files,
    claim: &Claim,
    purpose: Purpose,
) -> Result<Vec<PathBuf>, Failure> {
    let mut bases = Vec::with_capacity(files.len());
    let mut taken = BTreeSet::new();
    let mut made = PathBuf::new();
    let needs_directories =
        request.out.is_some() || (request.checksums.is_some() && purpose == Purpose::Receipts);
    for selected in files {
        let mut base = if claim.has_manifest() { with_own_name(&selected.base()) } else { selected.base() };
        if let Some(out) = &request.out {
            base = out.join(&selected.below).join(base.file_name().unwrap_or_default());
        }
        if needs_directories {
            // These paths are all built alike, so their bytes can be compared, which is much faster.
            if !taken.insert(base.as_os_str().to_owned()) {
                let message = format!("two files would have the receipt {}", receipt_path(&base).display());
                return Err(Failure::Usage(message));
            }
            if made.as_os_str() != directory_of(&base).as_os_str() {
                made = directory_of(&base).into();
                make_directory(Some(&made))?;
            }
        }
        bases.push(base);
    }
    Ok(bases)
}
