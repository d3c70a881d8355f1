//! The data directory of a node. Each one belongs to one node, is used by one process and has one format.

use std::{
    fmt, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::{Digest, NetworkId, Vkey};

use crate::{
    DiskError, Lock, Vfs,
    vfs::{
        patient_fs::{Patient, WriteMonitor},
        replace_file, sync_parent,
    },
};

/// Version of the layout that this crate reads and writes.
const VERSION: u32 = 1;

/// Maximum size of the marker file, in bytes. A marker has about 250 bytes, or 500 with a long name.
const MAX_MARKER: u64 = 1024;

const MARKER: &str = "format";
const LOCK: &str = "lock";
const STAGING: &str = "staging";

/// An open data directory. It stays locked until all clones are dropped, and everything that was opened in
/// it.
///
/// ```text
/// format      version, network and node; written once
/// lock        locked by the process that has the directory open
/// staging/    files being prepared; emptied at each start
/// journal/    see `Journal`
/// synced      length of the synced part of the journal
/// log/        the log's tiles, bundles and checkpoint, for any web server: see `LogStore`
/// index/      search tables, which follow from the log: see `LogStore`
/// index.redb  see `LogStore`
/// bulletins.redb  see `BulletinStore`
/// damaged/    files that a repair replaced, if any
/// evidence/   evidence against members, if any: see `EvidenceDir`
/// ```
#[derive(Clone)]
pub struct DataDir(Arc<Inner>);

struct Inner {
    vfs: Arc<dyn Vfs>,
    /// The parts of `vfs`.
    patient: Patient<Arc<dyn Vfs>>,
    root: PathBuf,
    /// Digest of the network and the node, if the directory was opened for one.
    owner: Option<Digest>,
    _lock: Lock,
}

impl DataDir {
    /// The version of the layout that this program reads and writes.
    pub const FORMAT: u32 = VERSION;

    /// Opens a node's data directory. If the path does not exist or is an empty directory, a new one is
    /// created.
    ///
    /// Refuses a directory that is in use, belongs to another network, has a newer version or is not a data
    /// directory, without changing anything in it. The owner is not checked, and a new directory has no
    /// owner; see [`open_for`](Self::open_for).
    pub fn open(vfs: Arc<dyn Vfs>, root: &Path, network: NetworkId) -> Result<Self, DataDirError> {
        Self::open_as(vfs, root, network, None)
    }

    /// Like [`open`](Self::open), for a node with its own key. The directory stores the key, and directories
    /// of other nodes are refused: a node with another node's state would have lost its own promises.
    pub fn open_for(
        vfs: Arc<dyn Vfs>,
        root: &Path,
        network: NetworkId,
        owner: &Vkey,
    ) -> Result<Self, DataDirError> {
        Self::open_as(vfs, root, network, Some(owner))
    }

    /// Opens an existing data directory of any node. If there is none yet, returns `None` and creates nothing: a node
    /// refuses a directory that belongs to nobody.
    pub fn open_existing(
        vfs: Arc<dyn Vfs>,
        root: &Path,
        network: NetworkId,
    ) -> Result<Option<Self>, DataDirError> {
        if check(&*vfs, root, network, None)? == Found::Nothing {
            return Ok(None);
        }
        Self::open(vfs, root, network).map(Some)
    }

    /// Checks that the node with this key may use the path as its data directory. Changes nothing.
    pub fn check_owner(
        vfs: &dyn Vfs,
        root: &Path,
        network: NetworkId,
        owner: &Vkey,
    ) -> Result<(), DataDirError> {
        check(vfs, root, network, Some(owner)).map(drop)
    }

    fn open_as(
        vfs: Arc<dyn Vfs>,
        root: &Path,
        network: NetworkId,
        owner: Option<&Vkey>,
    ) -> Result<Self, DataDirError> {
        // The first check is made without the lock, because locking creates a file.
        check(&*vfs, root, network, owner)?;
        vfs.create_dir_all(root)?;
        let lock = vfs.try_lock(&root.join(LOCK))?;
        let lock = lock.ok_or_else(|| DataDirError::InUse { path: root.to_owned() })?;
        let state = check(&*vfs, root, network, owner)?;
        let digest = owner.map(|owner| Digest::of_parts(&[network.0.as_bytes(), owner.key().as_bytes()]));
        let patient = Patient { inner: vfs, monitor: Arc::default() };
        let vfs = Arc::new(patient.clone());
        let dir = Self(Arc::new(Inner { vfs, patient, root: root.to_owned(), owner: digest, _lock: lock }));
        dir.empty_staging()?;
        if state == Found::Nothing {
            dir.initialise(network, owner)?;
        }
        Ok(dir)
    }

    /// Returns the node to which the data directory at this path belongs, if its marker names one.
    pub fn owner(vfs: &dyn Vfs, root: &Path) -> Option<Vkey> {
        let marker = String::from_utf8(vfs.read(&root.join(MARKER), MAX_MARKER).ok()?).ok()?;
        marker.lines().find_map(|line| line.strip_prefix("node "))?.parse().ok()
    }

    /// Path of the directory.
    pub fn path(&self) -> &Path {
        &self.0.root
    }

    /// Returns the digest of the network and the node, if the directory was opened for one.
    pub(crate) fn owner_digest(&self) -> Option<Digest> {
        self.0.owner
    }

    /// Returns the switch that makes writers wait for room on a full disk.
    pub fn write_monitor(&self) -> Arc<WriteMonitor> {
        self.0.patient.monitor.clone()
    }

    /// Returns the file system for writers that must not wait for room.
    pub(crate) fn impatient_vfs(&self) -> &dyn Vfs {
        &*self.0.patient.inner
    }

    pub(crate) fn vfs(&self) -> &Arc<dyn Vfs> {
        &self.0.vfs
    }

    /// Returns the path of the file or directory `name`.
    pub(crate) fn join(&self, name: &str) -> PathBuf {
        self.0.root.join(name)
    }

    /// Returns the path at which a file is prepared before it is renamed. Each user of the staging directory
    /// must choose a name of its own.
    pub(crate) fn staging(&self, name: &str) -> PathBuf {
        self.0.root.join(STAGING).join(name)
    }

    /// Creates a file atomically if it does not exist yet. `fill` receives the path of an empty file in the
    /// staging directory, and must have closed the file when it returns.
    pub(crate) fn make_if_missing<E: From<DiskError>>(
        &self,
        name: &str,
        fill: impl FnOnce(&Path) -> Result<(), E>,
    ) -> Result<(), E> {
        let (vfs, path) = (&**self.vfs(), self.join(name));
        if vfs.file_len(&path)?.is_none() {
            let staging = self.staging(name);
            drop(vfs.create(&staging)?);
            fill(&staging)?;
            vfs.rename(&staging, &path)?;
            sync_parent(vfs, &path)?;
        }
        Ok(())
    }

    /// Removes files that a crash left in the staging directory. Nothing depends on them.
    fn empty_staging(&self) -> Result<(), DiskError> {
        let staging = self.join(STAGING);
        self.0.vfs.create_dir_all(&staging)?;
        for name in self.0.vfs.list(&staging)? {
            self.0.vfs.remove_file(&staging.join(name))?;
        }
        Ok(())
    }

    /// Writes the marker of a new directory. After a crash in this function, `check` treats the directory as
    /// empty.
    fn initialise(&self, network: NetworkId, owner: Option<&Vkey>) -> Result<(), DiskError> {
        for dir in self.0.root.ancestors() {
            match sync_parent(&*self.0.vfs, dir) {
                // A directory that can't be opened was not created just now.
                Err(error) if error.source.kind() == io::ErrorKind::PermissionDenied => break,
                result => result?,
            }
        }
        let owner = owner.map_or_else(String::new, |owner| format!("node {owner}\n"));
        let marker = format!("jurat data directory\nversion {VERSION}\nnetwork {network}\n{owner}");
        replace_file(&*self.0.vfs, &self.staging(MARKER), &self.join(MARKER), marker.as_bytes())
    }
}

impl fmt::Debug for DataDir {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DataDir({})", self.0.root.display())
    }
}

