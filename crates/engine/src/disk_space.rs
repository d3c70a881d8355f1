//! The free space of a node's disk, and the levels at which the node protects it.

use std::path::Path;

/// Free space below which strangers are turned away, in bytes. A small disk has half of its size.
const RESERVE_BYTES: u64 = 1 << 30;
/// Free space below which nothing is ordered, in bytes. A small disk has a quarter of its size.
const FLOOR_BYTES: u64 = 128 << 20;

/// The space on a disk, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskSpace {
    /// Space that the node's user can still fill.
    pub free: u64,
    /// Free space below which strangers are turned away.
    pub reserve: u64,
    /// Free space below which nothing is ordered.
    pub floor: u64,
}

impl DiskSpace {
    /// Measures the disk of a path. Returns `None` if the system doesn't tell.
    #[must_use]
    pub fn of(path: &Path) -> Option<Self> {
        let (free, size) = free_and_size(path).filter(|(_, size)| *size > 0)?;
        Some(Self { free, reserve: RESERVE_BYTES.min(size / 2), floor: FLOOR_BYTES.min(size / 4) })
    }

    /// Returns true if nothing may be added to the log.
    #[must_use]
    pub const fn is_full(self) -> bool {
        self.free < self.floor
    }

    /// Returns the space that is left once entries of this size are stored, with their hashes and index.
    pub(crate) const fn after(self, entry_bytes: u64) -> Self {
        Self { free: self.free.saturating_sub(2 * entry_bytes), ..self }
    }
}

#[cfg(unix)]
fn free_and_size(path: &Path) -> Option<(u64, u64)> {
    let disk = rustix::fs::statvfs(path).ok()?;
    Some((disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize)))
}

#[cfg(not(unix))]
const fn free_and_size(_: &Path) -> Option<(u64, u64)> {
    None
}
