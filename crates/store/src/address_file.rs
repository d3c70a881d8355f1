//! Storage of the members' current addresses in a node's data directory.

use std::path::Path;

use crate::{DataDir, DiskError, Vfs, evidence_files::replace};

const ADDRESSES: &str = "addresses";
/// Maximum size of the file, in bytes; more than the addresses of any council take.
const MAX_BYTES: u64 = 1 << 20;

/// The file `addresses` in a data directory, with the addresses that members announced. It has a single
/// writer. If it is lost, members send their addresses again.
#[derive(Clone, Debug)]
pub struct AddressFile(DataDir);

impl AddressFile {
    /// Returns the address file of a data directory, which stays locked until this value is dropped.
    #[must_use]
    pub fn of(dir: &DataDir) -> Self {
        Self(dir.clone())
    }

    /// Returns the content, or `None` if the file does not exist.
    pub fn read(&self) -> Result<Option<Vec<u8>>, DiskError> {
        Self::read_in(&**self.0.vfs(), self.0.path())
    }

    /// Like [`read`](Self::read), for a data directory that another process may have open.
    pub fn read_in(vfs: &dyn Vfs, data: &Path) -> Result<Option<Vec<u8>>, DiskError> {
        match vfs.read(&data.join(ADDRESSES), MAX_BYTES) {
            Ok(content) => Ok(Some(content)),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Replaces the content durably. A crash leaves either the old content or the new one.
    pub fn replace(&self, content: &[u8]) -> Result<(), DiskError> {
        replace(self.0.impatient_vfs(), &self.0.join(ADDRESSES), content)
    }
}
