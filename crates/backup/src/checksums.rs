//! The checksums in a backup's mark. They cover the files that still parse if they are cut short.

use std::{fs, path::Path};

use jurat_config::{
    Config, Withheld,
    layout::{FROM_BACKUP, SETTINGS},
};
use jurat_crypto::Digest;
use jurat_os::files;

use crate::node_files::{MAX_FILE_BYTES, NodeFileError, read_small, read_withheld};

const WITHHELD: &str = "withheld";

/// Returns the lines for the mark of a new backup.
pub fn lines(dir: &Path, config: &Config) -> Result<String, NodeFileError> {
    Ok(settings_line(dir)? + &withheld_line(&read_withheld(config)?))
}

/// Returns true if a directory comes from a backup whose settings were different.
pub fn has_other_settings(dir: &Path, config: &Config) -> bool {
    settings_line(dir).is_ok_and(|line| contradicts(config, SETTINGS, &line))
}

/// Returns true if a node comes from a backup whose withheld list was different.
pub fn has_other_withheld(config: &Config) -> bool {
    read_withheld(config).is_ok_and(|withheld| contradicts(config, WITHHELD, &withheld_line(&withheld)))
}

/// Replaces a node's withheld list. If it comes from a backup, a checksum that was right stays right.
pub fn write_withheld(withheld: &Withheld, config: &Config) -> Result<(), NodeFileError> {
    let old_line = withheld_line(&read_withheld(config)?);
    files::write_whole(&Withheld::path(config), withheld.to_text().as_bytes())?;
    let mark = read_mark(config);
    if !mark.contains(&old_line) {
        return Ok(());
    }
    Ok(files::write_whole(
        &FROM_BACKUP.path(config),
        mark.replace(&old_line, &withheld_line(withheld)).as_bytes(),
    )?)
}

fn contradicts(config: &Config, name: &str, line: &str) -> bool {
    let mark = read_mark(config);
    mark.contains(&label(name)) && !mark.contains(line)
}

fn read_mark(config: &Config) -> String {
    fs::read_to_string(FROM_BACKUP.path(config)).unwrap_or_default()
}

fn settings_line(dir: &Path) -> Result<String, NodeFileError> {
    Ok(line(SETTINGS, &read_small(&dir.join(SETTINGS), MAX_FILE_BYTES)?.unwrap_or_default()))
}

fn withheld_line(withheld: &Withheld) -> String {
    line(WITHHELD, withheld.to_text().as_bytes())
}

fn line(name: &str, content: &[u8]) -> String {
    format!("{}{}\n", label(name), Digest::of(content))
}

fn label(name: &str) -> String {
    format!("SHA256 ({name}) = ")
}
