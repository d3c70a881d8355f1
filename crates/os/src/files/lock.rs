//! The lock under which files in a directory are replaced.
//!
//! It is a file of its own, since a user's script may lock the directory or any file in it. Its holder removes it before
//! releasing it, so another must check that the file which it has locked still has the name.

use std::{
    fs::{self, File, TryLockError},
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

use jurat_text::names;

use super::{FileError, IoError};
use crate::waits::{self, LONG_WAIT};

const NAME: &str = ".jurat-lock";
/// Time between two attempts.
const RETRY_DELAY: Duration = Duration::from_millis(2);
/// Maximum time of a wait. A holder has only one file to replace.
const TIMEOUT: Duration = Duration::from_mins(1);

/// A lock file that another process holds, and the start of the wait for it. The next file doesn't wait all over again.
type Blocked = Option<(PathBuf, Instant)>;

/// Keeps other threads and processes of `jurat` from replacing files in a directory, until it is dropped.
#[derive(Debug)]
pub struct DirectoryLock {
    file: Option<(PathBuf, File)>,
    _threads: MutexGuard<'static, Blocked>,
}

/// Locks the directory of a file. Where no file can be created or locked, only threads are kept out.
pub fn lock_directory_of(path: &Path) -> Result<DirectoryLock, FileError> {
    static THREADS: Mutex<Blocked> = Mutex::new(None);
    let mut blocked = THREADS.lock().unwrap_or_else(PoisonError::into_inner);
    let path = super::directory_of(path).join(NAME);
    blocked.take_if(|(known, _)| *known != path);

    // Windows can't tell whether an open file still has its name.
    let file = loop {
        match cfg!(unix).then(|| try_lock(&path)) {
            None | Some(Attempt::Impossible) => break None,
            Some(Attempt::Locked(file)) => break Some((path, file)),
            Some(Attempt::Taken) => {}
        }
        let waited = blocked.get_or_insert_with(|| (path.clone(), Instant::now())).1.elapsed();
        if waited > LONG_WAIT {
            let awaited = format!("another jurat to release {}", names::shown(&path));
            if waits::report(&awaited).is_break() || waited > TIMEOUT {
                let seconds = waited.as_secs();
                let message = format!("gave up after waiting {seconds} s for {awaited}");
                return Err(IoError::of_kind(path, ErrorKind::TimedOut, message).into());
            }
        }
        thread::sleep(RETRY_DELAY);
    };
    *blocked = None;
    Ok(DirectoryLock { file, _threads: blocked })
}

enum Attempt {
    Locked(File),
    Taken,
    Impossible,
}

fn try_lock(path: &Path) -> Attempt {
    let opened = match File::create_new(path) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Attempt::Impossible,
        Err(_) if path.symlink_metadata().is_ok_and(|there| !there.is_file()) => return Attempt::Impossible,
        // NFS locks only files that are open for writing, but another user's may be read-only.
        Err(_) => File::options().write(true).open(path).or_else(|_| File::open(path)),
        created => created,
    };
    match opened {
        Ok(file) if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) => Attempt::Taken,
        Ok(file) if has_name(&file, path) => Attempt::Locked(file),
        Err(error) if error.kind() != ErrorKind::NotFound => Attempt::Impossible,
        // The holder has just removed it.
        _ => Attempt::Taken,
    }
}

fn has_name(file: &File, path: &Path) -> bool {
    #[cfg(unix)]
    let inode = |metadata: fs::Metadata| std::os::unix::fs::MetadataExt::ino(&metadata);
    #[cfg(not(unix))]
    let inode = |_: fs::Metadata| ();
    file.metadata().map(inode).ok() == path.metadata().map(inode).ok()
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        if let Some((path, _)) = &self.file {
            let _ = fs::remove_file(path);
        }
    }
}
