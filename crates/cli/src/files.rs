//! Reading and hashing of the files given to commands. Every read has a limit.

mod write;

#[cfg(unix)]
use std::os::unix::fs::MetadataExt;
use std::{
    ffi::OsStr,
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use data_encoding::HEXLOWER;
use jurat_crypto::{Digest, ParseDigestError};
use jurat_log::{Note, Policy, Receipt, read_saved_text, restore_text};
use sha2::{Sha256, Sha512, digest::Output};
use zeroize::Zeroizing;

pub(super) use self::write::*;
use super::{Failure, names, secrets::is_secret};

/// The extension of receipts. The receipt of a file lies beside it: `NAME.jurat`.
pub(super) const RECEIPT_SUFFIX: &str = "jurat";

/// Number of bytes of a file that are searched for a secret key.
const MAX_SECRET_BYTES: usize = 4096;

/// Returns the path for the receipt of a file.
pub(super) fn receipt_path(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".");
    name.push(RECEIPT_SUFFIX);
    file.with_file_name(name)
}

/// Returns the SHA-256 digest of a file of any size.
pub(super) fn digest(path: &Path) -> Result<Digest, Failure> {
    hash::<Sha256>(path).map(|hash| Digest::from_bytes(hash.into()))
}

/// Returns the SHA-512 digest of a file, in hex.
pub(super) fn sha512(path: &Path) -> Result<String, Failure> {
    hash::<Sha512>(path).map(|hash| HEXLOWER.encode(&hash))
}

/// Hashes a file. One that changes meanwhile is refused, since it may never have had the bytes that were read.
fn hash<H: sha2::Digest>(path: &Path) -> Result<Output<H>, Failure> {
    let hashed = File::open(path).and_then(|file| {
        let before = version(&file)?;
        let hash = hash_stream::<H>(&file)?;
        if version(&file)? != before {
            return Err(io::Error::other(
                "it changed while it was read; try again when nothing writes to it",
            ));
        }
        Ok(hash)
    });
    hashed.map_err(|error| unreadable(path, &error))
}

pub(super) fn hash_stream<H: sha2::Digest>(mut stream: impl Read) -> io::Result<Output<H>> {
    let mut hasher = H::new();
    let mut buffer = vec![0; 4096];
    loop {
        let read = stream.read(&mut buffer)?;
        if read == 0 {
            return Ok(hasher.finalize());
        }
        hasher.update(&buffer[..read]);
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

/// Returns the failure for a file that can't be read.
pub(super) fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::Unreachable(format!("can't read {}: {error}", path.display()))
}

/// Parses a digest as printed by any tool; some use capitals, or the prefix `sha256:`.
pub(super) fn parse_digest(text: &str) -> Result<Digest, ParseDigestError> {
    let text = text.trim().to_ascii_lowercase();
    text.strip_prefix("sha256:").unwrap_or(&text).parse()
}

/// Parses a digest, or else computes that of the file with this name.
pub(super) fn digest_or_hex(what: &OsStr) -> Result<Digest, Failure> {
    match parse_digest(what.to_str().unwrap_or_default()) {
        Ok(digest) => Ok(digest),
        Err(_) if Path::new(what).exists() => digest(Path::new(what)),
        Err(_) => {
            let what = names::shown(Path::new(what));
            Err(Failure::Usage(format!("{what} is neither a file nor a SHA-256 digest of 64 hex digits")))
        }
    }
}

/// Reads the first `limit` bytes of a file. A file with a secret key is refused before anything quotes it.
pub(super) fn read_up_to(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let content = read_start(path, limit, what)?;
    if is_secret(&content) {
        let message = format!("{} holds a secret key, not a {what}", path.display());
        return Err(Failure::Unreachable(message));
    }
    Ok(content)
}

/// Returns the name under which a file is sent.
pub(super) fn name_of(path: &Path) -> Option<String> {
    path.file_name().map(|name| name.to_string_lossy().into_owned())
}

/// Reads a file of at most `limit` bytes with any content, since a sender may choose what to send.
pub(super) fn read_content(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    if path.metadata().is_ok_and(|there| there.is_file() && there.len() > limit as u64) {
        return Err(too_large(path, limit, what));
    }
    within(read_start(path, limit + 1, what)?, path, limit, what)
}

/// Returns true if a file holds a secret key, and false if it can't be read.
pub(super) fn holds_secret(path: &Path) -> bool {
    path.is_file() && read_start(path, MAX_SECRET_BYTES, "file").is_ok_and(|content| is_secret(&content))
}

/// Returns true if a file holds one of Jurat's keys and nothing else.
pub(super) fn is_key(path: &Path) -> bool {
    let one_line =
        |content: Vec<u8>| restore_text(&content).trim_ascii_end().iter().all(|byte| *byte != b'\n');
    holds_secret(path) && read_content(path, MAX_SECRET_BYTES, "key").is_ok_and(one_line)
}

fn read_start(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let unreadable =
        |error: io::Error| Failure::Unreachable(format!("can't read {what} {}: {error}", path.display()));
    let mut content = Vec::with_capacity(limit.min(8192));
    let file = File::open(path).map_err(unreadable)?;
    file.take(limit as u64).read_to_end(&mut content).map_err(unreadable)?;
    Ok(content)
}

/// Reads a file of at most `limit` bytes. A larger one can't be of the expected kind.
pub(super) fn read_bounded(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    within(read_up_to(path, limit + 1, what)?, path, limit, what)
}

fn within(content: Vec<u8>, path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    if content.len() > limit { Err(too_large(path, limit, what)) } else { Ok(content) }
}

fn too_large(path: &Path, limit: usize, what: &str) -> Failure {
    Failure::False(format!("{} is not a {what}: more than {limit} bytes", path.display()))
}

/// Reads a file of at most `limit` bytes in UTF-8 or UTF-16, and keeps its lines and blanks as they are.
pub(super) fn read_unicode(path: &Path, limit: usize, what: &str) -> Result<String, Failure> {
    decode(&Zeroizing::new(read_content(path, limit, what)?))
        .map_err(|reason| Failure::Usage(format!("{}: {reason}", names::shown(path))))
}

/// Decodes UTF-8 or UTF-16, and removes a byte-order mark.
pub(super) fn decode(bytes: &[u8]) -> Result<String, String> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let (pairs, rest) = bytes.as_chunks();
        let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
        text.ok()
            .filter(|text| rest.is_empty() && !text.contains('\0'))
            .ok_or("it is neither UTF-8 nor UTF-16")
    };
    let mut text = match bytes {
        [0xff, 0xfe, ..] | [_, 0, ..] => utf16(u16::from_le_bytes)?,
        [0xfe, 0xff, ..] | [0, ..] => utf16(u16::from_be_bytes)?,
        _ => str::from_utf8(bytes).map(String::from).map_err(|error| {
            let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
            format!("line {line} is not UTF-8; save it in that encoding")
        })?,
    };
    text.drain(..text.len() - text.trim_start_matches('\u{feff}').len());
    Ok(text)
}

