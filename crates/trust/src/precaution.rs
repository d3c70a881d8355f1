//! Refusals before ordering. They protect a node under any rules, and change no certified result.

use crate::{
    Action, ActionError, CheckedOperation, OrderedTime, Registry, Rejection, RulesVersion,
    apply::{Plan, Step},
    federation::Federation,
    motion::Motion,
    table::Index,
    vote::Ballot,
};

/// # Checks before ordering, for a node
impl Registry {
    /// Like [`check`](Self::check), but also refuses operations that the rules in force accept and that a node
    /// should not pass on: growth beyond the limits of the fourth rules, steps towards rules that this program
    /// doesn't know, and decisions that depend on the votes of former members or on a dissolution.
    pub fn check_before_ordering(
        &self,
        operation: &CheckedOperation,
        at: OrderedTime,
    ) -> Result<(), Rejection> {
        let Plan { step, .. } = self.plan(operation, at)?;
        if let Step::Propose { draft, affected, .. } = &step
            && self.reclaims_votes(draft)
        {
            self.check_reclaim(affected)?;
        }
        self.require_room(operation)?;

        let (motion, affected) = match &step {
            Step::Propose { draft, affected, .. } => (self.motion_in(draft), affected),
            Step::Approve { proposal, .. }
            | Step::Witness { proposal, .. }
            | Step::Ballot { proposal, ballot: Ballot { approves: true, .. } } => {
                let proposal = self.proposals.at(*proposal);
                (proposal.draft().and_then(|draft| self.motion_in(&draft)), &proposal.affected)
            }
            _ => return Ok(()),
        };
        motion.map_or(Ok(()), |motion| self.check_decision(&motion, affected))
    }

    fn check_decision(&self, motion: &Motion, affected: &[Index<Federation>]) -> Result<(), Rejection> {
        if let Motion::Action(Action::AdoptRules(number)) = *motion
            && RulesVersion::numbered(number).is_none()
        {
            return Err(ActionError::UnknownRules(number).into());
        }
        let require = |votes| self.require_named_quorum(&votes, motion, affected);
        if self.rules.are_fifth() || require(self.votes()).is_err() {
            // The rules in force settle these cases.
            return Ok(());
        }

        // The way to later rules stays open, since only they give a dissolved federation's seat its vote back.
        if !matches!(*motion, Motion::Action(Action::AdoptRules(number)) if number >= RulesVersion::FOURTH.number())
        {
            require(self.votes_of_all_seats())?;
        }
        if self.rules.are_fourth() || self.votes_of_members().is_some_and(|votes| require(votes).is_ok()) {
            return Ok(());
        }
        require(self.votes_without_former_members())
    }
}
