//! The operation that made a proposal, as the registry keeps it. A node leaves long payloads to its log.

use alloc::{boxed::Box, vec::Vec};

use jurat_crypto::{Digest, NetworkId};

use crate::{
    Act, CheckedOperation, DecodeError, Draft, OPERATION, Operation, ProposalId, Registry,
    wire::{Reader, Write},
};

/// Maximum size of a payload that stays in a node's registry although no rule reads it, in bytes.
const MAX_KEPT_PAYLOAD_BYTES: usize = 256;

/// The encoded operation of a proposal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Body {
    /// The operation, with an empty payload if that is left to the log.
    pub(crate) bytes: Box<[u8]>,
    /// Length of the operation with its payload, in bytes.
    pub(crate) full_length: usize,
    /// Leaf hash of the log's entry with the payload, if `bytes` lacks it.
    pub(crate) entry: Option<Digest>,
}

impl Body {
    fn whole(bytes: &[u8]) -> Self {
        Self { bytes: bytes.into(), full_length: bytes.len(), entry: None }
    }

    /// Encodes the body. The id does not cover a body without its payload, so that one gets a checksum.
    pub(crate) fn layout(&self, id: ProposalId, out: &mut Vec<u8>) {
        if let Some(entry) = &self.entry {
            out.u32(0);
            out.bytes(id.0.as_bytes());
            out.bytes(entry.as_bytes());
            out.u64(self.full_length as u64);
            out.bytes(self.checksum(entry).as_bytes());
        }
        out.u32(u32::try_from(self.bytes.len()).unwrap_or(u32::MAX));
        out.bytes(&self.bytes);
    }

    pub(crate) fn read(
        reader: &mut Reader<'_>,
        network: NetworkId,
    ) -> Result<(ProposalId, Self), DecodeError> {
        let bytes = read_operation(reader)?;
        if !bytes.is_empty() {
            return Ok((ProposalId(Digest::of(&OPERATION.message(network, bytes))), Self::whole(bytes)));
        }

        let id = ProposalId::read(reader)?;
        let entry = reader.digest("proposal's entry")?;
        let full_length = usize::try_from(reader.u64("length of the proposal")?).unwrap_or(usize::MAX);
        let checksum = reader.digest("proposal's checksum")?;
        let body = Self { bytes: read_operation(reader)?.into(), full_length, entry: Some(entry) };
        if full_length > crate::MAX_OPERATION_BYTES || body.checksum(&entry) != checksum {
            return Err(DecodeError::None("matching checksum of the proposal"));
        }
        Ok((id, body))
    }

    fn checksum(&self, entry: &Digest) -> Digest {
        Digest::of_parts(&[entry.as_bytes(), &(self.full_length as u64).to_be_bytes(), &self.bytes])
    }
}

fn read_operation<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], DecodeError> {
    let length = usize::try_from(reader.u32("length of the proposal")?).unwrap_or(usize::MAX);
    reader.bytes(length, "proposal")
}

/// # Long payloads, for a node
impl Registry {
    pub(crate) fn body_of(&self, checked: &CheckedOperation, draft: &Draft) -> Body {
        // An erasure that earlier rules only recorded can still be approved under the fourth.
        let is_needed = draft.payload().len() <= MAX_KEPT_PAYLOAD_BYTES
            || self.executes(draft)
            || draft.action.as_str() == crate::erasure::ERASE;
        if is_needed || checked.entry.is_none() || !self.is_stored_in_parts() {
            return Body::whole(&checked.body);
        }

        let Operation { federation, sequence, .. } = &checked.operation;
        let act = Act::Propose(draft.clone().without_payload());
        let bytes = Operation { federation: federation.clone(), sequence: *sequence, act }.encode().into();
        Body { bytes, full_length: checked.body.len(), entry: checked.entry }
    }

    /// Returns the leaf hash of the entry that made a proposal, if only that entry has the payload. This happens
    /// in a node's registry, whose [view](Self::proposal) of the proposal then has an empty payload.
    #[must_use]
    pub fn entry_with_payload(&self, proposal: &ProposalId) -> Option<Digest> {
        self.proposals.at(*self.indexes.proposals.get(proposal)?).body.entry
    }
}
