//! Operations with their signatures, which are collected and verified without the registry.

use alloc::vec::Vec;

use jurat_crypto::{Digest, Domain, KeyName, NetworkId, Signature, SigningKey, VerifyError, VerifyingKey};

use super::{Act, MAX_KEYS, MAX_OPERATION_BYTES, Operation};
use crate::{
    DecodeError, EnrolmentRequest, KeyBytes,
    membership::Roster,
    wire::{Read, Reader, Write, ascending},
};

/// Domain of signatures over operations.
pub const OPERATION: Domain = Domain::new("jurat/v1/registry/operation");

/// Maximum number of signatures of an operation.
pub const MAX_SIGNATURES: usize = 255;

const MAX_BYTES: usize = 4 + MAX_OPERATION_BYTES + 1 + MAX_SIGNATURES * 96;

/// A signature with the key that made it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OperationSignature {
    /// The signing key.
    pub key: VerifyingKey,
    /// The signature, not verified yet.
    pub signature: Signature,
}

/// An operation with the signatures collected so far, none of them verified.
///
/// ```text
/// length of the operation (u32) || operation
/// || number of signatures(1) || for each, keys strictly ascending: key(32) || signature(64)
/// || if there are requests to enrol: their number(1) || for each, keys strictly ascending: name || key(32) || signature(64)
/// ```
///
/// It can be passed from signer to signer, each adding a signature. Or several people sign copies, which are
/// then [merged](Self::merge).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SignedOperation {
    operation: Operation,
    signatures: Vec<OperationSignature>,
    requests: Vec<EnrolmentRequest>,
}

/// The signatures of an operation to verify, all over the same message.
#[derive(Debug)]
pub struct Checks<'a> {
    /// The signed message.
    pub message: Vec<u8>,
    /// The signatures with their keys.
    pub signatures: &'a [OperationSignature],
}

impl SignedOperation {
    /// Wraps an operation without signatures. Fails if the operation has no valid encoding, for example
    /// because a list is too long or not in order.
    pub fn new(operation: Operation) -> Result<Self, DecodeError> {
        let decoded = Operation::decode(&operation.encode())?;
        if decoded != operation {
            return Err(DecodeError::NoEncoding);
        }
        Ok(Self { operation, signatures: Vec::new(), requests: Vec::new() })
    }

    /// The operation.
    #[must_use]
    pub const fn operation(&self) -> &Operation {
        &self.operation
    }

    /// The signatures, by ascending key.
    #[must_use]
    pub fn signatures(&self) -> &[OperationSignature] {
        &self.signatures
    }

    /// The requests to enrol, by ascending key.
    #[must_use]
    pub fn requests(&self) -> &[EnrolmentRequest] {
        &self.requests
    }

    /// Returns the keys that signed the operation or a request in it, ascending.
    #[must_use]
    pub fn signers(&self) -> Vec<VerifyingKey> {
        let signers = self.signatures.iter().map(|signature| signature.key);
        let mut signers: Vec<_> = signers.chain(self.requests.iter().map(|request| request.key)).collect();
        signers.sort_unstable();
        signers.dedup();
        signers
    }

    /// Adds a request in place of its key's signature. Fails unless the operation enrols that key as an attestor,
    /// or if it has another request by that key.
    pub fn add_request(&mut self, request: EnrolmentRequest) -> Result<(), DecodeError> {
        if !matches!(&self.operation.act, Act::AddAttestors { keys } if keys.contains(&request.key)) {
            return Err(DecodeError::None("enrolment of a key that requests it"));
        }
        match self.requests.binary_search_by_key(&request.key, |request| request.key) {
            Ok(at) if self.requests[at] == request => {}
            Ok(_) => return Err(DecodeError::Order("requests")),
            Err(at) => self.requests.insert(at, request),
        }
        Ok(())
    }

    /// Signs the operation and adds the signature.
    pub fn sign(&mut self, key: &SigningKey, network: NetworkId) -> Result<(), DecodeError> {
        let signature = key.sign(&self.operation.message(network));
        self.add(OperationSignature { key: key.verifying_key(), signature })
    }

    /// Adds a signature. It replaces any other signature of the same key.
    pub fn add(&mut self, signature: OperationSignature) -> Result<(), DecodeError> {
        match self.signatures.binary_search_by_key(&signature.key, |signature| signature.key) {
            Ok(at) => self.signatures[at] = signature,
            Err(_) if self.signatures.len() == MAX_SIGNATURES => {
                let (what, max) = ("signatures", MAX_SIGNATURES);
                return Err(DecodeError::TooMany { what, count: max + 1, max });
            }
            Err(at) => self.signatures.insert(at, signature),
        }
        Ok(())
    }

    /// Adds the signatures of another copy. Returns false and adds nothing if the other operation is
    /// different.
    pub fn merge(&mut self, other: &Self) -> Result<bool, DecodeError> {
        if other.operation != self.operation {
            return Ok(false);
        }
        other.signatures.iter().try_for_each(|signature| self.add(*signature))?;
        other.requests.iter().try_for_each(|request| self.add_request(request.clone()))?;
        Ok(true)
    }

