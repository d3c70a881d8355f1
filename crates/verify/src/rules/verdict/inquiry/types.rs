//! The statements that count for a reader who asks for a type.
//!
//! An author has *yanked* a file if one of their plain statements about it is withdrawn, and none stands. Their withdrawn
//! plain statements then take the place of those with the type, so that a provenance doesn't keep the file trusted.

use std::collections::BTreeSet;

use super::Inquiry;
use crate::rules::{
    account::AuthorId,
    outcome::StatementStatus,
    statement::{Statement, StatementKind},
};

impl Inquiry<'_> {
    /// Returns false if the reader asks for another type. A finding of any type counts.
    pub(super) fn has_wanted_type(&self, statement: &Statement) -> bool {
        let wanted = self.case.criteria.predicate_type.as_deref();
        statement.nature == StatementKind::Finding
            || wanted.is_none_or(|wanted| wanted == statement.predicate_type())
    }

    /// Drops those of their statements that don't count. So far, the plain ones were kept whatever the type.
    pub(super) fn select_by_type(&mut self) {
        if !self.facts.wants_type {
            return;
        }
        let mut theirs = std::mem::take(&mut self.facts.theirs);
        let author_of = |statement: &Statement| AuthorId::of(statement.attestor().key(), self.keys);
        let authors_with = |wanted: StatementStatus| -> BTreeSet<AuthorId> {
            let plain = theirs.iter().filter(|(it, fate)| it.is_plain() && *fate == wanted);
            plain.map(|(it, _)| author_of(it)).collect()
        };
        let yankers = &authors_with(StatementStatus::Withdrawn) - &authors_with(StatementStatus::Stands);

        let before = theirs.len();
        theirs.retain(|(statement, fate)| {
            let has_yanked = !yankers.is_empty() && yankers.contains(&author_of(statement));
            match statement.nature {
                StatementKind::Finding => true,
                StatementKind::Plain => {
                    self.has_wanted_type(statement) || (has_yanked && *fate == StatementStatus::Withdrawn)
                }
                StatementKind::Other => !has_yanked,
            }
        });
        self.facts.strangers += before - theirs.len();
        self.facts.theirs = theirs;
    }
}
