//! The one list of the safeguards that a node lacks, for solo logs and members alike.
//!
//! | part | the node lists | `doctor` lists |
//! |---|---|---|
//! | [`Safeguards::of_registry`] | all, since the registry is public | what the node lists |
//! | [`Safeguards::of_files`] | those that need a person | all |
//! | [`Safeguards::of_key`] | none, since its list is public, and would show a thief where to go | all |
//! | [`Safeguards::of_other_disks`] | none, since such a disk may hang | all |
//!
//! A private log may do without safeguards, so most need a person only if `node.toml` requires them.

mod backups;
mod keys;

use std::path::Path;

use jurat_api::{
    Trouble,
    Urgency::{self, Note, Warning},
};
use jurat_backup::{BETTER_STORES, WITHOUT_CONDITIONS};
use jurat_client::key_file;
use jurat_config::{Config, is_same_disk, layout::UNCONDITIONAL};
use jurat_council::{CouncilHistory, Seat};
use jurat_engine::DiskSpace;
use jurat_log::LeafIndex;
use jurat_text::Command;

pub use self::backups::backup_command;
use super::problem_of_copy_disk;

/// The name of the check under which a solo log's safeguards are listed.
const SOLO_LOG: &str = "solo log";

/// The advice for the operator of a node that has lost its seat.
pub const RETRACTION: &str = "retract the \"jurat use\" line that you have published, unless a present member serves its \
    URL, and give your readers and writers one with a present member's URL";

/// A node's relation to its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Position {
    /// It keeps the log alone.
    Solo,
    /// It has a seat in a council.
    Member,
    /// It waits for a seat.
    Newcomer,
    /// It has lost its seat.
    Former,
    /// It copies the log.
    Follower,
}

impl Position {
    /// Returns the position of the node that has this seat in a history, or none.
    #[must_use]
    pub fn of_seat(history: &CouncilHistory, seat: Option<&Seat>) -> Self {
        match seat {
            None => Self::Newcomer,
            Some(Seat { left: Some(_), .. }) => Self::Former,
            Some(_) if history.council().size() == 1 => Self::Solo,
            Some(_) => Self::Member,
        }
    }
}

/// The safeguards without which a node needs a person.
#[derive(Debug, Clone, Copy)]
pub struct Needs {
    backup: bool,
    safeguards: bool,
}

impl Needs {
    /// Returns those that the settings require.
    #[must_use]
    pub const fn of(config: &Config) -> Self {
        Self { backup: config.needs_backup, safeguards: config.needs_safeguards }
    }
}

/// The facts that decide which safeguards a node should have. The advice says `DIR` for its directory.
#[derive(Debug)]
pub struct Safeguards<'a> {
    /// The node's directory.
    pub dir: &'a Path,
    /// Its settings.
    pub config: &'a Config,
    /// The safeguards that it requires.
    pub needs: Needs,
    /// Its relation to the log.
    pub position: Position,
}

impl Safeguards<'_> {
    /// Returns what the node's own files lack, given its last withheld entry and the space on the disk of its copy.
    #[must_use]
    pub fn of_files(&self, withheld: Option<LeafIndex>, copy_disk: Option<DiskSpace>) -> Vec<Trouble> {
        let mut lacking = Vec::from_iter(copy_disk.and_then(problem_of_copy_disk));
        match self.position {
            Position::Solo | Position::Member => {
                lacking.extend(self.content_of_backups(withheld));
                lacking.extend(self.age_of_backup());
            }
            Position::Former => {
                let found = "this node keeps serving what it has, but its readers get no later entries or withdrawals";
                lacking.push(Warning.of("readers", found, RETRACTION));
            }
            // A newcomer's backup would lack its seat.
            Position::Newcomer | Position::Follower => {}
        }
        lacking
    }

    /// Returns what the node's key lacks, in its own file and in the last backup.
    #[must_use]
    pub fn of_key(&self) -> Vec<Trouble> {
        match self.position {
            Position::Solo | Position::Member => {
                self.encryption().into_iter().chain(self.key_in_backup()).collect()
            }
            Position::Newcomer => Vec::from_iter(self.encryption()),
            Position::Former | Position::Follower => Vec::new(),
        }
    }

    /// Returns what is lacking on the disks that have the backups and the published copy.
    #[must_use]
    pub fn of_other_disks(&self) -> Vec<Trouble> {
        let mut lacking = Vec::new();
        if matches!(self.position, Position::Solo | Position::Member) {
            lacking.extend(self.vanished_backup());
        }
        if self.position == Position::Solo {
            lacking.extend(self.published_copy());
        }
        lacking
    }

    /// Returns the urgency of what a log for the public can't do without: its backups and its writers.
    #[must_use]
    pub const fn urgency(&self) -> Urgency {
        if self.needs.backup || self.needs.safeguards { Warning } else { Note }
    }

    /// Returns the name of a check, given the one that it has in a council.
    fn check(&self, in_council: &'static str) -> &'static str {
        if self.position == Position::Solo { SOLO_LOG } else { in_council }
    }

    fn encryption(&self) -> Option<Trouble> {
        let key = &self.config.key;
        if !key.is_file() || key_file::is_sealed(key) {
            return None;
        }
        let urgency = if self.needs.safeguards { Warning } else { Note };
        Some(urgency.of(
            self.check("key"),
            "the node's key is not encrypted, so a stolen disk or backup can act as this node",
            format!(
                "encrypt it, and give the service that passphrase (docs/operating.md, \"Key encryption\"):{}",
                Command::new("jurat passphrase DIR").line()
            ),
        ))
    }

    fn published_copy(&self) -> Vec<Trouble> {
        let config = self.config;
        let mut notes = Vec::new();
        let mut note = |found: &str, advice: &str| notes.push(Note.of(SOLO_LOG, found, advice));

        let advice = "publish it to another disk or a bucket: docs/mirrors.md, \"Publishing a log\"";
        match &config.publish {
            None => note("it has no published copy, so losing the disk between backups forks it", advice),
            Some(copy) if is_same_disk(&copy.to, &config.data) => {
                note("its published copy is on the node's own disk", advice);
            }
            Some(_) => {}
        }
        if config.is_synchronous() && config.data.join(UNCONDITIONAL).exists() {
            note(WITHOUT_CONDITIONS, BETTER_STORES);
        }
        let is_wanted = config.synchronous() == Some(true);
        if is_wanted && !config.is_synchronous() {
            note(
                "it can't start with both publish.synchronous and http.checkpoint_policy",
                "remove the policy, or set 'synchronous = false': docs/recovery.md, \"What you can lose\"",
            );
        } else if config.publish.is_some() && config.http.checkpoint_policy.is_none() && !is_wanted {
            note(
                "its copy is asynchronous, so losing the disk can lose the latest receipts",
                "set 'synchronous = true' under [publish] in node.toml, and restart the node",
            );
        }
        notes
    }
}
