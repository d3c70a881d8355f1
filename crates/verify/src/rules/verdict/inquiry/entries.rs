//! Reading of the entries about one subject, with as few requests as the verdict allows.

use std::collections::BTreeSet;

use jurat_crypto::{Digest, Vkey};
use jurat_log::SearchTerm;
use jurat_trust::KeyBytes;

use super::{About, Inquiry};
use crate::{
    Failure,
    rules::{
        answers::{Answers, Need},
        outcome::Doubt,
        statement::{Statement, StatementKind},
        verdict::{
            Case,
            copies::{Copies, Group, needs_of_fate},
        },
    },
};

/// Size of the statements whose keys and fates are fetched together, in bytes.
const BYTES_AT_ONCE: usize = 2 << 20;

impl Inquiry<'_> {
    /// Reads the entries about a subject that are not at hand. Returns false if some may be missing.
    pub(super) fn read_list(
        &mut self,
        answers: &dyn Answers,
        subject: &Digest,
        about: About<'_>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> bool {
        if answers.only_entry(subject).is_some_and(|index| at_hand.contains(&index)) {
            return true;
        }
        let (mut indexes, mut gap) = self.entries_to_read(answers, subject, about, preferred, at_hand);
        indexes.retain(|index| !at_hand.contains(index));
        let mut unread = answers.reading(&indexes).peekable();
        while unread.peek().is_some() {
            let mut statements = Vec::new();
            let mut bytes = 0;
            while bytes < BYTES_AT_ONCE
                && statements.len() < Need::FILES_AT_ONCE
                && let Some(index) = unread.next()
            {
                match self.read_entry(answers, index, subject) {
                    Ok(statement) => {
                        bytes += statement.as_ref().map_or(0, |it| it.attestation.payload().len());
                        statements.extend(statement);
                    }
                    Err(failure) => gap = gap.or(Some(failure)),
                }
            }
            self.prefetch_for(&statements, about, answers);
            for statement in statements {
                self.add_logged(statement, subject, about);
            }
        }
        if let Some(gap) = &gap {
            self.doubt(Doubt::Incomplete, gap.message());
        }
        gap.is_none()
    }

    /// Returns the entries about a subject on which the verdict depends, in ascending order, and the reason if some may be
    /// missing.
    fn entries_to_read(
        &mut self,
        answers: &dyn Answers,
        subject: &Digest,
        about: About<'_>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> (Vec<u64>, Option<Failure>) {
        // A receipt that the log has not confirmed is not at hand, and would be counted twice.
        let are_confirmed = self.facts.doubts.iter().all(|(doubt, _)| *doubt != Doubt::Incomplete);
        let reads_all = self.case.criteria.reads_every_copy || matches!(about, About::Manifest(_));
        let cache = if are_confirmed && !reads_all { answers.copies() } else { None };
        let cached = || cache?.get(subject, answers);
        let mut select = |copies: &Copies| match about {
            About::Part => self.select_for_part(copies, subject, answers, at_hand),
            _ => self.select_for_file(copies, answers, at_hand),
        };
        if let Some(copies) = cached() {
            return (select(&copies), None);
        }

        let mut gap = None;
        let mut indexes = answers.entries_about(subject, preferred).noting_gap(&mut gap);
        indexes.sort_unstable();
        indexes.dedup();
        // Other threads have waited for the same list, and only one of them needs to read all of it.
        if gap.is_none()
            && cache.is_some_and(|cache| cache.insert(subject, &indexes))
            && let Some(copies) = cached()
        {
            indexes = select(&copies);
        }
        (indexes, gap)
    }

    /// Returns the statements about a shared content that have to be read, and counts the strangers among the others.
    fn select_for_file(
        &mut self,
        copies: &Copies,
        answers: &dyn Answers,
        at_hand: &BTreeSet<u64>,
    ) -> Vec<u64> {
        let Case { file, criteria, assessments, .. } = self.case;
        let may_be_corrected =
            copies.has_corrections || assessments.iter().any(|given| given.report.manifest.is_some());
        let mut selected: BTreeSet<u64> = copies.others.iter().chain(at_hand).copied().collect();
        for group in &copies.groups {
            let may_correct = may_be_corrected && self.may_be_objection(&group.first);
            if !self.may_be_theirs(&group.first) && !may_correct {
                self.strangers_unread += group.count_without(&selected);
            } else if !self.is_uniform(group) || (may_be_corrected && group.first.caption().is_some()) {
                selected.extend(&group.indexes);
            } else {
                selected.extend(group.decisive(file, at_hand, answers, &criteria.anchor));
                if !self.facts.has_pins {
                    self.strangers_unread += group.count_without(&selected);
                }
            }
        }
        Vec::from_iter(selected)
    }

    /// Returns the statements about a shared part that have to be read. No group has findings, so it matters only if it
    /// links further sizes to the file's original.
    fn select_for_part(
        &self,
        copies: &Copies,
        part: &Digest,
        answers: &dyn Answers,
        at_hand: &BTreeSet<u64>,
    ) -> Vec<u64> {
        let mut selected: BTreeSet<u64> = copies.others.iter().copied().collect();
        for group in &copies.groups {
            let links_sizes = group.original == Some(*part) && self.facts.links.has_original(part);
            if !links_sizes || !self.may_be_theirs(&group.first) {
                continue;
            }
            if self.is_uniform(group) {
                selected.extend(group.decisive(
                    &self.case.file,
                    at_hand,
                    answers,
                    &self.case.criteria.anchor,
                ));
            } else {
                selected.extend(&group.indexes);
            }
        }
        Vec::from_iter(selected)
    }

    /// Returns true if the reader accepts all statements of a group alike, and a thief can have signed none.
    fn is_uniform(&self, Group { first, indexes, .. }: &Group) -> bool {
        let criteria = &self.case.criteria;
        let key = first.attestor().key();
        // A key's term has no gaps, so its ends decide.
        let mut ends = indexes.first().into_iter().chain(indexes.last());
        let is_wanted =
            criteria.predicate_type.as_ref().is_none_or(|wanted| wanted == first.predicate_type());
        is_wanted
            && (!self.facts.has_pins || ends.all(|index| criteria.trusts(&key.into(), *index, self.keys)))
            && self
                .keys
                .and_then(|keys| keys.standing(key, first.index, None))
                .is_none_or(|key| !key.signed_after_theft)
    }

    /// Fetches the keys that tell whose statements these are, and then all that decides the fate of the reader's own.
    fn prefetch_for(&self, statements: &[Statement], about: About<'_>, answers: &dyn Answers) {
        let counting = statements
            .iter()
            .filter(|it| matches!(about, About::File) || it.nature == StatementKind::Finding);
        let key_of = |statement: &Statement| KeyBytes::from(statement.attestor().key());
        let is_open = |it: &&Statement| {
            self.case.criteria.names(&key_of(it), None).is_none() || self.needs_colleagues(it)
        };
        answers.prefetch(counting.clone().filter(is_open).map(key_of).map(Need::Key).collect());
        answers.prefetch(
            counting.filter(|statement| self.is_candidate(statement)).flat_map(needs_of_fate).collect(),
        );
    }

    /// Returns the statement in an entry if it is about the subject, and notes an entry that is missing.
    fn read_entry(
        &mut self,
        answers: &dyn Answers,
        index: u64,
        subject: &Digest,
    ) -> Result<Option<Statement>, Failure> {
        if let Some(redaction) = answers.redaction(index)? {
            if redaction.decision().is_none() || redaction.tombstone.has(SearchTerm::Subject(*subject)) {
                self.add_missing(&redaction);
            }
            return Ok(None);
        }
        Ok(Statement::about(&self.case.file, subject, index, answers.attestation(index)?))
    }
}
