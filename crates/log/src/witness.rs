//! Witnesses (C2SP tlog-witness). A witness cosigns a checkpoint of a known log if the checkpoint extends the
//! last one that the witness cosigned.
//!
//! A cosignature can't be revoked, so the new checkpoint must be stored before the cosignature is sent. The
//! types enforce this: [`Witness::decide`] returns a [`PendingCosignature`], and only its method
//! [`store`](PendingCosignature::store) releases the signature lines.
//!
//! Each log has one stored record. It is the note served to monitors: the last checkpoint with the log's
//! verified signatures and the witness's own.

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::fmt;

use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
#[cfg(feature = "ml-dsa")]
use jurat_crypto::{MlDsaSigningKey, MlDsaVkey};

#[cfg(feature = "ml-dsa")]
use crate::MlDsaCosignature;
use crate::{
    Checkpoint, CheckpointError, Cosignature, EMPTY_ROOT, Note, NoteError, NoteSignature, NoteVerifyError,
    Origin, ProofError, TreeSize, UnixSeconds, log_key::LogKey, note_key::LineKey as _,
};
pub use crate::{
    add_checkpoint::{AddCheckpoint, AddCheckpointError, MAX_ADD_CHECKPOINT_BYTES},
    plain::{is_inside, plain_cosignatures, plain_text},
    witness_answer::{WitnessAnswer, WitnessAnswerError},
    witness_client::{Form, NotCosigned, WitnessClient, join_plain, member_urls, plain_checkpoint_path},
};

/// A witness's name and keys.
#[derive(Clone, Debug)]
pub struct Witness {
    vkey: Vkey,
    key: SigningKey,
    #[cfg(feature = "ml-dsa")]
    ml_dsa: Option<(MlDsaVkey, MlDsaSigningKey)>,
}

/// The last checkpoint of a log that a witness cosigned.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cosigned {
    note: Note,
    checkpoint: Checkpoint,
}

/// A cosignature that must not be sent until its record is stored.
#[derive(Debug)]
#[must_use = "the log waits for the cosignature"]
pub struct PendingCosignature {
    old: TreeSize,
    cosigned: Cosigned,
    lines: Lines,
}

/// The signature line of type 0x04, and that of type 0x06 if the witness has such a key.
type Lines = (NoteSignature, Option<NoteSignature>);

/// A step that the caller must execute atomically and durably: if the log's stored record has
/// [`expected`](Self::expected) leaves, or is missing and `expected` is 0, replace it with `record`.
#[derive(Clone, Copy, Debug)]
pub struct CompareAndStore<'p> {
    /// Origin of the log.
    pub origin: &'p Origin,
    /// The size that the stored record must have. A missing record counts as size 0.
    pub expected: TreeSize,
    /// The new record.
    pub record: &'p Cosigned,
}

/// Result of a [`CompareAndStore`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stored {
    /// The record is durable.
    Yes,
    /// Another request has changed the record, whose checkpoint has this size.
    Conflict(TreeSize),
}

/// The witness's signature lines for the log, as sent with status 200.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cosignatures {
    /// The line of type 0x04; `None` if the witness has already signed a larger tree.
    dated: Option<NoteSignature>,
    ml_dsa: Option<NoteSignature>,
}

