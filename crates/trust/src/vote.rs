//! Votes: from the fifth rules on, any quorum of seats decides a [motion](crate::motion), and nothing less.
//!
//! A ballot belongs to a seat, which is a member's link key. The seat's federation casts it, whatever its status, and a
//! seat without a federation casts its own. Ballots are always counted among the members that order the present
//! operation. `docs/internals/votes.md` has the argument, and `tests/model/votes.rs` checks it.

use alloc::{collections::BTreeSet, vec::Vec};

use serde::{Deserialize, Serialize};

use crate::{
    Act, CheckedOperation, DecodeError, Draft, Event, FederationId, KeyBytes, Operation, OrderedTime,
    ProposalId, ProposalStatus, Registry, Rejection, Revoker, TeamId,
    apply::Step,
    council::quorum,
    federation::Federation,
    motion::Motion,
    proposal::Proposal,
    table::Index,
    view::ProposalView,
    wire::{Read, Reader, Write},
};

/// Maximum number of ballots of a vote, and of its approvals. A full council would have to be replaced to reach it.
pub(crate) const MAX_BALLOTS: usize = 255;
/// Maximum number of proposals of each kind that are searched for a seat's missing ballots, the newest first.
const MAX_SEARCHED: usize = 64;

/// The recorded decision of one seat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Ballot {
    link: KeyBytes,
    pub(crate) approves: bool,
}

impl Ballot {
    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        out.bytes(&self.link.0);
        out.bool(self.approves);
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self { link: KeyBytes(*reader.array("seat of a ballot")?), approves: reader.bool("ballot")? })
    }

    const fn stance(&self) -> Stance {
        if self.approves { Stance::Approved } else { Stance::Rejected }
    }
}

/// The part of one seat in a vote.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Stance {
    /// The seat has approved.
    Approved,
    /// The seat has rejected.
    Rejected,
    /// The seat has not voted yet.
    Missing,
    /// The seat can't vote, because the action is about its federation.
    Excluded,
}

/// A seat in a [`Tally`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Voter {
    /// The member's link key.
    pub link: KeyBytes,
    /// The federation that votes for the seat. Without one, the link key votes.
    pub federation: Option<FederationId>,
    /// Its part in the vote.
    pub stance: Stance,
}

/// The state of a vote of the council.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Tally {
    /// Number of seats that form a quorum of the present council.
    pub needed: usize,
    /// The present seats while the vote is pending, and afterwards those that voted.
    pub seats: Vec<Voter>,
}

impl Tally {
    /// Returns the number of seats with this stance.
    #[must_use]
    pub fn count(&self, stance: Stance) -> usize {
        self.seats.iter().filter(|seat| seat.stance == stance).count()
    }

    pub(crate) fn is_won(&self) -> bool {
        self.count(Stance::Approved) >= self.needed
    }

    /// Returns the number of approvals that the vote can still reach.
    fn within_reach(&self) -> usize {
        self.count(Stance::Approved) + self.count(Stance::Missing)
    }

    fn seats_of<'a>(&'a self, federation: &'a FederationId) -> impl Iterator<Item = &'a Voter> {
        self.seats.iter().filter(move |seat| seat.federation.as_ref() == Some(federation))
    }
}

impl Operation {
    /// Creates the vote of a member that has no federation. Only its link key signs it. A seat votes once on each
    /// proposal, so the operation needs no sequence number.
    #[must_use]
    pub fn ballot(proposal: ProposalId, approves: bool) -> Self {
        let act = if approves {
            Act::Approve { proposal, teams: alloc::vec![TeamId::none()] }
        } else {
            Act::Reject { proposal }
        };
        Self { federation: FederationId::none(), sequence: 0, act }
    }

    /// Returns the proposal, and true for an approval, if this is a [ballot](Self::ballot).
    #[must_use]
    pub fn as_ballot(&self) -> Option<(ProposalId, bool)> {
        let (proposal, approves) = match self.act {
            Act::Approve { proposal, .. } => (proposal, true),
            Act::Reject { proposal } => (proposal, false),
            _ => return None,
        };
        (self.sequence == 0 && *self == Self::ballot(proposal, approves)).then_some((proposal, approves))
    }
}

/// # Votes
impl Registry {
    /// Returns true if a draft is put to a vote. A malformed motion counts, so that it is refused for its payload.
    pub(crate) fn opens_vote(&self, draft: &Draft) -> bool {
        self.rules.are_fifth() && !matches!(Motion::read(draft, self.rules), Ok(None))
    }

