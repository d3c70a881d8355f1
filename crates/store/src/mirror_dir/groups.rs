//! Writing many files of a copy with few syncs, for a node whose receipts wait for that copy.

use std::{path::Path, sync::Arc};

use super::{MirrorDirError, MirrorWriter, STAGING};
use crate::{DiskError, Vfs};

/// Maximum number of files that are synced together, and so are open at once.
const MAX_OPEN: usize = 32;

impl MirrorWriter {
    /// Like [`at`](Self::at), but fails if the directory is missing.
    pub fn existing(vfs: Arc<dyn Vfs>, log: &Path) -> Result<Self, MirrorDirError> {
        Self::open(vfs, log.to_owned())
    }

    /// Stores files, given by name and content. Each group is durable before any file of the next one appears.
    ///
    /// Every file passes through the staging directory, so nothing is stored in the place of a disk that was unmounted.
    pub fn put_groups(&mut self, groups: &[Vec<(String, Vec<u8>)>]) -> Result<(), DiskError> {
        let staging = self.log.join(STAGING);
        let staged = || (0_usize..).map(|number| staging.join(number.to_string()));

        let mut files = Vec::new();
        for ((_, content), path) in groups.iter().flatten().zip(staged()) {
            // A call that failed may have left this file.
            if self.vfs.file_len(&path)?.is_some() {
                self.vfs.remove_file(&path)?;
            }
            let file = self.vfs.create(&path)?;
            file.write_at(0, content)?;
            files.push(file);
            if files.len() == MAX_OPEN {
                self.vfs.sync_files(&files)?;
                files.clear();
            }
        }
        self.vfs.sync_files(&files)?;

        let mut staged = staged();
        for group in groups {
            for ((name, _), from) in group.iter().zip(&mut staged) {
                let path = self.log.join(name);
                if let Some(dir) = path.parent() {
                    self.vfs.create_dir_all(dir)?;
                }
                self.vfs.rename(&from, &path)?;
                let above = path.ancestors().skip(1).take_while(|dir| dir.starts_with(&self.log));
                self.unsynced.extend(above.map(Path::to_owned));
            }
            self.sync_names()?;
        }
        Ok(())
    }
}
