//! The index: everything that doesn't follow from the entries, in one redb file. Its tables grow only at their ends.

mod records;

use std::{
    error::Error,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, SubjectRoot, TreeSize, UnixMillis};
use redb::{
    BackendError, Database, ReadableDatabase as _, ReadableTable as _, ReadableTableMetadata as _,
    StorageBackend, TableDefinition,
};

use super::{BatchOrigin, LogError, LogHead, memory::Frozen, tables::Manifest};
use crate::{DataDir, Lock, VfsFile, error::disk_failure, old_formats};

pub(super) const FILE: &str = "index.redb";

/// Size of the database's page cache, in bytes.
const CACHE_BYTES: usize = 8 << 20;

/// A single row with the fields of the [`Manifest`].
type ManifestRow = (u64, Vec<Vec<(u64, u32)>>);
const MANIFEST: TableDefinition<'_, (), ManifestRow> = TableDefinition::new("manifest");
/// Root of the subject map, by the log's size after each batch that changed it. Only older layouts use the number.
const SUBJECT_MAPS: TableDefinition<'_, u64, (&[u8; 32], u64)> = TableDefinition::new("subject-maps");
/// Sequence and time of each batch that has leaves, by its first leaf.
const BATCHES: TableDefinition<'_, u64, (u64, u64)> = TableDefinition::new("batches");
/// Certified checkpoints, by size.
const CHECKPOINTS: TableDefinition<'_, u64, &str> = TableDefinition::new("checkpoints");
/// A single row: size, root, last sequence, size at the previous flush, and the caller's state.
type State = (u64, &'static [u8; 32], Option<u64>, u64, &'static [u8]);
const STATE: TableDefinition<'_, (), State> = TableDefinition::new("state");

pub(super) struct Index {
    // Declared first, so that the database is closed before the lock is released.
    database: Database,
    _lock: Lock,
    path: PathBuf,
}

/// State of the log at its last flush.
pub(super) struct Flushed {
    pub(super) head: LogHead,
    /// Size of the log at the previous flush.
    pub(super) previous: TreeSize,
    pub(super) state: Arc<[u8]>,
}

impl Index {
    /// Opens the index, or creates an empty one.
    pub(super) fn open(dir: &DataDir) -> Result<Self, LogError> {
        dir.make_if_missing(FILE, |staging| {
            // The database must be closed before the lock is released.
            let opened = open_database(dir, staging)?;
            write(&opened.0, make_tables).map_err(|error| failed(staging, error))
        })?;
        Self::open_existing(dir)
    }

    /// Opens the index, which must exist.
    pub(super) fn open_existing(dir: &DataDir) -> Result<Self, LogError> {
        let path = dir.join(FILE);
        match dir.vfs().file_len(&path)? {
            None => return Err(LogError::NoIndex { path }),
            // The database would treat an empty file as a new one.
            Some(0) => return Err(failed(&path, io::Error::from(io::ErrorKind::UnexpectedEof))),
            Some(_) => {}
        }
        let (database, lock) = open_database(dir, &path)?;
        Ok(Self { database, _lock: lock, path })
    }

    /// Returns the description of the search tables. It is empty in a new index, and in one of an older layout.
    pub(super) fn manifest(&self) -> Result<Manifest, LogError> {
        let read = || match self.database.begin_read()?.open_table(MANIFEST) {
            Err(redb::TableError::TableDoesNotExist(_)) => Ok(None),
            table => Ok(table?.get(())?.map(|row| row.value())),
        };
        let (size, levels) = self.done(read())?.unwrap_or_default();
        Ok(Manifest { size: self.size(size)?, levels })
    }

    /// Makes a step of a rebuild durable.
    pub(super) fn store_manifest(&self, manifest: &Manifest) -> Result<(), LogError> {
        self.write(|transaction| write_manifest(transaction, manifest))
    }

    pub(super) fn flushed(&self) -> Result<Flushed, LogError> {
        let read = || {
            let table = self.database.begin_read()?.open_table(STATE)?;
            let Some(row) = table.get(())? else {
                return Ok(None);
            };
            let (size, root, sequence, previous, state) = row.value();
            Ok(Some((size, Digest::from_bytes(*root), sequence, previous, Arc::from(state))))
        };
        let Some((size, root, sequence, previous, state)) = self.done(read())? else {
            return Ok(Flushed { head: LogHead::EMPTY, previous: TreeSize::EMPTY, state: Arc::from([]) });
        };
        let size = self.size(size)?;
        let subjects = self.subject_root(size)?;
        let head = LogHead { size, root, subjects, sequence };
        Ok(Flushed { head, previous: self.size(previous)?, state })
    }

