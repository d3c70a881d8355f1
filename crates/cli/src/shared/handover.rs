//! Files that root writes for a node go to the node's user, who could not open them otherwise.
//!
//! That user can edit `node.toml` and plant links. So a file changes hands only if it has a single name, in a directory
//! that the user owns, and every step works on open descriptors.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{MetadataExt as _, fchown, lchown},
    },
    path::{Path, PathBuf},
};

use clap::ArgMatches;
use jurat_config::{
    Config,
    layout::{FILES, Place},
};
use jurat_text::names;
use rustix::{
    fs::{Dir, Mode, OFlags, openat},
    process::geteuid,
};

use crate::{
    Failure,
    shared::{files::directory_of, node_dir::NodeDir, output::Output},
};

/// Name of the directory in which the package's service keeps its nodes.
const STATE_DIRECTORY: &str = "jurat";
/// Maximum depth of a node's folders. Those of a mirror's tiles are the deepest.
const MAX_DEPTH: usize = 16;

/// The directory of a node in which root runs a command. Its files change hands before and after the command.
pub(crate) struct Handover(PathBuf);

impl Handover {
    /// Begins a handover if this is root, and the command writes a node's files.
    pub(crate) fn begin(matches: &ArgMatches) -> Option<Self> {
        let (command, arguments) = matches.subcommand().filter(|_| geteuid().is_root())?;
        let (action, arguments) = arguments.subcommand().unwrap_or(("", arguments));
        let writes = match (command, action) {
            ("run", _) => !arguments.get_flag("check"),
            ("log", "fsck") => arguments.get_flag("repair"),
            ("log", action) => matches!(action, "withhold" | "prune"),
            ("council", action) => {
                matches!(action, "prepare" | "accept" | "join" | "replace" | "rejoin" | "cancel")
            }
            ("init" | "witness" | "mirror" | "peer", action) => !matches!(action, "list" | "keys"),
            _ => false,
        };
        let handover = Self(arguments.try_get_one::<PathBuf>("dir").ok()?.filter(|_| writes)?.clone());
        handover.apply();
        Some(handover)
    }

    fn apply(&self) {
        let Ok(dir) = self.0.canonicalize() else { return };
        let Ok(written) = NodeDir::as_written(&dir) else { return };
        // A new node's files are where `node.toml` says, whatever the variables.
        let moved = NodeDir::in_force(&dir).ok().filter(|node| node.config != written.config);
        moved.iter().chain([&written]).for_each(Self::give_files);
    }

    fn give_files(NodeDir { path: dir, config, .. }: &NodeDir) {
        let Some(user) = user_of(dir, config) else { return };

        let mut paths = Vec::from_iter(state_directory(dir).map(|_| (dir.clone(), 0)));
        for file in FILES.iter().filter(|file| file.place != Place::InData) {
            for path in file.paths(dir, config) {
                let Ok(found) = path.metadata() else { continue };
                // An operator may keep the settings from the service on purpose, and let it only read them.
                if file.is_only_read && is_shared_with(&found, &user) {
                    continue;
                }
                // A link may lead to a volume, which is the user's already.
                let may_follow = !file.is_only_read && found.uid() == user.uid();
                let path = if may_follow { path.canonicalize().unwrap_or(path) } else { path };
                paths.push((path, MAX_DEPTH));
            }
        }

        for (path, depth) in paths {
            if let (Ok(parent), Some(name)) = (File::open(directory_of(&path)), path.file_name())
                && let Err(error) = give(&parent, name, &user, depth)
            {
                let (path, user) = (names::shown(&path), user.uid());
                Output::new(false).complain(&format!("warning: can't give {path} to user {user}: {error}"));
            }
        }
    }
}

impl Drop for Handover {
    fn drop(&mut self) {
        self.apply();
    }
}

fn state_directory(dir: &Path) -> Option<&Path> {
    dir.parent().filter(|parent| parent.ends_with(STATE_DIRECTORY))
}

/// Returns a directory of the node's user, unless that is root.
fn user_of(dir: &Path, config: &Config) -> Option<fs::Metadata> {
    let places = [&*config.data, dir].into_iter().chain(state_directory(dir));
    places.filter_map(|place| place.metadata().ok()).find(|found| found.uid() != 0)
}

/// Gives a node's user an empty directory that root has chosen for the node, wherever it is.
pub(crate) fn give_named(empty: &Path, dir: &Path, config: &Config) -> Result<(), Failure> {
    match user_of(dir, config) {
        Some(user) if geteuid().is_root() => {
            lchown(empty, Some(user.uid()), Some(user.gid())).map_err(|error| {
                Failure::Local(format!("can't give {} to user {}: {error}", names::shown(empty), user.uid()))
            })
        }
        _ => Ok(()),
    }
}

fn is_shared_with(file: &fs::Metadata, user: &fs::Metadata) -> bool {
    file.mode() & if file.gid() == user.gid() { 0o040 } else { 0o004 } != 0
}

/// Gives root's file or folder to the owner of `user`, with everything down to a depth.
fn give(parent: &File, name: &OsStr, user: &fs::Metadata, depth: usize) -> io::Result<()> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    // Links, sockets and missing files can't be opened, and need no owner.
    let Ok(file) = openat(parent, name, flags, Mode::empty()).map(File::from) else { return Ok(()) };
    let found = file.metadata()?;

    let is_plain = found.is_dir() || (found.is_file() && found.nlink() == 1);
    if found.uid() == 0 && is_plain && parent.metadata()?.uid() == user.uid() {
        fchown(&file, Some(user.uid()), Some(user.gid()))?;
    } else if found.uid() != user.uid() {
        return Ok(());
    }

    if found.is_dir() && depth > 0 {
        for entry in Dir::read_from(&file)? {
            let entry = entry?;
            let name = OsStr::from_bytes(entry.file_name().to_bytes());
            if !matches!(name.as_bytes(), b"." | b".." | b"lost+found") {
                give(&file, name, user, depth - 1)?;
            }
        }
    }
    Ok(())
}
