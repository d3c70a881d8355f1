//! The admin keys that a node's operator knows.
//!
//! In the log, a thief who takes a federation with a copy of `node.key` looks like an operator who moves its admin keys
//! off the node. But only the operator's commands run in the node's own directory, and they note the new keys there.

use std::{
    fs::OpenOptions,
    io::{self, ErrorKind, Write as _},
    path::PathBuf,
};

use super::{council_files::replace, layout::ADMIN_KEYS};
use crate::{Config, config::read_bounded};

const HEADING: &str = "# The admin keys of this node's federation that you know, in hex.";

/// The file with the known admin keys, one on each line.
#[derive(Debug)]
pub struct KnownAdmins(PathBuf);

impl KnownAdmins {
    /// Returns the file of a node.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        Self(ADMIN_KEYS.path(config))
    }

    /// Begins the list with the present admins, unless it exists.
    pub(crate) fn begin(&self, admins: &[String]) {
        if !self.0.exists() {
            // The directory may be read-only. The node then only notes that it is no admin.
            let _ = replace(&self.0, format!("{HEADING}\n{}\n", admins.join("\n")).as_bytes());
        }
    }

    pub(crate) fn read(&self) -> Option<Vec<String>> {
        let text = read_bounded(&self.0).ok()?;
        Some(String::from_utf8_lossy(&text).lines().map(|line| line.trim().to_lowercase()).collect())
    }

    /// Adds keys in hex. A node that has no list yet will find them in the registry.
    pub fn add(&self, keys: &[String]) -> io::Result<()> {
        let mut options = OpenOptions::new();
        // Root may run this in a directory whose owner can plant links.
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::custom_flags(
            &mut options,
            rustix::fs::OFlags::NOFOLLOW.bits().cast_signed(),
        );
        match options.append(true).open(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            file => writeln!(file?, "\n{}", keys.join("\n")),
        }
    }
}
