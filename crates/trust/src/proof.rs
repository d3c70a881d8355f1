//! Proofs that a proposal was carried out, for verifiers who have only a registry's digest.
//!
//! ```text
//! action proof = length (u16) || what the digest is over, after the network id
//!             || number of the proposal (u32) || hashes(1) || for each: hash(32)
//!             || length (u32) || operation that made the proposal || proposal state
//! ```
//!
//! The hashes are those of an inclusion proof by RFC 9162, section 2.1.3, in the table of proposals.

use alloc::{boxed::Box, vec::Vec};

use jurat_crypto::{Digest, NetworkId};

use crate::{
    Action, DecodeError, Outcome, ProposalId, Registry, RulesVersion,
    operation::{Act, OPERATION, Operation},
    table::node_hash,
    wire::{Read, Reader, Write},
};

/// Size of the end of the digest's input, which is about the proposals: their number and the root over them.
const PROPOSALS: usize = 4 + 32;
/// Maximum length of a path. A table has fewer than 2^31 records.
const MAX_HASHES: usize = 31;

/// A proof that the registry with a certain digest had carried out an approved proposal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ActionProof {
    /// Input of the digest after the network id.
    head: Box<[u8]>,
    /// The proposal's place in the table of proposals.
    number: u32,
    /// Sibling hashes on the path from the proposal to the table's root.
    path: Vec<Digest>,
    /// The operation that made the proposal.
    operation: Box<[u8]>,
    /// The encoded state of the proposal.
    state: Box<[u8]>,
}

/// An error verifying that a proposal was carried out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ActionProofError {
    /// The proof is about a registry with another digest.
    #[error("the proof is not about the registry with digest {0}")]
    OtherRegistry(Digest),
    /// The registry's table does not contain the proposal in this state.
    #[error("the registry has no such proposal in this state")]
    NotIncluded,
    /// The operation can't be decoded, or did not create a proposal.
    #[error("the proof has no proposal: {0}")]
    Decode(#[from] DecodeError),
    /// The proposal was not approved, could not be carried out, or was only recorded.
    #[error("proposal {0} was not carried out")]
    NotDone(ProposalId),
}

/// # Proofs of decisions
impl Registry {
    /// Proves that a proposal was carried out, for the digest that [`settle`](Self::settle) returned last.
    /// Returns `None` if the proposal was not carried out, or if the registry has changed since.
    #[must_use]
    pub fn prove_action(&self, proposal: &ProposalId) -> Option<ActionProof> {
        self.carried_out(proposal)?;
        let index = *self.indexes.proposals.get(proposal)?;
        let path = self.proposals.path(index)?.into_iter().map(Digest::from_bytes).collect();
        let record = self.proposals.at(index);
        let mut state = Vec::new();
        record.layout(&mut state);
        let head = self.committed().into();
        Some(ActionProof {
            head,
            number: index.value(),
            path,
            operation: record.body.bytes.clone(),
            state: state.into(),
        })
    }
}

impl ActionProof {
    /// Verifies the proof for a network and a registry's digest. Returns the proposal and the action that was
    /// carried out.
    pub fn verify(
        &self,
        network: NetworkId,
        digest: &Digest,
    ) -> Result<(ProposalId, Action), ActionProofError> {
        let is_of = |rules| Registry::digest_of(rules, network, &self.head) == *digest;
        if !RulesVersion::all().any(is_of) {
            return Err(ActionProofError::OtherRegistry(*digest));
        }
        let id = ProposalId(Digest::of(&OPERATION.message(network, &self.operation)));
        let proposals = self.head.last_chunk::<PROPOSALS>().ok_or(DecodeError::Truncated("registry"))?;
        let mut proposals = Reader::new(proposals);
        let (size, root) = (proposals.u32("number of proposals")?, proposals.digest("root")?);
        let leaf = Digest::of_parts(&[&[0], id.0.as_bytes(), &self.state]);
        if self.root(size, leaf) != Some(root) {
            return Err(ActionProofError::NotIncluded);
        }
        let Act::Propose(draft) = Operation::decode(&self.operation)?.act else {
            return Err(DecodeError::None("draft").into());
        };
        let mut state = Reader::new(&self.state);
        state.time("creation")?;
        state.u8("kind of proposal")?;
        state.u8("status of a proposal")?;
        let is_done = state.u8("outcome")? == Outcome::Done as u8;
        let action = Action::read(&draft.action, draft.payload()).ok().flatten().filter(|_| is_done);
        action.map(|action| (id, action)).ok_or(ActionProofError::NotDone(id))
    }

    /// Computes the root from a leaf and the path, in a table of this size.
    fn root(&self, size: u32, leaf: Digest) -> Option<Digest> {
        let (mut place, mut width, mut path) = (self.number, size, self.path.iter());
        let mut hash = (place < width).then_some(*leaf.as_bytes())?;
        while width > 1 {
            if place % 2 == 1 {
                hash = node_hash(path.next()?.as_bytes(), &hash);
            } else if place + 1 < width {
                hash = node_hash(&hash, path.next()?.as_bytes());
            }
            // The last node of a level may have no sibling. Then it moves up a level unchanged.
            (place, width) = (place / 2, width.div_ceil(2));
        }
        path.next().is_none().then(|| Digest::from_bytes(hash))
    }

    /// Encodes the proof in the layout above.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        out.u16(u16::try_from(self.head.len()).unwrap_or(u16::MAX));
        out.bytes(&self.head);
        out.u32(self.number);
        out.list(&self.path, |out, hash| out.bytes(hash.as_bytes()));
        out.u32(u32::try_from(self.operation.len()).unwrap_or(u32::MAX));
        out.bytes(&self.operation);
        out.bytes(&self.state);
        out
    }

    /// Decodes a proof without verifying it. Encoding the result gives the same bytes.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let length = reader.u16("length of the registry's state")?;
        let head = reader.bytes(length.into(), "registry's state")?.into();
        let number = reader.u32("number of the proposal")?;
        let path = reader.list("hashes", MAX_HASHES, |reader| reader.digest("hashes"))?;
        let length = reader.u32("length of the operation")?;
        let operation = reader.bytes(usize::try_from(length).unwrap_or(usize::MAX), "operation")?.into();
        Ok(Self { head, number, path, operation, state: reader.rest().into() })
    }
}
