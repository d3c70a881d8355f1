//! The end of an epoch, with the change of the council and its proof.

use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_pbft::{EpochLink, LinkError, StateDigest};
use jurat_trust::ActionProof;

use crate::{
    ChangeRefusal, CouncilChange, LayoutError, MemberName,
    layout::{Reader, push_block},
};

/// The end of an epoch, with everything that proves it to someone who knows the council.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EpochStep {
    /// The change, signed by a quorum of the epoch's members or authorised by a proposal.
    pub change: CouncilChange,
    /// The same council's certificate for executing the change.
    pub link: EpochLink,
    /// Size of the log at the end of the epoch, which is the last one that its members sign.
    pub size: TreeSize,
    /// Root of the log at this size.
    pub root: Digest,
    /// Digest of the registry at this size.
    pub registry: Digest,
}

/// An error verifying a step.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StepError {
    /// The change was not allowed.
    #[error(transparent)]
    Change(#[from] ChangeRefusal),
    /// A node joined by a proposal, but its identity is not proven.
    #[error(
        "nothing proves that the node that joined is {0}: take the history from another member's /api/v1/council"
    )]
    Unproven(MemberName),
    /// The link certifies a different change.
    #[error("the council certified another change than the one that is shown")]
    OtherChange,
    /// The link is invalid.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// Size, root and registry are not those certified by the link.
    #[error("the council certified another log or registry than size {0} with the root and registry given")]
    State(TreeSize),
    /// The log did not grow, although it must contain the change.
    #[error("the log has {0} entries, no more than when the epoch began, and can't hold the change")]
    Size(TreeSize),
}

impl EpochStep {
    /// Encodes the step with the layout in `docs/formats.md`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        push_block(&mut out, &self.change.encode());
        push_block(&mut out, &self.link.encode());
        out.extend_from_slice(&self.size.value().to_be_bytes());
        out.extend_from_slice(self.root.as_bytes());
        out.extend_from_slice(self.registry.as_bytes());
        if let Some(proof) = self.change.proof() {
            push_block(&mut out, &proof.encode());
        }
        out
    }

    /// Decodes the layout strictly: a decoded step encodes to the same bytes. Nothing is verified.
    pub fn decode(bytes: &[u8]) -> Result<Self, LayoutError> {
        let mut reader = Reader::new(bytes);
        let mut change = CouncilChange::decode(reader.part("change")?)?;
        let link = EpochLink::decode(reader.part("link")?)?;
        let size = reader.u64("size")?;
        let size = TreeSize::new(size).map_err(|_| LayoutError::Text(size.to_string(), "size of a log"))?;
        let (root, registry) = (reader.digest("root")?, reader.digest("registry digest")?);
        if !reader.is_empty() {
            let proof = reader.part("proof of the change")?;
            let trailing = LayoutError::Trailing(proof.len());
            if !change.set_proof(ActionProof::decode(proof)?) {
                return Err(trailing);
            }
        }
        reader.end()?;
        Ok(Self { change, link, size, root, registry })
    }
}

/// Computes the digest of the state that members agree on after a sequence: SHA-256 over the label
/// `jurat/v1/state` and LF, the log's size (8 bytes, big-endian) and root, and the registry's digest.
#[must_use]
pub fn state_digest(size: TreeSize, root: &Digest, registry: &Digest) -> StateDigest {
    let size = size.value().to_be_bytes();
    StateDigest(Digest::of_parts(&[b"jurat/v1/state\n", &size, root.as_bytes(), registry.as_bytes()]))
}
