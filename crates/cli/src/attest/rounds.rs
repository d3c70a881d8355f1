//! Preparation of attestations. Files are hashed and signed in rounds, so that the council need not wait for the last.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    vec,
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, Statement, Subject, validate_attestation};
use jurat_verify::internal::{Evidence, Omissions};

use super::{
    Arguments, Attestor, Claim, Failures, Prepared, envelopes, manifests,
    place::{Place, note_vacancies},
    publication::Guard,
    selection::{Selected, Selection},
};
use crate::{
    Failure,
    files::{self, directory_of, receipt_path},
    manifest::{
        self,
        exclusions::Exclusions,
        folder::{Folder, Kind},
    },
    names,
    output::Output,
    public_key::PublicKey,
    sidecar::{Sidecar, with_own_name},
    threads::{busy_threads, in_parallel},
};

/// Number of files in a round.
const FILES_AT_ONCE: usize = 2048;

/// The attestations that a command has yet to prepare.
pub(super) enum Rounds {
    /// Envelopes that were signed elsewhere.
    Signed(Vec<Prepared>),
    Files {
        attestor: Box<Attestor>,
        claim: Claim,
        guard: Box<Guard>,
        /// True once a file has passed the guard.
        has_signed: bool,
        placed: vec::IntoIter<(Selected, Place)>,
    },
}

impl Rounds {
    /// Selects the files or reads the envelopes that the user named.
    pub(super) fn of(arguments: &Arguments, failures: &mut Failures) -> Result<Self, Failure> {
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
        let (attestor, claim, guard, has_signed, placed) = match self {
            Self::Signed(prepared) => return Ok(std::mem::take(prepared)),
            Self::Files { attestor, claim, guard, has_signed, placed } => {
                (&**attestor, &*claim, &**guard, has_signed, placed)
            }
        };
        let sign = |(selected, place): (Selected, Place)| {
            let Some(digest) = guard.admit(&selected)? else { return Ok(None) };
            let attestation = attestor.attest(&selected.file, &digest, claim)?;
            let attestation = place.said_before(&attestation).unwrap_or(attestation);
            Ok(Some(Prepared { file: selected.file, place, attestation }))
        };
        let round: Vec<_> = placed.take(FILES_AT_ONCE).collect();
        let mut prepared = Vec::with_capacity(round.len());
        for signed in in_parallel(busy_threads(), round, |some| some.into_iter().map(sign).collect()) {
            match signed {
                Ok(signed) => prepared.extend(signed),
                Err(failure @ Failure::Unreachable(_)) => failures.note(failure),
                Err(failure) => return Err(failure),
            }
        }

        guard.report(failures.output);
        *has_signed |= !prepared.is_empty();
        demand_files(*has_signed || placed.len() > 0, failures)?;
        Ok(prepared)
    }
}

/// Reads envelopes made elsewhere, and chooses the places of their receipts.
fn read_envelopes(path: &Path, arguments: &Arguments) -> Result<Vec<Prepared>, Failure> {
    let attestor = arguments.key.as_deref().map(|key| PublicKey::read(key)?.into_attestor()).transpose()?;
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
    let mut located = arguments.out.as_deref().map(|out| locate(out, &attestations)).unwrap_or_default();
    let prepared = attestations.into_iter().zip(1..).map(|(attestation, number)| {
        if let Some(copies) = subject_name(&attestation).and_then(|subject| located.get_mut(&subject)) {
            // Copies of a file in several subfolders have equal envelopes, and take turns.
            copies.rotate_left(1);
            return Prepared { place: Place::beside(&copies[0]), file: copies[0].clone(), attestation };
        }
        let numbered = || format!("{}.{number}", path.file_name().unwrap_or_default().to_string_lossy());
        let mut is_free = |name: &String, digest| *taken.entry(name.clone()).or_insert(digest) == digest;
        let name = subject_name(&attestation).filter(|(name, digest)| is_free(name, *digest));
        let name = name.map(|(name, _)| name);
        let file = dir.join(name.unwrap_or_else(numbered));
        Prepared { place: Place::beside(&file), file, attestation }
    });
    Ok(prepared.collect())
}

