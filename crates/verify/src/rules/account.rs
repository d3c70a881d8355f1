//! The account of a file: what each author says about it today, and what they have replaced or taken back.

pub(crate) mod json;
mod lines;
pub(crate) mod links;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use jurat_crypto::{Digest, VerifyingKey, Vkey};
use jurat_trust::{FederationId, KeyBytes};

use crate::rules::{
    anchor::Anchor,
    answers::Answers,
    keys::Keys,
    outcome::{Facts, StatementStatus},
    statement::{Statement, StatementKind},
};

/// All that became of a file, from [`Verdict::account`](crate::Verdict::account). It explains the outcome, and is no sign
/// of trust.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Account {
    /// False if there may be later words: the log was not searched, or a manifest vouches for the file. No log can list a
    /// file's later manifests.
    pub corrections_asked: bool,
    /// Those who vouched for the file, in the order of their first statements. One author never corrects another.
    pub authors: Vec<Author>,
    /// The standing findings about the file or another size of it, newest first.
    pub findings: Vec<Statement>,
    /// The findings that a thief may have voided, or whose link to the file was withdrawn or may be a thief's, newest
    /// first.
    pub doubtful_findings: Vec<Statement>,
}

/// The statements about a file by one federation's keys, or by one key that has no proven federation.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Author {
    /// The federation that the log proves to hold the keys.
    pub federation: Option<FederationId>,
    /// False if the reader trusts nobody. The account then covers the signers of the receipts at hand.
    pub is_trusted: bool,
    /// The statement with the earliest proven date, unless a thief may have signed them all. That date holds for the
    /// file, and not for later words.
    pub first_logged: Option<Statement>,
    /// The last standing statement of a trusted key with a [caption](Statement::caption).
    pub current: Option<Statement>,
    /// The correction of [`current`](Self::current) by a colleague in the federation, whom the reader doesn't trust. It
    /// vouches for nothing, but the current caption is out of date.
    pub replaced_by: Option<Statement>,
    /// The earlier standing statements with another caption, newest first.
    pub replaced: Vec<Statement>,
    /// The last caption that a thief may have signed, if it is newer than [`current`](Self::current) and differs. The file
    /// is unchecked unless that caption is proven to be later than the theft. If an ended epoch's times prove that, it is
    /// marked as the word of [former members](crate::DatedBy::former_members).
    pub doubtful_correction: Option<Statement>,
    /// The reasons for which statements were withdrawn, newest first, even if another one stands.
    pub withdrawals: Vec<Retraction>,
    /// The files in the author's photo statements with the same original.
    pub sizes: Vec<Size>,
    /// The operator who alone backs the first date, if it is from before a solo log grew into a council.
    pub sole_operator: Option<String>,
    /// The places of the author's statements in the log.
    indexes: BTreeSet<u64>,
}

/// The withdrawals of an author's statements that give one reason.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Retraction {
    /// The reason, if they give one.
    pub reason: Option<String>,
    /// The place of the newest one in the log.
    pub index: u64,
    /// Their signers, newest first.
    pub by: Vec<Vkey>,
    /// The statements that they took back, newest first.
    pub statements: Vec<Statement>,
}

/// One file of a photo.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Size {
    /// The digest of its content.
    pub digest: Digest,
    /// The name under which it was signed.
    pub name: Option<String>,
    /// Its address. The signer chose it, so it may lead anywhere.
    pub url: Option<String>,
    /// False if only a withdrawn statement links it to the file.
    pub stands: bool,
}

/// The identity of an author. Keys are rotated only inside a federation, so a key and its successor are one author.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AuthorId {
    Federation(FederationId),
    Key(KeyBytes),
}

impl AuthorId {
    pub(crate) fn of(key: &VerifyingKey, keys: Option<&Keys>) -> Self {
        match keys.and_then(|keys| keys.membership(&key.into())?.holder) {
            Some((federation, _)) => Self::Federation(federation),
            None => Self::Key(key.into()),
        }
    }
}

impl Account {
    /// Returns the author of a statement of the same verdict. A finding has none.
    pub fn author_of(&self, statement: &Statement) -> Option<&Author> {
        self.authors.iter().find(|author| author.has(statement))
    }

    pub(crate) fn of(facts: &Facts, answers: Option<&dyn Answers>, anchor: &Anchor) -> Self {
        let mut findings = Vec::new();
        let mut doubtful_findings: Vec<_> =
            facts.loose_findings.iter().map(|(finding, _)| finding.clone()).collect();
        let mut by_author: BTreeMap<AuthorId, Vec<(Statement, StatementStatus)>> = BTreeMap::new();
        for (statement, fate) in facts.theirs.iter().cloned() {
            match (statement.nature, fate) {
                (StatementKind::Finding, StatementStatus::Stands) => findings.push(statement),
                (StatementKind::Finding, StatementStatus::Withdrawn) => {}
                (StatementKind::Finding, _) => doubtful_findings.push(statement),
                _ => {
                    let id = AuthorId::of(statement.attestor().key(), answers.and_then(Answers::keys));
                    by_author.entry(id).or_default().push((statement, fate));
                }
            }
        }

        let mut authors: Vec<_> =
            by_author.into_iter().map(|(id, said)| Author::of(id, &said, facts, answers, anchor)).collect();
        authors.sort_by_key(|author| author.indexes.first().copied());
        findings.reverse();
        doubtful_findings.sort_by_key(|finding| Reverse(finding.index));
        let corrections_asked =
            facts.is_searched && !facts.with(StatementStatus::Stands).any(|it| it.manifest.is_some());
        Self { corrections_asked, authors, findings, doubtful_findings }
    }
}

