//! The journal: records that must be durable before dependent actions.

mod mark;
mod owner;
mod segment;

use std::{
    fmt,
    path::{Path, PathBuf},
};

use mark::{Mark, MarkFile};

use crate::{
    DataDir, DiskError, Lock, Vfs, VfsFile,
    error::LOST,
    vfs::{BLOCK, sync_parent},
};

/// Maximum size of a record, in bytes.
pub const MAX_RECORD_BYTES: usize = 16 << 20;

/// Maximum size of the records that wait for one sync, in bytes. Reaching it shows that the disk is too slow.
pub const MAX_UNSYNCED_BYTES: usize = 64 << 20;

/// Maximum size of a segment, in bytes. The journal must be rotated before it grows beyond this.
const MAX_SEGMENT_BYTES: u64 = 1 << 30;

const FOLDER: &str = "journal";

/// Step by which a segment is extended with zeros, in bytes. A sync is faster if it need not record new
/// blocks and a new length: 1.8 times for groups of 4 KiB on ext4. Larger steps have no further benefit, and
/// slow down large groups.
const PREALLOCATED: usize = 1 << 20;
/// Number of zeros that one call of [`Journal::make_room`] writes. A record that arrives meanwhile has to wait.
const ROOM_STEP: usize = 1 << 18;

/// Size in bytes at which a group of a new segment ends. Its records are gathered in a buffer, which stays this small.
const SEALED_GROUP: usize = 1 << 18;

/// A durable log of records that can be replaced by a new one.
///
/// Records are appended in memory; [`sync`](Self::sync) writes all of them as one group and makes them
/// durable at the cost of a single sync. [`rotate`](Self::rotate) starts a new file with the records that are
/// still needed. There is only one file at a time, called a *segment*. A mark outside the journal records how
/// far the journal was synced, so that a shortened or outdated journal is refused.
///
/// **A failed write of records, or a failed sync, ends the journal.** The content of the disk is then unknown, and a later
/// successful sync proves nothing. Therefore every later call fails with [`JournalError::Stopped`]. The
/// replica must stop, and open the journal again to find out what was written.
///
/// Memory use: the records that are not synced yet, and up to 2 MiB for writing them.
pub struct Journal {
    dir: DataDir,
    _lock: Lock,
    /// Id of the current segment.
    id: u64,
    file: Option<Box<dyn VfsFile>>,
    mark: MarkFile,
    /// Number of the next group.
    number: u64,
    /// Offset of the next group.
    end: u64,
    /// Length that the file must have, in bytes. It follows from the groups alone, so a cut file can be recognised.
    least_len: u64,
    /// Length of the file, in bytes.
    allocated: u64,
    /// True if making room has failed since a sync or a rotation last extended the journal.
    is_cramped: bool,
    /// Payload of the next group.
    unsynced: Vec<u8>,
    /// Space for the next write. Fresh memory would cost a page fault for each block.
    group: Vec<u8>,
    appended: Position,
}

/// Position of a record among those appended to a journal since it was opened.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Position(u64);

/// Result of [`Journal::open`].
#[derive(Debug)]
pub struct Recovered {
    /// The journal, ready for new records.
    pub journal: Journal,
    /// Records of the journal, oldest first: all that were acknowledged, and possibly those of an interrupted
    /// last sync. All of them are now durable.
    pub records: Vec<Vec<u8>>,
    /// The end of an interrupted sync, if there was one. This is harmless.
    pub torn_tail: Option<TornTail>,
}

/// Result of [`Journal::read`]. Nothing may be done on the strength of its records before it is resumed.
#[derive(Debug)]
pub struct FoundJournal {
    dir: DataDir,
    lock: Lock,
    /// Id of the newest segment, or 0 if there is none.
    id: u64,
    records: Vec<Vec<u8>>,
    torn_tail: Option<TornTail>,
}

impl FoundJournal {
    /// Returns the records, oldest first.
    pub fn records(&self) -> &[Vec<u8>] {
        &self.records
    }

