//! The choice of the entries that an import takes along, so that no file looks better in the new log than in the old.
//!
//! Only attestations move. Revocations, federations and erasures stay behind, so a statement that they speak against
//! has to stay behind too. A finding always moves, since leaving it out would clear the statements of others.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    Attestation, Entry, Redaction, Statement, Subject, Tombstone, WITHDRAWAL_TYPE, validate_attestation,
    withdrawal_subject,
};
use jurat_trust::{KeyBytes, KeyRole};
use jurat_verify::{
    rules::{Replayed, StatementKind},
    source::each_entry,
};

use crate::{Failure, shared::log_source::OpenedLog};

/// The entries that need special treatment. All other attestations move as they are.
#[derive(Default)]
pub(super) struct Plan {
    /// The findings and withdrawals that move.
    pub(super) bad_news: BTreeSet<u64>,
    pub(super) left_out: BTreeSet<u64>,
    /// The entries whose meaning would change, by their signer and the reason.
    obstacles: BTreeMap<(KeyBytes, Obstacle), (Vkey, BTreeSet<u64>)>,
}

/// The reason why an entry would mean something else in the new log.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    /// Its key was revoked, as these words say.
    Revoked(String),
    FederationEnded,
    Withdrawn,
    Erased,
    /// It withdraws a finding, with a key that may have been in other hands.
    DoubtfulWithdrawal,
    /// It is a finding that was withdrawn, or whose key was revoked.
    FindingReturns,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Finding,
    Withdrawal,
    Other,
}

/// An attestation of the old log, with the little that a plan needs of it.
struct Claim {
    index: u64,
    by: Vkey,
    kind: Kind,
    /// The subject that a withdrawal of this statement names.
    id: Digest,
    subjects: Vec<Digest>,
}

/// The bad news in a log's entries.
#[derive(Default)]
struct News {
    findings: Vec<Claim>,
    withdrawals: Vec<Claim>,
    /// The last erased attestation about each key of the subject map.
    erased: BTreeMap<Digest, u64>,
    has_operations: bool,
}

/// The withdrawals by the id of their statement.
type Withdrawals<'a> = BTreeMap<Digest, Vec<&'a Claim>>;

impl Plan {
    /// Reads a whole log. `replay` rebuilds its registry, and is called only if an operation has changed that.
    pub(super) fn of(
        log: &mut OpenedLog,
        replay: impl FnOnce(&OpenedLog) -> Result<Replayed, Failure>,
    ) -> Result<Self, Failure> {
        let news = News::read(log)?;
        let bad_news = news.findings.iter().chain(&news.withdrawals).map(|claim| claim.index).collect();
        let mut plan = Self { bad_news, ..Self::default() };
        if news.has_operations {
            let registry = replay(log)?;
            plan.judge_withdrawals(&news, &registry);
            plan.judge_statements(log, &news, &registry)?;
        }
        Ok(plan)
    }

    /// Describes the entries whose meaning would change, in one line for each key and reason.
    pub(super) fn obstacles(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for ((_, obstacle), (by, indexes)) in &self.obstacles {
            let Some(first) = indexes.first() else { continue };
            let others =
                if indexes.len() > 1 { format!(" and {} more", indexes.len() - 1) } else { String::new() };
            lines.push(format!("entry {first}{others} by {by}: {}", obstacle.describe()));
        }
        lines
    }

    fn judge_withdrawals(&mut self, news: &News, registry: &Replayed) {
        let findings: BTreeSet<Digest> = news.findings.iter().map(|finding| finding.id).collect();
        for withdrawal in &news.withdrawals {
            let key = withdrawal.key();
            let is_out_of_use =
                registry.key(&key).revoked_at.is_some() || registry.term(&key).retired.is_some();
            let clears_finding = withdrawal.subjects.iter().any(|subject| findings.contains(subject));
            if let Some(revoked) = revocation(registry, &key) {
                self.leave_out(withdrawal, revoked);
            } else if clears_finding && is_out_of_use {
                self.leave_out(withdrawal, Obstacle::DoubtfulWithdrawal);
            }
        }
    }

    fn judge_statements(
        &mut self,
        log: &mut OpenedLog,
        news: &News,
        registry: &Replayed,
    ) -> Result<(), Failure> {
        let mut withdrawals = Withdrawals::new();
        for withdrawal in &news.withdrawals {
            for subject in &withdrawal.subjects {
                withdrawals.entry(*subject).or_default().push(withdrawal);
            }
        }

        for finding in &news.findings {
            if revocation(registry, &finding.key()).is_some()
                || self.loses_withdrawal(finding, &withdrawals, registry)
            {
                self.note(finding, Obstacle::FindingReturns);
            }
        }

        // Anyone can log a statement again under another name, which must not move it past an erasure.
        let mut before_erasure = BTreeSet::new();
        each_entry(log, 0, |index, entry| {
            let Ok(Entry::Attestation(attestation)) = Entry::decode(entry) else { return Ok(()) };
            let claim = Claim::of(index, &attestation);
            if claim.kind != Kind::Other {
                return Ok(());
            }
            if claim
                .subjects
                .iter()
                .any(|subject| news.erased.get(&Tombstone::key_of(subject)) > Some(&index))
            {
                before_erasure.insert(claim.id);
            }

            if let Some(revoked) = revocation(registry, &claim.key()) {
                self.leave_out(&claim, revoked);
            } else if registry.term(&claim.key()).retired.is_some_and(|retired| retired <= index) {
                self.leave_out(&claim, Obstacle::FederationEnded);
            } else if self.loses_withdrawal(&claim, &withdrawals, registry) {
                self.leave_out(&claim, Obstacle::Withdrawn);
            } else if before_erasure.contains(&claim.id) {
                self.leave_out(&claim, Obstacle::Erased);
            }
            Ok(())
        })
    }

