//! Proofs of all entries about a file, or of their absence, from the first node that shows the log's present state.

use std::time::SystemTime;

use jurat_api::{counts, log_json::ProvenSubject, time::rfc3339};
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, Note, SubjectProof, SubjectRoot};

use crate::{
    Anchor, Failure,
    rules::{anchor::Recency, statement::unix_millis},
    source::{
        lookup::{Node, is_stale},
        tiles::Tiles,
        view::{Candidate, View},
    },
};

/// The checkpoint against which a proof is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProofAt {
    /// The latest one that the council has certified.
    Certified,
    /// The one that the node serves to readers. Only that has the cosignatures of outside witnesses.
    Served,
    /// The one of this size, however old it is.
    Size(u64),
}

/// A proof that holds under its checkpoint.
pub struct FetchedProof {
    /// The proof, with the facts that it shows.
    pub proven: ProvenSubject,
    /// The reason why the log may have later entries about the file.
    pub staleness: Option<String>,
}

/// Returns the first proof that is not stale. Failing that, returns the first that holds.
pub fn fetch_proof(
    view: &View,
    digest: &Digest,
    at: ProofAt,
    now: SystemTime,
) -> Result<FetchedProof, Failure> {
    view.read(|node| fetch_from(node, view, digest, at, now), |fetched| fetched.staleness.is_none())
}

impl Recency {
    /// Returns a warning if a saved proof says too little about the present.
    pub fn staleness_of_saved_proof(&self, now: SystemTime) -> Option<String> {
        if self.dated_by.former_members {
            return Some("the proof is stale: it is from before a change of the council".into());
        }
        let Some(time) = self.time else {
            return Some(
                "the proof is stale: nothing shows that the council has dated it, so it may be of any age"
                    .into(),
            );
        };
        let time = self.as_of().filter(|_| is_stale(time, unix_millis(now)))?;
        Some(format!("the proof is stale: it says nothing about the time after {time}"))
    }
}

fn fetch_from(
    node: &Candidate,
    view: &View,
    digest: &Digest,
    at: ProofAt,
    now: SystemTime,
) -> Result<FetchedProof, Failure> {
    let anchor = view.anchor()?;
    let served = match at {
        ProofAt::Size(_) => None,
        // A reader who has only a policy can't take the node's history for it, and the policy may demand witnesses.
        ProofAt::Certified if anchor.is_none_or(|anchor| anchor.history().is_some()) => None,
        ProofAt::Certified | ProofAt::Served => Some(Tiles::new(node.source.clone()).latest()?),
    };
    let wanted = match (at, &served) {
        (ProofAt::Size(size), _) => Some(size),
        (_, Some(note)) => Some(Checkpoint::parse(note.text()).map_err(unproven)?.size().value()),
        (_, None) => None,
    };
    let query = wanted.map_or_else(String::new, |size| format!("?size={size}"));
    let mut proven: ProvenSubject =
        Node::new(node.source.clone()).get(&format!("/api/v1/subjects/{digest}/proof{query}"))?;
    let proof = SubjectProof::parse(proven.proof.as_bytes()).map_err(unproven)?;

    // A policy may demand witnesses that only the served checkpoint has. The node's own history still gives the date.
    let signers = match (anchor, &served) {
        (Some(anchor), Some(_)) => Some(anchor.clone()),
        _ => anchor.and_then(Anchor::history).cloned().or_else(|| node.history().ok()).map(Anchor::from),
    };
    let own_note = || Note::parse(proof.checkpoint().unwrap_or_default().as_bytes()).map_err(unproven);
    let note = served.map_or_else(own_note, Ok)?;
    let recency = match &signers {
        Some(signers) => signers.recency(&signers.endorse(&note)?.0),
        None => Recency::default(),
    };

    let checkpoint = Checkpoint::parse(note.text()).map_err(unproven)?;
    let size = checkpoint.size().value();
    if proof.subject() != digest || wanted.is_some_and(|wanted| wanted != size) {
        return Err(unproven("it is about another file, or another size of the log"));
    }
    let entries = SubjectRoot::of(&checkpoint).and_then(|root| proof.verify(&root)).map_err(unproven)?;

    // The fields beside the proof are only the node's word.
    proven.sha256 = digest.to_string();
    proven.log_size = size;
    proven.batch_time = BatchStamp::of(&checkpoint).map_err(unproven)?.map(|stamp| rfc3339(stamp.time.0));
    proven.first_index = entries.map(|entries| entries.first.value());
    proven.entries = entries.map_or(0, |entries| entries.count);
    proven.proof = proof.with_checkpoint(&note).to_string();
    (proven.last, proven.registry, proven.before) = (None, None, Vec::new());

    let staleness = if matches!(at, ProofAt::Size(_)) {
        None
    } else if size < view.target() {
        let (shown, known) = (counts::entries(size), view.target());
        Some(format!("the proof is stale: it covers {shown}, but the log has at least {known}"))
    } else if let Some(reason) = recency.superseded {
        Some(format!("the proof is stale: {reason}"))
    } else {
        recency.staleness_of_saved_proof(now)
    };
    Ok(FetchedProof { proven, staleness })
}

fn unproven(reason: impl std::fmt::Display) -> Failure {
    Failure::BadResponse(format!("the node's proof does not hold: {reason}"))
}
