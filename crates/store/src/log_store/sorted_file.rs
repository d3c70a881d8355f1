//! A file whose writes reach the disk in the order of their offsets.
//!
//! The database writes its pages one by one, in no order. A [portion](super::portions) of them would be scattered over
//! the file, and each page would cost a system call and a request to the disk.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard},
};

use crate::{DiskError, VfsFile};

/// Maximum size of the waiting writes, in bytes. It equals the database's buffer for writes.
const MAX_WAITING_BYTES: usize = 16 << 20;
/// Size in bytes up to which neighbouring writes are joined. A portion can exceed its size by as much.
const JOINED_BYTES: usize = 64 << 10;

/// A file that keeps writes in memory until the next sync, and then joins neighbouring ones. Dropping it loses them, as
/// a power cut would.
#[derive(Debug)]
pub(super) struct SortedFile {
    file: Box<dyn VfsFile>,
    /// Waiting writes by their offsets. They don't overlap, and each has from 1 to [`JOINED_BYTES`] bytes.
    waiting: RwLock<Writes>,
    /// Size of the waiting writes, in bytes. Only the holder of this lock changes them. Readers of other parts of the
    /// file don't take it.
    bytes: Mutex<usize>,
}

type Writes = BTreeMap<u64, Box<[u8]>>;

impl SortedFile {
    pub(super) fn new(file: Box<dyn VfsFile>) -> Self {
        Self { file, waiting: RwLock::default(), bytes: Mutex::default() }
    }

    fn waiting(&self) -> RwLockReadGuard<'_, Writes> {
        self.waiting.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn bytes(&self) -> MutexGuard<'_, usize> {
        self.bytes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the offset of a waiting write that overlaps these bytes.
    fn overlap(&self, offset: u64, data: &[u8]) -> Option<u64> {
        let waiting = self.waiting();
        let (start, last) = waiting.range(..end_of(offset, data)).next_back()?;
        (end_of(*start, last) > offset).then_some(*start)
    }

    /// Writes the waiting writes that overlap these bytes.
    fn write_overlaps(&self, offset: u64, data: &[u8], bytes: &mut usize) -> Result<(), DiskError> {
        while let Some(start) = self.overlap(offset, data) {
            self.write_joined(start, bytes)?;
        }
        Ok(())
    }

    /// Writes until at most `left` bytes wait.
    fn write_until(&self, left: usize, bytes: &mut usize) -> Result<(), DiskError> {
        let first = || self.waiting().keys().next().copied();
        while *bytes > left
            && let Some(start) = first()
        {
            self.write_joined(start, bytes)?;
        }
        Ok(())
    }

    /// Passes the waiting write at an offset to the file, with its next neighbours. After an error, they still wait.
    fn write_joined(&self, start: u64, bytes: &mut usize) -> Result<(), DiskError> {
        let mut joined = Vec::with_capacity(JOINED_BYTES);
        for (offset, data) in self.waiting().range(start..) {
            if *offset != end_of(start, &joined) || joined.len() + data.len() > JOINED_BYTES {
                break;
            }
            joined.extend_from_slice(data);
        }
        self.file.write_at(start, &joined)?;
        let mut waiting = self.waiting.write().unwrap_or_else(PoisonError::into_inner);
        waiting.extract_if(start..=start.saturating_add(joined.len() as u64 - 1), |_, _| true).for_each(drop);
        *bytes -= joined.len();
        Ok(())
    }
}

const fn end_of(offset: u64, data: &[u8]) -> u64 {
    offset.saturating_add(data.len() as u64)
}

impl VfsFile for SortedFile {
    fn len(&self) -> Result<u64, DiskError> {
        let end = self.waiting().last_key_value().map_or(0, |(start, data)| end_of(*start, data));
        Ok(end.max(self.file.len()?))
    }

    /// Reading the gap before a write beyond the file's end may fail until the next sync.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        if self.overlap(offset, buffer).is_some() {
            self.write_overlaps(offset, buffer, &mut self.bytes())?;
        }
        self.file.read_at(offset, buffer)
    }

    fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), DiskError> {
        let mut bytes = self.bytes();
        self.write_overlaps(offset, data, &mut bytes)?;
        if !(1..=JOINED_BYTES).contains(&data.len()) {
            return self.file.write_at(offset, data);
        }
        // Write as little as possible, because the database holds a lock that its readers may need.
        self.write_until(MAX_WAITING_BYTES - data.len(), &mut bytes)?;
        *bytes += data.len();
        let data = data.into();
        self.waiting.write().unwrap_or_else(PoisonError::into_inner).insert(offset, data);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.write_until(0, &mut self.bytes())?;
        self.file.set_len(len)
    }

    fn sync(&self) -> Result<(), DiskError> {
        self.write_until(0, &mut self.bytes())?;
        self.file.sync()
    }
}