    /// Returns true if an act opens a vote, takes part in one, or withdraws one.
    pub(crate) fn is_voting(&self, act: &Act) -> bool {
        match act {
            Act::Propose(draft) => self.opens_vote(draft),
            Act::Approve { proposal, .. } | Act::Reject { proposal } | Act::Withdraw { proposal } => {
                self.indexes.proposals.get(proposal).is_some_and(|index| self.proposals.at(*index).is_vote())
            }
            _ => false,
        }
    }

    /// Counts ballots among the present seats. This is the only place where a vote's quorum is found.
    fn count(&self, ballots: &[Ballot], motion: Option<&Motion>) -> Tally {
        let subject = motion.and_then(Motion::subject);
        let seat = |link: KeyBytes| {
            let ballot = ballots.iter().find(|ballot| ballot.link == link);
            let voter = self.voter(link, ballot.map_or(Stance::Missing, Ballot::stance));
            let is_subject = subject.is_some() && voter.federation.as_ref() == subject;
            if is_subject { Voter { stance: Stance::Excluded, ..voter } } else { voter }
        };
        let seats: Vec<_> = self.seats().into_iter().map(seat).collect();
        Tally { needed: quorum(seats.len()), seats }
    }

    fn voter(&self, link: KeyBytes, stance: Stance) -> Voter {
        let federation = self.holder_of(&link).map(|index| self.federations.at(index).id.clone());
        Voter { link, federation, stance }
    }

    /// Counts the ballots of a proposal, if it is a vote.
    pub(crate) fn tally_of(&self, proposal: &Proposal) -> Option<Tally> {
        let ballots = proposal.ballots.as_ref()?;
        Some(self.count(ballots, proposal.draft().and_then(|draft| self.motion_in(&draft)).as_ref()))
    }

    /// Checks that enough seats could approve a motion.
    pub(crate) fn require_voters(&self, motion: &Motion) -> Result<(), Rejection> {
        let tally = self.count(&[], Some(motion));
        let (present, needed) = (tally.within_reach(), tally.needed);
        if present < needed {
            Err(Rejection::CouncilQuorum { action: motion.name(), present, needed })
        } else {
            Ok(())
        }
    }

    /// Checks that a federation may approve or reject in a vote.
    pub(crate) fn check_voter(
        &self,
        author: Index<Federation>,
        proposal: &Proposal,
        tally: &Tally,
        approves: bool,
    ) -> Result<(), Rejection> {
        let federation = self.federations.at(author).id.clone();
        let count = |stance| tally.seats_of(&federation).filter(|seat| seat.stance == stance).count();
        require_room(proposal, count(Stance::Missing))?;

        // A council that shrinks can leave enough approvals behind. Repeating one has them counted.
        let recounts = approves && proposal.status == ProposalStatus::Pending && tally.is_won();
        if count(Stance::Missing) > 0
            || author == proposal.proposer
            || (recounts && count(Stance::Approved) > 0)
        {
            Ok(())
        } else if count(Stance::Approved) + count(Stance::Rejected) > 0 || proposal.is_approved_by(author) {
            Err(Rejection::DecidedAlready { proposal: proposal.id, federation })
        } else if approves && proposal.affected.contains(&author) {
            // A federation that the proposer named can put its consent on record. That is not a ballot.
            Ok(())
        } else if count(Stance::Excluded) > 0 {
            Err(Rejection::AccusedWitness { proposal: proposal.id, federation })
        } else {
            Err(self.not_seated(author))
        }
    }

    /// Plans the vote of a seat by its link key. A seat with a federation can't bypass that federation's threshold.
    pub(crate) fn plan_ballot(
        &self,
        operation: &CheckedOperation,
        (id, approves): (ProposalId, bool),
        at: OrderedTime,
    ) -> Result<Step<'static>, Rejection> {
        let federation = operation.operation.federation.clone();
        let link = match operation.signers[..] {
            [] => return Err(Rejection::UnknownFederation(federation)),
            [link] => KeyBytes(link),
            [_, stray, ..] => return Err(Rejection::StraySigner(KeyBytes(stray))),
        };
        if let Some(notice) = self.keys.notice(link, Revoker::Itself) {
            return Err(Rejection::RevokedKey { key: link, grace_until: notice.revocation().grace_until });
        }

