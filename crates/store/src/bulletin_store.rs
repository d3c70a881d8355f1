//! Storage of a node's bulletins until they expire, in one redb file.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

use crate::{DataDir, DiskError, Lock, ScratchFs, StdFs, Vfs as _, VfsFile, integrity, log_store::open_redb};

const FILE: &str = "bulletins.redb";

/// Size of the database's page cache, in bytes.
const CACHE_BYTES: usize = 8 << 20;

/// Postings, by name.
const POSTINGS: TableDefinition<'_, &[u8; NAME_BYTES], &[u8]> = TableDefinition::new("postings");

/// Mail, by name. Each value is a sealed letter, or public keys.
const MAIL: TableDefinition<'_, &[u8; MAIL_NAME_BYTES], &[u8]> = TableDefinition::new("mail");

/// A single row with the number of changes to the mail.
const CHANGES: TableDefinition<'_, u64, u64> = TableDefinition::new("changes");

/// The file with a copy of that number and its complement, by which an old database is recognised. It is never
/// synced, so it may be behind, but not ahead.
const MARK: &str = "bulletins.mark";

/// Size of a mail item's name, in bytes.
const MAIL_NAME_BYTES: usize = 1 + 32;

/// Name of a mail item in the store: its kind, followed by 32 bytes.
pub type MailName = [u8; MAIL_NAME_BYTES];

/// Changes that are stored together.
#[derive(Debug, Default)]
pub struct BulletinChanges<'a> {
    /// Postings to store.
    pub stored: Vec<(PostingName, &'a [u8])>,
    /// Postings to remove.
    pub removed: Vec<PostingName>,
    /// Mail to store, or to remove if the value is `None`.
    pub mail: Vec<(MailName, Option<&'a [u8]>)>,
}

/// Size of a posting's name, in bytes.
const NAME_BYTES: usize = 32 + 4 + 32;

/// Name of a posting in the store: topic id, time (big-endian) and content id.
pub type PostingName = [u8; NAME_BYTES];

/// An error reading or writing bulletins.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BulletinStoreError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Another process has the file open.
    #[error("{path:?} is in use by another process")]
    InUse {
        /// The file.
        path: PathBuf,
    },
    /// The file is damaged, or the disk failed while accessing it.
    #[error(
        "the bulletins in {path:?} can't be read or written: {source}; if the disk is well, put the file back, or move it alone \
         away: bulletins come again from other members, but unread messages are lost, and the node has to be removed from its \
         gates and invited again"
    )]
    Database {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: redb::Error,
    },
}

/// The open database file. Its user must remove expired content.
pub struct BulletinStore {
    // Declared first, so that the database is closed before the lock is released.
    database: Database,
    _lock: Lock,
    /// `None` if the mark can't be written. It only serves a warning, so the node goes on without it.
    mark: Option<Box<dyn VfsFile>>,
    path: PathBuf,
}

impl BulletinStore {
    /// Returns true if a data directory contains the file.
    pub fn exists(dir: &DataDir) -> Result<bool, BulletinStoreError> {
        Ok(dir.vfs().file_len(&dir.join(FILE))?.is_some())
    }

    /// Returns the path of the file.
    #[must_use]
    pub fn path(dir: &DataDir) -> PathBuf {
        dir.join(FILE)
    }

    /// Reads the whole file in the data directory at this path and verifies its checksums, without changing it.
    /// The file must not be open. A missing file passes.
    pub fn check_file(data: &Path) -> Result<(), BulletinStoreError> {
        let path = data.join(FILE);
        integrity::check(&path)?.map_err(|error| failed(&path, error))
    }

    /// Like [`read_mail`](Self::read_mail) for the data directory at this path, without changing the file.
    pub fn peek_mail(data: &Path, mut take: impl FnMut(&MailName, &[u8])) -> Result<(), BulletinStoreError> {
        let path = data.join(FILE);
        let Some(_lock) = ScratchFs::default().try_lock(&path)? else {
            return Err(BulletinStoreError::InUse { path });
        };
        let read = integrity::examine(&path, |database| {
            for row in database.begin_read()?.open_table(MAIL)?.iter()? {
                let (name, value) = row?;
                take(name.value(), value.value());
            }
            Ok(())
        });
        read?.map_err(|error| failed(&path, error))
    }

    /// Returns true if the file in the data directory at this path lacks changes to the mail that it once had.
    #[must_use]
    pub fn is_outdated(data: &Path) -> bool {
        let mark = StdFs.read(&data.join(MARK), 16).unwrap_or_default();
        let &[marked, complement] = mark.as_chunks().0 else { return false };
        let [marked, complement] = [marked, complement].map(u64::from_be_bytes);
        let stored = integrity::peek(&data.join(FILE), |database| {
            let transaction = database.begin_read()?;
            transaction.open_table(MAIL)?;
            crate::old_formats::mail_changes(&transaction, CHANGES)
        });
        marked == !complement && stored.is_some_and(|stored| stored < marked)
    }