/// Reads a text file of at most `limit` bytes whose exact bytes no signature covers: configurations, policies,
/// JSON. It may come from Windows, from a mail or from an editor (see [`restore_text`]).
pub(super) fn read_text(path: &Path, limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    read_bounded(path, limit, what).map(|bytes| restore_text(&bytes).into_owned())
}

/// Restores a file that ends with a signed note to its signed bytes. They stay as they are if `reads` accepts
/// them; otherwise changes to line ends by an editor, a mail or Windows are undone. If `reads` accepts neither,
/// the file stays as it is.
pub(super) fn restore_signed(bytes: Vec<u8>, reads: impl Fn(&[u8]) -> bool) -> Vec<u8> {
    read_saved_text(&bytes, |text| reads(text).then(|| text.to_vec()).ok_or(())).unwrap_or(bytes)
}

/// Returns true if these are the bytes of a receipt with a checkpoint's note.
pub(super) fn is_receipt(bytes: &[u8]) -> bool {
    Receipt::parse(bytes).is_ok_and(|receipt| Note::parse(receipt.checkpoint().as_bytes()).is_ok())
}

/// Returns true if these are the bytes of a signed note. A note's text may begin with a byte-order mark or an empty line,
/// but that of a checkpoint or a manifest never does: an editor has added them.
pub(super) fn is_note(bytes: &[u8]) -> bool {
    Note::parse(bytes).is_ok()
        && !["\u{feff}", "\n", " "].iter().any(|start| bytes.starts_with(start.as_bytes()))
}

/// Reads standard input, which may have at most `limit` bytes.
pub(super) fn read_standard_input(limit: usize, what: &str) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    io::stdin().take(limit as u64 + 1).read_to_end(&mut bytes).map_err(|error| {
        Failure::Unreachable(format!("can't read the {what} from standard input: {error}"))
    })?;
    if bytes.len() > limit {
        return Err(Failure::False(format!("the {what} has more than {limit} bytes")));
    }
    Ok(bytes)
}

/// Reads a policy file.
pub(super) fn read_policy(path: &Path) -> Result<Policy, Failure> {
    let content = read_bounded(path, jurat_log::MAX_POLICY_BYTES, "policy")?;
    read_saved_text(&content, Policy::parse)
        .map_err(|error| Failure::Unreachable(format!("{} is not a policy: {error}", path.display())))
}
