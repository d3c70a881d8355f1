//! Limits to the registry's growth. Records are never removed, and every node keeps them in memory.
//!
//! Each record has a weight in bytes, which is charged to its federation when it is made. The weight covers all
//! that the record can gain later, so revocations, approvals and testimonies never meet a limit.

use crate::{
    CheckedOperation, KeyBytes, Registry, Rejection, apply::Step, federation::Federation, keys::Role,
    table::Index,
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

impl Step<'_> {
    fn weight(&self, operation: &CheckedOperation) -> u64 {
        let keys = |count: usize| KEY_BYTES * count as u64;
        match self {
            Self::Register { registration, .. } => {
                let of_teams: usize = registration.teams.iter().map(|team| team.keys.keys().len()).sum();
                FEDERATION_BYTES + keys(registration.admin.keys().len() + of_teams)
            }
            Self::AddTeam(team) => keys(team.keys.keys().len()),
            Self::ChangeKeys { add, .. } => keys(add.len()),
            Self::RotateKey { .. } => keys(1),
            Self::Establish { known: None, .. } => TRUST_BYTES,
            Self::Propose { affected, .. } => proposal_bytes(operation.body.len(), affected.len()),
            _ => 0,
        }
    }
}

impl Registry {
    /// Checks that the records which a step adds fit the limits of its author.
    pub(crate) fn require_room(
        &self,
        operation: &CheckedOperation,
        author: Option<Index<Federation>>,
        step: &Step<'_>,
    ) -> Result<(), Rejection> {
        let added = step.weight(operation);
        if added == 0 || self.indexes.weight + added <= ONE_STRANGER_BYTES {
            return Ok(());
        }

        let weight = |index: Index<Federation>| self.indexes.links[index.place()].weight;
        let require = |used: u64, limit: u64, what| {
            if used + added > limit { Err(Rejection::Full(what)) } else { Ok(()) }
        };
        let known = self.known_federations();
        if let Some(author) = author.filter(|author| known.contains(author)) {
            let is_ordinary = matches!(step, Step::Propose { draft, .. } if !self.executes(draft));
            let reserve = if is_ordinary { 0 } else { RESERVE_BYTES };
            return require(weight(author), KNOWN_BYTES + reserve, "records of this federation");
        }

        let strangers = self.indexes.weight - known.into_iter().map(weight).sum::<u64>();
        let reserve =
            if matches!(step, Step::Register { is_sponsored: true, .. }) { RESERVE_BYTES } else { 0 };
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
    pub(crate) fn is_sponsor(&self, signer: &KeyBytes) -> bool {
        let is_member =
            self.roster.as_ref().is_some_and(|roster| roster.members().any(|link| link == signer));
        let is_admin = self.keys.find(signer).map(|index| self.keys.table.at(index)).is_some_and(|key| {
            key.role == Role::Admin && key.revocation.is_none() && self.is_on_council(key.federation)
        });
        is_member || is_admin
    }
}
