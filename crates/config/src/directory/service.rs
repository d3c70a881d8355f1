//! The places of the packaged service. They follow from the node's directory, so nothing has to ask systemd.

use std::path::{self, Path, PathBuf};

/// The directory whose nodes the packaged service runs.
const NODES: &str = "/var/lib/jurat";
/// The only other directory in which that service may write.
const SECOND_DISK: &str = "/mnt/jurat";

/// The packaged service of one node.
#[derive(Debug)]
pub struct Service {
    /// The name after the `@` of its units.
    pub instance: String,
    /// The machine's files may be below another root, as in an image that is being prepared. Usually this is empty.
    root: String,
}

impl Service {
    /// Returns the service of a node, if the node is where the package expects it.
    #[must_use]
    pub fn of(dir: &Path) -> Option<Self> {
        let dir = path::absolute(dir).ok()?;
        let parent = dir.parent()?;
        let root = match parent.to_str()?.strip_suffix(NODES) {
            Some(root) => root,
            None if Path::new(NODES).canonicalize().is_ok_and(|nodes| nodes == parent) => "",
            None => return None,
        };
        Some(Self { instance: dir.file_name()?.to_str()?.into(), root: root.into() })
    }

    /// Returns the place of one of the machine's files, such as `/etc/jurat`.
    #[must_use]
    pub fn path(&self, file: &str) -> PathBuf {
        format!("{}{file}", self.root).into()
    }

    /// Returns the directory of the service's nodes, which belongs to its user.
    #[must_use]
    pub fn nodes(&self) -> PathBuf {
        self.path(NODES)
    }

    /// Returns the mount point of the second disk.
    #[must_use]
    pub fn second_disk(&self) -> PathBuf {
        self.path(SECOND_DISK)
    }
}

/// Returns the folder on the second disk that the packaged timer prefers, if the service runs this node and has that disk.
#[must_use]
pub fn place_of_backups(dir: &Path) -> Option<PathBuf> {
    let service = Service::of(dir)?;
    let disk = service.second_disk();
    disk.is_dir().then(|| disk.join(format!("{}-backups", service.instance)))
}

/// Returns true if two paths are known to be on one file system.
#[must_use]
pub fn is_same_disk(one: &Path, other: &Path) -> bool {
    #[cfg(unix)]
    let device = |path: &Path| Some(std::os::unix::fs::MetadataExt::dev(&path.metadata().ok()?));
    #[cfg(not(unix))]
    let device = |_: &Path| None::<u64>;
    device(one).is_some() && device(one) == device(other)
}
