//! Refusals before ordering. They protect a node under any rules, and change no certified result.

use crate::{
    Action, ActionError, CheckedOperation, DecodeError, OrderedTime, Registry, Rejection, RulesVersion,
    apply::{Plan, Step},
    federation::Federation,
    table::Index,
};

impl Registry {
    /// Like [`check`](Self::check), but also refuses operations that the rules in force accept and that a node
    /// should not pass on: growth beyond the limits of the fourth rules, steps towards rules that this program
    /// doesn't know, and decisions that depend on the votes of former members.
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

        let (action, affected) = match &step {
            Step::Propose { draft, affected, .. } => (draft.obeyed()?, affected),
            Step::Approve { proposal, .. } | Step::Witness { proposal, .. } => {
                let proposal = self.proposals.at(*proposal);
                (proposal.obeyed(), &proposal.affected)
            }
            _ => return Ok(()),
        };
        action.map_or(Ok(()), |action| self.check_decision(&action, affected))
    }

    fn check_decision(&self, action: &Action, affected: &[Index<Federation>]) -> Result<(), Rejection> {
        if let Action::AdoptLaterRules(number) = *action
            && RulesVersion::numbered(number).is_none()
        {
            let what = "version of the rules for this node's program; upgrade all members first";
            let problem = DecodeError::Value { what, value: number.into() }.into();
            return Err(ActionError::Payload { action: action.name(), problem }.into());
        }
        if self.rules.are_fourth() || self.require_council_quorum(action, affected).is_err() {
            // The rules in force settle these cases.
            return Ok(());
        }

        let subject = self.subject_of(Some(action));
        if self
            .votes_of_members()
            .is_some_and(|votes| votes.require_quorum(action.name(), affected, subject).is_ok())
        {
            return Ok(());
        }
        self.votes_without_former_members().require_quorum(action.name(), affected, subject)
    }
}