        let index = self.find_open(&id, approves, at)?;
        let proposal = self.proposals.at(index);
        let mut seats = self.tally_of(proposal).into_iter().flat_map(|tally| tally.seats);
        let seat = seats.find(|seat| seat.link == link && seat.federation.is_none());
        if seat.ok_or(Rejection::StraySigner(link))?.stance != Stance::Missing {
            return Err(Rejection::DecidedAlready { proposal: id, federation });
        }
        require_room(proposal, 1)?;
        Ok(Step::Ballot { proposal: index, ballot: Ballot { link, approves } })
    }

    /// Returns the ballots that a federation's decision casts: one for each of its seats that may still vote.
    pub(crate) fn ballots_of(
        &self,
        author: Index<Federation>,
        index: Index<Proposal>,
        approves: bool,
    ) -> Vec<Ballot> {
        let Some(tally) = self.tally_of(self.proposals.at(index)) else { return Vec::new() };
        let seats = tally.seats_of(&self.federations.at(author).id);
        seats
            .filter(|seat| seat.stance == Stance::Missing)
            .map(|seat| Ballot { link: seat.link, approves })
            .collect()
    }

    /// Records ballots, and ends the proposal if it is decided.
    pub(crate) fn cast(&mut self, index: Index<Proposal>, ballots: &[Ballot], events: &mut Vec<Event>) {
        if let Some(cast) = &mut self.proposals.at_mut(index).ballots {
            cast.extend(ballots);
        }
        let proposal = self.proposals.at(index);
        self.indexes.note_ballots(index, proposal);

        let has_rejection = ballots.iter().any(|ballot| !ballot.approves);
        if has_rejection && self.tally_of(proposal).is_some_and(|tally| tally.within_reach() < tally.needed) {
            self.end(index, ProposalStatus::Rejected, events);
        } else {
            self.complete(index, events);
        }
    }

    /// Returns the state of a proposal if it is a vote of the council.
    #[must_use]
    pub fn tally(&self, id: &ProposalId) -> Option<Tally> {
        let proposal = self.proposals.at(*self.indexes.proposals.get(id)?);
        let mut tally = self.tally_of(proposal)?;
        if proposal.status_at(self.now()) != ProposalStatus::Pending {
            let ballots = proposal.ballots.iter().flatten();
            tally.seats = ballots.map(|ballot| self.voter(ballot.link, ballot.stance())).collect();
        }
        tally.seats.sort_by(|one, other| one.federation.cmp(&other.federation));
        Some(tally)
    }

    /// Returns the federations that a proposal names, that approved it, or that have a say in its vote.
    pub(crate) fn concerned_by(&self, proposal: &Proposal) -> BTreeSet<Index<Federation>> {
        let seats = self.tally(&proposal.id).into_iter().flat_map(|tally| tally.seats);
        let voters = seats
            .filter(|seat| seat.stance != Stance::Excluded)
            .filter_map(|seat| self.holder_of(&seat.link));
        let approvers = proposal.approvals.iter().map(|approval| approval.federation);
        voters.chain(approvers).chain(proposal.affected.iter().copied()).collect()
    }

    /// Returns the federations whose approval a proposal lacks. In a vote, some of them suffice.
    pub(crate) fn missing_in(&self, proposal: &Proposal) -> BTreeSet<Index<Federation>> {
        let Some(tally) = self.tally(&proposal.id) else {
            return proposal
                .affected
                .iter()
                .copied()
                .filter(|index| !proposal.is_approved_by(*index))
                .collect();
        };
        let missing = tally.seats.iter().filter(|seat| seat.stance == Stance::Missing);
        missing.filter_map(|seat| self.holder_of(&seat.link)).collect()
    }

    /// Returns recent motions that wait for a member's vote, under any rules, the newest first. Anyone can make a
    /// proposal, so only those count that another seat supports.
    #[must_use]
    pub fn votes_awaiting(&self, link: &KeyBytes) -> Vec<ProposalView> {
        let holder = self.holder_of(link);
        let named = holder.iter().flat_map(|holder| self.indexes.links[holder.place()].awaiting.iter().rev());
        let named = named.take(MAX_SEARCHED).filter(|index| {
            let proposal = self.proposals.at(**index);
            !proposal.is_vote()
                && holder.is_some_and(|holder| !proposal.is_approved_by(holder))
                && self.is_on_council(proposal.proposer)
                && proposal.draft().is_some_and(|draft| self.executes(&draft) || self.reclaims_votes(&draft))
        });
        let supported = self.indexes.supported.iter().rev().take(MAX_SEARCHED).filter(|index| {
            let mut seats =
                self.tally_of(self.proposals.at(**index)).into_iter().flat_map(|tally| tally.seats);
            seats.any(|seat| seat.link == *link && seat.stance == Stance::Missing)
        });

        let views = supported.chain(named).filter_map(|index| self.view_proposal(*index));
        views.filter(|view| view.status == ProposalStatus::Pending).collect()
    }
}

fn require_room(proposal: &Proposal, ballots: usize) -> Result<(), Rejection> {
    let cast = proposal.ballots.as_ref().map_or(0, Vec::len);
    if cast + ballots > MAX_BALLOTS || proposal.approvals.len() >= MAX_BALLOTS {
        return Err(Rejection::Full("ballots on this proposal; propose it again"));
    }
    Ok(())
}
