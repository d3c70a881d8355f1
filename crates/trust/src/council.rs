//! The council, and the effects of approved proposals on it, on federations and on the policy.

use alloc::{collections::BTreeSet, vec::Vec};

use jurat_crypto::{Digest, VerifyingKey};

use crate::{
    Action, ActionError, DecodeError, Event, FederationId, KeyBytes, OrderedTime, Outcome, ProposalId,
    Registry, Rejection, RulesVersion, Status,
    apply::Step,
    federation::{Federation, MAX_EVIDENCE},
    operation::CheckedOperation,
    table::Index,
    wire::{Read, Reader, Write},
};

/// Maximum number of times that a federation can join the council.
pub(crate) const MAX_SEATS: usize = 64;

/// One membership of a federation's node in the council.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CouncilSeat {
    /// The link key, which identifies the node to its peers.
    pub link: KeyBytes,
    /// The proposal that added the node; `None` for a founder, or if members signed for it.
    pub added_by: Option<ProposalId>,
    /// The proposal that removed the node.
    pub removed_by: Option<ProposalId>,
}

impl CouncilSeat {
    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        out.bytes(&self.link.0);
        for proposal in [self.added_by, self.removed_by] {
            out.bool(proposal.is_some());
            out.bytes(proposal.as_ref().map_or(&[], |proposal| proposal.0.as_bytes()));
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let link = KeyBytes(*reader.array("link key of a place on the council")?);
        let mut proposal = || {
            let is_there = reader.bool("proposal of a place on the council")?;
            is_there.then(|| reader.digest("proposal of a place on the council").map(ProposalId)).transpose()
        };
        Ok(Self { link, added_by: proposal()?, removed_by: proposal()? })
    }
}

/// Maximum number of members of a council.
const MAX_COUNCIL: usize = 100;
/// Minimum number of members of a council with more than one. A smaller council tolerates no fault.
const MIN_COUNCIL: usize = 4;

/// Returns the smallest number of members such that any two groups of this size share an honest one: ceil((n
/// + f + 1) / 2) with f = floor((n - 1) / 3).
pub(crate) const fn quorum(members: usize) -> usize {
    let faulty = members.saturating_sub(1) / 3;
    (members + faulty + 1).div_ceil(2)
}

/// # The council
impl Registry {
    /// Returns the federations whose nodes order the log, by id: the founders and those added later, without
    /// those that were removed.
    pub fn council(&self) -> impl Iterator<Item = &FederationId> {
        let holders = self.seated().into_iter().flatten();
        holders.map(|index| &self.federations.at(index).id).collect::<BTreeSet<_>>().into_iter()
    }

