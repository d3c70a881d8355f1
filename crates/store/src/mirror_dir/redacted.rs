//! Bundles with placeholders in the copy of a log. They have a path of their own, so that other tile readers miss them
//! instead of taking them for forgeries.

use jurat_crypto::Digest;
use jurat_log::{
    Origin, TileCoord,
    redaction::{first_redaction, redacted_path},
};

use super::{MAX_TILE_BYTES, MirrorDir, MirrorWriter};
use crate::{DiskError, evidence_files::replace, vfs::sync_parent};

/// File whose presence makes a copy keep the entries that the log's council erases.
const KEEP_ERASED: &str = "keep-erased";

impl MirrorDir {
    /// Returns a bundle of the log whose origin has this SHA-256 digest, if it is stored with placeholders.
    pub fn redacted(&self, origin: &Digest, coord: TileCoord) -> Result<Option<Vec<u8>>, DiskError> {
        self.served(origin, &redacted_path(coord), MAX_TILE_BYTES)
    }

    /// Makes the copy of a log keep the entries that its council erases.
    pub fn keep_erased(&self, origin: &Origin) -> Result<(), DiskError> {
        replace(&*self.vfs, &self.dir_of(origin).join(KEEP_ERASED), b"")
    }

    /// Returns true if the copy of a log keeps erased entries.
    pub fn keeps_erased(&self, origin: &Origin) -> Result<bool, DiskError> {
        Ok(self.vfs.file_len(&self.dir_of(origin).join(KEEP_ERASED))?.is_some())
    }
}

impl MirrorWriter {
    /// Returns true if this copy keeps erased entries.
    pub fn keeps_erased(&self) -> Result<bool, DiskError> {
        Ok(self.vfs.file_len(&self.log.join(KEEP_ERASED))?.is_some())
    }

    /// Returns a stored bundle, with or without placeholders.
    pub fn tile_or_redacted(&self, coord: TileCoord) -> Result<Option<Vec<u8>>, DiskError> {
        self.tile(coord)?
            .map_or_else(|| self.page(&redacted_path(coord), MAX_TILE_BYTES), |bytes| Ok(Some(bytes)))
    }

    /// Stores a bundle at the path that suits its content, and then removes it from the other one.
    pub fn replace_bundle(&mut self, coord: TileCoord, bundle: &[u8]) -> Result<(), DiskError> {
        let mut paths = [coord.path(), redacted_path(coord)];
        if first_redaction(coord, bundle).is_some() {
            paths.reverse();
        }
        self.put_file(&paths[0], bundle)?;
        self.remove_file(&paths[1])
    }

    /// Removes a file durably, if it exists. Everything stored earlier becomes durable first.
    pub fn remove_file(&mut self, name: &str) -> Result<(), DiskError> {
        let path = self.log.join(name);
        if self.vfs.file_len(&path)?.is_none() {
            return Ok(());
        }
        self.sync_names()?;
        self.vfs.remove_file(&path)?;
        sync_parent(&*self.vfs, &path)
    }
}