    /// Encodes the operation with its signatures, as it is ordered.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let operation = self.operation.encode();
        let mut out = Vec::with_capacity(5 + operation.len() + 96 * self.signatures.len());
        out.u32(u32::try_from(operation.len()).unwrap_or(u32::MAX));
        out.bytes(&operation);
        out.list(&self.signatures, |out, OperationSignature { key, signature }| {
            out.key(key);
            out.bytes(&signature.to_bytes());
        });
        if !self.requests.is_empty() {
            out.list(&self.requests, |out, request| request.layout(out));
        }
        out
    }

    /// Decodes an operation with its signatures. Trailing bytes are an error.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        if bytes.len() > MAX_BYTES {
            return Err(DecodeError::TooLong { length: bytes.len(), max: MAX_BYTES });
        }
        let mut reader = Reader::new(bytes);
        let length = usize::try_from(reader.u32("length")?).unwrap_or(usize::MAX);
        let operation = Operation::decode(reader.bytes(length, "operation")?)?;
        let signatures = reader.list("signatures", MAX_SIGNATURES, |reader| {
            Ok(OperationSignature { key: reader.key("key")?, signature: reader.signature("signature")? })
        })?;
        let requests = match reader.rest() {
            [] => Vec::new(),
            rest @ [1..=u8::MAX, ..] if matches!(operation.act, Act::AddAttestors { .. }) => {
                read_requests(rest)?
            }
            rest => return Err(DecodeError::Trailing(rest.len())),
        };
        let keys: Vec<_> = signatures.iter().map(|signature| signature.key).collect();
        ascending(&keys, "signers")?;

        let mut signed = Self { operation, signatures, requests: Vec::new() };
        requests.into_iter().try_for_each(|request| signed.add_request(request))?;
        Ok(signed)
    }

    /// Returns the signatures to verify, for callers that verify many at once on several threads. This needs
    /// no registry: whether the signers are authorized is checked when the operation is applied.
    #[must_use]
    pub fn checks(&self, network: NetworkId) -> Checks<'_> {
        Checks { message: self.operation.message(network), signatures: &self.signatures }
    }

    /// Verifies the signatures and requests one by one.
    pub fn verify(self, network: NetworkId) -> Result<CheckedOperation, VerifyError> {
        let Checks { message, signatures } = self.checks(network);
        signatures.iter().try_for_each(|signed| signed.key.verify(&message, &signed.signature))?;
        self.requests.iter().try_for_each(|request| request.verify(network, &self.operation.federation))?;
        Ok(self.assume_checked_with_requests(network))
    }

    /// Treats all [`checks`](Self::checks) as verified for this network. They don't cover requests to enrol, so
    /// this verifies those, and drops the invalid ones.
    ///
    /// A caller that has not verified them lets anyone act for everyone.
    #[must_use]
    pub fn assume_checked(mut self, network: NetworkId) -> CheckedOperation {
        self.requests.retain(|request| request.verify(network, &self.operation.federation).is_ok());
        self.assume_checked_with_requests(network)
    }

    /// Like [`assume_checked`](Self::assume_checked), for a caller that has also verified the [requests](Self::requests).
    #[must_use]
    pub fn assume_checked_with_requests(self, network: NetworkId) -> CheckedOperation {
        let body = self.operation.encode();
        let id = Digest::of(&OPERATION.message(network, &body));
        let signers = self.signers().iter().map(|key| *key.as_bytes()).collect();
        CheckedOperation {
            network,
            id,
            body,
            operation: self.operation,
            signers,
            requests: self
                .requests
                .into_iter()
                .map(|request| ((&request.key).into(), request.name))
                .collect(),
            accused: None,
            entry: None,
            roster: None,
        }
    }
}

fn read_requests(bytes: &[u8]) -> Result<Vec<EnrolmentRequest>, DecodeError> {
    let mut reader = Reader::new(bytes);
    let requests = reader.list("requests", MAX_KEYS, EnrolmentRequest::read)?;
    reader.end()?;
    ascending(&requests.iter().map(|request| request.key).collect::<Vec<_>>(), "requests")?;
    Ok(requests)
}

/// An operation with verified signatures.
#[derive(Clone, Debug)]
pub struct CheckedOperation {
    pub(crate) network: NetworkId,
    pub(crate) id: Digest,
    pub(crate) body: Vec<u8>,
    pub(crate) operation: Operation,
    /// The keys that signed the operation or a request in it, ascending.
    pub(crate) signers: Vec<[u8; 32]>,
    /// The keys that asked to be enrolled, with their names.
    pub(crate) requests: Vec<(KeyBytes, KeyName)>,
    /// Link key of the member that is convicted by the evidence of an accusation.
    pub(crate) accused: Option<KeyBytes>,
    /// Leaf hash of the operation's entry, if the caller can read it from a log.
    pub(crate) entry: Option<Digest>,
    /// The members that ordered the operation.
    pub(crate) roster: Option<Roster>,
}

impl CheckedOperation {
    /// The operation.
    #[must_use]
    pub const fn operation(&self) -> &Operation {
        &self.operation
    }

    /// Adds the link key of the member that is convicted by the evidence of this
    /// [accusation](crate::Act::Accuse). The caller has verified the evidence, as anyone can with the
    /// council's history. An accusation without this key is refused.
    #[must_use]
    pub fn accusing(self, member: &VerifyingKey) -> Self {
        Self { accused: Some(KeyBytes::from(member)), ..self }
    }

    /// Names the operation's entry in the caller's log, so that the registry need not keep a long payload.
    #[must_use]
    pub fn logged_as(self, leaf: Digest) -> Self {
        Self { entry: Some(leaf), ..self }
    }

    /// Adds the members that ordered the operation, whose votes count.
    #[must_use]
    pub fn ordered_by(self, roster: Roster) -> Self {
        Self { roster: Some(roster), ..self }
    }

    /// Returns the [id](Operation::id) of the operation.
    #[must_use]
    pub const fn id(&self) -> Digest {
        self.id
    }
}
