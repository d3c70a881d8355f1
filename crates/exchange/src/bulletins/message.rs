//! Messages between members about bulletins, mail and gates.

use jurat_crypto::Digest;
use jurat_gossip::SpreadMessage;
use jurat_pbft::ReplicaId;
use serde::{Deserialize, Serialize};

use crate::EntryBytes;

/// A message between members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BulletinMessage {
    /// Spreading new bulletins.
    Spread(SpreadMessage<ReplicaId>),
    /// A question about missing bulletins: a reconciliation message in its own layout.
    Ask(EntryBytes),
    /// The answer to [`Ask`](Self::Ask), in the same layout.
    Answer(EntryBytes),
    /// The postings that were last requested.
    Postings {
        /// Number of requested postings, from the first, that this covers. Those that have expired since are
        /// missing.
        covered: u32,
        /// The postings, as bodies to spread.
        postings: Vec<EntryBytes>,
    },
    /// Prekeys known to the sender.
    Prekeys(Vec<EntryBytes>),
    /// A sealed letter, for the receiver or to be kept for its recipient.
    Mail(EntryBytes),
    /// The sender has filed this letter, which was for it.
    Filed(Digest),
    /// All of the sender's own key packages for gates.
    Packages(Vec<EntryBytes>),
}
