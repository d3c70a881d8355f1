//! Messages between replicas.

use jurat_crypto::Digest;
use serde::{Deserialize, Serialize};

use crate::{
    Batch, BatchDigest, Checkpoint, CheckpointCertificate, CommitProof, Epoch, EpochLink, NewView, ReplicaId,
    Sequence, Signed, View, ViewChange, Vote,
};

/// A message between replicas.
///
/// Everything that counts towards a decision is signed. `Status`, `Complaint`, the two fetch requests and the
/// bare batch are hints or verified by digest; for these, the link must authenticate the sender.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    /// A PrePrepare with its proposed batch.
    PrePrepare(Signed<Vote>, Batch),
    /// A Prepare or Commit.
    Vote(Signed<Vote>),
    /// A member's state after a sequence.
    Checkpoint(Signed<Checkpoint>),
    /// Equal Checkpoints by a quorum, for a replica that missed them.
    Stable(CheckpointCertificate),
    /// A call for a new view.
    ViewChange(Signed<ViewChange>),
    /// The start of a new view.
    NewView(Signed<NewView>),
    /// The sender's position in the protocol.
    Status(Status),
    /// A request for the decided batches from the first sequence through the second.
    FetchDecided(Sequence, Sequence),
    /// A decided batch, for a replica that is behind.
    Decided(Batch, CommitProof),
    /// A request for the batch with this digest, in the slot of this sequence.
    FetchBatch(Sequence, BatchDigest),
    /// A requested batch.
    Batch(Sequence, Batch),
    /// Proof of the end of an epoch, for a replica that has not left this epoch yet.
    Epoch(EpochLink),
    /// The sender's wish to replace the primary of this view. Unlike a call for a new view, it promises nothing.
    Complaint(Epoch, View),
}

/// Approximate sizes, in bytes, of a message without its lists and of a signature in a certificate.
const MESSAGE_BYTES: usize = 200;
const SIGNATURE_BYTES: usize = 66;

impl Message {
    /// Returns true if the message has a signature by its sender, who must remember it after a crash.
    pub(crate) const fn is_promise(&self) -> bool {
        matches!(
            self,
            Self::PrePrepare(..)
                | Self::Vote(_)
                | Self::Checkpoint(_)
                | Self::Stable(_)
                | Self::ViewChange(_)
                | Self::NewView(_)
                | Self::Epoch(_)
        )
    }

    /// Approximate size of the message on a link, in bytes.
    pub(crate) fn weight(&self) -> u64 {
        let batch = |batch: &Batch| 32 * batch.requests.len();
        let call = |call: &ViewChange| {
            let stable = call.stable.iter().map(|stable| stable.signatures.len());
            let prepared = call.prepared.iter().map(|prepared| prepared.prepares.len());
            stable.chain(prepared).map(|signatures| MESSAGE_BYTES + SIGNATURE_BYTES * signatures).sum()
        };
        let lists: usize = match self {
            Self::PrePrepare(_, proposed) | Self::Batch(_, proposed) => batch(proposed),
            Self::Decided(decided, proof) => batch(decided) + SIGNATURE_BYTES * proof.commits.len(),
            Self::Stable(certificate) | Self::Epoch(EpochLink { certificate, .. }) => {
                SIGNATURE_BYTES * certificate.signatures.len()
            }
            Self::ViewChange(change) => call(&change.statement),
            Self::NewView(new_view) => {
                let calls = new_view.statement.view_changes.iter().map(|change| call(&change.statement));
                calls.sum::<usize>() + MESSAGE_BYTES * new_view.statement.pre_prepares.len()
            }
            Self::Vote(_)
            | Self::Checkpoint(_)
            | Self::Status(_)
            | Self::FetchDecided(..)
            | Self::FetchBatch(..)
            | Self::Complaint(..) => 0,
        };
        (MESSAGE_BYTES + lists) as u64
    }
}

/// A replica's position in the protocol, sent regularly and after connecting. Others answer with the messages
/// that it has missed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Status {
    /// Current epoch of the sender.
    pub epoch: Epoch,
    /// Current view of the sender.
    pub view: View,
    /// True if the sender is waiting for this view to begin.
    pub changing: bool,
    /// Last executed sequence.
    pub executed: Sequence,
    /// Sequence of the last stable checkpoint.
    pub stable: Sequence,
    /// Digest of the sender's council, combined with its rules if they differ from the defaults. It reveals a
    /// member with a different council or different rules.
    pub council: Digest,
}

/// Recipients of a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Recipient {
    /// Every other member of the replica's council.
    All,
    /// One current member, or one from the previous epoch.
    One(ReplicaId),
}

/// A message to send.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Outbound {
    /// Recipients of the message.
    pub to: Recipient,
    /// The message.
    pub message: Message,
}
