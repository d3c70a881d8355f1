//! Bundles: the requests that consensus orders. Each holds operations of one member, under one signature.

use std::{iter, sync::Arc};

use jurat_codec::EntryBytes;
use jurat_crypto::{ByteReader, Digest, Domain, NetworkId, Signature, SigningKey, VerifyingKey};
use jurat_pbft::{ReplicaId, RequestDigest};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{
    Member,
    layout::{push_part, read_key},
};

/// Maximum size of an encoded update, in bytes.
pub const MAX_UPDATE_BYTES: usize = 1 << 20;
/// Maximum number of operations in a bundle. A proof has a digest for each.
pub(crate) const MAX_OPERATIONS: usize = 256;
/// Size of the origin, the counter and the signature, in bytes.
const HEADER_BYTES: usize = 2 + 16 + 64;
/// Size of a bundle with the largest update, its length and its kind.
const MAX_BUNDLE_BYTES: usize = HEADER_BYTES + 4 + 1 + MAX_UPDATE_BYTES;
const SIGNATURE: Domain = Domain::new("jurat/v1/pbft-net/bundle");

/// The content of one call to a node.
#[derive(Debug)]
pub enum Operation<'a> {
    /// An encoded update of the state machine.
    Update(&'a [u8]),
    /// A request to replace the member with this key.
    Replace(Box<(VerifyingKey, Member)>),
}

impl<'a> Operation<'a> {
    pub(crate) const fn update(&self) -> Option<&'a [u8]> {
        match self {
            Self::Update(update) => Some(update),
            Self::Replace(_) => None,
        }
    }

    /// Returns the operation's layout.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Update(update) => [&[0], *update].concat(),
            Self::Replace(request) => {
                let (old, new) = &**request;
                [&[1][..], old.as_bytes(), new.key.as_bytes(), new.address.as_bytes()].concat()
            }
        }
    }

    /// Decodes an operation's layout.
    pub fn decode(bytes: &'a [u8]) -> Option<Self> {
        let mut reader = ByteReader(bytes);
        match reader.u8()? {
            0 => Some(Self::Update(reader.0)),
            1 => {
                let old = read_key(&mut reader)?;
                let new = Member::new(read_key(&mut reader)?, str::from_utf8(reader.0).ok()?).ok()?;
                Some(Self::Replace(Box::new((old, new))))
            }
            _ => None,
        }
    }
}

/// The part of a bundle that is hashed. A proof contains it, and so shows other operations only by their digests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Summary {
    pub(crate) origin: ReplicaId,
    pub(crate) counter: u128,
    pub(crate) operations: Vec<Digest>,
}

impl Summary {
    pub(crate) fn digest(&self) -> RequestDigest {
        let operations: Vec<_> = self.operations.iter().map(|digest| *digest.as_bytes()).collect();
        RequestDigest(Digest::of_parts(&[
            b"jurat/v1/pbft-net/request\n",
            &self.origin.0.to_be_bytes(),
            &self.counter.to_be_bytes(),
            operations.as_flattened(),
        ]))
    }
}

/// The facts from which a member can tell whether it needs a bundle.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct BundleId {
    pub(crate) origin: ReplicaId,
    /// A number that the origin gives to only one bundle.
    pub(crate) counter: u128,
    pub(crate) digest: RequestDigest,
}

impl BundleId {
    /// Returns true for a bundle without operations, which cancels any other with its origin and counter.
    pub(crate) fn is_empty(&self) -> bool {
        self.digest == Summary { origin: self.origin, counter: self.counter, operations: Vec::new() }.digest()
    }
}

/// A bundle, whose signature and operations may be invalid. Clones share its bytes.
#[derive(Clone, Debug)]
pub struct Bundle {
    pub(crate) id: BundleId,
    /// This seeds the salts of receipts, so it must reach nobody but members.
    pub(crate) signature: Signature,
    bytes: Arc<[u8]>,
}

impl Bundle {
    /// Signs encoded operations. The caller keeps to the limits of a bundle.
    pub fn sign(
        key: &SigningKey,
        network: NetworkId,
        origin: ReplicaId,
        counter: u128,
        operations: &[Vec<u8>],
    ) -> Self {
        let digests = operations.iter().map(|operation| Digest::of(operation)).collect();
        let digest = Summary { origin, counter, operations: digests }.digest();
        let signature = SIGNATURE.sign(key, network, digest.0.as_bytes());
        let mut bytes = [&origin.0.to_be_bytes()[..], &counter.to_be_bytes(), &signature.to_bytes()].concat();
        for operation in operations {
            push_part(&mut bytes, operation);
        }
        Self { id: BundleId { origin, counter, digest }, signature, bytes: bytes.into() }
    }

    fn decode(bytes: Arc<[u8]>) -> Option<Self> {
        if bytes.len() > MAX_BUNDLE_BYTES {
            return None;
        }
        let mut reader = ByteReader(&bytes);
        let origin = ReplicaId(reader.u16()?);
        let counter = u128::from_be_bytes(*reader.array()?);
        let signature = Signature::from_bytes(*reader.array()?);
        let mut operations = Vec::new();
        while !reader.0.is_empty() && operations.len() < MAX_OPERATIONS {
            operations.push(Digest::of(reader.part()?));
        }
        reader.end()?;
        let digest = Summary { origin, counter, operations }.digest();
        Some(Self { id: BundleId { origin, counter, digest }, signature, bytes })
    }

    pub(crate) fn is_signed_by(&self, key: &VerifyingKey, network: NetworkId) -> bool {
        SIGNATURE.verify(key, network, self.id.digest.0.as_bytes(), &self.signature).is_ok()
    }

    /// Returns the size in bytes.
    pub(crate) fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Decodes the operations. Parsing keys is expensive, so that waits until the signature is verified.
    pub(crate) fn operations(&self) -> impl Iterator<Item = Option<Operation<'_>>> {
        self.parts().map(Operation::decode)
    }

    pub(crate) fn has_updates(&self) -> bool {
        self.operations().flatten().any(|operation| operation.update().is_some())
    }

    pub(crate) fn summary(&self) -> Summary {
        let operations = self.parts().map(Digest::of).collect();
        Summary { origin: self.id.origin, counter: self.id.counter, operations }
    }

    /// Returns the encoded operations.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &[u8]> {
        let mut reader = ByteReader(&self.bytes[HEADER_BYTES..]);
        iter::from_fn(move || reader.part())
    }
}

impl Serialize for Bundle {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.bytes)
    }
}

impl<'de> Deserialize<'de> for Bundle {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::decode(EntryBytes::deserialize(deserializer)?.0)
            .ok_or_else(|| de::Error::custom("malformed bundle"))
    }
}
