//! The one way in which a node replaces a small file outside its store. A crash leaves the old content or the new.

use std::{
    fs::File,
    io::{self, ErrorKind, Write as _},
    path::Path,
};

/// The kind of file that is written, which decides who may read it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// It keeps the old file's mode. A link stays, and its target is replaced.
    Ordinary,
    /// Only the node's user may read it.
    Secret,
    /// Everyone may read it. It is locked before it gets its name, and until the returned file is closed.
    Locked,
}

/// Writes a file whole or not at all, and syncs it and its directory.
pub fn replace(path: &Path, content: &[u8], kind: Kind) -> io::Result<File> {
    let target = if kind == Kind::Ordinary { path.canonicalize().ok() } else { None };
    let path = target.as_deref().unwrap_or(path);
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));

    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    let mode = {
        use std::{fs::Permissions, os::unix::fs::PermissionsExt as _};
        let mode = match kind {
            Kind::Ordinary => path.metadata().ok().map(|old| old.permissions()),
            Kind::Secret => Some(Permissions::from_mode(0o600)),
            Kind::Locked => Some(Permissions::from_mode(0o644)),
        };
        builder.permissions(mode.clone().unwrap_or(Permissions::from_mode(0o666)));
        mode
    };
    let mut draft = builder.prefix(".jurat-").tempfile_in(dir)?;
    #[cfg(unix)]
    if let Some(mode) = mode {
        // This only undoes the umask, so a file system without modes may refuse it.
        let _ = draft.as_file().set_permissions(mode);
    }
    draft.write_all(content)?;
    draft.as_file().sync_all()?;
    if kind == Kind::Locked {
        draft.as_file().lock()?;
    }
    let file = draft.persist(path)?;

    match File::open(dir).and_then(|dir| dir.sync_all()) {
        // Windows and some network drives can't sync a directory.
        Err(error)
            if cfg!(windows) || matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => {}
        synced => synced?,
    }
    Ok(file)
}

#[cfg(all(test, unix))]
mod tests {
    use std::{
        fs::{self, Permissions},
        os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink},
    };

    use super::*;

    #[test]
    fn each_kind_gets_its_mode_and_no_draft_stays() {
        let dir = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|name| dir.path().join(name));
        let state = || (fs::read(&file).unwrap(), file.metadata().unwrap().mode() & 0o777);
        fs::write(&file, "").unwrap();
        fs::set_permissions(&file, Permissions::from_mode(0o662)).unwrap();
        symlink(&file, &link).unwrap();

        replace(&link, b"one", Kind::Ordinary).unwrap();
        assert_eq!((state(), link.is_symlink()), ((b"one".into(), 0o662), true));
        replace(&file, b"two", Kind::Secret).unwrap();
        assert_eq!(state(), (b"two".into(), 0o600));
        let _lock = replace(&file, b"three", Kind::Locked).unwrap();
        assert_eq!(state(), (b"three".into(), 0o644));
        assert!(File::open(&file).unwrap().try_lock().is_err());
        assert_eq!(dir.path().read_dir().unwrap().count(), 2);
    }
}
