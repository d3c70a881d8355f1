//! Attestations that are in no subject map: those of earlier logs that name a file only by a digest other than
//! SHA-256. Only the log's entries show that there are none, or that they are about other files.

use std::path::Path;

use jurat_log::{Checkpoint, Entry, Subject, TILE_WIDTH, validate_attestation};

use crate::{
    Failure,
    shared::{context::Context, files, log_source::LogArguments},
};

/// Reads all entries that a verified checkpoint covers. An error means that one of them is about the file, or
/// may be.
pub(super) fn confirm(
    context: &Context,
    what: &Path,
    checkpoint: &Checkpoint,
    log: Option<&str>,
) -> Result<(), Failure> {
    let log = log.ok_or_else(|| {
        Failure::Incomplete(
            "no attestation names the file's SHA-256 digest, but this log may hold some that name files by other \
             digests alone; --log URL|DIR reads it and compares them"
                .into(),
        )
    })?;
    let is_digest = !what.is_file() && what.to_str().is_some_and(|text| files::parse_digest(text).is_ok());
    let sha512 = if is_digest { None } else { Some(files::sha512(what)?) };
    let log = LogArguments::latest_of(log).within(context).open_certified()?;
    log.confirm(checkpoint)?;
    let (size, width) = (checkpoint.size().value(), TILE_WIDTH as u64);
    let mut unknown = None;
    for bundle in 0..size.div_ceil(width) {
        for (index, entry) in (bundle * width..size).zip(log.bundle(bundle)?) {
            // A stand-in does not show the other digests of its entry.
            unknown = unknown.or(log.redaction(&entry).map(|_| index));
            let Ok(Entry::Attestation(attestation)) = Entry::decode(&entry) else { continue };
            let Ok(statement) = validate_attestation(&attestation) else {
                unknown = unknown.or(Some(index));
                continue;
            };
            for subject in statement.subjects().iter().filter(|subject| subject.sha256().is_none()) {
                match is_about(subject, sha512.as_deref()) {
                    Some(false) => {}
                    None => unknown = unknown.or(Some(index)),
                    Some(true) => {
                        return Err(Failure::CheckFailed(format!(
                            "the file was attested by entry {index}, which names its SHA-512 digest"
                        )));
                    }
                }
            }
        }
    }
    unknown.map_or(Ok(()), |index| {
        Err(Failure::Incomplete(format!(
            "entry {index} may be about the file: it names one by neither SHA-256 nor SHA-512, or is not served"
        )))
    })
}

/// Returns true if a subject is the file with this SHA-512 digest, and `None` if that can't be determined.
fn is_about(subject: &Subject, sha512: Option<&str>) -> Option<bool> {
    Some(subject.digests().get("sha512")?.eq_ignore_ascii_case(sha512?))
}