    /// Returns true if a statement is withdrawn in the old log, and would stand in the new one. Only its signer's own
    /// withdrawal counts there, since the new log doesn't know the admins.
    fn loses_withdrawal(
        &self,
        statement: &Claim,
        withdrawals: &Withdrawals<'_>,
        registry: &Replayed,
    ) -> bool {
        let Some(withdrawals) = withdrawals.get(&statement.id) else { return false };
        let signer = statement.key();
        let federation = registry.key(&signer).federation;
        let is_admin = |key: KeyBytes| {
            let shown = registry.key(&key);
            shown.role == Some(KeyRole::Admin) && shown.federation == federation
        };

        let counts = |withdrawal: &&Claim| withdrawal.key() == signer || is_admin(withdrawal.key());
        let moves =
            |withdrawal: &&Claim| withdrawal.key() == signer && self.bad_news.contains(&withdrawal.index);
        withdrawals.iter().any(counts) && !withdrawals.iter().any(moves)
    }

    fn leave_out(&mut self, claim: &Claim, obstacle: Obstacle) {
        self.bad_news.remove(&claim.index);
        self.left_out.insert(claim.index);
        self.note(claim, obstacle);
    }

    fn note(&mut self, claim: &Claim, obstacle: Obstacle) {
        let known = self.obstacles.entry((claim.key(), obstacle));
        let (_, indexes) = known.or_insert_with(|| (claim.by.clone(), BTreeSet::new()));
        indexes.insert(claim.index);
    }
}

/// Returns the digests that an attestation names.
pub(super) fn subjects(attestation: &Attestation) -> Vec<Digest> {
    validate_attestation(attestation).as_ref().map_or_default(digests_in)
}

fn digests_in(statement: &Statement) -> Vec<Digest> {
    statement.subjects().iter().filter_map(Subject::sha256).collect()
}

/// Returns the obstacle for a key that was revoked. A rotation says nothing against a key's statements.
fn revocation(registry: &Replayed, key: &KeyBytes) -> Option<Obstacle> {
    let shown = registry.key(key);
    shown
        .revoked_by
        .map(|_| Obstacle::Revoked(shown.revocation_in_words().unwrap_or_else(|| "revoked".into())))
}

impl Obstacle {
    fn describe(&self) -> String {
        let reason = match self {
            Self::Revoked(words) => &format!("the key was {words}. Revoke it in the new log too"),
            Self::FederationEnded => "the key's federation had been dissolved, suspended or quarantined",
            Self::Withdrawn => "the statement was withdrawn, and that would not count in the new log",
            Self::Erased => "a later statement about the same file was erased",
            Self::DoubtfulWithdrawal => {
                "it withdraws a finding, and its key was replaced or its federation has ended"
            }
            Self::FindingReturns => {
                return "this finding will stand in the new log, although it was withdrawn or its key was revoked".into();
            }
        };
        format!("can't be imported, since {reason}")
    }
}

impl Claim {
    fn of(index: u64, attestation: &Attestation) -> Self {
        let statement = validate_attestation(attestation).ok();
        let kind = match &statement {
            Some(statement) if statement.predicate_type() == WITHDRAWAL_TYPE => Kind::Withdrawal,
            Some(statement)
                if StatementKind::of(statement.predicate_type(), statement.predicate())
                    == StatementKind::Finding =>
            {
                Kind::Finding
            }
            _ => Kind::Other,
        };
        let subjects = statement.as_ref().map_or_default(digests_in);
        Self {
            index,
            by: attestation.attestor().clone(),
            kind,
            id: withdrawal_subject(attestation),
            subjects,
        }
    }

    fn key(&self) -> KeyBytes {
        self.by.key().into()
    }
}

impl News {
    fn read(log: &mut OpenedLog) -> Result<Self, Failure> {
        let mut news = Self::default();
        each_entry(log, 0, |index, entry| {
            if let Some(redaction) = Redaction::decode(entry) {
                return news.add_missing(&redaction);
            }
            match Entry::decode(entry) {
                Ok(Entry::Attestation(attestation)) => {
                    let claim = Claim::of(index, &attestation);
                    match claim.kind {
                        Kind::Finding => news.findings.push(claim),
                        Kind::Withdrawal => news.withdrawals.push(claim),
                        Kind::Other => {}
                    }
                }
                Ok(Entry::RegistryOperation(_)) => news.has_operations = true,
                Ok(_) | Err(_) => {}
            }
            Ok(())
        })?;
        Ok(news)
    }

    fn add_missing(&mut self, redaction: &Redaction) -> Result<(), Failure> {
        let tombstone = &redaction.tombstone;
        // Only the source says what a withheld entry was about.
        if redaction.decision().is_none() {
            return Err(Failure::Incomplete(format!(
                "{redaction}; it may be a withdrawal, a finding or a revocation, so nothing was imported. Name a source \
                 that serves the entry, or have the council erase it"
            )));
        }
        if tombstone.is_attestation() {
            self.erased.extend(tombstone.keys().iter().map(|key| (*key, tombstone.index.value())));
        }
        Ok(())
    }
}
