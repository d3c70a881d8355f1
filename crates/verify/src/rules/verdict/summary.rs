//! The parts of a verdict that a short answer for people needs.

use std::path::Path;

use jurat_log::{Check, fingerprint};
use jurat_text::names;
use serde_json::Value;

use super::Verdict;
use crate::rules::{
    growth::vouchers,
    outcome::{Outcome, StatementStatus},
    report::Report,
    statement::{Statement, claim_in_words, shortened},
    withdrawal::WithdrawalStatus,
};

impl Verdict {
    /// The statements in the genuine receipts at hand, whoever signed them. They are no sign of trust.
    pub fn statements_at_hand(&self) -> Vec<Statement> {
        self.lines.iter().filter_map(Statement::of_receipt).collect()
    }

    /// The origin of the log that certified the receipts, if one of them is genuine.
    pub fn origin(&self) -> Option<&str> {
        let genuine = self.lines.iter().find_map(|line| line.genuine.as_ref())?;
        Some(genuine.verified.endorsement.checkpoint.origin().as_str())
    }

    /// The operator who alone signed the receipt, if it is from before a solo log grew into a council. That operator
    /// could have forged it, unless [`council_since`](Self::council_since) has a time.
    pub fn sole_operator(&self) -> Option<&str> {
        let early = self.early.as_ref().map(|early| early.operator.as_str());
        early.or_else(|| self.leading_report()?.sole_operator.as_deref())
    }

    /// The time since which the council vouches for the entry of such a receipt, in RFC 3339. Only the log proves one.
    pub fn council_since(&self) -> Option<&str> {
        let early = self.early.as_ref().map(|early| early.council_since.as_str());
        early.or_else(|| self.leading_report()?.council_since.as_deref())
    }

    /// Says for people who vouches for such a receipt.
    pub fn vouchers(&self) -> Option<String> {
        Some(vouchers(self.sole_operator()?, self.council_since()))
    }

    /// Returns the report on the statement that decides, or else on the first genuine receipt.
    fn leading_report(&self) -> Option<&Report> {
        let mut genuine = self.lines.iter().map(|line| &line.report).filter(|report| report.index.is_some());
        match self.statement() {
            Some(decisive) => genuine.find(|report| report.index == Some(decisive.index())),
            None => genuine.next(),
        }
    }

    /// True if all receipts are from logs that the verifier doesn't know. The outcome is invalid, although they may be genuine.
    pub fn is_of_unknown_log(&self) -> bool {
        let is_foreign = |check| check == Check::LogSignature.as_str();
        self.outcome() == Outcome::Invalid
            && self.lines.iter().all(|line| line.is_unwanted && line.report.failed.is_some_and(is_foreign))
    }

    /// The paths in which a folder differs from its manifest, each with the word `missing`, `added` or `changed`.
    pub fn differences(&self) -> Vec<(&'static str, &Path)> {
        let mut found = Vec::new();
        for manifest in self.lines.iter().filter_map(|line| line.report.manifest.as_ref()) {
            let all = &manifest.differences;
            for (kind, paths) in [("missing", &all.missing), ("added", &all.added), ("changed", &all.changed)]
            {
                found.extend(paths.iter().map(|path| (kind, Path::new(path))));
            }
        }
        found
    }

    /// Says for people who withdrew a receipt's statement, and why, if that is the outcome. The
    /// [account](Self::account) has all reasons, and needs no receipt.
    pub fn withdrawal(&self) -> Option<String> {
        let index = self.statement().filter(|_| self.outcome() == Outcome::Withdrawn)?.index();
        let line = self.lines.iter().find(|line| line.report.index == Some(index))?;
        let withdrawal =
            line.report.withdrawal.as_ref().filter(|found| found.status == WithdrawalStatus::Withdrawn)?;
        Some(withdrawal.describe())
    }

    /// The standing statements of trusted keys that say more than the plain one on which the outcome rests, such as a
    /// download's provenance. [`Verifier::require_type`](crate::Verifier::require_type) judges the file by one of them.
    pub fn further_statements(&self) -> impl Iterator<Item = &Statement> {
        let rests_on_plain =
            self.outcome() == Outcome::Trusted && self.statement().is_some_and(Statement::is_plain);
        self.facts.with(StatementStatus::Stands).filter(move |it| rests_on_plain && !it.is_plain())
    }