#[cfg(test)]
mod tests {
    use std::{
        path::Path,
        sync::{
            Arc,
            atomic::{AtomicUsize, Ordering::Relaxed},
        },
    };

    use proptest::prelude::*;

    use super::*;
    use crate::{Fault, MemFs, Operation, Vfs as _};

    fn create() -> (MemFs, SortedFile) {
        let fs = MemFs::new();
        let file = SortedFile::new(fs.create(Path::new("/index")).unwrap());
        (fs, file)
    }

    fn content(fs: &MemFs) -> Vec<u8> {
        fs.read(Path::new("/index"), u64::MAX).unwrap()
    }

    #[test]
    fn neighbours_are_written_together_and_only_when_needed() {
        let ((fs, file), writes) = (create(), Arc::new(AtomicUsize::new(0)));
        let counted = writes.clone();
        fs.set_faults(move |step| {
            counted.fetch_add(usize::from(step.operation == Operation::Write), Relaxed);
            None
        });
        let pages = MAX_WAITING_BYTES as u64 / 4096;
        (0..pages).for_each(|page| file.write_at(page * 131 % pages * 4096, &[1; 4096]).unwrap());
        assert_eq!(writes.load(Relaxed), 0);
        file.write_at(pages * 4096, &[1]).unwrap();
        assert_eq!(writes.load(Relaxed), 1);
        file.sync().unwrap();
        assert_eq!(writes.load(Relaxed), MAX_WAITING_BYTES / JOINED_BYTES + 1);
        assert!(content(&fs) == vec![1; MAX_WAITING_BYTES + 1]);
    }

    #[test]
    fn a_failed_write_is_reported_and_is_not_forgotten() {
        let (fs, file) = create();
        fs.set_faults(|step| (step.operation == Operation::Write).then_some(Fault::DiskFull));
        file.write_at(0, b"page").unwrap();
        assert!(file.sync().is_err() && file.set_len(9).is_err() && file.read_at(0, &mut [0]).is_err());
        fs.set_faults(|_| None);
        file.sync().unwrap();
        assert_eq!(content(&fs), b"page");
    }

    /// A reader that found no waiting write would read the file's old bytes.
    #[test]
    fn readers_find_a_write_while_it_is_passed_to_the_file() {
        let ((fs, file), found) = (create(), Arc::new(AtomicUsize::new(0)));
        let file = Arc::new(file);
        let (reader, counted) = (Arc::downgrade(&file), found.clone());
        fs.set_faults(move |step| {
            let is_found = reader.upgrade()?.waiting.try_read().is_ok_and(|writes| writes.contains_key(&0));
            counted.fetch_add(usize::from(step.operation == Operation::Write && is_found), Relaxed);
            None
        });
        file.write_at(0, b"page").unwrap();
        file.sync().unwrap();
        assert_eq!(found.load(Relaxed), 1);
    }

    proptest! {
        #[test]
        fn the_content_is_that_of_a_plain_file(
            steps in prop::collection::vec((0..12, 0..40_usize, prop_oneof![20 => 1..5_usize, 1 => JOINED_BYTES - 1..=JOINED_BYTES + 1]), 0..60),
        ) {
            let ((fs, file), mut expected) = (create(), vec![0; 30]);
            file.set_len(30).unwrap();
            for (byte, (kind, offset, len)) in (1..).zip(steps) {
                let (mut data, end) = (vec![byte; len], offset + len);
                match kind {
                    0 => {
                        file.set_len(end as u64).unwrap();
                        expected.resize(end, 0);
                    }
                    1..4 if end <= expected.len() => {
                        file.read_at(offset as u64, &mut data).unwrap();
                        prop_assert_eq!(&data, &expected[offset..end]);
                    }
                    _ if offset <= expected.len() => {
                        file.write_at(offset as u64, &data).unwrap();
                        expected.splice(offset..end.min(expected.len()), data);
                    }
                    _ => {}
                }
                prop_assert_eq!(file.len().unwrap(), expected.len() as u64);
            }
            file.sync().unwrap();
            prop_assert_eq!(content(&fs), expected);
        }
    }
}
