//! The council's admission of a federation. Registering is free, so only a seat or an admission says anything.

use alloc::{collections::BTreeSet, vec::Vec};

use crate::{
    ActionError, ActionType, DecodeError, Draft, FederationId, Outcome, Registry, Rejection,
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
    /// Returns the admission that a draft proposes. Earlier rules only record this type.
    pub(crate) fn admission_in(&self, draft: &Draft) -> Result<Option<Admission>, ActionError> {
        if self.rules.are_fourth() { Admission::read(&draft.action, draft.payload()) } else { Ok(None) }
    }

    /// Returns true if the network executes the draft's action.
    pub(crate) fn executes(&self, draft: &Draft) -> bool {
        matches!(draft.obeyed(), Ok(Some(_)))
            || matches!(self.admission_in(draft), Ok(Some(_)))
            || matches!(self.writer_settings_in(draft), Ok(Some(_)))
            || self.erases(draft)
    }

    /// Finds the subject of an admission, if these federations may decide it.
    pub(crate) fn check_admission(
        &self,
        admission: &Admission,
        affected: &[Index<Federation>],
    ) -> Result<Index<Federation>, Rejection> {
        let subject = self.find(&admission.federation)?;
        self.votes().require_quorum(Admission::TYPE, affected, Some(subject))?;
        Ok(subject)
    }

    pub(crate) fn carry_out_admission(
        &mut self,
        admission: &Admission,
        approvers: &[Index<Federation>],
    ) -> Outcome {
        let Ok(subject) = self.check_admission(admission, approvers) else { return Outcome::Void };

        self.federations.at_mut(subject).admitted = admission.admitted;
        if admission.admitted {
            self.indexes.admitted.insert(subject);
        } else {
            self.indexes.admitted.remove(&subject);
        }
        Outcome::Done
    }

    /// Returns the federations that have a seat or were admitted. All others are strangers.
    pub(crate) fn known_federations(&self) -> BTreeSet<Index<Federation>> {
        self.known_federations_with(self.roster.as_ref())
    }

    /// Like [`known_federations`](Self::known_federations), for the council with these members.
    pub(crate) fn known_federations_with(&self, roster: Option<&Roster>) -> BTreeSet<Index<Federation>> {
        // Under earlier rules, members may lack a seat. Strangers must not use up the room that they need to mend that.
        let members = roster.into_iter().flat_map(Roster::members).map(|link| self.holder_of(link));
        self.seated()
            .into_iter()
            .chain(members)
            .flatten()
            .chain(self.indexes.admitted.iter().copied())
            .collect()
    }
}
