//! Motions: everything that the network obeys, and that only a quorum of the council can therefore decide.

use alloc::vec::Vec;

use crate::{
    Action, ActionError, Admission, BULLETIN_PRICE, Draft, Event, FederationId, Outcome, Registry, Rejection,
    RulesVersion, erasure::ERASE, federation::Federation, membership::Votes, proposal::Proposal,
    table::Index, writers::WriterSetting,
};

/// The content of a proposal that the network obeys.
#[derive(Debug)]
pub enum Motion {
    /// An action on the council, a federation, the policy or the rules.
    Action(Action),
    /// An admission, or its end.
    Admission(Admission),
    /// New terms for writers.
    Writers(Vec<WriterSetting>),
    /// An erasure. Members read its payload.
    Erasure,
    /// A new price of bulletins. Nodes read its payload.
    Price,
}

impl Motion {
    /// Parses a draft. Returns `None` if these rules only record its type.
    pub fn read(draft: &Draft, rules: RulesVersion) -> Result<Option<Self>, ActionError> {
        let (action, payload) = (&draft.action, draft.payload());
        Ok(match action.as_str() {
            Admission::TYPE if rules.are_fourth() => Admission::read(action, payload)?.map(Self::Admission),
            WriterSetting::TYPE if rules.are_fourth() => {
                WriterSetting::read_all(action, payload)?.map(Self::Writers)
            }
            ERASE if rules.are_fourth() => Some(Self::Erasure),
            BULLETIN_PRICE if rules.are_fifth() => Some(Self::Price),
            _ => draft.obeyed()?.map(Self::Action),
        })
    }

    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Action(action) => action.name(),
            Self::Admission(_) => Admission::TYPE,
            Self::Writers(_) => WriterSetting::TYPE,
            Self::Erasure => ERASE,
            Self::Price => BULLETIN_PRICE,
        }
    }

    /// Returns the federation that the motion is about, which has no say in it.
    #[must_use]
    pub fn subject(&self) -> Option<&FederationId> {
        match self {
            Self::Action(action) => action.subject(),
            Self::Admission(admission) => Some(&admission.federation),
            Self::Writers(_) | Self::Erasure | Self::Price => None,
        }
    }
}

impl Registry {
    /// Returns the well-formed motion in a draft, under the rules in force.
    pub(crate) fn motion_in(&self, draft: &Draft) -> Option<Motion> {
        Motion::read(draft, self.rules).ok().flatten()
    }

    /// Returns true if the network executes the draft's action.
    pub(crate) fn executes(&self, draft: &Draft) -> bool {
        self.motion_in(draft).is_some()
    }

    pub(crate) fn subject_in(&self, draft: &Draft) -> Option<Index<Federation>> {
        self.find(self.motion_in(draft)?.subject()?).ok()
    }

    /// Checks that a federation may propose a motion, and that it could be carried out at this moment.
    pub(crate) fn check_motion(&self, motion: &Motion, proposer: Index<Federation>) -> Result<(), Rejection> {
        match motion {
            Motion::Action(action) => Ok(self.check_action(action)?),
            Motion::Admission(admission) => self.find(&admission.federation).map(drop),
            Motion::Writers(settings) => self.writers_with(settings).map(drop),
            // Each such proposal makes members read their disks.
            Motion::Erasure if !self.is_on_council(proposer) => Err(self.not_seated(proposer)),
            Motion::Erasure | Motion::Price => Ok(()),
        }
    }

    pub(crate) fn not_seated(&self, federation: Index<Federation>) -> Rejection {
        ActionError::Membership { federation: self.federations.at(federation).id.clone(), member: false }
            .into()
    }

    /// Checks that the federations which a proposal names hold a quorum of these votes. Proposals that were made
    /// before the fifth rules are decided this way, and later ones by [ballots](crate::vote).
    pub(crate) fn require_named_quorum(
        &self,
        votes: &Votes,
        motion: &Motion,
        affected: &[Index<Federation>],
    ) -> Result<(), Rejection> {
        let subject = motion.subject().map(|subject| self.find(subject)).transpose()?;
        votes.require_quorum(motion.name(), affected, subject)
    }

    /// Executes the motion of a proposal that has just been approved.
    pub(crate) fn carry_out_motion(
        &mut self,
        index: Index<Proposal>,
        motion: Motion,
        events: &mut Vec<Event>,
    ) {
        let proposal = self.proposals.at(index);
        // A proposal can stay pending for years, and former members must not govern through it. Ballots have just been
        // counted among the present members.
        let has_quorum = proposal.is_vote()
            || !self.rules.are_third()
            || self.require_named_quorum(&self.votes(), &motion, &proposal.affected).is_ok();

        let proposal = proposal.id;
        let is_done = match motion {
            Motion::Action(action) => {
                let quorum = has_quorum.then_some(()).ok_or(ActionError::QuorumLost(action.name()));
                match self.check_action(&action).and(quorum) {
                    Ok(()) => {
                        self.carry_out_action(&action, proposal);
                        events.push(Event::ActionCarriedOut { proposal, action });
                        true
                    }
                    Err(reason) => {
                        events.push(Event::ActionVoid { proposal, reason });
                        false
                    }
                }
            }
            _ if !has_quorum => false,
            Motion::Admission(admission) => self.carry_out_admission(&admission).is_ok(),
            Motion::Writers(settings) => {
                self.writers_with(&settings).map(|writers| self.writers = writers).is_ok()
            }
            Motion::Erasure | Motion::Price => true,
        };
        self.proposals.at_mut(index).outcome = if is_done { Outcome::Done } else { Outcome::Void };
    }
}
