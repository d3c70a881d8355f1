//! The safeguard of a recent backup on another disk.
//!
//! No other copy has a solo node's key or a withheld entry. A restore finds the published copy through the backup's
//! settings, so a backup is also outdated once the copy has moved.

use std::path::{Path, PathBuf};

use jurat_api::{
    Trouble,
    Urgency::{self, Note, Warning},
    time::rfc3339_seconds,
};
use jurat_config::{BackupRecord, LastBackup, Service, is_same_disk, place_of_backups};
use jurat_engine::unix_millis;
use jurat_log::LeafIndex;
use jurat_text::Command;
use jurat_trust::MILLIS_PER_DAY;

use super::{Position, Safeguards};

/// Age at which the last backup is overdue, in days. The packaged timer makes one each day.
const MAX_BACKUP_DAYS: u64 = 2;

impl Safeguards<'_> {
    /// Checks that a backup has the node's key, and a solo log's entries up to the last withheld one.
    pub(super) fn content_of_backups(&self, withheld: Option<LeafIndex>) -> Option<Trouble> {
        let record = LastBackup::of(self.config).read();
        if self.position == Position::Solo {
            return self.of_solo_log(&record.unwrap_or_default(), withheld);
        }
        match record {
            None => Some(self.asking(
                self.urgency(),
                "there is no record of a backup, so a lost disk would cost this member its key",
                "",
            )),
            Some(BackupRecord { is_restored: true, .. }) => Some(self.since_restore()),
            // The others have the log, and the spare can replace the node. The operator may also copy backups away.
            Some(BackupRecord { off_disk: None, .. }) => Some(Note.of(
                "backup",
                "all backups were made on the node's own disk",
                "copy them to another disk or machine",
            )),
            Some(_) => None,
        }
    }

    /// Returns the problem of a solo log's withheld entry that is in no backup at all.
    #[must_use]
    pub fn of_withheld(&self, entry: LeafIndex) -> Option<Trouble> {
        let is_saved = entry.value() < LastBackup::of(self.config).size();
        (self.position == Position::Solo && !is_saved).then(|| self.content_of_backups(Some(entry)))?
    }

    /// A copy that has moved, and a withheld entry that is in no backup at all, need a person in any solo log.
    fn of_solo_log(&self, record: &BackupRecord, withheld: Option<LeafIndex>) -> Option<Trouble> {
        if record.is_outdated {
            let found = "the published copy may have moved since the last backup, so a restore would read the former \
                         one and lose all later entries";
            return Some(self.asking(Warning, found, ""));
        }

        let (urgency, lack) = match (withheld, record.off_disk) {
            (Some(entry), _) if entry.value() >= record.last => {
                (Warning, format!("no backup has the withheld entry {entry}"))
            }
            _ if record.is_restored => return Some(self.since_restore()),
            (_, None) => (self.urgency(), "no backup on another disk has this node's key".into()),
            (Some(entry), Some(size)) if entry.value() >= size => {
                (self.urgency(), format!("no backup on another disk has the withheld entry {entry}"))
            }
            _ => return None,
        };
        Some(self.asking(
            urgency,
            &format!("{lack}, and the log can't be restored without it"),
            &self.way_out(),
        ))
    }

    fn since_restore(&self) -> Trouble {
        self.asking(self.urgency(), "this node has made no backup since it was restored", "")
    }

    /// Checks that the last backup is recent.
    pub(super) fn age_of_backup(&self) -> Option<Trouble> {
        let made = LastBackup::of(self.config).read().filter(|record| !record.is_restored)?.made?;
        // A date in the future would hide every later failure.
        if unix_millis().abs_diff(made) <= MAX_BACKUP_DAYS * MILLIS_PER_DAY {
            return None;
        }
        let found =
            format!("a backup is overdue: the last one was made at {}", rfc3339_seconds(made / 1_000));
        let Some(Service { instance, .. }) = Service::of(self.dir) else {
            return Some(self.asking(
                self.urgency(),
                &found,
                "; make one each day (docs/operating.md, \"Backup\")",
            ));
        };
        let unit = format!("jurat-backup@{instance}");
        let remark = format!("; the daily one needs {unit}.timer, and the journal shows its failures");
        let mut problem = self.asking(self.urgency(), &found, &remark);
        problem.advice += &Command::new("journalctl").option("-u", unit, "UNIT").line();
        Some(problem)
    }

    /// Checks that the last backup has the key as it is encrypted at present.
    pub(super) fn key_in_backup(&self) -> Option<Trouble> {
        let file = LastBackup::of(self.config);
        file.read().filter(|record| !record.is_restored)?;

        // A key from elsewhere, such as a credential, may be written anew at each start.
        let key = &self.config.key;
        let modified = key.metadata().and_then(|key| key.modified()).ok();
        if key.parent() != file.0.parent() || modified <= file.modified() {
            return None;
        }
        let found =
            "the last backup is older than node.key, so it has the key with another passphrase or none";
        Some(self.asking(self.urgency(), found, "; then delete the older backups"))
    }

    /// Checks that the recorded backup is still there, if one is required.
    pub(super) fn vanished_backup(&self) -> Option<Trouble> {
        let place = LastBackup::of(self.config).read().filter(BackupRecord::has_vanished)?.place?;
        (self.urgency() == Warning).then(|| {
            let advice = format!("mount its disk, or {}", self.new_backup(&self.way_out()));
            Warning.of("backup", format!("the backup {} has vanished", place.display()), advice)
        })
    }

    /// Returns a problem that a new backup ends.
    fn asking(&self, urgency: Urgency, found: &str, remark: &str) -> Trouble {
        urgency.of("backup", found, self.new_backup(remark))
    }

    /// Returns the advice to make a backup, with a further remark before the command.
    fn new_backup(&self, remark: &str) -> String {
        let place = match place_of_backups(self.dir).as_deref().and_then(Path::parent) {
            Some(disk) if is_same_disk(disk, self.dir) => format!(" once {} is another disk", disk.display()),
            Some(_) => String::new(),
            None => " in a folder on another disk".into(),
        };
        let command = Command::new("jurat backup DIR").path(place_of_next_backup(self.dir), "BACKUP");
        format!("make a backup{place}{remark}:{}", command.line())
    }

    /// Names the settings that require a backup, for an operator who has another routine.
    fn way_out(&self) -> String {
        let keys = match (self.needs.backup, self.needs.safeguards) {
            (true, true) => "needs_backup and needs_safeguards",
            (true, false) => "needs_backup",
            (false, true) => "needs_safeguards",
            (false, false) => return String::new(),
        };
        format!("; if you take backups off this machine yourself, remove {keys} from node.toml")
    }
}

/// Returns the command that backs up the node in a directory.
pub fn backup_command(dir: &Path) -> Command {
    Command::new("jurat backup").path(dir, "DIR").path(place_of_next_backup(dir), "BACKUP")
}

/// Returns a free place for a node's backup: on the second disk, or else in the current directory.
fn place_of_next_backup(dir: &Path) -> PathBuf {
    // The command may run in another directory than this process, where only the time makes a name free.
    let dated = || format!("backup-{}", rfc3339_seconds(unix_millis() / 1_000).replace(':', "")).into();
    let first: PathBuf = place_of_backups(dir).map_or_else(dated, |folder| folder.join("first"));
    let mut place = first.clone();
    for number in 2..u16::MAX {
        if !place.exists() {
            break;
        }
        place = format!("{}-{number}", first.display()).into();
    }
    place
}
