//! Certificates: quorums of signatures that anyone who knows the council can verify.

use alloc::vec::Vec;

use jurat_crypto::Signature;
use serde::{Deserialize, Serialize};

use crate::{
    BatchDigest, Checkpoint, Council, Phase, ReplicaId, Sequence, Statement, StatementError, View, Vote,
    statement::verify,
};

/// Signatures of distinct members, ordered by the members' ids.
pub type Signatures = Vec<(ReplicaId, Signature)>;

/// An error verifying a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// Too few members have signed.
    #[error("{have} signatures, the council's quorum is {need}")]
    TooFew {
        /// Number of signatures present.
        have: usize,
        /// Number of signatures needed.
        need: usize,
    },
    /// A member appears twice, or the members are out of order.
    #[error("signers must be distinct and ascending, replica {0} is not")]
    Unordered(ReplicaId),
    /// The certificate contains a Prepare by the primary, whose PrePrepare already counts as its Prepare.
    #[error("replica {0} is the primary of the view and can't prepare its own proposal")]
    PrimaryPrepared(ReplicaId),
    /// A signature is invalid, or its signer is not a member.
    #[error(transparent)]
    Statement(#[from] StatementError),
}

/// Verifies that at least `need` distinct members, in ascending order, have signed `statement`.
///
/// `known` returns true for signatures that were already verified. They are not verified again, but they are
/// still counted.
fn check_signatures<S: Statement>(
    council: &Council,
    statement: &S,
    signatures: &Signatures,
    need: usize,
    known: impl Fn(ReplicaId, &Signature) -> bool,
) -> Result<(), CertificateError> {
    for pair in signatures.windows(2) {
        if pair[0].0 >= pair[1].0 {
            return Err(CertificateError::Unordered(pair[1].0));
        }
    }
    if signatures.len() < need {
        return Err(CertificateError::TooFew { have: signatures.len(), need });
    }
    for (signer, signature) in signatures {
        if !known(*signer, signature) {
            verify(council, *signer, statement, signature)?;
        }
    }
    Ok(())
}

/// Proof that a batch is decided: Commits by a quorum in one view.
///
/// A decision is final: any later view proposes the same batch again.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct CommitProof {
    /// View of the Commits.
    pub view: View,
    /// Sequence of the decision.
    pub sequence: Sequence,
    /// The decided batch.
    pub batch: BatchDigest,
    /// Signatures of the Commits.
    pub commits: Signatures,
}

impl CommitProof {
    /// Verifies the proof against the council of its epoch. Nothing else is needed.
    pub fn verify(&self, council: &Council) -> Result<(), CertificateError> {
        let vote = Vote { phase: Phase::Commit, view: self.view, sequence: self.sequence, batch: self.batch };
        check_signatures(council, &vote, &self.commits, council.quorum(), |_, _| false)
    }
}

/// Proof that no other batch can be decided at this sequence in this view. It consists of the primary's
/// PrePrepare and enough Prepares to complete a quorum.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct PreparedCertificate {
    /// View of the votes.
    pub view: View,
    /// Sequence of the votes.
    pub sequence: Sequence,
    /// The prepared batch.
    pub batch: BatchDigest,
    /// The primary's signature on its PrePrepare.
    pub pre_prepare: Signature,
    /// The backups' signatures on their Prepares.
    pub prepares: Signatures,
}

impl PreparedCertificate {
    /// Verifies the certificate against the council of its epoch.
    pub fn verify(&self, council: &Council) -> Result<(), CertificateError> {
        self.verify_with(council, |_, _, _| false)
    }

    /// Like [`verify`](Self::verify), but skips signatures that were already verified according to `known`.
    pub(crate) fn verify_with(
        &self,
        council: &Council,
        known: impl Fn(ReplicaId, &Vote, &Signature) -> bool,
    ) -> Result<(), CertificateError> {
        let vote = |phase| Vote { phase, view: self.view, sequence: self.sequence, batch: self.batch };
        let primary = council.primary(self.view);
        if self.prepares.iter().any(|(signer, _)| *signer == primary) {
            return Err(CertificateError::PrimaryPrepared(primary));
        }
        let prepare = vote(Phase::Prepare);
        check_signatures(council, &prepare, &self.prepares, council.quorum() - 1, |id, s| {
            known(id, &prepare, s)
        })?;
        let pre_prepare = vote(Phase::PrePrepare);
        if !known(primary, &pre_prepare, &self.pre_prepare) {
            verify(council, primary, &pre_prepare, &self.pre_prepare)?;
        }
        Ok(())
    }

    /// Appends the layout that is signed as part of a ViewChange.
    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.view.0.to_be_bytes());
        out.extend_from_slice(&self.sequence.0.to_be_bytes());
        out.extend_from_slice(self.batch.0.as_bytes());
        out.extend_from_slice(&self.pre_prepare.to_bytes());
        signatures_layout(&self.prepares, out);
    }
}

/// Proof of the state after a sequence: equal Checkpoints by a quorum.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct CheckpointCertificate {
    /// The checkpoint that the members agree on.
    pub checkpoint: Checkpoint,
    /// Signatures of the Checkpoints.
    pub signatures: Signatures,
}

impl CheckpointCertificate {
    /// Last sequence that the state includes.
    #[must_use]
    pub const fn sequence(&self) -> Sequence {
        self.checkpoint.sequence
    }

    /// Verifies the certificate against the council of its epoch.
    pub fn verify(&self, council: &Council) -> Result<(), CertificateError> {
        check_signatures(council, &self.checkpoint, &self.signatures, council.quorum(), |_, _| false)
    }

    /// Appends the layout that is signed as part of a ViewChange.
    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        self.checkpoint.layout(out);
        signatures_layout(&self.signatures, out);
    }
}

/// Appends the number of signatures (2 bytes, big-endian), then the id (2) and signature (64) of each signer.
pub(crate) fn signatures_layout(signatures: &Signatures, out: &mut Vec<u8>) {
    // Certificates with more than MAX_MEMBERS signatures never verify, so the wrong count does no harm.
    out.extend_from_slice(&u16::try_from(signatures.len()).unwrap_or(u16::MAX).to_be_bytes());
    for (signer, signature) in signatures {
        out.extend_from_slice(&signer.0.to_be_bytes());
        out.extend_from_slice(&signature.to_bytes());
    }
}
