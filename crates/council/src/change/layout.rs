//! The encoding of a change, defined in `docs/formats.md`.

use jurat_crypto::Signature;
use jurat_pbft::{Epoch, MAX_MEMBERS, ReplicaId};
use jurat_trust::{ActionProof, ProposalId};

use super::{
    Approved, Authority, CouncilChange, MembershipChange,
    invitation::{INVITES, Invitation},
    rejoin::{REJOINS, Rejoin},
};
use crate::{
    LayoutError, Newcomer,
    layout::{Read, Reader},
};

const JOINS: u8 = 1;
const LEAVES: u8 = 2;
const REPLACES: u8 = 3;
/// Replaces the number of signatures if the ids of proposals follow.
const PROPOSED: u8 = u8::MAX;

impl CouncilChange {
    /// Returns the bytes that members sign: everything except their signatures.
    pub(super) fn body(&self) -> Vec<u8> {
        let mut out = self.epoch.0.to_be_bytes().to_vec();
        out.push(match &self.change {
            MembershipChange::Add(_) if self.invitation.is_some() => INVITES,
            MembershipChange::Add(_) => JOINS,
            MembershipChange::Remove(_) => LEAVES,
            MembershipChange::Replace { .. } => REPLACES,
        });
        if let Some(leaves) = self.change.leaves() {
            out.extend_from_slice(&leaves.0.to_be_bytes());
        }
        if let Some(time) = self.invited_at() {
            out.extend_from_slice(&time.0.to_be_bytes());
        }
        for newcomer in self.newcomers() {
            newcomer.layout(&mut out);
        }
        out
    }

    /// Encodes the change with the layout in `docs/formats.md`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = self.body();
        match &self.authority {
            Authority::Own(rejoin) => return rejoin.encode(self.epoch),
            Authority::Members(signatures) => {
                // The number is at most MAX_MEMBERS, which is below the mark for proposals.
                out.push(u8::try_from(signatures.len()).unwrap_or(u8::MAX));
                for (id, signature) in signatures {
                    out.extend_from_slice(&id.0.to_be_bytes());
                    out.extend_from_slice(&signature.to_bytes());
                }
            }
            Authority::Proposals(Approved { add, remove, .. }) => {
                out.push(PROPOSED);
                if self.change.joins().is_some() {
                    out.extend_from_slice(add.0.as_bytes());
                }
                if self.change.leaves().is_some() {
                    out.extend_from_slice(remove.0.as_bytes());
                }
            }
        }
        out
    }

    /// Decodes the layout strictly: a decoded change encodes to the same bytes. Signatures are not verified.
    pub fn decode(bytes: &[u8]) -> Result<Self, LayoutError> {
        let mut reader = Reader::new(bytes);
        let epoch = Epoch(reader.u64("epoch")?);
        let change = match reader.u8("kind of the change")? {
            JOINS => MembershipChange::Add(Newcomer::read(&mut reader)?),
            LEAVES => MembershipChange::Remove(reader.replica("id of who leaves")?),
            REPLACES => {
                let leave = reader.replica("id of who leaves")?;
                MembershipChange::Replace { leave, join: Newcomer::read(&mut reader)? }
            }
            REJOINS => return Ok(Rejoin::read(reader)?.into_change(epoch)),
            INVITES => {
                let invitation = Invitation::read(epoch, &mut reader)?;
                let count = reader.u8("number of signatures")?;
                let authority = Authority::Members(read_signatures(&mut reader, count.into())?);
                reader.end()?;
                return Ok(Self { authority, ..invitation });
            }
            unknown => return Err(LayoutError::Unknown(unknown, "kind of a change")),
        };
        let authority = match reader.u8("number of signatures")? {
            PROPOSED => {
                let first = ProposalId(reader.digest("proposal")?);
                let second = match &change {
                    MembershipChange::Replace { .. } => ProposalId(reader.digest("second proposal")?),
                    _ => first,
                };
                Authority::Proposals(Approved { add: first, remove: second, proof: None })
            }
            count => Authority::Members(read_signatures(&mut reader, count.into())?),
        };
        reader.end()?;
        Ok(Self { epoch, change, authority, invitation: None })
    }

    /// The proof that follows the change in a step of the council's history.
    pub(crate) fn proof(&self) -> Option<&ActionProof> {
        match &self.authority {
            Authority::Proposals(approved) => approved.proof.as_deref(),
            Authority::Members(_) | Authority::Own(_) => None,
        }
    }

    /// Sets the proof that follows the change in a step. Returns false if the change can't have one.
    pub(crate) fn set_proof(&mut self, proof: ActionProof) -> bool {
        let joins = self.change.joins().is_some();
        match &mut self.authority {
            Authority::Proposals(approved) if joins => {
                approved.proof = Some(Box::new(proof));
                true
            }
            _ => false,
        }
    }
}

fn read_signatures(
    reader: &mut Reader<'_>,
    count: usize,
) -> Result<Vec<(ReplicaId, Signature)>, LayoutError> {
    if count > MAX_MEMBERS {
        return Err(LayoutError::TooMany { what: "signatures", count, most: MAX_MEMBERS });
    }
    let mut signatures: Vec<(ReplicaId, Signature)> = Vec::new();
    for _ in 0..count {
        let id = reader.replica("signatures")?;
        if signatures.last().is_some_and(|(last, _)| *last >= id) {
            return Err(LayoutError::Unordered(id));
        }
        signatures.push((id, reader.signature("signatures")?));
    }
    Ok(signatures)
}