    pub(super) fn snapshot(&self) -> Result<Option<Arc<[u8]>>, LogError> {
        let read = || super::snapshot::read(&self.database.begin_read()?);
        self.done(read())
    }

    /// Makes a flush durable, atomically.
    pub(super) fn commit(&self, frozen: &Frozen, manifest: &Manifest) -> Result<(), LogError> {
        let Frozen { generation, state, snapshot, .. } = frozen;
        self.write(|transaction| {
            write_manifest(transaction, manifest)?;
            records::insert(transaction, generation)?;
            let mut table = transaction.open_table(SUBJECT_MAPS)?;
            for (size, root) in &generation.subject_roots {
                table.insert(size.value(), (root.digest().as_bytes(), 0))?;
            }
            let mut table = transaction.open_table(BATCHES)?;
            for (first, (sequence, time)) in &generation.batches {
                table.insert(first.value(), (*sequence, time.0))?;
            }
            let mut table = transaction.open_table(CHECKPOINTS)?;
            for (size, note) in &generation.checkpoints {
                table.insert(size.value(), &**note)?;
            }
            let (previous, end) = (generation.start.size, generation.end);
            let row = (end.size.value(), end.root.as_bytes(), end.sequence, previous.value(), &**state);
            transaction.open_table(STATE)?.insert((), row)?;
            if let Some(snapshot) = snapshot {
                snapshot.write(transaction)?;
            }
            Ok(())
        })
    }

    /// Returns the root of the subject map after the last batch that ends at this size or before.
    pub(super) fn subject_root(&self, size: TreeSize) -> Result<SubjectRoot, LogError> {
        let read = || {
            let table = self.database.begin_read()?.open_table(SUBJECT_MAPS)?;
            let row = table.range(..=size.value())?.next_back().transpose()?;
            Ok(row.map_or(SubjectRoot::EMPTY, |(_, row)| {
                SubjectRoot::from_digest(Digest::from_bytes(*row.value().0))
            }))
        };
        self.done(read())
    }

    /// Number of batches that changed the subject map.
    pub(super) fn subject_map_count(&self) -> Result<u64, LogError> {
        self.done((|| Ok(self.database.begin_read()?.open_table(SUBJECT_MAPS)?.len()?))())
    }

    /// Returns the batch that appended a leaf.
    pub(super) fn batch_of(&self, leaf: LeafIndex) -> Result<Option<BatchOrigin>, LogError> {
        let read = || {
            let table = self.database.begin_read()?.open_table(BATCHES)?;
            let row = table.range(..=leaf.value())?.next_back().transpose()?;
            Ok(row.map(|(first, row)| (first.value(), row.value())))
        };
        let Some((first, (sequence, time))) = self.done(read())? else { return Ok(None) };
        let first = LeafIndex::new(first).map_err(|error| failed(&self.path, error))?;
        Ok(Some(BatchOrigin { sequence, time: UnixMillis(time), first }))
    }

    /// Number of batches that have leaves.
    pub(super) fn batch_count(&self) -> Result<u64, LogError> {
        self.done((|| Ok(self.database.begin_read()?.open_table(BATCHES)?.len()?))())
    }

    /// Returns the checkpoint with the smallest size that is at least `size`.
    pub(super) fn checkpoint_from(&self, size: TreeSize) -> Result<Option<(TreeSize, Arc<str>)>, LogError> {
        let read = || {
            let table = self.database.begin_read()?.open_table(CHECKPOINTS)?;
            let row = table.range(size.value()..)?.next().transpose()?;
            Ok(row.map(|(size, note)| (size.value(), Arc::from(note.value()))))
        };
        let Some((size, note)) = self.done(read())? else { return Ok(None) };
        Ok(Some((self.size(size)?, note)))
    }

    pub(super) fn latest_checkpoint(&self) -> Result<Option<(TreeSize, Arc<str>)>, LogError> {
        let read = || {
            let table = self.database.begin_read()?.open_table(CHECKPOINTS)?;
            Ok(table.last()?.map(|(size, note)| (size.value(), Arc::from(note.value()))))
        };
        let Some((size, note)) = self.done(read())? else { return Ok(None) };
        Ok(Some((self.size(size)?, note)))
    }

