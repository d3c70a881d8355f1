//! Sealed files on a node's disk. All calls here may block.
//!
//! A file's chunks are in `ID.part` while they arrive, and in `ID` once all are durable. A [record](records) says why the file
//! is kept. It is written first and removed last, so whatever has no record is left from a crash.

mod content;
mod records;
mod uploads;

use std::{
    collections::BTreeMap,
    fs::{self, File, OpenOptions},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_mail::{BlobStore, FileId, Need, NotPaid, Offer, SEALED_CHUNK_BYTES, SecretSeal};
use tracing::warn;

pub use content::FileContent;
pub(super) use content::{Intake, Staged};
use jurat_config::mail_files::{make_private_dir, private_dir};

/// Maximum number of chunks that are read or appended at once. A growing file is synced at each multiple of it.
pub const MAX_CHUNKS_AT_ONCE: u32 = 32;
/// Space that files leave free for the log and for words, in bytes. On a small disk it is a tenth.
const DISK_RESERVE: u64 = 256 << 20;

/// The reason for refusing a file or its chunks.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file is not admitted, or its recipient takes none.
    #[error("this node has no such file, and expects none")]
    Unknown,
    /// The chunks are not those of the file.
    #[error("the body must be at most {MAX_CHUNKS_AT_ONCE} whole chunks of this file")]
    Forged,
    /// The owner has sent too much.
    #[error(
        "too many of your files wait at the members; each stays until its letter is delivered, or its letter or post expires"
    )]
    NoRoom,
    /// The file is too long or was not paid for.
    #[error(transparent)]
    NotPaid(#[from] NotPaid),
    /// The disk is full or has failed.
    #[error("the node can't store or read the file: {0}")]
    Disk(#[from] io::Error),
}

impl FileError {
    const fn reason(&self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Forged => "forged",
            Self::NoRoom | Self::NotPaid(NotPaid::Full) => "full",
            Self::NotPaid(NotPaid::TooLong(_)) => "too_long",
            Self::NotPaid(_) => "not_paid",
            Self::Disk(_) => "disk",
        }
    }
}

/// The sealed files of a node. Times are seconds since the Unix epoch.
#[derive(Debug)]
pub struct Files {
    dir: PathBuf,
    own: VerifyingKey,
    seal: SecretSeal,
    /// The lock also guards all changes in the directory, except those of temporary files.
    shelf: Mutex<BlobStore>,
    refused: Mutex<BTreeMap<&'static str, u64>>,
}

/// Returns the directory of the sealed files in a data directory.
#[must_use]
pub fn files_dir(data: &Path) -> PathBuf {
    private_dir(data).join("files")
}

impl Files {
    /// Opens the files of a data directory, and removes what a crash has left. `max_file` is in bytes.
    pub(super) fn open(data: &Path, key: &SigningKey, max_file: u64, now: u32) -> io::Result<Self> {
        let own = key.verifying_key();
        let files = Self {
            dir: files_dir(data),
            own,
            seal: SecretSeal::new(key),
            shelf: BlobStore::new(&own, max_file).into(),
            refused: Mutex::default(),
        };
        make_private_dir(&files.dir)?;
        files.restore_all(now)?;
        Ok(files)
    }

    /// Makes these the files of a node outside the council.
    pub fn work_as_guest(&self) {
        self.shelf().work_as_guest();
    }

    /// Returns the files that the members should have from this node.
    pub fn offers(&self) -> Vec<Offer> {
        self.shelf().offers()
    }

    /// Like [`hand_in`](Self::hand_in), for a file that a guest of this federation hands in.
    pub fn host(
        &self,
        guest: &VerifyingKey,
        federation: &str,
        offer: &Offer,
        from: u32,
        chunks: &[u8],
        now: u32,
    ) -> Result<u32, FileError> {
        let admit = || {
            let mut shelf = self.shelf();
            if shelf.host(guest, federation, offer, now) {
                self.store_record(&shelf, &offer.id)
            } else {
                Ok(())
            }
        };
        admit()?;
        let have = self.hand_in(&offer.id, from, chunks, now)?;
        // A file that another node has offered first is taken over once it is whole.
        admit()?;
        Ok(have)
    }

    /// Returns the files to fetch, each with the number of chunks that are here.
    pub fn missing(&self) -> Vec<(FileId, u32)> {
        self.shelf().missing()
    }

    /// Returns the number of chunks that are here, if the file is admitted.
    pub fn have(&self, id: &FileId) -> Option<u32> {
        self.shelf().have(id)
    }

    /// Reads chunks of a file, if others may fetch it and it has a chunk at `from`.
    pub fn read(&self, id: &FileId, from: u32, count: u32) -> io::Result<Option<Vec<u8>>> {
        if from >= id.chunks() || !self.shelf().serves(id) {
            return Ok(None);
        }
        read_chunks(&self.path(id, ""), from, count.min(MAX_CHUNKS_AT_ONCE)).map(Some)
    }

    /// Like [`append`](Self::append), for chunks that this node has not asked for.
    pub fn hand_in(&self, id: &FileId, from: u32, chunks: &[u8], now: u32) -> Result<u32, FileError> {
        if self.shelf().hides(id) {
            self.count_refusal(FileError::Unknown.reason());
            return Err(FileError::Unknown);
        }
        self.append(id, from, chunks, now)
    }

    /// Stores chunks if `from` is the next index. Returns the next index after that.
    pub fn append(&self, id: &FileId, from: u32, chunks: &[u8], now: u32) -> Result<u32, FileError> {
        self.try_append(id, from, chunks, now).inspect_err(|error| self.count_refusal(error.reason()))
    }

