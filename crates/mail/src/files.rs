//! Sealed files: the content of letters, posts and answers that is too long to travel in them.
//!
//! A file is cut into chunks. Each is encrypted under the file's key, and signed by a key that serves this file
//! alone and names it. So anybody can check and keep any chunk, and a transfer can go on anywhere. Only the readers
//! get the file's key, in an [`Attachment`]. The layouts are in `docs/formats.md`.

mod courier;
mod payment;
mod shelf;
#[cfg(test)]
mod tests;

use std::fmt;

use chacha20poly1305::{
    KeyInit as _, XChaCha20Poly1305,
    aead::{Aead as _, Payload},
};
use data_encoding::HEXLOWER;
use jurat_crypto::{ByteReader, Digest, Signature, SigningKey, VerifyingKey, padme_length};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::MAX_FILE_NAME_BYTES;
pub use courier::{BlobTransfer, FileMessage};
pub use payment::{NotPaid, Payment};
pub use shelf::{Account, Addressee, BlobStore, FileRecord, FileState, Need, Offer, Sweep};

/// Size of the content of a chunk, in bytes.
pub const CHUNK_BYTES: usize = 32 << 10;
/// Size of a chunk as it travels and is stored, in bytes: nonce, content, tag and signature.
pub const SEALED_CHUNK_BYTES: usize = NONCE_BYTES + CHUNK_BYTES + 16 + 64;
/// Highest limit that a node can set for a file, in bytes.
pub const MAX_FILE_BYTES: u64 = 4_000_000_000;
/// Number of chunks in a unit, in which room is counted and paid for. Whole units also bound the number of files.
const UNIT_CHUNKS: u32 = 20;
const NONCE_BYTES: usize = 24;
/// The mark of an attachment.
const MARK: [u8; 8] = *b"\0jurat\0\x02";

/// The name of a sealed file, which is enough to check its chunks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FileId {
    signer: [u8; 32],
    chunks: u32,
}

impl FileId {
    /// Returns the id of a file of this length. Chunks of zeros hide the length to about a tenth.
    fn new(signer: [u8; 32], length: u64) -> Option<Self> {
        let chunks =
            usize::try_from(length.div_ceil(CHUNK_BYTES as u64)).ok().filter(|_| length <= MAX_FILE_BYTES)?;
        Some(Self { signer, chunks: padme_length(chunks.max(1)).try_into().ok()? })
    }

    /// Parses an id of 72 hex digits.
    #[must_use]
    pub fn parse(digits: &str) -> Option<Self> {
        let bytes = HEXLOWER.decode(digits.as_bytes()).ok()?;
        let (signer, chunks) = bytes.split_first_chunk()?;
        let chunks = u32::from_be_bytes(chunks.try_into().ok()?);
        (chunks > 0).then_some(Self { signer: *signer, chunks })
    }

    /// Returns the digest by which records and confirmations name the file.
    #[must_use]
    pub fn mark(&self) -> Digest {
        Digest::of_parts(&[b"jurat/v1/file-mark\n", &self.signer, &self.chunks.to_be_bytes()])
    }

    /// Number of chunks.
    #[must_use]
    pub const fn chunks(&self) -> u32 {
        self.chunks
    }

    /// The room that the file takes, in units of 640 KiB. A source pays one stamp for each.
    #[must_use]
    pub const fn units(&self) -> u32 {
        self.chunks.div_ceil(UNIT_CHUNKS)
    }

    /// Returns the number of genuine chunks at the beginning of `bytes`, whose first chunk has the index `from`.
    #[must_use]
    pub fn genuine_chunks(&self, from: u32, bytes: &[u8]) -> u32 {
        let Ok(signer) = VerifyingKey::from_bytes(self.signer) else { return 0 };
        let is_genuine = |(index, chunk): &(u32, &[u8])| {
            chunk.split_last_chunk().is_some_and(|(body, signature)| {
                signer.verify(statement(*index, body).as_bytes(), &Signature::from_bytes(*signature)).is_ok()
            })
        };
        (from..self.chunks)
            .zip(bytes.as_chunks::<SEALED_CHUNK_BYTES>().0.iter().map(AsRef::as_ref))
            .take_while(is_genuine)
            .map(|_| 1)
            .sum()
    }
}

impl fmt::Display for FileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{:08x}", HEXLOWER.encode(&self.signer), self.chunks)
    }
}

fn statement(index: u32, body: &[u8]) -> Digest {
    Digest::of_parts(&[b"jurat/v1/file-chunk\n", &index.to_be_bytes(), body])
}

/// Length and digest of a file's content. They keep its author from giving different readers different files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    /// Size of the content, in bytes.
    pub length: u64,
    digest: [u8; 32],
}

impl Tally {
    /// Adds the content of the next chunk, without its padding.
    pub fn add(&mut self, content: &[u8]) {
        if !content.is_empty() {
            self.length += content.len() as u64;
            self.digest = *Digest::of_parts(&[&self.digest, content]).as_bytes();
        }
    }
}

/// The keys with which the author of a file seals it.
pub struct FileSealer {
    key: Zeroizing<[u8; 32]>,
    signer: SigningKey,
}

