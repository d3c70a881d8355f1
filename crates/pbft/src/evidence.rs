//! Evidence that a member has signed two contradictory statements.

use alloc::vec::Vec;

use jurat_crypto::{Digest, NetworkId};

use crate::{
    BatchDigest, Checkpoint, Council, DecodeError, Epoch, Phase, ReplicaId, Sequence, Signed, Statement,
    StatementError, View, Vote,
    bytes::{Read, Reader},
};

/// Label at the start of all evidence, which identifies files of this format.
const LABEL: &[u8] = b"jurat/v1/evidence\n";

/// Two contradictory statements for one slot, signed by the same member. Anyone who knows the council can
/// verify them. Honest members can't be accused, because they never sign both.
///
/// Evidence is created by a replica that received both statements, or decoded from bytes. It proves nothing
/// until [`verify`](Self::verify) succeeds.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Evidence {
    network: NetworkId,
    epoch: Epoch,
    council: Digest,
    contradiction: Contradiction,
}

/// The two statements, ordered by their layouts, so that each contradiction has only one encoding.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Contradiction {
    /// PrePrepares, Prepares or Commits for different batches at one view and sequence.
    Votes(Signed<Vote>, Signed<Vote>),
    /// Checkpoints with different states or next councils after one sequence.
    Checkpoints(Signed<Checkpoint>, Signed<Checkpoint>),
}

/// An error creating or verifying evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EvidenceError {
    /// The two statements have different signers, slots or phases, or are equal.
    #[error("the two statements do not contradict each other")]
    NoContradiction,
    /// The accused belongs to a different network.
    #[error("the evidence is about a member of network {0}, another than this council's")]
    OtherNetwork(NetworkId),
    /// The accused belongs to a different council.
    #[error("the evidence is about a member of the council of epoch {0}, another than this one")]
    OtherCouncil(Epoch),
    /// A signature is invalid, or its signer is not a member.
    #[error(transparent)]
    Statement(#[from] StatementError),
}

impl Evidence {
    /// Maximum size of evidence, in bytes: that of two checkpoints which both end an epoch.
    pub const MAX_BYTES: usize = LABEL.len() + 32 + 43 + 2 * (8 + 32 + 33 + 64);

    /// Creates evidence from two votes by a member of `council`. The signatures are not verified.
    pub fn of_votes(council: &Council, a: Signed<Vote>, b: Signed<Vote>) -> Result<Self, EvidenceError> {
        let slot = |vote: &Signed<Vote>| {
            (vote.signer, vote.statement.phase, vote.statement.view, vote.statement.sequence)
        };
        if slot(&a) != slot(&b) {
            return Err(EvidenceError::NoContradiction);
        }
        let (a, b) = ascending(a, b)?;
        Ok(Self::new(council, Contradiction::Votes(a, b)))
    }

    /// Creates evidence from two checkpoints by a member of `council`. The signatures are not verified.
    pub fn of_checkpoints(
        council: &Council,
        a: Signed<Checkpoint>,
        b: Signed<Checkpoint>,
    ) -> Result<Self, EvidenceError> {
        if (a.signer, a.statement.sequence) != (b.signer, b.statement.sequence) {
            return Err(EvidenceError::NoContradiction);
        }
        let (a, b) = ascending(a, b)?;
        Ok(Self::new(council, Contradiction::Checkpoints(a, b)))
    }

    fn new(council: &Council, contradiction: Contradiction) -> Self {
        let (network, epoch, council) = (council.network(), council.epoch(), *council.digest());
        Self { network, epoch, council, contradiction }
    }

    /// The accused member.
    #[must_use]
    pub const fn culprit(&self) -> ReplicaId {
        match &self.contradiction {
            Contradiction::Votes(first, _) => first.signer,
            Contradiction::Checkpoints(first, _) => first.signer,
        }
    }

    /// Network of the accused member.
    #[must_use]
    pub const fn network(&self) -> NetworkId {
        self.network
    }

    /// Epoch of the council that can verify the evidence.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// [Digest](Council::digest) of the council that can verify the evidence.
    #[must_use]
    pub const fn council(&self) -> &Digest {
        &self.council
    }

    /// The two contradictory statements.
    #[must_use]
    pub const fn contradiction(&self) -> &Contradiction {
        &self.contradiction
    }

