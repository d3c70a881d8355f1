//! A directory as the place of a published log.

use std::{mem::take, path::Path, sync::Arc};

use jurat_log::{Note, TreeSize};
use jurat_store::{MirrorWriter, StdFs};

use super::{
    CHECKPOINT,
    place::{File, MAX_PAGE_BYTES, PublishError, Writer},
    progress::Progress,
};

/// Maximum number of groups of files that wait in memory. A usual round has no more.
const MAX_QUEUED: usize = 3;

/// The writes of one round. Tiles and decisions wait for the checkpoint, so that all share one sync of their contents.
pub(super) struct Directory {
    writer: MirrorWriter,
    queued: Vec<Vec<File>>,
    progress: Progress,
}

impl Directory {
    /// Locks a directory. With `must_exist`, nothing is created in the place of a disk that is not mounted.
    pub(super) fn open(path: &Path, must_exist: bool, progress: &Progress) -> Result<Self, PublishError> {
        let writer = if !must_exist {
            MirrorWriter::at(Arc::new(StdFs), path)?
        } else if matches!(path.join(CHECKPOINT).try_exists(), Ok(false)) {
            return Err(PublishError::Missing);
        } else {
            MirrorWriter::existing(Arc::new(StdFs), path)?
        };
        Ok(Self { writer, queued: Vec::new(), progress: progress.clone() })
    }

    fn queue(&mut self, files: Vec<File>) -> Result<(), PublishError> {
        if self.queued.len() == MAX_QUEUED {
            self.flush()?;
        }
        self.queued.push(files);
        Ok(())
    }

    fn flush(&mut self) -> Result<(), PublishError> {
        let groups = take(&mut self.queued);
        self.writer.put_groups(&groups)?;
        for (_, content) in groups.iter().flatten() {
            self.progress.stored(content.len());
        }
        Ok(())
    }
}

impl Writer for Directory {
    fn page(&mut self, name: &str) -> Result<Option<Vec<u8>>, PublishError> {
        Ok(self.writer.page(name, MAX_PAGE_BYTES)?)
    }

    fn put(&mut self, files: Vec<File>) -> Result<(), PublishError> {
        self.queue(files)
    }

    fn remove(&mut self, names: Vec<String>) -> Result<(), PublishError> {
        self.flush()?;
        Ok(names.iter().try_for_each(|name| self.writer.remove_file(name))?)
    }

    fn put_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError> {
        self.queue_page(name, content)?;
        self.flush()
    }

    fn queue_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError> {
        self.queue(vec![(name.into(), content)])
    }

    fn publish(&mut self, note: &Note, old: TreeSize, new: TreeSize) -> Result<(), PublishError> {
        self.put_page(CHECKPOINT, note.to_string().into_bytes())?;
        Ok(self.writer.remove_partials(old, new)?)
    }
}
