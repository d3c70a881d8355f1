//! The one table of a node's files. Backups, successors, root's handover and `docs/configuration.md` all follow it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use self::{
    Place::{Beside, Directory, InData, Named},
    Transfer::{Adapted, Merged, MirrorSettings, No, Whole},
};
pub use super::setting::Setting;
use crate::Config;

/// Name of the settings' file.
pub const SETTINGS: &str = "node.toml";
/// Name of the reverse proxy's configuration.
pub const PROXY: &str = "nginx.conf";
/// Name of the record of where the node last had its files.
pub const LAST_RUN: &str = "last-run";
/// Name of a backup's folder with the tiles of a solo log.
pub const BACKUP_LOG: &str = "backup-log";
/// Name of a backup's file with the settings that came from variables.
pub const VARIABLES: &str = "node.env";
/// Name of the mark of a restore that the inbox has yet to record.
pub(crate) const MAIL_GAP: &str = "mail-gap";
/// Name of the file with the date of a restore that the node has yet to publish.
pub(crate) const RESTORE_DATE: &str = "restored-at";
/// Name of the mark of a solo log whose bucket has no conditional writes.
pub const UNCONDITIONAL: &str = "unconditional-copy";
/// The files of a mirror that its sources can't supply.
pub const MIRROR_SETTINGS: [&str; 5] = ["policy", "sources", "peers", "api", "forks"];

/// The present council's policy.
pub const POLICY: Sibling = Sibling::OfCouncil("policy");
/// The mark of a backup.
pub const FROM_BACKUP: Sibling = Sibling::OfCouncil("from-backup");
/// The mark of a restored guest whose inbox has yet to record the gap.
pub const GUEST_MAIL_GAP: Sibling = Sibling::OfCouncil(MAIL_GAP);
/// The lock of the commands that change the withheld list.
pub const WITHHELD_LOCK: Sibling = Sibling::OfWitness("withheld.lock");
/// The indexes that `log withhold --undo` has released.
pub const RELEASED: Sibling = Sibling::OfWitness("released");
pub(crate) const WITHHELD: Sibling = Sibling::OfWitness("withheld");
pub(crate) const LAST_BACKUP: Sibling = Sibling::OfWitness("last-backup");
pub(crate) const LAST_STOP: Sibling = Sibling::OfWitness("last-stop");
/// The registry operations that the node submits again until they are decided.
pub const KEPT_OPERATIONS: Sibling = Sibling::OfWitness("kept-operations.json");
pub(crate) const NEW_COPY: Sibling = Sibling::OfWitness("new-copy");
pub(crate) const ADMIN_KEYS: Sibling = Sibling::OfCouncil("admin-keys");
pub(crate) const ENROLMENT: Sibling = Sibling::OfCouncil("enrolment.json");
/// The operator's request to call a solo log's invitation off.
pub const CALLED_OFF: Sibling = Sibling::OfCouncil("called-off");
pub(crate) const PREDECESSOR: Sibling = Sibling::OfCouncil("predecessor");
pub(crate) const NOT_CARRIED_OVER: Sibling = Sibling::OfCouncil("not-carried-over");