    /// Opens the file, or creates an empty one.
    pub fn open(dir: &DataDir) -> Result<Self, BulletinStoreError> {
        let path = dir.join(FILE);
        dir.make_if_missing(FILE, |staging| Self::open_at(dir, staging.to_owned()).map(drop))?;
        if dir.vfs().file_len(&path)? == Some(0) {
            // The database would treat an empty file as a new one.
            return Err(BulletinStoreError::Database {
                path,
                source: redb::Error::Corrupted("it is empty".into()),
            });
        }
        Self::open_at(dir, path)
    }

    fn open_at(dir: &DataDir, path: PathBuf) -> Result<Self, BulletinStoreError> {
        let Some(lock) = dir.vfs().try_lock(&path)? else { return Err(BulletinStoreError::InUse { path }) };
        let database = match open_redb(dir.vfs().open(&path)?, CACHE_BYTES) {
            Ok(database) => database,
            Err(error) => return Err(failed(&path, error)),
        };
        let (vfs, mark) = (dir.vfs(), dir.join(MARK));
        let mark =
            vfs.open(&mark).or_else(|_| vfs.create(&mark)).ok().filter(|mark| mark.set_len(16).is_ok());
        let store = Self { database, _lock: lock, mark, path };
        store.change(&BulletinChanges::default())?;
        Ok(store)
    }

    /// Applies changes durably and atomically.
    pub fn change(&self, changes: &BulletinChanges<'_>) -> Result<(), BulletinStoreError> {
        let change = || {
            let mut transaction = self.database.begin_write()?;
            transaction.set_quick_repair(true);
            {
                let mut table = transaction.open_table(POSTINGS)?;
                for (name, posting) in &changes.stored {
                    table.insert(name, *posting)?;
                }
                for name in &changes.removed {
                    table.remove(name)?;
                }
                let mut table = transaction.open_table(MAIL)?;
                for (name, value) in &changes.mail {
                    match value {
                        Some(value) => table.insert(name, *value)?,
                        None => table.remove(name)?,
                    };
                }
            }
            let mut table = transaction.open_table(CHANGES)?;
            let count = table.get(0)?.map_or(0, |count| count.value()).saturating_add(1);
            if !changes.mail.is_empty() {
                table.insert(0, count)?;
            }
            drop(table);
            transaction.commit()?;
            Ok(count)
        };
        let count = self.done(change())?;
        if let Some(mark) = self.mark.as_ref().filter(|_| !changes.mail.is_empty()) {
            let _ = mark.write_at(0, [count, !count].map(u64::to_be_bytes).as_flattened());
        }
        Ok(())
    }

    /// Passes all postings with their names to `take`, ordered by name.
    pub fn read(&self, take: impl FnMut(&PostingName, &[u8])) -> Result<(), BulletinStoreError> {
        self.read_all(POSTINGS, take)
    }

    /// Passes all mail with its names to `take`, ordered by name.
    pub fn read_mail(&self, take: impl FnMut(&MailName, &[u8])) -> Result<(), BulletinStoreError> {
        self.read_all(MAIL, take)
    }

    fn read_all<const N: usize>(
        &self,
        table: TableDefinition<'_, &'static [u8; N], &'static [u8]>,
        mut take: impl FnMut(&[u8; N], &[u8]),
    ) -> Result<(), BulletinStoreError> {
        let mut read = || {
            for row in self.database.begin_read()?.open_table(table)?.iter()? {
                let (name, value) = row?;
                take(name.value(), value.value());
            }
            Ok(())
        };
        self.done(read())
    }

    fn done<T>(&self, result: Result<T, redb::Error>) -> Result<T, BulletinStoreError> {
        result.map_err(|error| failed(&self.path, error))
    }
}

/// Converts an error of the database. After a full or failing disk, nobody should be advised to move the file away.
fn failed(path: &Path, error: redb::Error) -> BulletinStoreError {
    match crate::error::disk_failure(path, error) {
        Ok(disk) => disk.into(),
        Err(source) => BulletinStoreError::Database { path: path.into(), source },
    }
}

impl fmt::Debug for BulletinStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BulletinStore({})", self.path.display())
    }
}

#[cfg(test)]
mod tests {
    use std::{path::Path, sync::Arc};

    use jurat_crypto::{Digest, NetworkId};

