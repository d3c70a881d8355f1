//! A directory as the place of a published log. Its lock keeps writers apart, so its writes need no conditions.

use std::{
    mem::take,
    path::PathBuf,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use jurat_log::{TILE_WIDTH, TreeSize};
use jurat_store::{MirrorDirError, MirrorWriter, StdFs, Vfs};
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::{
    CHECKPOINT,
    destination::{Fetched, File, MAX_FILE_BYTES, PublishError, Writer},
    progress::PublishProgress,
};

/// Maximum number of groups of files that wait in memory. A usual round has no more.
const MAX_QUEUED: usize = 3;
/// Time for which a round waits for another process's lock. A predecessor may still be cleaning up.
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);
/// Time between two attempts to take that lock.
const LOCK_BACKOFF: Duration = Duration::from_millis(5);

/// The directory of a copy.
#[derive(Clone)]
pub struct Directory {
    pub(super) path: PathBuf,
    pub(super) vfs: Arc<dyn Vfs>,
    /// Gives this node's threads the lock in turn. With the lock alone, a busy log would starve its upkeep.
    turn: Arc<Mutex<()>>,
}

impl Directory {
    pub(super) fn at(path: PathBuf) -> Self {
        Self { path, vfs: Arc::new(StdFs), turn: Arc::default() }
    }

    /// Returns true if the directory has no checkpoint, like the mount point of a disk that is not mounted.
    pub(super) fn is_missing(&self) -> bool {
        matches!(self.vfs.file_len(&self.path.join(CHECKPOINT)), Ok(None))
    }

    /// Returns the number of the directory's file system, where the operating system has such numbers.
    pub(super) fn device(&self) -> Option<u64> {
        #[cfg(unix)]
        return self.path.metadata().ok().map(|found| std::os::unix::fs::MetadataExt::dev(&found));
        #[cfg(not(unix))]
        self.path.metadata().ok().map(|_| 0)
    }

    /// Reads files without the lock.
    pub(super) fn fetch(&self, names: &[String]) -> Result<Vec<Fetched>, PublishError> {
        let read = |name: &String| match self.vfs.read(&self.path.join(name), MAX_FILE_BYTES as u64) {
            Err(error) if error.is_not_found() => Ok(Fetched::absent(name.clone())),
            content => Ok(Fetched { content: Some(content?), ..Fetched::absent(name.clone()) }),
        };
        names.iter().map(read).collect()
    }

    /// Locks the directory. With `must_exist`, nothing is created in the place of a disk that is not mounted.
    pub(super) fn lock(&self, must_exist: bool, progress: &PublishProgress) -> Result<Locked, PublishError> {
        let turn = self.turn.clone().blocking_lock_owned();
        if must_exist && self.is_missing() {
            return Err(PublishError::Missing);
        }
        let open = if must_exist { MirrorWriter::existing } else { MirrorWriter::at };
        let began = Instant::now();
        let writer = loop {
            match open(self.vfs.clone(), &self.path) {
                Err(MirrorDirError::InUse { .. }) if began.elapsed() < LOCK_TIMEOUT => {
                    thread::sleep(LOCK_BACKOFF);
                }
                writer => break writer?,
            }
        };
        Ok(Locked {
            writer,
            directory: self.clone(),
            queued: Vec::new(),
            progress: progress.clone(),
            _turn: turn,
        })
    }
}

/// The writes of one round. Tiles and decisions wait for the checkpoint, so that all share one sync of their contents.
pub(super) struct Locked {
    writer: MirrorWriter,
    directory: Directory,
    queued: Vec<Vec<File>>,
    progress: PublishProgress,
    /// Declared last, so that the next thread finds the lock free.
    _turn: OwnedMutexGuard<()>,
}

impl Writer for Locked {
    fn fetch(&mut self, names: &[String]) -> Result<Vec<Fetched>, PublishError> {
        self.directory.fetch(names)
    }

    fn put(&mut self, files: Vec<File>) -> Result<(), PublishError> {
        if self.queued.len() == MAX_QUEUED {
            self.flush()?;
        }
        self.queued.push(files);
        Ok(())
    }

    fn create(&mut self, files: &[File], unwanted: &[String]) -> Result<Vec<Fetched>, PublishError> {
        // Whoever left a file beyond the last decision has given up the lock, and can't commit without writing it again.
        self.put(files.to_vec())?;
        Ok(self.fetch(unwanted)?.into_iter().filter(|file| file.content.is_some()).collect())
    }

    fn swap(&mut self, file: &mut Fetched, content: Vec<u8>) -> Result<(), PublishError> {
        file.content = Some(content.clone());
        self.queue_page(&file.name, content)
    }

    fn flush(&mut self) -> Result<(), PublishError> {
        let groups = take(&mut self.queued);
        if groups.is_empty() {
            return Ok(());
        }
        self.writer.put_groups(&groups)?;
        for (_, content) in groups.iter().flatten() {
            self.progress.stored(content.len());
        }
        Ok(())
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
        self.put(vec![(name.into(), content)])
    }

    fn remove_partials(&mut self, old: TreeSize, new: TreeSize) -> Result<(), PublishError> {
        // Each bundle in between may have been the last one of some round.
        let width = TILE_WIDTH as u64;
        let later = (old.value().div_ceil(width)..new.value() / width).map(|number| number * width + 1);
        let mut sizes = [old].into_iter().chain(later.filter_map(|size| TreeSize::new(size).ok()));
        Ok(sizes.try_for_each(|size| self.writer.remove_partials(size, new))?)
    }
}