    /// The facts that a reader should know beside the outcome, for people.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let shown = self
            .facts
            .voucher(&self.account)
            .cloned()
            .or_else(|| self.statements_at_hand().into_iter().next());
        if let Some(renamed) = shown.filter(|statement| statement.is_renamed) {
            let name = crate::rules::statement::other_name(renamed.name().map(shortened).as_deref());
            warnings.push(format!("the file was attested under another name{name}"));
        }
        if let Some(finding) = self.finding().filter(|_| self.outcome() != Outcome::Disputed) {
            warnings.push(format!("its signer logged a finding: {finding:#}"));
        }
        // The deciding statement doesn't have the last word if that is another author's, or vouches less well.
        if let Some(decisive) = self.statement().filter(|_| self.outcome() == Outcome::Trusted)
            && let Some(last) = self
                .facts
                .with(StatementStatus::Stands)
                .filter(|it| it.is_plain() == decisive.is_plain())
                .last()
            && last.index > decisive.index
            && let Some(words) = last.words().filter(|words| decisive.words().as_ref() != Some(words))
        {
            warnings.push(format!("a later statement stands too: entry {} says {words}", last.index));
        }
        warnings.extend(self.doubtful_corrections());

        for line in &self.lines {
            let report = &line.report;
            warnings.extend(report.notes.iter().map(|(_, note)| note.clone()));
            if let Some(reason) = report.reason.as_ref().filter(|_| self.outcome() == Outcome::Trusted) {
                warnings.push(format!("{}: {reason}", names::shown(&line.source)));
            }
            if let Some(decision) = report.erased_by {
                warnings.push(format!(
                    "the council erased the entry by decision {decision}; the receipt stays genuine"
                ));
            }
            if report
                .manifest
                .as_ref()
                .is_some_and(|manifest| !manifest.differences.uncovered_links.is_empty())
            {
                warnings.push(
                    "links lead out of the folder, and the manifest doesn't cover their content".into(),
                );
            }
        }
        warnings.dedup();
        warnings
    }

    /// The [warnings](Self::warnings) about a trusted file's [doubtful corrections](crate::Author::doubtful_correction).
    pub fn doubtful_corrections(&self) -> impl Iterator<Item = String> {
        let authors = self.account.authors.iter().filter(|_| self.outcome() == Outcome::Trusted);
        authors.filter_map(|author| author.doubtful_correction.as_ref()).map(|it| {
            let whose =
                if it.dated_by().former_members { ", on the word of former members or keys" } else { "" };
            format!(
                "entry {} may be a correction, but doesn't count, since a thief may have signed it{whose}",
                it.index
            )
        })
    }

    /// Returns the statements of trusted keys, oldest first, each with its fate.
    #[cfg(feature = "photos")]
    pub(crate) fn theirs(&self) -> &[(Statement, StatementStatus)] {
        &self.facts.theirs
    }

    /// Replaces the reason of each receipt that doesn't fit its file, if `explain` knows what it is for. It gets the file and
    /// the receipt.
    pub fn explain_mismatches(&mut self, explain: impl Fn(&Path, &Path) -> Option<String>) -> Option<String> {
        let mut explanation = None;
        for line in &mut self.lines {
            if matches!(line.report.failed, Some("subject" | "attestation"))
                && let Some(reason) = explain(&line.report.file, &line.source)
            {
                line.report.reason = Some(reason.clone());
                explanation = Some(reason);
            }
        }
        explanation
    }
}

impl Statement {
    /// The fingerprint of the key that signed, as `jurat keygen` prints it. Unlike a name, nobody can imitate it.
    pub fn fingerprint(&self) -> String {
        fingerprint(self.attestor().key())
    }

    /// The signer's words for people, on one line: the caption of a plain statement, a finding, or else the whole claim.
    pub fn words(&self) -> Option<String> {
        let predicate = self.predicate()?;
        if self.is_plain()
            && let Ok(members) = serde_json::from_str::<Value>(predicate)
            && let Some(caption) = members["caption"].as_str()
        {
            return (!caption.trim().is_empty()).then(|| format!("\"{}\"", shortened(caption)));
        }
        claim_in_words(predicate, self.attestor())
    }
}
