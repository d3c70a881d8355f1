//! The losses of a node that is restored from a backup.

use std::{fs, path::Path};

use jurat_backup::checksums;
use jurat_config::{Config, Restored, Withheld, layout::VARIABLES};
use jurat_text::{Command, names};

use crate::{Failure, shared::output::Output};

/// Tells the operator what the node has forgotten, and what to do about it.
pub(crate) fn tell(restored: &Restored, dir: &Path, config: &Config, output: Output) -> Result<(), Failure> {
    let withheld = Withheld::read(&Withheld::path(config)).map_err(Failure::local)?;
    output.complain(&format!(
        "{} is restored from a backup of {}. It becomes the node, so it must be a copy of that backup",
        names::shown(dir),
        restored.time,
    ));
    output.complain_of(of_withheld(&withheld));
    output.complain_of(since_backup(dir, config));
    Ok(())
}

/// Names each entry that a restored node withholds.
pub(crate) fn of_withheld(withheld: &Withheld) -> impl Iterator<Item = String> {
    withheld.0.iter().map(|(index, reason)| format!("entry {index} stays withheld: {reason}"))
}

/// Returns the line about the withholdings after a backup.
pub(crate) fn of_withholdings(node: &Path) -> String {
    format!(
        "lost: later withholdings. The node will serve those entries, so before you start it, repeat for each:{}",
        Command::new("jurat log withhold")
            .path(node, "DIR")
            .placeholder("INDEX")
            .flag("--reason TEXT")
            .line()
    )
}

/// Returns a line for each thing, other than withholdings, that a backup can't give a node.
pub(crate) fn since_backup(backup: &Path, config: &Config) -> Vec<String> {
    let mut lines = vec!["lost: messages, files, gates, and later changes of the settings".to_owned()];
    if fs::read_dir(&config.witness).is_ok_and(|mut logs| logs.next().is_some()) {
        lines.push(
            "lost: later checkpoints that the node has witnessed. It could cosign a fork of them: tell the operators and \
             readers of those logs"
                .into(),
        );
    }
    if checksums::has_other_withheld(config) {
        lines.push(
            "warning: the withheld list was damaged or edited after the backup. Compare the entries that stay withheld \
             with your records, and correct them with 'jurat log withhold' before you start the node"
                .into(),
        );
    }
    if checksums::has_other_settings(backup, config) {
        lines.push(
            "warning: node.toml has changed since the backup. Unless you have edited it, it is damaged, and may lack \
             settings such as the published copy"
                .into(),
        );
    }
    if backup.join(VARIABLES).exists() {
        lines.push(format!(
            "the old node had the variables in {}, which no node reads: set them before you start this one",
            names::shown(&backup.join(VARIABLES))
        ));
    }
    lines
}
