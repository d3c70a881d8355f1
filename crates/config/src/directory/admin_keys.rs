//! The admin keys that a node's operator knows.
//!
//! In the log, a thief who takes a federation with a copy of `node.key` looks like an operator who moves its admin keys
//! off the node. But only the operator's commands run in the node's own directory, and they note the new keys there.
//!
//! The node's own key is listed for as long as the node should be an admin. The node strikes it off once it has left its
//! place to known keys alone, since their later changes don't pass through its directory.

use std::{
    fs::OpenOptions,
    io::{self, ErrorKind, Write as _},
    path::PathBuf,
};

use super::{
    layout::ADMIN_KEYS,
    replacement::{Kind, replace},
};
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

    /// Begins the list with the present admins, or else brings the line of the node's `own` key up to date.
    pub fn update(&self, own: &String, admins: &[String]) -> io::Result<()> {
        if !self.0.exists() {
            return replace(
                &self.0,
                format!("{HEADING}\n{}\n", admins.join("\n")).as_bytes(),
                Kind::Ordinary,
            )
            .map(drop);
        }
        let known = self.read()?;
        match (admins.contains(own), known.contains(own)) {
            (true, false) => self.add(std::slice::from_ref(own)),
            (false, true) if admins.iter().all(|key| known.contains(key)) => self.remove(own),
            _ => Ok(()),
        }
    }

    /// Returns the known keys, in lower case.
    pub fn read(&self) -> io::Result<Vec<String>> {
        Ok(self.text()?.lines().map(|line| line.trim().to_lowercase()).collect())
    }

    fn text(&self) -> io::Result<String> {
        Ok(String::from_utf8_lossy(&read_bounded(&self.0)?).into_owned())
    }

    fn remove(&self, key: &str) -> io::Result<()> {
        let text = self.text()?;
        let rest: String =
            text.split_inclusive('\n').filter(|line| !line.trim().eq_ignore_ascii_case(key)).collect();
        replace(&self.0, rest.as_bytes(), Kind::Ordinary).map(drop)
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
