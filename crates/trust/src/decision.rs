//! Creating proposals and deciding them.

use alloc::vec::Vec;

use crate::{
    Event, OrderedTime, Outcome, ProposalId, ProposalStatus, Registry, Rejection, TeamId, WitnessRule,
    apply::Step,
    federation::Federation,
    motion::Motion,
    operation::{CheckedOperation, Draft, MAX_AFFECTED},
    proposal::{Approval, Proposal, collapse},
    table::Index,
};

impl Registry {
    pub(crate) fn plan_proposal<'a>(
        &self,
        author: Index<Federation>,
        teams: u64,
        draft: &'a Draft,
        at: OrderedTime,
    ) -> Result<Step<'a>, Rejection> {
        if draft.expires_at <= at {
            return Err(Rejection::ExpiresTooEarly { expires_at: draft.expires_at, now: at });
        }
        let is_vote = self.opens_vote(draft);
        let mut affected = alloc::vec![author];
        for id in draft.affected() {
            // A vote doesn't wait for the federations that it names.
            if !is_vote {
                self.require_operational(self.find_active(id)?)?;
            }
            affected.push(self.find(id)?);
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
        let motion = Motion::read(draft, self.rules)?;
        let asks =
            |index: &&Index<Federation>| self.federations.at(**index).settings.requires_external_witness;
        if draft.witness() == WitnessRule::Waived
            && !is_vote
            && let Some(asking) = affected.iter().find(asks)
        {
            return Err(Rejection::WitnessNeeded(self.federations.at(*asking).id.clone()));
        }
        if let Some(motion) = &motion {
            self.check_motion(motion, author)?;
            if is_vote {
                self.require_voters(motion)?;
            } else {
                self.require_named_quorum(&self.votes(), motion, &affected)?;
            }
        }
        if !self.proposals.has_room(1) {
            return Err(Rejection::Full("proposals"));
        }
        Ok(Step::Propose { teams, draft, affected, suspect })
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
        let is_vote = self.opens_vote(draft);
        let witness_required = draft.witness() == WitnessRule::Required
            || (!is_vote && affected.iter().any(asks) && self.has_possible_witness(author, draft, &affected));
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
            ballots: is_vote.then(Vec::new),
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

    /// Finds a proposal that can still be answered. Nobody knows whose approval will complete a vote, so support for one
    /// that has passed is recorded too. It changes nothing else.
    pub(crate) fn find_open(
        &self,
        id: &ProposalId,
        supports: bool,
        at: OrderedTime,
    ) -> Result<Index<Proposal>, Rejection> {
        let has_passed = |index: &Index<Proposal>| {
            let proposal = self.proposals.at(*index);
            supports && proposal.is_vote() && proposal.status == ProposalStatus::Approved
        };
        self.indexes
            .proposals
            .get(id)
            .copied()
            .filter(has_passed)
            .map_or_else(|| self.find_pending(id, at), Ok)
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

    /// Finds a proposal that this federation may still approve, or reject.
    pub(crate) fn find_undecided(
        &self,
        author: Index<Federation>,
        id: &ProposalId,
        approves: bool,
        at: OrderedTime,
    ) -> Result<Index<Proposal>, Rejection> {
        let index = self.find_open(id, approves, at)?;
        let (proposal, federation) = (self.proposals.at(index), &self.federations.at(author).id);
        if let Some(tally) = self.tally_of(proposal) {
            return self.check_voter(author, proposal, &tally, approves).map(|()| index);
        }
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

    /// Returns the places of the teams that sign a proposal or an approval. A vote needs none, but any team that is named
    /// must be active.
    pub(crate) fn signing_teams(
        &self,
        author: Index<Federation>,
        teams: &[TeamId],
        is_vote: bool,
    ) -> Result<Vec<u8>, Rejection> {
        if !is_vote {
            self.require_operational(author)?;
        }
        let named = teams.iter().filter(|team| !is_vote || **team != TeamId::none());
        named.map(|team| self.find_active_team(author, team)).collect()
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
        self.cast(index, &self.ballots_of(author, index, true), events);
    }

    /// Records a rejection. In a vote it is only a ballot, unless the proposer takes its own proposal back this way.
    pub(crate) fn reject(
        &mut self,
        author: Index<Federation>,
        index: Index<Proposal>,
        at: OrderedTime,
        events: &mut Vec<Event>,
    ) {
        let proposal = self.proposals.at(index);
        if proposal.is_vote() && proposal.proposer != author {
            self.cast(index, &self.ballots_of(author, index, false), events);
        } else {
            self.end(index, ProposalStatus::Rejected, events);
        }
        if self.proposals.at(index).status == ProposalStatus::Rejected {
            self.proposals.at_mut(index).rejection = Some((author, at));
        }
    }

    /// Approves a pending proposal if all its requirements are met, and executes its motion.
    pub(crate) fn complete(&mut self, index: Index<Proposal>, events: &mut Vec<Event>) {
        let proposal = self.proposals.at(index);
        let is_agreed = match self.tally_of(proposal) {
            Some(tally) => tally.is_won(),
            None => proposal.approvals.len() == proposal.affected.len(),
        };
        let lacks_witness = proposal.witness_required && proposal.witnesses.is_empty();
        if proposal.status != ProposalStatus::Pending || !is_agreed || lacks_witness {
            return;
        }

        let motion = proposal.draft().and_then(|draft| self.motion_in(&draft));
        self.end(index, ProposalStatus::Approved, events);
        match motion {
            Some(motion) => self.carry_out_motion(index, motion, events),
            None => self.complete_reclaim(index, events),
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
