//! Records in a member's journal.

use jurat_codec as codec;
use jurat_crypto::Digest;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use jurat_codec::EntryBytes;

/// A record of the journal. After a crash, all records are replayed in order.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "most records are of the largest kind")]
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
}

/// A kind of record for which the exhaustive [`Record`] has no variant. It is stored like an entry, of a kind that none
/// has. A program that doesn't know it refuses the journal, instead of breaking a promise.
pub(crate) trait Labelled: Serialize + DeserializeOwned {
    /// Start of the record.
    const LABEL: &[u8];

    fn labelled(&self) -> Record {
        Record::Entries(vec![EntryBytes([Self::LABEL, &codec::encode(self)].concat().into())])
    }

    fn of_record(record: &Record) -> Option<Self> {
        let Record::Entries(entries) = record else { return None };
        codec::decode(entries.first()?.0.strip_prefix(Self::LABEL)?).ok()
    }
}
