//! The bytes of journal records.
//!
//! The stored form has three variants. Every other record is stored like a single entry, which begins with a label that no
//! entry has. A release that doesn't know a label therefore refuses the journal, instead of breaking a promise.

use std::borrow::Cow;

use jurat_codec::{self as codec, EntryBytes};
use jurat_crypto::Digest;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::DeserializeOwned};

use crate::Record;

const INCARNATION: &[u8] = b"\xffincarnation";
const ROSTER: &[u8] = b"\xffroster";
const OVERTAKEN: &[u8] = b"\xffovertaken";
const JOINER_KEYS: &[u8] = b"\xffcompanions";
const CLAIMED_ERASURES: &[u8] = b"\xffclaimed erasures";
const EARLY_LINK: &[u8] = b"\xffearly link";
const REHEARSED: &[u8] = b"\xffrehearsed batch";

/// The stored form of a [`Record`].
#[derive(Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "most records are of the largest kind")]
enum StoredRecord<'a> {
    Entries(Cow<'a, [EntryBytes]>),
    Consensus(Cow<'a, jurat_pbft::Record>),
    Cosigned { size: u64, root: Digest, time: u64 },
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let stored = match self {
            Self::Entries(entries) => StoredRecord::Entries(entries.into()),
            Self::Consensus(record) => StoredRecord::Consensus(Cow::Borrowed(record)),
            &Self::Cosigned { size, root, time } => StoredRecord::Cosigned { size, root, time },
            Self::Incarnation(incarnation) => labelled(INCARNATION, incarnation),
            Self::Roster(roster) => labelled(ROSTER, roster),
            Self::Overtaken(change) => labelled(OVERTAKEN, change),
            Self::JoinerKeys(keys) => labelled(JOINER_KEYS, keys),
            Self::ClaimedErasures(decisions) => labelled(CLAIMED_ERASURES, decisions),
            Self::EarlyLink(link) => labelled(EARLY_LINK, link),
            Self::Rehearsed(batch) => labelled(REHEARSED, batch),
        };
        stored.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Record {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match StoredRecord::deserialize(deserializer)? {
            StoredRecord::Entries(entries) => {
                decode_labelled(&entries).unwrap_or_else(|| Self::Entries(entries.into()))
            }
            StoredRecord::Consensus(record) => Self::Consensus(record.into_owned()),
            StoredRecord::Cosigned { size, root, time } => Self::Cosigned { size, root, time },
        })
    }
}

fn labelled(label: &[u8], content: &impl Serialize) -> StoredRecord<'static> {
    StoredRecord::Entries(vec![EntryBytes([label, &codec::encode(content)].concat().into())].into())
}

fn decode_labelled(entries: &[EntryBytes]) -> Option<Record> {
    fn after<T: DeserializeOwned>(label: &[u8], bytes: &[u8]) -> Option<T> {
        codec::decode(bytes.strip_prefix(label)?).ok()
    }

    let [EntryBytes(bytes)] = entries else { return None };
    (after(INCARNATION, bytes).map(Record::Incarnation))
        .or_else(|| after(ROSTER, bytes).map(Record::Roster))
        .or_else(|| after(OVERTAKEN, bytes).map(Record::Overtaken))
        .or_else(|| after(JOINER_KEYS, bytes).map(Record::JoinerKeys))
        .or_else(|| after(CLAIMED_ERASURES, bytes).map(Record::ClaimedErasures))
        .or_else(|| after(EARLY_LINK, bytes).map(Record::EarlyLink))
        .or_else(|| after(REHEARSED, bytes).map(Record::Rehearsed))
}