/// Finds the attested files below a directory by name and content, since a statement doesn't name the subfolder.
fn locate(dir: &Path, attestations: &[Attestation]) -> BTreeMap<(String, Option<Digest>), Vec<PathBuf>> {
    let wanted: BTreeSet<_> = attestations.iter().filter_map(subject_name).map(|(name, _)| name).collect();
    let folder = Exclusions::new(vec![".*".into()])
        .map_err(Failure::Usage)
        .and_then(|hidden| Folder::list(dir, &hidden));

    let mut located: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for entry in folder.unwrap_or_default().entries.into_iter().filter(|entry| entry.kind == Kind::File) {
        if let Some(name) = files::name_of(&entry.path).filter(|name| wanted.contains(name)) {
            located.entry((name, files::digest(&entry.path).ok())).or_default().push(entry.path);
        }
    }
    located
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

/// Selects the files, and chooses the places of their receipts.
fn select(arguments: &Arguments, failures: &mut Failures) -> Result<Rounds, Failure> {
    let attestor = Attestor::open(arguments.key.as_deref().unwrap_or(Path::new("")), &arguments.passphrase)?;
    let mut claim = Claim::of(arguments, failures.output)?;

    let selection = Selection::of(arguments)?;
    failures.output.complain_of(selection.left_out.describe());
    selection.check_exclusions(arguments, failures.output)?;
    let mut guard = Guard::new(arguments, &selection);
    let Selection { mut files, omissions, unreadable, .. } = selection;
    // Otherwise `-o` would get empty directories with the names of private ones.
    files.retain(|selected| guard.admits_path(&selected.file));
    failures.of_several = files.len() + unreadable.len() > 1;
    for failure in unreadable {
        failures.note(failure);
    }

    let mut placed;
    if arguments.writes_manifests() {
        placed = write_manifests(&files, &claim, (&guard, &omissions), arguments, failures)?;
        std::mem::take(&mut guard).report(failures.output);
        claim = Claim { predicate_type: manifest::PREDICATE_TYPE.into(), predicate: None, with_names: false };
    } else {
        // A statement that the log would refuse must not wait until all files are read.
        let subjects = [Subject::unnamed(&Digest::of(b""))];
        Statement::compose(&subjects, &claim.predicate_type, claim.predicate.as_deref(), &attestor.vkey())
            .map_err(|error| Failure::Usage(error.to_string()))?;
        let places = places(&files, arguments)?;
        placed = files.into_iter().zip(places).collect();
    }

    if placed.is_empty() {
        guard.report(failures.output);
    }
    demand_files(!placed.is_empty(), failures)?;
    if !arguments.print_dsse {
        warn_of_attested_folder(&placed, failures.output);
    }
    note_vacancies(placed.iter_mut().map(|(_, place)| place));
    Ok(Rounds::Files {
        attestor: attestor.into(),
        claim,
        guard: guard.into(),
        has_signed: false,
        placed: placed.into_iter(),
    })
}

/// Fails if all files were left out.
fn demand_files(has_files: bool, failures: &Failures) -> Result<(), Failure> {
    if has_files || failures.first.get().is_some() {
        Ok(())
    } else {
        Err(Failure::Usage("no file to attest".into()))
    }
}

/// Warns if receipts go into a folder that has a manifest, where they count as added files.
fn warn_of_attested_folder(placed: &[(Selected, Place)], output: Output) {
    let mut evidence = Evidence::default();
    let samples: BTreeMap<_, _> =
        placed.iter().map(|(_, place)| (directory_of(place.path()).as_os_str(), place.path())).collect();
    for receipt in samples.into_values().filter(|receipt| !receipt.exists()) {
        for above in evidence.enclosing(receipt) {
            let mut manifests = above.manifests.iter().filter_map(|path| evidence.manifest(path).ok());
            if manifests.all(|manifest| manifest.exclusions().is_some_and(|it| !it.cover(&above.name))) {
                let folder = names::shown(&above.folder);
                return output.complain(&format!("new receipts in {folder} count as added files for its manifest: attest the folder again, or move them out; -o names another place"));
            }
        }
    }
}

/// Writes a manifest for each file or folder, and returns the manifests as the files to attest.
fn write_manifests(
    files: &[Selected],
    claim: &Claim,
    (guard, omissions): (&Guard, &Omissions),
    arguments: &Arguments,
    failures: &Failures,
) -> Result<Vec<(Selected, Place)>, Failure> {
    if arguments.out.as_deref().and_then(Sidecar::of).is_some() {
        return Err(Failure::Usage("a manifest and its receipt are two files: give -o a directory".into()));
    }

    let mut writer = manifests::Writer {
        arguments,
        claim,
        output: failures.output,
        guard,
        omissions,
        evidence: Evidence::default(),
    };
    let mut placed = Vec::new();
    for (selected, base) in files.iter().zip(bases(files, arguments)?) {
        match writer.write(selected, &base) {
            Ok(None) => {}
            Ok(Some(manifest)) => {
                let place = Place::beside(&manifest.file);
                placed.push((manifest, place));
            }
            Err(failure) => failures.note(failure),
        }
    }
    if arguments.private && !placed.is_empty() {
        failures.output.complain(
            "keep the manifest (.jurat.json) safe: nobody can make it again, and handing it over reveals what was attested",
        );
    }
    Ok(placed)
}

fn places(files: &[Selected], arguments: &Arguments) -> Result<Vec<Place>, Failure> {
    let is_list = || arguments.checksums.is_some() || arguments.files.iter().any(|file| file.is_dir());
    match (&arguments.out, files) {
        (Some(out), [only])
            if arguments.files.len() == 1 && !is_list() && only.below.as_os_str().is_empty() =>
        {
            Ok(vec![place_of(out, &only.file)?])
        }
        _ => Ok(bases(files, arguments)?.iter().map(|base| Place::beside(base)).collect()),
    }
}

/// Returns the paths after which the files' receipts are named, and creates their directories.
fn bases(files: &[Selected], arguments: &Arguments) -> Result<Vec<PathBuf>, Failure> {
    let mut bases = Vec::with_capacity(files.len());
    let mut taken = BTreeSet::new();
    let mut made = PathBuf::new();
    let needs_directories =
        arguments.out.is_some() || (arguments.checksums.is_some() && !arguments.print_dsse);
    for Selected { file, below, .. } in files {
        let mut base = if arguments.writes_manifests() { with_own_name(file) } else { file.clone() };
        if let Some(out) = &arguments.out {
            base = out.join(below).join(base.file_name().unwrap_or_default());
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
