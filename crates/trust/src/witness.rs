//! Witnesses: federations that testify to a proposal which does not affect them.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::{
    Draft, Event, FederationId, OrderedTime, Parameter, ProposalId, ProposalStatus, Registry, Rejection,
    Score, Status,
    federation::Federation,
    proposal::{MAX_WITNESSES, Proposal, Witnessed},
    table::Index,
};

/// A federation that may witness.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct EligibleWitness {
    /// The federation.
    pub federation: FederationId,
    /// The proposer's trust score of it.
    pub score: Score,
}

/// # Witnesses
impl Registry {
    /// Finds a proposal that this federation may witness now. A testimony stays valid even if the
    /// federation could no longer give it later.
    pub(crate) fn find_witnessable(
        &self,
        author: Index<Federation>,
        team: u8,
        id: &ProposalId,
        at: OrderedTime,
    ) -> Result<Index<Proposal>, Rejection> {
        let index = self.find_open(id, true, at)?;
        let proposal = self.proposals.at(index);
        let federation = || self.federations.at(author).id.clone();
        if proposal.affected.binary_search(&author).is_ok() || proposal.is_approved_by(author) {
            return Err(Rejection::AffectedWitness { proposal: *id, federation: federation() });
        }
        if self.rules.are_second()
            && proposal.draft().and_then(|draft| self.subject_in(&draft)) == Some(author)
        {
            return Err(Rejection::AccusedWitness { proposal: *id, federation: federation() });
        }
        let trust = self.indexes.trusts.get(&(proposal.proposer, author)).map(|index| self.trusts.at(*index));
        let least = self.policy.score(Parameter::WITNESS_LEAST);
        if !trust.is_some_and(|trust| trust.lets_witness(least)) {
            return Err(Rejection::UntrustedWitness {
                proposer: self.federations.at(proposal.proposer).id.clone(),
                federation: federation(),
                score: trust.map_or(Score::ZERO, |trust| trust.score),
                needed: least,
            });
        }
        if proposal.witnesses.iter().any(|witness| (witness.federation, witness.team) == (author, team)) {
            return Err(Rejection::WitnessedAlready { proposal: *id, federation: federation() });
        }
        if proposal.witnesses.len() >= MAX_WITNESSES {
            return Err(Rejection::Full("witnesses of the proposal"));
        }
        Ok(index)
    }

    /// Returns true if there is a federation that could witness a proposal, provided that its proposer trusts
    /// it. From the fourth rules on, a stranger counts for a vote of the council only if it has that trust.
    pub(crate) fn has_possible_witness(
        &self,
        proposer: Index<Federation>,
        draft: &Draft,
        affected: &[Index<Federation>],
    ) -> bool {
        if !self.rules.are_second() {
            return true;
        }
        let subject = self.subject_in(draft);
        let could_witness = |index: Index<Federation>| {
            let federation = self.federations.at(index);
            let is_outside = affected.binary_search(&index).is_err() && Some(index) != subject;
            is_outside && federation.status == Status::Active && federation.is_operational()
        };
        if !self.rules.are_fourth() || self.votes().require_quorum("", affected, subject).is_err() {
            return self.federations.iter().map(|(index, _)| index).any(could_witness);
        }

        let least = self.policy.score(Parameter::WITNESS_LEAST);
        let trusts = self.outgoing(Some(proposer)).map(|index| self.trusts.at(index));
        let trusted = trusts.filter(|trust| trust.lets_witness(least)).map(|trust| trust.target);
        self.known_federations().into_iter().chain(trusted).any(could_witness)
    }

    pub(crate) fn witness(
        &mut self,
        author: Index<Federation>,
        team: u8,
        index: Index<Proposal>,
        at: OrderedTime,
        events: &mut Vec<Event>,
    ) {
        let proposal = self.proposals.at_mut(index);
        proposal.witnesses.push(Witnessed { federation: author, team, at });
        let (proposal, federation) = (proposal.id, self.federations.at(author));
        events.push(Event::ProposalWitnessed {
            proposal,
            federation: federation.id.clone(),
            team: federation.teams[usize::from(team)].id.clone(),
        });
        self.complete(index, events);
    }

    /// Returns the federations that may witness the proposals of another, by falling score and then by id.
    /// They are active, operational, permitted to witness, and have at least the score `least`, or the
    /// policy's minimum if it is `None`. A `least` below the policy's minimum, such as 0, only lists more
    /// federations; it doesn't let them witness.
    pub fn eligible_witnesses(
        &self,
        proposer: &FederationId,
        excluded: &[FederationId],
        least: Option<Score>,
    ) -> Result<Vec<EligibleWitness>, Rejection> {
        let least = least.unwrap_or_else(|| self.policy.score(Parameter::WITNESS_LEAST));
        let trusts = self.outgoing(Some(self.find(proposer)?)).map(|index| self.trusts.at(index));
        let mut eligible: Vec<_> = trusts
            .filter(|trust| trust.lets_witness(least))
            .map(|trust| (trust.score, self.federations.at(trust.target)))
            .filter(|(_, target)| target.status == Status::Active && target.is_operational())
            .filter(|(_, target)| !excluded.contains(&target.id))
            .map(|(score, target)| EligibleWitness { federation: target.id.clone(), score })
            .collect();
        eligible.sort_unstable_by(|a, b| b.score.cmp(&a.score).then_with(|| a.federation.cmp(&b.federation)));
        Ok(eligible)
    }

    /// Returns the requirements of a proposal, met and unmet.
    pub fn requirements(&self, id: &ProposalId) -> Result<Requirements, Rejection> {
        let index = *self.indexes.proposals.get(id).ok_or(Rejection::UnknownProposal(*id))?;
        let proposal = self.proposals.at(index);
        let name = |index: &Index<Federation>| self.federations.at(*index).id.clone();
        let affected = self.concerned_by(proposal);
        let mut witnesses: Vec<_> =
            proposal.witnesses.iter().map(|witness| name(&witness.federation)).collect();
        witnesses.sort_unstable();
        witnesses.dedup();
        Ok(Requirements {
            affected: affected.iter().map(name).collect(),
            approved: affected.iter().filter(|index| proposal.is_approved_by(**index)).map(name).collect(),
            missing: self.missing_in(proposal).iter().map(name).collect(),
            external_witness_needed: proposal.witness_required,
            external_witness_present: !witnesses.is_empty(),
            witnesses,
            all_met: proposal.status == ProposalStatus::Approved,
            status: proposal.status_at(self.now()),
        })
    }
}

/// Requirements of a proposal, met and unmet.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Requirements {
    /// The affected federations, the proposer included.
    pub affected: Vec<FederationId>,
    /// Affected federations that approved it.
    pub approved: Vec<FederationId>,
    /// Affected federations that did not approve it yet.
    pub missing: Vec<FederationId>,
    /// Federations that witnessed it.
    pub witnesses: Vec<FederationId>,
    /// True if a witness from outside has to testify.
    pub external_witness_needed: bool,
    /// True if a witness testified.
    pub external_witness_present: bool,
    /// True if all requirements are met.
    pub all_met: bool,
    /// Status of the proposal.
    pub status: ProposalStatus,
}
