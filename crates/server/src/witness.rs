//! Cosigning of other logs' checkpoints, and additional cosignatures for those of the node's own log.

use std::{
    path::PathBuf,
    sync::{
        Arc, PoisonError, RwLock,
        atomic::{AtomicU64, Ordering},
    },
};

use jurat_council::MemberName;
use jurat_crypto::{Digest, KeyName, KeyUse, Seed, Vkey};
use jurat_engine::{ClockJump, Handle, unix_millis};
use jurat_log::{
    BatchStamp, Checkpoint, ConsistencyProof, ForkEvidence, LeafIndex, LogKey, Note, Origin, ProofError,
    SubjectProofError, SubjectRoot, TreeSize, UnixSeconds, Witness,
    witness::{AddCheckpoint, AddCheckpointError, Cosignatures, Cosigned, RecordError, Refusal, Stored},
};
use jurat_store::{DiskError, Kept, LogError, LogReader, StdFs, WitnessDir, WitnessDirError};
use jurat_text::Command;
use tracing::error;

/// The path at which a member cosigns an earlier checkpoint of its own log.
pub const UNDATED_COSIGNATURES: &str = "/api/v1/undated-cosignatures";

/// The witness that is part of every node. It uses the node's cosigning key, and stores its last cosigned
/// checkpoint of each log in a directory.
#[derive(Clone, Debug)]
pub(crate) struct NodeWitness(Arc<WitnessState>);

#[derive(Debug)]
struct WitnessState {
    witness: Witness,
    dir: WitnessDir,
    log: WitnessedLog,
    forks: AtomicU64,
    /// Number of checkpoints of the followed log with a false subject map, including those of earlier runs.
    false_subjects: AtomicU64,
}

/// The log to which the node itself belongs.
#[derive(Debug)]
pub(crate) enum WitnessedLog {
    /// The log that the node keeps with its council. The witness cosigns only checkpoints that the council
    /// certified, exactly as they are stored. It adds signatures of type 0x06, which the council doesn't
    /// make. The driver chooses the dates.
    Own(Origin, LogReader, Arc<Handle>),
    /// The log that the node follows, with its present keys and the node's copy.
    Followed(Origin, RwLock<Vec<Vkey>>, LogReader),
}

/// Creates the witness with this name and the node's keys of both types.
pub fn witness_named(name: KeyName, seed: &Seed) -> Witness {
    Witness::new(name, seed.signing_key(KeyUse::Cosign)).with_ml_dsa(seed.ml_dsa_cosigning_key())
}

/// Creates the witness of a follower. Its name consists of the log's origin and the node's name, and differs
/// from all names of members.
pub fn follower_witness(origin: &Origin, name: &MemberName, seed: &Seed) -> Result<Witness, String> {
    let name = KeyName::new(format!("{origin}/followers/{name}")).map_err(|error| error.to_string())?;
    Ok(witness_named(name, seed))
}

