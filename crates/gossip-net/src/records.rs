//! A node's storage: its key and its records, in one file in a directory of its own.

#[cfg(unix)]
use std::{
    fs,
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
};
use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::{NetworkId, SigningKey};
use jurat_gossip::RecordName;
use jurat_store::{BulletinChanges, BulletinStore, BulletinStoreError, DataDir, DataDirError, StdFs};
use rand::{TryRng as _, rngs::SysRng};

/// The name of the record with the node's key. Other records have other kinds.
const KEY: RecordName = RecordName([0; 33]);

/// An error reading or writing a node's records.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The directory is in use, or does not belong to a node.
    #[error(transparent)]
    Directory(#[from] DataDirError),
    /// The file in it is damaged, or the disk failed.
    #[error(transparent)]
    Store(#[from] BulletinStoreError),
    /// The directory can't be created, or can't be closed to other users.
    #[error("can't create {path:?} as a directory that only you can read: {source}")]
    Private {
        /// The directory.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The system gave no random bytes for a key.
    #[error("the operating system provides no random bytes for a key")]
    Entropy,
}

/// The records of a node.
#[derive(Debug)]
pub(crate) struct Records {
    // Closed before the directory is released.
    store: BulletinStore,
    _directory: DataDir,
}

/// The content of a node's directory.
pub(crate) struct Found {
    pub(crate) records: Records,
    pub(crate) key: SigningKey,
    pub(crate) stored: Vec<(RecordName, Vec<u8>)>,
}

impl Records {
    /// Opens a node's directory, or creates one with a new key.
    pub(crate) fn open(path: &Path, network: NetworkId) -> Result<Found, RecordError> {
        make_private(path).map_err(|source| RecordError::Private { path: path.to_owned(), source })?;
        let dir = DataDir::open(Arc::new(StdFs), path, network)?;
        let store = BulletinStore::open(&dir)?;
        // The file has the node's key, and may be copied out of its directory.
        #[cfg(unix)]
        fs::set_permissions(BulletinStore::path(&dir), fs::Permissions::from_mode(0o600))
            .map_err(|source| RecordError::Private { path: path.to_owned(), source })?;
        let records = Self { store, _directory: dir };
        let mut stored = Vec::new();
        records.store.read_mail(|name, record| stored.push((RecordName(*name), record.to_vec())))?;
        let at = stored.iter().position(|(name, _)| *name == KEY);
        let found = at.map(|at| stored.swap_remove(at).1).and_then(|seed| <[u8; 32]>::try_from(seed).ok());
        let seed = match found {
            Some(seed) => seed,
            None => {
                let mut seed = [0; 32];
                SysRng.try_fill_bytes(&mut seed).map_err(|_| RecordError::Entropy)?;
                records.store([(KEY, Some(&seed[..]))])?;
                seed
            }
        };
        Ok(Found { records, key: SigningKey::from_seed(&seed), stored })
    }

    /// Stores and removes records, all or none. Returns when they are on disk.
    pub(crate) fn store<'a>(
        &self,
        records: impl IntoIterator<Item = (RecordName, Option<&'a [u8]>)>,
    ) -> Result<(), BulletinStoreError> {
        let mail = records.into_iter().map(|(name, record)| (name.0, record)).collect();
        self.store.change(&BulletinChanges { mail, ..BulletinChanges::default() })
    }
}

/// Fails, because the node's key would be open to others.
#[cfg(not(unix))]
fn make_private(_: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Makes sure that a new directory can be read only by its owner, because the node's key is in it.
#[cfg(unix)]
fn make_private(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    let open = fs::metadata(path)?.permissions().mode() & 0o077 != 0;
    // A directory that holds something else stays as it is, and is refused next.
    if open && fs::read_dir(path)?.next().is_none() {
        fs::set_permissions(path, fs::Permissions::from_mode(0o700))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use jurat_crypto::Digest;

    use super::*;

    #[test]
    fn a_node_finds_its_key_and_records_again_and_nobody_else_reads_them() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("a/node");
        let network = NetworkId(Digest::of(b"network"));
        let name = RecordName([1; 33]);
        let Found { records, key, stored } = Records::open(&path, network).unwrap();
        assert!(stored.is_empty());
        records.store([(name, Some(&b"x"[..])), (RecordName([2; 33]), None)]).unwrap();
        assert!(matches!(
            Records::open(&path, network),
            Err(RecordError::Directory(DataDirError::InUse { .. }))
        ));
        drop(records);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o700);
        assert_eq!(fs::metadata(path.join("bulletins.redb")).unwrap().permissions().mode() & 0o777, 0o600);
        let again = Records::open(&path, network).unwrap();
        assert_eq!(again.key.verifying_key(), key.verifying_key());
        assert_eq!(again.stored, [(name, b"x".to_vec())]);
    }

    #[test]
    fn a_directory_with_something_else_in_it_is_refused_and_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).unwrap();
        fs::write(dir.path().join("thesis.tex"), "x").unwrap();
        let network = NetworkId(Digest::of(b"network"));
        assert!(matches!(
            Records::open(dir.path(), network),
            Err(RecordError::Directory(DataDirError::Foreign { .. }))
        ));
        assert_eq!(fs::metadata(dir.path()).unwrap().permissions().mode() & 0o777, 0o755);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
