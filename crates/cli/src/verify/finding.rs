//! The verdict of one receipt on one file, and which of several such verdicts count.

use std::path::{Path, PathBuf};

use jurat_log::Check;

use super::{
    Demands, Holds, Judged,
    verdict::{Verdict, describe},
};

/// A verdict, with the receipt or manifest on which it rests.
pub(super) struct Finding {
    pub(super) verdict: Verdict,
    pub(super) source: PathBuf,
    /// The proven facts, if the receipt is genuine and meets the requirements.
    pub(super) holds: Option<Box<Holds>>,
    /// True if the receipt is of an attestor, a type or a log that the reader didn't ask for, or if the source is
    /// an unattested manifest of other content.
    pub(super) is_unwanted: bool,
}

impl Finding {
    pub(super) fn failed(verdict: Verdict, source: &Path) -> Self {
        Self { verdict, source: source.into(), holds: None, is_unwanted: false }
    }

    /// Returns true if the source is about other content: an earlier version, or a neighbour.
    pub(super) fn is_about_other_content(&self) -> bool {
        self.verdict.failed == Some(Check::Subject.as_str())
    }

    /// Returns true if both are valid and by one key in one log, and this one proves an earlier time.
    pub(super) fn precedes(&self, other: &Self) -> bool {
        let (Some(ours), Some(theirs)) = (&self.holds, &other.holds) else { return false };
        let [first, second] = [ours, theirs].map(|holds| {
            let verified = &holds.verified;
            let checkpoint = &verified.endorsement.checkpoint;
            (
                (verified.attestor.key(), checkpoint.origin()),
                (checkpoint.size(), verified.batch.map(|batch| batch.time.0)),
            )
        });
        self.verdict.valid && other.verdict.valid && first.0 == second.0 && first.1 < second.1
    }

    pub(super) fn is_of_same_entry(&self, other: &Self) -> bool {
        let leaf = |finding: &Self| finding.holds.as_ref().map(|holds| holds.verified.leaf_hash);
        leaf(self).is_some() && leaf(self) == leaf(other)
    }

    pub(super) fn describe(&self) -> String {
        match (&self.holds, &self.verdict.manifest) {
            (Some(holds), _) => describe(&self.verdict, holds),
            (None, Some(manifest)) => {
                format!("{}\n{}", self.verdict.complaint(), manifest.describe().trim_end())
            }
            (None, None) => self.verdict.complaint(),
        }
    }
}

impl Demands<'_> {
    /// Completes the judgement of a receipt. `inner_type` is the predicate type in the manifest, if there is one.
    pub(super) fn finding(
        &self,
        file: &Path,
        source: &Path,
        judged: Judged,
        inner_type: Option<&str>,
    ) -> Finding {
        let unwanted = |verdict| Finding { is_unwanted: true, ..Finding::failed(verdict, source) };
        let holds = match judged {
            Judged::Holds(holds) => holds,
            Judged::Other(verdict) | Judged::Foreign(verdict) => return unwanted(verdict),
            Judged::Fails(verdict) => return Finding::failed(verdict, source),
        };

        let kind = inner_type.unwrap_or(holds.verified.statement.predicate_type());
        if let Some(wanted) = self.arguments.predicate_type.as_ref().filter(|wanted| *wanted != kind) {
            let reason = format!("the attestation is of the type {kind}, not {wanted}");
            return unwanted(Verdict::bad(file, "type", reason));
        }
        Finding {
            verdict: self.good(file, &holds),
            source: source.into(),
            holds: Some(holds),
            is_unwanted: false,
        }
    }
}

/// If one receipt holds, removes those that are unwanted or about other content, and returns the latter. A damaged
/// or withdrawn receipt of this content always counts.
pub(super) fn sift(findings: &mut Vec<Finding>) -> Vec<Finding> {
    if findings.iter().all(|finding| finding.holds.is_none()) {
        return Vec::new();
    }
    findings.retain(|finding| !finding.is_unwanted);
    findings.extract_if(.., |finding| finding.is_about_other_content()).collect()
}