    /// Ends the conversion of an older index, once the new tables are verified.
    pub(super) fn remove_older_tables(&mut self) -> Result<(), LogError> {
        if !self.done(old_formats::has_search_tables(&self.database))? {
            return Ok(());
        }
        self.write(|transaction| {
            old_formats::delete_search_tables(transaction)?;
            make_tables(transaction)
        })?;

        // Most of the file is unused at this point.
        let compacted = self.database.compact(redb::CompactionMode::Balanced);
        self.done(compacted.map(drop).map_err(redb::Error::from))
    }

    fn write(
        &self,
        act: impl FnOnce(&redb::WriteTransaction) -> Result<(), redb::Error>,
    ) -> Result<(), LogError> {
        self.done(write(&self.database, act))
    }

    fn done<T>(&self, result: Result<T, redb::Error>) -> Result<T, LogError> {
        result.map_err(|error| failed(&self.path, error))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    fn size(&self, leaves: u64) -> Result<TreeSize, LogError> {
        TreeSize::new(leaves).map_err(|error| failed(&self.path, error))
    }
}

fn write_manifest(transaction: &redb::WriteTransaction, manifest: &Manifest) -> Result<(), redb::Error> {
    transaction.open_table(MANIFEST)?.insert((), (manifest.size.value(), manifest.levels.clone()))?;
    Ok(())
}

/// Returns the size of the log at the last flush of an index that is only examined.
pub(super) fn flushed_size(database: &Database) -> Result<u64, redb::Error> {
    Ok(database.begin_read()?.open_table(STATE)?.get(())?.map_or(0, |row| row.value().0))
}

fn open_database(dir: &DataDir, path: &Path) -> Result<(Database, Lock), LogError> {
    let Some(lock) = dir.vfs().try_lock(path)? else { return Err(LogError::InUse) };
    let database = open_redb(dir.vfs().open(path)?, CACHE_BYTES);
    Ok((database.map_err(|error| failed(path, error))?, lock))
}

/// Creates the tables that are missing.
fn make_tables(transaction: &redb::WriteTransaction) -> Result<(), redb::Error> {
    records::make_tables(transaction)?;
    transaction.open_table(SUBJECT_MAPS)?;
    transaction.open_table(BATCHES)?;
    transaction.open_table(CHECKPOINTS)?;
    transaction.open_table(STATE)?;
    transaction.open_table(super::snapshot::WHOLE)?;
    Ok(())
}

fn write(
    database: &Database,
    act: impl FnOnce(&redb::WriteTransaction) -> Result<(), redb::Error>,
) -> Result<(), redb::Error> {
    let mut transaction = database.begin_write()?;
    // With this setting, opening after a crash takes no longer than after a clean shutdown.
    transaction.set_quick_repair(true);
    act(&transaction)?;
    Ok(transaction.commit()?)
}

/// Converts an error of the index. A full or failing disk must not be reported as a lost index.
pub(super) fn failed(path: &Path, error: impl Error + Send + Sync + 'static) -> LogError {
    let error: Box<dyn Error + Send + Sync> = Box::new(error);
    let source = match error.downcast().map(|error| disk_failure(path, *error)) {
        Ok(Ok(disk)) => return disk.into(),
        Ok(Err(error)) => Box::new(error),
        Err(other) => other,
    };
    LogError::Index { path: path.to_owned(), source }
}

/// Opens a redb file. The library panics at some kinds of damage, which are converted to errors.
pub(crate) fn open_redb(file: Box<dyn VfsFile>, cache: usize) -> Result<Database, redb::Error> {
    let open = || Database::builder().set_cache_size(cache).create_with_backend(RedbFile(file));
    match crate::catch_damage(open) {
        Some(database) => Ok(database?),
        None => Err(redb::Error::Corrupted("its parts don't fit together".into())),
    }
}

/// Lets redb store its file in our virtual file system. Whoever opens the file must lock it.
#[derive(Debug)]
struct RedbFile(Box<dyn VfsFile>);

impl StorageBackend for RedbFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.len().map_err(io::Error::from)?)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        Ok(self.0.read_at(offset, out).map_err(io::Error::from)?)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        Ok(self.0.set_len(len).map_err(io::Error::from)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.0.sync().map_err(io::Error::from)?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.0.write_at(offset, data).map_err(io::Error::from)?)
    }
}
