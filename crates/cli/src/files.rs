//! Reading and writing of the files given to commands.

use std::{
    ffi::{OsStr, OsString},
    fs::File,
    io::{self, Read, Write},
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use data_encoding::HEXLOWER;
use jurat_crypto::{Digest, ParseDigestError};
use jurat_log::{Note, Policy, Receipt, read_saved_text, restore_text};
use sha2::{Sha256, Sha512, digest::Output};
use tempfile::{NamedTempFile, TempPath};

use super::{Failure, names, output, secrets::is_secret};

/// The extension of receipts. The receipt of a file lies beside it: `NAME.jurat`.
pub(super) const RECEIPT_SUFFIX: &str = "jurat";

/// Number of bytes of a file that are searched for a secret key.
const MAX_SECRET_BYTES: usize = 4096;

/// Number of bytes of a file that are read to recognise its kind. No result that is read whole is larger.
const MAX_RESULT_BYTES: usize = 2 << 20;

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

fn hash<H: sha2::Digest>(path: &Path) -> Result<Output<H>, Failure> {
    let unreadable =
        |error: io::Error| Failure::Unreachable(format!("can't read {}: {error}", path.display()));
    let mut file = File::open(path).map_err(unreadable)?;
    let (mut hasher, mut buffer) = (H::new(), vec![0; 4096]);
    loop {
        match file.read(&mut buffer).map_err(unreadable)? {
            0 => return Ok(hasher.finalize()),
            read => {
                hasher.update(&buffer[..read]);
                // Clearing a large buffer would take longer than hashing a small file.
                if read == buffer.len() && read < 64 * 1024 {
                    buffer = vec![0; 64 * 1024];
                }
            }
        }
    }
}

/// Parses a digest as printed by any tool; some use capitals.
pub(super) fn parse_digest(text: &str) -> Result<Digest, ParseDigestError> {
    text.trim().to_ascii_lowercase().parse()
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
    within(read_start(path, limit + 1, what)?, path, limit, what)
}

/// Returns true if a file holds a secret key, and false if it can't be read.
fn holds_secret(path: &Path) -> bool {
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
    if content.len() > limit {
        return Err(Failure::False(format!("{} is not a {what}: more than {limit} bytes", path.display())));
    }
    Ok(content)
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

/// Creates a directory. An existing one must be empty.
pub(super) fn make_empty_dir(dir: &Path) -> Result<(), Failure> {
    let shown = dir.display();
    let failed = |error: io::Error| Failure::Unreachable(format!("can't make {shown}: {error}"));
    if dir.exists() && std::fs::read_dir(dir).map_err(failed)?.next().is_some() {
        let message = format!("{shown} is there already and not empty: choose another directory");
        return Err(Failure::Unreachable(message));
    }
    std::fs::create_dir_all(dir).map_err(failed)
}

/// Writes a file whole or not at all: into a temporary file beside it, which is then renamed. A link stays, and
/// its target is written; a device or pipe is written to directly.
pub(super) fn write_whole(path: &Path, content: &[u8]) -> Result<(), Failure> {
    // A file named by mistake may be the only copy of a key.
    if holds_secret(path) {
        let message = format!("{} holds a secret key, which is never overwritten", path.display());
        return Err(Failure::Unreachable(message));
    }
    let written = match path.metadata() {
        Ok(there) if !there.is_file() && !there.is_dir() => {
            File::options().write(true).open(path).and_then(|mut special| special.write_all(content))
        }
        Ok(_) => path
            .canonicalize()
            .and_then(|path| temporary(&path, content)?.persist(path).map(drop).map_err(Into::into)),
        Err(_) => temporary(path, content).and_then(|file| file.persist(path).map(drop).map_err(Into::into)),
    };
    written.map_err(|error| unwritable(path, &error))
}

/// Writes a result to a file that the user named. See [`check_place`].
pub(super) fn write_result(
    path: &Path,
    content: &[u8],
    what: &str,
    is_one: impl Fn(&[u8]) -> bool,
) -> Result<(), Failure> {
    check_place(path, what, is_one)?;
    write_whole(path, content)
}

/// Checks that a result can be written: the directory accepts a file, and any existing file is an earlier
/// result of the same kind. Another file may be the very document that the result is about.
pub(super) fn check_place(path: &Path, what: &str, is_one: impl Fn(&[u8]) -> bool) -> Result<(), Failure> {
    if path.is_file() {
        let there = read_start(path, MAX_RESULT_BYTES, "file")?;
        if !there.is_empty() && !is_one(&restore_text(&there)) {
            let shown = path.display();
            let message = format!("{shown} is there already, and not {what}: choose another place");
            return Err(Failure::Unreachable(message));
        }
    } else if path.exists() && !path.is_dir() {
        return Ok(());
    }
    temporary(path, &[]).map(drop).map_err(|error| unwritable(path, &error))
}

/// Moves a file out of the way of a new one, and prints its new path.
pub(super) fn set_aside(path: &Path, output: output::Output) -> Result<(), Failure> {
    copy_aside(path, output)?;
    std::fs::remove_file(path).map_err(|error| unwritable(path, &error))
}

/// Like [`set_aside`], for a file that is about to be replaced. Its name is never free for others to take.
pub(super) fn copy_aside(path: &Path, output: output::Output) -> Result<(), Failure> {
    let unwritable = |error: io::Error| unwritable(path, &error);
    let id = &digest(path)?.to_string()[..8];
    let mut name = OsString::from(".");
    name.push(path.file_name().unwrap_or_default());
    name.push(format!(".{id}"));
    let aside = path.with_file_name(name);
    std::fs::copy(path, &aside).and_then(|_| sync(&aside)).map_err(unwritable)?;
    output.complain(&format!("what was in {} is now in {}", path.display(), aside.display()));
    Ok(())
}

/// Like [`write_whole`], but for a new file. Returns false if somebody has created it in the meantime.
pub(super) fn write_new(path: &Path, content: &[u8]) -> Result<bool, Failure> {
    let file = temporary(path, content).map_err(|error| unwritable(path, &error))?;
    put_new(file.into_temp_path(), path)
}

/// Gives a file its final name. Returns false if that is taken.
pub(super) fn put_new(file: TempPath, path: &Path) -> Result<bool, Failure> {
    match file.persist_noclobber(path) {
        Ok(()) => Ok(true),
        Err(failed) if failed.error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(failed) => Err(unwritable(path, &failed.error)),
    }
}

/// Returns the failure for a file that can't be written.
pub(super) fn unwritable(path: &Path, error: &io::Error) -> Failure {
    Failure::Unreachable(format!("can't write {}: {}", path.display(), cause(error)))
}

/// Returns the system's error without the name of the temporary file, which the user never chose.
pub(super) fn cause(error: &io::Error) -> String {
    let inner = error.get_ref().and_then(|error| error.source());
    inner.map_or_else(|| error.to_string(), ToString::to_string)
}

/// Keeps other threads and processes of `jurat` from replacing files beside this one, until the result is dropped.
/// On a file system that can't lock directories, only threads are kept out.
pub(super) fn lock_directory_of(path: &Path) -> (Option<File>, MutexGuard<'static, ()>) {
    static THREADS: Mutex<()> = Mutex::new(());
    let threads = THREADS.lock().unwrap_or_else(PoisonError::into_inner);
    (File::open(directory_of(path)).ok().filter(|directory| directory.lock().is_ok()), threads)
}

/// Returns the directory of a file.
pub(super) fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Creates a file with this content beside its destination and syncs it to the disk. It is removed if it is not
/// renamed.
pub(super) fn temporary(path: &Path, content: &[u8]) -> io::Result<NamedTempFile> {
    let file = unsynced(path, content)?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Creates a file with this content beside its destination. It may be lost in a power cut.
pub(super) fn unsynced(path: &Path, content: &[u8]) -> io::Result<NamedTempFile> {
    let mut builder = tempfile::Builder::new();
    let mut file =
        builder.prefix(".jurat-").permissions(default_permissions()).tempfile_in(directory_of(path))?;
    file.write_all(content)?;
    Ok(file)
}

/// Syncs a file to the disk.
pub(super) fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Syncs the file systems of these directories, which is much faster than syncing many files one by one.
/// Returns false if the system can't do that.
#[cfg(target_os = "linux")]
pub(super) fn sync_file_systems<'a>(directories: impl Iterator<Item = &'a Path>) -> io::Result<bool> {
    let mut synced = std::collections::BTreeSet::new();
    let mut directories: Vec<_> = directories.map(Path::as_os_str).collect();
    directories.dedup();
    for directory in directories {
        let directory = File::open(directory)?;
        if synced.insert(std::os::unix::fs::MetadataExt::dev(&directory.metadata()?)) {
            rustix::fs::syncfs(&directory)?;
        }
    }
    Ok(true)
}

/// Syncs the file systems of these directories, which is much faster than syncing many files one by one.
/// Returns false if the system can't do that.
#[cfg(not(target_os = "linux"))]
pub(super) fn sync_file_systems<'a>(_: impl Iterator<Item = &'a Path>) -> io::Result<bool> {
    Ok(false)
}

/// Permissions of an ordinary new file, before the umask.
#[cfg(unix)]
fn default_permissions() -> std::fs::Permissions {
    std::os::unix::fs::PermissionsExt::from_mode(0o666)
}
