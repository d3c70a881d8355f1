//! A mark outside the journal that records how far the journal was synced. It distinguishes a journal that
//! lost its end from one whose last write was interrupted.
//!
//! ```text
//! synced = CRC-32C u32, segment's id u64, length of its synced part u64
//! ```
//!
//! Integers are big-endian. The mark is written after each sync, but is never synced itself. A power cut may
//! therefore leave an earlier mark, which is weaker but correct, and never one that is ahead of the journal.
//! A missing or incomplete mark doesn't keep the journal from opening.

use std::path::Path;

use crate::{DataDir, DiskError, Vfs, VfsFile};

pub(super) const FILE: &str = "synced";
const BYTES: usize = 20;

/// The synced part of the journal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Mark {
    /// Id of the current segment.
    pub(super) segment: u64,
    /// Offset at which the last synced group ends, in bytes.
    pub(super) end: u64,
}

impl Mark {
    /// Reads the mark of a data directory; returns `None` if it is missing or incomplete.
    pub(super) fn read(vfs: &dyn Vfs, dir: &Path) -> Result<Option<Self>, DiskError> {
        let path = dir.join(FILE);
        if vfs.file_len(&path)? != Some(BYTES as u64) {
            return Ok(None);
        }
        let bytes = vfs.read(&path, BYTES as u64)?;
        let number = |at: usize| Some(u64::from_be_bytes(*bytes.get(at..)?.first_chunk()?));
        let mark = number(4).zip(number(12)).map(|(segment, end)| Self { segment, end });
        Ok(mark.filter(|mark| mark.to_bytes() == *bytes))
    }

    fn to_bytes(self) -> [u8; BYTES] {
        let mut bytes = [0; BYTES];
        bytes[4..12].copy_from_slice(&self.segment.to_be_bytes());
        bytes[12..].copy_from_slice(&self.end.to_be_bytes());
        let checksum = crc32c::crc32c(&bytes[4..]);
        bytes[..4].copy_from_slice(&checksum.to_be_bytes());
        bytes
    }
}

/// The file with the mark, open for writing.
#[derive(Debug)]
pub(super) struct MarkFile(Box<dyn VfsFile>);

impl MarkFile {
    /// Opens the file, or creates one.
    pub(super) fn open(dir: &DataDir) -> Result<Self, DiskError> {
        let path = dir.join(FILE);
        let Some(len) = dir.vfs().file_len(&path)? else { return Ok(Self(dir.vfs().create(&path)?)) };
        let file = dir.vfs().open(&path)?;
        if len > BYTES as u64 {
            // Otherwise no later mark could be read.
            file.set_len(0)?;
        }
        Ok(Self(file))
    }

    pub(super) fn write(&self, mark: Mark) -> Result<(), DiskError> {
        self.0.write_at(0, &mark.to_bytes())
    }
}
