//! Limits to the registry's growth. Records are never removed, and every node keeps them in memory.
//!
//! Each record has a weight in bytes, which is charged to its federation when it is made. The weight covers all
//! that the record can gain later, so revocations, approvals and testimonies never meet a limit.

use alloc::collections::BTreeSet;

use crate::{
    Act, CheckedOperation, KeyBytes, Operation, Registry, Rejection, federation::Federation, keys::Role,
    membership::Roster, table::Index,
};

/// Weight of a federation, in bytes.
pub(crate) const FEDERATION_BYTES: u64 = 4096;
/// Weight of a key with its team and its revocation, in bytes.
pub(crate) const KEY_BYTES: u64 = 320;
/// Weight of a trust relation, in bytes.
pub(crate) const TRUST_BYTES: u64 = 128;

/// Maximum weight of a federation that has no seat and was not admitted, in bytes.
const ONE_STRANGER_BYTES: u64 = 16 << 20;
/// Maximum weight of all such federations together, in bytes.
const ALL_STRANGERS_BYTES: u64 = 128 << 20;
/// Maximum weight of a federation that has a seat or was admitted, in bytes.
const KNOWN_BYTES: u64 = 64 << 20;
/// Room above these limits for the council's own business, in bytes.
const RESERVE_BYTES: u64 = 32 << 20;

/// Returns the weight of a proposal with its approvals and witnesses, in bytes.
pub(crate) const fn proposal_bytes(operation_bytes: usize, affected: usize) -> u64 {
    (operation_bytes + 1024 + 20 * affected) as u64
}

impl Registry {
    /// Returns the weight of the records that an operation adds if it takes effect.
    fn weight_of(&self, operation: &CheckedOperation) -> u64 {
        let Operation { federation, act, .. } = &operation.operation;
        match act {
            Act::Propose(draft) => {
                let affected: BTreeSet<_> = draft.affected().iter().chain([federation]).collect();
                proposal_bytes(operation.body.len(), affected.len())
            }
            Act::EstablishTrust { target, .. } => {
                let pair = self.find(federation).ok().zip(self.find(target).ok());
                if pair.is_some_and(|pair| self.indexes.trusts.contains_key(&pair)) { 0 } else { TRUST_BYTES }
            }
            Act::Register(_) => FEDERATION_BYTES + KEY_BYTES * act.new_keys().len() as u64,
            _ => KEY_BYTES * act.new_keys().len() as u64 + operation.name_bytes() as u64,
        }
    }

    /// Checks that the records which an operation adds fit the limits of its author. The operation need not be valid:
    /// an earlier one in its batch may make it so.
    pub(crate) fn require_room(&self, operation: &CheckedOperation) -> Result<(), Rejection> {
        self.require_room_without(0, self.roster.as_ref(), operation)
    }

    /// Like [`require_room`](Self::require_room), as if the `latest` bytes had not been added.
    pub(crate) fn require_room_without(
        &self,
        latest: u64,
        roster: Option<&Roster>,
        operation: &CheckedOperation,
    ) -> Result<(), Rejection> {
        let Operation { federation, act, .. } = &operation.operation;
        let added = self.weight_of(operation);
        if added == 0 || self.indexes.weight + added <= ONE_STRANGER_BYTES {
            return Ok(());
        }

        let weight = |index: Index<Federation>| self.indexes.links[index.place()].weight;
        let require = |used: u64, limit: u64, what| {
            if used + added > limit + latest { Err(Rejection::Full(what)) } else { Ok(()) }
        };
        let known = self.known_federations_with(roster);
        let author = self.find(federation).ok();
        if let Some(author) = author.filter(|author| known.contains(author)) {
            let is_ordinary = matches!(act, Act::Propose(draft) if !self.executes(draft));
            let reserve = if is_ordinary { 0 } else { RESERVE_BYTES };
            return require(weight(author), KNOWN_BYTES + reserve, "records of this federation");
        }

        let strangers = self.indexes.weight - known.into_iter().map(weight).sum::<u64>();
        let is_sponsored = matches!(act, Act::Register(_))
            && operation.signers.iter().any(|signer| self.is_sponsor(roster, &KeyBytes(*signer)));
        let reserve = if is_sponsored { RESERVE_BYTES } else { 0 };
        require(
            author.map_or(0, weight),
            ONE_STRANGER_BYTES,
            "records of this federation; ask the council to admit it ('jurat proposal create --admit')",
        )?;
        require(
            strangers,
            ALL_STRANGERS_BYTES + reserve,
            "records of federations that the council has not admitted; ask it to admit yours, or ask a member's \
             admin to sign the registration too",
        )
    }

    /// Returns true if a key's signature lets a registration use the reserve. Strangers could otherwise keep a
    /// future member from registering.
    pub(crate) fn is_sponsor(&self, roster: Option<&Roster>, signer: &KeyBytes) -> bool {
        let is_member = roster.is_some_and(|roster| roster.members().any(|link| link == signer));
        let is_admin = self.keys.find(signer).map(|index| self.keys.table.at(index)).is_some_and(|key| {
            key.role == Role::Admin && key.revocation.is_none() && self.is_on_council(key.federation)
        });
        is_member || is_admin
    }
}
