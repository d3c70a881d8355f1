//! Exclusive locks on real files.

use std::{
    fs::{File, TryLockError},
    path::Path,
};

use super::Lock;
use crate::DiskError;

/// Locks the open file at `path`. Returns `None` if it is locked already.
pub(super) fn try_lock(file: File, path: &Path) -> Result<Option<Lock>, DiskError> {
    match file.try_lock() {
        Ok(()) => Ok(Some(Lock(Box::new(LockedFile(file))))),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(DiskError::new("lock", path, error)),
    }
}

struct LockedFile(File);

impl Drop for LockedFile {
    fn drop(&mut self) {
        // Closing is not enough: a child process that another thread is starting shares the lock until its `exec`.
        let _ = self.0.unlock();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_lock_is_free_although_its_descriptor_was_inherited() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lock");
        let file = File::create(&path).unwrap();
        let _inherited = file.try_clone().unwrap();
        let is_free = || try_lock(File::open(&path).unwrap(), &path).unwrap().is_some();

        let lock = try_lock(file, &path).unwrap();
        assert!(!is_free());
        drop(lock);
        assert!(is_free());
    }
}