/// Reasons for which a witness refuses to cosign.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The witness does not know this log.
    #[error("this witness does not follow the log {0}")]
    UnknownOrigin(Origin),
    /// No known key of the log has signed, or a signature in the name of a known key is invalid.
    #[error("the log {origin}: {reason}")]
    Untrusted {
        /// The log.
        origin: Origin,
        /// The error in the signatures.
        reason: NoteVerifyError,
    },
    /// The old size exceeds the checkpoint's size.
    #[error("the old size {old} exceeds the checkpoint's size {size}")]
    OldBeyondSize {
        /// The old size.
        old: TreeSize,
        /// The checkpoint's size.
        size: TreeSize,
    },
    /// The old size differs from that of the last cosigned checkpoint, which is given here.
    #[error("the last cosigned checkpoint has {0} leaves: prove consistency from there")]
    Conflict(TreeSize),
    /// A checkpoint of size 0 has a root other than the empty one.
    #[error("the root of an empty log is the hash of the empty string")]
    EmptyRoot,
    /// The log has no cosigned checkpoint yet, but the proof has hashes.
    #[error("a proof from the empty log has no hashes")]
    ProofFromNothing,
    /// The proof is invalid: the log may have forked.
    #[error("the checkpoint is not consistent with the last cosigned one: {0}")]
    Inconsistent(#[from] ProofError),
    /// The witness has signed larger checkpoints of its own log and has no key for undated cosignatures.
    #[error(
        "the witness has cosigned a larger checkpoint since, and can't cosign one of {0} leaves any more"
    )]
    Past(TreeSize),
    /// The clock shows time 0, which a cosignature can't contain.
    #[error("the witness's clock is at zero: set it")]
    NoTime,
}

