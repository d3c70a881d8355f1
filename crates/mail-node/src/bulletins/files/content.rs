//! The content of sealed files as streams: sealed while the owner hands it in, and opened while the owner reads it.

use std::{
    fs::File,
    io::{self, Cursor, Read, Write as _},
    path::Path,
    sync::Arc,
};

use jurat_client::key_file;
use jurat_crypto::Digest;
use jurat_mail::{Attachment, CHUNK_BYTES, FileSealer, NotPaid, SEALED_CHUNK_BYTES, Tally};
use tempfile::NamedTempFile;
use tracing::warn;
use zeroize::Zeroizing;

use super::{FileError, Files};

/// A file that is being sealed. Dropping it leaves nothing behind.
pub(crate) struct Intake {
    files: Arc<Files>,
    sealer: FileSealer,
    file: NamedTempFile,
    /// Content that does not fill a chunk yet.
    rest: Zeroizing<Vec<u8>>,
    sealed: Tally,
    chunks: u32,
}

impl Intake {
    pub(crate) fn new(files: Arc<Files>) -> Result<Self, FileError> {
        let mut secret = Zeroizing::new([0; 32]);
        key_file::fill(&mut *secret)?;
        let file = NamedTempFile::new_in(&files.dir)?;
        let rest = Zeroizing::new(Vec::with_capacity(CHUNK_BYTES));
        Ok(Self { files, sealer: FileSealer::new(&secret), file, rest, sealed: Tally::default(), chunks: 0 })
    }

    /// Adds content.
    pub(crate) fn push(mut self, mut content: &[u8]) -> Result<Self, FileError> {
        let limit = self.files.shelf().max_file();
        if self.sealed.length + (self.rest.len() + content.len()) as u64 > limit {
            return Err(NotPaid::TooLong(limit).into());
        }
        while let Some((filling, more)) = content.split_at_checked(CHUNK_BYTES - self.rest.len()) {
            self.rest.extend_from_slice(filling);
            self.seal_rest()?;
            content = more;
        }
        self.rest.extend_from_slice(content);
        Ok(self)
    }

    /// Pads the file, and stores it durably.
    pub(crate) fn finish(mut self) -> Result<Staged, FileError> {
        let mut content = self.sealed;
        content.add(&self.rest);
        let attachment = self.sealer.attachment(content).ok_or(FileError::NoRoom)?;
        let id = attachment.id;
        while self.chunks < id.chunks() {
            self.seal_rest()?;
        }
        self.file.as_file().sync_all()?;

        if !self.files.shelf().stage(id) {
            return Err(FileError::NoRoom);
        }
        let staged = Staged { files: self.files, attachment };
        self.file.persist(staged.files.path(&id, "")).map_err(io::Error::from)?;
        Ok(staged)
    }

    fn seal_rest(&mut self) -> io::Result<()> {
        let chunk =
            self.sealer.seal(self.chunks, &self.rest, rand::random()).ok_or(io::ErrorKind::InvalidInput)?;
        self.files.check_space(chunk.len() as u64)?;
        self.file.write_all(&chunk)?;
        self.sealed.add(&self.rest);
        self.rest.clear();
        self.chunks += 1;
        Ok(())
    }
}

/// A sealed file that is about to be sent. It is removed if it is dropped before.
pub(crate) struct Staged {
    files: Arc<Files>,
    pub(crate) attachment: Attachment,
}

impl Staged {
    /// Offers the file to the members, for as long as its letter, post or answer waits.
    pub(crate) fn offer(&self, letter: Option<Digest>, now: u32) {
        let mut shelf = self.files.shelf();
        shelf.send(&self.attachment.id, letter, now);
        if let Err(error) = self.files.store_record(&shelf, &self.attachment.id) {
            warn!(%error, "a file's record can't be stored: the members can fetch the file only until this node stops");
        }
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        self.files.shelf().unstage(&self.attachment.id);
    }
}

/// The content of a sealed file. Reading fails with [`io::ErrorKind::InvalidData`] if it is not the announced one.
pub struct FileContent {
    file: File,
    attachment: Attachment,
    read: Tally,
    chunk: Cursor<Vec<u8>>,
}

impl FileContent {
    /// Opens the chunks in a file.
    pub fn open(path: &Path, attachment: Attachment) -> io::Result<Self> {
        Ok(Self { file: File::open(path)?, attachment, read: Tally::default(), chunk: Cursor::default() })
    }
}

impl Read for FileContent {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let is_used_up = self.chunk.position() == self.chunk.get_ref().len() as u64;
        if is_used_up && self.read.length < self.attachment.content.length {
            let mut sealed = Vec::with_capacity(SEALED_CHUNK_BYTES);
            (&self.file).take(SEALED_CHUNK_BYTES as u64).read_to_end(&mut sealed)?;
            let content = self.attachment.open_next(&mut self.read, &sealed);
            self.chunk = Cursor::new(content.ok_or(io::ErrorKind::InvalidData)?);
        }
        self.chunk.read(buffer)
    }
}

impl Files {
    /// Opens a whole file.
    pub(crate) fn content(&self, attachment: Attachment) -> io::Result<FileContent> {
        FileContent::open(&self.path(&attachment.id, ""), attachment)
    }
}
