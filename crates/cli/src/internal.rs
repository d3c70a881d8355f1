//! Entry points for the workspace's fuzz targets. They may change in any release.

use std::path::{Path, PathBuf};

use jurat_log::TileCoord;
use jurat_verify::internal::pack::contents::Contents;

use crate::{checksums, manifest::Manifest, shared::log_source::Layout};

/// Returns the paths in a folder's manifest that its patterns don't exclude.
pub fn paths_in_manifest(bytes: &[u8]) -> Option<Vec<PathBuf>> {
    let Manifest { subjects, exclusions, .. } = Manifest::parse(bytes).ok()?;
    let exclusions = exclusions?;
    Some(
        subjects
            .iter()
            .filter(|item| !exclusions.cover(item.name()))
            .map(|item| item.name().into())
            .collect(),
    )
}

/// Returns the paths in a list of checksums.
pub fn paths_in_checksums(bytes: &[u8]) -> Option<Vec<PathBuf>> {
    let listed = checksums::parse(bytes).ok()?;
    Some(listed.into_iter().map(|(path, _)| path).collect())
}

/// Returns the paths of the files in a pack.
pub fn paths_in_pack(archive: &Path) -> Option<Vec<PathBuf>> {
    Some(Contents::read(archive).ok()?.files.into_keys().map(PathBuf::from).collect())
}

/// Returns the leaves in a data tile of a Go checksum database, or else of Certificate Transparency.
pub fn leaves_in_data_tile(is_go: bool, bundle: TileCoord, data: &[u8]) -> Vec<Vec<u8>> {
    let layout = if is_go { Layout::Go } else { Layout::C2sp };
    layout.leaves(bundle, data)
}
