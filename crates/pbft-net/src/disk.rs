//! A member's directory: a journal, and the snapshot from which the journal continues.
//!
//! A snapshot counts only once a journal's header names it. A crash before that leaves a spare file, which the next
//! start removes. A further file has the replacements that the member has learnt of before its journal reached them.
//! Another names the batches without updates that precede the snapshot.

use std::{
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::{ByteReader, Digest, NetworkId, VerifyingKey};
use jurat_pbft::{CheckpointCertificate, EpochLink, Record, Sequence};
use jurat_store::{DataDir, DataDirError, DiskError, Journal, Vfs};
use serde::{Deserialize, Serialize};

use crate::{
    StartError, StopReason,
    bundle::Bundle,
    layout::{push_count, push_part, read_list},
    snapshot::{Head, Snapshot},
};

const SNAPSHOT_PREFIX: &str = "snapshot-";
const QUIET: &str = "quiet";
/// Size of a range with its digest, in bytes.
const QUIET_BYTES: u64 = 16 + 32;
const LINKS: &str = "replacements";
/// Maximum size of the file of replacements, in bytes. The most links that a cluster can have take a quarter of this.
const MAX_LINKS_BYTES: u64 = 32 << 20;
/// Size of the parts of a snapshot that are synced one by one, in bytes. A sync of the journal, and so every vote, may
/// have to wait for all data that is on its way to the same disk.
const SYNC_BYTES: usize = 4 << 20;

/// A random number that is created with a directory, and lost with it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct DirectoryId(pub(crate) [u8; 16]);

/// A record of the journal. New variants go at the end.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug))]
pub(crate) enum Entry {
    /// The first record of every journal.
    Header {
        directory: DirectoryId,
        /// Number of times that the node has started.
        starts: u64,
        snapshot: Option<(Head, Option<CheckpointCertificate>)>,
    },
    /// A replacement that was certified before the journal was last rewritten.
    Link(Box<EpochLink>),
    /// The directory with which a peer first connected.
    Peer(VerifyingKey, DirectoryId),
    Bundle(Bundle),
    Consensus(Box<Record>),
}

/// A member's directory on some file system.
#[derive(Clone, Debug)]
pub(crate) struct Directory {
    pub(crate) vfs: Arc<dyn Vfs>,
    pub(crate) path: PathBuf,
}

impl Directory {
    /// Locks the directory, and reads its journal. That must be empty for a new member, and only then.
    pub(crate) fn open(
        &self,
        network: NetworkId,
        key: &VerifyingKey,
        is_new: bool,
    ) -> Result<(Journal, Vec<Entry>), StartError> {
        // The store compares this id, so it refuses the directories of other members as well as of other clusters.
        let owner = NetworkId(Digest::of_parts(&[network.0.as_bytes(), key.as_bytes()]));
        let opened = if is_new {
            DataDir::open(self.vfs.clone(), &self.path, owner).map(Some)
        } else {
            DataDir::open_existing(self.vfs.clone(), &self.path, owner)
        };
        let path = self.path.clone();
        let locked = match opened {
            Ok(Some(locked)) => locked,
            Ok(None) => return Err(StartError::NotFound(path)),
            Err(DataDirError::InUse { .. }) => return Err(StartError::InUse(path)),
            Err(DataDirError::Disk(error)) => return Err(StopReason::from(error).into()),
            Err(DataDirError::Marker { path }) => return Err(damaged(&path).into()),
            Err(_) => return Err(StartError::WrongDirectory(path)),
        };
        let found = Journal::read(&locked).map_err(StopReason::from)?;
        match (is_new, found.records().is_empty()) {
            (true, false) => return Err(StartError::Exists(path)),
            (false, true) => return Err(StartError::NotFound(path)),
            _ => {}
        }
        let recovered = found.resume().map_err(StopReason::from)?;
        let entries: Result<_, _> =
            recovered.records.into_iter().map(|record| jurat_codec::decode(&record)).collect();
        Ok((recovered.journal, entries.map_err(|_| damaged(&path))?))
    }

    pub(crate) fn write_snapshot(&self, snapshot: &Snapshot) -> Result<(), DiskError> {
        // A damaged or discarded snapshot may have the same name.
        self.remove_snapshots(|sequence| sequence == snapshot.head.sequence)?;
        let file = self.vfs.create(&self.snapshot_path(snapshot.head.sequence))?;
        for (index, part) in snapshot.bytes.chunks(SYNC_BYTES).enumerate() {
            file.write_at((index * SYNC_BYTES) as u64, part)?;
            file.sync()?;
        }
        self.vfs.sync_dir(&self.path)
    }

    pub(crate) fn read_snapshot(&self, head: &Head) -> Result<Snapshot, StopReason> {
        let path = self.snapshot_path(head.sequence);
        if self.vfs.file_len(&path)? != Some(head.length) {
            return Err(damaged(&path));
        }
        let snapshot = Snapshot::new(head.sequence, self.vfs.read(&path, head.length)?);
        if snapshot.head == *head { Ok(snapshot) } else { Err(damaged(&path)) }
    }

    pub(crate) fn remove_snapshots(&self, is_spare: impl Fn(Sequence) -> bool) -> Result<(), DiskError> {
        for name in self.vfs.list(&self.path)? {
            if let Some(Ok(sequence)) = name.strip_prefix(SNAPSHOT_PREFIX).map(str::parse)
                && is_spare(Sequence(sequence))
            {
                self.vfs.remove_file(&self.path.join(name))?;
            }
        }
        Ok(())
    }

    /// Replaces the file of replacements.
    pub(crate) fn write_links(&self, links: &[EpochLink]) -> Result<(), DiskError> {
        let mut bytes = Vec::new();
        push_count(&mut bytes, links.len());
        for link in links {
            push_part(&mut bytes, &link.encode());
        }
        self.replace(LINKS, &bytes)
    }

    /// Stores a range of batches without updates. That stays true, so an outdated file does no harm.
    pub(crate) fn write_quiet(&self, quiet: &Range<u64>) -> Result<(), DiskError> {
        self.replace(QUIET, &jurat_codec::encode(&(quiet, Digest::of(&jurat_codec::encode(quiet)))))
    }

    /// Returns the stored range of batches without updates. It is empty if the file is missing or damaged.
    pub(crate) fn read_quiet(&self) -> Result<Range<u64>, DiskError> {
        let path = self.path.join(QUIET);
        if self.vfs.file_len(&path)? != Some(QUIET_BYTES) {
            return Ok(0..0);
        }
        Ok(match jurat_codec::decode::<(Range<u64>, Digest)>(&self.vfs.read(&path, QUIET_BYTES)?) {
            Ok((quiet, digest)) if digest == Digest::of(&jurat_codec::encode(&quiet)) => quiet,
            _ => 0..0,
        })
    }

    /// Replaces a file. A crash leaves the old one or the new one.
    fn replace(&self, name: &str, bytes: &[u8]) -> Result<(), DiskError> {
        let draft = self.path.join(name).with_extension("new");
        if self.vfs.file_len(&draft)?.is_some() {
            self.vfs.remove_file(&draft)?;
        }
        let file = self.vfs.create(&draft)?;
        file.write_at(0, bytes)?;
        file.sync()?;
        self.vfs.rename(&draft, &self.path.join(name))?;
        self.vfs.sync_dir(&self.path)
    }

    /// Reads the file of replacements, without verifying them. Returns `None` if it is malformed.
    pub(crate) fn read_links(&self) -> Result<Option<Vec<EpochLink>>, DiskError> {
        let path = self.path.join(LINKS);
        if self.vfs.file_len(&path)?.is_none() {
            return Ok(Some(Vec::new()));
        }
        let bytes = self.vfs.read(&path, MAX_LINKS_BYTES)?;
        Ok(read_list(&mut ByteReader(&bytes), |reader| EpochLink::decode(reader.part()?).ok()))
    }

    fn snapshot_path(&self, sequence: Sequence) -> PathBuf {
        self.path.join(format!("{SNAPSHOT_PREFIX}{sequence}"))
    }
}

pub(crate) fn damaged(path: &Path) -> StopReason {
    StopReason::Damaged(path.display().to_string())
}
