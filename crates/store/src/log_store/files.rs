//! The log's files, in the layout that any web server may serve (C2SP tlog-tiles).

use std::{
    collections::BTreeSet,
    mem,
    path::{Path, PathBuf},
};

use jurat_log::{
    BundleError, EntryTooLong, MAX_ENTRY_BYTES, TILE_WIDTH, Tile, TileCoord, TileDataError, TileKind,
    TreeSize, push_entry,
};

use super::{Damage, LogError, MAX_CHECKPOINT_BYTES, portions::Portions};
use crate::{
    DataDir, DiskError, VfsFile, bundle_layout::Layout, partial_bundles::thin_out, vfs::replace_file,
};

/// Maximum size of a bundle, in bytes: 256 of the longest entries, each preceded by its length in two bytes.
pub(super) const MAX_BUNDLE_BYTES: u64 = (TILE_WIDTH * (MAX_ENTRY_BYTES + 2)) as u64;

/// The directory `log` in a data directory.
#[derive(Clone, Debug)]
pub(super) struct LogFiles {
    dir: DataDir,
}

impl jurat_log::Fetch for LogFiles {
    type Error = std::convert::Infallible;

    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Self::Error> {
        // A file that can't be read is damage to be repaired, and no reason to give up on the other files.
        Ok(self.dir.vfs().read(&self.root().join(path), limit as u64).ok())
    }
}

impl LogFiles {
    pub(super) fn new(dir: &DataDir) -> Self {
        Self { dir: dir.clone() }
    }

    pub(super) fn root(&self) -> PathBuf {
        self.dir.join("log")
    }

    pub(super) fn path(&self, coord: TileCoord) -> PathBuf {
        self.root().join(coord.path())
    }

    /// Returns true if there is any tile.
    pub(super) fn has_tiles(&self) -> Result<bool, DiskError> {
        match self.dir.vfs().list(&self.root().join("tile")) {
            Err(error) if error.is_not_found() => Ok(false),
            names => Ok(!names?.is_empty()),
        }
    }

    /// Reads the tile or bundle with exactly these coordinates.
    pub(super) fn read(&self, coord: TileCoord) -> Result<Vec<u8>, LogError> {
        let path = self.path(coord);
        match self.dir.vfs().read(&path, MAX_BUNDLE_BYTES) {
            Err(error) if error.is_not_found() => Err(LogError::Missing { path }),
            bytes => Ok(bytes?),
        }
    }

    /// Opens the bundle with exactly these coordinates.
    pub(super) fn open(&self, coord: TileCoord) -> Result<Box<dyn VfsFile>, LogError> {
        let path = self.path(coord);
        match self.dir.vfs().open_to_read(&path) {
            Err(error) if error.is_not_found() => Err(LogError::Missing { path }),
            file => Ok(file?),
        }
    }

    pub(super) fn layout(&self, coord: TileCoord, file: &dyn VfsFile) -> Result<Layout, LogError> {
        Layout::scan(file, coord.width())?.ok_or_else(|| {
            self.damaged(coord, Damage::Bundle(format!("it does not consist of {} entries", coord.width())))
        })
    }

    pub(super) fn read_tile(&self, coord: TileCoord) -> Result<Tile, LogError> {
        let bytes = self.read(coord)?;
        Tile::from_bytes(coord, &bytes).map_err(|error| {
            let damage = match error {
                TileDataError::Length { needed, actual, .. } => {
                    Damage::Length { needed: needed as u64, found: actual as u64 }
                }
                error @ TileDataError::Entries(_) => Damage::Bundle(error.to_string()),
            };
            self.damaged(coord, damage)
        })
    }

    pub(super) fn exists(&self, coord: TileCoord) -> Result<bool, DiskError> {
        Ok(self.dir.vfs().file_len(&self.path(coord))?.is_some())
    }

