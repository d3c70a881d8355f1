//! `jurat backup`
//!
//! A backup is a node's directory without `data`. An old journal would make the node contradict its votes, and old keys
//! from `data/owner` would bring erased messages back.

pub(crate) mod losses;

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_client::{key_file, time::rfc3339};
use jurat_server::{
    Config,
    internal::{Restored, Withheld},
};
use serde::Serialize;
use toml::de::{DeTable, DeValue};

use crate::{Failure, files, log_source::LogArguments, names, output::Output, remains::kept_history};

/// The folder in a backup with the tiles of a solo log.
pub(crate) const TILES: &str = "backup-log";
/// The files of a mirror that its sources can't supply.
const MIRROR_SETTINGS: [&str; 5] = ["policy", "sources", "peers", "api", "forks"];
/// Maximum size of a configuration, in bytes.
const MAX_CONFIG_BYTES: usize = 16 << 20;

/// Back up a node while it runs
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat backup council/node-1 node-1.backup\n\
    Copies the key, the settings, the council's history, the witness's records and the withheld list, and the\n\
    entries of a solo log. To restore the node, copy the backup into its place and run 'jurat council rejoin'.")]
pub(super) struct Arguments {
    /// The node's directory, with its node.toml
    dir: PathBuf,
    /// The directory to make
    out: PathBuf,
}

/// The backup, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Saved {
    /// The new directory.
    #[serde(serialize_with = "crate::names::serialize")]
    dir: PathBuf,
    /// The node's name.
    name: String,
    /// Time of the backup, in RFC 3339.
    time: String,
    /// True if the key is sealed with a passphrase.
    sealed: bool,
    /// The number of copied entries of a solo log; null for other nodes.
    log_size: Option<u64>,
}