#[derive(PartialEq, Eq)]
enum Found {
    Nothing,
    DataDir,
}

/// Checks that this program may use `root` as a data directory, for this owner if there is one.
fn check(
    vfs: &dyn Vfs,
    root: &Path,
    network: NetworkId,
    owner: Option<&Vkey>,
) -> Result<Found, DataDirError> {
    let names = match vfs.list(root) {
        Ok(names) => names,
        Err(error) if error.is_not_found() => return Ok(Found::Nothing),
        Err(error) => return Err(error.into()),
    };
    let path = root.join(MARKER);
    let foreign = || {
        if names.iter().any(|name| name == "journal" || name == "index.redb") {
            DataDirError::Marker { path: path.clone() }
        } else {
            DataDirError::Foreign { path: root.to_owned() }
        }
    };
    if !names.iter().any(|name| name == MARKER) {
        let harmless = [LOCK, STAGING, "lost+found"];
        let empty = names.iter().all(|name| harmless.contains(&name.as_str()));
        return if empty { Ok(Found::Nothing) } else { Err(foreign()) };
    }
    if vfs.file_len(&path)?.is_none_or(|len| len > MAX_MARKER) {
        return Err(foreign());
    }
    let marker = vfs.read(&path, MAX_MARKER)?;
    let marker = str::from_utf8(&marker).map_err(|_| foreign())?;
    let lines: Vec<&str> = marker.lines().collect();
    let (version, found) = match lines.as_slice() {
        ["jurat data directory", version, rest @ ..] => {
            let version = version.strip_prefix("version ").and_then(|v| v.parse::<u32>().ok());
            (version.ok_or_else(foreign)?, rest)
        }
        _ => return Err(foreign()),
    };
    if version != VERSION {
        return Err(DataDirError::Version { path: root.to_owned(), found: version });
    }
    let (of_network, of_node) = match found {
        [line] => (line, "nobody"),
        [line, node] => (line, node.strip_prefix("node ").ok_or_else(foreign)?),
        _ => return Err(foreign()),
    };
    let found = of_network.strip_prefix("network ").and_then(|id| id.parse().ok()).map(NetworkId);
    let found = found.ok_or_else(foreign)?;
    if found != network {
        return Err(DataDirError::OtherNetwork { path: root.to_owned(), found, expected: network });
    }
    match owner.map(ToString::to_string) {
        Some(expected) if expected != of_node => {
            Err(DataDirError::OtherNode { path: root.to_owned(), found: of_node.into(), expected })
        }
        _ => Ok(Found::DataDir),
    }
}

