//! The record of where a node has its files, and where it listens.
//!
//! A command in a shell sees neither the flags of `jurat run` nor a service's variables. So the node writes down their
//! result, and locks the record for as long as it runs. If its directory is read-only, the record goes into its data.

use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io::{self, ErrorKind, Seek as _, SeekFrom, Write as _},
    net::SocketAddr,
    path::{self, Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use jurat_store::LogReader;
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, task::spawn_blocking, time::timeout};
use tracing::warn;

use super::{
    layout::{LAST_RUN, Setting, named_files},
    new_copy::NewCopy,
    replacement::{Kind, replace},
    run_mark,
};
use crate::{Config, NodeFiles, config::read_bounded};

const HEADING: &str = "# Written by 'jurat run', so that other commands find this node's files.\n";
/// The key under which a bucket's URL is among the paths. Under `publish.to`, commands would take it for a directory.
const BUCKET: &str = "publish.bucket";
/// Time between two updates of the log's size.
const SIZE_INTERVAL: Duration = Duration::from_secs(1);

/// The places that a node uses, or last used.
#[derive(Debug, Serialize, Deserialize)]
pub struct LastRun {
    /// The directory's canonical path. A copy has another, and must not lead commands to the original's files.
    dir: PathBuf,
    /// The data's canonical path. A link in the settings may lead elsewhere by the next start.
    #[serde(default)]
    resolved_data: Option<PathBuf>,
    /// The member, by its key and network, whose log had `size` entries.
    #[serde(default)]
    member: Option<String>,
    /// The number of certified entries. It has a [line](size_line) of its own.
    #[serde(default, skip_serializing)]
    size: u64,
    http: Choice<SocketAddr>,
    /// The paths by their keys in `node.toml`, absolute or relative to the directory.
    paths: BTreeMap<String, Choice<PathBuf>>,
    #[serde(skip)]
    is_running: bool,
}

/// The value that a node used, and the one that `node.toml` gave at that time.
#[derive(Debug, Serialize, Deserialize)]
struct Choice<T> {
    used: T,
    written: Option<T>,
}

impl LastRun {
    /// Describes a start in `dir`, at which flags and variables have turned the `written` settings into the `used` ones.
    pub fn new(dir: &Path, written: &Config, used: &Config) -> io::Result<Self> {
        let mut paths = BTreeMap::new();
        for (setting, _) in named_files() {
            let Some(path) = setting.get(used) else { continue };
            let written = setting.get(written).map(|path| seen_from(dir, path));
            paths.insert(setting.key().into(), Choice { used: seen_from(dir, path), written });
        }
        if let Some(publish) = &used.publish
            && Setting::PublishTo.get(used).is_none()
        {
            paths.insert(
                BUCKET.into(),
                Choice { used: publish.to.clone(), written: Some(publish.to.clone()) },
            );
        }
        let http = Choice { used: used.http.listen, written: Some(written.http.listen) };
        Ok(Self {
            dir: dir.canonicalize()?,
            resolved_data: None,
            member: None,
            size: 0,
            http,
            paths,
            is_running: false,
        })
    }

    /// Reads the record in a directory, if a node has run in that very directory.
    pub fn read(dir: &Path) -> io::Result<Option<Self>> {
        Self::read_file(dir, &dir.join(LAST_RUN))
    }

    /// Reads the record that the node of a read-only directory keeps in its data.
    pub fn read_in_data(dir: &Path, data: &Path) -> io::Result<Option<Self>> {
        let Some(mut record) = Self::read_file(dir, &data.join(LAST_RUN))? else { return Ok(None) };
        // A service that may not change its settings must not lead root's commands to a key or a genesis of its choice.
        let own = [Setting::Data, Setting::Witness, Setting::Mirrors].map(Setting::key);
        record.paths.retain(|key, _| own.contains(&key.as_str()));
        if let Some(place) = record.paths.get_mut(Setting::Data.key()) {
            place.used = seen_from(dir, data);
        }
        Ok(Some(record))
    }

