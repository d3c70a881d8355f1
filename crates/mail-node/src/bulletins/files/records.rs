//! The records of sealed files. Each is sealed and named under the node's key, and all have the same size.

use std::{
    fs::{self, File, FileTimes},
    io,
    path::{Path, PathBuf},
    time::SystemTime,
};

use jurat_config::replacement::{Kind, replace};
use jurat_mail::{BlobStore, FileId, FileRecord};

use super::{Files, intact_chunks, remove};
use crate::bulletins::secret_files::read_start;

/// Size of a record before it is sealed, in bytes: one for the length, the encoding, and zeros.
const RECORD_BYTES: usize = 256;

impl Files {
    /// Puts the stored files on the shelf, and removes what a crash has left.
    pub(super) fn restore_all(&self, now: u32) -> io::Result<()> {
        let paths =
            fs::read_dir(&self.dir)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
        let mut others = Vec::new();
        for path in paths {
            match self.read_record(&path) {
                Some((id, record)) => self.restore(id, record, now)?,
                None => others.push(path),
            }
        }

        for path in others {
            match path.file_stem().and_then(|stem| FileId::parse(stem.to_str()?)) {
                Some(id) if self.have(&id).is_some() => {}
                // A damaged record must not cost the reader a file.
                Some(id) if path.extension().is_none() => self.restore(id, FileRecord::UNKNOWN, now)?,
                _ => remove(&path),
            }
        }
        Ok(())
    }

    fn restore(&self, id: FileId, record: FileRecord, now: u32) -> io::Result<()> {
        let part = self.path(&id, "part");
        let have = if self.path(&id, "").exists() {
            Some(id.chunks())
        } else {
            part.exists().then(|| intact_chunks(&part, &id)).transpose()?
        };
        self.shelf().restore(id, record, have, now);
        Ok(())
    }

    fn read_record(&self, path: &Path) -> Option<(FileId, FileRecord)> {
        let padded = self.seal.open::<RECORD_BYTES>(&read_start(path, 2 * RECORD_BYTES).ok()?)?;
        let (length, rest) = padded.split_first()?;
        let (id, record) = jurat_codec::decode(rest.get(..usize::from(*length))?).ok()?;
        (self.record_path(&id) == path).then_some((id, record))
    }

    pub(super) fn store_record(&self, shelf: &BlobStore, id: &FileId) -> io::Result<()> {
        let Some(record) = shelf.record(id) else { return Ok(()) };
        let mut padded = jurat_codec::encode(&(id, record));
        padded.insert(0, u8::try_from(padded.len()).map_err(io::Error::other)?);
        padded.resize(RECORD_BYTES, 0);

        let sealed = self.seal.seal(&padded, rand::random()).ok_or(io::ErrorKind::InvalidInput)?;
        replace(&self.record_path(id), &sealed, Kind::Secret)?;
        self.undate(id);
        Ok(())
    }

    pub(super) fn record_path(&self, id: &FileId) -> PathBuf {
        self.dir.join(format!("{}.record", self.seal.name(id.to_string().as_bytes())))
    }

    /// Clears the times that a copy of the directory would show for a file.
    pub(super) fn undate(&self, id: &FileId) {
        let never =
            FileTimes::new().set_accessed(SystemTime::UNIX_EPOCH).set_modified(SystemTime::UNIX_EPOCH);
        for path in [self.path(id, ""), self.path(id, "part"), self.record_path(id), self.dir.clone()] {
            // Not all of them exist, and a file system that refuses this must not cost the reader a file.
            let _ = File::open(path).and_then(|file| file.set_times(never));
        }
    }
}