    fn try_append(&self, id: &FileId, from: u32, chunks: &[u8], now: u32) -> Result<u32, FileError> {
        let have = self.shelf().next_chunk(id).ok_or(FileError::Unknown)?;
        if have != from || chunks.is_empty() {
            return Ok(have);
        }
        let length = chunks.len() as u64;
        let count = if length <= offset(MAX_CHUNKS_AT_ONCE) { id.genuine_chunks(from, chunks) } else { 0 };
        if offset(count) != length {
            return Err(FileError::Forged);
        }

        let mut shelf = self.shelf();
        if shelf.next_chunk(id) == Some(from) {
            self.check_space(length)?;
            if from == 0 {
                self.store_record(&shelf, id)?;
            }
            let end = from + count;
            let stored = shelf.have(id).unwrap_or(from);
            if let Some(new @ [_, ..]) =
                chunks.get(stored.saturating_sub(from) as usize * SEALED_CHUNK_BYTES..)
            {
                self.write(id, stored, end, new)?;
            }
            shelf.advance(id, end, now);
            // Chunks that come again leave their trace in the record, with a sync where new ones would have one.
            if from < stored && (stored <= end || needs_sync(id, from, end)) {
                self.store_record(&shelf, id)?;
            }
        }
        shelf.next_chunk(id).ok_or(FileError::Unknown)
    }

    /// Writes the chunks from one index up to another. What a failed write leaves is overwritten by the next.
    fn write(&self, id: &FileId, from: u32, end: u32, chunks: &[u8]) -> io::Result<()> {
        let part = self.path(id, "part");
        let file = write_chunks(&part, from, chunks)?;
        if needs_sync(id, from, end) {
            file.sync_all()?;
        }
        if end == id.chunks() {
            fs::rename(part, self.path(id, ""))?;
            File::open(&self.dir)?.sync_all()?;
        }
        self.undate(id);
        Ok(())
    }

    /// Removes the files that nobody needs any more: see [`BlobStore::settle`].
    pub(super) fn settle(
        &self,
        needs: &BTreeMap<FileId, Need>,
        waits: impl Fn(&FileId, &Digest) -> bool,
        now: u32,
    ) {
        let mut shelf = self.shelf();
        let sweep = shelf.settle(needs, waits, now);
        for id in &sweep.chunks {
            remove(&self.path(id, ""));
            remove(&self.path(id, "part"));
            self.undate(id);
        }
        for id in &sweep.records {
            remove(&self.record_path(id));
            self.undate(id);
        }
    }

    pub(crate) fn shelf(&self) -> MutexGuard<'_, BlobStore> {
        self.shelf.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of refusals since the start, by reason.
    pub(crate) fn refusals(&self) -> BTreeMap<&'static str, u64> {
        self.refused.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn count_refusal(&self, reason: &'static str) {
        *self.refused.lock().unwrap_or_else(PoisonError::into_inner).entry(reason).or_default() += 1;
    }

    /// Refuses bytes that would fill the disk, on which a member stops.
    fn check_space(&self, bytes: u64) -> io::Result<()> {
        let (free, total) = disk_space(&self.dir)?;
        if free < bytes + DISK_RESERVE.min(total / 10) {
            return Err(io::Error::new(io::ErrorKind::StorageFull, "its disk is almost full"));
        }
        Ok(())
    }

    fn path(&self, id: &FileId, extension: &str) -> PathBuf {
        self.dir.join(id.to_string()).with_extension(extension)
    }
}

/// Returns the index at which a partial file goes on. Its end may not have reached the disk, and is checked again.
pub fn intact_chunks(path: &Path, id: &FileId) -> io::Result<u32> {
    let last = id.chunks().saturating_sub(1);
    let stored = u32::try_from(fs::metadata(path)?.len() / offset(1)).map_or(last, |stored| stored.min(last));
    let synced = stored.saturating_sub(2 * MAX_CHUNKS_AT_ONCE);
    Ok(synced + id.genuine_chunks(synced, &read_chunks(path, synced, stored - synced)?))
}

/// Writes chunks at an index of a file, which is created for its owner alone if it is missing.
pub fn write_chunks(path: &Path, from: u32, chunks: &[u8]) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.write(true).create(from == 0).open(path)?;
    file.seek(SeekFrom::Start(offset(from)))?;
    file.write_all(chunks)?;
    Ok(file)
}

fn read_chunks(path: &Path, from: u32, count: u32) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset(from)))?;
    let mut chunks = Vec::new();
    file.take(offset(count)).read_to_end(&mut chunks)?;
    Ok(chunks)
}

const fn needs_sync(id: &FileId, from: u32, end: u32) -> bool {
    end == id.chunks() || end / MAX_CHUNKS_AT_ONCE > from / MAX_CHUNKS_AT_ONCE
}

fn offset(chunks: u32) -> u64 {
    u64::from(chunks) * SEALED_CHUNK_BYTES as u64
}

fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path)
        && error.kind() != io::ErrorKind::NotFound
    {
        warn!(%error, "a sealed file can't be removed; this is tried again at the next start");
    }
}

/// Returns the free and the total bytes of the disk of a path.
#[cfg(unix)]
fn disk_space(path: &Path) -> io::Result<(u64, u64)> {
    let disk = rustix::fs::statvfs(path)?;
    Ok((disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize)))
}

#[cfg(not(unix))]
fn disk_space(_: &Path) -> io::Result<(u64, u64)> {
    Err(io::ErrorKind::Unsupported.into())
}
