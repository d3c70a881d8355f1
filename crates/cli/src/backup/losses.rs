//! The losses of a node that is restored from a backup.

use std::{fs, path::Path};

use jurat_server::{
    Config,
    internal::{Restored, Withheld},
};

use crate::{Failure, files, names, output::Output};

/// Tells the operator what the node has forgotten, and what to do about it.
pub(crate) fn tell(restored: &Restored, dir: &Path, config: &Config, output: Output) -> Result<(), Failure> {
    let withheld = Withheld::read(&Withheld::path(config)).map_err(Failure::unreachable)?.0.len();
    let dir = names::shown(dir);

    output.complain(&format!(
        "{dir} is restored from a backup of {}. It becomes the node, so it must be a copy of that backup",
        restored.time
    ));
    output.complain(&format!(
        "lost: later withholdings. The backup withholds {withheld} entries, and the node will serve all others: repeat \
         'jurat log withhold {dir} INDEX' before you start it"
    ));
    output.complain("lost: messages, files, gates, and later changes of the settings");
    if fs::read_dir(&config.witness).is_ok_and(|mut logs| logs.next().is_some()) {
        output.complain(
            "lost: later checkpoints that the node has witnessed. It could cosign a fork of them: tell the operators and \
             readers of those logs",
        );
    }
    Ok(())
}

/// Lets the node start.
pub(crate) fn accept(restored: &Restored) -> Result<(), Failure> {
    fs::remove_file(&restored.mark).map_err(|error| files::unwritable(&restored.mark, &error))?;
    files::sync_directory_of(&restored.mark)
}