    /// Writes the records to a new segment, which makes them durable.
    pub fn resume(self) -> Result<Recovered, JournalError> {
        let Self { dir, lock, id, records, torn_tail } = self;
        let next = id.max(owner::base(&dir)).saturating_add(1);
        let mut journal = Journal {
            mark: MarkFile::open(&dir)?,
            dir,
            _lock: lock,
            id,
            file: None,
            number: 0,
            end: 0,
            least_len: 0,
            allocated: 0,
            is_cramped: false,
            unsynced: Vec::new(),
            group: Vec::new(),
            appended: Position(0),
        };
        journal.install(next, &records)?;
        Ok(Recovered { journal, records, torn_tail })
    }
}

/// The end of a journal that was being written when the power failed. It was never acknowledged, and has been
/// removed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TornTail {
    /// Path of the segment.
    pub path: PathBuf,
    /// Offset of the incomplete part within the segment, in bytes.
    pub offset: u64,
}

impl Journal {
    /// Opens the journal of a data directory, or creates one, and reads all its records.
    ///
    /// The records are then written to a new segment. So all returned records are durable, even if they were
    /// only in the operating system's cache after a failed sync of an earlier process. After an error the old
    /// segment is unchanged.
    pub fn open(dir: &DataDir) -> Result<Recovered, JournalError> {
        Self::read(dir)?.resume()
    }

    /// Reads the journal like [`open`](Self::open), but doesn't rewrite it yet. A journal that is rewritten and then
    /// refused would look newer than the one that should be put back.
    pub fn read(dir: &DataDir) -> Result<FoundJournal, JournalError> {
        let folder = dir.join(FOLDER);
        dir.vfs().create_dir_all(&folder)?;
        sync_parent(&**dir.vfs(), &folder)?;
        let lock = dir.vfs().try_lock(&folder.join("lock"))?.ok_or(JournalError::InUse)?;
        let names = dir.vfs().list(&folder)?;
        let ids = || names.iter().filter_map(|name| parse_name(name));
        if let Some(foreign) = ids().find(|id| owner::differ(*id, owner::base(dir))) {
            return Err(JournalError::Foreign { path: segment_path(dir, foreign) });
        }
        let newest = ids().max();
        // The mark of another node says nothing about this journal.
        let mark = Mark::read(&**dir.vfs(), dir.path())?
            .filter(|mark| !owner::differ(mark.segment, owner::base(dir)));
        if let Some(Mark { segment, .. }) = mark.filter(|mark| newest.is_none_or(|id| id < mark.segment)) {
            return Err(match newest {
                None => JournalError::Missing { path: folder },
                Some(found) => JournalError::Outdated { path: folder, found, last: segment },
            });
        }
        let mut records = Vec::new();
        let mut torn_tail = None;
        if let Some(id) = newest {
            let path = segment_path(dir, id);
            let bytes = dir.vfs().read(&path, MAX_SEGMENT_BYTES + PREALLOCATED as u64)?;
            let content = segment::decode(id, &bytes)
                .map_err(|damage| JournalError::Damaged { path: path.clone(), offset: damage.offset })?;
            let end = content.end;
            if let Some(Mark { end: synced, .. }) = mark.filter(|mark| mark.segment == id && end < mark.end) {
                return Err(JournalError::Shortened { path, found: end, synced });
            }
            // Without a mark, a cut still shows if it took the zeros that were synced behind the records.
            let len = bytes.len() as u64;
            if mark.is_none() && (content.is_torn || len == end) {
                let synced = segment::least_len(id, &bytes, PREALLOCATED);
                if len < synced {
                    return Err(JournalError::Shortened { path, found: end, synced });
                }
            }
            torn_tail = content.is_torn.then_some(TornTail { path, offset: end });
            records = content.records;
        }
        Ok(FoundJournal { dir: dir.clone(), lock, id: newest.unwrap_or(0), records, torn_tail })
    }

    /// Opens the journal of a data directory that must have one. Creating a new journal would lose the node's
    /// promises.
    pub fn open_existing(dir: &DataDir) -> Result<Recovered, JournalError> {
        Self::check_begun(dir)?;
        Self::open(dir)
    }

    /// Returns an error if a data directory has no journal.
    pub fn check_begun(dir: &DataDir) -> Result<(), JournalError> {
        if Self::is_begun(dir)? { Ok(()) } else { Err(JournalError::Missing { path: dir.join(FOLDER) }) }
    }

