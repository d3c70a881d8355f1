//! The council's admission of a federation. Registering is free, so only a seat or an admission says anything.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use crate::{
    ActionError, ActionType, DecodeError, FederationId, Registry, Rejection,
    federation::Federation,
    membership::Roster,
    table::Index,
    wire::{Read, Reader, Write},
};

/// An action of the fourth rules: a quorum of the council admits a federation, or ends its admission.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Admission {
    /// The federation.
    pub federation: FederationId,
    /// True to admit it, false to end its admission.
    pub admitted: bool,
}

impl Admission {
    /// The action's type.
    pub const TYPE: &str = "federation.admit";

    /// Creates the action.
    #[must_use]
    pub const fn new(federation: FederationId, admitted: bool) -> Self {
        Self { federation, admitted }
    }

    /// Parses the action of a proposal. Returns `None` if it has another type.
    pub fn read(action: &ActionType, payload: &[u8]) -> Result<Option<Self>, ActionError> {
        let admission = (action.as_str() == Self::TYPE).then(|| Self::decode(payload));
        admission
            .transpose()
            .map_err(|problem| ActionError::Payload { action: Self::TYPE, problem: problem.into() })
    }

    fn decode(payload: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(payload);
        let admission = Self::new(reader.federation()?, reader.bool("admission")?);
        reader.end()?;
        Ok(admission)
    }

    /// Encodes the action as the payload of a proposal.
    #[must_use]
    pub fn payload(&self) -> Vec<u8> {
        let mut out = Vec::new();
        out.short(self.federation.as_str());
        out.bool(self.admitted);
        out
    }
}

impl Registry {
    pub(crate) fn carry_out_admission(&mut self, admission: &Admission) -> Result<(), Rejection> {
        let subject = self.find(&admission.federation)?;
        self.federations.at_mut(subject).admitted = admission.admitted;
        let admitted = Arc::make_mut(&mut self.indexes.admitted);
        if admission.admitted {
            admitted.insert(subject);
        } else {
            admitted.remove(&subject);
        }
        Ok(())
    }

    /// Returns the federations that have a seat or were admitted. All others are strangers.
    pub(crate) fn known_federations(&self) -> BTreeSet<Index<Federation>> {
        self.known_federations_with(self.roster.as_ref())
    }

    /// Like [`known_federations`](Self::known_federations), for the council with these members.
    pub(crate) fn known_federations_with(&self, roster: Option<&Roster>) -> BTreeSet<Index<Federation>> {
        self.council_federations(roster).into_iter().chain(self.indexes.admitted.iter().copied()).collect()
    }

    /// Returns the federations that are known because they hold a seat or a member.
    pub(crate) fn council_federations(&self, roster: Option<&Roster>) -> BTreeSet<Index<Federation>> {
        // Under earlier rules, members may lack a seat. Strangers must not use up the room that they need to mend that.
        let members = roster.into_iter().flat_map(Roster::members).map(|link| self.holder_of(link));
        self.seated().into_iter().chain(members).flatten().collect()
    }
}