    fn read_file(dir: &Path, path: &Path) -> io::Result<Option<Self>> {
        if !path.is_file() {
            return Ok(None);
        }
        let mut record: Self = toml::from_slice(&read_bounded(path)?)
            .map_err(|error| io::Error::new(ErrorKind::InvalidData, error.message()))?;
        record.is_running = matches!(File::open(path)?.try_lock_shared(), Err(TryLockError::WouldBlock));
        Ok((record.dir == dir.canonicalize()?).then_some(record))
    }

    /// Returns the canonical path of the node's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns true if the node that wrote the record is still running.
    pub const fn is_running(&self) -> bool {
        self.is_running
    }

    /// Puts the recorded places into the settings of `dir`. Once the node has stopped, a later edit of `node.toml` prevails.
    pub fn apply(&self, dir: &Path, config: &mut Config) {
        if self.is_running || self.http.written == Some(config.http.listen) {
            config.http.listen = self.http.used;
        }
        for (setting, file) in named_files() {
            let Some(Choice { used, written }) = self.paths.get(setting.key()) else { continue };
            let written_then = written.as_ref().map(|path| self.dir.join(path));
            let written_now = setting.get(config).map(|path| self.dir.join(seen_from(dir, path)));
            let is_outdated = !self.is_running && written_now != written_then;

            // A key may have come through a pipe, or as a credential that only the service can see.
            let used = dir.join(used);
            let is_out_of_reach = file.is_only_read && !used.is_file();
            if !is_outdated && !is_out_of_reach {
                setting.set(config, used);
            }
        }
    }

    /// Returns true if this start publishes to another place than the last one did. If that one is unknown, the operator's
    /// request for a new copy counts as a move.
    pub fn has_moved_copy(&self, config: &Config) -> bool {
        let read = |folder: &Path| Self::read_file(&self.dir, &folder.join(LAST_RUN)).ok().flatten();
        let last = read(&config.data).or_else(|| read(&self.dir));
        match last.as_ref().and_then(Self::copy) {
            Some(former) => self.copy() != Some(former),
            None => NewCopy::of(config).is_allowed(),
        }
    }

    /// Returns the other data folders that the node in `dir` has used last, by its record there and by one in its `data`.
    pub fn former_data(dir: &Path, data: &Path) -> Vec<PathBuf> {
        let records = [dir, data].map(|folder| Self::read_file(dir, &folder.join(LAST_RUN)).ok().flatten());
        let used = records.into_iter().flatten().filter_map(|record| {
            let named = record.paths.get(Setting::Data.key()).map(|place| dir.join(&place.used));
            record.resolved_data.or(named)?.canonicalize().ok()
        });
        used.filter(|used| data.canonicalize().ok().as_ref() != Some(used)).collect()
    }

    /// Returns the size that a member's log had when it last ran in `dir`, or 0 if that is unknown.
    pub fn size_reached(dir: &Path, files: &NodeFiles) -> u64 {
        let record = Self::read(dir).ok().flatten();
        record.filter(|it| it.member == Some(run_mark::id(files))).map_or(0, |it| it.size)
    }

    /// Forgets the size of a stopped node's log, once a restore has decided how the log goes on.
    pub fn forget_size(dir: &Path) -> io::Result<()> {
        let record = Self::read(dir).ok().flatten().filter(|it| it.size > 0);
        record.map_or(Ok(()), |record| Self { size: 0, ..record }.write(dir).map(drop))
    }

    /// Adds the size with which a member's log starts.
    #[must_use]
    pub fn with_size(self, files: &NodeFiles, size: u64) -> Self {
        Self { member: Some(run_mark::id(files)), size, ..self }
    }

    /// Returns the place of the published copy, in a form that can be compared.
    fn copy(&self) -> Option<PathBuf> {
        let place = self.paths.get(Setting::PublishTo.key()).or_else(|| self.paths.get(BUCKET))?;
        Some(self.dir.join(&place.used))
    }

