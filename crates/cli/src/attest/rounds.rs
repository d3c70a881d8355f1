//! Preparation of attestations. Files are hashed and signed in rounds, so that the council need not wait for the last.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    vec,
};

use jurat_client::key_file;
use jurat_crypto::Digest;
use jurat_log::{Attestation, Statement, Subject, validate_attestation};

use super::{
    Arguments, Attestor, Claim, Failures, Prepared, envelopes,
    place::{Place, note_vacancies},
    selection::{Selected, Selection},
    threads::{busy_threads, in_parallel},
};
use crate::{
    Failure,
    files::{self, directory_of, receipt_path},
};

/// Number of files in a round.
const FILES_AT_ONCE: usize = 2048;

/// The attestations that a command has yet to prepare.
pub(super) enum Rounds<'a> {
    /// Envelopes that were signed elsewhere.
    Signed(Vec<Prepared>),
    Files {
        attestor: Box<Attestor>,
        claim: Claim<'a>,
        placed: vec::IntoIter<(Selected, Place)>,
    },
}

impl<'a> Rounds<'a> {
    /// Selects the files or reads the envelopes that the user named.
    pub(super) fn of(arguments: &'a Arguments, failures: &mut Failures) -> Result<Self, Failure> {
        match &arguments.dsse {
            Some(path) => read_envelopes(path, arguments).map(Self::Signed),
            None => select(arguments, failures),
        }
    }

    /// Returns the number of attestations that are left.
    pub(super) fn left(&self) -> usize {
        match self {
            Self::Signed(prepared) => prepared.len(),
            Self::Files { placed, .. } => placed.len(),
        }
    }

    /// Prepares the next round. A file that can't be read is noted; any other failure concerns all files.
    pub(super) fn prepare(&mut self, failures: &Failures) -> Result<Vec<Prepared>, Failure> {
        let (attestor, claim, placed) = match self {
            Self::Signed(prepared) => return Ok(std::mem::take(prepared)),
            Self::Files { attestor, claim, placed } => (&**attestor, *claim, placed),
        };
        let sign = |(Selected { file, digest, .. }, place): (Selected, Place)| {
            let attestation =
                attestor.attest(&file, &digest.map_or_else(|| files::digest(&file), Ok)?, claim)?;
            Ok(Prepared { attestation: place.said_before(&attestation).unwrap_or(attestation), file, place })
        };
        let round: Vec<_> = placed.take(FILES_AT_ONCE).collect();
        let mut prepared = Vec::with_capacity(round.len());
        for signed in in_parallel(busy_threads(), round, |some| some.into_iter().map(sign).collect()) {
            match signed {
                Ok(signed) => prepared.push(signed),
                Err(failure @ Failure::Unreachable(_)) => failures.note(failure),
                Err(failure) => return Err(failure),
            }
        }
        Ok(prepared)
    }
}

/// Reads envelopes made elsewhere, and chooses the places of their receipts.
fn read_envelopes(path: &Path, arguments: &Arguments) -> Result<Vec<Prepared>, Failure> {
    let attestor = arguments.key.as_deref().map(envelopes::attestor).transpose()?;
    let attestations = envelopes::read(path, attestor.as_ref())?;
    if let [attestation] = attestations.as_slice() {
        let place =
            arguments.out.as_deref().map_or_else(|| Ok(Place::beside(path)), |out| place_of(out, path))?;
        return Ok(vec![Prepared { file: path.into(), place, attestation: attestation.clone() }]);
    }
    let dir = arguments.out.as_deref().unwrap_or(directory_of(path));
    make_directory(arguments.out.as_deref())?;
    // The receipts of several statements about one file get names beside each other.
    let mut taken = BTreeMap::new();
    let prepared = attestations.into_iter().zip(1..).map(|(attestation, number)| {
        let numbered = || format!("{}.{number}", path.file_name().unwrap_or_default().to_string_lossy());
        let mut is_free = |name: &String, digest| *taken.entry(name.clone()).or_insert(digest) == digest;
        let name = subject_name(&attestation).filter(|(name, digest)| is_free(name, *digest));
        let name = name.map(|(name, _)| name);
        let file = dir.join(name.unwrap_or_else(numbered));
        Prepared { place: Place::beside(&file), file, attestation }
    });
    Ok(prepared.collect())
}

