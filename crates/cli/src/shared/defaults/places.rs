//! The user's directories, and files in them that stay the user's when root writes them.

use std::{
    env,
    fs::{self, File, Metadata},
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
};

use crate::{Failure, shared::files};

/// Returns the path of the user's settings, and true if the environment names it.
pub(crate) fn config_path() -> Option<(PathBuf, bool)> {
    match env::var_os("JURAT_CONFIG").filter(|value| !value.is_empty()) {
        Some(path) => Some((path.into(), true)),
        None => Some((user_directory("XDG_CONFIG_HOME", ".config")?.join("config.toml"), false)),
    }
}

/// Returns this program's directory below an XDG variable, or else below its default in the home directory.
///
/// A relative path is ignored, as the XDG specification demands: a downloaded folder could supply what is found there.
pub(crate) fn user_directory(variable: &str, in_home: &str) -> Option<PathBuf> {
    let named = env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(named.or_else(|| Some(home()?.join(in_home)))?.join("jurat"))
}

pub(super) fn home() -> Option<PathBuf> {
    env::home_dir().filter(|home| home.is_absolute())
}

/// Returns true only if nothing is at a path. A link that leads nowhere, or a closed directory, may hide a file.
pub(crate) fn is_absent(path: &Path) -> bool {
    for place in path.ancestors() {
        match place.symlink_metadata() {
            Ok(_) => return place != path && place.exists(),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {}
            Err(_) => return false,
        }
    }
    true
}

/// Creates a directory with its parents. Each belongs to the owner of the one above it.
pub(crate) fn create_directory(dir: &Path) -> io::Result<()> {
    let is_missing = |place: &&Path| !place.as_os_str().is_empty() && !place.is_dir();
    let missing: Vec<&Path> = dir.ancestors().take_while(is_missing).collect();
    for place in missing.into_iter().rev() {
        match fs::create_dir(place) {
            Ok(()) => hand_over_directory(place)?,
            // Another command was faster.
            Err(_) if place.is_dir() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// The users who may read a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Readers {
    /// Those who could read the file that it replaces. A new file is as readable as any other.
    Usual,
    Owner,
}

/// Replaces a file, or the target of a link, whole or not at all. It keeps its owner; a new one gets its directory's.
pub(crate) fn replace(path: &Path, content: &[u8], readers: Readers) -> Result<(), Failure> {
    let target = path.canonicalize().unwrap_or_else(|_| path.into());
    let write = || -> io::Result<()> {
        let former = target.metadata().ok();
        let mut draft = match readers {
            Readers::Usual if former.is_none() => files::unsynced(&target, &[])?,
            _ => tempfile::NamedTempFile::with_prefix_in(".jurat-", files::directory_of(&target))?,
        };
        draft.write_all(content)?;
        if let Some(former) = &former
            && readers == Readers::Usual
        {
            draft.as_file().set_permissions(former.permissions())?;
        }
        hand_over(draft.as_file(), &former.map_or_else(|| files::directory_of(&target).metadata(), Ok)?)?;
        draft.as_file().sync_all()?;
        draft.persist(&target).map(drop).map_err(Into::into)
    };
    write().map_err(|error| files::unwritable(path, &error))
}

/// Gives a file that root has created to the owner of another.
#[cfg(unix)]
fn hand_over(file: &File, like: &Metadata) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt as _, fchown};

    let own = file.metadata()?;
    if own.uid() == 0 && rustix::process::geteuid().is_root() && (like.uid(), like.gid()) != (0, own.gid()) {
        fchown(file, Some(like.uid()), Some(like.gid()))?;
    }
    Ok(())
}

/// Works on open descriptors, since the user could put a link in the directory's place.
#[cfg(unix)]
fn hand_over_directory(dir: &Path) -> io::Result<()> {
    use rustix::fs::{Mode, OFlags, openat};

    let Some(name) = dir.file_name().filter(|_| rustix::process::geteuid().is_root()) else { return Ok(()) };
    let parent = File::open(files::directory_of(dir))?;
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    hand_over(&openat(&parent, name, flags, Mode::empty())?.into(), &parent.metadata()?)
}

#[cfg(not(unix))]
#[expect(clippy::unnecessary_wraps, reason = "files have no owners there")]
fn hand_over(_: &File, _: &Metadata) -> io::Result<()> {
    Ok(())
}

#[cfg(not(unix))]
#[expect(clippy::unnecessary_wraps, reason = "files have no owners there")]
fn hand_over_directory(_: &Path) -> io::Result<()> {
    Ok(())
}
