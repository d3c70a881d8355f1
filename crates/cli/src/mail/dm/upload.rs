//! A source's file on its way to a node: paid for once, and then sent from wherever the node has got to.

use std::{
    fs::File,
    io::{self, Read, Seek as _, SeekFrom, Write as _},
};

use data_encoding::HEXLOWER;
use jurat_api::{HostJson, ProgressJson, UploadTermsJson};
use jurat_bulletin::{Effort, Rules};
use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_mail::{Attachment, CHUNK_BYTES, FileSealer, Payment, SEALED_CHUNK_BYTES, Tally};

use super::line::{Line, parsed};
use crate::{
    Failure,
    mail::common::{
        draft::{ContentArguments, too_long},
        stamping::{MOST_STAMPS, Work, stamp_time, unknown},
    },
    shared::output::Output,
};

/// Maximum number of answers that show no progress. A node that restarts may have lost its last chunks.
const MAX_SETBACKS: u32 = 64;

/// Where the chunks come from.
#[expect(clippy::large_enum_variant, reason = "a command has one upload")]
enum Store {
    /// The user's file, with the digest of each chunk as it was first read. Nothing is written to the source's disk.
    Plain(FileSealer, Vec<Digest>),
    /// A temporary file without a name that has the sealed chunks, for content that can be read only once.
    Sealed,
}

/// A file that is ready to be sent.
pub(super) struct Upload {
    pub(super) attachment: Attachment,
    to: VerifyingKey,
    file: File,
    store: Store,
}

impl Upload {
    /// Reads all of `content`, which may have at most `limit` bytes.
    pub(super) fn new(
        arguments: &ContentArguments,
        content: impl Read,
        limit: u64,
        key: &SigningKey,
        to: VerifyingKey,
    ) -> Result<Self, Failure> {
        let content = content.take(limit.saturating_add(1));
        let read = match arguments.regular_file() {
            Some((path, _)) => File::open(path).and_then(|file| Self::of_file(file, content, key, to)),
            None => Self::of_stream(content, to),
        };
        let mut upload = read.map_err(|error| arguments.unreadable(&error))?;
        upload.attachment.name = arguments.file_name();
        if upload.attachment.content.length > limit { Err(too_long(limit)) } else { Ok(upload) }
    }

    fn of_file(file: File, mut content: impl Read, key: &SigningKey, to: VerifyingKey) -> io::Result<Self> {
        let mut tally = Tally::default();
        let mut digests = Vec::new();
        while let chunk @ [_, ..] = &next(&mut content, CHUNK_BYTES)?[..] {
            tally.add(chunk);
            digests.push(Digest::of(chunk));
        }
        let sealer = FileSealer::of_source(key, &to, &tally);
        let attachment = sealer.attachment(tally).ok_or(io::ErrorKind::FileTooLarge)?;
        Ok(Self { attachment, to, file, store: Store::Plain(sealer, digests) })
    }

    fn of_stream(mut content: impl Read, to: VerifyingKey) -> io::Result<Self> {
        let sealer = FileSealer::new(&rand::random());
        let mut file = tempfile::tempfile()?;
        let mut tally = Tally::default();
        let mut chunks = 0;
        while let chunk @ [_, ..] = &next(&mut content, CHUNK_BYTES)?[..] {
            tally.add(chunk);
            file.write_all(&sealed(&sealer, chunks, chunk)?)?;
            chunks += 1;
        }

        let attachment = sealer.attachment(tally).ok_or(io::ErrorKind::FileTooLarge)?;
        for index in chunks..attachment.id.chunks() {
            file.write_all(&sealed(&sealer, index, &[])?)?;
        }
        Ok(Self { attachment, to, file, store: Store::Sealed })
    }

    /// Returns true if another run with the same key continues this upload.
    pub(super) const fn can_resume(&self) -> bool {
        matches!(self.store, Store::Plain(..))
    }

    /// Pays for the file unless that was done before. Returns the number of chunks that the node has.
    pub(super) fn pay(&self, line: &mut Line, rules: &Rules, work: &mut Work) -> Result<u32, Failure> {
        let id = self.attachment.id;
        let path = format!("/api/v1/uploads/{}/{id}", HEXLOWER.encode(self.to.as_bytes()));
        let mut effort = match parsed(line.get(&path)?)? {
            UploadTermsJson::Have(have) => return Ok(have),
            UploadTermsJson::Effort(effort) => effort,
        };
        let member = member_at(line)?;

        for _ in 0..MOST_STAMPS {
            let payment = Payment::new(id, member, stamp_time(), Effort::new(effort));
            let stamps = work.stamp(&payment.subjects(rules).collect::<Vec<_>>(), rules)?;
            let answer = line.post(&path, &payment.encode(&stamps))?;
            match answer.price().filter(|price| *price > effort) {
                Some(price) => effort = price,
                None => return parsed(answer).map(|ProgressJson { have }| have),
            }
        }
        Err(Work::outbid(effort))
    }

    /// Sends the chunks from the index `have` on.
    pub(super) fn send(&self, line: &mut Line, mut have: u32, output: Output) -> Result<(), Failure> {
        let id = self.attachment.id;
        let bytes = |chunks| (u64::from(chunks) * self.attachment.content.length) / u64::from(id.chunks());
        let bar = output.progress(bytes(id.chunks()), "sending");
        let mut setbacks = 0;
        while have < id.chunks() {
            bar.set_position(bytes(have));
            let progress: ProgressJson = parsed(line.carry(|window| {
                let chunks: io::Result<Vec<_>> =
                    (have..id.chunks().min(have + window)).map(|index| self.chunk(index)).collect();
                let chunks =
                    chunks.map_err(|error| Failure::Local(format!("can't read the file: {error}")))?;
                Ok((format!("/api/v1/files/{id}?from={have}"), Some(chunks.concat())))
            })?)?;

            setbacks += u32::from(progress.have <= have);
            if setbacks > MAX_SETBACKS {
                return Err(Failure::BadResponse("the node does not keep the parts of the file".into()));
            }
            have = progress.have;
        }
        bar.finish_and_clear();
        Ok(())
    }

    fn chunk(&self, index: u32) -> io::Result<Vec<u8>> {
        let read = |size: usize| {
            (&self.file).seek(SeekFrom::Start(u64::from(index) * size as u64))?;
            next(&self.file, size)
        };
        let Store::Plain(sealer, digests) = &self.store else { return read(SEALED_CHUNK_BYTES) };
        let content = read(CHUNK_BYTES)?;
        if digests.get(index as usize).map_or(!content.is_empty(), |digest| *digest != Digest::of(&content)) {
            return Err(io::Error::other("it changed while it was being sent"));
        }
        sealed(sealer, index, &content)
    }
}

/// Returns the key of the member whose room a payment buys.
fn member_at(line: &mut Line) -> Result<VerifyingKey, Failure> {
    let host: HostJson = parsed(line.get("/api/v1/guests")?)?;
    let bytes = HEXLOWER.decode(host.address.as_bytes()).ok();
    bytes.and_then(|bytes| VerifyingKey::from_bytes(bytes.try_into().ok()?).ok()).ok_or_else(unknown)
}

fn sealed(sealer: &FileSealer, index: u32, content: &[u8]) -> io::Result<Vec<u8>> {
    Ok(sealer.seal(index, content, rand::random()).ok_or(io::ErrorKind::InvalidInput)?)
}

/// Reads `size` bytes, or fewer at the end.
pub(super) fn next(content: impl Read, size: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(size);
    content.take(size as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}