    /// Verifies the evidence against the council and returns the faulty member.
    pub fn verify(&self, council: &Council) -> Result<ReplicaId, EvidenceError> {
        if self.network != council.network() {
            return Err(EvidenceError::OtherNetwork(self.network));
        }
        if (self.epoch, self.council) != (council.epoch(), *council.digest()) {
            return Err(EvidenceError::OtherCouncil(self.epoch));
        }
        match &self.contradiction {
            Contradiction::Votes(a, b) => a.verify(council).and_then(|()| b.verify(council)),
            Contradiction::Checkpoints(a, b) => a.verify(council).and_then(|()| b.verify(council)),
        }?;
        Ok(self.culprit())
    }

    /// Encodes the evidence with the layout in `docs/formats.md`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(Self::MAX_BYTES);
        out.extend_from_slice(LABEL);
        out.extend_from_slice(self.network.0.as_bytes());
        out.push(match &self.contradiction {
            Contradiction::Votes(vote, _) => match vote.statement.phase {
                Phase::PrePrepare => 1,
                Phase::Prepare => 2,
                Phase::Commit => 3,
            },
            Contradiction::Checkpoints(..) => 4,
        });
        out.extend_from_slice(&self.epoch.0.to_be_bytes());
        out.extend_from_slice(self.council.as_bytes());
        out.extend_from_slice(&self.culprit().0.to_be_bytes());
        match &self.contradiction {
            Contradiction::Votes(a, b) => {
                let Vote { view, sequence, .. } = a.statement;
                out.extend_from_slice(&view.0.to_be_bytes());
                out.extend_from_slice(&sequence.0.to_be_bytes());
                for vote in [a, b] {
                    out.extend_from_slice(vote.statement.batch.0.as_bytes());
                    out.extend_from_slice(&vote.signature.to_bytes());
                }
            }
            Contradiction::Checkpoints(a, b) => {
                for checkpoint in [a, b] {
                    checkpoint.statement.layout(&mut out);
                    out.extend_from_slice(&checkpoint.signature.to_bytes());
                }
            }
        }
        out
    }

    /// Returns true if the bytes begin with the label of evidence.
    #[must_use]
    pub fn is_labelled(bytes: &[u8]) -> bool {
        bytes.starts_with(LABEL)
    }

    /// Decodes the layout strictly: decoded evidence is a contradiction and encodes to the same bytes.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes.strip_prefix(LABEL).ok_or(DecodeError::Label)?);
        let network = NetworkId(reader.digest("digest")?);
        let kind = reader.u8("kind")?;
        let (epoch, council) = (Epoch(reader.u64("number")?), reader.digest("digest")?);
        let signer = reader.replica()?;
        let phase = match kind {
            1 => Some(Phase::PrePrepare),
            2 => Some(Phase::Prepare),
            3 => Some(Phase::Commit),
            4 => None,
            unknown => return Err(DecodeError::Unknown(unknown)),
        };
        let contradiction = if let Some(phase) = phase {
            let (view, sequence) = (View(reader.u64("number")?), Sequence(reader.u64("number")?));
            let mut vote = || {
                let batch = BatchDigest(reader.digest("digest")?);
                let statement = Vote { phase, view, sequence, batch };
                Ok::<_, DecodeError>(Signed { signer, statement, signature: reader.signature("signature")? })
            };
            let (a, b) = (vote()?, vote()?);
            if a.statement.batch >= b.statement.batch {
                return Err(DecodeError::Order);
            }
            Contradiction::Votes(a, b)
        } else {
            let mut checkpoint = || {
                let statement = reader.checkpoint()?;
                Ok::<_, DecodeError>(Signed { signer, statement, signature: reader.signature("signature")? })
            };
            let (a, b) = (checkpoint()?, checkpoint()?);
            if a.statement.sequence != b.statement.sequence || a.statement >= b.statement {
                return Err(DecodeError::Order);
            }
            Contradiction::Checkpoints(a, b)
        };
        reader.end()?;
        Ok(Self { network, epoch, council, contradiction })
    }
}

/// Orders two statements, which also orders their layouts. Equal statements don't contradict each other.
fn ascending<S: Statement + Ord>(
    a: Signed<S>,
    b: Signed<S>,
) -> Result<(Signed<S>, Signed<S>), EvidenceError> {
    match a.statement.cmp(&b.statement) {
        core::cmp::Ordering::Less => Ok((a, b)),
        core::cmp::Ordering::Greater => Ok((b, a)),
        core::cmp::Ordering::Equal => Err(EvidenceError::NoContradiction),
    }
}
