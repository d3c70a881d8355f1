//! Disks that are full, and disks that are lost.

use std::{fs, path::PathBuf};

use rustix::{
    fs::statvfs,
    process::{Resource, Rlimit, prlimit},
};

use super::network::{tool, try_tool};
use crate::council::{Council, Place};

/// Size of the disk when it is not full. It takes memory only for data that is written.
const ROOM: &str = "4g";
/// Number of bytes that can still be written to a full disk: less than a second's load.
const SLACK: u64 = 64 * 1024;
/// Size of a file beyond which writes fail on a shared disk, in bytes.
const LONGEST_FILE: u64 = 4096;

/// The disk of one member.
#[derive(Debug)]
pub(super) enum Disk {
    /// A file system in memory, at the member's data directory.
    Small(PathBuf),
    /// The disk that all members share. There a running process can be kept from writing long files.
    Shared,
}

impl Disk {
    /// Mounts a small disk for a member that has not run yet. This requires a mount namespace of the run's own.
    pub(super) fn mount(data: PathBuf) -> Self {
        fs::create_dir(&data).expect("a directory");
        tool("mount", &format!("-t tmpfs -o size={ROOM},mode=700 tmpfs {}", data.display()));
        Self::Small(data)
    }

    /// Makes the writes of a member's running node fail soon.
    pub(super) fn fill(&self, council: &Council, member: usize) {
        match self {
            Self::Small(data) => {
                let mut slack = SLACK;
                // A disk can't become smaller than its content, and the node goes on writing.
                while self.resize(&(used(data) + slack).to_string()).is_err() {
                    slack += SLACK;
                }
            }
            Self::Shared => {
                let limit = Rlimit { current: Some(LONGEST_FILE), maximum: Some(LONGEST_FILE) };
                prlimit(Some(council.pid(member)), Resource::Fsize, limit).expect("a limit is set");
            }
        }
    }

    /// Makes room again. On a shared disk a new process has no limit.
    pub(super) fn make_room(&self) {
        self.resize(ROOM).expect("the disk grows");
    }

    fn resize(&self, size: &str) -> Result<(), String> {
        match self {
            Self::Small(data) => try_tool("mount", &format!("-o remount,size={size} {}", data.display())),
            Self::Shared => Ok(()),
        }
    }

    /// Returns a place where a write beyond the limit is an error for the node and does not kill it.
    pub(super) fn place_without_namespaces() -> Place {
        let words = ["sh", "-c", "trap '' XFSZ; exec \"$@\"", "sh"];
        Place { under: words.map(Into::into).to_vec(), ..Place::default() }
    }
}

/// Returns the number of used bytes on the disk.
fn used(data: &PathBuf) -> u64 {
    let found = statvfs(data).expect("the disk is there");
    (found.f_blocks - found.f_bfree) * found.f_frsize
}

/// Removes all data of a stopped member. The directory itself may be a mount, and stays. The record that the member
/// has run is removed too, as if its key were restored from a backup.
pub(super) fn wipe(data: &PathBuf) {
    let list = |dir: &PathBuf| fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry"));
    let marks = list(&data.with_file_name("."))
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("has-run-"));
    for at in list(data).chain(marks).map(|entry| entry.path()) {
        let removed = if at.is_dir() { fs::remove_dir_all(&at) } else { fs::remove_file(&at) };
        removed.expect("it is removed");
    }
}