impl Author {
    /// Returns true if a statement of the same verdict is this author's, and not a finding.
    pub fn has(&self, statement: &Statement) -> bool {
        self.indexes.contains(&statement.index)
    }

    /// `said` has the author's statements, oldest first.
    fn of(
        id: AuthorId,
        said: &[(Statement, StatementStatus)],
        facts: &Facts,
        answers: Option<&dyn Answers>,
        anchor: &Anchor,
    ) -> Self {
        let with =
            |wanted| said.iter().filter(move |(_, fate)| *fate == wanted).map(|(statement, _)| statement);
        let first_logged = with(StatementStatus::Stands)
            .chain(with(StatementStatus::Withdrawn))
            .min_by_key(|statement| (statement.logged_by.is_none(), statement.logged_by, statement.index));

        let mut captions = captioned(with(StatementStatus::Stands));
        let current = captions.pop();
        let words = current.and_then(Statement::caption);
        let is_correction =
            |it: &Statement| current.is_none_or(|current| current.index < it.index) && it.caption() != words;

        let keys = answers.and_then(Answers::keys);
        let mut corrections: Vec<_> =
            facts.colleagues.iter().filter(|(it, _)| AuthorId::of(it.attestor().key(), keys) == id).collect();
        // A federation corrects only what its key said while it was enrolled.
        corrections.retain(|_| {
            current.is_some_and(|current| keys.and_then(|keys| keys.holder_of(current)).is_some())
        });
        let standing =
            corrections.iter().filter(|(_, fate)| *fate == StatementStatus::Stands).map(|(it, _)| it);
        let suspects = said.iter().chain(corrections.iter().copied());
        let suspects = suspects.filter(|(it, fate)| fate.is_suspect() && it.caption().is_some());
        Self {
            is_trusted: facts.has_pins,
            first_logged: first_logged.cloned(),
            sole_operator: first_logged
                .and_then(|first| anchor.sole_operator_at(first.index))
                .map(Into::into),
            current: current.cloned(),
            replaced_by: captioned(standing).pop().filter(|it| replaces(it, current)).cloned(),
            replaced: captions.into_iter().rev().filter(|old| old.caption() != words).cloned().collect(),
            doubtful_correction: suspects
                .max_by_key(|(it, _)| it.index)
                .filter(|(it, _)| is_correction(it))
                .map(|(it, fate)| {
                    // Its receipt may be the present council's, but only its own epoch says when its batch began.
                    it.clone().marked_as_former(
                        *fate == StatementStatus::Void && anchor.has_ended_epoch_of(it.index),
                    )
                }),
            withdrawals: answers
                .map_or_default(|answers| retractions(with(StatementStatus::Withdrawn), answers)),
            sizes: facts.links.sizes_by(&id),
            indexes: said.iter().map(|(statement, _)| statement.index).collect(),
            federation: match id {
                AuthorId::Federation(federation) => Some(federation),
                AuthorId::Key(_) => None,
            },
        }
    }
}

/// Returns the statements whose captions replace each other. The caption of a whole folder doesn't correct a file's own.
pub(crate) fn captioned<'a>(standing: impl Iterator<Item = &'a Statement>) -> Vec<&'a Statement> {
    let (of_folder, own): (Vec<&Statement>, Vec<_>) = standing
        .filter(|statement| statement.caption().is_some())
        .partition(|statement| statement.is_of_folder());
    if own.is_empty() { of_folder } else { own }
}

/// Returns true if a statement would put other words in the place of the current ones, in the order of [`captioned`].
pub(crate) fn replaces(statement: &Statement, current: Option<&Statement>) -> bool {
    let Some(caption) = statement.caption() else { return false };
    let Some((current, words)) = current.and_then(|current| Some((current, current.caption()?))) else {
        return true;
    };
    let order = |it: &Statement| (!it.is_of_folder(), it.index);
    order(statement) > order(current) && caption != words
}

/// Groups all withdrawals of these statements by their reasons.
fn retractions<'a>(withdrawn: impl Iterator<Item = &'a Statement>, answers: &dyn Answers) -> Vec<Retraction> {
    let mut withdrawals = Vec::new();
    for statement in withdrawn {
        withdrawals
            .extend(answers.withdrawals(&statement.attestation).into_iter().map(|claim| (claim, statement)));
    }
    withdrawals.sort_by_key(|(claim, _)| Reverse(claim.index));

    let mut by_reason = BTreeMap::new();
    for (claim, statement) in withdrawals {
        let retraction = by_reason.entry(claim.reason).or_insert_with_key(|reason| Retraction {
            reason: reason.clone(),
            index: claim.index,
            by: Vec::new(),
            statements: Vec::new(),
        });
        if retraction.by.iter().all(|known| known.key() != claim.by.key()) {
            retraction.by.push(claim.by);
        }
        retraction.statements.push(statement.clone());
    }

    let mut retractions: Vec<_> = by_reason.into_values().collect();
    retractions.sort_by_key(|retraction| Reverse(retraction.index));
    for Retraction { statements, .. } in &mut retractions {
        statements.sort_by_key(|statement| Reverse(statement.index));
        statements.dedup_by_key(|statement| statement.index);
    }
    retractions
}
