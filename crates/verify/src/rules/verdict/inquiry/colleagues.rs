//! The bad news that reaches a reader who trusts one key of a federation, and not the others.
//!
//! A *colleague* is another attestor of the federation in which a trusted key was enrolled when it made a statement about
//! the file. A colleague's findings, corrections and erased entries count against that statement, and vouch for nothing.

use std::collections::BTreeSet;

use jurat_trust::{FederationId, KeyBytes, KeyRole};

use super::Inquiry;
use crate::rules::{
    criteria::Criteria,
    keys::Keys,
    outcome::{Facts, StatementStatus},
    statement::{Statement, StatementKind},
};

/// Returns the federations whose attestors are colleagues, unless the reader trusts them anyway.
pub(super) fn federations_in(
    facts: &Facts,
    criteria: &Criteria,
    keys: Option<&Keys>,
) -> BTreeSet<FederationId> {
    let has_strangers = facts.strangers > 0 || facts.has_erased_stranger;
    let Some(keys) = keys.filter(|_| facts.has_pins && has_strangers) else { return BTreeSet::new() };
    // A thief or a node can get a statement withdrawn or undecided, which must not shed a finding.
    let vouching = facts
        .theirs
        .iter()
        .filter(|(it, fate)| it.nature != StatementKind::Finding && *fate != StatementStatus::Void);
    let federations = vouching.filter_map(|(statement, _)| keys.holder_of(statement)).map(|(id, _)| id);
    federations.filter(|id| !criteria.federations.contains(id)).collect()
}

impl Inquiry<'_> {
    /// Returns true for a finding or a caption by a key that ever was a colleague.
    pub(super) fn may_be_objection(&self, statement: &Statement) -> bool {
        let holder = || self.keys?.membership(&statement.attestor().key().into())?.holder;
        self.needs_colleagues(statement) && holder().is_some_and(|holder| self.is_colleague(&holder))
    }

    /// Returns true for a finding or a caption by a key that was a colleague when it was logged.
    pub(super) fn is_objection(&self, statement: &Statement) -> bool {
        self.needs_colleagues(statement)
            && self.was_colleague(&statement.attestor().key().into(), statement.index)
    }

    /// Returns true if a key was a colleague when the entry at an index was logged.
    pub(super) fn was_colleague(&self, key: &KeyBytes, index: u64) -> bool {
        let holder = || self.keys?.holder_at(key, index);
        !self.federations.is_empty() && holder().is_some_and(|holder| self.is_colleague(&holder))
    }

    /// Returns true if it matters whether a colleague signed a statement.
    pub(super) fn needs_colleagues(&self, statement: &Statement) -> bool {
        !self.federations.is_empty()
            && (statement.nature == StatementKind::Finding || statement.caption().is_some())
    }

    fn is_colleague(&self, (federation, role): &(FederationId, KeyRole)) -> bool {
        *role == KeyRole::Attestor && self.federations.contains(federation)
    }
}
