//! The encoding of a member's state. Store it whole and in one step: an older state that can still be read
//! opens messages that should be unreadable, and one that is used again repeats a key.
//!
//! ```text
//! state  = version 1 (1) || SHA-256 of the rest (32) || rest
//! ```
//!
//! The layout of the rest belongs to this version alone: nothing of it is signed, hashed or sent.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use jurat_crypto::{Digest, NetworkId, VerifyingKey};
use openmls::prelude::MlsGroup;
use zeroize::Zeroizing;

use crate::{
    bytes::{Reader, append, put},
    commit::{CommitTag, Pending},
    crypto::SUITE,
    decide::{Decided, Stopped},
    epoch::EpochKeys,
    gate::{Gate, GateId, GateName, PAST_EPOCHS, group_id},
    identity,
    message::message_commitment,
    package::SignedPackage,
    packages::Packages,
    receive::{MAX_CANDIDATES, MAX_WAITING},
    storage::Storage,
};

/// Maximum size of a state, in bytes.
pub const MAX_STATE_BYTES: usize = 32 << 20;
const VERSION: u8 = 1;

/// An error decoding a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StateError {
    /// There are too many bytes.
    #[error("a state has at most {MAX_STATE_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// The state has an unknown version.
    #[error("the state has version {0}, this program knows version {VERSION}")]
    Version(u8),
    /// The state was changed or cut short after it was written.
    #[error("the state is damaged; restore it, or be invited again")]
    Damaged,
    /// The member was removed, so there is nothing left to decode.
    #[error("the member was removed from this gate")]
    Closed,
}

impl Gate {
    /// Encodes the state, which replaces the previous one.
    #[must_use]
    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        let mut rest = Zeroizing::new(Vec::new());
        append(&mut rest, &[self.is_closed().into()]);
        append(&mut rest, self.network.0.as_bytes());
        append(&mut rest, self.me.as_bytes());
        append(&mut rest, self.id.0.as_bytes());
        put(&mut rest, self.name.as_str().as_bytes());
        put_list(&mut rest, self.place.iter(), |rest, place| {
            append(rest, &place.to_be_bytes());
        });
        put_list(&mut rest, self.decided.iter(), |rest, decided| {
            append(rest, &decided.index.to_be_bytes());
            append(rest, decided.commitment.as_bytes());
            append(rest, &decided.tag.0);
        });
        put_list(&mut rest, self.pending.iter(), |rest, pending| {
            put(rest, &pending.message);
            put(rest, &pending.welcome);
        });
        let stopped = match self.stopped {
            None => 0,
            Some(Stopped::Invalid) => 1,
            Some(Stopped::Forbidden) => 2,
            Some(Stopped::Lost) => 3,
        };
        append(&mut rest, &[stopped]);
        self.keys.write(&mut rest);
        put_list(&mut rest, self.past.iter(), |rest, keys| keys.write(rest));
        put_list(&mut rest, self.candidates.values(), |rest, message| put(rest, message));
        put_list(&mut rest, self.waiting.iter(), |rest, (place, message)| {
            append(rest, &place.0.to_be_bytes());
            append(rest, &place.1.to_be_bytes());
            put(rest, message);
        });
        put_storage(&mut rest, &self.storage);
        seal(&rest)
    }

    /// Decodes a stored state. Its digest detects damage, but not forgery. A forged state can have any members and keys,
    /// and using it may make openmls panic or run out of memory. Store states where nobody else can write them, or
    /// encrypt and authenticate them, as a node does.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, StateError> {
        let mut reader = Reader(unseal(bytes)?);
        match reader.u8() {
            Some(0) => Self::read(&mut reader).ok_or(StateError::Damaged),
            Some(1) => Err(StateError::Closed),
            _ => Err(StateError::Damaged),
        }
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let network = NetworkId(Digest::from_bytes(*reader.array()?));
        let me = VerifyingKey::from_bytes(*reader.array()?).ok()?;
        let id = GateId(Digest::from_bytes(*reader.array()?));
        let name = GateName::new(str::from_utf8(reader.part()?).ok()?)?;
        let place = list(reader, 1, Reader::u64)?.pop();
        let decided = list(reader, 1, |reader| {
            let index = reader.u64()?;
            let commitment = Digest::from_bytes(*reader.array()?);
            Some(Decided { index, commitment, tag: CommitTag(*reader.array()?) })
        })?
        .pop();
        let pending = list(reader, 1, |reader| {
            let message = reader.part()?.to_vec();
            let commitment = message_commitment(&message);
            Some(Pending { message, commitment, welcome: reader.part()?.to_vec() })
        })?
        .pop();
        let stopped = match reader.u8()? {
            0 => None,
            1 => Some(Stopped::Invalid),
            2 => Some(Stopped::Forbidden),
            3 => Some(Stopped::Lost),
            _ => return None,
        };
        let keys = EpochKeys::read(reader)?;
        let past: VecDeque<_> = list(reader, PAST_EPOCHS, EpochKeys::read)?.into();
        let candidates = map(reader, MAX_CANDIDATES, |reader| {
            let message = reader.part()?;
            Some((message_commitment(message), message.to_vec()))
        })?;
        let waiting = map(reader, MAX_WAITING, |reader| {
            Some(((reader.u64()?, reader.u64()?), reader.part()?.to_vec()))
        })?;
        let storage = storage(reader)?;
        reader.end()?;
        let group = MlsGroup::load(&storage, &group_id(id)).ok()??;
        let matching = group.epoch().as_u64() == keys.epoch && is_member_of(&group, id, &me);
        matching.then_some(Self {
            id,
            name,
            network,
            me,
            group,
            storage,
            keys,
            past,
            place,
            decided,
            pending,
            candidates,
            waiting,
            stopped,
        })
    }
}