impl FileSealer {
    /// Derives the keys from a secret that serves one file.
    #[must_use]
    pub fn new(secret: &[u8; 32]) -> Self {
        let derive = |label: &[u8]| Zeroizing::new(*Digest::of_parts(&[label, secret]).as_bytes());
        Self {
            key: derive(b"jurat/v1/file-key\n"),
            signer: SigningKey::from_seed(&derive(b"jurat/v1/file-signer\n")),
        }
    }

    /// Derives the keys from a source's key and the content, so that an upload can go on although nothing was stored.
    #[must_use]
    pub fn of_source(source: &SigningKey, to: &VerifyingKey, content: &Tally) -> Self {
        let seed = Zeroizing::new(source.to_seed());
        Self::new(
            Digest::of_parts(&[b"jurat/v1/file-of-source\n", &*seed, to.as_bytes(), &content.digest])
                .as_bytes(),
        )
    }

    /// Seals a chunk of at most [`CHUNK_BYTES`]. The nonce must be random.
    #[must_use]
    pub fn seal(&self, index: u32, content: &[u8], nonce: [u8; NONCE_BYTES]) -> Option<Vec<u8>> {
        let mut padded = vec![0; CHUNK_BYTES];
        padded.get_mut(..content.len())?.copy_from_slice(content);
        let payload = Payload { msg: &padded, aad: &index.to_be_bytes() };
        let ciphertext = XChaCha20Poly1305::new((&*self.key).into()).encrypt(&nonce.into(), payload).ok()?;

        let body = [&nonce[..], &ciphertext].concat();
        let signature = self.signer.sign(statement(index, &body).as_bytes());
        Some([&body[..], &signature.to_bytes()].concat())
    }

    /// Returns the attachment for this content, unless it is longer than [`MAX_FILE_BYTES`].
    #[must_use]
    pub fn attachment(&self, content: Tally) -> Option<Attachment> {
        let id = FileId::new(*self.signer.verifying_key().as_bytes(), content.length)?;
        Some(Attachment { id, key: self.key.clone(), content, name: None, reply_to: None })
    }
}

/// The content of a letter, post or answer that stands for a sealed file.
#[derive(Clone, PartialEq, Eq)]
pub struct Attachment {
    /// The file.
    pub id: FileId,
    key: Zeroizing<[u8; 32]>,
    /// Length and digest of the content.
    pub content: Tally,
    /// The file's name, of at most [`MAX_FILE_NAME_BYTES`]. A long text has none.
    pub name: Option<String>,
    /// The message or post that it answers.
    pub reply_to: Option<Digest>,
}

impl Attachment {
    /// Encodes the attachment as the content of a letter.
    #[must_use]
    pub fn encode(&self) -> Zeroizing<Vec<u8>> {
        let fields: [&[u8]; 8] = [
            &MARK,
            &self.id.signer,
            &*self.key,
            &self.content.length.to_be_bytes(),
            &self.content.digest,
            &self.reply_to.map_or([0; 32], |id| *id.as_bytes()),
            &[self.name.is_some().into()],
            self.name.as_deref().unwrap_or_default().as_bytes(),
        ];
        Zeroizing::new(fields.concat())
    }

    /// Decodes the content of a letter, if it is an attachment.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Option<Self> {
        let mut reader = ByteReader(bytes.strip_prefix(&MARK)?);
        let signer = *reader.array()?;
        let key = Zeroizing::new(*reader.array()?);
        let content = Tally { length: reader.u64()?, digest: *reader.array()? };
        let reply_to = Some(*reader.array()?).filter(|id| *id != [0; 32]).map(Digest::from_bytes);
        let name = match reader.0 {
            [0] => None,
            [1, name @ ..] if name.len() <= MAX_FILE_NAME_BYTES => {
                Some(str::from_utf8(name).ok()?.to_owned())
            }
            _ => return None,
        };
        Some(Self { id: FileId::new(signer, content.length)?, key, content, name, reply_to })
    }

    /// Opens the chunk that follows the content in `read`, and adds it there. Returns `None` if it does not open, or
    /// if it ends a file other than the announced one.
    #[must_use]
    pub fn open_next(&self, read: &mut Tally, chunk: &[u8]) -> Option<Vec<u8>> {
        let index = u32::try_from(read.length / CHUNK_BYTES as u64).ok()?;
        let (nonce, ciphertext) = chunk.split_last_chunk::<64>()?.0.split_first_chunk::<NONCE_BYTES>()?;
        let payload = Payload { msg: ciphertext, aad: &index.to_be_bytes() };
        let mut content = XChaCha20Poly1305::new((&*self.key).into()).decrypt(nonce.into(), payload).ok()?;

        content.truncate(self.content.length.checked_sub(read.length)?.try_into().ok()?);
        read.add(&content);
        (read.length < self.content.length || *read == self.content).then_some(content)
    }
}

impl fmt::Debug for Attachment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Key and name are secret.
        f.debug_struct("Attachment").field("id", &self.id).finish_non_exhaustive()
    }
}
