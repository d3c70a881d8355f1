//! The files of mail and gates in a data directory, as far as a start or a restore handles them without opening any mail.

#[cfg(unix)]
use std::{
    fs::Permissions,
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
};
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use jurat_store::{BulletinStore, DataDir};

use super::layout::{GUEST_MAIL_GAP, MAIL_GAP};
use crate::{Config, DataError};

/// Name of the directory with the secrets of prekeys.
pub const PREKEYS: &str = "prekeys";
/// Name of the directory with the keys of stored messages and gates.
pub const STORAGE_KEYS: &str = "storage-keys";

/// A file that keeps the news of a restore until the node has stored the gap.
pub struct GapMark(PathBuf);

impl GapMark {
    /// Returns the mark of a data directory.
    pub fn of(dir: &DataDir) -> Self {
        Self(dir.path().join(MAIL_GAP))
    }

    /// Takes over the mark of a restored guest, which had no data directory to put it in.
    pub fn adopt(&self, config: &Config) -> Result<(), DataError> {
        let outside = Self(GUEST_MAIL_GAP.path(config));
        if outside.is_set() {
            self.set()?;
            // In a read-only directory, a repeated gap is better than a guest that doesn't start.
            if let Err(error) = outside.clear() {
                tracing::warn!(%error, "each start reports a gap in the mail until you remove this file");
            }
        }
        Ok(())
    }

    /// Returns true if a gap has yet to be stored.
    pub fn is_set(&self) -> bool {
        self.0.exists()
    }

    pub(crate) fn set(&self) -> Result<(), DataError> {
        if self.is_set() { Ok(()) } else { self.sync(File::create_new(&self.0).map(drop)) }
    }

    /// Removes the mark durably.
    pub fn clear(&self) -> Result<(), DataError> {
        if self.is_set() { self.sync(fs::remove_file(&self.0)) } else { Ok(()) }
    }

    fn sync(&self, changed: io::Result<()>) -> Result<(), DataError> {
        changed
            .and_then(|()| File::open(self.0.with_file_name("."))?.sync_all())
            .map_err(|error| DataError::Owner { path: self.0.clone(), error })
    }
}

/// Returns the directory that only the node's owner can enter.
pub fn private_dir(data: &Path) -> PathBuf {
    data.join("owner")
}

/// Creates a directory that nobody else can enter, or closes an existing one: a copy may have lost its mode.
#[cfg(unix)]
pub fn make_private_dir(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    let mode = fs::metadata(path)?.permissions().mode();
    if mode & 0o077 != 0 {
        fs::set_permissions(path, Permissions::from_mode(mode & 0o700))?;
    }
    Ok(())
}

/// Restricts access to a file to its owner, whoever could read it before.
#[cfg(unix)]
pub fn make_private_file(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(0o600))
}

/// Fails, since only Unix has such permissions.
#[cfg(not(unix))]
pub fn make_private_dir(path: &Path) -> io::Result<()> {
    make_private_file(path)
}

/// Fails, since only Unix has such permissions.
#[cfg(not(unix))]
pub fn make_private_file(path: &Path) -> io::Result<()> {
    let reason = format!("can't make {} private on this system", path.display());
    Err(io::Error::new(io::ErrorKind::Unsupported, reason))
}

/// Sets the mark of a gap if the store is missing or outdated. Opening the store destroys the signs of both.
pub fn mark_if_lost(dir: &DataDir) -> Result<GapMark, DataError> {
    let mark = GapMark::of(dir);
    let has_run =
        private_dir(dir.path()).join(PREKEYS).exists() || dir.path().join("bulletins.mark").exists();
    if has_run && !BulletinStore::exists(dir)? || BulletinStore::is_outdated(dir.path()) {
        mark.set()?;
    }
    Ok(mark)
}

/// Marks the gap in a recovered node's mail. Gives the node an empty store if its messages and their keys are both gone,
/// so that its next start doesn't ask for files that were lost with the disk.
pub fn replace_lost(dir: &DataDir) -> Result<(), DataError> {
    GapMark::of(dir).set()?;
    let private = private_dir(dir.path());
    if BulletinStore::exists(dir)? || private.exists() {
        return Ok(());
    }

    BulletinStore::open(dir)?;
    make_private_file(&BulletinStore::path(dir))
        .and_then(|()| make_private_dir(&private))
        .map_err(|error| DataError::Owner { path: private, error })
}

/// Checks that the stored bulletins, mail and gates in a data directory can be read. Creates nothing.
pub(crate) fn check(dir: &DataDir) -> Result<(), DataError> {
    if BulletinStore::exists(dir)? {
        BulletinStore::open(dir)?.read_mail(|_, _| {})?;
    }
    let private = private_dir(dir.path());
    for secrets in [PREKEYS, STORAGE_KEYS].map(|name| private.join(name)) {
        check_secrets(&secrets).map_err(|error| DataError::Owner { path: private.clone(), error })?;
    }
    Ok(())
}

/// Checks that the secrets in a directory can be read, if it exists.
fn check_secrets(dir: &Path) -> io::Result<()> {
    match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        entries => entries?.try_for_each(|entry| File::open(entry?.path()).map(drop)),
    }
}