    /// Writes the record, and returns its lock. Call it once the node has accepted its data, so that a refused start
    /// misleads no command.
    pub fn keep(mut self, http: SocketAddr, data: &Path) -> Option<File> {
        self.http.used = http;
        self.resolved_data = data.canonicalize().ok().filter(|path| path.to_str().is_some());
        // A record in the data prevails, so it must be that of the latest start.
        let _ = fs::remove_file(data.join(LAST_RUN));
        let error = match self.write(&self.dir) {
            Ok(lock) => return Some(lock),
            Err(error) => error,
        };
        // A read-only directory is no reason to stop, and no loss if `node.toml` has all the places.
        if self.paths.values().any(|path| path.written.as_ref() != Some(&path.used)) {
            warn!(%error, "can't record this node's places in its directory: give them to commands in JURAT_ variables");
        }
        self.write(data).ok()
    }

    fn write(&self, folder: &Path) -> io::Result<File> {
        let text = toml::to_string(self).map_err(io::Error::other)?;
        let content = format!("{HEADING}{}{text}", size_line(self.size));
        // Everyone who may read the settings needs the record too.
        replace(&folder.join(LAST_RUN), content.as_bytes(), Kind::Locked)
    }
}

/// Keeps the size in a [kept](LastRun::keep) record current until `stop` changes, and returns the record's lock.
pub async fn keep_size(record: File, log: LogReader, mut stop: watch::Receiver<bool>) -> Arc<File> {
    let record = Arc::new(record);
    let mut written = 0;
    loop {
        let is_last = timeout(SIZE_INTERVAL, stop.changed()).await.is_ok();
        let (file, log) = (record.clone(), log.clone());
        let update = move || {
            // A crash may undo the entries that no checkpoint has.
            let size = log.latest_checkpoint().ok()??.0.min(log.public_size()).value();
            (size > written && overwrite_size(&file, size).is_ok()).then_some(size)
        };
        // A size that is too small only weakens the check at the next start.
        written = spawn_blocking(update).await.ok().flatten().unwrap_or(written);
        if is_last {
            return record;
        }
    }
}

/// Writes in place, since a command that had opened a replaced record would find it unlocked, and the node stopped.
fn overwrite_size(mut record: &File, size: u64) -> io::Result<()> {
    record.seek(SeekFrom::Start(HEADING.len() as u64))?;
    record.write_all(size_line(size).as_bytes())
}

/// Returns the line after the heading, which has the same length for all sizes.
fn size_line(size: u64) -> String {
    format!("size = {size:<20}\n")
}

/// Makes a path independent of the working directory.
fn seen_from(dir: &Path, path: &Path) -> PathBuf {
    match path.strip_prefix(dir) {
        Ok(inside) => inside.into(),
        Err(_) => path::absolute(path).unwrap_or_else(|_| path.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_change_of_the_copys_place_is_a_move_and_a_new_copy_in_the_same_place_is_none() {
        let dir = tempfile::tempdir().unwrap();
        let has_moved = |to: &str| {
            let text = format!("name = 'solo'\n[http]\nlisten = '127.0.0.1:0'\n[publish]\nto = '{to}'");
            let config = Config {
                witness: dir.path().join("witness"),
                data: dir.path().join("data"),
                ..toml::from_str(&text).unwrap()
            };
            let record = LastRun::new(dir.path(), &config, &config).unwrap();
            let has_moved = record.has_moved_copy(&config);
            record.keep(config.http.listen, &config.data).unwrap();
            has_moved
        };

        fs::write(dir.path().join("new-copy"), "").unwrap();
        for to in ["/mnt/a", "/mnt/b", "https://s3.example/a", "https://s3.example/b", "/mnt/a"] {
            assert!(has_moved(to), "{to}");
            assert!(!has_moved(to), "{to}");
        }
        fs::remove_file(dir.path().join("new-copy")).unwrap();
        fs::remove_file(dir.path().join(LAST_RUN)).unwrap();
        assert!(!has_moved("/mnt/b"), "a first start");
    }
}