/// All files and folders of a node.
#[rustfmt::skip]
pub const FILES: &[NodeFile] = &[
    file(SETTINGS, Directory, "the settings").only_read().taken(Adapted, Adapted),
    file("node.key", Named(Setting::Key), "the seed of all the node's keys").only_read().secret().taken(Adapted, No),
    file("genesis.json", Named(Setting::Genesis), "the network's genesis").only_read().taken(Whole, No),
    file("council.json", Named(Setting::Council), "the council's history").taken(Whole, No),
    POLICY.file("the present council's policy").taken(Whole, Whole),
    file("checkpoint.policy", Named(Setting::CheckpointPolicy), "the required witnesses").only_read().taken(Whole, Whole),
    file("roots.pem", Named(Setting::Roots), "further root certificates").only_read().taken(Whole, Whole),
    file("publish.keys", Named(Setting::PublishKeys), "a bucket's keys").only_read().secret().taken(Whole, Whole),
    file("*", Named(Setting::PublishTo), "the published copy"),
    file("witness", Named(Setting::Witness), "the witness's records").taken(Whole, Whole),
    file("mirrors", Named(Setting::Mirrors), "copies of other logs").taken(MirrorSettings, MirrorSettings),
    ADMIN_KEYS.file("the admin keys that the operator knows").taken(Whole, No),
    ENROLMENT.file("a new member's first operations").only_read().taken(Whole, No),
    WITHHELD.file("the list of withheld entries").taken(Merged, Merged),
    RELEASED.file("the entries that were released from that list"),
    WITHHELD_LOCK.file("the lock of `log withhold`"),

    file(LAST_RUN, Directory, "the places that the node last used, and the size of its log"),
    file(LAST_RUN, InData, "that record, if the directory is read-only"),
    LAST_BACKUP.file("the record of the last backup").only_read(),
    LAST_STOP.file("the reason why the node stopped by itself"),
    KEPT_OPERATIONS.file("accepted operations without a receipt"),
    file("has-run-*", Beside(Setting::Key), "the mark of a key that has signed"),
    file("has-run-*", Beside(Setting::Witness), "that mark, if the key's folder is read-only"),
    NEW_COPY.file("the permission to start a solo log's copy in an empty place"),
    CALLED_OFF.file("the time up to which invitations are void").taken(Whole, No),
    PREDECESSOR.file("the node that this one replaces").taken(Whole, No),
    NOT_CARRIED_OVER.file("the mark of a successor that has not inherited yet").taken(Whole, No),
    file(PROXY, Directory, "the configuration for nginx").only_read().taken(Whole, Whole),
    file("*.member", Directory, "the request to found a council").only_read().taken(Adapted, No),
    file("*.change", Directory, "the request to join a council").only_read(),
    file(".node.toml.*", Directory, "settings that a successor had before it inherited").only_read(),
    file(".*.change.*", Directory, "earlier requests").only_read(),

    FROM_BACKUP.file("a backup's mark, which keeps it from starting").taken(Adapted, No),
    file(VARIABLES, Directory, "a backup's settings from variables").only_read().taken(Adapted, No),
    file(BACKUP_LOG, Directory, "a backup's copy of a solo log").taken(Adapted, No),

    // An old journal would make the node contradict its votes, and old keys would bring erased messages back.
    file("data", Named(Setting::Data), "the data directory"),
    file("data-of-*", Beside(Setting::Data), "data of another genesis"),
    file("log", InData, "the checkpoint and the tiles"),
    file("index*", InData, "the index, with dates and decisions"),
    file(UNCONDITIONAL, InData, "the mark of a bucket without conditional writes"),
    file("photos", InData, "the lists of photos"),
    file("journal", InData, "votes and waiting entries"),
    file("synced", InData, "the journal's length"),
    file("bulletins.redb", InData, "bulletins, messages and gates").secret(),
    file("bulletins.mark", InData, "the mark that shows an old `bulletins.redb`"),
    file(MAIL_GAP, InData, "the mark of a restore, until the inbox has recorded it"),
    GUEST_MAIL_GAP.file("that mark, for a guest"),
    file("owner", InData, "the keys and files of messages, and the owner's socket").secret(),
    file("addresses", InData, "the addresses that members announced"),
    file("evidence", InData, "proofs against members"),
    file("format", InData, "the data's format, network and owner"),
    file("lock", InData, "the lock of the running node"),
    file("staging", InData, "unfinished files"),
    file("recovering", InData, "the mark of an unfinished recovery"),
    file(RESTORE_DATE, InData, "the date of a restore, until the first start"),
    file("lost-*", InData, "files that a recovery set aside"),
    file("damaged", InData, "files that a repair set aside"),
];

