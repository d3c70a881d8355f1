//! The one way in which a client replaces a file. A crash leaves the old content or the new.

use std::{
    fs::{self, File},
    hash::{BuildHasher as _, RandomState},
    io::{self, ErrorKind, Write as _},
    path::Path,
};

use super::directory_of;

/// The mode and owner of a file that is written. By default it keeps those of the file that it replaces, as far as the
/// system allows: a web server may have to read it, or nobody may.
#[derive(Debug, Clone, Copy, Default)]
pub struct Access {
    /// A mode in place of the old file's.
    pub mode: Option<u32>,
    /// The user who gets the file.
    pub owner: Owner,
    /// True if a link at the path is replaced. Otherwise it stays, and its target is replaced.
    pub replaces_link: bool,
}

/// The owner of a file that is written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Owner {
    /// The old file's, if the system allows that.
    #[default]
    IfAllowed,
    /// The old file's, or else nothing is written. A node that can't read its key doesn't start.
    Required,
    /// The old file's, or for a new file the directory's. Root must not take a user's settings from them.
    User,
}

/// Writes a file whole or not at all, and syncs it and its directory.
pub fn replace(path: &Path, content: &[u8], access: Access) -> io::Result<()> {
    let target = if access.replaces_link { None } else { path.canonicalize().ok() };
    let path = target.as_deref().unwrap_or(path);
    let old = path.symlink_metadata().ok().filter(fs::Metadata::is_file);

    // The name is short, since the file's own may just fit, and hidden, so that `attest -r` never logs it.
    let draft = directory_of(path).join(format!(".jurat-{:016x}", RandomState::new().hash_one(path)));
    let mut file = create(&draft, old.as_ref(), access)?;
    let written = set_access(&file, directory_of(path), old.as_ref(), access)
        .and_then(|()| file.write_all(content))
        .and_then(|()| file.sync_all());
    drop(file);
    if let Err(error) = written.and_then(|()| fs::rename(&draft, path)) {
        let _ = fs::remove_file(&draft);
        return Err(error);
    }
    sync_directory(directory_of(path))
}

/// Makes the names in a directory survive a power cut, on systems that can sync a directory.
pub fn sync_directory(dir: &Path) -> io::Result<()> {
    use ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    if cfg!(windows) {
        return Ok(());
    }
    match File::open(dir).and_then(|dir| dir.sync_all()) {
        Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => Ok(()),
        synced => synced,
    }
}

/// Creates the draft with its final mode, less the umask, since some file systems can't change a mode later.
#[cfg(unix)]
fn create(draft: &Path, old: Option<&fs::Metadata>, access: Access) -> io::Result<File> {
    use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};

    let mode = access.mode.or(old.map(fs::Metadata::mode)).unwrap_or(0o666);
    // Until the draft has the key's group, the writer's own group must not open it.
    let allowed = if access.owner == Owner::Required { 0o700 } else { 0o777 };
    File::options().write(true).create_new(true).mode(mode & allowed).open(draft)
}

/// Works on the open file, since the directory's owner could put a link in the draft's place.
#[cfg(unix)]
fn set_access(file: &File, dir: &Path, old: Option<&fs::Metadata>, access: Access) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};

    let draft = file.metadata()?;
    let is_for_user = access.owner == Owner::User && draft.uid() == 0;
    let is_required = access.owner == Owner::Required;
    let model = if old.is_none() && is_for_user { Some(dir.metadata()?) } else { old.cloned() };
    if let Some(model) = model.filter(|model| (model.uid(), model.gid()) != (draft.uid(), draft.gid()))
        && let Err(error) = fchown(file, Some(model.uid()), Some(model.gid()))
    {
        // A user may own a key without being in its group, which matters only if the group may read it.
        let loses_readers = model.uid() != draft.uid() || model.mode() & 0o070 != 0;
        if is_for_user || (is_required && loses_readers) {
            return Err(error);
        }
        // Only root may give a file away, but a member of its group can keep that.
        let _ = fchown(file, None, Some(model.gid()));
    }

    let mode = access.mode.or(old.map(fs::Metadata::mode)).map(|mode| mode & 0o7777);
    let Some(mode) = mode.filter(|mode| *mode != draft.mode() & 0o7777) else { return Ok(()) };
    match file.set_permissions(fs::Permissions::from_mode(mode)) {
        Err(error) if is_required => Err(error),
        // Some file systems have no modes. The draft is no more open than was asked for, so nothing leaks.
        _ => Ok(()),
    }
}

#[cfg(not(unix))]
fn create(draft: &Path, _: Option<&fs::Metadata>, _: Access) -> io::Result<File> {
    File::create_new(draft)
}

#[cfg(not(unix))]
#[expect(clippy::unnecessary_wraps, reason = "files have no modes or owners there")]
fn set_access(_: &File, _: &Path, _: Option<&fs::Metadata>, _: Access) -> io::Result<()> {
    Ok(())
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn a_file_keeps_its_mode_and_its_link_and_no_draft_stays() {
        let dir = tempfile::tempdir().unwrap();
        let [file, link, folder] = ["file", "link", "folder"].map(|name| dir.path().join(name));
        let state = |path: &Path| (fs::read(path).unwrap(), path.metadata().unwrap().mode() & 0o777);
        replace(&file, b"one", Access::default()).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o662)).unwrap();
        symlink(&file, &link).unwrap();

        replace(&link, b"two", Access::default()).unwrap();
        assert_eq!((state(&file), link.is_symlink()), ((b"two".into(), 0o662), true));
        replace(&link, b"three", Access { mode: Some(0o600), replaces_link: true, ..Access::default() })
            .unwrap();
        assert_eq!([state(&file), state(&link)], [(b"two".into(), 0o662), (b"three".into(), 0o600)]);

        fs::create_dir(&folder).unwrap();
        assert!(replace(&folder, b"four", Access::default()).is_err());
        assert_eq!(dir.path().read_dir().unwrap().count(), 3);
    }
}
