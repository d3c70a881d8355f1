//! Creating proposals and deciding them.

use alloc::vec::Vec;

use crate::{
    Action, ActionError, Event, OrderedTime, Outcome, ProposalId, ProposalStatus, Registry, Rejection,
    TeamId, WitnessRule,
    apply::Step,
    federation::Federation,
    operation::{CheckedOperation, Draft, MAX_AFFECTED},
    proposal::{Approval, Proposal, collapse},
    table::Index,
};

impl Registry {
    pub(crate) fn plan_proposal<'a>(
        &self,
        author: Index<Federation>,
        team: u8,
        draft: &'a Draft,
        obeyed: Result<Option<Action>, ActionError>,
        at: OrderedTime,
    ) -> Result<Step<'a>, Rejection> {
        if draft.expires_at <= at {
            return Err(Rejection::ExpiresTooEarly { expires_at: draft.expires_at, now: at });
        }
        let mut affected = alloc::vec![author];
        for id in draft.affected() {
            let index = self.find_active(id)?;
            self.require_operational(index)?;
            affected.push(index);
        }
        let affected = collapse(affected);
        if affected.len() > MAX_AFFECTED {
            return Err(Rejection::TooManyAffected(affected.len()));
        }
        let serves_pair = affected.len() == 2 && !self.executes(draft);
        let suspect = if serves_pair || !self.rules.are_second() {
            self.check_reciprocity(author, &affected, at)?
        } else {
            Vec::new()
        };
        let obeyed = obeyed?;
        let asks =
            |index: &&Index<Federation>| self.federations.at(**index).settings.requires_external_witness;
        if draft.witness() == WitnessRule::Waived
            && let Some(asking) = affected.iter().find(asks)
        {
            return Err(Rejection::WitnessNeeded(self.federations.at(*asking).id.clone()));
        }
        if let Some(action) = &obeyed {
            self.check_action(action)?;
            self.require_council_quorum(action, &affected)?;
        }
        if let Some(admission) = self.admission_in(draft)? {
            self.check_admission(&admission, &affected)?;
        }
        if let Some(settings) = self.writer_settings_in(draft)? {
            self.writers_with(&settings, &affected)?;
        }
        if self.erases(draft) {
            self.check_erasure(author, &affected)?;
        }
        if !self.proposals.has_room(1) {
            return Err(Rejection::Full("proposals"));
        }
        Ok(Step::Propose { team, draft, affected, suspect })
    }

    pub(crate) fn propose(
        &mut self,
        author: Index<Federation>,
        operation: &CheckedOperation,
        draft: &Draft,
        affected: alloc::boxed::Box<[Index<Federation>]>,
        at: OrderedTime,
    ) -> Index<Proposal> {
        let asks = |index: &Index<Federation>| self.federations.at(*index).settings.requires_external_witness;
        let witness_required = draft.witness() == WitnessRule::Required
            || (affected.iter().any(asks) && self.has_possible_witness(author, draft, &affected));
        self.activity.at_mut(Index::new(author.value())).proposals += 1;
        let index = self.proposals.next_index();
        self.insert_proposal(Proposal {
            id: ProposalId(operation.id),
            body: self.body_of(operation, draft),
            proposer: author,
            affected,
            created_at: at,
            expires_at: draft.expires_at,
            witness_required,
            status: ProposalStatus::Pending,
            outcome: Outcome::None,
            approvals: Vec::new(),
            rejection: None,
            witnesses: Vec::new(),
        });
        index
    }

    /// Finds a proposal that is still pending at this time.
    pub(crate) fn find_pending(
        &self,
        id: &ProposalId,
        at: OrderedTime,
    ) -> Result<Index<Proposal>, Rejection> {
        let index = *self.indexes.proposals.get(id).ok_or(Rejection::UnknownProposal(*id))?;
        match self.proposals.at(index).status_at(at) {
            ProposalStatus::Pending => Ok(index),
            status => Err(Rejection::NotPending { proposal: *id, status }),
        }
    }

    pub(crate) fn plan_withdrawal<'a>(
        &self,
        author: Index<Federation>,
        id: &ProposalId,
        at: OrderedTime,
    ) -> Result<Step<'a>, Rejection> {
        let index = self.find_pending(id, at)?;
        if self.proposals.at(index).proposer != author {
            let federation = self.federations.at(author).id.clone();
            return Err(Rejection::NotTheProposer { proposal: *id, federation });
        }
        Ok(Step::End { proposal: index, status: ProposalStatus::Withdrawn })
    }

    /// Finds a pending proposal on which this federation may still decide.
    pub(crate) fn find_undecided(
        &self,
        author: Index<Federation>,
        id: &ProposalId,
        at: OrderedTime,
    ) -> Result<Index<Proposal>, Rejection> {
        let index = self.find_pending(id, at)?;
        let (proposal, federation) = (self.proposals.at(index), &self.federations.at(author).id);
        if proposal.affected.binary_search(&author).is_err() {
            return Err(Rejection::NotAffected { proposal: *id, federation: federation.clone() });
        }
        // Under the second rules, proposing is approving. The proposer may approve again to add more teams.
        let has_only_proposed = self.rules.are_second() && proposal.proposer == author;
        if proposal.is_approved_by(author) && !has_only_proposed {
            return Err(Rejection::DecidedAlready { proposal: *id, federation: federation.clone() });
        }
        Ok(index)
    }

    /// Returns the places of the named teams. Fails if one of them is not active.
    pub(crate) fn active_teams(
        &self,
        author: Index<Federation>,
        teams: &[TeamId],
    ) -> Result<Vec<u8>, Rejection> {
        teams.iter().map(|team| self.find_active_team(author, team)).collect()
    }

    pub(crate) fn approve(
        &mut self,
        author: Index<Federation>,
        index: Index<Proposal>,
        teams: u64,
        at: OrderedTime,
        events: &mut Vec<Event>,
    ) {
        let is_new = !self.proposals.at(index).is_approved_by(author);
        let proposal = self.proposals.at_mut(index);
        match proposal.approvals.iter_mut().find(|approval| approval.federation == author) {
            Some(approval) => approval.teams |= teams,
            None => proposal.approvals.push(Approval { federation: author, teams, at }),
        }
        let id = proposal.id;
        if is_new {
            self.count_approval(index, author, at);
        }
        events.push(Event::ProposalApprovedBy {
            proposal: id,
            federation: self.federations.at(author).id.clone(),
        });
        self.complete(index, events);
    }

    /// Approves a proposal if all its requirements are met, and executes its action.
    pub(crate) fn complete(&mut self, index: Index<Proposal>, events: &mut Vec<Event>) {
        if !self.proposals.at(index).is_complete() {
            return;
        }
        self.end(index, ProposalStatus::Approved, events);
        let (id, obeyed) = (self.proposals.at(index).id, self.proposals.at(index).obeyed());
        let Some(action) = obeyed else {
            self.complete_writers(index);
            self.complete_admission(index);
            self.complete_erasure(index);
            return self.complete_reclaim(index, events);
        };
        let approvers = &self.proposals.at(index).affected;
        let verdict = self.check_action(&action).and_then(|()| self.check_approvers(&action, approvers));
        self.proposals.at_mut(index).outcome = match verdict {
            Ok(()) => {
                self.carry_out_action(&action, id);
                events.push(Event::ActionCarriedOut { proposal: id, action });
                Outcome::Done
            }
            Err(reason) => {
                events.push(Event::ActionVoid { proposal: id, reason });
                Outcome::Void
            }
        };
    }

    fn complete_admission(&mut self, index: Index<Proposal>) {
        let proposal = self.proposals.at(index);
        if let Some(Ok(Some(admission))) = proposal.draft().map(|draft| self.admission_in(&draft)) {
            let approvers = proposal.affected.clone();
            self.proposals.at_mut(index).outcome = self.carry_out_admission(&admission, &approvers);
        }
    }

    /// Gives a pending proposal its final status.
    pub(crate) fn end(&mut self, index: Index<Proposal>, status: ProposalStatus, events: &mut Vec<Event>) {
        if self.rules.are_second() && status != ProposalStatus::Approved {
            self.forget_service(index);
        }
        let proposal = self.proposals.at_mut(index);
        proposal.status = status;
        let id = proposal.id;
        let activity = self.activity.at_mut(Index::new(proposal.proposer.value()));
        if status != ProposalStatus::Withdrawn {
            activity.decided += 1;
        }
        if status == ProposalStatus::Approved {
            activity.approved += 1;
        }
        self.indexes.no_longer_pending(index, self.proposals.at(index));
        events.push(Event::ProposalEnded { proposal: id, status });
    }

    /// Ends the proposals whose deadline has passed.
    pub(crate) fn expire(&mut self, at: OrderedTime, events: &mut Vec<Event>) {
        while let Some((deadline, index)) = self.indexes.deadlines.first().copied()
            && deadline < at
        {
            self.end(index, ProposalStatus::Expired, events);
        }
    }
}
