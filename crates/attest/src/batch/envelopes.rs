//! Envelopes made elsewhere: by `jurat attest --print-dsse`, securesystemslib or any other DSSE program.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{Attestation, EnvelopeError, MAX_ENVELOPE_BYTES, StatementError, validate_attestation};
use jurat_os::files::{self, directory_of};
use jurat_text::Command;
use jurat_verify::{
    files::folder::{EntryKind, Folder},
    rules::manifest::exclusions::Exclusions,
};
use serde_json::{Value, json, value::RawValue};

use super::{
    Prepared, foreign,
    rounds::{make_directory, place_of},
};
use crate::{
    Failure,
    naming::{SignedFile, SignedName},
    place::Place,
    secrets,
};

/// Maximum size of a file of envelopes, in bytes.
const MAX_BYTES: usize = 64 << 20;

/// Reads a file of envelopes, and chooses the places of their receipts.
pub(super) fn prepare(
    path: &Path,
    signer: Option<&Vkey>,
    out: Option<&Path>,
) -> Result<Vec<Prepared>, Failure> {
    let attestations = read(path, signer)?;
    if let [attestation] = attestations.as_slice() {
        let place = out.map_or_else(|| Ok(Place::beside(path)), |out| place_of(out, path))?;
        return Ok(vec![Prepared::new(path.into(), place, attestation.clone())]);
    }
    let dir = out.unwrap_or(directory_of(path));
    make_directory(out)?;
    let subjects: Vec<_> = attestations.iter().map(only_subject).collect();
    let mut located = locate(dir, out.is_some(), &subjects);
    // The receipts of several statements about one file get names beside each other.
    let mut taken = BTreeMap::new();
    let prepared = attestations.into_iter().zip(subjects).zip(1..).map(|((attestation, subject), number)| {
        if let Some(copies) =
            subject.as_ref().and_then(|(name, digest)| located.get_mut(&name.hashed(digest)))
        {
            // Copies of a file in several subfolders have equal envelopes, and take turns.
            copies.rotate_left(1);
            return Prepared::new(copies[0].clone(), Place::beside(&copies[0]), attestation);
        }
        let numbered = || format!("{}.{number}", path.file_name().unwrap_or_default().to_string_lossy());
        let name = subject.and_then(|(name, digest)| {
            let name = usable_name(&name)?;
            (*taken.entry(name.to_owned()).or_insert(digest) == digest).then(|| name.to_owned())
        });
        let file = dir.join(name.unwrap_or_else(numbered));
        let place = Place::beside(&file);
        Prepared::new(file, place, attestation)
    });
    Ok(prepared.collect())
}

/// Returns the name and digest of a statement's only file.
fn only_subject(attestation: &Attestation) -> Option<(SignedName, Digest)> {
    let [only] = <[SignedFile; 1]>::try_from(SignedFile::all_in(attestation)).ok()?;
    only.name.zip(only.digest)
}

/// Returns the last part of a public name, if a file here can have it.
fn usable_name(name: &SignedName) -> Option<&str> {
    let name = Path::new(name.plain()?).file_name()?.to_str()?;
    let is_plain = !name.starts_with('.') && !name.chars().any(|c| c.is_control() || "/\\:".contains(c));
    is_plain.then_some(name)
}

/// Finds the attested files in a directory by the hashes of their names, since a statement doesn't name the subfolder.
fn locate(
    dir: &Path,
    with_subfolders: bool,
    subjects: &[Option<(SignedName, Digest)>],
) -> BTreeMap<SignedName, Vec<PathBuf>> {
    let names = subjects.iter().flatten().map(|(name, _)| name);
    let has_hashes = names.clone().any(|name| name.plain().is_none());
    let wanted: BTreeSet<_> = names.filter_map(usable_name).collect();
    let skipped = [".*"].into_iter().chain((!with_subfolders).then_some("/*/*")).map(String::from).collect();
    let folder = Exclusions::new(skipped).map_err(Failure::Usage).and_then(|it| Folder::list(dir, &it));

    let mut located: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for entry in folder.unwrap_or_default().entries.into_iter().filter(|entry| entry.kind == EntryKind::File)
    {
        if let Some(name) =
            files::name_of(&entry.path).filter(|name| has_hashes || wanted.contains(name.as_str()))
            && let Ok(digest) = files::digest(&entry.path)
        {
            located.entry(SignedName::hash(&name, &digest)).or_default().push(entry.path);
        }
    }
    located
}

