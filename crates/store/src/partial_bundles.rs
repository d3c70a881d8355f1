//! A limit to the earlier versions of a partial bundle.
//!
//! Each version repeats all entries of the one before, so 16 MiB of entries that arrive one by one would take 2 GiB.

use std::path::Path;

use jurat_log::{TileCoord, TileKind, TreeSize, redaction::redacted_path};

use crate::{DiskError, Vfs};

/// Maximum size of a bundle's versions for earlier checkpoints, in bytes. Any one version fits.
const MAX_EARLIER_BYTES: u64 = 16 << 20;

/// Removes the oldest versions of the last bundle of a log's published checkpoint, as far as they exceed the limit.
pub(crate) fn thin_out(vfs: &dyn Vfs, log: &Path, published: TreeSize) -> Result<(), DiskError> {
    let Some(coord) = TileCoord::partial(TileKind::Entries, published) else { return Ok(()) };
    for latest in [coord.path(), redacted_path(coord)].map(|name| log.join(name)) {
        if vfs
            .file_len(&latest)?
            .is_none_or(|bytes| bytes.saturating_mul(coord.width() as u64) <= MAX_EARLIER_BYTES)
        {
            continue;
        }

        let mut total = 0;
        for earlier in (1..coord.width()).rev().map(|width| latest.with_file_name(width.to_string())) {
            let Some(bytes) = vfs.file_len(&earlier)? else { continue };
            total += bytes;
            if total > MAX_EARLIER_BYTES {
                vfs.remove_file(&earlier)?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::StdFs;

    #[test]
    fn only_the_oldest_versions_of_a_large_bundle_go() {
        let log = tempfile::tempdir().unwrap();
        let versions = log.path().join("tile/entries/000.p");
        StdFs.create_dir_all(&versions).unwrap();
        for width in [10_u64, 50, 60, 70, 80, 90, 95] {
            StdFs.create(&versions.join(width.to_string())).unwrap().set_len(width << 16).unwrap();
        }

        thin_out(&StdFs, log.path(), TreeSize::new(90).unwrap()).unwrap();
        assert_eq!(StdFs.list(&versions).unwrap(), ["60", "70", "80", "90", "95"]);
    }
}
