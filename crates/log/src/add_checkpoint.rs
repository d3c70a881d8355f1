//! The request by which a log asks a witness for its cosignature (C2SP tlog-witness).
//!
//! ```text
//! "old " decimal LF                 the size of the last checkpoint that the witness cosigned
//! [base64( hash ) LF]...            at most 63: the consistency proof from there
//! LF
//! the checkpoint's note
//! ```

use alloc::{string::ToString, vec::Vec};
use core::{fmt, str};

use crate::{
    Checkpoint, CheckpointError, ConsistencyProof, MAX_NOTE_BYTES, Note, NoteError, NoteSignature, SizeError,
    TreeSize,
    text::{parse_hash, write_hash},
};

/// Maximum number of hashes in a request.
const MAX_HASHES: usize = 63;

/// Maximum size of a [brief](AddCheckpoint::brief) checkpoint, in bytes: many witnesses read at most 10 KiB,
/// including the proof.
const MAX_BRIEF_BYTES: usize = 7 * 1024;

/// Length of an Ed25519 signature, which identifies the log's own signature lines.
const ED25519_BYTES: usize = 64;

/// Maximum size of a request, in bytes: the largest note after the largest head.
pub const MAX_ADD_CHECKPOINT_BYTES: usize = MAX_NOTE_BYTES + 3 * 1024;

const OLD: &str = "old ";

/// A checkpoint for a witness, with the proof that it extends the previous one. Only the form is checked
/// here; [`Witness::decide`](crate::Witness::decide) checks the rest.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddCheckpoint {
    old: TreeSize,
    proof: ConsistencyProof,
    note: Note,
    checkpoint: Checkpoint,
}

/// An error reading a request to a witness. The witness answers it with status 400.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AddCheckpointError {
    /// The request is larger than [`MAX_ADD_CHECKPOINT_BYTES`].
    #[error("a request has at most {MAX_ADD_CHECKPOINT_BYTES} bytes, this one has {0}")]
    TooLarge(usize),
    /// The request is not UTF-8.
    #[error("the request is not UTF-8")]
    NotUtf8,
    /// The first line does not give the old size.
    #[error("the first line is `old` and the size of the last cosigned checkpoint")]
    NoOldSize,
    /// The old size is not the size of a tree.
    #[error("the old size: {0}")]
    OldSize(#[from] SizeError),
    /// A line of the proof is not a hash.
    #[error("hash {0} of the consistency proof is not 32 bytes in base64")]
    Hash(usize),
    /// The proof has more hashes than the protocol allows.
    #[error("a consistency proof has at most 63 hashes")]
    TooManyHashes,
    /// No empty line separates the proof from the checkpoint.
    #[error("the request has no empty line before the checkpoint")]
    NoSeparator,
    /// The lines after the proof are not a note.
    #[error("the checkpoint: {0}")]
    Note(#[from] NoteError),
    /// The note is not a checkpoint.
    #[error("the checkpoint: {0}")]
    Checkpoint(#[from] CheckpointError),
    /// The log itself has not signed the checkpoint.
    #[error("the checkpoint has no signature of the log itself, which witnesses ask for")]
    NoLogSignature,
}

impl AddCheckpoint {
    /// Creates a request to cosign the checkpoint in `note`, which extends the one of `old` leaves. For a
    /// first checkpoint, `old` is 0 and the proof is empty.
    pub fn new(old: TreeSize, proof: ConsistencyProof, note: Note) -> Result<Self, AddCheckpointError> {
        if proof.hashes().len() > MAX_HASHES {
            return Err(AddCheckpointError::TooManyHashes);
        }
        let checkpoint = Checkpoint::parse(note.text())?;
        Ok(Self { old, proof, note, checkpoint })
    }

    /// Like [`new`](Self::new), but keeps only the log's own signatures, as many as any witness reads. A
    /// witness ignores all others, and the cosignatures of a large council are too long for many witnesses.
    pub fn brief(old: TreeSize, proof: ConsistencyProof, note: &Note) -> Result<Self, AddCheckpointError> {
        let checkpoint = Checkpoint::parse(note.text())?;
        let is_own = |line: &&NoteSignature| {
            line.name().as_str() == checkpoint.origin().as_str() && line.bytes().len() == ED25519_BYTES
        };
        let mut lines = note.signatures().iter().filter(is_own).cloned();
        let mut brief =
            Note::new(note.text().clone(), lines.next().ok_or(AddCheckpointError::NoLogSignature)?);
        let mut length = brief.to_string().len();
        // A witness may know only some of a council's keys.
        for line in lines {
            length += line.to_string().len() + 1;
            if length > MAX_BRIEF_BYTES {
                break;
            }
            brief.add(line)?;
        }
        Self::new(old, proof, brief)
    }

    /// Parses a request strictly: an accepted request is written again with the same bytes.
    pub fn parse(body: &[u8]) -> Result<Self, AddCheckpointError> {
        if body.len() > MAX_ADD_CHECKPOINT_BYTES {
            return Err(AddCheckpointError::TooLarge(body.len()));
        }
        let body = str::from_utf8(body).map_err(|_| AddCheckpointError::NotUtf8)?;
        let (line, mut rest) = body.split_once('\n').ok_or(AddCheckpointError::NoOldSize)?;
        let old = line.strip_prefix(OLD).ok_or(AddCheckpointError::NoOldSize)?.parse()?;
        let mut hashes = Vec::new();
        loop {
            let (line, after) = rest.split_once('\n').ok_or(AddCheckpointError::NoSeparator)?;
            rest = after;
            if line.is_empty() {
                break;
            }
            if hashes.len() == MAX_HASHES {
                return Err(AddCheckpointError::TooManyHashes);
            }
            hashes.push(parse_hash(line).ok_or(AddCheckpointError::Hash(hashes.len()))?);
        }
        let proof = ConsistencyProof::new(hashes).map_err(|_| AddCheckpointError::TooManyHashes)?;
        Self::new(old, proof, Note::parse(rest.as_bytes())?)
    }

    /// Size of the checkpoint that the consistency proof starts from.
    #[must_use]
    pub const fn old(&self) -> TreeSize {
        self.old
    }

    /// The consistency proof from the old checkpoint to the new one.
    #[must_use]
    pub const fn proof(&self) -> &ConsistencyProof {
        &self.proof
    }

    /// The signed note of the new checkpoint.
    #[must_use]
    pub const fn note(&self) -> &Note {
        &self.note
    }

    /// The new checkpoint, parsed from the note.
    #[must_use]
    pub const fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }
}

/// Writes the request as it is sent.
impl fmt::Display for AddCheckpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{OLD}{}", self.old)?;
        for hash in self.proof.hashes() {
            writeln!(f, "{}", write_hash(hash))?;
        }
        write!(f, "\n{}", self.note)
    }
}