/// An error cosigning a checkpoint.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WitnessError {
    /// The request is malformed.
    #[error(transparent)]
    Malformed(#[from] AddCheckpointError),
    /// The request for an undated cosignature is malformed, for this reason.
    #[error("the request is not a signed checkpoint: {0}")]
    NotCheckpoint(String),
    /// The rules for witnesses forbid the cosignature.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The checkpoint is not one that the council certified, as far as this node knows.
    #[error("the council has certified no such checkpoint of {size} entries, as far as this node knows")]
    NotCertified {
        /// Size of the log in the request.
        size: TreeSize,
    },
    /// The followed log's copy is not as large yet, so the subject map can't be compared.
    #[error("the copy of the log here has no {size} entries yet: ask again")]
    NotCopied {
        /// Size of the log in the request.
        size: TreeSize,
    },
    /// The checkpoint's root differs from that of the followed log's entries.
    #[error(
        "the log that this node follows has another root at {size} entries than the checkpoint: somebody has \
         signed a history that the council has not certified"
    )]
    OtherRoot {
        /// The checkpoint's size.
        size: TreeSize,
    },
    /// So few keys have signed that all of them may belong to faulty members.
    #[error(
        "{have} of the {known} keys that this witness knows of the log have signed the checkpoint, {need} must: \
         submit a checkpoint that more members signed; for an old receipt 'jurat log prove' makes a newer one"
    )]
    TooFewSigners {
        /// Number of keys that have signed.
        have: usize,
        /// Number of keys that have to sign.
        need: usize,
        /// Number of the log's known keys.
        known: usize,
    },
    /// The checkpoint commits to a subject map that differs from that of the followed log's entries.
    #[error(
        "the checkpoint of {size} entries commits to a subject map that does not follow from them: somebody lies \
         about which files were attested"
    )]
    FalseSubjects {
        /// The checkpoint's size.
        size: TreeSize,
    },
    /// The checkpoint is the latest, but this member may not date it yet.
    #[error("the other members have not confirmed this node's clock and log yet: ask again")]
    ClockUnconfirmed,
    /// A solo node doesn't believe its clock.
    #[error("{0}")]
    ClockJump(ClockJump),
    /// The driver has ended.
    #[error("the node stops")]
    Stopping,
    /// The node's own log can't be read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The witness's directory can't be read or written.
    #[error(transparent)]
    Dir(#[from] WitnessDirError),
    /// A stored record is not one that this witness wrote.
    #[error(transparent)]
    Record(#[from] RecordError),
}

impl From<DiskError> for WitnessError {
    fn from(error: DiskError) -> Self {
        Self::Dir(error.into())
    }
}

/// Checks that at least one honest member has signed as the log, if the keys belong to a council. Any member
/// can sign any history.
///
/// A solo log shows one signature until it has grown, although the witness may trust its newcomers' keys already. So a witness
/// that has cosigned such a checkpoint continues to do so until it sees one that more members signed.
fn check_signers(
    request: &AddCheckpoint,
    last: Option<&Cosigned>,
    keys: &[LogKey],
) -> Result<(), WitnessError> {
    let members = keys.iter().filter_map(|key| key.as_member_of(request.checkpoint().origin()));
    let known = members.clone().count();
    let need = known.div_ceil(3);
    // One signature by a key of any type has been verified already.
    if need <= 1 {
        return Ok(());
    }

    let have = request.note().verify(members).map_or(0, |signers| signers.len());
    let was_enough = last.is_some_and(|last| last.log_signatures() <= have);
    if have >= need || was_enough { Ok(()) } else { Err(WitnessError::TooFewSigners { have, need, known }) }
}

/// Refuses the plain checkpoint of a followed council. Anyone can get one from a member, and it would replace the
/// record in which the follower vouches for the subject map.
fn check_stamped(checkpoint: &Checkpoint, last: Option<&Cosigned>) -> Result<(), WitnessError> {
    let is_stamped = |checkpoint: &Checkpoint| matches!(BatchStamp::of(checkpoint), Ok(Some(_)));
    if last.is_some_and(|last| is_stamped(last.checkpoint())) && !is_stamped(checkpoint) {
        return Err(WitnessError::NotCertified { size: checkpoint.size() });
    }
    Ok(())
}

/// Checks the old size and the proof in a request about the member's own log, of which it has cosigned `latest`
/// entries. The old size 0 passes too: the member needs no proof, and clients can't name a size above that of an
/// earlier checkpoint.
fn check_old_size(request: &AddCheckpoint, latest: TreeSize) -> Result<(), Refusal> {
    let old = request.old();
    let size = request.checkpoint().size();
    let has_proof = !request.proof().hashes().is_empty();
    match old {
        TreeSize::EMPTY if has_proof => Err(Refusal::ProofFromNothing),
        TreeSize::EMPTY => Ok(()),
        _ if old > size => Err(Refusal::OldBeyondSize { old, size }),
        _ if old != latest => Err(Refusal::Conflict(latest)),
        _ if old == size && has_proof => Err(ProofError::TooLong.into()),
        _ => Ok(()),
    }
}

/// Returns the stored note with the same text as one that has a checkpoint of this size.
fn certified_note(log: &LogReader, offered: &Note, size: TreeSize) -> Result<Note, WitnessError> {
    let last = size.value().checked_sub(1).and_then(|last| LeafIndex::new(last).ok());
    let certified = last.map(|last| log.checkpoint_covering(last)).transpose()?.flatten();
    let certified = certified.and_then(|(_, text)| Note::parse(text.as_bytes()).ok());
    certified.filter(|note| note.text() == offered.text()).ok_or(WitnessError::NotCertified { size })
}

impl NodeWitness {
    /// Creates a witness that stores its records in a directory.
    pub(crate) fn new(witness: Witness, log: WitnessedLog, dir: PathBuf) -> Self {
        let dir = WitnessDir::new(Arc::new(StdFs), dir);
        let known = match &log {
            WitnessedLog::Followed(origin, ..) => dir.false_subjects(origin).map_or(0, |files| files.len()),
            WitnessedLog::Own(..) => 0,
        };
        let false_subjects = AtomicU64::new(known as u64);
        Self(Arc::new(WitnessState { witness, dir, log, forks: AtomicU64::new(0), false_subjects }))
    }

    /// Cosigns the checkpoint in a request. Everything from reading the last checkpoint to storing the new
    /// one is one step for each log, and only durably stored checkpoints are signed.
    pub(crate) fn add_checkpoint(&self, body: &[u8]) -> Result<Cosignatures, WitnessError> {
        self.answer(&AddCheckpoint::parse(body)?)
    }

    /// Cosigns a checkpoint of the followed log that was verified by other means. `proof` is called if a
    /// proof is needed that the checkpoint extends the last cosigned one. `keys` are the log's keys from now
    /// on. Returns `false` if this checkpoint or a later one was already cosigned.
    pub(crate) fn cosign_followed(
        &self,
        note: &Note,
        size: TreeSize,
        keys: Vec<Vkey>,
        proof: impl FnOnce(TreeSize) -> Result<ConsistencyProof, String>,
    ) -> Result<bool, String> {
        let WitnessedLog::Followed(origin, known, _) = &self.0.log else { return Ok(false) };
        *known.write().unwrap_or_else(PoisonError::into_inner) = keys;
        let last = self.0.dir.record(origin).read().map_err(|error| error.to_string())?;
        let last = last.map(|bytes| self.0.witness.load(origin, &bytes)).transpose();
        let last = last.map_err(|error| error.to_string())?.map_or(TreeSize::EMPTY, |last| last.size());
        if last >= size {
            return Ok(false);
        }
        let proof = if last == TreeSize::EMPTY { ConsistencyProof::default() } else { proof(last)? };
        let request = AddCheckpoint::new(last, proof, note.clone()).map_err(|error| error.to_string())?;
        self.answer(&request).map(|_| true).map_err(|error| error.to_string())
    }

    /// Returns the time for a cosignature.
    fn now(&self) -> Result<UnixSeconds, WitnessError> {
        let WitnessedLog::Own(.., member) = &self.0.log else {
            return Ok(jurat_log::UnixMillis(unix_millis()).into());
        };
        match member.read_clock() {
            (now, None) => Ok(now.wall.into()),
            (_, Some(jump)) => Err(WitnessError::ClockJump(jump)),
        }
    }

    fn answer(&self, request: &AddCheckpoint) -> Result<Cosignatures, WitnessError> {
        let origin = request.checkpoint().origin();
        let keys = match &self.0.log {
            WitnessedLog::Own(own, log, driver) if own == origin => {
                return self.cosign_own(log, driver, request);
            }
            WitnessedLog::Followed(followed, keys, _) if followed == origin => keys
                .read()
                .unwrap_or_else(PoisonError::into_inner)
                .iter()
                .cloned()
                .map(LogKey::from)
                .collect(),
            _ => self.0.dir.keys(origin)?,
        };
        let record = self.0.dir.record(origin);
        let last = record.read()?.map(|bytes| self.0.witness.load(origin, &bytes)).transpose()?;
        let now = self.now()?;
        let pending = self.0.witness.decide(request, &keys, last.as_ref(), now).inspect_err(|refusal| {
            if let (Refusal::Inconsistent(_), Some(last)) = (refusal, &last) {
                self.keep_evidence(request, last);
            }
        })?;
        // Only now has the log's signature been verified.
        match &self.0.log {
            WitnessedLog::Followed(followed, ..) if followed == origin => {
                self.compare_with_copy(request.note(), request.checkpoint())?;
                check_stamped(request.checkpoint(), last.as_ref())?;
            }
            _ => check_signers(request, last.as_ref(), &keys)?,
        }
        pending.store(|step| {
            record.replace(step.record.to_string().as_bytes())?;
            Ok(Stored::Yes)
        })
    }

    /// Compares a signed checkpoint of the followed log with the entries in this node's copy: their root, and
    /// the subject map if the checkpoint commits to one. Stores a checkpoint with a false map as evidence,
    /// and tells the operator.
    pub(crate) fn compare_with_copy(&self, note: &Note, checkpoint: &Checkpoint) -> Result<(), WitnessError> {
        let WitnessedLog::Followed(origin, _, copy) = &self.0.log else { return Ok(()) };
        let size = checkpoint.size();
        if copy.head().size < size {
            return Err(WitnessError::NotCopied { size });
        }
        // Each member can sign as the log, but the copy has only what a quorum signed.
        if copy.root_at(size)? != *checkpoint.root() {
            return Err(WitnessError::OtherRoot { size });
        }
        let claimed = match SubjectRoot::of(checkpoint) {
            Err(SubjectProofError::NoRoot) => return Ok(()),
            claimed => claimed.ok(),
        };
        if claimed == Some(copy.subject_root_at(size)?) {
            return Ok(());
        }
        match self.0.dir.keep_false_subjects(origin, note.to_string().as_bytes()) {
            // The mirror presents the same checkpoint repeatedly.
            Ok(Kept::Before(_)) => {}
            Ok(kept) => {
                let path = kept.path();
                error!(%origin, %size, ?path, "the followed log has signed a false subject map: its proofs about files are worth nothing");
            }
            Err(error) => {
                error!(%origin, %size, %error, "the followed log has signed a false subject map, and the checkpoint can't be kept");
            }
        }
        let kept = self.0.dir.false_subjects(origin).map_or(0, |files| files.len() as u64);
        self.0.false_subjects.fetch_max(kept.max(1), Ordering::Relaxed);
        Err(WitnessError::FalseSubjects { size })
    }

    /// Cosigns a checkpoint that the council has certified, if the text is identical. All certified checkpoints
    /// belong to one history.
    ///
    /// A date in a cosignature states that the tree is the largest one that the member had signed by then. So
    /// only the tree of all executed entries is cosigned. The core chooses the date, because it also dates the
    /// trees that follow.
    fn cosign_own(
        &self,
        log: &LogReader,
        driver: &Handle,
        request: &AddCheckpoint,
    ) -> Result<Cosignatures, WitnessError> {
        check_old_size(request, log.latest_checkpoint()?.map_or(TreeSize::EMPTY, |(size, _)| size))?;

        let (witness, checkpoint) = (&self.0.witness, request.checkpoint());
        let size = checkpoint.size();
        let now = witness.date_after(&certified_note(log, request.note(), size)?, self.now()?);
        let date =
            driver.date_again(size, *checkpoint.root(), now.value()).map_err(|_| WitnessError::Stopping)?;
        let Some(date) = date.and_then(|date| UnixSeconds::new(date).ok()) else {
            return Err(match log.head().size {
                largest if largest == size => WitnessError::ClockUnconfirmed,
                largest => Refusal::Conflict(largest).into(),
            });
        };
        Ok(witness.cosign_own(checkpoint, date)?)
    }

    /// Cosigns any certified checkpoint of the member's own log with ML-DSA, without a date. C2SP tlog-witness forbids
    /// such a cosignature, so it has a route of its own.
    pub(crate) fn cosign_undated(&self, body: &[u8]) -> Result<Cosignatures, WitnessError> {
        let note = Note::parse(body).map_err(|error| WitnessError::NotCheckpoint(error.to_string()))?;
        let checkpoint =
            Checkpoint::parse(note.text()).map_err(|error| WitnessError::NotCheckpoint(error.to_string()))?;
        let size = checkpoint.size();
        let WitnessedLog::Own(_, log, _) = &self.0.log else {
            return Err(WitnessError::NotCertified { size });
        };
        certified_note(log, &note, size)?;
        Ok(self.0.witness.cosign_own_past(&checkpoint)?)
    }

    /// Checks whether a request proves that the log has forked: its signatures are valid, and it contradicts
    /// the last cosigned checkpoint. Stores the evidence and tells the operator.
    fn keep_evidence(&self, request: &AddCheckpoint, last: &Cosigned) {
        let Ok(cosigned) = Note::parse(last.to_string().as_bytes()) else { return };
        let evidence = if last.size() == request.checkpoint().size() {
            ForkEvidence::same_size(cosigned, request.note().clone())
        } else {
            ForkEvidence::different_sizes(cosigned, request.note().clone(), request.proof().clone())
        };
        // A proof that fails may simply be wrong.
        let Ok(evidence) = evidence else { return };
        let origin = request.checkpoint().origin();
        self.0.forks.fetch_add(1, Ordering::Relaxed);
        match self.0.dir.keep_fork(origin, evidence.to_string().as_bytes()) {
            Ok(path) => {
                let show = Command::new("jurat evidence show")
                    .path(path.as_deref().unwrap_or("FILE".as_ref()), "FILE")
                    .line();
                error!(%origin, ?path, "a log has forked, and this shows who signed both histories:{show}");
            }
            Err(error) => error!(%origin, %error, "a log has forked, and the evidence can't be kept"),
        }
    }

    /// Returns the number of requests that proved a fork.
    pub(crate) fn forks(&self) -> u64 {
        self.0.forks.load(Ordering::Relaxed)
    }

    /// Returns the number of stored checkpoints of the followed log with a false subject map.
    pub(crate) fn false_subjects(&self) -> u64 {
        self.0.false_subjects.load(Ordering::Relaxed)
    }

    /// Returns the last cosigned checkpoint of the log whose origin has this SHA-256 digest.
    pub(crate) fn checkpoint(&self, origin: &Digest) -> Result<Option<Vec<u8>>, DiskError> {
        self.0.dir.record_by_digest(origin)
    }
}
