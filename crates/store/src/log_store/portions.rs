//! The portions in which a flush is synced.
//!
//! A disk completes a sync only after all earlier writes, whatever their file. If a flush wrote megabytes at once, each
//! vote's sync of the journal would wait for them.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::{DiskError, VfsFile};

/// Minimum size of a portion, in bytes.
const MIN_BYTES: usize = 128 << 10;
/// Maximum ratio of the bytes already synced to a portion's size. So a large flush needs few syncs, and a slow disk
/// catches up.
const SHARE: usize = 64;

/// Divides a series of writes into portions.
#[derive(Debug, Default)]
pub(super) struct Portions {
    /// Number of bytes in the complete portions.
    complete: usize,
    /// Number of bytes in the current portion.
    current: usize,
}

impl Portions {
    /// Counts a write, and returns true if it completes a portion.
    pub(super) fn add(&mut self, bytes: usize) -> bool {
        self.current += bytes;
        let is_complete = self.current >= MIN_BYTES.max(self.complete / SHARE);
        if is_complete {
            self.complete += std::mem::take(&mut self.current);
        }
        is_complete
    }
}

/// A file that syncs itself after each portion. A sync by its user begins a new series.
#[derive(Debug)]
pub(super) struct PortionedFile {
    file: Box<dyn VfsFile>,
    portions: Mutex<Portions>,
}

impl PortionedFile {
    pub(super) fn new(file: Box<dyn VfsFile>) -> Self {
        Self { file, portions: Mutex::default() }
    }

    fn portions(&self) -> MutexGuard<'_, Portions> {
        self.portions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl VfsFile for PortionedFile {
    fn len(&self) -> Result<u64, DiskError> {
        self.file.len()
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        self.file.read_at(offset, buffer)
    }

    fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), DiskError> {
        self.file.write_at(offset, data)?;
        let is_complete = self.portions().add(data.len());
        if is_complete { self.file.sync() } else { Ok(()) }
    }

    fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.file.set_len(len)
    }

    fn sync(&self) -> Result<(), DiskError> {
        *self.portions() = Portions::default();
        self.file.sync()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{Fault, MemFs, Operation, Vfs as _};

    #[test]
    fn portions_are_small_but_few() {
        let syncs = |bytes: usize| {
            let mut portions = Portions::default();
            (0..bytes / 4096).filter(|_| portions.add(4096)).count()
        };
        assert_eq!([syncs(MIN_BYTES - 1), syncs(8 << 20)], [0, 64]);
        assert!(syncs(1 << 30) < 400);
    }

    /// After a failed sync, the data is lost even if the next one succeeds.
    #[test]
    fn a_portion_that_is_not_synced_fails_its_write() {
        let fs = MemFs::new();
        let (file, half) =
            (PortionedFile::new(fs.create(Path::new("/index")).unwrap()), vec![1; MIN_BYTES / 2]);
        file.write_at(0, &half).unwrap();
        file.sync().unwrap();
        fs.set_faults(|step| (step.operation == Operation::Sync).then_some(Fault::NoEffect));
        file.write_at(0, &half).unwrap();
        assert!(file.write_at(0, &half).is_err());
    }
}
