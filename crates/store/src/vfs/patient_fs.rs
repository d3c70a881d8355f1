//! A file system whose writers wait for room, so that a full disk looks like a slow one to everything above it.
//!
//! A write at an offset can be repeated however much of it was made. A sync is never repeated: the system may have
//! dropped its data.

use std::{
    collections::BTreeSet,
    io::ErrorKind,
    path::Path,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

use tracing::warn;

use super::{Lock, Vfs, VfsFile};
use crate::DiskError;

/// Time between two attempts to write to a full disk.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The switch that makes a data directory's writers wait for room. It is off at first.
#[derive(Debug, Default)]
pub struct WriteMonitor {
    is_on: AtomicBool,
    waiting: AtomicUsize,
    next_write: AtomicU64,
    /// The numbers of the writes and syncs that have not returned.
    unfinished: Mutex<BTreeSet<u64>>,
}

impl WriteMonitor {
    /// Turns waiting on or off. Without it, a write to a full disk fails, even one that is waiting already.
    pub fn set(&self, is_on: bool) {
        self.is_on.store(is_on, Relaxed);
    }

    /// Returns true while a writer waits for room.
    pub fn is_waiting(&self) -> bool {
        self.waiting.load(Relaxed) > 0
    }

    /// Returns the number of the oldest write or sync that has not returned. If it stays the same, the disk hangs.
    pub fn oldest_write(&self) -> Option<u64> {
        self.unfinished().first().copied()
    }

    fn unfinished(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.unfinished.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn watch<T>(&self, write: impl FnOnce() -> T) -> T {
        let number = self.next_write.fetch_add(1, Relaxed);
        self.unfinished().insert(number);
        let result = write();
        self.unfinished().remove(&number);
        result
    }

    fn waits_after(&self, error: &DiskError) -> bool {
        matches!(error.source.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
            && self.is_on.load(Relaxed)
    }

    #[expect(clippy::disallowed_methods, reason = "the system reports no event when a disk has room again")]
    fn retry<T>(&self, attempt: impl Fn() -> Result<T, DiskError>) -> Result<T, DiskError> {
        match self.watch(&attempt) {
            Err(error) if self.waits_after(&error) => warn!(%error, "a write waits for room on the disk"),
            result => return result,
        }

        self.waiting.fetch_add(1, Relaxed);
        loop {
            thread::sleep(RETRY_INTERVAL);
            let result = self.watch(&attempt);
            if !result.as_ref().is_err_and(|error| self.waits_after(error)) {
                self.waiting.fetch_sub(1, Relaxed);
                return result;
            }
        }
    }
}

/// A file system or a file that obeys a [`WriteMonitor`].
#[derive(Clone, Debug)]
pub(crate) struct Patient<T> {
    pub(crate) inner: T,
    pub(crate) monitor: Arc<WriteMonitor>,
}

impl Patient<Arc<dyn Vfs>> {
    fn file(
        &self,
        open: impl Fn() -> Result<Box<dyn VfsFile>, DiskError>,
    ) -> Result<Box<dyn VfsFile>, DiskError> {
        Ok(Box::new(Patient { inner: self.monitor.retry(open)?, monitor: self.monitor.clone() }))
    }
}

impl Vfs for Patient<Arc<dyn Vfs>> {
    fn create(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.file(|| self.inner.create(path))
    }

    fn create_private(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.file(|| self.inner.create_private(path))
    }

    fn open(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.file(|| self.inner.open(path))
    }

    fn open_to_read(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.inner.open_to_read(path)
    }

    fn open_uncached(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.file(|| self.inner.open_uncached(path))
    }

    fn read(&self, path: &Path, max: u64) -> Result<Vec<u8>, DiskError> {
        self.inner.read(path, max)
    }

    fn file_len(&self, path: &Path) -> Result<Option<u64>, DiskError> {
        self.inner.file_len(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.monitor.retry(|| self.inner.rename(from, to))
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.monitor.retry(|| self.inner.remove_file(path))
    }

    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        self.monitor.retry(|| self.inner.create_dir_all(path))
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.monitor.retry(|| self.inner.remove_dir(path))
    }

    fn list(&self, path: &Path) -> Result<Vec<String>, DiskError> {
        self.inner.list(path)
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.monitor.watch(|| self.inner.sync_dir(path))
    }

    fn sync_files(&self, files: &[Box<dyn VfsFile>]) -> Result<(), DiskError> {
        self.monitor.watch(|| self.inner.sync_files(files))
    }

    fn sync_dirs(&self, dirs: &[&Path]) -> Result<(), DiskError> {
        self.monitor.watch(|| self.inner.sync_dirs(dirs))
    }

    fn try_lock(&self, path: &Path) -> Result<Option<Lock>, DiskError> {
        self.inner.try_lock(path)
    }
}

impl VfsFile for Patient<Box<dyn VfsFile>> {
    fn len(&self) -> Result<u64, DiskError> {
        self.inner.len()
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        self.inner.read_at(offset, buffer)
    }

    fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), DiskError> {
        self.monitor.retry(|| self.inner.write_at(offset, data))
    }

    fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.monitor.retry(|| self.inner.set_len(len))
    }

    fn sync(&self) -> Result<(), DiskError> {
        self.monitor.watch(|| self.inner.sync())
    }

    fn begin_sync(&self) {
        self.monitor.watch(|| self.inner.begin_sync());
    }
}
