//! Frames that members send each other over their links.

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_pbft::{Batch, CommitProof, Message, Sequence};
use serde::{Deserialize, Serialize};

use crate::{
    Checkpoints, Copied, Echo, MemberSignatures, Pause, ProvenErasures, RecoveryMessage, Renewal, RollCall,
};

/// A message between members. The link authenticates the sender; everything that affects a decision is also
/// signed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Frame {
    /// The sender's calendar time, in milliseconds since the Unix epoch. It reveals a member with a wrong
    /// clock.
    Clock(u64),
    /// A message of the consensus protocol.
    Consensus(Message),
    /// Entries that wait to be ordered, or that were requested.
    Entries(Vec<EntryBytes>),
    /// A request for entries, by leaf hash.
    FetchEntries(Vec<Digest>),
    /// The sender's signatures on the checkpoint of a size.
    Signatures(MemberSignatures),
    /// A request for the first checkpoint of at least this size that a quorum has cosigned.
    FetchCheckpoint(u64),
    /// A checkpoint with its signatures, as a signed note.
    Checkpoint(String),
    /// An encoded message about mail, bulletins or gates. It is never ordered, and the core ignores it.
    Mail(EntryBytes),
    /// Current addresses of members, each encoded with
    /// [`MemberAddress::encode`](super::MemberAddress::encode). The runtime handles them.
    Addresses(Vec<EntryBytes>),
    /// A request for decided batches with their entries, from the first sequence to the last.
    FetchBatches(Sequence, Sequence),
    /// The first of the requested batches with their entries, as many as fit.
    Batches(Vec<DecidedBatch>),
    /// The roll call, which tells a member whether it has lost its journal.
    RollCall(RollCall),
    /// A notice of a rejoin, or the roster after a disaster.
    Recovery(RecoveryMessage),
    /// A change of the council that a rejoin has overtaken.
    Renewal(Renewal),
    /// A request to pause or resume new entries.
    Pause(Pause),
    /// An echo, which measures the round trip. The runtime handles it.
    Echo(Echo),
    /// A newcomer's progress in copying a solo log.
    Copied(Copied),
    /// Placeholders of erased entries, with their proofs.
    ProvenErasures(ProvenErasures),
    /// A request for a range of certified checkpoints, or its response.
    Checkpoints(Checkpoints),
    /// Waiting entries that the sender has received from other members.
    Relayed(Vec<EntryBytes>),
}

impl Frame {
    /// Returns the waiting entries that the frame carries, whether they are relayed or not.
    #[must_use]
    pub fn entries(&self) -> Option<&[EntryBytes]> {
        match self {
            Self::Entries(entries) | Self::Relayed(entries) => Some(entries),
            _ => None,
        }
    }

    /// Returns true if the frame carries entries or decisions in bulk. Votes must overtake such frames on a link.
    #[must_use]
    pub const fn is_bulk(&self) -> bool {
        matches!(
            self,
            Self::Entries(_)
                | Self::Relayed(_)
                | Self::Batches(_)
                | Self::Consensus(Message::Decided(..))
                | Self::ProvenErasures(_)
                | Self::Checkpoints(_)
        )
    }
}

/// A decided batch, sent to a member that lacks it and its entries.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DecidedBatch {
    /// The batch.
    pub batch: Batch,
    /// Proof of the decision.
    pub proof: CommitProof,
    /// Entries of the batch, as they were submitted. The receiver requests the omitted ones.
    pub entries: Vec<EntryBytes>,
}