    /// Returns the size of the synced part of the segment, in bytes. Each sync takes at least 4 KiB.
    pub const fn bytes(&self) -> u64 {
        self.end
    }

    /// Returns true if a data directory has a journal, in any state.
    pub fn is_begun(dir: &DataDir) -> Result<bool, JournalError> {
        match dir.vfs().list(&dir.join(FOLDER)) {
            Err(error) if error.is_not_found() => Ok(false),
            names => Ok(names?.iter().any(|name| parse_name(name).is_some())),
        }
    }

    /// Returns the path of the mark of what was synced, if the data directory at `data` has a journal whose mark
    /// is missing or damaged. Opening the journal writes a new mark.
    pub fn lost_mark(vfs: &dyn Vfs, data: &Path) -> Option<PathBuf> {
        let newest = vfs.list(&data.join(FOLDER)).ok()?.iter().filter_map(|name| parse_name(name)).max()?;
        let is_lost = Mark::read(vfs, data).ok()?.is_none_or(|mark| !owner::may_mark(mark.segment, newest));
        is_lost.then(|| data.join(mark::FILE))
    }

    /// Appends a record. It is not durable before the next [`sync`](Self::sync).
    pub fn append(&mut self, record: &[u8]) -> Result<Position, JournalError> {
        if self.file.is_none() {
            return Err(JournalError::Stopped);
        }
        if record.len() > MAX_RECORD_BYTES {
            return Err(JournalError::RecordTooLong { len: record.len() });
        }
        let payload = self.unsynced.len() + record.len() + 4;
        if payload > MAX_UNSYNCED_BYTES {
            return Err(JournalError::NotSynced);
        }
        if self.end + segment::group_len(payload) as u64 > MAX_SEGMENT_BYTES {
            return Err(JournalError::NotRotated);
        }
        segment::push_record(&mut self.unsynced, record)?;
        let position = self.appended;
        self.appended.0 += 1;
        Ok(position)
    }

    /// Makes all appended records durable. Returns the position after them: all records for which
    /// [`append`](Self::append) returned a lower one are now durable.
    pub fn sync(&mut self) -> Result<Position, JournalError> {
        // The file is put back at the end, so that a journal whose disk failed has none.
        let file = self.file.take().ok_or(JournalError::Stopped)?;
        if !self.unsynced.is_empty() {
            let len = segment::group_len(self.unsynced.len());
            let end = self.end + len as u64;
            if end > self.least_len {
                self.least_len = end + PREALLOCATED as u64;
            }
            let zeros = if self.least_len > self.allocated { PREALLOCATED } else { 0 };
            if zeros > 0 {
                (self.allocated, self.is_cramped) = (self.least_len, false);
            }
            let blocks = aligned(&mut self.group, len + zeros, |group| {
                segment::push_group(group, self.id, self.number, &self.unsynced);
            });
            file.write_at(self.end, blocks)?;
            self.group.clear();
            self.group.shrink_to(2 * PREALLOCATED);
            file.sync()?;
            self.mark.write(Mark { segment: self.id, end })?;
            self.number += 1;
            self.end = end;
            self.unsynced.clear();
        }
        self.file = Some(file);
        Ok(self.appended)
    }

    /// Returns true if a [`sync`](Self::sync) may soon have to extend the file, which takes many times as long.
    pub const fn wants_room(&self) -> bool {
        let wanted = self.end + (PREALLOCATED + 2 * ROOM_STEP) as u64;
        self.allocated < wanted && wanted <= MAX_SEGMENT_BYTES && !self.is_cramped
    }

    /// Extends the file by a few zeros if it [wants room](Self::wants_room), so that no sync has to. Call this while
    /// nothing waits for the journal. Appended records are not written.
    ///
    /// After an inner error, such as a full disk, nothing was changed and the journal goes on.
    pub fn make_room(&mut self) -> Result<Result<(), DiskError>, JournalError> {
        // The file is put back at the end, as in `sync`.
        let file = self.file.take().ok_or(JournalError::Stopped)?;
        let mut written = Ok(());
        if self.wants_room() {
            written = file.write_at(self.allocated, aligned(&mut self.group, ROOM_STEP, |_| ()));
            if written.is_ok() {
                file.sync()?;
                self.allocated += ROOM_STEP as u64;
            } else {
                // Some of the zeros may have taken the last free blocks of the disk.
                file.set_len(self.allocated)?;
                self.is_cramped = true;
            }
        }
        self.file = Some(file);
        Ok(written)
    }

