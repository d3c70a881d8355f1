//! Requests to enrol: a key's lasting consent to be an attestor of one federation.
//!
//! A request stands in for the key's signature on [`Act::AddAttestors`](crate::Act::AddAttestors). It needs no sequence
//! number and no expiry, because it grants nothing without the admins, and the registry takes each key only once.

use alloc::vec::Vec;

use jurat_crypto::{Domain, KeyName, NetworkId, Signature, SigningKey, VerifyError, VerifyingKey};

use crate::{
    CheckedOperation, DecodeError, FederationId, KeyBytes, Registry, Rejection,
    wire::{Read, Reader, Write},
};

const ENROLMENT: Domain = Domain::new("jurat/v1/registry/enrolment");

/// A key's signed request to be an attestor, under the fifth rules. It holds for one network and one federation.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct EnrolmentRequest {
    /// The name that the key's holder gave it.
    pub name: KeyName,
    /// The key.
    pub key: VerifyingKey,
    /// The key's signature, not verified yet.
    pub signature: Signature,
}

impl EnrolmentRequest {
    /// Puts a request together from its parts, without verifying it.
    #[must_use]
    pub const fn new(name: KeyName, key: VerifyingKey, signature: Signature) -> Self {
        Self { name, key, signature }
    }

    /// Signs a request.
    #[must_use]
    pub fn sign(name: KeyName, key: &SigningKey, network: NetworkId, federation: &FederationId) -> Self {
        let signature = ENROLMENT.sign(key, network, &body(federation, &name, &key.verifying_key()));
        Self::new(name, key.verifying_key(), signature)
    }

    /// Returns the bytes that a request signs, for a key that is kept elsewhere, such as in `ssh-agent`.
    #[must_use]
    pub fn message(
        name: &KeyName,
        key: &VerifyingKey,
        network: NetworkId,
        federation: &FederationId,
    ) -> Vec<u8> {
        ENROLMENT.message(network, &body(federation, name, key))
    }

    /// Verifies that the request is for this network and this federation.
    pub fn verify(&self, network: NetworkId, federation: &FederationId) -> Result<(), VerifyError> {
        ENROLMENT.verify(&self.key, network, &body(federation, &self.name, &self.key), &self.signature)
    }

    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        out.short(self.name.as_str());
        out.key(&self.key);
        out.bytes(&self.signature.to_bytes());
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self::new(read_name(reader)?, reader.key("key")?, reader.signature("signature")?))
    }
}

fn body(federation: &FederationId, name: &KeyName, key: &VerifyingKey) -> Vec<u8> {
    let mut out = Vec::new();
    out.short(federation.as_str());
    out.short(name.as_str());
    out.key(key);
    out
}

pub(crate) fn read_name(reader: &mut Reader<'_>) -> Result<KeyName, DecodeError> {
    KeyName::new(reader.short("key name")?).map_err(|_| DecodeError::None("valid key name"))
}

impl CheckedOperation {
    /// Returns the size of the names in the operation's requests to enrol, in bytes.
    #[must_use]
    pub fn name_bytes(&self) -> usize {
        self.requests.iter().map(|(_, name)| name.as_str().len()).sum()
    }
}

/// # Requests to enrol
impl Registry {
    /// Refuses requests to enrol before the fifth rules. Members must not even order them, since programs that know
    /// only earlier rules can't decode such an entry.
    pub fn refuse_early_requests(&self, operation: &CheckedOperation) -> Result<(), Rejection> {
        let early = operation.requests.first().filter(|_| !self.rules.are_fifth());
        early.map_or(Ok(()), |(key, _)| Err(Rejection::MissingSignature(*key)))
    }

    /// Records the names of the keys that an operation has just enrolled.
    pub(crate) fn name_keys(&mut self, operation: &CheckedOperation) {
        for (key, name) in &operation.requests {
            let Some(index) = self.keys.find(key) else { continue };
            let record = self.keys.table.at_mut(index);
            record.name = Some(name.clone());
            self.indexes.charge(record.federation, name.as_str().len() as u64);
        }
    }

    /// Returns the name in a key's request to enrol, which passes to its successors. Its holder chose it,
    /// and other keys may have the same.
    #[must_use]
    pub fn key_name(&self, key: &KeyBytes) -> Option<&KeyName> {
        let first = self.keys.table.at(self.keys.find(key)?).person;
        self.keys.table.at(first).name.as_ref()
    }
}
