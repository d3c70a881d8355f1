//! Examination of database files, which leaves them unchanged.

use std::{
    cell::Cell,
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
};

use redb::Database;

use crate::{DiskError, ScratchFs, Vfs as _, log_store::open_redb};

/// Size of the database's page cache, in bytes.
const CACHE_BYTES: usize = 8 << 20;

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
}

/// Runs an action on a database. Returns `None` if the library panics, as it does at some kinds of damage.
pub fn catch_damage<T>(act: impl FnOnce() -> T) -> Option<T> {
    let was_catching = IS_CATCHING.replace(true);
    let result = catch_unwind(AssertUnwindSafe(act));
    IS_CATCHING.set(was_catching);
    result.ok()
}

/// Returns true within [`catch_damage`], where a panic hook should stay silent.
pub fn is_catching_damage() -> bool {
    IS_CATCHING.get()
}

/// Passes a database on the real disk to `look`. Whatever the library writes stays in memory.
pub(crate) fn examine<T>(
    path: &Path,
    look: impl FnOnce(&mut Database) -> Result<T, redb::Error>,
) -> Result<Result<T, redb::Error>, DiskError> {
    let file = ScratchFs::default().open(path)?;
    let looked = catch_damage(|| look(&mut open_redb(file, CACHE_BYTES)?));
    Ok(looked.unwrap_or_else(|| Err(redb::Error::Corrupted("its parts don't fit together".into()))))
}

/// Reads a value from a database. Returns `None` if the file is missing, empty, damaged or in use.
pub(crate) fn peek<T>(path: &Path, read: fn(&Database) -> Result<T, redb::Error>) -> Option<T> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panics_are_expected_only_while_they_are_caught() {
        let inner = || catch_damage(|| assert!(!is_catching_damage()));
        assert_eq!(catch_damage(|| (inner(), is_catching_damage())), Some((None, true)));
        assert!(!is_catching_damage());
    }
}