    /// Moves a file, if it exists, to a new name in `damaged/`, where no web server shows it.
    pub(super) fn set_aside(&self, coord: TileCoord) -> Result<(), DiskError> {
        if !self.exists(coord)? {
            return Ok(());
        }
        let (vfs, aside) = (self.dir.vfs(), self.dir.join("damaged"));
        vfs.create_dir_all(&aside)?;
        vfs.sync_dir(self.dir.path())?;
        let path = |number: u64| aside.join(format!("{}.{number}", flat_name(coord)));
        let mut number = 1;
        while vfs.file_len(&path(number))?.is_some() {
            number += 1;
        }
        vfs.rename(&self.path(coord), &path(number))?;
        vfs.sync_dir(&aside)
    }

    /// Removes the files that were [set aside](Self::set_aside) from these coordinates.
    pub(super) fn remove_set_aside(&self, coords: impl Iterator<Item = TileCoord>) -> Result<(), DiskError> {
        let aside = self.dir.join("damaged");
        let names = match self.dir.vfs().list(&aside) {
            Err(error) if error.is_not_found() => return Ok(()),
            names => names?,
        };

        let stems: BTreeSet<String> = coords.map(flat_name).collect();
        for name in
            names.iter().filter(|name| name.rsplit_once('.').is_some_and(|(stem, _)| stems.contains(stem)))
        {
            self.dir.vfs().remove_file(&aside.join(name))?;
        }
        self.dir.vfs().sync_dir(&aside)
    }

    pub(super) fn damaged(&self, coord: TileCoord, damage: Damage) -> LogError {
        LogError::Damaged { path: self.path(coord), damage }
    }

    pub(super) fn bad_bundle(&self, coord: TileCoord, error: BundleError) -> LogError {
        self.damaged(coord, Damage::Bundle(error.to_string()))
    }

    /// Checks that every full tile and bundle of the tree of this size exists, without reading them. Tiles
    /// must have the right length; for bundles, only a minimum and a maximum are known.
    pub(super) fn check_present(&self, size: TreeSize) -> Result<(), LogError> {
        let full = TileCoord::tree_tiles(size).chain(TileCoord::entry_tiles(size)).filter(|c| c.is_full());
        for coord in full {
            let path = self.path(coord);
            let Some(found) = self.dir.vfs().file_len(&path)? else {
                return Err(LogError::Missing { path });
            };
            let (least, most) = match coord.kind() {
                TileKind::Hashes(_) => (32 * TILE_WIDTH as u64, 32 * TILE_WIDTH as u64),
                TileKind::Entries => (2 * TILE_WIDTH as u64, MAX_BUNDLE_BYTES),
            };
            if !(least..=most).contains(&found) {
                return Err(self.damaged(coord, Damage::Length { needed: least, found }));
            }
        }
        Ok(())
    }

    /// Starts to write tiles and bundles. They are durable once [`FileWriter::finish`] has returned.
    pub(super) fn writer(&self) -> FileWriter<'_> {
        FileWriter {
            files: self,
            staged: Staged::default(),
            portions: Portions::default(),
            dirs: BTreeSet::new(),
        }
    }

    /// Removes the partial versions of the tiles and bundles that became full between two sizes. The full
    /// versions must already be durable.
    pub(super) fn remove_partials(&self, old: TreeSize, new: TreeSize) -> Result<(), DiskError> {
        let tiles = TileCoord::new_tree_tiles(old, new).chain(TileCoord::new_entry_tiles(old, new));
        for coord in tiles.filter(|coord| coord.is_full()) {
            let mut dir = self.path(coord).into_os_string();
            dir.push(".p");
            let dir = PathBuf::from(dir);
            let names = match self.dir.vfs().list(&dir) {
                Err(error) if error.is_not_found() => continue,
                names => names?,
            };
            for name in names {
                self.dir.vfs().remove_file(&dir.join(name))?;
            }
            self.dir.vfs().remove_dir(&dir)?;
        }
        Ok(())
    }

    /// Publishes the checkpoint for web servers, unless it is already published.
    pub(super) fn publish_checkpoint(&self, size: TreeSize, note: &str) -> Result<(), DiskError> {
        let path = self.root().join("checkpoint");
        let published = self.dir.vfs().read(&path, MAX_CHECKPOINT_BYTES as u64);
        if published.is_ok_and(|published| published == note.as_bytes()) {
            return Ok(());
        }
        self.dir.vfs().create_dir_all(&self.root())?;
        replace_file(&**self.dir.vfs(), &self.dir.staging("checkpoint"), &path, note.as_bytes())?;
        thin_out(&**self.dir.vfs(), &self.root(), size)
    }
}