impl Packages {
    /// Encodes the state, which replaces the previous one.
    #[must_use]
    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        let mut rest = Zeroizing::new(Vec::new());
        append(&mut rest, self.network.0.as_bytes());
        append(&mut rest, self.me.as_bytes());
        put_list(&mut rest, self.offered.iter(), |rest, package| put(rest, &package.encode()));
        put_storage(&mut rest, &self.storage);
        seal(&rest)
    }

    /// Decodes a stored state.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, StateError> {
        Self::read(&mut Reader(unseal(bytes)?)).ok_or(StateError::Damaged)
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let network = NetworkId(Digest::from_bytes(*reader.array()?));
        let me = VerifyingKey::from_bytes(*reader.array()?).ok()?;
        let offered = list(reader, usize::MAX, |reader| SignedPackage::decode(reader.part()?, network).ok())?;
        let storage = storage(reader)?;
        reader.end()?;
        Some(Self { network, me, storage, offered })
    }
}

/// Returns true if `group` is this gate, with `me` in it. openmls does not check the values that it loads.
fn is_member_of(group: &MlsGroup, id: GateId, me: &VerifyingKey) -> bool {
    let own = group.members().find(|member| member.index == group.own_leaf_index());
    group.is_active()
        && *group.group_id() == group_id(id)
        && group.ciphersuite() == SUITE
        && own.is_some_and(|own| identity::of_member(&own).as_ref() == Ok(me))
}

fn seal(rest: &[u8]) -> Zeroizing<Vec<u8>> {
    Zeroizing::new([&[VERSION], Digest::of(rest).as_bytes().as_slice(), rest].concat())
}

/// Returns the rest if its digest matches.
fn unseal(bytes: &[u8]) -> Result<&[u8], StateError> {
    if bytes.len() > MAX_STATE_BYTES {
        return Err(StateError::TooLong(bytes.len()));
    }
    let mut reader = Reader(bytes);
    match reader.u8() {
        Some(VERSION) => {}
        Some(version) => return Err(StateError::Version(version)),
        None => return Err(StateError::Damaged),
    }
    let digest = Digest::from_bytes(*reader.array().ok_or(StateError::Damaged)?);
    if Digest::of(reader.0) == digest { Ok(reader.0) } else { Err(StateError::Damaged) }
}

fn put_list<T>(rest: &mut Vec<u8>, items: impl ExactSizeIterator<Item = T>, put: impl Fn(&mut Vec<u8>, T)) {
    append(rest, &u32::try_from(items.len()).unwrap_or(u32::MAX).to_be_bytes());
    for item in items {
        put(rest, item);
    }
}

fn list<'a, T>(
    reader: &mut Reader<'a>,
    most: usize,
    mut read: impl FnMut(&mut Reader<'a>) -> Option<T>,
) -> Option<Vec<T>> {
    let count = usize::try_from(reader.u32()?).ok().filter(|count| *count <= most)?;
    (0..count).map(|_| read(reader)).collect()
}

/// Decodes a list whose keys ascend, which is the only order in which a map is encoded.
fn map<'a, K: Ord, V>(
    reader: &mut Reader<'a>,
    most: usize,
    read: impl FnMut(&mut Reader<'a>) -> Option<(K, V)>,
) -> Option<BTreeMap<K, V>> {
    let pairs = list(reader, most, read)?;
    pairs.is_sorted_by(|first, second| first.0 < second.0).then(|| BTreeMap::from_iter(pairs))
}

fn put_storage(rest: &mut Vec<u8>, storage: &Storage) {
    put_list(rest, storage.values().iter(), |rest, (key, value)| {
        put(rest, key);
        put(rest, value);
    });
}

fn storage(reader: &mut Reader<'_>) -> Option<Storage> {
    let values = map(reader, usize::MAX, |reader| {
        Some((reader.part()?.to_vec(), Arc::new(Zeroizing::new(reader.part()?.to_vec()))))
    });
    values.map(Storage::new)
}
