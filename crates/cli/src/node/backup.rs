//! `jurat backup`
//!
//! A backup is a node's directory without `data`. An old journal would make the node contradict its votes, and old keys
//! from `data/owner` would bring erased messages back.

mod copying;
mod examination;
mod interruption;
pub(crate) mod losses;
mod solo_log;
pub(crate) mod timer;

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_api::{Trouble, counts};
use jurat_backup::{MAX_FILE_BYTES, checksums, read_small, write_backup_record};
use jurat_client::time::rfc3339;
use jurat_config::{
    Config, LastBackup, Restored, is_same_disk,
    layout::{BACKUP_LOG, FROM_BACKUP, Setting, VARIABLES},
};
use jurat_engine::DiskSpace;
use jurat_server::problem_of_copy_disk;
use jurat_store::{DataDir, StdFs};
use jurat_text::{Command, names};
use serde::Serialize;

pub(crate) use self::{
    copying::{add_withheld, carry_over, sync_folders},
    examination::{Examined, KeyState, examine},
};
use self::{interruption::Interruption, solo_log::SoloLog};
use crate::{
    Failure,
    node::{council, init::steps},
    shared::{
        advice, files,
        keys::{
            key_text::KeyText,
            passphrase::{self, PassphraseArguments},
        },
        node_dir::{NodeDir, Settings, variables},
        output::Output,
        remains::{file_failure, kept_history},
    },
};

/// The mark's line in a backup that has tiles.
const HAS_TILES: &str = "It has the log's entries.";
/// The folder in which the packaged service looks for its nodes.
const SERVICE_FOLDER: &str = "/var/lib/jurat";
/// The name of the folder beside it in which the packaged timer keeps backups.
const TIMER_FOLDER: &str = "jurat-backups";
/// The beginning of the mark's line that names the node's directory.
const MADE_FROM: &str = "It was made from ";

/// Back up a node while it runs
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat backup council/node-1 node-1.backup\n\
    Copies the key, the settings, the council's history, the witness's records and the withheld list,\n\
    and the entries and dates of a solo log. It uses the node's own paths, and verifies the backup\n\
    before giving it its final name. 'jurat doctor' checks it again later. To restore the node, copy the\n\
    backup into its place and run 'jurat council rejoin'.")]
pub(crate) struct Arguments {
    /// The node's directory
    dir: PathBuf,
    /// The directory to create
    out: PathBuf,
    /// Encrypt the backup's key with the passphrase in this file's first line
    #[arg(long, value_name = "FILE")]
    new_passphrase_file: Option<PathBuf>,
    /// Read the key's passphrase from this file's first line; or set JURAT_PASSPHRASE. Without either, only the key's
    /// length is checked
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

/// The backup, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Saved {
    /// The new directory.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// The node's name.
    name: String,
    /// Time of the backup, in RFC 3339.
    time: String,
    /// True if the key is encrypted with a passphrase.
    sealed: bool,
    /// False if the key is encrypted and no passphrase was given, so that only its length was checked.
    key_checked: bool,
    /// The number of copied entries of a solo log; null for other nodes.
    log_size: Option<u64>,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { dir, out, .. } = arguments;
    let settings = Settings::read(dir)?;
    let node = NodeDir::confirmed(dir)?;
    let config = &node.config;
    Restored::check(config)
        .map_err(|error| Failure::Local(advice::for_directory(&error.to_string(), dir)))?;
    timer::prepare_folder(&node, out, output);
    check_place(config, out)?;

    let mut key = KeyText::read(&config.key)?;
    let mut passphrase = PassphraseArguments::of(arguments.passphrase_file.clone()).given_for(&config.key)?;
    if let Some(file) = &arguments.new_passphrase_file {
        let secret = key.open(passphrase.as_deref().map(Vec::as_slice))?;
        let new = passphrase::read_new(Some(file))?;
        key = KeyText::encode(&config.key, &secret, Some(&new))?;
        passphrase = Some(new);
    }

    // The backup gets its name once it is whole, and only its owner can enter it.
    let interruption = Interruption::catch()?;
    let unwritable = |error: io::Error| files::unwritable(out, &error);
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let staging = builder.prefix(".jurat-").tempdir_in(files::directory_of(out)).map_err(unwritable)?;

