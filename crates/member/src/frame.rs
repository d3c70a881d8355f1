//! Frames that members send each other over their links.

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_exchange::BulletinMessage;
use jurat_pbft::{Batch, CommitProof, Message, Sequence};
use serde::{Deserialize, Deserializer, Serialize};

use super::cosigning::MemberSignatures;

/// A message between members. The link authenticates the sender; everything that affects a decision is also
/// signed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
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
    Checkpoint(#[serde(deserialize_with = "text")] String),
    /// Bulletins. They are never ordered: the runtime passes them to the exchange, not to the core.
    Bulletins(BulletinMessage),
    /// Current addresses of members, each encoded with
    /// [`MemberAddress::encode`](super::MemberAddress::encode). They are also processed by the runtime.
    Addresses(Vec<EntryBytes>),
    /// A request for decided batches with their entries, from the first sequence to the last.
    FetchBatches(Sequence, Sequence),
    /// The first of the requested batches with their entries, as many as fit.
    Batches(Vec<DecidedBatch>),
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

/// Copies a text out of a frame. Decoding it as a `String` would allocate memory for its claimed length
/// first.
fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    <&str>::deserialize(deserializer).map(Into::into)
}
