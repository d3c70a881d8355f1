//! The checks of a node's proofs against a checkpoint.

use data_encoding::BASE64;
use jurat_api::log_json::{LastEntry, ProvenSubject};
use jurat_council::standing::standing_in;
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, InclusionProof, LeafIndex, SubjectEntries, SubjectProof, SubjectRoot, leaf_hash,
};
use jurat_trust::standing::Standing;

use crate::Failure;

/// Verifies a proof about a subject against a checkpoint, and returns the entries that it shows.
pub(crate) fn entries_in(
    proven: &ProvenSubject,
    subject: &Digest,
    checkpoint: &Checkpoint,
) -> Result<Option<SubjectEntries>, Failure> {
    let proof = SubjectProof::parse(proven.proof.as_bytes()).map_err(nonsense)?;
    if proof.subject() != subject {
        return Err(nonsense("its proof is about another subject"));
    }
    SubjectRoot::of(checkpoint).and_then(|root| proof.verify(&root)).map_err(nonsense)
}

/// Returns the record in an entry, if its proof leads to a checkpoint.
pub(crate) fn record_in(proven: &LastEntry, checkpoint: &Checkpoint) -> Option<Standing> {
    let entry = BASE64.decode(proven.entry.as_ref()?.as_bytes()).ok()?;
    let hashes = proven.hashes.iter().map(|hash| hash.parse().ok()).collect::<Option<_>>()?;
    let index = LeafIndex::new(proven.index).ok()?;
    InclusionProof::new(hashes)
        .ok()?
        .verify(index, checkpoint.size(), &leaf_hash(&entry), checkpoint.root())
        .ok()?;
    standing_in(&entry)
}

pub(crate) fn nonsense(error: impl std::fmt::Display) -> Failure {
    Failure::BadResponse(format!("the node's answer makes no sense: {error}"))
}