    /// Checks that an action can be carried out now.
    pub(crate) fn check_action(&self, action: &Action) -> Result<(), ActionError> {
        let name = action.name();
        let find = |federation: &FederationId| {
            let unknown = || ActionError::Unknown { action: name, federation: federation.clone() };
            self.find(federation).map_err(|_| unknown())
        };
        let status_of = |federation: &FederationId| -> Result<Status, ActionError> {
            Ok(self.federations.at(find(federation)?).status)
        };
        let refuse = |federation: &FederationId, status| ActionError::Status {
            action: name,
            federation: federation.clone(),
            status,
        };
        match action {
            Action::CouncilAdd(member) => {
                let federation = &member.federation;
                match status_of(federation)? {
                    Status::Active if self.decided_seat_of(find(federation)?).is_some() => {
                        Err(ActionError::Membership { federation: federation.clone(), member: true })
                    }
                    Status::Active => {
                        let (index, link) = (find(federation)?, KeyBytes::from(&member.link));
                        if self.indexes.seats.get(&link).is_some_and(|holder| *holder != index) {
                            return Err(ActionError::LinkTaken(link));
                        }
                        if self.federations.at(index).seats.len() >= MAX_SEATS {
                            return Err(ActionError::TooManySeats(federation.clone()));
                        }
                        check_size(self.decided_seats().len() + 1)
                    }
                    status => Err(refuse(federation, status)),
                }
            }
            Action::CouncilRemove(federation) => {
                let index = find(federation)?;
                let Some(link) = self.decided_seat_of(index) else {
                    return Err(ActionError::Membership { federation: federation.clone(), member: false });
                };
                if !self.indexes.seats.contains_key(&link)
                    && self.federations.at(index).seats.len() >= MAX_SEATS
                {
                    return Err(ActionError::TooManySeats(federation.clone()));
                }
                check_size(self.decided_seats().len() - 1)
            }
            Action::Suspend(federation) => match status_of(federation)? {
                Status::Active => Ok(()),
                status => Err(refuse(federation, status)),
            },
            Action::Reinstate(federation) => match status_of(federation)? {
                Status::Suspended | Status::Quarantined => Ok(()),
                status => Err(refuse(federation, status)),
            },
            Action::SetPolicy(change) => Ok(self.policy.with(change).map(|_| ())?),
            Action::Recover(recovery) => {
                let federation = &recovery.federation;
                match status_of(federation)? {
                    status @ Status::Dissolved => return Err(refuse(federation, status)),
                    Status::Active | Status::Suspended | Status::Quarantined => {}
                }
                if !self.federations.at(find(federation)?).settings.is_recoverable() {
                    return Err(ActionError::NotRecoverable(federation.clone()));
                }
                let mut keys = recovery.admin.keys().iter().map(KeyBytes::from);
                let taken = keys.find(|key| self.keys.is_listed(key));
                taken.map_or(Ok(()), |key| Err(ActionError::KeyTaken(key)))
            }
            Action::AdoptRules(asked) if *asked > self.rules.number() => Ok(()),
            Action::AdoptRules(asked) => Err(ActionError::OldRules { asked: *asked, current: self.rules }),
        }
    }

    /// Records that a proposal removed a federation's seat. A member that joined by signatures has no record yet.
    fn remove_seat(&mut self, index: Index<Federation>, proposal: ProposalId) {
        let Some(link) = self.decided_seat_of(index) else { return };
        let seats = &mut self.federations.at_mut(index).seats;
        match seats.iter_mut().rfind(|seat| seat.link == link) {
            Some(seat) => seat.removed_by = Some(proposal),
            None => seats.push(CouncilSeat { link, added_by: None, removed_by: Some(proposal) }),
        }
        self.indexes.seats.insert(link, index);
    }

    /// Executes an action that [`check_action`](Self::check_action) accepted.
    pub(crate) fn carry_out_action(&mut self, action: &Action, proposal: ProposalId) {
        match action {
            Action::CouncilAdd(member) => {
                let link = KeyBytes::from(&member.link);
                if let Ok(index) = self.find(&member.federation) {
                    let seat = CouncilSeat { link, added_by: Some(proposal), removed_by: None };
                    self.federations.at_mut(index).seats.push(seat);
                    self.indexes.seats.insert(link, index);
                }
            }
            Action::CouncilRemove(federation) => {
                if let Ok(index) = self.find(federation) {
                    self.remove_seat(index, proposal);
                }
            }
            Action::Suspend(federation) => self.set_status(federation, Status::Suspended),
            Action::Reinstate(federation) => self.set_status(federation, Status::Active),
            Action::SetPolicy(change) => {
                if let Ok(policy) = self.policy.with(change) {
                    self.policy = policy;
                }
            }
            Action::Recover(recovery) => {
                if let Ok(index) = self.find(&recovery.federation) {
                    self.replace_admins(index, &recovery.admin);
                }
            }
            Action::AdoptRules(number) => match RulesVersion::numbered(*number) {
                Some(rules) => self.adopt(rules),
                None => self.later_rules = Some(*number),
            },
        }
    }

