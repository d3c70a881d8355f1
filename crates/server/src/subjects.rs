//! Proofs of everything that the log has about a file, or that it has nothing. They are created from the
//! stored log.

use jurat_api::log_json::ProvenSubject;
use jurat_client::time::rfc3339;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, LeafIndex, Note, SubjectProofError, SubjectRoot, TreeSize};
use jurat_store::{LogError, LogReader};

/// An error creating a proof.
#[derive(Debug, thiserror::Error)]
pub enum NoProof {
    /// There is no certified checkpoint.
    #[error("nothing is certified yet")]
    NothingCertified,
    /// There is no certified checkpoint of this size.
    #[error(
        "there is no certified checkpoint of size {size} here{}",
        next.map_or_else(String::new, |next| format!("; the next one has size {next}"))
    )]
    NotCertified {
        /// The requested size.
        size: TreeSize,
        /// The next larger certified size.
        next: Option<TreeSize>,
    },
    /// The checkpoint doesn't commit to a subject map, since it is older than such maps.
    #[error("the checkpoint of size {0} does not commit to a subject map; use a later one")]
    NotCommitted(TreeSize),
    /// The log can't be read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The stored data is damaged.
    #[error("the stored log is damaged: {0}")]
    Damaged(String),
}

/// Proves everything that the log has about the file with this digest. The proof is against the certified
/// checkpoint of the given size, or against the latest one.
pub fn prove(reader: &LogReader, sha256: &Digest, size: Option<TreeSize>) -> Result<ProvenSubject, NoProof> {
    Prover::at(reader, size)?
        .prove(sha256, u64::MAX, &|| true)?
        .ok_or_else(|| NoProof::Damaged("its subject map has no end".into()))
}

/// The subject map under one certified checkpoint.
pub(crate) struct Prover {
    reader: LogReader,
    size: TreeSize,
    note: Note,
    root: SubjectRoot,
    batch_time: Option<String>,
    /// A client that names a size usually comes back with more files.
    is_named: bool,
}

impl Prover {
    /// Takes the checkpoint of the given size, or the latest one.
    pub(crate) fn at(reader: &LogReader, size: Option<TreeSize>) -> Result<Self, NoProof> {
        let is_named = size.is_some();
        let (size, note) = certified(reader, size)?;
        let note = Note::parse(note.as_bytes()).map_err(|error| damaged(size, &error))?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|error| damaged(size, &error))?;
        let root = match SubjectRoot::of(&checkpoint) {
            Err(SubjectProofError::NoRoot) => return Err(NoProof::NotCommitted(size)),
            root => root.map_err(|error| damaged(size, &error))?,
        };
        let stamp = BatchStamp::of(&checkpoint).map_err(|error| damaged(size, &error))?;
        let batch_time = stamp.map(|stamp| rfc3339(stamp.time.0));
        Ok(Self { reader: reader.clone(), size, note, root, batch_time, is_named })
    }

    pub(crate) const fn size(&self) -> TreeSize {
        self.size
    }

    /// Returns `None` if the proof takes more work than hashing `rows` rows of the subject map, or once `is_wanted`
    /// returns false.
    pub(crate) fn prove(
        &self,
        sha256: &Digest,
        rows: u64,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<Option<ProvenSubject>, NoProof> {
        let Self { reader, size, .. } = self;
        if self.is_named && !reader.prepare_subject_proofs(*size, rows, is_wanted)? {
            return Ok(None);
        }
        let Some(proof) = reader.subject_proof_within(sha256, *size, rows, is_wanted)? else {
            return Ok(None);
        };
        let entries = proof.verify(&self.root).map_err(|error| damaged(*size, &error))?;
        Ok(Some(ProvenSubject {
            sha256: sha256.to_string(),
            log_size: size.value(),
            batch_time: self.batch_time.clone(),
            first_index: entries.map(|entries| entries.first.value()),
            entries: entries.map_or(0, |entries| entries.count),
            proof: proof.with_checkpoint(&self.note).to_string(),
            last: None,
            registry: None,
            before: Vec::new(),
        }))
    }
}

fn damaged(size: TreeSize, error: &dyn std::fmt::Display) -> NoProof {
    NoProof::Damaged(format!("checkpoint of {size}: {error}"))
}

fn certified(reader: &LogReader, size: Option<TreeSize>) -> Result<(TreeSize, std::sync::Arc<str>), NoProof> {
    let Some(size) = size else { return reader.latest_checkpoint()?.ok_or(NoProof::NothingCertified) };
    let last = size.value().checked_sub(1).and_then(|last| LeafIndex::new(last).ok());
    let covering = reader.checkpoint_covering(last.unwrap_or_default())?;
    match covering {
        Some((found, note)) if found == size => Ok((size, note)),
        covering => Err(NoProof::NotCertified { size, next: covering.map(|(next, _)| next) }),
    }
}