/// An error reading a stored record of this witness.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The record is not a note.
    #[error("the witness's record: {0}")]
    Note(#[from] NoteError),
    /// The note is not a checkpoint.
    #[error("the witness's record: {0}")]
    Checkpoint(#[from] CheckpointError),
    /// The record is of another log.
    #[error("the witness's record is of the log {actual}, not {expected}")]
    Origin {
        /// The log whose record was requested.
        expected: Origin,
        /// The log that the record names.
        actual: Origin,
    },
    /// The witness has not cosigned the record: the record was altered, or the witness's key was changed.
    #[error("the witness's record: {0}")]
    Cosignature(#[from] NoteVerifyError),
}

impl Witness {
    /// Creates a witness that cosigns under this name. The key (type 0x04) must serve no other purpose.
    #[must_use]
    pub fn new(name: KeyName, key: SigningKey) -> Self {
        let vkey = Vkey::new(name, SignatureType::CosignatureV1, key.verifying_key());
        Self {
            vkey,
            key,
            #[cfg(feature = "ml-dsa")]
            ml_dsa: None,
        }
    }

    /// Adds a key of type 0x06, with which the witness also cosigns.
    #[cfg(feature = "ml-dsa")]
    #[must_use]
    pub fn with_ml_dsa(mut self, key: MlDsaSigningKey) -> Self {
        self.ml_dsa = Some((MlDsaVkey::new(self.vkey.name().clone(), key.verifying_key().clone()), key));
        self
    }

    /// The public key that verifies the cosignatures.
    #[must_use]
    pub const fn vkey(&self) -> &Vkey {
        &self.vkey
    }

    /// The second public key, of type 0x06.
    #[cfg(feature = "ml-dsa")]
    #[must_use]
    pub fn ml_dsa_vkey(&self) -> Option<&MlDsaVkey> {
        self.ml_dsa.as_ref().map(|(vkey, _)| vkey)
    }

    /// Parses a log's stored record and verifies that it is intact.
    pub fn load(&self, origin: &Origin, record: &[u8]) -> Result<Cosigned, RecordError> {
        let note = Note::parse(record)?;
        let checkpoint = Checkpoint::parse(note.text())?;
        if checkpoint.origin() != origin {
            return Err(RecordError::Origin {
                expected: origin.clone(),
                actual: checkpoint.origin().clone(),
            });
        }
        note.verify([&self.vkey])?;
        Ok(Cosigned { note, checkpoint })
    }

    /// Decides on a request with the checks of C2SP tlog-witness, in their order. `log_keys` are the keys
    /// that the witness trusts for the request's origin, each a [`Vkey`] or a [`LogKey`]; without any, the log is unknown. `last` is the log's
    /// record, if it has one.
    pub fn decide<'k, K: Clone + Into<LogKey> + 'k>(
        &self,
        request: &AddCheckpoint,
        log_keys: impl IntoIterator<Item = &'k K>,
        last: Option<&Cosigned>,
        now: UnixSeconds,
    ) -> Result<PendingCosignature, Refusal> {
        let log_keys: Vec<LogKey> = log_keys.into_iter().cloned().map(Into::into).collect();
        let (old, proof, checkpoint) = (request.old(), request.proof(), request.checkpoint());
        let (origin, size) = (checkpoint.origin(), checkpoint.size());
        if log_keys.is_empty() {
            return Err(Refusal::UnknownOrigin(origin.clone()));
        }
        let untrusted = |reason| Refusal::Untrusted { origin: origin.clone(), reason };
        LogKey::verify(request.note(), &log_keys).map_err(untrusted)?;
        if old > size {
            return Err(Refusal::OldBeyondSize { old, size });
        }
        let last_size = last.map_or(TreeSize::EMPTY, Cosigned::size);
        if old != last_size {
            return Err(Refusal::Conflict(last_size));
        }
        if size == TreeSize::EMPTY && *checkpoint.root() != EMPTY_ROOT {
            return Err(Refusal::EmptyRoot);
        }
        match last {
            Some(last) if old != TreeSize::EMPTY => {
                proof.verify(old, size, last.checkpoint.root(), checkpoint.root())?;
            }
            _ if proof.hashes().is_empty() => {}
            _ => return Err(Refusal::ProofFromNothing),
        }
        if now.value() == 0 {
            return Err(Refusal::NoTime);
        }
        let now = last.map_or(now, |last| self.date_after(&last.note, now));
        let lines = self.cosign(checkpoint, now);
        // The record omits lines by other keys, because they were not verified.
        let is_trusted = |line: &&NoteSignature| log_keys.iter().any(|key| key.has_made(line));
        let trusted = request.note().signatures().iter().filter(is_trusted);
        let mut note = Note::new(request.note().text().clone(), lines.0.clone());
        for line in lines.1.iter().chain(trusted) {
            // The request's lines and the witness's own may together exceed the limit, so the witness's own
            // come first.
            if note.add(line.clone()).is_err() {
                break;
            }
        }
        Ok(PendingCosignature { old, cosigned: Cosigned { note, checkpoint: checkpoint.clone() }, lines })
    }

    /// Returns the date for a cosignature made `now`, which is never before that of the witness's own
    /// cosignature in `earlier`. If the clock was set back, a larger tree must still not have an earlier date
    /// than a smaller one.
    #[must_use]
    pub fn date_after(&self, earlier: &Note, now: UnixSeconds) -> UnixSeconds {
        let own = earlier.signatures().iter().find(|line| line.is_by(&self.vkey));
        let own = own.and_then(|line| Cosignature::from_bytes(line.bytes()));
        own.map_or(now, |earlier| now.max(earlier.time()))
    }

    /// Cosigns a checkpoint of a log that the witness itself keeps, without a consistency proof. The caller
    /// must ensure that the checkpoint is one of this log's, and that the witness has not yet signed a larger
    /// one.
    pub fn cosign_own(&self, checkpoint: &Checkpoint, now: UnixSeconds) -> Result<Cosignatures, Refusal> {
        if now.value() == 0 { Err(Refusal::NoTime) } else { Ok(self.cosign(checkpoint, now).into()) }
    }

    /// Cosigns an earlier checkpoint of a log that the witness itself keeps. The cosignature has no date,
    /// because a date would state that the checkpoint is the largest. This requires a key of type 0x06.
    pub fn cosign_own_past(&self, checkpoint: &Checkpoint) -> Result<Cosignatures, Refusal> {
        #[cfg(feature = "ml-dsa")]
        if let Some((vkey, key)) = &self.ml_dsa {
            let undated = MlDsaCosignature::sign(checkpoint, vkey.name(), key, UnixSeconds::UNDATED);
            return Ok(Cosignatures { dated: None, ml_dsa: Some(undated.to_line(vkey)) });
        }
        Err(Refusal::Past(checkpoint.size()))
    }

    fn cosign(&self, checkpoint: &Checkpoint, now: UnixSeconds) -> Lines {
        let signature = Cosignature::sign(checkpoint, &self.key, now);
        let line = signature.to_line(self.vkey.name().clone(), self.key.verifying_key());
        #[cfg(feature = "ml-dsa")]
        let second = self
            .ml_dsa
            .as_ref()
            .map(|(vkey, key)| MlDsaCosignature::sign(checkpoint, vkey.name(), key, now).to_line(vkey));
        #[cfg(not(feature = "ml-dsa"))]
        let second = None;
        (line, second)
    }
}

impl Cosigned {
    /// Number of leaves in the checkpoint's tree.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.checkpoint.size()
    }

    /// The checkpoint.
    #[must_use]
    pub const fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    /// Number of the log's signatures on the checkpoint, by keys that the witness trusted when it cosigned.
    #[must_use]
    pub fn log_signatures(&self) -> usize {
        let origin = self.checkpoint.origin().as_str();
        self.note.signatures().iter().filter(|line| line.name().as_str() == origin).count()
    }

    /// Path of the record for monitors, below the monitoring prefix: the hex SHA-256 digest of the origin,
    /// then `/checkpoint`.
    #[must_use]
    pub fn monitoring_path(origin: &Origin) -> String {
        format!("{}/checkpoint", Digest::of(origin.as_str().as_bytes()))
    }
}

/// Writes the record in the form that is stored and served to monitors.
impl fmt::Display for Cosigned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.note.fmt(f)
    }
}

