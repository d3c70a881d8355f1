//! The watch on a running node's data. A file that is deleted, moved or replaced stays writable for the node that has it
//! open, which would go on acknowledging entries that no restart finds.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::Duration,
};

use tokio::sync::watch;
use tracing::error;

/// Time between two checks.
const INTERVAL: Duration = Duration::from_secs(1);
/// The folder of the log's tiles. Without it, the node would begin a new one that lacks the earlier entries.
const TILES: &str = "log";
/// The files that stay open under the same name. A follower lacks some.
const OPEN_FILES: [&str; 4] = ["lock", "index.redb", "bulletins.redb", TILES];

/// Stops a node whose files are no longer those that it opened.
pub struct DataWatch {
    opened: Opened,
    reason: Arc<OnceLock<String>>,
    /// A folder keeps its identity only while it is open.
    _tiles: Option<File>,
    /// The thread ends when this is dropped.
    _running: mpsc::Sender<()>,
}

impl DataWatch {
    /// Starts to watch the files, which must be open. The returned channel changes when `stop` does, or a file is gone.
    pub fn start(data: &Path, mut stop: watch::Receiver<bool>) -> io::Result<(Self, watch::Receiver<bool>)> {
        let tiles = File::open(data.join(TILES)).ok();
        let opened = Opened::in_data(data)?;
        let (stop_node, stopped) = watch::channel(false);
        let (running, ended) = mpsc::channel();
        let reason = Arc::new(OnceLock::new());

        // A disk that hangs blocks the check, so it has a thread of its own.
        let (mut watched, found, alarm) = (opened.clone(), reason.clone(), stop_node.clone());
        thread::Builder::new().name("data-watch".into()).spawn(move || {
            while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if let Some(loss) = watched.loss() {
                    error!("{}", found.get_or_init(|| loss));
                    alarm.send_replace(true);
                    return;
                }
            }
        })?;
        tokio::spawn(async move {
            tokio::select! {
                _ = stop.changed() => {
                    stop_node.send_replace(true);
                }
                () = stop_node.closed() => {}
            }
        });
        Ok((Self { opened, reason, _tiles: tiles, _running: running }, stopped))
    }

    /// Describes the loss, if there is one. A failed write or a signal may have stopped the node before the next check.
    pub fn finish(mut self) -> Option<String> {
        self.reason.get().cloned().or_else(|| self.opened.loss())
    }
}

/// The device and the inode of a file. No other file gets them while it is open.
type Identity = (u64, u64);

#[derive(Clone)]
struct Opened {
    files: Vec<(PathBuf, Identity)>,
    journal: PathBuf,
    /// The journal's newest segment. Each rotation creates one with a higher number before it removes the old one.
    segment: Option<(u64, Identity)>,
}

impl Opened {
    fn in_data(data: &Path) -> io::Result<Self> {
        let mut files = Vec::new();
        for path in OPEN_FILES.map(|name| data.join(name)) {
            files.extend(identity(&path)?.map(|identity| (path, identity)));
        }
        let journal = data.join("journal");
        Ok(Self { files, segment: newest_segment(&journal)?, journal })
    }

    /// Describes the first file that is gone. An error, such as a lack of descriptors, proves nothing.
    fn loss(&mut self) -> Option<String> {
        // A listing can miss both segments of a rotation.
        let has_journal = self.has_journal() || self.has_journal();
        let file =
            self.files.iter().find(|(path, known)| identity(path).is_ok_and(|now| now != Some(*known)));
        let path = file.map(|(path, _)| path).or((!has_journal).then_some(&self.journal))?;
        Some(format!(
            "{} was deleted, moved or replaced while the node ran: put the node's own files back, or see \
             docs/recovery.md, \"Detecting data loss\"",
            path.display()
        ))
    }

    fn has_journal(&mut self) -> bool {
        let (Some(known), Ok(found)) = (self.segment, newest_segment(&self.journal)) else { return true };
        let continues = found.is_some_and(|found| found == known || found.0 > known.0);
        if continues {
            self.segment = found;
        }
        continues
    }
}

fn newest_segment(journal: &Path) -> io::Result<Option<(u64, Identity)>> {
    let Some(entries) = unless_missing(fs::read_dir(journal))? else { return Ok(None) };
    let paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    let numbered = paths.iter().filter_map(|path| Some((path.file_name()?.to_str()?.parse().ok()?, path)));
    let Some((number, path)) = numbered.max() else { return Ok(None) };
    Ok(identity(path)?.map(|identity| (number, identity)))
}

#[cfg(unix)]
fn identity(path: &Path) -> io::Result<Option<Identity>> {
    use std::os::unix::fs::MetadataExt as _;
    Ok(unless_missing(path.metadata())?.map(|file| (file.dev(), file.ino())))
}

#[cfg(not(unix))]
fn identity(path: &Path) -> io::Result<Option<Identity>> {
    Ok(unless_missing(path.metadata())?.map(|_| (0, 0)))
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    use ErrorKind::{NotADirectory, NotFound, StaleNetworkFileHandle};
    match result {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | StaleNetworkFileHandle) => Ok(None),
        result => result.map(Some),
    }
}
