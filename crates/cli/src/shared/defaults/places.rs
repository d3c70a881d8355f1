//! The user's directories, and files in them that stay the user's when root writes them.

use std::{
    env, fs,
    io::{self, ErrorKind},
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
fn user_directory(variable: &str, in_home: &str) -> Option<PathBuf> {
    let named = env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(named.or_else(|| Some(home()?.join(in_home)))?.join("jurat"))
}

pub(crate) fn state_directory() -> Option<PathBuf> {
    user_directory("XDG_STATE_HOME", ".local/state")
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
    let mode = (readers == Readers::Owner).then_some(0o600);
    let access = files::Access { mode, owner: files::Owner::User, replaces_link: false };
    Ok(files::replace(path, content, access).map_err(|error| files::unwritable(path, &error))?)
}

/// Gives a directory that root has created to the owner of the one above it. It works on open descriptors, since the user
/// could put a link in the directory's place.
#[cfg(unix)]
fn hand_over_directory(dir: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt as _, fchown};

    use rustix::fs::{Mode, OFlags, openat};

    let Some(name) = dir.file_name().filter(|_| rustix::process::geteuid().is_root()) else { return Ok(()) };
    let parent = fs::File::open(files::directory_of(dir))?;
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let created = fs::File::from(openat(&parent, name, flags, Mode::empty())?);
    let (own, above) = (created.metadata()?, parent.metadata()?);
    if own.uid() == 0 && (above.uid(), above.gid()) != (0, own.gid()) {
        fchown(&created, Some(above.uid()), Some(above.gid()))?;
    }
    Ok(())
}

#[cfg(not(unix))]
#[expect(clippy::unnecessary_wraps, reason = "files have no owners there")]
fn hand_over_directory(_: &Path) -> io::Result<()> {
    Ok(())
}
