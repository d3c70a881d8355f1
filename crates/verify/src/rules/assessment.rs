//! The result of one receipt for one file.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, Check, CosignedTimes, UnixMillis, Verified};
use jurat_trust::KeyBytes;

use crate::rules::{
    anchor::Rule,
    dated_by::DatedBy,
    manifest::{self, states::States},
    report::Report,
    statement::StatementKind,
};

/// A genuine receipt.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct VerifiedReceipt {
    /// The result of checking it against the anchor.
    pub verified: Verified,
    /// The rule by which its checkpoint was checked.
    pub rule: Arc<Rule>,
    pub(crate) attestation: Attestation,
    /// The meaning of its statement, or of the manifest that it endorses.
    pub(crate) claim: StatementKind,
    /// The digests of the files in the folder, if the verdict is about one.
    pub(crate) files: Arc<[Digest]>,
    /// The time by which the entry was logged: the receipt's, unless a node has disproved that.
    pub(crate) logged_by: Option<UnixMillis>,
    pub(crate) dated_by: DatedBy,
}

impl VerifiedReceipt {
    pub(crate) fn new(verified: Verified, rule: Arc<Rule>, attestation: Attestation) -> Self {
        let Verified { statement, endorsement, .. } = &verified;
        Self {
            claim: StatementKind::of(statement.predicate_type(), statement.predicate()),
            files: Arc::default(),
            logged_by: CosignedTimes::of(endorsement, &rule.policy).map(|times| times.no_later_than),
            dated_by: DatedBy::of_entries(endorsement, &rule),
            verified,
            rule,
            attestation,
        }
    }

    /// Returns true if the statement endorses a manifest's contents. A finding never does, whatever its type.
    pub(crate) fn is_endorsement(&self) -> bool {
        let statement = &self.verified.statement;
        let kind = statement.predicate_type();
        kind == manifest::PREDICATE_TYPE
            && StatementKind::of(kind, statement.predicate()) != StatementKind::Finding
    }
}

/// The result of checking one receipt.
#[derive(Clone)]
pub(crate) enum Judged {
    Holds(Arc<VerifiedReceipt>),
    /// The receipt is for other readers: it belongs to a log that the policy doesn't list, or lacks one of its witnesses.
    Foreign(Report),
    Fails(Report),
}

/// A report, with the receipt or manifest on which it rests.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Assessment {
    /// The result of the checks.
    pub report: Report,
    /// The path of the receipt or manifest.
    pub source: PathBuf,
    /// The proven facts, if the receipt is genuine and about the file.
    pub genuine: Option<Arc<VerifiedReceipt>>,
    /// True if the receipt is of an attestor, a type or a log that the reader didn't ask for, if it lacks a witness, or
    /// if the source is a manifest that was attested as an ordinary file.
    pub(crate) is_unwanted: bool,
    /// True if it counts for the outcome, but is reported only if no valid receipt is better.
    pub(crate) is_spare: bool,
    /// True if a private manifest lists the file, even one that is not reported.
    pub(crate) is_private: bool,
    /// The keys that have attested the file's content privately, under any name.
    pub(crate) private_signers: Vec<KeyBytes>,
    /// All evidence about the folder, if this is about one.
    pub(crate) states: Option<Arc<States>>,
}

impl Assessment {
    pub(crate) fn failed(report: Report, source: &Path) -> Self {
        Self {
            report,
            source: source.into(),
            genuine: None,
            is_unwanted: false,
            is_spare: false,
            is_private: false,
            private_signers: Vec::new(),
            states: None,
        }
    }

    /// Stands for the evidence of a file that has none.
    pub(crate) fn absent(file: &Path, reason: String) -> Self {
        Self::failed(Report { is_absent: true, ..Report::unchecked(file, "receipt", reason) }, file)
    }

    /// Returns true if the receipt is genuine, and of a kind that the reader asked for.
    pub(crate) const fn counts(&self) -> bool {
        self.genuine.is_some() && !self.is_unwanted
    }

    /// Returns true if this is passed over beside a receipt that holds. A damaged receipt never is.
    pub(crate) fn is_beside_the_point(&self) -> bool {
        self.is_unwanted || self.is_about_other_content()
    }

    /// Returns true if the source is about other content: an earlier version, or a neighbour.
    pub(crate) fn is_about_other_content(&self) -> bool {
        self.report.failed == Some(Check::Subject.as_str())
    }

    /// Returns true if both are valid and by one key in one log, and this one proves an earlier time.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        let (Some(ours), Some(theirs)) = (&self.genuine, &other.genuine) else { return false };
        let [first, second] = [ours, theirs].map(|genuine| {
            let verified = &genuine.verified;
            let checkpoint = &verified.endorsement.checkpoint;
            (
                (verified.attestor.key(), checkpoint.origin()),
                (checkpoint.size(), verified.batch.map(|batch| batch.time.0)),
            )
        });
        self.report.valid && other.report.valid && first.0 == second.0 && first.1 < second.1
    }

    pub(crate) fn is_of_same_entry(&self, other: &Self) -> bool {
        let leaf = |assessment: &Self| assessment.genuine.as_ref().map(|genuine| genuine.verified.leaf_hash);
        leaf(self).is_some() && leaf(self) == leaf(other)
    }
}

pub(crate) fn unchecked(file: &Path, check: &'static str, reason: String, source: &Path) -> Assessment {
    Assessment::failed(Report::unchecked(file, check, reason), source)
}