    /// Starts a new segment with `records` durably, and deletes the old one.
    ///
    /// `records` replace everything appended so far, whether synced or not. After a crash, either the old
    /// segment with its synced records is valid, or the new one.
    pub fn rotate<'a>(&mut self, records: impl IntoIterator<Item = &'a [u8]>) -> Result<(), JournalError> {
        self.rotate_lazily(records)
    }

    /// Like [`rotate`](Self::rotate), for records that are encoded one at a time.
    pub fn rotate_lazily(
        &mut self,
        records: impl IntoIterator<Item: AsRef<[u8]>>,
    ) -> Result<(), JournalError> {
        if self.file.is_none() {
            return Err(JournalError::Stopped);
        }
        self.install(self.id + 1, records)?;
        self.unsynced.clear();
        Ok(())
    }

    fn install(
        &mut self,
        id: u64,
        records: impl IntoIterator<Item: AsRef<[u8]>>,
    ) -> Result<(), JournalError> {
        // A file is put back at the end, as in `sync`.
        let old = self.file.take();
        let vfs = &**self.dir.vfs();
        let staging = self.dir.staging("journal");
        let file = vfs.create(&staging)?;
        let segment = match Segment::write(&*file, id, records) {
            Err(limit @ (JournalError::RecordTooLong { .. } | JournalError::NotRotated)) => {
                vfs.remove_file(&staging)?;
                self.file = old;
                return Err(limit);
            }
            written => written?,
        };
        drop(old);

        let path = segment_path(&self.dir, id);
        file.sync()?;
        vfs.rename(&staging, &path)?;
        // A crash before this sync may leave only the old segment, and one after it may leave both. The newer
        // one is then valid, and the next start removes the other.
        sync_parent(vfs, &path)?;
        self.mark.write(Mark { segment: segment.id, end: segment.len })?;
        for name in vfs.list(&self.dir.join(FOLDER))? {
            if parse_name(&name).is_some_and(|older| older < segment.id) {
                vfs.remove_file(&self.dir.join(FOLDER).join(name))?;
            }
        }
        (self.id, self.number) = (segment.id, segment.groups);
        self.end = segment.len;
        (self.least_len, self.allocated, self.is_cramped) = (self.end, self.end, false);
        // Opened again, so that errors name the segment and not its place in the staging directory.
        drop(file);
        self.file = Some(vfs.open_uncached(&path)?);
        Ok(())
    }
}

/// Returns `len` bytes of a buffer that begin at a multiple of the block size in memory: those that `fill` appends, and
/// then zeros.
fn aligned(buffer: &mut Vec<u8>, len: usize, fill: impl FnOnce(&mut Vec<u8>)) -> &[u8] {
    buffer.clear();
    buffer.reserve_exact(len + BLOCK);
    let start = buffer.as_ptr().addr().wrapping_neg() % BLOCK;
    buffer.resize(start, 0);
    fill(buffer);
    buffer.resize(start + len, 0);
    &buffer[start..]
}

fn segment_path(dir: &DataDir, id: u64) -> PathBuf {
    dir.join(FOLDER).join(format!("{id:020}"))
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Journal(segment {}, {} bytes)", self.id, self.end)
    }
}

/// A new segment, all of whose groups are sealed.
struct Segment {
    id: u64,
    /// Number of groups, including the header.
    groups: u64,
    /// Length in bytes.
    len: u64,
}

