//! The backup of a solo log's withheld entry. The published copy loses the entry, so without one a restore would stop there.

use std::{
    env, io,
    path::{self, Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

use jurat_api::{Trouble, time::rfc3339_seconds};
use jurat_config::{LastBackup, is_same_disk, place_of_backups};
use jurat_log::LeafIndex;
use jurat_text::names;

use super::POLL;
use crate::shared::{advice, node_dir::NodeDir, output::Output};

/// Makes a backup on the second disk unless one there has the entry, and otherwise asks for one. The withholding may be
/// urgent, so it stays in any case.
pub(super) fn keep_restorable(node: &NodeDir, index: LeafIndex, output: Output) {
    // A backup has the node's key, so it goes only where the daily ones go.
    let folder =
        place_of_backups(&node.path).filter(|it| it.is_dir() && !is_same_disk(it, &node.config.data));
    if let Some(folder) = folder.filter(|_| !is_saved(node, index)) {
        output.complain(&match back_up(&node.path, &folder) {
            Ok(backup) => {
                format!("a restore needs the entry, so it is in the new backup {}", names::shown(&backup))
            }
            Err(error) => format!(
                "warning: a restore needs the entry, so make a backup in {}: {error}",
                names::shown(&folder)
            ),
        });
    }
    if let Some(Trouble { found, advice, .. }) = node.safeguards().and_then(|it| it.of_withheld(index)) {
        output.complain(&format!("warning: {found}: {}", advice::for_directory(&advice, &node.path)));
    }
}

fn is_saved(node: &NodeDir, index: LeafIndex) -> bool {
    LastBackup::of(&node.config)
        .read()
        .is_some_and(|record| record.off_disk > Some(index.value()) && !record.has_vanished())
}

/// Makes a backup as the packaged timer does, with its kind of name and as the folder's owner. The timer then deletes it
/// in its turn, so that an entry that is erased later doesn't stay in it for ever.
fn back_up(dir: &Path, folder: &Path) -> io::Result<PathBuf> {
    let dated = || folder.join(rfc3339_seconds(jurat_engine::unix_millis() / 1_000).replace(':', ""));
    let mut backup = dated();
    while backup.exists() {
        thread::sleep(POLL);
        backup = dated();
    }

    let mut command = Command::new(env::current_exe()?);
    command.arg("backup").args([path::absolute(dir)?, path::absolute(&backup)?]).stdout(Stdio::null());
    #[cfg(unix)]
    if rustix::process::geteuid().is_root() {
        use std::os::unix::{fs::MetadataExt as _, process::CommandExt as _};

        let owner = folder.metadata()?;
        // That user can't read root's settings.
        command.uid(owner.uid()).gid(owner.gid()).env("JURAT_CONFIG", "/dev/null");
    }
    if command.status()?.success() { Ok(backup) } else { Err(io::Error::other("this one has failed")) }
}
