//! The packaged timer's folder on the second disk. It is named after the node's directory, so a successor needs its own.

use std::{fs, io::ErrorKind, path::Path};

use jurat_config::place_of_backups;
use jurat_text::names;

use crate::{
    Failure,
    shared::{files, node_dir::NodeDir, output::Output},
};

/// Gives a successor a folder on the second disk if `former`, a node or its backup, has used that disk.
pub(crate) fn keep_disk(former: &Path, successor: &NodeDir, output: Output) {
    let Some(folder) = place_of_backups(&successor.path) else { return };
    let is_backup_there =
        std::path::absolute(former).is_ok_and(|former| former.starts_with(files::directory_of(&folder)));
    if !is_backup_there && !place_of_backups(former).is_some_and(|used| used.is_dir()) {
        return;
    }
    if use_second_disk(successor, output) {
        output.say(&format!("the new node's daily backups go to {}", names::shown(&folder)));
    }
}

/// Gives a node its folder on the second disk if a backup is to go there, as after a change of that disk.
pub(super) fn prepare_folder(node: &NodeDir, backup: &Path, output: Output) {
    if std::path::absolute(files::directory_of(backup)).ok() == place_of_backups(&node.path) {
        use_second_disk(node, output);
    }
}

/// Gives a node its folder on the second disk. Returns false if there is no such disk, or after a warning.
pub(crate) fn use_second_disk(node: &NodeDir, output: Output) -> bool {
    let Some(folder) = place_of_backups(&node.path) else { return false };
    let Err(failure) = create(&folder, node) else { return true };
    output.complain(&format!(
        "warning: {failure}. Create that folder for the node's user, or the daily backups stay on the node's own disk"
    ));
    false
}

#[cfg_attr(not(unix), expect(unused_variables, reason = "only Unix has owners"))]
fn create(folder: &Path, node: &NodeDir) -> Result<(), Failure> {
    let unwritable = |error| files::unwritable(folder, &error);
    match fs::create_dir(folder) {
        // The node's user may have planted a link, so root hands over only a folder that it has just made.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return Ok(()),
        created => created.map_err(unwritable)?,
    }
    #[cfg(unix)]
    crate::shared::handover::give_named(
        folder,
        &node.path.canonicalize().map_err(unwritable)?,
        &node.config,
    )?;
    Ok(())
}