/// A file or folder that the configuration names: the path of its key there, its name in the backup, and its place.
type Part<'c> = (&'static [&'static str], &'static str, Option<&'c PathBuf>);

fn parts(config: &Config) -> [Part<'_>; 8] {
    [
        (&["key"], "node.key", Some(&config.key)),
        (&["genesis"], "genesis.json", Some(&config.genesis)),
        (&["council"], "council.json", Some(&config.council)),
        (&["witness"], "witness", Some(&config.witness)),
        (&["mirrors"], "mirrors", None),
        (&["http", "checkpoint_policy"], "checkpoint.policy", config.http.checkpoint_policy.as_ref()),
        (&["outgoing", "roots"], "roots.pem", config.outgoing.roots.as_ref()),
        (
            &["publish", "keys"],
            "publish.keys",
            config.publish.as_ref().and_then(|publish| publish.keys.as_ref()),
        ),
    ]
}

pub(super) fn run(Arguments { dir, out }: &Arguments, output: Output) -> Result<(), Failure> {
    let config = Config::read(dir).map_err(Failure::unreachable)?;
    Restored::check(&config).map_err(Failure::unreachable)?;
    if !files::holds_key(&config.key) {
        let key = names::shown(&config.key);
        return Err(Failure::Unreachable(format!(
            "can't read a key in {key}: node.toml must name the node's key"
        )));
    }
    check_place(&config, out)?;

    // The backup gets its name once it is whole, and only its owner can enter it.
    let unwritable = |error: io::Error| files::unwritable(out, &error);
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let staging = builder.prefix(".jurat-").tempdir_in(files::directory_of(out)).map_err(unwritable)?;

    let time = rfc3339(jurat_server::unix_millis());
    let mark = format!(
        "{time}\nThis is a backup. To restore the node, run 'jurat council rejoin' on a copy of it.\n"
    );
    files::write_whole(&staging.path().join(Restored::MARK), mark.as_bytes())?;
    copy_settings(dir, &config, staging.path())?;
    let log_size = copy_solo_log(&config, staging.path(), output)?;
    sync_folders(staging.path())?;
    fs::rename(staging.path(), out).map_err(unwritable)?;
    files::sync_directory_of(out)?;

    let sealed = key_file::is_sealed(&config.key);
    let saved = Saved { dir: out.clone(), name: config.name.to_string(), time, sealed, log_size };
    output.result(&saved, || describe(&saved));
    Ok(())
}

fn check_place(config: &Config, out: &Path) -> Result<(), Failure> {
    let shown = names::shown(out);
    if out.exists() && !fs::read_dir(out).is_ok_and(|mut entries| entries.next().is_none()) {
        return Err(Failure::Unreachable(format!(
            "{shown} is there already: give each backup a name of its own"
        )));
    }

    // Web servers are pointed at most of these folders, and the others would be copied into themselves.
    let parent = files::directory_of(out).canonicalize().map_err(|error| files::unwritable(out, &error))?;
    let published = config.publish.iter().map(|publish| &publish.to);
    let mut own = published.chain([&config.data, &config.mirrors, &config.witness]);
    if own.any(|folder| folder.canonicalize().is_ok_and(|folder| parent.starts_with(folder))) {
        return Err(Failure::Usage(format!(
            "{shown} is among the files that the node keeps or publishes: choose another place"
        )));
    }
    Ok(())
}

fn copy_settings(dir: &Path, config: &Config, to: &Path) -> Result<(), Failure> {
    for (_, name, place) in parts(config) {
        place.map_or(Ok(()), |place| copy(place, &to.join(name)))?;
    }
    copy(&config.council.with_file_name("policy"), &to.join("policy"))?;
    copy(&Withheld::path(config), &to.join("withheld"))?;

    for log in names_in(&config.mirrors)? {
        for name in MIRROR_SETTINGS {
            copy(&config.mirrors.join(&log).join(name), &to.join("mirrors").join(&log).join(name))?;
        }
    }

    let text = files::read_text(&dir.join("node.toml"), MAX_CONFIG_BYTES, "configuration")?;
    let text = with_local_paths(&String::from_utf8_lossy(&text), &parts(config))?;
    files::write_whole(&to.join("node.toml"), text.as_bytes())
}

/// Points a configuration at the files in the backup. Everything else stays as its owner wrote it.
fn with_local_paths(text: &str, parts: &[Part<'_>]) -> Result<String, Failure> {
    let mut text = text.to_owned();
    for (keys, name, _) in parts {
        let span = {
            let file = DeValue::Table(DeTable::parse(&text).map_err(Failure::unreachable)?.into_inner());
            let found = keys.iter().try_fold((&file, 0..0), |(table, _), key| {
                table.get(*key).map(|value| (value.get_ref(), value.span()))
            });
            found.map(|(_, span)| span)
        };
        if let Some(span) = span {
            text.replace_range(span, &format!("\"{name}\""));
        }
    }
    Ok(text)
}

/// Copies the entries of a solo log, which no other member has. Returns their number.
fn copy_solo_log(config: &Config, to: &Path, output: Output) -> Result<Option<u64>, Failure> {
    if config.follow.is_some() || kept_history(config)?.council().size() > 1 {
        return Ok(None);
    }
    if !config.data.join("format").exists() {
        let data = names::shown(&config.data);
        return Err(Failure::Unreachable(format!(
            "there is no log in {data}: node.toml must name the node's data"
        )));
    }
    if !config.data.join("log/checkpoint").exists() {
        return Ok(Some(0));
    }

    let log = LogArguments::latest_of(config.data.join("log")).open(None)?;
    crate::log::copy_log(&log, &to.join(TILES), output)?;
    Ok(Some(log.size().value()))
}

/// Copies a file or a folder, if it exists. The node replaces each of its files at once, so every copy is whole.
fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    if from.is_dir() {
        return names_in(from)?.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)));
    }
    let content = match fs::read(from) {
        Err(error) if is_absent(&error) => return Ok(()),
        content => zeroize::Zeroizing::new(content.map_err(|error| unreadable(from, &error))?),
    };
    fs::create_dir_all(files::directory_of(to)).map_err(|error| files::unwritable(to, &error))?;
    files::write_new_private(to, &content).map(drop)
}

fn names_in(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    match fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.file_name().into())).collect())
    {
        Err(error) if is_absent(&error) => Ok(Vec::new()),
        names => names.map_err(|error| unreadable(folder, &error)),
    }
}

/// Makes all names below a folder survive a power cut.
fn sync_folders(folder: &Path) -> Result<(), Failure> {
    let below: Vec<_> = names_in(folder)?.iter().map(|name| folder.join(name)).collect();
    below.iter().filter(|path| path.is_dir()).try_for_each(|path| sync_folders(path))?;
    below.first().map_or(Ok(()), |first| files::sync_directory_of(first))
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::Unreachable(format!("can't read {}: {error}", names::shown(path)))
}

fn describe(saved: &Saved) -> String {
    let entries = saved
        .log_size
        .map(|size| format!(", with the {size} entries that were stored by then"))
        .unwrap_or_default();
    let key = if saved.sealed {
        "its key is sealed: keep the passphrase in another place"
    } else {
        "its key is not sealed, so whoever has the backup can act as the node; 'jurat passphrase' seals a key"
    };
    format!("{}: backup of {} as of {}{entries}\n{key}", names::shown(&saved.dir), saved.name, saved.time)
}