fn flat_name(coord: TileCoord) -> String {
    coord.path().replace('/', "-")
}

/// Writer of tiles and bundles. A crash leaves some of the files, each of them complete.
pub(super) struct FileWriter<'a> {
    files: &'a LogFiles,
    /// Written files that are not in their final place yet, at most [`STAGED`].
    staged: Staged,
    portions: Portions,
    /// Directories whose names must be made durable.
    dirs: BTreeSet<PathBuf>,
}

/// Files in the staging directory, with their current and final paths.
#[derive(Default)]
struct Staged {
    files: Vec<Box<dyn VfsFile>>,
    places: Vec<(PathBuf, PathBuf)>,
}

/// Maximum number of files that are synced together, and so are open at once.
const STAGED: usize = 64;

impl FileWriter<'_> {
    pub(super) fn put(&mut self, coord: TileCoord, content: &[u8]) -> Result<(), DiskError> {
        let dir = &self.files.dir;
        let staging = dir.staging(&format!("tile-{}", self.staged.files.len()));
        let file = dir.vfs().create(&staging)?;
        file.write_at(0, content)?;
        self.staged.files.push(file);
        self.staged.places.push((staging, self.files.path(coord)));
        let is_due = self.portions.add(content.len()) || self.staged.files.len() == STAGED;
        if is_due { self.put_in_place() } else { Ok(()) }
    }

    pub(super) fn finish(mut self) -> Result<(), DiskError> {
        self.put_in_place()?;
        let dirs: Vec<&Path> = self.dirs.iter().map(PathBuf::as_path).collect();
        self.files.dir.vfs().sync_dirs(&dirs)
    }

    /// Makes all staged files durable, and only then moves them to their final paths. A crash in between
    /// leaves files in the staging directory, which the next start removes.
    fn put_in_place(&mut self) -> Result<(), DiskError> {
        let dir = &self.files.dir;
        let Staged { files, places } = mem::take(&mut self.staged);
        dir.vfs().sync_files(&files)?;
        for (staging, path) in places {
            // All of these directories are synced, because an earlier process may have created some of them
            // without making them durable.
            if let Some(parent) = path.parent().filter(|parent| !self.dirs.contains(*parent)) {
                let above = parent.ancestors().take_while(|above| above.starts_with(dir.path()));
                self.dirs.extend(above.map(PathBuf::from));
                dir.vfs().create_dir_all(parent)?;
            }
            dir.vfs().rename(&staging, &path)?;
        }
        Ok(())
    }
}

/// Encodes the bundle of these entries.
pub(super) fn encode_bundle<'a>(
    entries: impl Iterator<Item = &'a [u8]> + Clone,
) -> Result<Vec<u8>, LogError> {
    let mut bundle = Vec::with_capacity(entries.clone().map(|entry| size_of::<u16>() + entry.len()).sum());
    for entry in entries {
        push_entry(&mut bundle, entry).map_err(too_long)?;
    }
    Ok(bundle)
}

pub(super) fn too_long(error: EntryTooLong) -> LogError {
    LogError::TooLong { what: "an entry", len: error.0, max: MAX_ENTRY_BYTES }
}