impl Segment {
    /// Writes records to an empty file, a group at a time. They may be all that the log has not stored yet.
    fn write(
        file: &dyn VfsFile,
        id: u64,
        records: impl IntoIterator<Item: AsRef<[u8]>>,
    ) -> Result<Self, JournalError> {
        // The header takes the first block, once the length is known.
        let mut written = Self { id, groups: 1, len: BLOCK as u64 };
        let mut payload = Vec::new();
        let mut blocks = Vec::new();
        let mut records = records.into_iter().peekable();
        while let Some(record) = records.next() {
            let record = record.as_ref();
            if record.len() > MAX_RECORD_BYTES {
                return Err(JournalError::RecordTooLong { len: record.len() });
            }
            segment::push_record(&mut payload, record)?;
            if payload.len() >= SEALED_GROUP || records.peek().is_none() {
                segment::push_group(&mut blocks, id, written.groups, &payload);
                written.add_group(file, &blocks)?;
                payload.clear();
                blocks.clear();
            }
        }

        segment::push_header(&mut blocks, id, written.len);
        file.write_at(0, &blocks)?;
        Ok(written)
    }

    fn add_group(&mut self, file: &dyn VfsFile, blocks: &[u8]) -> Result<(), JournalError> {
        let end = self.len + blocks.len() as u64;
        if end > MAX_SEGMENT_BYTES {
            return Err(JournalError::NotRotated);
        }
        file.write_at(self.len, blocks)?;
        self.groups += 1;
        self.len = end;
        Ok(())
    }
}

fn parse_name(name: &str) -> Option<u64> {
    (name.len() == 20 && name.bytes().all(|byte| byte.is_ascii_digit())).then(|| name.parse().ok())?
}

/// An error opening or writing the journal.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JournalError {
    /// The disk failed and the journal has stopped. Records appended since the last sync may or may not be
    /// found when it is opened again.
    #[error("the journal failed and has stopped: {0}")]
    Disk(#[from] DiskError),
    /// The journal is already open in this process.
    #[error("the journal is open already: a data directory has one journal")]
    InUse,
    /// The journal has stopped at an earlier error. Nothing was changed.
    #[error(
        "the journal has stopped at an earlier error: stop the node, and start it again once the disk is well"
    )]
    Stopped,
    /// A record is too long. Nothing was changed.
    #[error("a journal record has {len} bytes, at most {MAX_RECORD_BYTES} are allowed")]
    RecordTooLong {
        /// Length of the record in bytes.
        len: usize,
    },
    /// Too many bytes are waiting for a sync. Nothing was changed.
    #[error("more than {MAX_UNSYNCED_BYTES} bytes wait to be written to the journal: sync first")]
    NotSynced,
    /// The segment is full. Nothing was changed.
    #[error("the journal would have more than {MAX_SEGMENT_BYTES} bytes: rotate it first")]
    NotRotated,
    /// There is no segment, although there must be one. Nothing was changed.
    #[error("the journal in {path:?} is missing, and with it what this node promised the others: {LOST}")]
    Missing {
        /// The journal's directory.
        path: PathBuf,
    },
    /// Acknowledged records can't be read. Nothing was changed.
    #[error("journal segment {path:?} is damaged at byte {offset}: {LOST}")]
    Damaged {
        /// The segment.
        path: PathBuf,
        /// Offset at which the damage begins, in bytes.
        offset: u64,
    },
    /// The end of the synced part is missing. Nothing was changed.
    #[error(
        "journal segment {path:?} can be read up to byte {found}, and {synced} bytes were synced: {LOST}"
    )]
    Shortened {
        /// The segment.
        path: PathBuf,
        /// Offset at which the last group ends, in bytes.
        found: u64,
        /// Offset at which the synced part ended, in bytes.
        synced: u64,
    },
    /// The journal is older than the rest of the data directory. Nothing was changed.
    #[error("the journal in {path:?} is an old one, with segment {found} and not {last}: {LOST}")]
    Outdated {
        /// The journal's directory.
        path: PathBuf,
        /// Newest segment of the journal.
        found: u64,
        /// Segment that was last in use.
        last: u64,
    },
    /// A segment was written by another node, or for another network. Nothing was changed.
    #[error(
        "journal segment {path:?} belongs to another node or network: move it away, and put back the very journal \
         with which this node last stopped, never a backup. Without that the node needs 'jurat council rejoin': \
         docs/recovery.md"
    )]
    Foreign {
        /// The segment.
        path: PathBuf,
    },
}