/// A file or a folder of a node.
#[derive(Debug, Clone, Copy)]
pub struct NodeFile {
    /// Its name, in which `*` stands for any text. If a setting names the file, this is its name in a backup.
    pub name: &'static str,
    /// Its place.
    pub place: Place,
    /// Its content, in words.
    pub content: &'static str,
    /// True if only the operator and the node may read it.
    pub is_secret: bool,
    /// True if the running node never writes it.
    pub is_only_read: bool,
    /// The way in which a backup takes it.
    pub backup: Transfer,
    /// The way in which the node's successor takes it.
    pub successor: Transfer,
}

/// The place of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The directory with `node.toml`.
    Directory,
    /// The path in a setting.
    Named(Setting),
    /// The folder that contains the path in a setting.
    Beside(Setting),
    /// The data directory.
    InData,
}

/// The way in which a file gets into another directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transfer {
    /// It stays behind.
    No,
    /// It is copied, unless the other directory has it.
    Whole,
    /// The [`MIRROR_SETTINGS`] of each log are copied.
    MirrorSettings,
    /// Its withheld entries are added to those of the other directory.
    Merged,
    /// The command writes a version of its own.
    Adapted,
}

/// A file with a fixed name, beside one that every configuration names.
#[derive(Debug, Clone, Copy)]
pub enum Sibling {
    /// It lies beside the council's history, which no flag can move.
    OfCouncil(&'static str),
    /// It lies beside the witness's records, which outlast the data and must be writable.
    OfWitness(&'static str),
}

impl Sibling {
    /// Returns the file's path.
    pub fn path(self, config: &Config) -> PathBuf {
        match self {
            Self::OfCouncil(name) => config.council.with_file_name(name),
            Self::OfWitness(name) => config.witness.with_file_name(name),
        }
    }

    const fn file(self, content: &'static str) -> NodeFile {
        match self {
            Self::OfCouncil(name) => file(name, Beside(Setting::Council), content),
            Self::OfWitness(name) => file(name, Beside(Setting::Witness), content),
        }
    }
}

const fn file(name: &'static str, place: Place, content: &'static str) -> NodeFile {
    NodeFile { name, place, content, is_secret: false, is_only_read: false, backup: No, successor: No }
}

/// Returns the files that settings name.
pub fn named_files() -> impl Iterator<Item = (Setting, &'static NodeFile)> {
    FILES.iter().filter_map(|file| if let Named(setting) = file.place { Some((setting, file)) } else { None })
}

impl NodeFile {
    const fn secret(self) -> Self {
        Self { is_secret: true, ..self }
    }

    const fn only_read(self) -> Self {
        Self { is_only_read: true, ..self }
    }

    const fn taken(self, backup: Transfer, successor: Transfer) -> Self {
        Self { backup, successor, ..self }
    }

    /// Returns the file's path for the node in `dir`, or `None` if its setting is absent.
    pub fn path(&self, dir: &Path, config: &Config) -> Option<PathBuf> {
        Some(match self.place {
            Directory => dir.join(self.name),
            Named(setting) => setting.get(config)?.into(),
            Beside(setting) => setting.get(config)?.with_file_name(self.name),
            InData => config.data.join(self.name),
        })
    }

    /// Like [`path`](Self::path), but replaces a name with `*` by those of the existing files that match it.
    pub fn paths(&self, dir: &Path, config: &Config) -> Vec<PathBuf> {
        let Some(path) = self.path(dir, config) else { return Vec::new() };
        if matches!(self.place, Named(_)) || !self.name.contains('*') {
            return vec![path];
        }
        let entries = fs::read_dir(path.with_file_name(".")).into_iter().flatten().flatten();
        let names = entries.map(|entry| entry.file_name());
        names
            .filter(|name| is_match(self.name, &name.to_string_lossy()))
            .map(|name| path.with_file_name(name))
            .collect()
    }
}

fn is_match(pattern: &str, name: &str) -> bool {
    let Some((start, rest_of_pattern)) = pattern.split_once('*') else { return pattern == name };
    let Some(rest) = name.strip_prefix(start) else { return false };
    (0..=rest.len()).filter_map(|skipped| rest.get(skipped..)).any(|end| is_match(rest_of_pattern, end))
}
