//! The bytes of frames on a link: the number of the kind, then the content in the codec's encoding.
//!
//! Protocol 6 has no numbers for the kinds that came after its first version. These *extensions* travel inside a frame of
//! mail, as one posting with a count that no real message can have. `docs/formats.md` lists all kinds.

use jurat_codec::{self as codec, DecodeError, EntryBytes};
use serde::Serialize;

use crate::Frame;

const CLOCK: u32 = 0;
const CONSENSUS: u32 = 1;
const ENTRIES: u32 = 2;
const FETCH_ENTRIES: u32 = 3;
const SIGNATURES: u32 = 4;
const FETCH_CHECKPOINT: u32 = 5;
const CHECKPOINT: u32 = 6;
const MAIL: u32 = 7;
const ADDRESSES: u32 = 8;
const FETCH_BATCHES: u32 = 9;
const BATCHES: u32 = 10;

/// Number of the mail message that carries an extension.
const POSTINGS: u8 = 3;

// The kinds of extensions. Number 16 is reserved, and those from 128 on belong to mail.
const ROLL_CALL: u8 = 0;
const RECOVERY: u8 = 1;
const RENEWAL: u8 = 2;
const PAUSE: u8 = 3;
const ECHO: u8 = 8;
const COPIED: u8 = 9;
const PROVEN_ERASURES: u8 = 64;
const CHECKPOINTS: u8 = 65;
const RELAYED: u8 = 72;

/// An error decoding a frame.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// The bytes end before the frame's kind does.
    #[error("the frame is too short to have a kind")]
    Short,
    /// The protocol has no frame of this kind.
    #[error("unknown kind of frame: {0}")]
    UnknownKind(u32),
    /// The protocol has no extension of this kind.
    #[error("unknown kind of extension: {0}")]
    UnknownExtension(u8),
    /// An extension has this number of bodies, instead of one.
    #[error("an extension has {0} bodies instead of one")]
    Bodies(usize),
    /// A checkpoint is not UTF-8.
    #[error("the checkpoint is not text: {0}")]
    NotText(#[from] std::str::Utf8Error),
    /// The content is not of the frame's kind.
    #[error(transparent)]
    Content(#[from] DecodeError),
}

impl Frame {
    /// Encodes the frame.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Clock(time) => plain(CLOCK, time),
            Self::Consensus(message) => plain(CONSENSUS, message),
            Self::Entries(entries) => plain(ENTRIES, entries),
            Self::FetchEntries(leaves) => plain(FETCH_ENTRIES, leaves),
            Self::Signatures(signatures) => plain(SIGNATURES, signatures),
            Self::FetchCheckpoint(size) => plain(FETCH_CHECKPOINT, size),
            Self::Checkpoint(note) => plain(CHECKPOINT, note),
            Self::Mail(payload) => [&MAIL.to_le_bytes()[..], &payload.0].concat(),
            Self::Addresses(addresses) => plain(ADDRESSES, addresses),
            Self::FetchBatches(first, last) => plain(FETCH_BATCHES, &(first, last)),
            Self::Batches(batches) => plain(BATCHES, batches),
            Self::RollCall(call) => extension(ROLL_CALL, call),
            Self::Recovery(message) => extension(RECOVERY, message),
            Self::Renewal(renewal) => extension(RENEWAL, renewal),
            Self::Pause(pause) => extension(PAUSE, pause),
            Self::Echo(echo) => extension(ECHO, echo),
            Self::Copied(report) => extension(COPIED, report),
            Self::ProvenErasures(erasures) => extension(PROVEN_ERASURES, erasures),
            Self::Checkpoints(checkpoints) => extension(CHECKPOINTS, checkpoints),
            Self::Relayed(entries) => extension(RELAYED, entries),
        }
    }

    /// Decodes a frame strictly: a decoded frame encodes to the same bytes. The payload of mail is not checked.
    pub fn decode(bytes: &[u8]) -> Result<Self, FrameError> {
        let (kind, content) = bytes.split_first_chunk().ok_or(FrameError::Short)?;
        Ok(match u32::from_le_bytes(*kind) {
            CLOCK => Self::Clock(codec::decode(content)?),
            CONSENSUS => Self::Consensus(codec::decode(content)?),
            ENTRIES => Self::Entries(codec::decode(content)?),
            FETCH_ENTRIES => Self::FetchEntries(codec::decode(content)?),
            SIGNATURES => Self::Signatures(codec::decode(content)?),
            FETCH_CHECKPOINT => Self::FetchCheckpoint(codec::decode(content)?),
            // Decoding a `String` would allocate memory for its claimed length first.
            CHECKPOINT => Self::Checkpoint(str::from_utf8(&codec::decode::<EntryBytes>(content)?.0)?.into()),
            MAIL => match *content {
                [POSTINGS, 0, 0, 0, kind @ ..128, 0xff, 0xff, 0xff, ref bodies @ ..] => {
                    Self::decode_extension(kind, &codec::decode::<Vec<EntryBytes>>(bodies)?)?
                }
                _ => Self::Mail(EntryBytes(content.into())),
            },
            ADDRESSES => Self::Addresses(codec::decode(content)?),
            FETCH_BATCHES => codec::decode(content).map(|(first, last)| Self::FetchBatches(first, last))?,
            BATCHES => Self::Batches(codec::decode(content)?),
            unknown => return Err(FrameError::UnknownKind(unknown)),
        })
    }

    fn decode_extension(kind: u8, bodies: &[EntryBytes]) -> Result<Self, FrameError> {
        let [EntryBytes(body)] = bodies else { return Err(FrameError::Bodies(bodies.len())) };
        Ok(match kind {
            ROLL_CALL => Self::RollCall(codec::decode(body)?),
            RECOVERY => Self::Recovery(codec::decode(body)?),
            RENEWAL => Self::Renewal(codec::decode(body)?),
            PAUSE => Self::Pause(codec::decode(body)?),
            ECHO => Self::Echo(codec::decode(body)?),
            COPIED => Self::Copied(codec::decode(body)?),
            PROVEN_ERASURES => Self::ProvenErasures(codec::decode(body)?),
            CHECKPOINTS => Self::Checkpoints(codec::decode(body)?),
            RELAYED => Self::Relayed(codec::decode(body)?),
            unknown => return Err(FrameError::UnknownExtension(unknown)),
        })
    }
}

fn plain(kind: u32, content: &impl Serialize) -> Vec<u8> {
    codec::encode(&(kind, content))
}

fn extension(kind: u8, body: &impl Serialize) -> Vec<u8> {
    let bodies = vec![EntryBytes(codec::encode(body).into())];
    plain(MAIL, &([POSTINGS, 0, 0, 0, kind, 0xff, 0xff, 0xff], bodies))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Pause;

    #[test]
    fn unknown_and_malformed_extensions_are_refused() {
        assert!(matches!(Frame::decode(&extension(16, &0_u64)), Err(FrameError::UnknownExtension(16))));
        assert!(matches!(Frame::decode(&extension(PAUSE, &9_u32)), Err(FrameError::Content(_))));

        let body = EntryBytes(codec::encode(&Pause::Begin).into());
        let twice = plain(MAIL, &([POSTINGS, 0, 0, 0, PAUSE, 0xff, 0xff, 0xff], vec![body; 2]));
        assert!(matches!(Frame::decode(&twice), Err(FrameError::Bodies(2))));
    }

    #[test]
    fn an_extension_of_mail_stays_opaque() {
        let bytes = extension(128, &0_u64);
        assert_eq!(Frame::decode(&bytes).unwrap(), Frame::Mail(EntryBytes(bytes[4..].into())));
    }
}
