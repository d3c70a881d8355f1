//! The messages between nodes. New variants go at the end.

use std::sync::Arc;

use jurat_codec::EntryBytes;
use jurat_crypto::Signature;
use jurat_pbft::{Batch, CommitProof, Message, RequestDigest, Sequence};
use serde::{Deserialize, Serialize};

use crate::{
    bundle::{Bundle, BundleId},
    snapshot::Offer,
};

/// A message on a link.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Frame {
    /// A message between replicas.
    Consensus(Box<Message>),
    /// A bundle that waits to be ordered, or that the receiver has requested.
    Bundle(Bundle),
    /// Bundles that have waited at the sender for long.
    Waiting(Vec<BundleId>),
    /// A request for bundles.
    FetchBundles(Vec<RequestDigest>),
    /// The end of the response to a request for bundles.
    Fetched,
    /// An executed batch with its bundles, for a member that is behind.
    Decided(Batch, CommitProof, Vec<Bundle>),
    /// The early end of a response with the batches from this sequence on.
    Truncated(Sequence),
    /// A request for an offer, unless the receiver still has the batches after this sequence. `None` means that the
    /// sender has no state at all.
    FetchOffer(Option<Sequence>),
    /// The sender's stored snapshot, if the receiver needs it.
    Offer(Option<Box<Offer>>),
    /// A request for the chunk at this offset of the offered snapshot.
    FetchChunk(Sequence, u64),
    /// The chunk at this offset of a snapshot.
    Chunk(Sequence, u64, EntryBytes),
    /// The sender knows the receiver's key with another directory, and ignores it.
    KeyReused,
    /// True if the sender signs outputs. It is sent once on each link.
    SignsOutputs(bool),
    /// A request for a signature on the outputs of the sender's bundle with this counter. It precedes that bundle.
    FetchSignature(u128),
    /// The signature on the outputs of the receiver's bundle with this counter, unless the sender lacks them.
    Signature(u128, Option<Signature>),
}

impl Frame {
    pub(crate) fn encode(&self) -> Arc<Vec<u8>> {
        Arc::new(jurat_codec::encode(self))
    }
}
