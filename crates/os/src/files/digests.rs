//! Digests of files, computed or typed.

#[cfg(unix)]
use std::os::unix::fs::MetadataExt;
use std::{
    ffi::OsStr,
    fs::File,
    io::{self, Read},
    path::Path,
};

use data_encoding::HEXLOWER;
use jurat_crypto::{Digest, ParseDigestError};
use jurat_text::names;
use sha2::{Digest as _, Sha512};

use super::{FileError, open, unreadable};

/// Returns the SHA-256 digest of a file of any size.
pub fn digest(path: &Path) -> Result<Digest, FileError> {
    hash(path, |file| digest_of_stream(file))
}

/// Returns the SHA-512 digest of a file, in hex.
pub fn sha512(path: &Path) -> Result<String, FileError> {
    let mut hasher = Sha512::new();
    hash(path, |file| each_chunk(file, |chunk| hasher.update(chunk)))?;
    Ok(HEXLOWER.encode(&hasher.finalize()))
}

/// Hashes a file. One that changes meanwhile is refused, since it may never have had the bytes that were read.
fn hash<T>(path: &Path, read: impl FnOnce(&File) -> io::Result<T>) -> Result<T, FileError> {
    let hashed = open(path).and_then(|file| {
        let before = version(&file)?;
        let hash = read(&file)?;
        if version(&file)? != before {
            return Err(io::Error::other(
                "it changed while it was read; try again when nothing writes to it",
            ));
        }
        Ok(hash)
    });
    hashed.map_err(|error| unreadable(path, &error))
}

/// Returns the SHA-256 digest of a stream. `ring` is faster on CPUs without SHA instructions.
#[cfg(feature = "ring")]
pub fn digest_of_stream(stream: impl Read) -> io::Result<Digest> {
    let mut hasher = ring::digest::Context::new(&ring::digest::SHA256);
    each_chunk(stream, |chunk| hasher.update(chunk))?;
    hasher.finish().as_ref().try_into().map(Digest::from_bytes).map_err(io::Error::other)
}

/// Returns the SHA-256 digest of a stream, without any C code.
#[cfg(not(feature = "ring"))]
pub fn digest_of_stream(stream: impl Read) -> io::Result<Digest> {
    let mut hasher = sha2::Sha256::new();
    each_chunk(stream, |chunk| hasher.update(chunk))?;
    Ok(Digest::from_bytes(hasher.finalize().into()))
}

fn each_chunk(mut stream: impl Read, mut visit: impl FnMut(&[u8])) -> io::Result<()> {
    let mut buffer = vec![0; 4096];
    loop {
        let read = stream.read(&mut buffer)?;
        if read == 0 {
            return Ok(());
        }
        visit(&buffer[..read]);
        // Clearing a large buffer would take longer than hashing a small file.
        if read == buffer.len() && read < 64 * 1024 {
            buffer = vec![0; 64 * 1024];
        }
    }
}

/// Returns a value that changes with every write to a regular file.
fn version(file: &File) -> io::Result<Option<impl PartialEq>> {
    let metadata = file.metadata()?;
    // A writer can restore the time of modification, but not that of the last change.
    #[cfg(unix)]
    let changed = (MetadataExt::ctime(&metadata), MetadataExt::ctime_nsec(&metadata));
    #[cfg(not(unix))]
    let changed = ();
    Ok(metadata.is_file().then(|| (metadata.len(), metadata.modified().ok(), changed)))
}

/// Parses a digest as printed by any tool; some use capitals, or the prefix `sha256:`.
pub fn parse_digest(text: &str) -> Result<Digest, ParseDigestError> {
    let text = text.trim().to_ascii_lowercase();
    text.strip_prefix("sha256:").unwrap_or(&text).parse()
}

/// Splits `NAME@sha256:HEX`, by which a container image is known, unless a file has that path.
pub fn reference(path: &Path) -> Option<(&str, Digest)> {
    let (name, hex) = path.to_str()?.rsplit_once("@sha256:")?;
    let digest = hex.to_ascii_lowercase().parse().ok()?;
    (!name.is_empty() && path.symlink_metadata().is_err()).then_some((name, digest))
}

/// Parses a digest with or without a name, or else computes that of the file with this name.
pub fn digest_or_hex(what: &OsStr) -> Result<Digest, FileError> {
    if let Some((_, digest)) = reference(Path::new(what)) {
        return Ok(digest);
    }
    match parse_digest(what.to_str().unwrap_or_default()) {
        Ok(digest) => Ok(digest),
        Err(_) if Path::new(what).exists() => digest(Path::new(what)),
        Err(_) => Err(FileError::Malformed(not_file_or_digest(Path::new(what)))),
    }
}

/// Returns true if a name begins like a digest, but is none.
pub(super) fn is_mistyped_digest(name: &str) -> bool {
    let end = name.rsplit('@').next().unwrap_or(name);
    end.to_ascii_lowercase().starts_with("sha256:") && parse_digest(end).is_err()
}

pub(super) fn not_file_or_digest(what: &Path) -> String {
    format!("{} is neither a file nor a SHA-256 digest of 64 hex digits", names::shown(what))
}
