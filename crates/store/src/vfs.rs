//! The file system operations that this crate needs, as traits that a simulator can implement.

mod file_lock;
#[cfg(feature = "mem-fs")]
mod mem_fs;
mod offsets;
pub(crate) mod patient_fs;
mod scratch_fs;
mod std_fs;

use std::{any::Any, fmt, path::Path};

#[cfg(feature = "mem-fs")]
pub use self::mem_fs::{Fault, MemFs, Operation, Step, Survivors};
pub use self::{scratch_fs::ScratchFs, std_fs::StdFs};
use crate::DiskError;

/// Size of a block in bytes. Disks and page caches write it as a whole.
pub(crate) const BLOCK: usize = 4096;

/// A file system with the guarantees of POSIX, and no others.
///
/// After a power cut, only synced data is certain to exist: the content of a file after [`VfsFile::sync`],
/// and its name after [`Vfs::sync_dir`] on its directory. Data of a failed sync is lost, even if a later sync
/// succeeds.
pub trait Vfs: fmt::Debug + Send + Sync {
    /// Creates a new, empty file. Returns an error if the name exists.
    fn create(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError>;

    /// Like [`create`](Self::create), for a file that other users may not read.
    fn create_private(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.create(path)
    }

    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError>;

    /// Like [`open`](Self::open), for a file that this user may be unable to write.
    fn open_to_read(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.open(path)
    }

    /// Like [`open`](Self::open), for a file whose writes are synced at once and not read again. Writes of whole
    /// blocks of 4 KiB from memory that is aligned to a block may then bypass the system's cache.
    fn open_uncached(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        self.open(path)
    }

    /// Reads a whole file. Returns an error if it has more than `max` bytes.
    fn read(&self, path: &Path, max: u64) -> Result<Vec<u8>, DiskError>;

    /// Returns the length of a file in bytes, or `None` if there is no such file.
    fn file_len(&self, path: &Path) -> Result<Option<u64>, DiskError>;

    /// Renames a file atomically. An existing file with the new name is replaced.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError>;

    /// Removes a file.
    fn remove_file(&self, path: &Path) -> Result<(), DiskError>;

    /// Creates a directory and its missing parents.
    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError>;

    /// Removes an empty directory.
    fn remove_dir(&self, path: &Path) -> Result<(), DiskError>;

    /// Returns the names in a directory, sorted.
    fn list(&self, path: &Path) -> Result<Vec<String>, DiskError>;

    /// Makes changes to the names in a directory durable: created, renamed and removed files.
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError>;

    /// Makes the contents of several files durable, like [`VfsFile::sync`] for each one, in any order. After
    /// an error, some of them may be durable.
    fn sync_files(&self, files: &[Box<dyn VfsFile>]) -> Result<(), DiskError> {
        files.iter().try_for_each(|file| file.sync())
    }

    /// Makes the names in several directories durable, like [`sync_dir`](Self::sync_dir) for each one, in any
    /// order. After an error, some of them may be durable.
    fn sync_dirs(&self, dirs: &[&Path]) -> Result<(), DiskError> {
        dirs.iter().try_for_each(|dir| self.sync_dir(dir))
    }

    /// Takes an exclusive lock on a file, which is created if needed. Returns `None` if the file is already
    /// locked. The lock is released when the value is dropped or its process ends in any way.
    fn try_lock(&self, path: &Path) -> Result<Option<Lock>, DiskError>;
}

/// An open file. Several threads may use it at the same time, each at its own offset.
pub trait VfsFile: fmt::Debug + Send + Sync {
    /// Length of the file in bytes.
    fn len(&self) -> Result<u64, DiskError>;

    /// Fills `buffer` with the bytes from `offset` on. Returns an error if the file ends earlier.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError>;

    /// Writes all of `data` at `offset`, and extends the file if needed.
    fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), DiskError>;

    /// Truncates or extends the file. The added part reads as zeros.
    fn set_len(&self, len: u64) -> Result<(), DiskError>;

    /// Makes the content and the length durable (`fdatasync`).
    fn sync(&self) -> Result<(), DiskError>;

    /// Asks the system to begin writing the content to the disk, without waiting for it. This makes nothing durable,
    /// and [`sync`](Self::sync) reports any error.
    fn begin_sync(&self) {}

    /// Returns true if the file has no bytes.
    fn is_empty(&self) -> Result<bool, DiskError> {
        Ok(self.len()? == 0)
    }
}

/// An exclusive lock, released when dropped. See [`Vfs::try_lock`].
pub struct Lock(#[expect(dead_code, reason = "held for its drop")] Box<dyn Any + Send + Sync>);

impl fmt::Debug for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Lock")
    }
}

/// Creates a file with the given content at `path`, atomically and durably. An existing file is replaced.
///
/// `staging` is the path at which the file is prepared, on the same file system. It must not exist yet. A
/// crash leaves either the old file or the new one, and possibly one at `staging`.
pub(crate) fn replace_file(
    vfs: &dyn Vfs,
    staging: &Path,
    path: &Path,
    content: &[u8],
) -> Result<(), DiskError> {
    let file = vfs.create(staging)?;
    file.write_at(0, content)?;
    file.sync()?;
    vfs.rename(staging, path)?;
    sync_parent(vfs, path)
}

/// Makes the name `path` durable.
pub(crate) fn sync_parent(vfs: &dyn Vfs, path: &Path) -> Result<(), DiskError> {
    path.parent().map_or(Ok(()), |parent| vfs.sync_dir(parent))
}
