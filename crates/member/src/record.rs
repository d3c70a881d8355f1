//! Records in a member's journal.

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_pbft::{EpochLink, Roster};

use crate::{Incarnation, JournaledBatch, Renewal};

/// A record of the journal. After a crash, all records are replayed in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Record {
    /// Checked entries that are stored here. Written before any vote for a batch that names them. An empty list
    /// marks the entries of the previous record as received from other members.
    Entries(Vec<EntryBytes>),
    /// A record of the consensus replica.
    Consensus(jurat_pbft::Record),
    /// The member is about to sign the checkpoint of this size. Written before the cosignature is sent, so
    /// that no other root is ever signed at this size, nor anything smaller.
    Cosigned {
        /// Size of the log.
        size: u64,
        /// Root of the log.
        root: Digest,
        /// Time of the cosignature, in seconds since the Unix epoch.
        time: u64,
    },
    /// The member has lost an earlier journal, and derives its voting key from this record.
    Incarnation(Incarnation),
    /// The roster that the member has accepted as a survivor of a disaster.
    Roster(Roster),
    /// A change of the council that a rejoin has overtaken, and that waits for its renewal.
    Overtaken(Renewal),
    /// The voting keys of the second and third node that join a solo log. The stored records of the replica have only the first.
    JoinerKeys(Vec<VerifyingKey>),
    /// The decisions that a sole operator has claimed for erased entries, by their leaf hashes.
    ClaimedErasures(Vec<Digest>),
    /// A link that arrived before the last batch of its epoch.
    EarlyLink(EpochLink),
    /// A batch that a trial execution has proven.
    Rehearsed(JournaledBatch),
}