    let made = jurat_engine::unix_millis();
    let time = rfc3339(made);
    let mut mark = format!(
        "{time}\nThis is a backup. To restore the node, run 'jurat council rejoin' on a copy of it.\n{}\n",
        made_from(dir)
    );
    let copied = copy_settings(settings, &node, staging.path())?;
    if config.follow.is_none() {
        let history = kept_history(&copied)?;
        if history.council().size() == 1 {
            let network = history.genesis().network();
            let log = SoloLog { node: &node, network, interruption: &interruption };
            log.copy(&staging.path().join(BACKUP_LOG), output)?;
        }
    }
    if staging.path().join(BACKUP_LOG).exists() {
        mark = format!("{mark}{HAS_TILES}\n");
    }
    mark += &checksums::lines(staging.path(), &copied).map_err(file_failure)?;
    files::write_whole(&FROM_BACKUP.path(&copied), mark.as_bytes())?;
    // The key comes last, so that a killed command hardly ever leaves it behind.
    files::write_new_private(&copied.key, key.as_bytes())?;

    let examined = examine(staging.path(), passphrase.as_deref().map(Vec::as_slice), Some(&interruption))
        .and_then(|examined| check_owner(config, &examined).map(|()| examined));
    interruption.check()?;
    let examined = examined.map_err(|failure| unusable(failure, staging.path()))?;
    sync_folders(staging.path())?;
    fs::rename(staging.path(), out).map_err(unwritable)?;
    files::sync_directory_of(out)?;
    let is_first = LastBackup::of(config).read().is_none() && !examined.lacks_seat;
    // A newcomer's backup doesn't know of its seat yet.
    if config.follow.is_none()
        && (examined.log.is_some() || !examined.lacks_seat)
        && let Err(failure) = record_new(&node, out, examined.log.map(|log| log.size), made)
    {
        output.complain(&format!("warning: the node won't know of this backup: {failure}"));
    }

    output.complain_of(
        examined.doubts().into_iter().map(|(_, doubt)| format!("warning about the backup: {doubt}")),
    );
    // The backups often share that disk.
    if let Some(Trouble { found, advice, .. }) = low_copy_disk(config) {
        output.complain(&format!("warning: {found}; {advice}"));
    }
    let saved = Saved {
        dir: out.clone(),
        name: examined.name,
        time,
        sealed: examined.key != KeyState::Plain,
        key_checked: examined.key != KeyState::Unopened,
        log_size: examined.log.map(|log| log.size),
    };
    output.result(&saved, || describe(&saved));
    if is_first && let Some(left) = council::steps_after_backup(&node) {
        output.say(&steps::describe(&left));
    }
    Ok(())
}

/// Returns the problem of a published copy in a directory whose disk is low.
pub(crate) fn low_copy_disk(config: &Config) -> Option<Trouble> {
    let disk = DiskSpace::of(Setting::PublishTo.get(config)?)?;
    let problem = problem_of_copy_disk(disk)?;
    Some(Trouble { found: format!("{}: {} MiB are free", problem.found, disk.free >> 20), ..problem })
}

/// Returns true for a backup that the packaged timer has put on the node's own disk. Nobody is there to take it away, so
/// it must not end the request for a backup of a withheld entry.
fn stays_on_disk(backup: &Path, config: &Config) -> bool {
    backup.ancestors().nth(2).is_some_and(|folder| folder.ends_with(TIMER_FOLDER))
        && is_on_own_disk(backup, config)
}

fn is_on_own_disk(backup: &Path, config: &Config) -> bool {
    // A member has no data before its first start.
    is_same_disk(backup, if config.data.exists() { &config.data } else { &config.key })
}

/// Tells a node of a new backup, with its time, and its number of entries if it has the log.
fn record_new(node: &NodeDir, backup: &Path, size: Option<u64>, made: u64) -> Result<(), Failure> {
    let config = &node.config;
    let mut record = LastBackup::of(config).read().unwrap_or_default();
    record.made = Some(made);
    record.is_restored = false;
    if size.is_none() || !stays_on_disk(backup, config) {
        record.last = size.unwrap_or(0);
        record.is_outdated = false;
    }

    let is_off_disk = !is_on_own_disk(backup, config);
    if is_off_disk {
        record.off_disk = Some(record.last);
    }
    if is_off_disk || record.off_disk.is_none() {
        record.place = backup.canonicalize().ok();
    }
    Ok(write_backup_record(config, &record)?)
}