/// Returns the name and digest of a statement's only file, if a file here can have that name.
fn subject_name(attestation: &Attestation) -> Option<(String, Option<Digest>)> {
    let statement = validate_attestation(attestation).ok()?;
    let [subject] = statement.subjects() else { return None };
    let name = Path::new(subject.name()?).file_name()?.to_str()?;
    let is_plain = !name.starts_with('.') && !name.chars().any(|c| c.is_control() || "/\\:".contains(c));
    is_plain.then(|| (name.to_owned(), subject.sha256()))
}

/// Returns the place that `-o` gives for one receipt: a file, or a directory for `NAME.jurat`. A name that ends with a
/// slash is a directory, which is made if it is missing.
fn place_of(out: &Path, file: &Path) -> Result<Place, Failure> {
    make_directory(Some(out).filter(|out| out.as_os_str().as_encoded_bytes().ends_with(b"/")))?;
    Ok(if out.is_dir() {
        Place::beside(&out.join(file.file_name().unwrap_or_default()))
    } else {
        Place::named(out)
    })
}

fn make_directory(dir: Option<&Path>) -> Result<(), Failure> {
    dir.map_or(Ok(()), fs::create_dir_all).map_err(|error| {
        let dir = dir.unwrap_or(Path::new("")).display();
        Failure::Unreachable(format!("-o names a directory for the receipts; can't make {dir}: {error}"))
    })
}

/// Returns true if a text begins like a URI (RFC 3986, section 3.1).
fn has_scheme(text: &str) -> bool {
    text.split_once(':').is_some_and(|(scheme, _)| {
        scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
    })
}

/// Selects the files, and chooses the places of their receipts.
fn select<'a>(arguments: &'a Arguments, failures: &mut Failures) -> Result<Rounds<'a>, Failure> {
    let key_path = arguments.key.as_deref().unwrap_or(Path::new(""));
    let passphrase = arguments.passphrase.read_for(key_path)?;
    let secret =
        key_file::read(key_path, passphrase.as_ref().map(|p| p.as_slice())).map_err(Failure::unreachable)?;
    let attestor = Attestor::from_secret(secret, key_path)?;
    let selection = Selection::of(&arguments.files, arguments.recursive)?;
    if let Some(left_out) = selection.describe_left_out() {
        failures.output.complain(&left_out);
    }
    failures.of_several = selection.files.len() + selection.unreadable.len() > 1;
    selection.unreadable.into_iter().for_each(|failure| failures.note(failure));
    if selection.files.is_empty() && failures.first.get().is_none() {
        return Err(Failure::Usage("no file to attest".into()));
    }
    let claim = Claim {
        predicate_type: &arguments.predicate_type,
        predicate: arguments.predicate.as_deref().map(|json| json.trim_start_matches('\u{feff}').trim()),
        with_names: !arguments.no_names,
    };
    if !has_scheme(claim.predicate_type) {
        failures.output.complain(&format!(
            "--type {:?} is not a URI, and other in-toto tools may refuse it; take one such as https://example.org/review/v1",
            claim.predicate_type
        ));
    }
    // A wrong predicate must not wait until all files are read.
    if let Some(first) = selection.files.first() {
        Statement::compose(
            &[Subject::unnamed(&Digest::of(b""))],
            claim.predicate_type,
            claim.predicate,
            &attestor.vkey(),
        )
        .map_err(|error| Failure::Usage(format!("{}: {error}", first.file.display())))?;
    }
    let many = selection.files.len() > 1 || arguments.files.iter().any(|file| file.is_dir());
    let (mut names, mut made) = (BTreeSet::new(), None);
    let mut placed = Vec::with_capacity(selection.files.len());
    for selected in selection.files {
        let file = &selected.file;
        let place = match &arguments.out {
            None => Place::beside(file),
            Some(out) if many => {
                let dir = out.join(&selected.below);
                if made.replace(dir.as_os_str().to_owned()).is_none_or(|last| last != dir.as_os_str()) {
                    make_directory(Some(&dir))?;
                }
                let beside = dir.join(file.file_name().unwrap_or_default());
                // These paths are all built alike, so their bytes can be compared, which is much faster.
                if !names.insert(beside.as_os_str().to_owned()) {
                    let message =
                        format!("two files would have the receipt {}", receipt_path(&beside).display());
                    return Err(Failure::Usage(message));
                }
                Place::beside(&beside)
            }
            Some(out) => place_of(out, file)?,
        };
        placed.push((selected, place));
    }
    note_vacancies(placed.iter_mut().map(|(_, place)| place));
    Ok(Rounds::Files { attestor: Box::new(attestor), claim, placed: placed.into_iter() })
}