/// The marker has no checksum, so a changed character in it looks like a foreign directory.
const OR_DAMAGED: &str = "If this node has run with this directory, the file `format` in it may be damaged instead: \
    correct that file (docs/troubleshooting.md, \"Error messages\"), and don't start with another directory";

/// An error opening a data directory. Nothing was changed, unless it is a [`DiskError`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DataDirError {
    /// Another process has the directory open.
    #[error("data directory {path:?} is in use by another process: stop that one; no node may run twice")]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// The directory contains something else.
    #[error(
        "{path:?} is neither empty nor a Jurat data directory: name this node's data directory, or an empty one if it has never run"
    )]
    Foreign {
        /// The directory.
        path: PathBuf,
    },
    /// The marker can't be read, but the rest of a data directory exists.
    #[error(
        "{path:?} is missing or damaged, and the rest of a data directory is there: put the file back; docs/troubleshooting.md, \
         \"Error messages\", says what is in it. Don't start with another directory: this one has the node's promises"
    )]
    Marker {
        /// The file.
        path: PathBuf,
    },
    /// The directory was written by a different version of this program.
    #[error(
        "data directory {path:?} has format {found}, this program knows format {VERSION}: use the program that wrote it. \
         {OR_DAMAGED}"
    )]
    Version {
        /// The directory.
        path: PathBuf,
        /// Version in the directory's marker.
        found: u32,
    },
    /// The directory belongs to a node of another network.
    #[error(
        "data directory {path:?} belongs to network {found}, not {expected}: name this node's data directory; if it began \
         with a wrong genesis, 'jurat council accept' with the right one puts the data aside. \
         {OR_DAMAGED}"
    )]
    OtherNetwork {
        /// The directory.
        path: PathBuf,
        /// Network in the directory's marker.
        found: NetworkId,
        /// Network for which the directory was to be opened.
        expected: NetworkId,
    },
    /// The directory belongs to another node of the network.
    #[error(
        "data directory {path:?} belongs to {found}, not to {expected}: each node has its own, which no other can take over. \
         {OR_DAMAGED}"
    )]
    OtherNode {
        /// The directory.
        path: PathBuf,
        /// Node in the directory's marker.
        found: String,
        /// Node for which the directory was to be opened.
        expected: String,
    },
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey};

    use super::*;
    use crate::{Fault, MemFs, StdFs, Survivors};

    fn network(name: &str) -> NetworkId {
        NetworkId(Digest::of(name.as_bytes()))
    }

    fn open(fs: &MemFs) -> Result<DataDir, DataDirError> {
        DataDir::open(Arc::new(fs.clone()), Path::new("/srv/jurat"), network("home"))
    }

    fn put(fs: &MemFs, path: &str, content: &str) {
        fs.create_dir_all(Path::new(path).parent().unwrap()).unwrap();
        fs.create(Path::new(path)).unwrap().write_at(0, content.as_bytes()).unwrap();
    }

    #[test]
    fn the_second_opener_is_refused_with_advice() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("new/data");
        let first = DataDir::open(Arc::new(StdFs), &path, network("home")).unwrap();
        let refused = DataDir::open(Arc::new(StdFs), &path, network("home")).unwrap_err();
        assert_eq!(
            refused.to_string(),
            format!(
                "data directory {path:?} is in use by another process: stop that one; no node may run twice"
            )
        );
        drop(first);
        DataDir::open(Arc::new(StdFs), &path, network("home")).unwrap();
    }

    #[test]
    fn foreign_directories_are_refused_untouched() {
        for (name, content, expected) in [
            ("thesis.tex", "", "is neither empty nor a Jurat data directory"),
            ("format", &"x".repeat(2000), "is neither empty nor a Jurat data directory"),
            ("format", "jpeg", "is neither empty nor a Jurat data directory"),
            ("index.redb", "", "\"/srv/jurat/format\" is missing or damaged"),
            ("format", "jurat data directory\nversion 1\n", "is neither empty nor a Jurat data directory"),
            ("format", "jurat data directory\nversion 2\nsomething new", "has format 2"),
        ] {
            let fs = MemFs::new();
            put(&fs, &format!("/srv/jurat/{name}"), content);
            let steps = fs.steps();
            let error = open(&fs).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
            assert_eq!(fs.steps(), steps);
        }
    }

    #[test]
    fn a_directory_of_another_network_is_refused_untouched() {
        let fs = MemFs::new();
        open(&fs).unwrap();
        let steps = fs.steps();
        let other = DataDir::open(Arc::new(fs.clone()), Path::new("/srv/jurat"), network("other"));
        assert!(matches!(other.unwrap_err(), DataDirError::OtherNetwork { .. }));
        assert_eq!(fs.steps(), steps);
    }

    #[test]
    fn where_nothing_is_yet_nothing_is_made() {
        let fs = MemFs::new();
        let existing = || {
            DataDir::open_existing(Arc::new(fs.clone()), Path::new("/srv/jurat"), network("home")).unwrap()
        };
        assert!(existing().is_none());
        assert_eq!(fs.steps(), 0);
        open(&fs).unwrap();
        assert!(existing().is_some());
    }

    #[test]
    fn a_directory_of_another_node_is_refused_untouched() {
        let node = |name: &str| {
            let key = SigningKey::from_seed(Digest::of(name.as_bytes()).as_bytes()).verifying_key();
            Vkey::new(KeyName::new(name).unwrap(), SignatureType::Ed25519, key)
        };
        let fs = MemFs::new();
        let open_for = |name: &str| {
            DataDir::open_for(Arc::new(fs.clone()), Path::new("/srv/jurat"), network("home"), &node(name))
        };
        open_for("node-1").unwrap();
        open_for("node-1").unwrap();
        let steps = fs.steps();
        let refused = open_for("node-2").unwrap_err().to_string();
        assert!(refused.contains("belongs to node-1+"), "{refused}");
        assert_eq!(fs.steps(), steps);
        // Tools may open any node's directory, but a node may not use a directory without an owner.
        open(&fs).unwrap();
        let fs = MemFs::new();
        open(&fs).unwrap();
        let refused = DataDir::open_for(Arc::new(fs), Path::new("/srv/jurat"), network("home"), &node("a"));
        assert!(matches!(refused, Err(DataDirError::OtherNode { .. })));
    }

    #[test]
    fn creation_survives_a_fault_at_every_step() {
        let whole = MemFs::new();
        open(&whole).unwrap();
        assert!(whole.steps() > 8);
        for at in 0..whole.steps() {
            for fault in [Fault::NoEffect, Fault::Unreported, Fault::DiskFull, Fault::PowerCut] {
                let fs = MemFs::new();
                fs.set_faults(move |step| (step.number == at).then_some(fault));
                let opened = open(&fs).map(drop);
                for survivors in
                    [Survivors::Nothing, Survivors::Everything, Survivors::Scattered { seed: at }]
                {
                    let fs = fs.after_power_cut(survivors);
                    if opened.is_ok() {
                        assert_eq!(fs.file_len(Path::new("/srv/jurat/format")).unwrap(), Some(96));
                    }
                    open(&fs).unwrap();
                }
                open(&fs.after_kill()).unwrap();
            }
        }
    }
}
