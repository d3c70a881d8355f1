//! Examination of database files, which leaves them unchanged.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
};

use redb::Database;

use crate::{DiskError, ScratchFs, Vfs as _, log_store::open_redb};

/// Size of the database's page cache, in bytes.
const CACHE_BYTES: usize = 8 << 20;

/// Passes a database on the real disk to `look`. Whatever the library writes stays in memory.
pub(crate) fn examine<T>(
    path: &Path,
    look: impl FnOnce(&mut Database) -> Result<T, redb::Error>,
) -> Result<Result<T, redb::Error>, DiskError> {
    let file = ScratchFs::default().open(path)?;
    let looked = catch_unwind(AssertUnwindSafe(|| look(&mut open_redb(file, CACHE_BYTES)?)));
    Ok(looked.unwrap_or_else(|_| Err(redb::Error::Corrupted("its parts don't fit together".into()))))
}

/// Reads a number from a database. Returns `None` if the file is missing, empty, damaged or in use.
pub(crate) fn peek(path: &Path, read: fn(&Database) -> Result<u64, redb::Error>) -> Option<u64> {
    let _lock = ScratchFs::default().try_lock(path).ok()??;
    examine(path, |database| read(database)).ok()?.ok()
}

/// Compares every page in use with its checksum, which ordinary reads don't do. A missing file passes.
pub(crate) fn check(path: &Path) -> Result<Result<(), redb::Error>, DiskError> {
    // Commits have two phases, so a wrong checksum is an error. `false` is about the records of free space.
    match examine(path, |database| Ok(database.check_integrity().map(drop)?)) {
        Err(error) if error.is_not_found() => Ok(Ok(())),
        checked => checked,
    }
}