/// Returns true if a backup lies where a node was or is expected, as it does during a restoration.
pub(crate) fn is_in_place_of_node(dir: &Path, restored: &Restored) -> bool {
    let is_served = dir.canonicalize().is_ok_and(|dir| dir.parent() == Some(Path::new(SERVICE_FOLDER)));
    is_served || dir.join("data").exists() || has_line(restored, &made_from(dir))
}

fn has_line(restored: &Restored, wanted: &str) -> bool {
    let mark = read_small(&restored.mark, MAX_FILE_BYTES).ok().flatten().unwrap_or_default();
    String::from_utf8_lossy(&mark).lines().any(|line| line == wanted)
}

fn made_from(dir: &Path) -> String {
    format!("{MADE_FROM}{}", dir.canonicalize().as_deref().unwrap_or(dir).display())
}

/// Checks that the key is the one with which the node has run. A running node has its key in memory, and wouldn't notice.
fn check_owner(config: &Config, examined: &Examined) -> Result<(), Failure> {
    match (DataDir::owner(&StdFs, &config.data), &examined.link) {
        (Some(owner), Some(link)) if owner.key() != link => Err(Failure::Local(format!(
            "node.key is not the key to which {} belongs",
            names::shown(&config.data)
        ))),
        _ => Ok(()),
    }
}

/// Explains a copy that has failed its check, without the name of its hidden folder.
fn unusable(failure: Failure, staging: &Path) -> Failure {
    let folder = names::shown(&staging.join(""));
    Failure::local(
        failure
            .map(|reason| {
                format!(
                    "no backup was made, since it couldn't restore the node: {}",
                    reason.replace(&folder, "")
                )
            })
            .message(),
    )
}

fn check_place(config: &Config, out: &Path) -> Result<(), Failure> {
    let shown = names::shown(out);
    if out.exists() && !fs::read_dir(out).is_ok_and(|mut entries| entries.next().is_none()) {
        return Err(Failure::Local(format!("{shown} is there already: give each backup a name of its own")));
    }

    // Web servers are pointed at most of these folders, and the others would be copied into themselves.
    let folder = files::directory_of(out);
    let parent = folder.canonicalize().map_err(|error| {
        Failure::from(files::unwritable(out, &error))
            .map(|reason| format!("{reason}; is {} there?", names::shown(folder)))
    })?;
    let published = config.publish.iter().map(|publish| &publish.to);
    let mut own = published.chain([&config.data, &config.mirrors, &config.witness]);
    if own.any(|folder| folder.canonicalize().is_ok_and(|folder| parent.starts_with(folder))) {
        return Err(Failure::Usage(format!(
            "{shown} is among the files that the node keeps or publishes: choose another place"
        )));
    }
    Ok(())
}

/// Copies all small files but the key. Returns the configuration of the copy.
fn copy_settings(mut settings: Settings, node: &NodeDir, to: &Path) -> Result<Config, Failure> {
    settings.localise(&node.config)?;
    settings.write(to)?;
    let copied = NodeDir::as_written(to)?;
    carry_over(node, &copied, |file| file.backup)?;

    // It has a founder's addresses, which the history lacks.
    let member_file = format!("{}.member", node.config.name);
    copying::copy(&node.path.join(&member_file), &to.join(&member_file))?;

    let variables = variables();
    if !variables.is_empty() {
        files::write_whole(&to.join(VARIABLES), variables.as_bytes())?;
    }
    Ok(copied.config)
}

fn describe(saved: &Saved) -> String {
    let entries = match saved.log_size {
        Some(0) => ", without entries: make another once the log has some".into(),
        Some(size) => format!(", with {}", counts::entries(size)),
        None => String::new(),
    };
    let key = match (saved.sealed, saved.key_checked) {
        (true, true) => "its key is sealed: keep the passphrase in another place",
        (true, false) => &format!(
            "its key is sealed, and was not opened. Check it with the passphrase:{}",
            Command::new("jurat doctor").path(&saved.dir, "BACKUP").flag("--passphrase-file FILE").line()
        ),
        _ => {
            "its key is not sealed, so whoever has the backup can act as the node; --new-passphrase-file seals it"
        }
    };
    format!("{}: backup of {} as of {}{entries}\n{key}", names::shown(&saved.dir), saved.name, saved.time)
}