    use super::*;
    use crate::{Fault, MemFs, Survivors};

    fn open(fs: &MemFs) -> Result<BulletinStore, BulletinStoreError> {
        let network = NetworkId(Digest::of(b"network"));
        let dir = DataDir::open(Arc::new(fs.clone()), Path::new("/data"), network).unwrap();
        BulletinStore::open(&dir)
    }

    fn change(
        store: &BulletinStore,
        stored: &[(PostingName, &[u8])],
        removed: &[PostingName],
    ) -> Result<(), BulletinStoreError> {
        let (stored, removed) = (stored.to_vec(), removed.to_vec());
        store.change(&BulletinChanges { stored, removed, ..BulletinChanges::default() })
    }

    fn all(fs: &MemFs) -> Vec<(PostingName, Vec<u8>)> {
        let mut all = Vec::new();
        open(fs).unwrap().read(|name, posting| all.push((*name, posting.to_vec()))).unwrap();
        all
    }

    #[test]
    fn a_full_disk_is_not_taken_for_a_damaged_file() {
        let fs = MemFs::new();
        let store = open(&fs).unwrap();
        fs.set_faults(|_| Some(Fault::DiskFull));
        for _ in 0..2 {
            let failed = change(&store, &[([1; 68], b"a")], &[]);
            assert!(matches!(failed, Err(BulletinStoreError::Disk(_))), "{failed:?}");
        }
    }

    #[test]
    fn what_is_stored_is_there_again_and_what_is_removed_is_not() {
        let fs = MemFs::new();
        let store = open(&fs).unwrap();
        change(&store, &[([2; 68], b"b"), ([1; 68], b"a"), ([3; 68], b"c")], &[]).unwrap();
        change(&store, &[([4; 68], b"d")], &[[2; 68], [9; 68]]).unwrap();
        let mail = vec![([1; 33], Some(&b"x"[..])), ([2; 33], Some(&b"y"[..])), ([1; 33], None)];
        store.change(&BulletinChanges { mail, ..BulletinChanges::default() }).unwrap();
        assert!(matches!(open(&fs), Err(BulletinStoreError::InUse { .. })));
        drop(store);
        let mut mail = Vec::new();
        open(&fs).unwrap().read_mail(|name, value| mail.push((name[0], value.to_vec()))).unwrap();
        assert_eq!(mail, [(2, b"y".to_vec())]);
        let expected = [(1, "a"), (3, "c"), (4, "d")];
        assert_eq!(all(&fs), expected.map(|(name, posting)| ([name; 68], posting.as_bytes().to_vec())));
    }

    #[test]
    fn a_fault_at_any_step_loses_nothing_that_was_said_to_be_stored() {
        let store = |fs: &MemFs| {
            let store = open(fs)?;
            change(&store, &[([1; 68], b"a")], &[])?;
            change(&store, &[([2; 68], b"b")], &[[1; 68]])
        };
        let whole = MemFs::new();
        open(&whole).unwrap();
        let first = whole.steps();
        let whole = MemFs::new();
        store(&whole).unwrap();
        assert!(whole.steps() > first + 4);
        for at in first..whole.steps() {
            let fs = MemFs::new();
            fs.set_faults(move |step| (step.number == at).then_some(Fault::PowerCut));
            let done = store(&fs).is_ok();
            for survivors in [Survivors::Nothing, Survivors::Everything, Survivors::Scattered { seed: at }] {
                let names: Vec<u8> =
                    all(&fs.after_power_cut(survivors)).iter().map(|(name, _)| name[0]).collect();
                assert!(matches!(names[..], [] | [1 | 2]) && (!done || names == [2]), "{at}: {names:?}");
            }
        }
    }

    #[test]
    fn a_file_without_the_latest_mail_is_outdated() {
        let root = tempfile::tempdir().unwrap();
        let network = jurat_crypto::NetworkId(jurat_crypto::Digest::of(b"network"));
        let dir = DataDir::open(std::sync::Arc::new(StdFs), root.path(), network).unwrap();
        let copies = [1, 2].map(|kind| {
            let changes =
                BulletinChanges { mail: vec![([kind; 33], Some(b"letter"))], ..BulletinChanges::default() };
            BulletinStore::open(&dir).unwrap().change(&changes).unwrap();
            assert!(!BulletinStore::is_outdated(root.path()));
            StdFs.read(&dir.join(FILE), 1 << 30).unwrap()
        });
        StdFs.remove_file(&dir.join(FILE)).unwrap();
        StdFs.create(&dir.join(FILE)).unwrap().write_at(0, &copies[0]).unwrap();
        assert!(BulletinStore::is_outdated(root.path()));
    }
}