/// Reads the envelopes of a file, one after the other with any spacing. `attestor` is the signer, for envelopes
/// whose keyid is not a vkey.
fn read(path: &Path, attestor: Option<&Vkey>) -> Result<Vec<Attestation>, Failure> {
    let content = files::read_text(path, MAX_BYTES, "file of DSSE envelopes")?;
    let refused =
        |reason: &dyn std::fmt::Display| Failure::Malformed(format!("{}: {reason}", path.display()));
    let envelopes = serde_json::Deserializer::from_slice(&content).into_iter::<&RawValue>();
    let mut attestations = Vec::new();
    for (number, envelope) in (1..).zip(envelopes) {
        // The kind and place of a syntax error help more than the message that it is not an object.
        let envelope = envelope.map_err(|error| {
            refused(&format!(
                "envelope {number} is not JSON: line {}, column {}",
                error.line(),
                error.column()
            ))
        })?;
        let attestation =
            parse(envelope.get(), attestor).map_err(|reason| match foreign::describe(envelope.get()) {
                None => refused(&format!("envelope {number}: {reason}")),
                Some(kind) => refused(&format!(
                    "envelope {number} is {kind} ({reason}). To log its digest under your own key instead:{}",
                    Command::new("jurat attest").path(path, "FILE").flag("--key KEY --node URL").line()
                )),
            })?;
        secrets::refuse_in(&format!("envelope {number}"), &String::from_utf8_lossy(attestation.payload()))?;
        attestations.push(attestation);
    }
    if attestations.is_empty() { Err(refused(&"there is no envelope in it")) } else { Ok(attestations) }
}

/// Parses an envelope, which may be inside a Sigstore bundle.
fn parse(document: &str, attestor: Option<&Vkey>) -> Result<Attestation, String> {
    let inner = foreign::unwrapped(document);
    let envelope = inner.as_deref().unwrap_or(document);
    let attestation = match attestor {
        None => Attestation::from_envelope(envelope.as_bytes()).map_err(|error| {
            let lacks_vkey = match &error {
                EnvelopeError::KeyId(_) => true,
                EnvelopeError::Json(json) => json.place == "signatures[0].keyid",
                _ => false,
            };
            let hint = if lacks_vkey {
                "; if the envelope names its key in another way, give the attestor's vkey with --key"
            } else {
                ""
            };
            format!("{error}{hint}")
        }),
        Some(attestor) => signed_by(envelope, attestor),
    }?;

    match validate_attestation(&attestation) {
        Err(StatementError::Type(kind)) if kind.starts_with(foreign::OLD_STATEMENT) => {
            Err(StatementError::Type(kind).to_string())
        }
        // The node reports other faults for each envelope, and logs the rest.
        _ => Ok(attestation),
    }
}

/// Returns the attestation in an envelope by the signature of this key, whatever the envelope calls the key.
fn signed_by(envelope: &str, attestor: &Vkey) -> Result<Attestation, String> {
    if envelope.len() > MAX_ENVELOPE_BYTES {
        return Err(format!("it has more than {MAX_ENVELOPE_BYTES} bytes"));
    }
    let envelope: Value = serde_json::from_str(envelope).map_err(|_| "it is not a JSON object")?;
    let signatures = envelope["signatures"].as_array().ok_or("it has no signatures")?;
    let mut wrong = None;
    for signature in signatures {
        let named = json!({
            "payload": envelope["payload"],
            "payloadType": envelope["payloadType"],
            "signatures": [{ "keyid": attestor.to_string(), "sig": signature["sig"] }],
        });
        match Attestation::from_envelope(named.to_string().as_bytes()) {
            Ok(attestation) if attestation.verify_signature().is_ok() => return Ok(attestation),
            Ok(attestation) if foreign::is_prehashed(&attestation) => {
                return Err(format!(
                    "{attestor} signed it with Ed25519ph, the pre-hashed variant that cosign uses, and a log takes only plain \
                     Ed25519"
                ));
            }
            Ok(_) => {}
            Err(error) => wrong = Some(error),
        }
    }
    let reason = wrong.map_or_else(String::new, |error| format!(": {error}"));
    Err(format!("it has no signature by {attestor}{reason}"))
}