    /// Returns the federation whose node has, or had, this link key on the council, and that membership.
    /// Members that joined without a proposal are not known to the registry.
    #[must_use]
    pub fn council_seat(&self, link: &VerifyingKey) -> Option<(&FederationId, &CouncilSeat)> {
        let link = KeyBytes::from(link);
        let federation = self.federations.at(*self.indexes.seats.get(&link)?);
        Some((&federation.id, federation.seats.iter().rfind(|seat| seat.link == link)?))
    }

    /// Returns the action of an approved proposal, if it was carried out.
    #[must_use]
    pub fn carried_out(&self, proposal: &ProposalId) -> Option<Action> {
        let proposal = self.proposals.at(*self.indexes.proposals.get(proposal)?);
        let draft = proposal.draft().filter(|_| proposal.outcome == Outcome::Done)?;
        draft.obeyed().ok().flatten()
    }

    fn set_status(&mut self, federation: &FederationId, status: Status) {
        if let Ok(index) = self.find(federation) {
            self.federations.at_mut(index).status = status;
        }
    }

    /// Quarantines a federation whose misbehaviour was proved. The caller has verified the evidence, of which
    /// this is the digest. The same evidence counts once.
    pub fn quarantine(
        &mut self,
        federation: &FederationId,
        evidence: Digest,
        at: OrderedTime,
    ) -> Result<Vec<Event>, Rejection> {
        if at < self.time() {
            return Err(Rejection::TimeWentBack { from: self.time(), to: at });
        }
        let index = self.find(federation)?;
        self.check_evidence(index, &evidence)?;
        let mut events = self.advance(at)?;
        self.stop(index, evidence, &mut events);
        Ok(events)
    }

    /// Plans the quarantine of the accused member's federation. Fails if it can't be quarantined for this
    /// evidence.
    pub(crate) fn plan_accusation(
        &self,
        operation: &CheckedOperation,
        evidence: &[u8],
    ) -> Result<Step<'static>, Rejection> {
        let accused = operation.accused.ok_or(Rejection::UnverifiedEvidence)?;
        let federation = self.federation_of_member(&accused).ok_or(Rejection::UnknownMember(accused))?;
        let evidence = Digest::of(evidence);
        self.check_evidence(federation, &evidence)?;
        Ok(Step::Quarantine { federation, evidence })
    }

    fn check_evidence(&self, index: Index<Federation>, evidence: &Digest) -> Result<(), Rejection> {
        let Federation { id, status, evidence: used, .. } = self.federations.at(index);
        match *status {
            Status::Active | Status::Suspended => {}
            status => return Err(Rejection::NotActive { federation: id.clone(), status }),
        }
        if used.contains(evidence) {
            return Err(Rejection::EvidenceUsed { federation: id.clone(), evidence: *evidence });
        }
        if used.len() >= MAX_EVIDENCE {
            return Err(Rejection::Full("evidence against the federation"));
        }
        Ok(())
    }

    pub(crate) fn stop(&mut self, index: Index<Federation>, evidence: Digest, events: &mut Vec<Event>) {
        let record = self.federations.at_mut(index);
        record.status = Status::Quarantined;
        record.evidence.push(evidence);
        let federation = record.id.clone();
        events.push(Event::FederationQuarantined { federation, evidence });
    }
}

fn check_size(members: usize) -> Result<(), ActionError> {
    if (MIN_COUNCIL..=MAX_COUNCIL).contains(&members) {
        Ok(())
    } else {
        Err(ActionError::CouncilSize(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_two_quorums_share_more_than_may_be_faulty() {
        for n in 1..=MAX_COUNCIL {
            let (q, f) = (quorum(n), (n - 1) / 3);
            assert!(2 * q - n > f && q <= n - f, "{n}");
        }
        assert_eq!([1, 4, 5, 6, 7, 8, 9, 10].map(quorum), [1, 3, 4, 4, 5, 6, 6, 7]);
    }
}