impl PendingCosignature {
    /// Stores the record through the caller's function, then returns the cosignature.
    ///
    /// The function must compare and store in one atomic step. If it fails, the state of the record is
    /// unknown; the log will repeat its request, and the witness then reads the stored record.
    pub fn store<E: From<Refusal>>(
        self,
        compare_and_store: impl FnOnce(CompareAndStore<'_>) -> Result<Stored, E>,
    ) -> Result<Cosignatures, E> {
        let Self { old, cosigned, lines } = self;
        let step = CompareAndStore { origin: cosigned.checkpoint.origin(), expected: old, record: &cosigned };
        match compare_and_store(step)? {
            Stored::Yes => Ok(lines.into()),
            Stored::Conflict(size) => Err(Refusal::Conflict(size).into()),
        }
    }
}

impl Refusal {
    /// HTTP status of the response.
    #[must_use]
    pub const fn status(&self) -> u16 {
        match self {
            Self::OldBeyondSize { .. } => 400,
            Self::Untrusted { .. } => 403,
            Self::UnknownOrigin(_) => 404,
            Self::Conflict(_) => 409,
            Self::Past(_) | Self::EmptyRoot | Self::ProofFromNothing | Self::Inconsistent(_) => 422,
            Self::NoTime => 503,
        }
    }

    /// Content type of the response's [body](Self::body).
    #[must_use]
    pub const fn content_type(&self) -> &'static str {
        match self {
            Self::Conflict(_) => "text/x.tlog.size",
            _ => "text/plain; charset=utf-8",
        }
    }

    /// Body of the response: the size of the last cosigned checkpoint for a conflict, or else an error
    /// message.
    #[must_use]
    pub fn body(&self) -> String {
        match self {
            Self::Conflict(size) => format!("{size}\n"),
            refusal => refusal.to_string() + "\n",
        }
    }
}

impl From<Lines> for Cosignatures {
    fn from((dated, ml_dsa): Lines) -> Self {
        Self { dated: Some(dated), ml_dsa }
    }
}

/// Writes the response's body, which [`NoteSignature::parse_lines`] parses.
impl fmt::Display for Cosignatures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.dated.iter().chain(&self.ml_dsa).try_for_each(|line| writeln!(f, "{line}"))
    }
}
